base: {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p", "namespace": "default"}, "spec": {"containers": [{"name": "c", "image": "nginx"}]}}
rows:
- set: {"metadata.name": "A_b"}
  says:
  - 'metadata.name: Invalid value: "A_b": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, ''-'' or ''.'', and must start and end with an alphanumeric character (e.g. ''example.com'', regex used for validation is ''[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'')'
- set: {"metadata.annotations": {"A b": "x"}}
  says:
  - 'metadata.annotations: Invalid value: "A b": name part must consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyName'',  or ''my.name'',  or ''123-abc'', regex used for validation is ''([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'')'
- set: {"metadata.finalizers": ["foo"]}
  says:
  - 'metadata.finalizers[0]: Invalid value: "foo": name is neither a standard finalizer name nor is it fully qualified'
- set: {"metadata.finalizers": ["a b"]}
  says:
  - 'metadata.finalizers: Invalid value: "a b": name part must consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyName'',  or ''my.name'',  or ''123-abc'', regex used for validation is ''([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'')'
  - 'metadata.finalizers[0]: Invalid value: "a b": name is neither a standard finalizer name nor is it fully qualified'
- set: {"metadata.ownerReferences": [{"name": "x", "kind": "", "apiVersion": "v1", "uid": ""}]}
  says:
  - 'metadata.ownerReferences[0].kind: Required value: must not be empty'
  - 'metadata.ownerReferences[0].uid: Required value: must not be empty'
- set: {"spec.containers": []}
  says:
  - 'spec.containers: Required value'
- set: {"spec.containers": [{"name": "c", "image": "x"}, {"name": "c", "image": "x"}]}
  says:
  - 'spec.containers[1].name: Duplicate value: "c"'
- set: {"spec.containers[0].name": ""}
  says:
  - 'spec.containers[0].name: Required value'
- set: {"spec.containers[0].name": "A_b"}
  says:
  - 'spec.containers[0].name: Invalid value: "A_b": a lowercase RFC 1123 label must consist of lower case alphanumeric characters or ''-'', and must start and end with an alphanumeric character (e.g. ''my-name'',  or ''123-abc'', regex used for validation is ''[a-z0-9]([-a-z0-9]*[a-z0-9])?'')'
- set: {"spec.containers[0].name": "a.b"}
  says:
  - 'spec.containers[0].name: Invalid value: "a.b": must not contain dots'
- set: {"spec.containers[0].name": "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"}
  says:
  - 'spec.containers[0].name: Invalid value: "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa": must be no more than 63 characters'
- set: {"spec.containers[0].image": ""}
  says:
  - 'spec.containers[0].image: Required value'
- set: {"spec.containers[0].image": " nginx"}
  says:
  - 'spec.containers[0].image: Invalid value: " nginx": must not have leading or trailing whitespace'
- set: {"spec.containers[0].imagePullPolicy": "x"}
  says:
  - 'spec.containers[0].imagePullPolicy: Unsupported value: "x": supported values: "Always", "IfNotPresent", "Never"'
- set: {"spec.containers[0].terminationMessagePolicy": "x"}
  says:
  - 'spec.containers[0].terminationMessagePolicy: Unsupported value: "x": supported values: "File", "FallbackToLogsOnError"'
- set: {"spec.initContainers": [{"name": "c", "image": "x"}]}
  says:
  - 'spec.initContainers[0].name: Duplicate value: "c"'
- set: {"spec.initContainers": [{"name": "i", "image": "x", "livenessProbe": {"exec": {"command": ["a"]}}, "readinessProbe": {"exec": {"command": ["a"]}}, "lifecycle": {"preStop": {"exec": {"command": ["a"]}}}}]}
  says:
  - 'spec.initContainers[0].lifecycle: Forbidden: may not be set for init containers without restartPolicy=Always'
  - 'spec.initContainers[0].livenessProbe: Forbidden: may not be set for init containers without restartPolicy=Always'
  - 'spec.initContainers[0].readinessProbe: Forbidden: may not be set for init containers without restartPolicy=Always'
- set: {"spec.initContainers": [{"name": "i", "image": "x", "restartPolicy": "Always", "livenessProbe": {"exec": {}}}]}
  says:
  - 'spec.initContainers[0].livenessProbe.exec.command: Required value'
- set: {"spec.containers[0].ports": [{"containerPort": 80, "name": "a"}, {"containerPort": 81, "name": "a"}]}
  says:
  - 'spec.containers[0].ports[1].name: Duplicate value: "a"'
- set: {"spec.containers[0].ports": [{"containerPort": 80, "name": "a-name-too-long-x"}]}
  says:
  - 'spec.containers[0].ports[0].name: Invalid value: "a-name-too-long-x": must be no more than 15 characters'
- set: {"spec.containers[0].ports": [{"containerPort": 80, "name": "HTTP"}]}
  says:
  - 'spec.containers[0].ports[0].name: Invalid value: "HTTP": must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)'
  - 'spec.containers[0].ports[0].name: Invalid value: "HTTP": must contain at least one letter (a-z)'
- set: {"spec.containers[0].ports": [{"containerPort": 80, "name": "80"}]}
  says:
  - 'spec.containers[0].ports[0].name: Invalid value: "80": must contain at least one letter (a-z)'
- set: {"spec.containers[0].ports": [{"containerPort": 80, "name": "-a--b"}]}
  says:
  - 'spec.containers[0].ports[0].name: Invalid value: "-a--b": must not contain consecutive hyphens'
  - 'spec.containers[0].ports[0].name: Invalid value: "-a--b": must not begin or end with a hyphen'
- set: {"spec.containers[0].ports": [{"containerPort": 0}]}
  says:
  - 'spec.containers[0].ports[0].containerPort: Required value'
- set: {"spec.containers[0].ports": [{"containerPort": 70000, "hostPort": -1}]}
  says:
  - 'spec.containers[0].ports[0].containerPort: Invalid value: 70000: must be between 1 and 65535, inclusive'
  - 'spec.containers[0].ports[0].hostPort: Invalid value: -1: must be between 1 and 65535, inclusive'
- set: {"spec.containers[0].ports": [{"containerPort": 80, "protocol": "tcp"}]}
  says:
  - 'spec.containers[0].ports[0].protocol: Unsupported value: "tcp": supported values: "SCTP", "TCP", "UDP"'
- set: {"spec.containers[0].ports": [{"containerPort": 80, "hostPort": 80}, {"containerPort": 81, "hostPort": 80}]}
  says:
  - 'spec.containers[0].ports[1].hostPort: Duplicate value: "TCP//80"'
- set: {"spec.hostNetwork": true, "spec.containers[0].ports": [{"containerPort": 80, "hostPort": 81}]}
  says:
  - 'spec.containers[0].ports[0].hostPort: Invalid value: 81: must match `containerPort` when `hostNetwork` is true'
- set: {"spec.containers[0].env": [{"name": "a=b"}]}
  says:
  - 'spec.containers[0].env[0].name: Invalid value: "a=b": a valid environment variable name must consist only of printable ASCII characters other than ''='''
- set: {"spec.containers[0].env": [{"name": ""}]}
  says:
  - 'spec.containers[0].env[0].name: Required value'
- set: {"spec.containers[0].env": [{"name": "a", "valueFrom": {"fieldRef": {"fieldPath": "spec.foo"}}}]}
  says:
  - 'spec.containers[0].env[0].valueFrom.fieldRef.fieldPath: Invalid value: "spec.foo": error converting fieldPath: field label not supported: spec.foo'
- set: {"spec.containers[0].env": [{"name": "a", "valueFrom": {"fieldRef": {"fieldPath": "metadata.labels"}}}]}
  says:
  - 'spec.containers[0].env[0].valueFrom.fieldRef.fieldPath: Unsupported value: "metadata.labels": supported values: "metadata.name", "metadata.namespace", "metadata.uid", "spec.nodeName", "spec.serviceAccountName", "status.hostIP", "status.hostIPs", "status.podIP", "status.podIPs"'
- set: {"spec.containers[0].env": [{"name": "a", "valueFrom": {"fieldRef": {"fieldPath": "metadata.labels['a b']"}}}]}
  says:
  - 'spec.containers[0].env[0].valueFrom.fieldRef: Invalid value: "a b": name part must consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyName'',  or ''my.name'',  or ''123-abc'', regex used for validation is ''([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'')'
- set: {"spec.containers[0].env": [{"name": "a", "valueFrom": {"fieldRef": {"fieldPath": "status.phase['a']"}}}]}
  says:
  - 'spec.containers[0].env[0].valueFrom.fieldRef.fieldPath: Invalid value: "status.phase[''a'']": error converting fieldPath: field label does not support subscript: status.phase[''a'']'
- set: {"spec.containers[0].env": [{"name": "a", "valueFrom": {"fieldRef": {}}}]}
  says:
  - 'spec.containers[0].env[0].valueFrom.fieldRef.fieldPath: Required value'
- set: {"spec.containers[0].env": [{"name": "a", "value": "x", "valueFrom": {"secretKeyRef": {"name": "s", "key": "k"}}}]}
  says:
  - 'spec.containers[0].env[0].valueFrom: Invalid value: "": may not be specified when `value` is not empty'
- set: {"spec.containers[0].env": [{"name": "a", "valueFrom": {"secretKeyRef": {"name": "s"}}}]}
  says:
  - 'spec.containers[0].env[0].valueFrom.secretKeyRef.key: Required value'
- set: {"spec.containers[0].env": [{"name": "a", "valueFrom": {"configMapKeyRef": {"name": "S_", "key": "a b"}}}]}
  says:
  - 'spec.containers[0].env[0].valueFrom.configMapKeyRef.name: Invalid value: "S_": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, ''-'' or ''.'', and must start and end with an alphanumeric character (e.g. ''example.com'', regex used for validation is ''[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'')'
  - 'spec.containers[0].env[0].valueFrom.configMapKeyRef.key: Invalid value: "a b": a valid config key must consist of alphanumeric characters, ''-'', ''_'' or ''.'' (e.g. ''key.name'',  or ''KEY_NAME'',  or ''key-name'', regex used for validation is ''[-._a-zA-Z0-9]+'')'
- set: {"spec.containers[0].env": [{"name": "a", "valueFrom": {"configMapKeyRef": {"name": "s", "key": "b"}, "secretKeyRef": {"name": "s", "key": "b"}}}]}
  says:
  - 'spec.containers[0].env[0].valueFrom: Invalid value: "": may not have more than one field specified at a time'
- set: {"spec.containers[0].env": [{"name": "a", "valueFrom": {"resourceFieldRef": {"resource": "limits.foo"}}}]}
  says:
  - 'spec.containers[0].env[0].valueFrom.resourceFieldRef.resource: Unsupported value: "limits.foo": supported values: "limits.cpu", "limits.ephemeral-storage", "limits.memory", "requests.cpu", "requests.ephemeral-storage", "requests.memory"'
- set: {"spec.containers[0].env": [{"name": "a", "valueFrom": {"resourceFieldRef": {"resource": "limits.cpu", "divisor": "3"}}}]}
  says:
  - 'spec.containers[0].env[0].valueFrom.resourceFieldRef.divisor: Invalid value: "limits.cpu": only divisor''s values 1m and 1 are supported with the cpu resource'
- set: {"spec.containers[0].envFrom": [{}]}
  says:
  - 'spec.containers[0].envFrom: Invalid value: "": must specify one of: `configMapRef` or `secretRef`'
- set: {"spec.containers[0].envFrom": [{"configMapRef": {}}]}
  says:
  - 'spec.containers[0].envFrom[0].configMapRef.name: Required value'
- set: {"spec.containers[0].envFrom": [{"configMapRef": {"name": "a"}, "secretRef": {"name": "b"}}]}
  says:
  - 'spec.containers[0].envFrom: Invalid value: "": may not have more than one field specified at a time'
- set: {"spec.containers[0].envFrom": [{"prefix": "a=", "configMapRef": {"name": "A"}}]}
  says:
  - 'spec.containers[0].envFrom[0].prefix: Invalid value: "a=": a valid environment variable name must consist only of printable ASCII characters other than ''='''
  - 'spec.containers[0].envFrom[0].configMapRef.name: Invalid value: "A": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, ''-'' or ''.'', and must start and end with an alphanumeric character (e.g. ''example.com'', regex used for validation is ''[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'')'
- set: {"spec.containers[0].volumeMounts": [{"name": "v", "mountPath": "/a"}]}
  says:
  - 'spec.containers[0].volumeMounts[0].name: Not found: "v"'
- set: {"spec.containers[0].volumeMounts": [{"name": "v", "mountPath": ""}], "spec.volumes": [{"name": "v", "emptyDir": {}}]}
  says:
  - 'spec.containers[0].volumeMounts[0].mountPath: Required value'
- set: {"spec.containers[0].volumeMounts": [{"name": "v", "mountPath": "/a"}, {"name": "v", "mountPath": "/a"}], "spec.volumes": [{"name": "v", "emptyDir": {}}]}
  says:
  - 'spec.containers[0].volumeMounts[1].mountPath: Invalid value: "/a": must be unique'
- set: {"spec.containers[0].volumeMounts": [{"name": "v", "mountPath": "/a", "subPath": "../x"}], "spec.volumes": [{"name": "v", "emptyDir": {}}]}
  says:
  - 'spec.containers[0].volumeMounts.subPath: Invalid value: "../x": must not contain ''..'''
- set: {"spec.containers[0].volumeMounts": [{"name": "v", "mountPath": "/a", "subPath": "/x"}], "spec.volumes": [{"name": "v", "emptyDir": {}}]}
  says:
  - 'spec.containers[0].volumeMounts.subPath: Invalid value: "/x": must be a relative path'
- set: {"spec.containers[0].volumeMounts": [{"name": "v", "mountPath": "/a", "subPath": "x", "subPathExpr": "y"}], "spec.volumes": [{"name": "v", "emptyDir": {}}]}
  says:
  - 'spec.containers[0].volumeMounts[0].subPathExpr: Invalid value: "y": subPathExpr and subPath are mutually exclusive'
- set: {"spec.containers[0].volumeMounts": [{"name": "v", "mountPath": "/a", "mountPropagation": "Bidirectional"}], "spec.volumes": [{"name": "v", "emptyDir": {}}]}
  says:
  - 'spec.containers[0].volumeMounts.mountPropagation: Forbidden: Bidirectional mount propagation is available only to privileged containers'
- set: {"spec.containers[0].volumeMounts": [{"name": "v", "mountPath": "/a", "mountPropagation": "x"}], "spec.volumes": [{"name": "v", "emptyDir": {}}]}
  says:
  - 'spec.containers[0].volumeMounts.mountPropagation: Unsupported value: "x": supported values: "Bidirectional", "HostToContainer", "None"'
- set: {"spec.containers[0].volumeDevices": [{"name": "v", "devicePath": "/a"}], "spec.volumes": [{"name": "v", "emptyDir": {}}]}
  says:
  - 'spec.containers[0].volumeDevices[0].name: Invalid value: "v": can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode'
- set: {"spec.containers[0].volumeDevices": [{"name": "x", "devicePath": ""}]}
  says:
  - 'spec.containers[0].volumeDevices[0].name: Not found: "x"'
  - 'spec.containers[0].volumeDevices[0].devicePath: Required value'
- set: {"spec.volumes": [{"name": "v", "emptyDir": {}}, {"name": "v", "emptyDir": {}}]}
  says:
  - 'spec.volumes[1].name: Duplicate value: "v"'
- set: {"spec.volumes": [{"name": "A", "emptyDir": {}}]}
  says:
  - 'spec.volumes[0].name: Invalid value: "A": a lowercase RFC 1123 label must consist of lower case alphanumeric characters or ''-'', and must start and end with an alphanumeric character (e.g. ''my-name'',  or ''123-abc'', regex used for validation is ''[a-z0-9]([-a-z0-9]*[a-z0-9])?'')'
- set: {"spec.volumes": [{"name": "", "emptyDir": {}}]}
  says:
  - 'spec.volumes[0].name: Required value'
- set: {"spec.volumes": [{"name": "v", "emptyDir": {}, "hostPath": {"path": "/a"}}]}
  says:
  - 'spec.volumes[0].hostPath: Forbidden: may not specify more than 1 volume type'
- set: {"spec.volumes": [{"name": "v", "emptyDir": {"sizeLimit": "-1"}}]}
  says:
  - 'spec.volumes[0].emptyDir.sizeLimit: Forbidden: SizeLimit field must be a valid resource quantity'
- set: {"spec.volumes": [{"name": "v", "hostPath": {"path": ""}}]}
  says:
  - 'spec.volumes[0].hostPath.path: Required value'
- set: {"spec.volumes": [{"name": "v", "hostPath": {"path": "/a/../b"}}]}
  says:
  - 'spec.volumes[0].hostPath.path: Invalid value: "/a/../b": must not contain ''..'''
- set: {"spec.volumes": [{"name": "v", "hostPath": {"path": "/a", "type": "x"}}]}
  says:
  - 'spec.volumes[0].hostPath.type: Unsupported value: "x": supported values: "", "BlockDevice", "CharDevice", "Directory", "DirectoryOrCreate", "File", "FileOrCreate", "Socket"'
- set: {"spec.volumes": [{"name": "v", "configMap": {}}]}
  says:
  - 'spec.volumes[0].configMap.name: Required value'
- set: {"spec.volumes": [{"name": "v", "secret": {}}]}
  says:
  - 'spec.volumes[0].secret.secretName: Required value'
- set: {"spec.volumes": [{"name": "v", "persistentVolumeClaim": {}}]}
  says:
  - 'spec.volumes[0].persistentVolumeClaim.claimName: Required value'
- set: {"spec.volumes": [{"name": "v", "configMap": {"name": "a", "defaultMode": 1000}}]}
  says:
  - 'spec.volumes[0].configMap.defaultMode: Invalid value: 1000: must be a number between 0 and 0777 (octal), both inclusive'
- set: {"spec.volumes": [{"name": "v", "secret": {"secretName": "a", "items": [{"key": "a"}]}}]}
  says:
  - 'spec.volumes[0].secret.items[0].path: Required value'
- set: {"spec.volumes": [{"name": "v", "secret": {"secretName": "a", "items": [{"key": "a", "path": "..x"}, {"key": "", "path": "/a"}]}}]}
  says:
  - 'spec.volumes[0].secret.items[0].path: Invalid value: "..x": must not start with ''..'''
  - 'spec.volumes[0].secret.items[1].key: Required value'
  - 'spec.volumes[0].secret.items[1].path: Invalid value: "/a": must be a relative path'
- set: {"spec.volumes": [{"name": "v", "nfs": {"server": "a", "path": "b"}}]}
  says:
  - 'spec.volumes[0].nfs.path: Invalid value: "b": must be an absolute path'
- set: {"spec.volumes": [{"name": "v", "downwardAPI": {"items": [{"path": "a"}]}}]}
  says:
  - 'spec.volumes[0].downwardAPI: Required value: one of fieldRef and resourceFieldRef is required'
- set: {"spec.volumes": [{"name": "v", "downwardAPI": {"items": [{"path": "a", "fieldRef": {"fieldPath": "spec.nodeName"}}]}}]}
  says:
  - 'spec.volumes[0].downwardAPI.fieldRef.fieldPath: Unsupported value: "spec.nodeName": supported values: "metadata.annotations", "metadata.labels", "metadata.name", "metadata.namespace", "metadata.uid"'
- set: {"spec.volumes": [{"name": "v", "downwardAPI": {"items": [{"path": "a", "resourceFieldRef": {"resource": "limits.cpu"}}]}}]}
  says:
  - 'spec.volumes[0].downwardAPI.resourceFieldRef.containerName: Required value'
- set: {"spec.volumes": [{"name": "v", "projected": {"sources": [{"serviceAccountToken": {"path": "a", "expirationSeconds": 5}}]}}]}
  says:
  - 'spec.volumes[0].projected.sources[0].serviceAccountToken.expirationSeconds: Invalid value: 5: may not specify a duration less than 10 minutes'
  - 'spec.volumes[0].projected.sources[0].serviceAccountToken: Forbidden: must not be specified when serviceAccountName is not set'
- set: {"spec.volumes": [{"name": "v", "projected": {"sources": [{"secret": {"name": "a"}, "configMap": {"name": "b"}}]}}]}
  says:
  - 'spec.volumes[0].projected.sources[0]: Forbidden: may not specify more than 1 volume type per source'
- set: {"spec.volumes": [{"name": "v", "projected": {"sources": [{"secret": {"name": "a", "items": [{"key": "a", "path": "x"}]}}, {"configMap": {"name": "b", "items": [{"key": "a", "path": "x"}]}}]}}]}
  says:
  - 'spec.volumes[0].projected: Invalid value: "b": conflicting duplicate paths'
- set: {"spec.volumes": [{"name": "v", "csi": {"driver": ""}}]}
  says:
  - 'spec.volumes[0].csi.driver: Required value'
- set: {"spec.volumes": [{"name": "v", "csi": {"driver": "A_b"}}]}
  says:
  - 'spec.volumes[0].csi.driver: Invalid value: "A_b": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, ''-'' or ''.'', and must start and end with an alphanumeric character (e.g. ''example.com'', regex used for validation is ''[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'')'
- set: {"spec.volumes": [{"name": "v", "ephemeral": {}}]}
  says:
  - 'spec.volumes[0].ephemeral.volumeClaimTemplate: Required value'
- set: {"spec.volumes": [{"name": "v", "ephemeral": {"volumeClaimTemplate": {"spec": {}}}}]}
  says:
  - 'spec.volumes[0].ephemeral.volumeClaimTemplate.spec.accessModes: Required value: at least 1 access mode is required'
  - 'spec.volumes[0].ephemeral.volumeClaimTemplate.spec.resources[storage]: Required value'
- set: {"spec.dnsPolicy": "x"}
  says:
  - 'spec.dnsPolicy: Unsupported value: "x": supported values: "ClusterFirstWithHostNet", "ClusterFirst", "Default", "None"'
- set: {"spec.dnsPolicy": "None"}
  says:
  - 'spec.dnsConfig: Required value: must provide `dnsConfig` when `dnsPolicy` is None'
- set: {"spec.dnsPolicy": "None", "spec.dnsConfig": {"searches": ["a"]}}
  says:
  - 'spec.dnsConfig.nameservers: Required value: must provide at least one DNS nameserver when `dnsPolicy` is None'
- set: {"spec.dnsConfig": {"nameservers": ["x"], "searches": ["A b"], "options": [{"value": "a"}]}}
  says:
  - 'spec.dnsConfig.nameservers[0]: Invalid value: "x": must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)'
  - 'spec.dnsConfig.searches[0]: Invalid value: "A b": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, ''_'', ''-'' or ''.'', and must start and end with an alphanumeric character (e.g. ''example.com'', regex used for validation is ''_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?(\._?[a-z0-9]([-_a-z0-9]*[a-z0-9])?)*'')'
  - 'spec.dnsConfig.options[0]: Required value: must not be empty'
- set: {"spec.dnsConfig": {"nameservers": ["1.1.1.1", "1.1.1.2", "1.1.1.3", "1.1.1.4"]}}
  says:
  - 'spec.dnsConfig.nameservers: Invalid value: ["1.1.1.1","1.1.1.2","1.1.1.3","1.1.1.4"]: must not have more than 3 nameservers'
- set: {"spec.restartPolicy": "x"}
  says:
  - 'spec.restartPolicy: Unsupported value: "x": supported values: "Always", "OnFailure", "Never"'
- set: {"spec.nodeSelector": {"a b": "x y"}}
  says:
  - 'spec.nodeSelector: Invalid value: "a b": name part must consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyName'',  or ''my.name'',  or ''123-abc'', regex used for validation is ''([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'')'
  - 'spec.nodeSelector: Invalid value: "x y": a valid label must be an empty string or consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyValue'',  or ''my_value'',  or ''12345'', regex used for validation is ''(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?'')'
- set: {"spec.containers[0].livenessProbe": {"httpGet": {"port": 80}, "exec": {"command": ["a"]}}}
  says:
  - 'spec.containers[0].livenessProbe.httpGet: Forbidden: may not specify more than 1 handler type'
- set: {"spec.containers[0].livenessProbe": {}}
  says:
  - 'spec.containers[0].livenessProbe: Required value: must specify a handler type'
- set: {"spec.containers[0].livenessProbe": {"httpGet": {"port": 80}, "successThreshold": 2}}
  says:
  - 'spec.containers[0].livenessProbe.successThreshold: Invalid value: 2: must be 1'
- set: {"spec.containers[0].readinessProbe": {"httpGet": {}}}
  says:
  - 'spec.containers[0].readinessProbe.httpGet.port: Invalid value: 0: must be between 1 and 65535, inclusive'
- set: {"spec.containers[0].readinessProbe": {"tcpSocket": {"port": "Too_Long_Name_for_it"}, "periodSeconds": -1}}
  says:
  - 'spec.containers[0].readinessProbe.tcpSocket.port: Invalid value: "Too_Long_Name_for_it": must be no more than 15 characters'
  - 'spec.containers[0].readinessProbe.tcpSocket.port: Invalid value: "Too_Long_Name_for_it": must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)'
  - 'spec.containers[0].readinessProbe.periodSeconds: Invalid value: -1: must be greater than or equal to 0'
- set: {"spec.containers[0].readinessProbe": {"httpGet": {"port": 80, "scheme": "http", "httpHeaders": [{"name": "a b", "value": "x"}]}}}
  says:
  - 'spec.containers[0].readinessProbe.httpGet.scheme: Unsupported value: "http": supported values: "HTTP", "HTTPS"'
  - 'spec.containers[0].readinessProbe.httpGet.httpHeaders: Invalid value: "a b": a valid HTTP header must consist of alphanumeric characters or ''-'' (e.g. ''X-Header-Name'', regex used for validation is ''[-A-Za-z0-9]+'')'
- set: {"spec.containers[0].startupProbe": {"exec": {}, "terminationGracePeriodSeconds": 0}}
  says:
  - 'spec.containers[0].startupProbe.exec.command: Required value'
  - 'spec.containers[0].startupProbe.terminationGracePeriodSeconds: Invalid value: 0: must be greater than 0'
- set: {"spec.containers[0].readinessProbe": {"exec": {"command": ["a"]}, "terminationGracePeriodSeconds": 5}}
  says:
  - 'spec.containers[0].readinessProbe.terminationGracePeriodSeconds: Invalid value: 5: must not be set for readinessProbes'
- set: {"spec.containers[0].livenessProbe": {"grpc": {"port": 0}}}
  says:
  - 'spec.containers[0].livenessProbe.grpc.port: Invalid value: 0: must be between 1 and 65535, inclusive'
- set: {"spec.containers[0].lifecycle": {"preStop": {}}}
  says:
  - 'spec.containers[0].lifecycle.preStop: Required value: must specify a handler type'
- set: {"spec.containers[0].lifecycle": {"preStop": {"sleep": {"seconds": 60}}}}
  says:
  - 'spec.containers[0].lifecycle.preStop.sleep: Invalid value: 60: must be non-negative and less than terminationGracePeriodSeconds (30)'
- set: {"spec.containers[0].lifecycle": {"postStart": {"httpGet": {"port": 0}}}}
  says:
  - 'spec.containers[0].lifecycle.postStart.httpGet.port: Invalid value: 0: must be between 1 and 65535, inclusive'
- set: {"spec.containers[0].securityContext": {"runAsUser": -5}}
  says:
  - 'spec.containers[0].securityContext.runAsUser: Invalid value: -5: must be between 0 and 2147483647, inclusive'
- set: {"spec.securityContext": {"runAsUser": -5, "fsGroup": -1, "supplementalGroups": [1, -1]}}
  says:
  - 'spec.securityContext.fsGroup: Invalid value: -1: must be between 0 and 2147483647, inclusive'
  - 'spec.securityContext.runAsUser: Invalid value: -5: must be between 0 and 2147483647, inclusive'
  - 'spec.securityContext.supplementalGroups[1]: Invalid value: -1: must be between 0 and 2147483647, inclusive'
- set: {"spec.containers[0].securityContext": {"seccompProfile": {"type": "x"}}}
  says:
  - 'spec.containers[0].securityContext.seccompProfile.type: Unsupported value: "x": supported values: "Localhost", "RuntimeDefault", "Unconfined"'
- set: {"spec.containers[0].securityContext": {"seccompProfile": {"type": "Localhost"}}}
  says:
  - 'spec.containers[0].securityContext.seccompProfile.localhostProfile: Required value: must be set when seccomp type is Localhost'
- set: {"spec.containers[0].securityContext": {"procMount": "x"}}
  says:
  - 'spec.containers[0].securityContext.procMount: Unsupported value: "x": supported values: "Default", "Unmasked"'
- set: {"spec.securityContext": {"seccompProfile": {"type": "RuntimeDefault", "localhostProfile": "a"}}}
  says:
  - 'spec.securityContext.seccompProfile.localhostProfile: Invalid value: {"Type":"RuntimeDefault","LocalhostProfile":"a"}: can only be set when seccomp type is Localhost'
- set: {"spec.containers[0].securityContext": {"appArmorProfile": {"type": "Localhost"}}}
  says:
  - 'spec.containers[0].securityContext.appArmorProfile.localhostProfile: Required value: must be set when AppArmor type is Localhost'
- set: {"spec.securityContext": {"fsGroupChangePolicy": "x", "supplementalGroupsPolicy": "y"}}
  says:
  - 'spec.securityContext.fsGroupChangePolicy: Unsupported value: "x": supported values: "Always", "OnRootMismatch"'
  - 'spec.securityContext.supplementalGroupsPolicy: Unsupported value: "y": supported values: "Merge", "Strict"'
- set: {"spec.securityContext": {"sysctls": [{"name": "A", "value": "1"}, {"name": "kernel.msgmax", "value": "1"}, {"name": "kernel.msgmax", "value": "1"}]}}
  says:
  - 'spec.securityContext.sysctls[0].name: Invalid value: "A": must have at most 253 characters and match regex ^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$'
  - 'spec.securityContext.sysctls[2].name: Duplicate value: "kernel.msgmax"'
- set: {"spec.activeDeadlineSeconds": 0}
  says:
  - 'spec.activeDeadlineSeconds: Invalid value: 0: must be between 1 and 2147483647, inclusive'
- set: {"spec.terminationGracePeriodSeconds": -1}
  says: []
- set: {"spec.containers[0].resources": {"requests": {"foo": 1}}}
  says:
  - 'spec.containers[0].resources.requests[foo]: Invalid value: "foo": must be a standard resource type or fully qualified'
  - 'spec.containers[0].resources.requests[foo]: Invalid value: "foo": must be a standard resource for containers'
- set: {"spec.containers[0].resources": {"requests": {"pods": 1}}}
  says:
  - 'spec.containers[0].resources.requests[pods]: Invalid value: "pods": must be a standard resource for containers'
- set: {"spec.containers[0].resources": {"requests": {"cpu": "2"}, "limits": {"cpu": "1"}}}
  says:
  - 'spec.containers[0].resources.requests: Invalid value: "2": must be less than or equal to cpu limit of 1'
- set: {"spec.containers[0].resources": {"requests": {"memory": "-1"}}}
  says:
  - 'spec.containers[0].resources.requests[memory]: Invalid value: "-1": must be greater than or equal to 0'
- set: {"spec.containers[0].resources": {"limits": {"cpu": "-1"}}}
  says:
  - 'spec.containers[0].resources.limits[cpu]: Invalid value: "-1": must be greater than or equal to 0'
  - 'spec.containers[0].resources.requests[cpu]: Invalid value: "-1": must be greater than or equal to 0'
- set: {"spec.containers[0].resources": {"requests": {"example.com/gpu": 1}}}
  says:
  - 'spec.containers[0].resources.limits: Required value: Limit must be set for non overcommitable resources'
- set: {"spec.containers[0].resources": {"limits": {"example.com/gpu": "500m"}}}
  says:
  - 'spec.containers[0].resources.limits[example.com/gpu]: Invalid value: "500m": must be an integer'
  - 'spec.containers[0].resources.requests[example.com/gpu]: Invalid value: "500m": must be an integer'
- set: {"spec.containers[0].resources": {"limits": {"example.com/gpu": 2}, "requests": {"example.com/gpu": 1}}}
  says:
  - 'spec.containers[0].resources.requests: Invalid value: "1": must be equal to example.com/gpu limit of 2'
- set: {"spec.containers[0].resources": {"limits": {"hugepages-2Mi": "4Mi"}}}
  says:
  - 'spec.containers[0].resources: Forbidden: HugePages require cpu or memory'
- set: {"spec.containers[0].resources": {"limits": {"hugepages-2Mi": "3Mi", "cpu": 1}}}
  says:
  - 'spec.containers[0].resources.limits[hugepages-2Mi]: Invalid value: "3Mi": 3Mi is not positive integer multiple of hugepages-2Mi'
  - 'spec.containers[0].resources.requests[hugepages-2Mi]: Invalid value: "3Mi": 3Mi is not positive integer multiple of hugepages-2Mi'
- set: {"spec.containers[0].resources": {"claims": [{"name": "a"}]}}
  says:
  - 'spec.containers[0].resources.claims[0]: Not found: "a": must be one of the names in pod.spec.resourceClaims which is empty'
- set: {"spec.hostname": "A_"}
  says:
  - 'spec.hostname: Invalid value: "A_": a lowercase RFC 1123 label must consist of lower case alphanumeric characters or ''-'', and must start and end with an alphanumeric character (e.g. ''my-name'',  or ''123-abc'', regex used for validation is ''[a-z0-9]([-a-z0-9]*[a-z0-9])?'')'
- set: {"spec.subdomain": "a.b"}
  says:
  - 'spec.subdomain: Invalid value: "a.b": must not contain dots'
- set: {"spec.nodeName": "A_"}
  says:
  - 'spec.nodeName: Invalid value: "A_": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, ''-'' or ''.'', and must start and end with an alphanumeric character (e.g. ''example.com'', regex used for validation is ''[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'')'
- set: {"spec.serviceAccountName": "A_"}
  says:
  - 'spec.serviceAccountName: Invalid value: "A_": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, ''-'' or ''.'', and must start and end with an alphanumeric character (e.g. ''example.com'', regex used for validation is ''[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'')'
- set: {"spec.priorityClassName": "A_"}
  says:
  - 'spec.priorityClassName: Invalid value: "A_": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, ''-'' or ''.'', and must start and end with an alphanumeric character (e.g. ''example.com'', regex used for validation is ''[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'')'
- set: {"spec.runtimeClassName": "A_"}
  says:
  - 'spec.runtimeClassName: Invalid value: "A_": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, ''-'' or ''.'', and must start and end with an alphanumeric character (e.g. ''example.com'', regex used for validation is ''[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'')'
- set: {"spec.preemptionPolicy": "x"}
  says:
  - 'spec.preemptionPolicy: Unsupported value: "x": supported values: "PreemptLowerPriority", "Never"'
- set: {"spec.os": {"name": "x"}}
  says:
  - 'spec.os: Unsupported value: "x": supported values: "linux", "windows"'
- set: {"spec.os": {}}
  says:
  - 'spec.os.name: Required value'
- set: {"spec.hostAliases": [{"ip": "x", "hostnames": ["A_"]}]}
  says:
  - 'spec.hostAliases[0].ip: Invalid value: "x": must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)'
  - 'spec.hostAliases[0].hostnames[0]: Invalid value: "A_": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, ''-'' or ''.'', and must start and end with an alphanumeric character (e.g. ''example.com'', regex used for validation is ''[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'')'
- set: {"spec.hostPID": true, "spec.shareProcessNamespace": true}
  says:
  - 'spec.shareProcessNamespace: Invalid value: true: ShareProcessNamespace and HostPID cannot both be enabled'
- set: {"spec.hostUsers": false, "spec.hostPID": true}
  says:
  - 'spec.HostPID: Forbidden: when `hostUsers` is false'
- set: {"spec.tolerations": [{"value": "x"}]}
  says:
  - 'spec.tolerations[0].operator: Invalid value: "": operator must be Exists when `key` is empty, which means "match all values and all keys"'
- set: {"spec.tolerations": [{"key": "a", "operator": "Exists", "value": "x"}]}
  says:
  - 'spec.tolerations[0].operator: Invalid value: "x": value must be empty when `operator` is ''Exists'''
- set: {"spec.tolerations": [{"key": "a", "effect": "No"}]}
  says:
  - 'spec.tolerations[0].effect: Unsupported value: "No": supported values: "NoSchedule", "PreferNoSchedule", "NoExecute"'
- set: {"spec.tolerations": [{"key": "a", "effect": "NoSchedule", "tolerationSeconds": 5}]}
  says:
  - 'spec.tolerations[0].effect: Invalid value: "NoSchedule": effect must be ''NoExecute'' when `tolerationSeconds` is set'
- set: {"spec.tolerations": [{"key": "a b", "operator": "x", "value": "x y"}]}
  says:
  - 'spec.tolerations[0].key: Invalid value: "a b": name part must consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyName'',  or ''my.name'',  or ''123-abc'', regex used for validation is ''([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'')'
  - 'spec.tolerations[0].operator: Unsupported value: "x": supported values: "Equal", "Exists"'
- set: {"spec.tolerations": [{"key": "a", "value": "x y"}]}
  says:
  - 'spec.tolerations[0].operator: Invalid value: "x y": a valid label must be an empty string or consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyValue'',  or ''my_value'',  or ''12345'', regex used for validation is ''(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?'')'
- set: {"spec.affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": []}}}}
  says:
  - 'spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms: Required value: must have at least one node selector term'
- set: {"spec.affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "a", "operator": "In"}, {"key": "a", "operator": "Foo"}, {"key": "", "operator": "Exists", "values": ["x"]}, {"key": "a", "operator": "Gt", "values": []}, {"key": "a", "operator": "In", "values": ["x y"]}], "matchFields": [{"key": "a", "operator": "In", "values": ["x"]}]}]}}}}
  says:
  - 'spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[0].values: Required value: must be specified when `operator` is ''In'' or ''NotIn'''
  - 'spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[1].operator: Invalid value: "Foo": not a valid selector operator'
  - 'spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[2].values: Forbidden: may not be specified when `operator` is ''Exists'' or ''DoesNotExist'''
  - 'spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[2].key: Invalid value: "": name part must be non-empty'
  - 'spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[2].key: Invalid value: "": name part must consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyName'',  or ''my.name'',  or ''123-abc'', regex used for validation is ''([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'')'
  - 'spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[3].values: Required value: must be specified single value when `operator` is ''Lt'' or ''Gt'''
  - 'spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[4].values[0]: Invalid value: "x y": a valid label must be an empty string or consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyValue'',  or ''my_value'',  or ''12345'', regex used for validation is ''(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?'')'
  - 'spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchFields[0].key: Invalid value: "a": not a valid field selector key'
- set: {"spec.affinity": {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 0, "preference": {}}]}}}
  says:
  - 'spec.affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].weight: Invalid value: 0: must be in the range 1-100'
- set: {"spec.affinity": {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [{"labelSelector": {"matchLabels": {"a": "b"}}}]}}}
  says:
  - 'spec.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].topologyKey: Required value: can not be empty'
  - 'spec.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].topologyKey: Invalid value: "": name part must be non-empty'
  - 'spec.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].topologyKey: Invalid value: "": name part must consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyName'',  or ''my.name'',  or ''123-abc'', regex used for validation is ''([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'')'
- set: {"spec.affinity": {"podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 101, "podAffinityTerm": {"topologyKey": "a", "labelSelector": {"matchExpressions": [{"key": "a", "operator": "In"}]}, "namespaces": ["A"]}}]}}}
  says:
  - 'spec.affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].weight: Invalid value: 101: must be in the range 1-100'
  - 'spec.affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].podAffinityTerm.labelSelector.matchExpressions[0].values: Required value: must be specified when `operator` is ''In'' or ''NotIn'''
  - 'spec.affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].podAffinityTerm.namespace: Invalid value: "A": a lowercase RFC 1123 label must consist of lower case alphanumeric characters or ''-'', and must start and end with an alphanumeric character (e.g. ''my-name'',  or ''123-abc'', regex used for validation is ''[a-z0-9]([-a-z0-9]*[a-z0-9])?'')'
- set: {"spec.topologySpreadConstraints": [{"maxSkew": 0, "topologyKey": "", "whenUnsatisfiable": "x"}]}
  says:
  - 'spec.topologySpreadConstraints[0].maxSkew: Invalid value: 0: must be greater than zero'
  - 'spec.topologySpreadConstraints[0].topologyKey: Required value: can not be empty'
  - 'spec.topologySpreadConstraints[0].whenUnsatisfiable: Unsupported value: "x": supported values: "DoNotSchedule", "ScheduleAnyway"'
- set: {"spec.topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": "a", "whenUnsatisfiable": "DoNotSchedule"}, {"maxSkew": 1, "topologyKey": "a", "whenUnsatisfiable": "DoNotSchedule"}]}
  says:
  - 'spec.topologySpreadConstraints[0].{topologyKey, whenUnsatisfiable}: Duplicate value: "{a, DoNotSchedule}"'
- set: {"spec.topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": "a", "whenUnsatisfiable": "ScheduleAnyway", "minDomains": 2, "matchLabelKeys": ["a"]}]}
  says:
  - 'spec.topologySpreadConstraints[0].minDomains: Invalid value: 2: can only use minDomains if whenUnsatisfiable=DoNotSchedule, not ScheduleAnyway'
  - 'spec.topologySpreadConstraints[0].matchLabelKeys: Forbidden: must not be specified when labelSelector is not set'
- set: {"spec.schedulingGates": [{"name": "a b"}, {"name": "a"}, {"name": "a"}]}
  says:
  - 'spec.schedulingGates[0]: Invalid value: "a b": name part must consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyName'',  or ''my.name'',  or ''123-abc'', regex used for validation is ''([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'')'
  - 'spec.schedulingGates[2]: Duplicate value: "a"'
- set: {"spec.schedulingGates": [{"name": "a"}], "spec.nodeName": "n"}
  says:
  - 'spec.nodeName: Forbidden: cannot be set until all schedulingGates have been cleared'
- set: {"spec.readinessGates": [{"conditionType": "a b"}]}
  says:
  - 'spec.readinessGates[0].conditionType: Invalid value: "a b": name part must consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyName'',  or ''my.name'',  or ''123-abc'', regex used for validation is ''([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'')'
- set: {"spec.ephemeralContainers": [{"name": "e", "image": "x"}]}
  says:
  - 'spec.ephemeralContainers: Forbidden: cannot be set on create'
- was: {}
  set: {"spec.nodeName": "controlplane"}
  says:
  - 'spec: Forbidden: pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)'
- was: {}
  set: {"spec.terminationGracePeriodSeconds": 5}
  says:
  - 'spec: Forbidden: pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)'
- was: {}
  set: {"spec.containers[0].image": "x"}
  says: []
- was: {}
  set: {"spec.containers[0].image": ""}
  says:
  - 'spec.containers[0].image: Required value'
- was: {}
  set: {"spec.containers[0].image": " x"}
  says:
  - 'spec.containers[0].image: Invalid value: " x": must not have leading or trailing whitespace'
- was: {}
  set: {"spec.containers[0].env": [{"name": "a", "value": "b"}]}
  says:
  - 'spec: Forbidden: pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)'
- was: {"spec.tolerations": [{"key": "a", "operator": "Exists"}]}
  set: {"spec.tolerations": null}
  says:
  - 'spec.tolerations: Forbidden: existing toleration can not be modified except its tolerationSeconds'
- was: {"spec.tolerations": [{"key": "a", "operator": "Exists"}]}
  set: {"spec.tolerations": [{"key": "a", "operator": "Exists"}, {"key": "b", "operator": "Exists"}]}
  says: []
- was: {"spec.activeDeadlineSeconds": 5}
  set: {"spec.activeDeadlineSeconds": 6}
  says:
  - 'spec.activeDeadlineSeconds: Invalid value: 6: must be less than or equal to previous value'
- was: {"spec.activeDeadlineSeconds": 5}
  set: {"spec.activeDeadlineSeconds": null}
  says:
  - 'spec.activeDeadlineSeconds: Invalid value: null: must not update from a positive integer to nil value'
- was: {"spec.activeDeadlineSeconds": 5}
  set: {"spec.activeDeadlineSeconds": 4}
  says: []
- was: {}
  set: {"spec.activeDeadlineSeconds": 4}
  says: []
- was: {}
  set: {"spec.containers": [{"name": "c", "image": "nginx"}, {"name": "d", "image": "nginx"}]}
  says:
  - 'spec.containers: Forbidden: pod updates may not add or remove containers'
- was: {}
  set: {"spec.containers[0].resources": {"limits": {"cpu": "1"}}}
  says:
  - 'spec: Forbidden: pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)'
- was: {}
  set: {"spec.containers[0].ports": [{"containerPort": 80}]}
  says:
  - 'spec: Forbidden: pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)'
- was: {}
  set: {"metadata.labels": {"a": "b"}}
  says: []
- was: {"spec.schedulingGates": [{"name": "a"}]}
  set: {"spec.schedulingGates": null}
  says: []
- was: {}
  set: {"spec.schedulingGates": [{"name": "a"}]}
  says:
  - 'spec.schedulingGates[0].name: Forbidden: only deletion is allowed, but found new scheduling gate ''a'''
- was: {"spec.schedulingGates": [{"name": "a"}]}
  set: {"spec.nodeSelector": {"a": "b"}}
  says: []
- was: {"spec.schedulingGates": [{"name": "a"}], "spec.nodeSelector": {"a": "b"}}
  set: {"spec.nodeSelector": {"a": "c"}}
  says:
  - 'spec.nodeSelector: Invalid value: {"a":"c"}: only additions to spec.nodeSelector are allowed (no mutations or deletions)'
- was: {}
  set: {"spec.hostNetwork": true, "spec.serviceAccountName": "x", "spec.serviceAccount": "x", "spec.restartPolicy": "Never"}
  says:
  - 'spec: Forbidden: pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)'
