# Each container has a directory on its node, with one file per run.
ssh -n node01 'grep ERROR $(grep -l jammed /var/log/pods/depot_sorter_*/*/0.log)' > /root/sorter.log
ssh -n node01 'grep -h REJECTED /var/log/pods/depot_scanner-*/scanner/0.log' > /root/rejected.log
ssh -n node01 'cat /var/log/pods/depot_router_*/router/0.log' > /root/router.log

# The exit code and the events come from the API.
kubectl -n depot describe pod router | awk '/Exit Code/ { print $3 }' > /root/router.code
kubectl -n depot get events --field-selector involvedObject.name=customs,type=Warning |
  grep -m1 -o 'broker-[a-z0-9]*' > /root/customs.secret
