use super::*;

const CLUSTER: &str = "
configmaps: [{metadata: {name: c, namespace: other}, data: {A: foreign}}, {metadata: {name: c, namespace: own}, data: {A: plain}}]
secrets: [{metadata: {name: s, namespace: own}, data: {A: aGlkZGVu}}]
nodes:
- {metadata: {name: one}}
- {metadata: {name: two, labels: {a: b}}, spec: {taints: [{key: k, value: v, effect: NoSchedule}]}}
ns: [{metadata: {name: own, labels: {kubernetes.io/metadata.name: own, team: a}}}]
deploy: [{kind: Deployment, metadata: {name: web, namespace: own}, spec: {template: {metadata: {labels: {app: web}}}}}]
";

/// Each row: the kind (`template` is a Deployment's), the value, `of`, the spec, and the result.
const ROWS: &str = "
template | env | A | containers: [{envFrom: [{configMapRef: {name: c}}]}] | plain
template | env | XA | containers: [{envFrom: [{prefix: X, secretRef: {name: s}}]}] | hidden
template | env | B | containers: [{env: [{name: B, valueFrom: {configMapKeyRef: {name: c, key: B}}}]}] | null
template | env-source | B | containers: [{env: [{name: B, valueFrom: {secretKeyRef: {name: s, key: A}}}]}] | secret/s
template | env-source | A | containers: [{envFrom: [{secretRef: {name: s}}], env: [{name: A, value: x}]}] | literal
template | env-source | B | containers: [{envFrom: [{secretRef: {name: s}}], env: [{name: B, value: $(A)}]}] | secret/s
template | command |  | containers: [{command: [/bin/sh, -ec], args: [exec /bin/sleep '1', sleep, x]}] | sleep 1
template | command |  | containers: [{args: [busybox, echo, a/b]}] | echo a/b
template | probe | p | containers: [{p: {httpGet: {port: a, path: b}}, ports: [{name: a, containerPort: 1}]}] | http://localhost:1/b
template | probe | p | containers: [{p: {tcpSocket: {port: 1}, initialDelaySeconds: 999}}] | null
template | probe | p | containers: [{p: {exec: {command: [sh, -c, curl a||true]}}}] | null
template | probe | p | containers: [{p: {exec: {command: [sh, -c, echo >/dev/tcp/a/1]}}}] | echo >/dev/tcp/a/1
template | mount | /a/b | containers: [{volumeMounts: [{name: v, mountPath: /a/}]}], volumes: [{name: v, projected: {sources: [{secret: {name: s}}]}}] | [secret/s]
template | mount | /ab | containers: [{volumeMounts: [{name: v, mountPath: /a}]}], volumes: [{name: v, emptyDir: {}}] | null
template | mount-point | /a/b | containers: [{volumeMounts: [{name: v, mountPath: /a}]}], volumes: [{name: v, emptyDir: {}}] | null
template | nodes |  | tolerations: [{key: k, value: w}] | [one]
template | nodes |  | tolerations: [{key: k, value: v}], nodeSelector: {a: b} | [two]
template | node-labels |  | affinity: {nodeAffinity: {REQUIRED: {nodeSelectorTerms: [{matchExpressions: [{key: a, operator: In, values: [b]}]}]}}} | [a=b]
template | node-labels |  | affinity: {nodeAffinity: {REQUIRED: {nodeSelectorTerms: [{matchExpressions: [{key: a, operator: In, values: [b]}]}, {matchFields: [{}]}]}}} | []
template | toleration | k:NoExecute | tolerations: [{operator: Exists}, {key: k, tolerationSeconds: 5}] | unlimited
template | toleration | k=v:NoSchedule | tolerations: [{key: k}] | none
template | anti-affinity | h | affinity: {podAntiAffinity: {REQUIRED: [{topologyKey: h, labelSelector: {}}]}} | [deployment/web]
template | anti-affinity | h | affinity: {podAntiAffinity: {REQUIRED: [{topologyKey: h, labelSelector: {}, namespaces: [other]}]}} | []
template | spread | h | topologySpreadConstraints: [{topologyKey: h, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}] | []
Deployment | unavailable |  | replicas: 2 | 0
Deployment | unavailable |  | replicas: 2, strategy: {rollingUpdate: {maxSurge: 0}} | 1
Deployment | unavailable |  | replicas: 2, strategy: {type: Recreate} | 2
Deployment | rollout |  | paused: true | paused
StatefulSet | rollout |  | updateStrategy: {rollingUpdate: {partition: 0}} | automatic
Service | selected |  | selector: {app: web} | [deployment/web]
Service | selected |  | selector: {app: web, pod-template-hash: abc} | []
Gateway | route-namespaces | l | listeners: [{name: l, allowedRoutes: {namespaces: {from: Selector, selector: {matchLabels: {team: a}}}}}] | [own]
Gateway | route-namespaces | l | listeners: [{name: l, allowedRoutes: {namespaces: {from: Selector, selector: {}}}}] | [own, any new namespace]
";

#[test]
fn settings_have_their_effects() {
    let yaml = |text: &str| go::yaml::parse_one(text).expect(text);
    let related = Related {
        lists: yaml(CLUSTER),
        refusal: None,
    };
    let rows = ROWS.replace("REQUIRED", "requiredDuringSchedulingIgnoredDuringExecution");
    for row in rows.trim().lines() {
        let cells = Vec::from_iter(row.split(" | "));
        let spec = yaml(&format!("row: {{{}}}", cells[3]))["row"].take();
        let (kind, spec) = match cells[0] {
            "template" => ("Deployment", json!({"template": {"spec": spec}})),
            kind => (kind, spec),
        };
        let object = json!({"kind": kind, "metadata": {"namespace": "own"}, "spec": spec});
        let effective = Effective::deserialize(json!(cells[1])).unwrap();
        assert!(effective.applies_to(kind), "{row}");
        assert_eq!(effective.argument_error(cells[2]), None, "{row}");
        let found = effective.value(cells[2], &object, "", &related);
        assert_eq!(found, yaml(&format!("row: {}", cells[4]))["row"], "{row}");
    }
}

#[test]
fn a_pod_without_a_recent_event_was_placed_by_hand() {
    let pod = json!({"kind": "Pod", "metadata": {"uid": "own"}, "spec": {"nodeName": "one"}, "status":
        {"conditions": [{"type": "PodScheduled", "lastTransitionTime": "2026-01-01T10:00:00Z"}]}});
    for (scheduled, now, expected) in [
        ("own", "10:01", "scheduler"),
        ("other", "10:01", "user"),
        ("other", "11:01", "unknown"),
    ] {
        let lists = json!({"events": [{"reason": "Scheduled", "involvedObject": {"uid": scheduled}}],
            "leases": [{"spec": {"renewTime": format!("2026-01-01T{now}:00.000000Z")}}]});
        let related = Related {
            lists,
            refusal: None,
        };
        assert_eq!(Effective::PlacedBy.value("", &pod, "", &related), expected);
    }
}
