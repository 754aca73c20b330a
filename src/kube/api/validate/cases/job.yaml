base: {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "j", "namespace": "default"}, "spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "nginx"}], "restartPolicy": "Never"}}}}
rows:
- set: {"spec.completions": -1}
  says:
  - 'spec.completions: Invalid value: -1: must be greater than or equal to 0'
- set: {"spec.parallelism": -1}
  says:
  - 'spec.parallelism: Invalid value: -1: must be greater than or equal to 0'
- set: {"spec.backoffLimit": -1}
  says:
  - 'spec.backoffLimit: Invalid value: -1: must be greater than or equal to 0'
- set: {"spec.activeDeadlineSeconds": -1}
  says:
  - 'spec.activeDeadlineSeconds: Invalid value: -1: must be greater than or equal to 0'
- set: {"spec.ttlSecondsAfterFinished": -1}
  says:
  - 'spec.ttlSecondsAfterFinished: Invalid value: -1: must be greater than or equal to 0'
- set: {"spec.template.spec.restartPolicy": null}
  says:
  - 'spec.template.spec.restartPolicy: Required value: valid values: "OnFailure", "Never"'
- set: {"spec.template.spec.restartPolicy": "x"}
  says:
  - 'spec.template.spec.restartPolicy: Unsupported value: "x": supported values: "Always", "OnFailure", "Never"'
  - 'spec.template.spec.restartPolicy: Unsupported value: "x": supported values: "OnFailure", "Never"'
- set: {"spec.selector": {"matchLabels": {"app": "a"}}}
  says:
  - 'spec.selector: Invalid value: {"matchLabels":{"app":"a","batch.kubernetes.io/controller-uid":"u"}}: `selector` not auto-generated'
- set: {"spec.selector": {"matchLabels": {"app": "b"}}}
  says:
  - 'spec.selector: Invalid value: {"matchLabels":{"app":"b","batch.kubernetes.io/controller-uid":"u"}}: `selector` not auto-generated'
  - 'spec.template.metadata.labels: Invalid value: {"app":"a","batch.kubernetes.io/controller-uid":"u","batch.kubernetes.io/job-name":"j","controller-uid":"u","job-name":"j"}: `selector` does not match template `labels`'
- set: {"spec.manualSelector": true}
  says:
  - 'spec.selector: Required value'
  - 'spec.template.metadata.labels: Invalid value: {"app":"a"}: `selector` does not match template `labels`'
- set: {"spec.manualSelector": true, "spec.selector": {"matchLabels": {"app": "b"}}}
  says:
  - 'spec.template.metadata.labels: Invalid value: {"app":"a"}: `selector` does not match template `labels`'
- set: {"spec.completionMode": "x"}
  says:
  - 'spec.completionMode: Unsupported value: "x": supported values: "NonIndexed", "Indexed"'
- set: {"spec.completionMode": "Indexed"}
  says: []
- set: {"spec.completionMode": "Indexed", "spec.completions": 3, "metadata.name": "a.b"}
  says:
  - 'metadata.name: Invalid value: "a.b": will not able to create pod with invalid DNS label: a.b-2'
- set: {"spec.backoffLimitPerIndex": 1}
  says:
  - 'spec.backoffLimitPerIndex: Invalid value: 1: requires indexed completion mode'
- set: {"spec.maxFailedIndexes": 1}
  says:
  - 'spec.backoffLimitPerIndex: Required value: when maxFailedIndexes is specified'
  - 'spec.maxFailedIndexes: Invalid value: 1: requires indexed completion mode'
- set: {"spec.podFailurePolicy": {"rules": [{"action": "x", "onExitCodes": {"operator": "In", "values": [0]}}]}}
  says:
  - 'spec.podFailurePolicy.rules[0].action: Unsupported value: "x": supported values: "Count", "FailIndex", "FailJob", "Ignore"'
  - 'spec.podFailurePolicy.rules[0].onExitCodes.values[0]: Invalid value: 0: must not be 0 for the In operator'
- set: {"spec.podFailurePolicy": {"rules": [{"action": "FailJob"}]}}
  says:
  - 'spec.podFailurePolicy.rules[0]: Invalid value: specifying one of OnExitCodes and OnPodConditions is required'
- set: {"spec.podFailurePolicy": {"rules": [{"action": "FailJob", "onExitCodes": {"containerName": "x", "operator": "x", "values": [3, 2, 2]}}]}}
  says:
  - 'spec.podFailurePolicy.rules[0].onExitCodes.operator: Unsupported value: "x": supported values: "In", "NotIn"'
  - 'spec.podFailurePolicy.rules[0].onExitCodes.containerName: Invalid value: "x": must be one of the container or initContainer names in the pod template'
  - 'spec.podFailurePolicy.rules[0].onExitCodes.values[2]: Duplicate value: 2'
  - 'spec.podFailurePolicy.rules[0].onExitCodes.values: Invalid value: [3,2,2]: must be ordered'
- set: {"spec.podFailurePolicy": {"rules": [{"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget", "status": "x"}]}]}, "spec.template.spec.restartPolicy": "OnFailure"}
  says:
  - 'spec.podFailurePolicy.rules[0].onPodConditions[0].status: Unsupported value: "x": supported values: "False", "True", "Unknown"'
  - 'spec.template.spec.restartPolicy: Invalid value: "OnFailure": only "Never" is supported when podFailurePolicy is specified'
- set: {"spec.podReplacementPolicy": "x"}
  says:
  - 'spec.podReplacementPolicy: Unsupported value: "x": supported values: "Failed", "TerminatingOrFailed"'
- set: {"spec.successPolicy": {"rules": [{"succeededCount": 1}]}}
  says:
  - 'spec.successPolicy: Invalid value: {"Rules":[{"SucceededIndexes":null,"SucceededCount":1}]}: requires indexed completion mode'
- set: {"spec.template.metadata.labels": {"job-name": "x"}}
  says:
  - 'spec.template.metadata.labels[job-name]: Invalid value: {"batch.kubernetes.io/controller-uid":"u","batch.kubernetes.io/job-name":"j","controller-uid":"u","job-name":"x"}: must be ''j'''
- set: {"spec.template.spec.containers": []}
  says:
  - 'spec.template.spec.containers: Required value'
- was: {}
  set: {"spec.completions": 5}
  says:
  - 'spec.completions: Invalid value: 5: field is immutable'
- was: {}
  set: {"spec.parallelism": 5}
  says: []
- was: {}
  set: {"spec.completionMode": "Indexed"}
  says:
  - 'spec.completionMode: Invalid value: "Indexed": field is immutable'
- was: {}
  set: {"spec.backoffLimit": 3, "spec.suspend": true}
  says: []
- was: {"spec.suspend": true}
  set: {"spec.template.spec.nodeSelector": {"a": "b"}}
  says: []
- was: {"spec.completionMode": "Indexed", "spec.completions": 3, "spec.parallelism": 3}
  set: {"spec.completions": 4}
  says:
  - 'spec.completions: Invalid value: 4: can only be modified in tandem with spec.parallelism'
- was: {"spec.completionMode": "Indexed", "spec.completions": 3, "spec.parallelism": 3}
  set: {"spec.completions": 4, "spec.parallelism": 4}
  says: []
- was: {}
  set: {"spec.ttlSecondsAfterFinished": 5}
  says: []
