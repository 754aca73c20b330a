# shellcheck shell=bash
# Builds images from Debian's programs and pushes them to Debian's registry. A user then pulls and
# runs them. Needs its own mount and network namespaces, and reads the lab's functions from stdin.
set -e
debian=$2 user=$3
install "$1" kubedrill
echo "$4" >range
for file in /etc/sub{u,g}id; do mount --bind range "$file"; done
install -d -o "$user" state
export KUBEDRILL_HOME=$PWD/state
kubedrill() { setpriv --reuid="$user" --regid="$user" --clear-groups ./kubedrill "$@"; }

ip link set lo up
echo "{version: 0.1, storage: {filesystem: {rootdirectory: $PWD/registry}}, http: {addr: '127.0.0.1:5000'}}" >registry.yaml
"$debian/docker-registry" serve registry.yaml >registry.log 2>&1 &
trap 'kill $!' EXIT
for _ in {1..300}; do (: </dev/tcp/127.0.0.1/5000) 2>/dev/null && break || sleep 0.1; done

mkdir -p busybox/{bin,etc} nginx/{etc/nginx,var/{lib,log}/nginx,run} redis/data
cp "$debian/root/bin/busybox" busybox/bin
for name in sh wget stat pidof head; do ln -s busybox busybox/bin/$name; done
printf '%s\n' root:x:0:0::/: nginx:x:101:101::/: redis:x:999:999::/: >busybox/etc/passwd
printf '%s\n' root:x:0: nginx:x:101: redis:x:999: >busybox/etc/group
echo 'user nginx; daemon off; events {} http { server { return 200 "from Debian\n"; } }' >nginx/etc/nginx/nginx.conf
chown 999:999 redis/data

# publish NAME CONFIG [PROGRAM...]
publish() {
  local name=$1 config=$2 ids
  for program in "${@:3}"; do
    install -Dt "$name/bin" "$debian/root/$program"
    for library in $(LD_LIBRARY_PATH=$debian/root/usr/lib/$(uname -m)-linux-gnu ldd "$debian/root/$program" | grep -o '/[^ ]*'); do
      install -D "$library" "$name/${library#"$debian/root"}"
    done
  done
  tar -cf "$name.tar" -C "$name" .
  ids=$(sha256sum busybox.tar "$name.tar" | sed 's/ .*/"/; s/^/"sha256:/' | paste -sd,)
  printf '{"os": "linux", "architecture": "%s", "config": {%s}, "rootfs": {"type": "layers", "diff_ids": [%s]}}' \
    "$(dpkg --print-architecture)" "$config" "$ids" >config.json
  cp "$name.tar" top.tar
  echo '[{"Config": "config.json", "Layers": ["busybox.tar", "top.tar"]}]' >manifest.json
  tar -cf image.tar manifest.json config.json busybox.tar top.tar
  "$debian/skopeo" --insecure-policy copy -q --dest-tls-verify=false docker-archive:image.tar "docker://127.0.0.1:5000/$name"
  kubedrill image pull "127.0.0.1:5000/$name"
}
publish busybox '"Cmd": ["sh"]'
publish nginx '"Cmd": ["nginx"]' usr/sbin/nginx
publish redis '"Cmd": ["redis-server"], "User": "redis", "WorkingDir": "/data"' usr/bin/redis-{server,cli}

cat - /dev/fd/3 3<<'END' | kubedrill start --discard labs/bare | sed -n '1,/^REDIS/p'
for name in busybox nginx redis; do image=127.0.0.1:5000/$name pod $name '' 'stdin: true'; done | kubectl create -f -
until_ok 'fetch nginx && inside busybox true && inside redis "redis-cli ping"'
inside busybox "busybox | head -c 7; echo; wget -qO- $(status nginx podIP)"
inside nginx 'for pid in $(pidof nginx); do [ $pid = 1 ] || stat -c "worker %u" /proc/$pid; done'
inside redis 'redis-cli save; stat -c %u dump.rdb; head -c 5 dump.rdb; echo'
END
echo "left: $(find state -path 'state/sessions/*' | wc -l)"
