base: {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s", "namespace": "default"}, "data": {"a": "Yg=="}}
rows:
- set: {"type": "kubernetes.io/tls"}
  says:
  - 'data[tls.crt]: Required value'
  - 'data[tls.key]: Required value'
- set: {"type": "kubernetes.io/basic-auth"}
  says:
  - 'data[username]: Required value'
  - 'data[password]: Required value'
- set: {"type": "kubernetes.io/ssh-auth"}
  says:
  - 'data[ssh-privatekey]: Required value'
- set: {"type": "kubernetes.io/dockerconfigjson"}
  says:
  - 'data[.dockerconfigjson]: Required value'
- set: {"type": "kubernetes.io/dockercfg"}
  says:
  - 'data[.dockercfg]: Required value'
- set: {"type": "kubernetes.io/service-account-token"}
  says:
  - 'metadata.annotations[kubernetes.io/service-account.name]: Required value'
- set: {"data": {"a b": "Yg=="}}
  says:
  - 'data[a b]: Invalid value: "a b": a valid config key must consist of alphanumeric characters, ''-'', ''_'' or ''.'' (e.g. ''key.name'',  or ''KEY_NAME'',  or ''key-name'', regex used for validation is ''[-._a-zA-Z0-9]+'')'
- set: {"type": "kubernetes.io/dockerconfigjson", "data": null, "stringData": {".dockerconfigjson": "x"}}
  says:
  - 'data[.dockerconfigjson]: Invalid value: "<secret contents redacted>": invalid character ''x'' looking for beginning of value'
- set: {"type": "kubernetes.io/dockerconfigjson", "data": null, "stringData": {".dockerconfigjson": ""}}
  says:
  - 'data[.dockerconfigjson]: Invalid value: "<secret contents redacted>": unexpected end of JSON input'
- set: {"type": "kubernetes.io/dockerconfigjson", "data": null, "stringData": {".dockerconfigjson": "[1]"}}
  says:
  - 'data[.dockerconfigjson]: Invalid value: "<secret contents redacted>": json: cannot unmarshal array into Go value of type map[string]interface {}'
- set: {"type": "kubernetes.io/dockerconfigjson", "data": null, "stringData": {".dockerconfigjson": "\"a\""}}
  says:
  - 'data[.dockerconfigjson]: Invalid value: "<secret contents redacted>": json: cannot unmarshal string into Go value of type map[string]interface {}'
- set: {"type": "kubernetes.io/dockerconfigjson", "data": null, "stringData": {".dockerconfigjson": "{a}"}}
  says:
  - 'data[.dockerconfigjson]: Invalid value: "<secret contents redacted>": invalid character ''a'' looking for beginning of object key string'
- set: {"type": "kubernetes.io/dockerconfigjson", "data": null, "stringData": {".dockerconfigjson": "{\"a\" 1}"}}
  says:
  - 'data[.dockerconfigjson]: Invalid value: "<secret contents redacted>": invalid character ''1'' after object key'
- set: {"type": "kubernetes.io/dockerconfigjson", "data": null, "stringData": {".dockerconfigjson": "{\"a\":1 2}"}}
  says:
  - 'data[.dockerconfigjson]: Invalid value: "<secret contents redacted>": invalid character ''2'' after object key:value pair'
- set: {"type": "kubernetes.io/dockerconfigjson", "data": null, "stringData": {".dockerconfigjson": "{\"a\":1} x"}}
  says:
  - 'data[.dockerconfigjson]: Invalid value: "<secret contents redacted>": invalid character ''x'' after top-level value'
- set: {"type": "kubernetes.io/dockerconfigjson", "data": null, "stringData": {".dockerconfigjson": "[1 2]"}}
  says:
  - 'data[.dockerconfigjson]: Invalid value: "<secret contents redacted>": invalid character ''2'' after array element'
- set: {"type": "kubernetes.io/dockerconfigjson", "data": null, "stringData": {".dockerconfigjson": "12"}}
  says:
  - 'data[.dockerconfigjson]: Invalid value: "<secret contents redacted>": json: cannot unmarshal number into Go value of type map[string]interface {}'
- set: {"type": "kubernetes.io/dockerconfigjson", "data": null, "stringData": {".dockerconfigjson": "{\"a\":1"}}
  says:
  - 'data[.dockerconfigjson]: Invalid value: "<secret contents redacted>": unexpected end of JSON input'
- was: {}
  set: {"type": "x"}
  says:
  - 'type: Invalid value: "x": field is immutable'
- was: {"immutable": true}
  set: {"data": {"a": "eA=="}}
  says:
  - 'data: Forbidden: field is immutable when `immutable` is set'
- was: {"type": "kubernetes.io/tls", "data": {"tls.crt": "", "tls.key": ""}}
  set: {"type": "Opaque"}
  says:
  - 'type: Invalid value: "Opaque": field is immutable'
