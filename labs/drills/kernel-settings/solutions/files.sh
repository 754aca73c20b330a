# The module comes first, because it brings the net.bridge settings.
echo br_netfilter > /etc/modules-load.d/k8s.conf
modprobe br_netfilter

cat > /etc/sysctl.d/k8s.conf <<END
net.ipv4.ip_forward = 1
net.bridge.bridge-nf-call-$tables = 1
net.core.somaxconn = $backlog
END
sysctl --system
