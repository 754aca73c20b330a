mkdir -p $directory
cp /var/lib/etcd/member/snap/db $directory/$name-$number.db
