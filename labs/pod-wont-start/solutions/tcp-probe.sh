# task: diagnose
# Both containers run, but one isn't ready.
eventually "kubectl -n canteen describe pod menu | grep 'probe failed'"
echo probe > /root/cause

# task: repair
# It is enough to test that nginx accepts connections.
sed -i 's/httpGet/tcpSocket/; /path: /d; s/8080/80/' /root/menu.yaml

# optional: these spellings are allowed too
sed -i 's|image: nginx|image: docker.io/library/nginx|; s/128Mi/0.25Gi/' /root/menu.yaml

# A Pod's probes can't be changed, so recreate it.
kubectl replace --force -f /root/menu.yaml
kubectl -n canteen wait pod/menu --for=condition=Ready --timeout=120s
