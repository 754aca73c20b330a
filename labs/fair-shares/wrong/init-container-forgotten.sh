# Sets the right requests, but the init container still reserves more.
kubectl -n studio set resources deploy/render -c render --requests="cpu=${cpu}m,memory=${memory}Mi"
