base: {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "m", "namespace": "default"}, "data": {"a": "b"}}
rows:
- set: {"data": {"a b": "x"}}
  says:
  - 'data[a b]: Invalid value: "a b": a valid config key must consist of alphanumeric characters, ''-'', ''_'' or ''.'' (e.g. ''key.name'',  or ''KEY_NAME'',  or ''key-name'', regex used for validation is ''[-._a-zA-Z0-9]+'')'
- set: {"data": {"..": "x"}}
  says:
  - 'data[..]: Invalid value: "..": must not be ''..'''
- set: {"data": {"..a": "x"}}
  says:
  - 'data[..a]: Invalid value: "..a": must not start with ''..'''
- set: {"data": {".": "x"}}
  says:
  - 'data[.]: Invalid value: ".": must not be ''.'''
- set: {"data": {"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa": "x"}}
  says:
  - 'data[aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa]: Invalid value: "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa": must be no more than 253 characters'
- set: {"binaryData": {"a": "Yg=="}}
  says:
  - 'data[a]: Invalid value: "a": duplicate of key present in binaryData'
- was: {"immutable": true}
  set: {"data": {"a": "c"}}
  says:
  - 'data: Forbidden: field is immutable when `immutable` is set'
- was: {"immutable": true}
  set: {"immutable": null}
  says:
  - 'immutable: Forbidden: field is immutable when `immutable` is set'
- was: {"immutable": true}
  set: {"immutable": false, "binaryData": {"x": "Yg=="}}
  says:
  - 'immutable: Forbidden: field is immutable when `immutable` is set'
  - 'binaryData: Forbidden: field is immutable when `immutable` is set'
- was: {}
  set: {"data": {"a": "c"}}
  says: []
