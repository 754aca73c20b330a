# Tell etcdctl once where etcd listens, and which certificates to use.
export ETCDCTL_ENDPOINTS=https://127.0.0.1:2379 \
  ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt \
  ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt \
  ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key

# task: list
# An object's key is /registry/RESOURCE/NAMESPACE/NAME, so one prefix covers all namespaces.
etcdctl get /registry/configmaps/ --prefix --keys-only > /root/keys.txt

# task: read
# Values are protobuf: binary, but with strings as plain text. The Pod's has the name of its node.
etcdctl get /registry/pods/$space/$web -w fields
etcdctl get /registry/pods/$space/$web | grep -aoE 'controlplane|node01' | tee /tmp/node

# Services are one level deeper, next to their endpoints.
etcdctl get /registry/services/ --prefix --keys-only
etcdctl get /registry/services/specs/$space/$web | grep -aoE '10(\.[0-9]+){3}' | uniq | tee /tmp/ip

# Revisions belong to the key, not to its value. `-w fields` shows them.
etcdctl get /registry/services/specs/$space/$web -w fields | grep CreateRevision | tee /tmp/created

# Copy the values into the file.
cat >> /root/answers.txt <<END
node: $(cat /tmp/node)
clusterIP: $(cat /tmp/ip)
created: $(cut -d: -f2 /tmp/created)
END

# task: own
# `put` both creates and changes a key.
etcdctl put /notes/$note first
etcdctl put /notes/$note $number

# ModRevision is the revision of the last change, and Version counts the writes.
etcdctl get /notes/$note -w fields | tee /tmp/note
cat >> /root/answers.txt <<END
revision: $(grep ModRevision /tmp/note | cut -d: -f2)
version: $(grep Version /tmp/note | cut -d: -f2)
END

# task: words
# `etcdctl help` lists the commands. Version 3 has no directories: you list keys with `get`.
cat > /root/words.txt <<END
set: put
ls: get
cluster-health: endpoint health
backup: snapshot save
END
