# Short names belong next to the plural.
sed -i "/plural:/a\    shortNames: [$short]" /opt/archive/crd.yaml
kubectl apply -f /opt/archive/crd.yaml
kubectl wait crd/archiveplans.records.example.com --for=condition=Established --timeout=60s

# The schema says which field counts the copies.
eventually 'kubectl explain archiveplan.spec.retention'
field=$(grep -B 1 'How many copies' /opt/archive/crd.yaml | head -n 1 | tr -d ' :')
kubectl -n $space apply -f - <<END
apiVersion: records.example.com/v1beta2
kind: ArchivePlan
metadata: {name: $name}
spec:
  source: {claimName: $name-data}
  interval: Weekly
  retention: {$field: $copies}
END
