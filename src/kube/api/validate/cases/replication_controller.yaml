base: {"apiVersion": "v1", "kind": "ReplicationController", "metadata": {"name": "rc", "namespace": "default"}, "spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "nginx"}]}}}}
rows:
- set: {"spec.template.metadata": null}
  says:
  - 'spec.selector: Required value'
- set: {"spec.selector": {"app": "b"}}
  says:
  - 'spec.template.metadata.labels: Invalid value: {"app":"a"}: `selector` does not match template `labels`'
- set: {"spec.template": null}
  says:
  - 'spec.selector: Required value'
  - 'spec.template: Required value'
- set: {"spec.replicas": -1}
  says:
  - 'spec.replicas: Invalid value: -1: must be greater than or equal to 0'
- set: {"spec.template.spec.restartPolicy": "Never"}
  says:
  - 'spec.template.spec.restartPolicy: Unsupported value: "Never": supported values: "Always"'
- set: {"spec.template.spec.activeDeadlineSeconds": 3}
  says:
  - 'spec.template.spec.activeDeadlineSeconds: Forbidden: activeDeadlineSeconds in ReplicationController is not Supported'
