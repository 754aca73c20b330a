# Sends traffic to the Pods whether they work or not.
kubectl -n harbour patch service timetable -p '{"spec": {"publishNotReadyAddresses": true}}'
