# Sets the flag, but the container can't see the directory.
# Write the configuration, readable only by root.
mkdir -p -m 700 /etc/kubernetes/enc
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
chmod 600 /etc/kubernetes/enc/enc.yaml
pid=$(pgrep -x kube-apiserver)
sed -i 's|^    - --advertise-address=|    - --encryption-provider-config=/etc/kubernetes/enc/enc.yaml\n&|' /etc/kubernetes/manifests/kube-apiserver.yaml
eventually '! kill -0 $pid'
