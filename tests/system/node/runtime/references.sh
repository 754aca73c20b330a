# Starts the runtime with the CNI project's plugins, and a registry for critest. To be sourced.
packages=/opt/packages
export CONTAINER_RUNTIME_ENDPOINT=unix:///run/containerd/containerd.sock
export PATH=/usr/local/lib/kubedrill/bin:$PATH:$packages/bin:$packages/usr/bin:$packages/usr/sbin
touch /etc/crictl.yaml
libraries=$(echo $packages/usr/lib/*-linux-gnu)
cat >/usr/local/sbin/iptables <<END
#!/bin/sh
LD_LIBRARY_PATH=$libraries XTABLES_LIBDIR=$libraries/xtables exec $packages/usr/sbin/iptables-nft "\$@"
END
chmod +x /usr/local/sbin/iptables
ln -s $packages/usr/lib/cni/* /opt/cni/bin/
cat >/etc/cni/net.d/10-ptp.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [
  {"type": "ptp", "ipam": {"type": "host-local", "subnet": "10.244.0.0/24", "routes": [{"dst": "0.0.0.0/0"}]}},
  {"type": "portmap", "capabilities": {"portMappings": true}}]}
END
mkdir -p /etc/containerd
cat >/etc/containerd/config.toml <<END
version = 3
[plugins.'io.containerd.cri.v1.images'.registry.mirrors.'*']
endpoint = ['http://127.0.0.1:5000']
END
python3 /root/registry.py &>/root/registry.out &
timeout 60 bash -c 'until : </dev/tcp/127.0.0.1/5000; do sleep 0.1; done' 2>/dev/null
systemctl start containerd
