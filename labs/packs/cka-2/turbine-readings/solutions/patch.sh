# Both containers mount the same volume. kubectl edit works too.
kubectl -n $ns patch deploy turbine -p "
spec:
  template:
    spec:
      volumes: [{name: logs, emptyDir: {}}]
      containers:
      - name: controller
        volumeMounts: [{name: logs, mountPath: /var/log/turbine}]
      initContainers:
      - name: $helper
        image: busybox:1.37
        restartPolicy: Always
        command: [tail, -n+1, -F, /var/log/turbine/$log.log]
        volumeMounts: [{name: logs, mountPath: /var/log/turbine, readOnly: true}]"
kubectl -n $ns rollout status deploy/turbine --timeout=120s

# The budget selects the Pods by their own label, which isn't app=turbine.
kubectl -n $ns get pods --show-labels
kubectl -n $ns create poddisruptionbudget turbine --selector=component=controller --max-unavailable=1
kubectl -n $ns wait pdb/turbine --for=jsonpath='{.status.expectedPods}'=2 --timeout=120s

# Both Pods show their readings.
eventually "kubectl -n $ns logs -l component=controller -c $helper --prefix | grep turning | cut -d' ' -f1 | uniq | wc -l | grep -x 2"
