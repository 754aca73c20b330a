kubectl create -f - <<END
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: cats.example.com}
spec:
  group: example.com
  scope: Cluster
  names: {plural: cats, kind: Cat}
  versions:
  - name: v2
    served: true
    storage: true
    schema:
      openAPIV3Schema: {type: object, properties: {lives: {type: integer, default: 9}}}
END
kubectl create -f - <<END
apiVersion: example.com/v2
kind: Cat
metadata: {name: tom}
END
