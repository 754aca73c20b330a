# Names all snapshots, and creates the ConfigMaps by hand.
ls /backup/*.db > /root/newest.txt
for day in $(seq $good); do kubectl create configmap day-$day --from-literal=sales=$sales$day; done
