replicas: 1
tag: 7
size: 1Gi
