base: {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": "cj", "namespace": "default"}, "spec": {"schedule": "*/5 * * * *", "jobTemplate": {"spec": {"template": {"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "nginx"}], "restartPolicy": "Never"}}}}}}
rows:
- set: {"spec.schedule": "61 * * * *"}
  says:
  - 'spec.schedule: Invalid value: "61 * * * *": end of range (61) above maximum (59): 61'
- set: {"spec.schedule": ""}
  says:
  - 'spec.schedule: Required value'
- set: {"spec.schedule": "* * *"}
  says:
  - 'spec.schedule: Invalid value: "* * *": expected exactly 5 fields, found 3: [* * *]'
- set: {"spec.schedule": "@foo"}
  says:
  - 'spec.schedule: Invalid value: "@foo": unrecognized descriptor: @foo'
- set: {"spec.schedule": "a * * * *"}
  says:
  - 'spec.schedule: Invalid value: "a * * * *": failed to parse int from a: strconv.Atoi: parsing "a": invalid syntax'
- set: {"spec.schedule": "TZ=UTC * * * * *"}
  says:
  - 'spec.schedule: Invalid value: "TZ=UTC * * * * *": cannot use TZ or CRON_TZ in schedule, use timeZone field instead'
- set: {"spec.timeZone": "Mars/X"}
  says:
  - 'spec.timeZone: Invalid value: "Mars/X": unknown time zone Mars/X'
- set: {"spec.timeZone": ""}
  says:
  - 'spec.timeZone: Invalid value: "": timeZone must be nil or non-empty string'
- set: {"spec.timeZone": "Local"}
  says:
  - 'spec.timeZone: Invalid value: "Local": timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones'
- set: {"spec.concurrencyPolicy": "x"}
  says:
  - 'spec.concurrencyPolicy: Unsupported value: "x": supported values: "Allow", "Forbid", "Replace"'
- set: {"metadata.name": "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"}
  says:
  - 'metadata.name: Invalid value: "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa": must be no more than 52 characters'
- set: {"spec.successfulJobsHistoryLimit": -1, "spec.failedJobsHistoryLimit": -1}
  says:
  - 'spec.successfulJobsHistoryLimit: Invalid value: -1: must be greater than or equal to 0'
  - 'spec.failedJobsHistoryLimit: Invalid value: -1: must be greater than or equal to 0'
- set: {"spec.startingDeadlineSeconds": -1}
  says:
  - 'spec.startingDeadlineSeconds: Invalid value: -1: must be greater than or equal to 0'
- set: {"spec.jobTemplate.spec.template.spec.restartPolicy": null}
  says:
  - 'spec.jobTemplate.spec.template.spec.restartPolicy: Required value: valid values: "OnFailure", "Never"'
- set: {"spec.jobTemplate.spec.selector": {"matchLabels": {"a": "b"}}}
  says:
  - 'spec.jobTemplate.spec.selector: Invalid value: {"matchLabels":{"a":"b"}}: `selector` will be auto-generated'
- set: {"spec.jobTemplate.spec.manualSelector": true}
  says:
  - 'spec.jobTemplate.spec.manualSelector: Unsupported value: true: supported values: "nil", "false"'
- set: {"spec.jobTemplate.spec.completions": -1}
  says:
  - 'spec.jobTemplate.spec.completions: Invalid value: -1: must be greater than or equal to 0'
- set: {"spec.jobTemplate.spec.template.spec.containers[0].image": ""}
  says:
  - 'spec.jobTemplate.spec.template.spec.containers[0].image: Required value'
