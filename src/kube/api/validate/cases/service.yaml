base: {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "s", "namespace": "default"}, "spec": {"selector": {"app": "a"}, "ports": [{"port": 80}]}}
rows:
- set: {"spec.type": "x"}
  says:
  - 'spec.type: Unsupported value: "x": supported values: "ClusterIP", "ExternalName", "LoadBalancer", "NodePort"'
- set: {"spec.ports": []}
  says:
  - 'spec.ports: Required value'
- set: {"spec.ports": [{"port": 80}, {"port": 81}]}
  says:
  - 'spec.ports[0].name: Required value'
  - 'spec.ports[1].name: Required value'
- set: {"spec.ports": [{"name": "a", "port": 80}, {"name": "b", "port": 80}]}
  says:
  - 'spec.ports[1]: Duplicate value: {"Name":"","Protocol":"TCP","AppProtocol":null,"Port":80,"TargetPort":0,"NodePort":0}'
- set: {"spec.ports": [{"name": "a", "port": 80}, {"name": "a", "port": 81}]}
  says:
  - 'spec.ports[1].name: Duplicate value: "a"'
- set: {"spec.ports": [{"name": "A", "port": 80}]}
  says:
  - 'spec.ports[0].name: Invalid value: "A": a lowercase RFC 1123 label must consist of lower case alphanumeric characters or ''-'', and must start and end with an alphanumeric character (e.g. ''my-name'',  or ''123-abc'', regex used for validation is ''[a-z0-9]([-a-z0-9]*[a-z0-9])?'')'
- set: {"spec.ports": [{"port": 0}]}
  says:
  - 'spec.ports[0].port: Invalid value: 0: must be between 1 and 65535, inclusive'
  - 'spec.ports[0].targetPort: Invalid value: 0: must be between 1 and 65535, inclusive'
- set: {"spec.ports": [{"port": 70000}]}
  says:
  - 'spec.ports[0].port: Invalid value: 70000: must be between 1 and 65535, inclusive'
  - 'spec.ports[0].targetPort: Invalid value: 70000: must be between 1 and 65535, inclusive'
- set: {"spec.ports": [{"port": 80, "protocol": "tcp"}]}
  says:
  - 'spec.ports[0].protocol: Unsupported value: "tcp": supported values: "SCTP", "TCP", "UDP"'
- set: {"spec.ports": [{"port": 80, "targetPort": "Too_Long_Name_for_it"}]}
  says:
  - 'spec.ports[0].targetPort: Invalid value: "Too_Long_Name_for_it": must be no more than 15 characters'
  - 'spec.ports[0].targetPort: Invalid value: "Too_Long_Name_for_it": must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)'
- set: {"spec.ports": [{"port": 80, "targetPort": "A_b"}]}
  says:
  - 'spec.ports[0].targetPort: Invalid value: "A_b": must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)'
- set: {"spec.ports": [{"port": 80, "targetPort": 70000}]}
  says:
  - 'spec.ports[0].targetPort: Invalid value: 70000: must be between 1 and 65535, inclusive'
- set: {"spec.ports": [{"port": 80, "appProtocol": "a b"}]}
  says:
  - 'spec.ports[0].appProtocol: Invalid value: "a b": name part must consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyName'',  or ''my.name'',  or ''123-abc'', regex used for validation is ''([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'')'
- set: {"spec.ports": [{"port": 80, "nodePort": 30080}]}
  says:
  - 'spec.ports[0].nodePort: Forbidden: may not be used when `type` is ''ClusterIP'''
- set: {"spec.sessionAffinity": "x"}
  says:
  - 'spec.sessionAffinity: Unsupported value: "x": supported values: "ClientIP", "None"'
- set: {"spec.sessionAffinity": "ClientIP", "spec.sessionAffinityConfig": {"clientIP": {"timeoutSeconds": 0}}}
  says:
  - 'spec.sessionAffinityConfig.clientIP.timeoutSeconds: Invalid value: 0: must be greater than 0 and less than 86400'
- set: {"spec.sessionAffinityConfig": {"clientIP": {"timeoutSeconds": 5}}}
  says: []
- set: {"spec.externalIPs": ["x"]}
  says:
  - 'spec.externalIPs[0]: Invalid value: "x": must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)'
- set: {"spec.externalIPs": ["127.0.0.1"]}
  says:
  - 'spec.externalIPs[0]: Invalid value: "127.0.0.1": may not be in the loopback range (127.0.0.0/8, ::1/128)'
- set: {"spec.externalTrafficPolicy": "Local"}
  says:
  - 'spec.externalTrafficPolicy: Invalid value: "Local": may only be set for externally-accessible services'
- set: {"spec.type": "NodePort", "spec.externalTrafficPolicy": "x"}
  says:
  - 'spec.externalTrafficPolicy: Unsupported value: "x": supported values: "Cluster", "Local"'
- set: {"spec.type": "NodePort", "spec.clusterIP": "None"}
  says:
  - 'spec.clusterIPs[0]: Invalid value: "None": may not be set to ''None'' for NodePort services'
- set: {"spec.type": "LoadBalancer", "spec.clusterIP": "None"}
  says:
  - 'spec.clusterIPs[0]: Invalid value: "None": may not be set to ''None'' for LoadBalancer services'
- set: {"spec.selector": {"x y": "a b"}}
  says:
  - 'spec.selector: Invalid value: "x y": name part must consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyName'',  or ''my.name'',  or ''123-abc'', regex used for validation is ''([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'')'
  - 'spec.selector: Invalid value: "a b": a valid label must be an empty string or consist of alphanumeric characters, ''-'', ''_'' or ''.'', and must start and end with an alphanumeric character (e.g. ''MyValue'',  or ''my_value'',  or ''12345'', regex used for validation is ''(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?'')'
- set: {"spec.internalTrafficPolicy": "x"}
  says:
  - 'spec.internalTrafficPolicy: Unsupported value: "x": supported values: "Cluster", "Local"'
- set: {"spec.trafficDistribution": "x"}
  says:
  - 'spec.trafficDistribution: Unsupported value: "x": supported values: "PreferClose", "PreferSameZone", "PreferSameNode"'
- set: {"spec.type": "ExternalName"}
  says:
  - 'spec.externalName: Required value'
- set: {"spec.type": "ExternalName", "spec.externalName": "A_"}
  says:
  - 'spec.externalName: Invalid value: "A_": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, ''-'' or ''.'', and must start and end with an alphanumeric character (e.g. ''example.com'', regex used for validation is ''[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*'')'
- set: {"spec.type": "ExternalName", "spec.externalName": "a.b", "spec.clusterIP": "None"}
  says:
  - 'spec.clusterIPs: Forbidden: may not be set for ExternalName services'
- set: {"spec.loadBalancerSourceRanges": ["10.0.0.0/8"]}
  says:
  - 'spec.LoadBalancerSourceRanges: Forbidden: may only be used when `type` is ''LoadBalancer'''
- set: {"spec.type": "LoadBalancer", "spec.loadBalancerSourceRanges": ["x"]}
  says:
  - 'spec.LoadBalancerSourceRanges[0]: Invalid value: "x": must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)'
- set: {"spec.loadBalancerClass": "a"}
  says:
  - 'spec.loadBalancerClass: Forbidden: may only be used when `type` is ''LoadBalancer'''
- set: {"spec.allocateLoadBalancerNodePorts": true}
  says:
  - 'spec.allocateLoadBalancerNodePorts: Forbidden: may only be used when `type` is ''LoadBalancer'''
- set: {"spec.healthCheckNodePort": 30000}
  says:
  - 'spec.healthCheckNodePort: Invalid value: 30000: may only be set when `type` is ''LoadBalancer'' and `externalTrafficPolicy` is ''Local'''
- set: {"spec.ipFamilies": ["x"]}
  says:
  - 'spec.ipFamilies[0]: Unsupported value: "x": supported values: "IPv4", "IPv6"'
- set: {"spec.ipFamilyPolicy": "x"}
  says:
  - 'spec.ipFamilyPolicy: Unsupported value: "x": supported values: "PreferDualStack", "RequireDualStack", "SingleStack"'
- was: {"spec.clusterIP": "10.96.0.50"}
  set: {"spec.clusterIP": "10.96.0.51", "spec.clusterIPs": ["10.96.0.51"]}
  says:
  - 'spec.clusterIPs[0]: Invalid value: ["10.96.0.51"]: may not change once set'
- was: {"spec.clusterIP": "None"}
  set: {"spec.ports": null}
  says: []
- was: {}
  set: {"spec.type": "NodePort"}
  says: []
- was: {"spec.clusterIP": "10.96.0.50"}
  set: {"spec.clusterIP": "None", "spec.clusterIPs": ["None"]}
  says:
  - 'spec.clusterIPs[0]: Invalid value: ["None"]: may not change once set'
