# Changes of a StatefulSet have the text of 1.36 and before; 1.37 names each field.
base: {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "w", "namespace": "default"}, "spec": {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "nginx"}]}}, "serviceName": "w", "volumeClaimTemplates": [{"metadata": {"name": "store"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}]}}
rows:
- set: {"spec.selector": null}
  says:
  - 'spec.selector: Required value'
  - 'spec.template.metadata.labels: Invalid value: {"app":"a"}: `selector` does not match template `labels`'
- set: {"spec.selector": {}}
  says:
  - 'spec.selector: Invalid value: {}: empty selector is invalid for statefulset'
- set: {"spec.selector": {"matchLabels": {"app": "b"}}}
  says:
  - 'spec.template.metadata.labels: Invalid value: {"app":"a"}: `selector` does not match template `labels`'
- set: {"spec.template.metadata": null}
  says:
  - 'spec.template.metadata.labels: Invalid value: null: `selector` does not match template `labels`'
- set: {"spec.selector": {"matchExpressions": [{"key": "app", "operator": "Foo"}]}}
  says:
  - 'spec.selector.matchExpressions[0].operator: Invalid value: "Foo": not a valid selector operator'
  - 'spec.selector: Invalid value: {"matchExpressions":[{"key":"app","operator":"Foo"}]}'
- set: {"spec.selector": {"matchLabels": {"app": "x y"}}}
  says:
  - 'spec.selector.matchLabels: Invalid value: "x y": a valid label must be an empty string or consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyValue'',  or ''my_value'',  or ''12345'', regex used for validation is ''(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?'')'
  - 'spec.selector: Invalid value: {"matchLabels":{"app":"x y"}}'
- set: {"spec.template.spec.restartPolicy": "Never"}
  says:
  - 'spec.template.spec.restartPolicy: Unsupported value: "Never": supported values: "Always"'
- set: {"spec.template.spec.activeDeadlineSeconds": 5}
  says:
  - 'spec.template.spec.activeDeadlineSeconds: Forbidden: activeDeadlineSeconds in StatefulSet is not Supported'
- set: {"spec.template.spec.containers[0].image": ""}
  says:
  - 'spec.template.spec.containers[0].image: Required value'
- set: {"spec.minReadySeconds": -1}
  says:
  - 'spec.minReadySeconds: Invalid value: -1: must be greater than or equal to 0'
- set: {"spec.template.metadata.labels": {"app": "a", "b c": "x"}}
  says:
  - 'spec.template.labels: Invalid value: "b c": name part must consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyName'',  or ''my.name'',  or ''123-abc'', regex used for validation is ''([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'')'
- set: {"spec.template.metadata.annotations": {"a b": "x"}}
  says:
  - 'spec.template.annotations: Invalid value: "a b": name part must consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyName'',  or ''my.name'',  or ''123-abc'', regex used for validation is ''([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'')'
- was: {"spec.template.metadata.labels": {"app": "a", "b": "b"}}
  set: {"spec.selector": {"matchLabels": {"b": "b"}}}
  says:
  - 'spec: Forbidden: updates to statefulset spec for fields other than ''replicas'', ''ordinals'', ''template'', ''updateStrategy'', ''revisionHistoryLimit'', ''persistentVolumeClaimRetentionPolicy'' and ''minReadySeconds'' are forbidden'
- set: {"spec.podManagementPolicy": "x"}
  says:
  - 'spec.podManagementPolicy: Invalid value: "x": must be ''OrderedReady'' or ''Parallel'''
- set: {"spec.updateStrategy": {"type": "x"}}
  says:
  - 'spec.updateStrategy: Invalid value: {"Type":"x","RollingUpdate":null}: must be ''RollingUpdate'' or ''OnDelete'''
- set: {"spec.updateStrategy": {"type": "OnDelete", "rollingUpdate": {"partition": 1}}}
  says:
  - 'spec.updateStrategy.rollingUpdate: Invalid value: {"Partition":1,"MaxUnavailable":null}: only allowed for updateStrategy ''RollingUpdate'''
- set: {"spec.updateStrategy": {"rollingUpdate": {"partition": -1}}}
  says:
  - 'spec.updateStrategy.rollingUpdate.partition: Invalid value: -1: must be greater than or equal to 0'
- set: {"spec.replicas": -1}
  says:
  - 'spec.replicas: Invalid value: -1: must be greater than or equal to 0'
- set: {"spec.ordinals": {"start": -1}}
  says:
  - 'spec.ordinals.start: Invalid value: -1: must be greater than or equal to 0'
- set: {"spec.serviceName": "A_"}
  says:
  - 'spec.serviceName: Invalid value: "A_": a lowercase RFC 1123 label must consist of lower case alphanumeric characters or ''-'', and must start and end with an alphanumeric character (e.g. ''my-name'',  or ''123-abc'', regex used for validation is ''[a-z0-9]([-a-z0-9]*[a-z0-9])?'')'
- set: {"metadata.name": "a.b"}
  says:
  - 'metadata.name: Invalid value: "a.b": must not contain dots'
- set: {"spec.persistentVolumeClaimRetentionPolicy": {"whenDeleted": "x", "whenScaled": "Retain"}}
  says:
  - 'spec.persistentVolumeClaimRetentionPolicy.whenDeleted: Unsupported value: "x": supported values: "Retain", "Delete"'
- set: {"spec.volumeClaimTemplates[0].spec": {}}
  says:
  - 'spec.volumeClaimTemplates[0].spec.accessModes: Required value: at least 1 access mode is required'
  - 'spec.volumeClaimTemplates[0].spec.resources[storage]: Required value'
- set: {"spec.template.spec.containers[0].volumeMounts": [{"name": "other", "mountPath": "/a"}]}
  says:
  - 'spec.template.spec.containers[0].volumeMounts[0].name: Not found: "other"'
- was: {}
  set: {"spec.serviceName": "b"}
  says:
  - 'spec: Forbidden: updates to statefulset spec for fields other than ''replicas'', ''ordinals'', ''template'', ''updateStrategy'', ''revisionHistoryLimit'', ''persistentVolumeClaimRetentionPolicy'' and ''minReadySeconds'' are forbidden'
- was: {}
  set: {"spec.volumeClaimTemplates[0].spec.resources.requests.storage": "2Gi"}
  says:
  - 'spec: Forbidden: updates to statefulset spec for fields other than ''replicas'', ''ordinals'', ''template'', ''updateStrategy'', ''revisionHistoryLimit'', ''persistentVolumeClaimRetentionPolicy'' and ''minReadySeconds'' are forbidden'
- was: {}
  set: {"spec.podManagementPolicy": "Parallel"}
  says:
  - 'spec: Forbidden: updates to statefulset spec for fields other than ''replicas'', ''ordinals'', ''template'', ''updateStrategy'', ''revisionHistoryLimit'', ''persistentVolumeClaimRetentionPolicy'' and ''minReadySeconds'' are forbidden'
- was: {}
  set: {"spec.replicas": 3, "spec.template.metadata.labels": {"app": "a", "x": "y"}}
  says: []
