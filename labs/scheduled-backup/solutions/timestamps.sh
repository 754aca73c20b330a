# task: script
# Save under a new name, verify, and only then delete the oldest copies.
cat > /usr/local/bin/etcd-backup <<END
#!/bin/bash
set -e
export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
export ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt
export ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt
export ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key
mkdir -p $dir
file=$dir/etcd-\$(date +%Y%m%d-%H%M%S).db
if ! etcdctl snapshot save \$file || ! etcdutl snapshot status \$file -w table; then
  rm -f \$file
  exit 1
fi
ls -t $dir/*.db | sed "1,$keep d" | xargs -r rm
END
chmod +x /usr/local/bin/etcd-backup

# Try it.
# optional: the grader runs it too
/usr/local/bin/etcd-backup

# task: timer
# A timer starts the service of the same name. *:0/30 means every full and half hour.
cat > /etc/systemd/system/etcd-backup.service <<END
[Unit]
Description=Backup of etcd

[Service]
Type=oneshot
ExecStart=/usr/local/bin/etcd-backup
END
cat > /etc/systemd/system/etcd-backup.timer <<END
[Unit]
Description=Backup of etcd, every 30 minutes

[Timer]
OnCalendar=*:0/30
Persistent=true

[Install]
WantedBy=timers.target
END

# `enable` makes it start after a reboot, and --now starts it now.
systemctl enable --now etcd-backup.timer
systemctl status etcd-backup.timer --no-pager
