# envs makes a key of each variable; files would make one key of the whole file.
cat > /opt/booking/preview/kustomization.yaml <<END
resources: [../base]
namespace: $space
namePrefix: $prefix-
secretGenerator:
- name: login
  envs: [login.env]
patches:
- patch: |
    apiVersion: batch/v1
    kind: CronJob
    metadata: {name: reminders}
    \$patch: delete
END
kubectl apply -k /opt/booking/preview
kubectl -n $space rollout status deploy/$prefix-booking --timeout=120s
