# task: configure
# The API server writes with the first provider, and reads with any. `identity` reads plain values.
mkdir -p /etc/kubernetes/enc
cat > /etc/kubernetes/enc/enc.yaml <<END
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
  - resources:
      - secrets
    providers:
      - aescbc:
          keys:
            - name: $key
              secret: $(head -c 32 /dev/urandom | base64)
      - identity: {}
END

# Anyone who can read the key can read the Secrets.
chmod 600 /etc/kubernetes/enc/enc.yaml

# Add the flag to the manifest, and a mount and a volume so that the container sees the file.
# An editor does as well as sed.
sed -i -e 's|^    - --advertise-address=|    - --encryption-provider-config=/etc/kubernetes/enc/enc.yaml\n&|' \
  -e 's|^    volumeMounts:$|&\n    - mountPath: /etc/kubernetes/enc\n      name: enc\n      readOnly: true|' \
  -e 's|^  volumes:$|&\n  - hostPath:\n      path: /etc/kubernetes/enc\n      type: DirectoryOrCreate\n    name: enc|' \
  /etc/kubernetes/manifests/kube-apiserver.yaml

# The kubelet restarts the Pod. The old API server would still store the Secret as plain text.
eventually 'pgrep -f "^kube-apiserver .*--encryption-provider-config"'
eventually 'kubectl get --raw /readyz'
kubectl -n $space create secret generic fresh --from-literal=a=b

# task: rewrite
# A Secret is encrypted when it is written, so write all of them again.
kubectl get secrets --all-namespaces -o json | kubectl replace -f -

# It is no longer readable in etcd.
etcdctl --endpoints=https://127.0.0.1:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt \
  --cert=/etc/kubernetes/pki/etcd/server.crt --key=/etc/kubernetes/pki/etcd/server.key \
  get /registry/secrets/$space/$old --print-value-only | head -c 40 | od -c | head -3
