# shellcheck shell=bash
# Boots a real cluster of two nodes, and runs the script on stdin on its control plane. Arguments:
# the directory of the references; kubedrill, which serves as crictl; and optionally a directory that
# the nodes get as /shared. Needs root and cgroup v1.
# It leaves nothing behind, and the kubelets can't change the host's kernel settings.
set -e
references=$(realpath "$1")
export references kubedrill=$2 shared=$3 work group=real-node-$$
# k1.37 is for kubectl. It may also have a kubeadm and a control plane, which don't fit this node.
export PATH=$references/node/bin:$references/k1.37:$references/3.5:$references/debian:/usr/local/bin:/usr/sbin:/usr/bin
[ -x "$references/node/bin/containerd" ] || { echo 'run .ci/node-references first'; exit 1; }
[ -d /sys/fs/cgroup/memory ] || { echo 'the real node needs cgroup v1'; exit 1; }
work=$(mktemp -d)
cd "$work"
cat >script
export groups
groups=$(awk -F: -v group=$group '$2 { sub(/name=/, "", $2); print "/sys/fs/cgroup/" $2 $3 "/" group }' /proc/self/cgroup)

# publish NAME CONFIG TAG... pushes the directory NAME, on top of BusyBox.
publish() {
  tar -cf top.tar -C "$1" .
  printf '{"os": "linux", "architecture": "%s", "config": {%s}, "rootfs": {"type": "layers", "diff_ids": [%s]}}' \
    "$(dpkg --print-architecture)" "$2" "$(sha256sum base.tar top.tar | sed 's/ .*/"/; s/^/"sha256:/' | paste -sd,)" >config.json
  echo '[{"Config": "config.json", "Layers": ["base.tar", "top.tar"]}]' >manifest.json
  tar -cf image.tar manifest.json config.json base.tar top.tar
  for tag in "${@:3}"; do
    skopeo --insecure-policy copy -q --dest-tls-verify=false docker-archive:image.tar "docker://192.168.10.150:5000/$tag"
  done
}

# add NAME PROGRAM copies a program and its libraries into an image.
add() {
  install -Dt "$1/bin" "$2"
  for library in $(ldd "$2" | grep -o '/[^ ]*'); do install -D "$library" "$1/$library"; done
}

images() {
  mkdir -p base/{bin,etc,root,var} busybox pause nginx/{etc/nginx,usr/share/nginx/html,var/cache/nginx,run}
  install -d -m 1777 base/tmp
  cp "$references/debian/root/bin/busybox" base/bin
  for name in $(base/bin/busybox --list | grep -vx busybox); do ln -s busybox "base/bin/$name"; done
  printf '%s\n' root:x:0:0::/root: nginx:x:101:101::/: nobody:x:65534:65534::/home: >base/etc/passwd
  printf '%s\n' root:x:0: nginx:x:101: nobody:x:65534: >base/etc/group
  tar -cf base.tar -C base .
  publish busybox '"Cmd": ["sh"]' library/busybox:{1.37,latest}
  touch busybox/alpine
  publish busybox '"Cmd": ["/bin/sh"]' library/alpine
  printf '#!/bin/sh\ntrap exit TERM; sleep 9999 & wait\n' | install /dev/stdin pause/pause
  publish pause '"Entrypoint": ["/pause"], "User": "65535:65535"' pause:3.10
  add nginx "$references/debian/root/usr/sbin/nginx"
  ln -s ../run nginx/var/run
  echo 'Welcome to nginx!' >nginx/usr/share/nginx/html/index.html
  echo "user nginx; daemon off; events {} http { access_log /dev/stdout; root /usr/share/nginx/html; server {}
    $(printf '%s_temp_path /var/cache/nginx/client_temp; ' client_body proxy fastcgi uwsgi scgi) }" >nginx/etc/nginx/nginx.conf
  publish nginx '"Cmd": ["nginx"], "StopSignal": "SIGQUIT"' library/nginx
  add etcd "$references/3.5/etcd"
  publish etcd '' etcd:3.5.16-0
}

# unit NAME COMMAND... keeps a program running, as systemd would.
unit() {
  set +e
  while :; do
    [ -e "/run/$1.stopped" ] || (echo $BASHPID >"/run/$1.pid" && exec "${@:2}") >>"/var/log/$1.log" 2>&1
    sleep 1
  done
}
systemctl() {
  rm -f "/run/$2.stopped"
  [ "$1" != stop ] || touch "/run/$2.stopped"
  [ "$1" = start ] || kill "$(cat "/run/$2.pid")" 2>/dev/null
  sleep 4
  [ "$1" = stop ] || kill -0 "$(cat "/run/$2.pid")"
}
journalctl() { cat "/var/log/$2.log"; }
reboot() { touch /run/reboot; }
ssh() { nsenter -m -n -p -u -t "$(pgrep -of "^bash -c init $1")" bash -c "${*:2}"; }

configure_node() {
  # The host may have networks of its own, such as Podman's. This /etc is only a copy.
  rm -rf /etc/cni/net.d
  mkdir -p /etc/{cni/net.d,containerd/certs.d/_default} /var/lib/kubelet
  echo "$1" >/etc/hostname
  echo 'runtime-endpoint: unix:///run/containerd/containerd.sock' >/etc/crictl.yaml
  echo 'nameserver 192.168.10.1' >/etc/resolv.conf
  printf '%s\n' '127.0.0.1 localhost' '192.168.10.150 controlplane' '192.168.10.151 node01' >/etc/hosts
  echo 'server = "http://192.168.10.150:5000"' >/etc/containerd/certs.d/_default/hosts.toml
  cat >/etc/containerd/config.toml <<END
version = 3
[plugins.'io.containerd.cri.v1.images']
registry.config_path = '/etc/containerd/certs.d'
pinned_images.sandbox = 'registry.k8s.io/pause:3.10'
[plugins.'io.containerd.cri.v1.runtime']
restrict_oom_score_adj = true
cni.bin_dirs = ['$references/node/lib/cni']
END
  echo '{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "ptp", "ipam": {"type": "host-local",
    "dataDir": "/run/cni/networks", "subnet": "10.244.'"$2"'.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}]}' >/etc/cni/net.d/10-ptp.conflist
  cat >/var/lib/kubelet/config.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication:
  anonymous:
    enabled: false
  x509:
    clientCAFile: /etc/kubernetes/pki/ca.crt
authorization:
  mode: Webhook
clusterDNS: [10.96.0.10]
clusterDomain: cluster.local
evictionHard: {memory.available: 1Mi}
failSwapOn: false
featureGates: {ContainerRestartRules: true, EnvFiles: true}
imageGCHighThresholdPercent: 100
registryPullQPS: 0
syncFrequency: 10s
END
}

# Makes a copy-on-write view of the host the root directory.
enter_root() {
  local root=$work/$1/root directory
  mount -t overlay -o "lowerdir=/,upperdir=/run/$1/upper,workdir=/run/$1/work" overlay "$root"
  for directory in "$references" "$work"; do mount --bind --mkdir "$directory" "$root$directory"; done
  [ -z "$shared" ] || mount --bind --mkdir "$shared" "$root/shared"
  install "$kubedrill" "$root/usr/local/bin/crictl"
  mount --bind "$work/$1/var" "$root/var/lib"
  mount -t proc proc "$root/proc"
  mount -t sysfs -o ro sysfs "$root/sys"
  for directory in run dev dev/shm sys/fs/cgroup; do mount --mkdir -t tmpfs tmpfs "$root/$directory"; done
  cp -a /dev/{null,zero,full,random,urandom,tty,kmsg,fd,std*} "$root/dev"
  for directory in $groups; do mount --bind --mkdir "$directory/$1" "$root$(cut -d/ -f1-5 <<<"$directory")"; done
  cd "$root"
  pivot_root . mnt
  umount -l /mnt
  mount --bind /proc/sys/net /proc/sys/net
  mount --rbind -o ro /proc/sys /proc/sys
  for setting in vm/{overcommit_memory,panic_on_oom} kernel/{panic,panic_on_oops,keys/root_max{keys,bytes}}; do
    cp "/proc/sys/$setting" "/run/${setting##*/}"
    mount --bind "/run/${setting##*/}" "/proc/sys/$setting"
  done
  mount --make-rshared /
}

# init NAME NUMBER
init() {
  set -e
  enter_root "$1"
  hostname "$1"
  if [ ! -e /etc/kubernetes/kubelet.conf ]; then
    configure_node "$@"
    cp -rT "$work/kubernetes" /etc/kubernetes
    cp "$work/$1.conf" /etc/kubernetes/kubelet.conf
  fi
  unit containerd containerd &
  unit kubelet kubelet --config /var/lib/kubelet/config.yaml --kubeconfig /etc/kubernetes/kubelet.conf --node-ip "192.168.10.15$2" &
  if [ "$1" = node01 ]; then
    until [ -e /run/reboot ]; do sleep 1; done
    return
  fi
  for name in etcd kube-{apiserver,controller-manager,scheduler}; do
    # kubeadm's flags, except those that etcd 3.5 lacks.
    mapfile -t flags < <(sed -n '/feature-gates\|watch-progress/d; s/^    - --/--/p' "/etc/kubernetes/manifests/$name.yaml")
    [ $name = etcd ] || flags+=("--feature-gates=ContainerRestartRules=true,EnvFiles=true")
    unit $name $name "${flags[@]}" &
  done
  export KUBECONFIG=/etc/kubernetes/super-admin.conf HOME=/root
  for _ in {1..200}; do kubectl wait --for=condition=Ready node/{controlplane,node01} >/dev/null 2>&1 && break || sleep 1; done
  kubectl create clusterrolebinding kubeadm:apiserver-kubelet-client --clusterrole=system:kubelet-api-admin --user=kube-apiserver-kubelet-client
  bash "$work/script"
}

# boot NAME NUMBER UNSHARE_FLAG...
boot() {
  mkdir -p "$1"/{root,var} "/run/$1"/{upper,work}
  for directory in $groups; do
    mkdir -p "$directory/$1"
    echo $BASHPID >"$directory/$1/cgroup.procs"
  done
  unshare -muiC "${@:3}" bash -c "init $1 $2"
}

# connect NUMBER OTHER_NUMBER
connect() {
  ip link set lo up
  ip address add "192.168.10.15$1/24" dev eth0
  ip link set eth0 up
  ip route add "10.244.$2.0/24" via "192.168.10.15$2"
}

cluster() {
  set -e
  mount -t tmpfs tmpfs /run
  ip netns add node01
  ip link add eth0 type veth peer eth0 netns node01
  connect 0 1
  nsenter --net=/run/netns/node01 bash -c 'connect 1 0'
  echo "{version: 0.1, storage: {filesystem: {rootdirectory: $work/registry}}, http: {addr: ':5000'}}" >registry.yaml
  docker-registry serve registry.yaml >registry.log 2>&1 &
  cat >kubeadm.yaml <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: 192.168.10.150}
nodeRegistration: {name: controlplane}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v1.34.3
encryptionAlgorithm: ECDSA-P256
END
  mkdir kubernetes etc etc.work
  mount -t overlay -o lowerdir=/etc,upperdir=etc,workdir=etc.work overlay /etc
  mount --bind --mkdir kubernetes /etc/kubernetes
  mount -t tmpfs tmpfs /var/lib
  for phase in certs/all kubeconfig/all control-plane/all etcd/local; do
    kubeadm init phase "${phase%/*}" "${phase#*/}" --config kubeadm.yaml >/dev/null
  done
  for name in controlplane node01; do
    kubeadm kubeconfig user --config kubeadm.yaml --org system:nodes --client-name system:node:$name >$name.conf
  done
  umount -R /var/lib /etc
  images
  while (boot node01 1 --pid --fork nsenter --net=/run/netns/node01); do :; done &
  (boot controlplane 0)
}

clean_up() {
  set +e
  jobs -pr | xargs -r kill -9
  for directory in $groups; do
    for _ in {1..60}; do [ -d "$directory" ] && ! find "$directory" -type d -delete 2>/dev/null && sleep 1 || break; done
  done
  rm -rf "$work"
}
trap clean_up EXIT
for directory in $groups; do
  mkdir "$directory"
  echo 1 >"$directory/cgroup.clone_children"
  # On a busy machine, the whole cluster would otherwise get as much time as a single process.
  [ ! -e "$directory/cpu.shares" ] || echo 8192 >"$directory/cpu.shares"
  for file in "$directory"/cpuset.{cpus,mems}; do [ ! -e "$file" ] || cat "$directory/../${file##*/}" >"$file"; done
done
# shellcheck disable=SC2046
export -f $(compgen -A function)
unshare --mount --net --pid --mount-proc --kill-child bash -c cluster &
wait $!
