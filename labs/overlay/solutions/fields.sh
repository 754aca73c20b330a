# task: staging
# The overlay names the base, and states only what differs. A merge keeps the other setting.
mkdir /root/ferry/staging
cat >/root/ferry/staging/kustomization.yaml <<END
namespace: staging
resources: [../base]
labels:
- pairs: {env: staging}
  includeTemplates: true
configMapGenerator:
- name: timetable
  behavior: merge
  literals: [BOOKING=$booking]
END

# Look at the result, then apply it.
kubectl kustomize /root/ferry/staging
kubectl apply -k /root/ferry/staging
kubectl -n staging rollout status deploy/timetable --timeout=120s

# task: production
# Replicas and images have fields of their own. The limit needs a patch, in which the names say
# which object and which container are meant.
mkdir /root/ferry/production
cat >/root/ferry/production/kustomization.yaml <<END
namespace: production
resources: [../base]
replicas: [{name: timetable, count: $replicas}]
images: [{name: nginx, newTag: "1.28"}]
patches: [{path: limit.yaml}]
END
cat >/root/ferry/production/limit.yaml <<END
apiVersion: apps/v1
kind: Deployment
metadata: {name: timetable}
spec:
  template:
    spec:
      containers:
      - name: web
        resources: {limits: {memory: ${memory}Mi}}
END
kubectl apply -k /root/ferry/production
kubectl -n production rollout status deploy/timetable --timeout=120s
