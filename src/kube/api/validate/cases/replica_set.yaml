base: {"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": {"name": "w", "namespace": "default"}, "spec": {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "nginx"}]}}}}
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
