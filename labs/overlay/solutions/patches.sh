# task: staging
# The label can go into the selectors too, because the Deployment doesn't exist yet.
mkdir /root/ferry/staging
cat >/root/ferry/staging/kustomization.yaml <<END
namespace: staging
resources: [../base]
labels: [{pairs: {env: staging}, includeSelectors: true}]
patches:
- target: {kind: ConfigMap}
  patch: |
    - {op: replace, path: /data/BOOKING, value: $booking}
END
kubectl apply -k /root/ferry/staging
kubectl -n staging rollout status deploy/timetable --timeout=120s

# task: production
# A JSON patch needs a target, and finds the container by its position.
mkdir /root/ferry/production
cat >/root/ferry/production/kustomization.yaml <<END
namespace: production
resources: [../base]
patches:
- target: {kind: Deployment, name: timetable}
  patch: |
    - {op: replace, path: /spec/replicas, value: $replicas}
    - {op: replace, path: /spec/template/spec/containers/0/image, value: "nginx:1.28"}
    - {op: add, path: /spec/template/spec/containers/0/resources, value: {limits: {memory: ${memory}Mi}}}
END
kubectl kustomize /root/ferry/production | kubectl apply -f -
kubectl -n production rollout status deploy/timetable --timeout=120s
