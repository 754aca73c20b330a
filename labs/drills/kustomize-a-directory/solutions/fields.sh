# The tag needs quotes, or it would be a number.
cat > /root/$app/kustomization.yaml <<END
resources: [deployment.yaml]
namespace: $ns
namePrefix: $prefix-
images: [{name: nginx, newTag: "$tag"}]
END
kubectl apply -k /root/$app
kubectl -n $ns rollout status deploy/$prefix-$app --timeout=120s
