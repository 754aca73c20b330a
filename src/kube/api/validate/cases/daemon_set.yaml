base: {"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "w", "namespace": "default"}, "spec": {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "nginx"}]}}}}
rows:
- set: {"spec.selector": null}
  says:
  - 'spec.template.metadata.labels: Invalid value: {"app":"a"}: `selector` does not match template `labels`'
- set: {"spec.selector": {}}
  says:
  - 'spec.selector: Invalid value: {}: empty selector is invalid for daemonset'
- set: {"spec.selector": {"matchLabels": {"app": "b"}}}
  says:
  - 'spec.template.metadata.labels: Invalid value: {"app":"a"}: `selector` does not match template `labels`'
- set: {"spec.template.metadata": null}
  says:
  - 'spec.template.metadata.labels: Invalid value: null: `selector` does not match template `labels`'
- set: {"spec.selector": {"matchExpressions": [{"key": "app", "operator": "Foo"}]}}
  says:
  - 'spec.selector.matchExpressions[0].operator: Invalid value: "Foo": not a valid selector operator'
- set: {"spec.selector": {"matchLabels": {"app": "x y"}}}
  says:
  - 'spec.selector.matchLabels: Invalid value: "x y": a valid label must be an empty string or consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyValue'',  or ''my_value'',  or ''12345'', regex used for validation is ''(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?'')'
- set: {"spec.template.spec.restartPolicy": "Never"}
  says:
  - 'spec.template.spec.restartPolicy: Unsupported value: "Never": supported values: "Always"'
- set: {"spec.template.spec.activeDeadlineSeconds": 5}
  says:
  - 'spec.template.spec.activeDeadlineSeconds: Forbidden: activeDeadlineSeconds in DaemonSet is not Supported'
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
- set: {"spec.updateStrategy": {"type": "x"}}
  says:
  - 'spec.updateStrategy: Unsupported value: {"Type":"x","RollingUpdate":null}: supported values: "RollingUpdate", "OnDelete"'
- set: {"spec.updateStrategy": {"rollingUpdate": {"maxUnavailable": 0}}}
  says:
  - 'spec.updateStrategy.rollingUpdate.maxUnavailable: Required value: cannot be 0 when maxSurge is 0'
- set: {"spec.updateStrategy": {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 1}}}
  says:
  - 'spec.updateStrategy.rollingUpdate.maxSurge: Invalid value: 1: may not be set when maxUnavailable is non-zero'
- set: {"spec.updateStrategy": {"rollingUpdate": {"maxUnavailable": "200%"}}}
  says:
  - 'spec.updateStrategy.rollingUpdate.maxUnavailable: Invalid value: "200%": must not be greater than 100%'
