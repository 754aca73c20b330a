# A unit can repeat the commands at every boot.
cat > /etc/systemd/system/prepare.service <<END
[Service]
Type=oneshot
ExecStart=modprobe br_netfilter
ExecStart=sysctl -w net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-$tables=1 net.core.somaxconn=$backlog
[Install]
WantedBy=multi-user.target
END
systemctl enable --now prepare
