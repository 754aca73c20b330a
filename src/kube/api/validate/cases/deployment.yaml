base: {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "w", "namespace": "default"}, "spec": {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "nginx"}]}}}}
rows:
- set: {"spec.selector": null}
  says:
  - 'spec.selector: Required value'
  - 'spec.template.metadata.labels: Invalid value: {"app":"a"}: `selector` does not match template `labels`'
- set: {"spec.selector": {}}
  says:
  - 'spec.selector: Invalid value: {}: empty selector is invalid for deployment'
- set: {"spec.selector": {"matchLabels": {"app": "b"}}}
  says:
  - 'spec.template.metadata.labels: Invalid value: {"app":"a"}: `selector` does not match template `labels`'
- set: {"spec.template.metadata": null}
  says:
  - 'spec.template.metadata.labels: Invalid value: null: `selector` does not match template `labels`'
- set: {"spec.selector": {"matchExpressions": [{"key": "app", "operator": "Foo"}]}}
  says:
  - 'spec.selector.matchExpressions[0].operator: Invalid value: "Foo": not a valid selector operator'
  - 'spec.selector: Invalid value: {"matchExpressions":[{"key":"app","operator":"Foo"}]}: invalid label selector'
- set: {"spec.selector": {"matchLabels": {"app": "x y"}}}
  says:
  - 'spec.selector.matchLabels: Invalid value: "x y": a valid label must be an empty string or consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyValue'',  or ''my_value'',  or ''12345'', regex used for validation is ''(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?'')'
  - 'spec.selector: Invalid value: {"matchLabels":{"app":"x y"}}: invalid label selector'
- set: {"spec.template.spec.restartPolicy": "Never"}
  says:
  - 'spec.template.spec.restartPolicy: Unsupported value: "Never": supported values: "Always"'
- set: {"spec.template.spec.activeDeadlineSeconds": 5}
  says:
  - 'spec.template.spec.activeDeadlineSeconds: Forbidden: activeDeadlineSeconds in ReplicaSet is not Supported'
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
  - 'spec.selector: Invalid value: {"matchLabels":{"b":"b"}}: field is immutable'
- set: {"spec.replicas": -1}
  says:
  - 'spec.replicas: Invalid value: -1: must be greater than or equal to 0'
- set: {"spec.minReadySeconds": 700}
  says:
  - 'spec.progressDeadlineSeconds: Invalid value: 600: must be greater than minReadySeconds'
- set: {"spec.progressDeadlineSeconds": -1}
  says:
  - 'spec.progressDeadlineSeconds: Invalid value: -1: must be greater than or equal to 0'
  - 'spec.progressDeadlineSeconds: Invalid value: -1: must be greater than minReadySeconds'
- set: {"spec.revisionHistoryLimit": -1}
  says:
  - 'spec.revisionHistoryLimit: Invalid value: -1: must be greater than or equal to 0'
- set: {"spec.strategy": {"type": "x"}}
  says:
  - 'spec.strategy: Unsupported value: {"Type":"x","RollingUpdate":null}: supported values: "Recreate", "RollingUpdate"'
- set: {"spec.strategy": {"type": "Recreate", "rollingUpdate": {"maxSurge": 1}}}
  says:
  - 'spec.strategy.rollingUpdate: Forbidden: may not be specified when strategy `type` is ''Recreate'''
- set: {"spec.strategy": {"rollingUpdate": {"maxSurge": "x%"}}}
  says:
  - 'spec.strategy.rollingUpdate.maxSurge: Invalid value: "x%": a valid percent string must be a numeric string followed by an ending ''%'' (e.g. ''1%'',  or ''93%'', regex used for validation is ''[0-9]+%'')'
- set: {"spec.strategy": {"rollingUpdate": {"maxUnavailable": "200%"}}}
  says:
  - 'spec.strategy.rollingUpdate.maxUnavailable: Invalid value: "200%": must not be greater than 100%'
- set: {"spec.strategy": {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 0}}}
  says:
  - 'spec.strategy.rollingUpdate.maxUnavailable: Invalid value: 0: may not be 0 when `maxSurge` is 0'
- set: {"spec.strategy": {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": "0%"}}}
  says:
  - 'spec.strategy.rollingUpdate.maxUnavailable: Invalid value: "0%": may not be 0 when `maxSurge` is 0'
- set: {"spec.strategy": {"rollingUpdate": {"maxSurge": -1}}}
  says:
  - 'spec.strategy.rollingUpdate.maxSurge: Invalid value: -1: must be greater than or equal to 0'
- set: {"spec.strategy": {"rollingUpdate": {"maxSurge": "3"}}}
  says:
  - 'spec.strategy.rollingUpdate.maxSurge: Invalid value: "3": a valid percent string must be a numeric string followed by an ending ''%'' (e.g. ''1%'',  or ''93%'', regex used for validation is ''[0-9]+%'')'
- set: {"spec.template.spec.volumes": [{"name": "v", "configMap": {}}]}
  says:
  - 'spec.template.spec.volumes[0].configMap.name: Required value'
- set: {"spec.template.spec.hostNetwork": true, "spec.template.spec.containers[0].ports": [{"containerPort": 80, "hostPort": 81}]}
  says:
  - 'spec.template.spec.containers[0].ports[0].hostPort: Invalid value: 81: must match `containerPort` when `hostNetwork` is true'
- set: {"spec.template.spec.containers[0].image": " a"}
  says: []
- set: {"metadata.name": "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"}
  says:
  - 'metadata.name: Invalid value: "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa": must be no more than 253 characters'
