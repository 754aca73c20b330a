//! Valid and invalid settings for the kubelet and the control plane: flags, the kubelet's
//! configuration file, and kubeadm's files.

use super::on_control_plane;
use crate::support::lab::section;

#[test]
fn a_misconfigured_kubelet_logs_the_cause() {
    let text = on_control_plane(
        r#"
        config=/var/lib/kubelet/config.yaml
        flags=/var/lib/kubelet/kubeadm-flags.env
        cp $config /root/config; cp $flags /root/flags
        answers() ( exec 3<>/dev/tcp/127.0.0.1/10248; printf 'GET /healthz HTTP/1.0\r\n\r\n' >&3; grep -q ^HTTP <&3 )
        last() { journalctl -u kubelet -o cat | grep -E 'command failed.*"$|^\s*failed to load' | tail -1; }
        # Starts it anew, and shows what it says.
        broken() {
          before="$(last)"; systemctl restart kubelet
          until_ok '[ "$(last)" != "$before" ]'
          echo "== $1"; last
          cp /root/config $config; cp /root/flags $flags
          systemctl restart kubelet; until_ok answers
        }
        sed -i 's/containerd.sock/cri-dockerd.sock/' $config; broken socket
        sed -i 's/^kind: .*/kind: KubeletConfig/' $config; broken kind
        sed -i '/^kind: /d' $config; broken no-kind
        echo 'maxPods: many' >> $config; broken type
        : > $config; broken empty
        sed -i 's/ARGS="/&--lock-file=a /' $flags; broken refused
        echo "== tuned"; sed -i 's/ARGS="/&--max-pods=110 --v=2 --fail-swap-on /' $flags
        systemctl restart kubelet; until_ok answers; systemctl is-active kubelet
        "#,
    );
    for (name, said) in [
        (
            "socket",
            "failed to run Kubelet: validate service connection: validate CRI v1 runtime API for endpoint \\\"unix:///var/run/containerd/cri-dockerd.sock\\\"",
        ),
        (
            "kind",
            "failed to load kubelet config file, path: /var/lib/kubelet/config.yaml, error: failed to load Kubelet config file /var/lib/kubelet/config.yaml, error failed to decode: no kind \\\"KubeletConfig\\\" is registered",
        ),
        ("no-kind", "Object 'Kind' is missing in 'apiVersion"),
        (
            "empty",
            "kubelet config file \\\"/var/lib/kubelet/config.yaml\\\" was empty",
        ),
        ("type", "KubeletConfiguration.maxPods of type int32"),
        ("refused", "flag --lock-file is not supported"),
        ("tuned", "active\n"),
    ] {
        let section = section(&text, name);
        assert!(section.contains(said), "{name}: {section}\n{text}");
    }
}

#[test]
fn control_plane_flags_take_effect_or_are_refused_by_name() {
    let text = on_control_plane(
        r#"
        add() {
          before=$(newest $1)
          sed -i "s|^    - $1\$|&\n    - $2|" $1.yaml
          until_ok "[ \"\$(newest $1)\" != $before ]"
        }
        add kube-controller-manager --terminated-pod-gc-threshold=10
        add kube-scheduler --kube-api-qps=20
        add kube-apiserver --audit-log-maxage=30
        until_ok 'kubectl get --raw /readyz'
        for name in kube-controller-manager kube-scheduler kube-apiserver; do
          until_ok "[ \$(state $name) = CONTAINER_RUNNING ]"
        done
        echo "== tuned"; pgrep -af 'maxage=30|threshold=10|api-qps=20' | wc -l
        add kube-apiserver --oidc-issuer-url=https://a
        until_ok 'crash_log kube-apiserver | grep "flag --oidc"'
        echo "== refused"; crash_log kube-apiserver
        sed -i 's/--oidc-issuer-url/--oidc-issuer/' kube-apiserver.yaml
        until_ok 'crash_log kube-apiserver | grep "unknown flag"'
        echo "== unknown"; crash_log kube-apiserver
        "#,
    );
    assert_eq!(section(&text, "tuned"), "3\n", "{text}");
    let refused = section(&text, "refused");
    assert!(
        refused.contains(
            "flag --oidc-issuer-url is not supported: kubedrill does not implement this feature"
        ),
        "{refused}"
    );
    let unknown = section(&text, "unknown");
    assert!(
        unknown.contains("unknown flag: --oidc-issuer\n"),
        "{unknown}"
    );
}

#[test]
fn nodes_have_the_files_that_kubeadm_creates() {
    let text = on_control_plane(
        r#"
        echo "== mode"; stat -c %a /var/lib/etcd
        echo "== serving"; cat /var/lib/kubelet/pki/kubelet.crt
        echo "== client"; cat /var/lib/kubelet/pki/kubelet-client-current.pem
        echo "== runtime"; crictl inspect "$(newest etcd)" | grep runtimeType
        echo "== service"; service kubelet stop; service kubelet status | grep Active:; service kubelet start
        service kubelet status | grep Active:; service kubelet; service --status-all | grep -o 'kubelet.service *loaded active' | tr -s ' '
        echo "== folders"
        echo deb | tee /etc/apt/sources.list.d/kubernetes.list
        echo overlay | tee /etc/modules-load.d/k8s.conf
        echo net.ipv4.ip_forward = 1 | tee /etc/sysctl.d/k8s.conf
        ls -d /etc/apt/keyrings
        echo "== missing"; mv /etc/kubernetes/pki/apiserver.crt /root/
        kubeadm certs renew apiserver --kubeconfig /root/none -v 5; echo "left $?"
        kubeadm certs check-expiration --cert-dir /root; echo "left $?"
        mv /root/apiserver.crt /etc/kubernetes/pki/
        echo "== open"; chmod 755 /var/lib/etcd
        before=$(newest etcd); crictl stop "$before"; until_ok '[ "$(newest etcd)" != '"$before"' ]'
        until_ok 'kubectl get --raw /readyz'
        crictl logs "$(newest etcd)" 2>&1 | grep 'check file permission'
        "#,
    );
    assert_eq!(section(&text, "mode"), "700\n");
    let [serving, client] = ["serving", "client"].map(|name| {
        let (_, pem) =
            x509_parser::pem::parse_x509_pem(section(&text, name).as_bytes()).expect("PEM");
        let certificate = pem.parse_x509().expect("a certificate");
        format!("{} by {}", certificate.subject(), certificate.issuer())
    });
    assert!(
        serving.starts_with("CN=controlplane@") && serving.contains(" by CN=controlplane-ca@"),
        "{serving}"
    );
    assert!(client.ends_with(" by CN=kubernetes"), "{client}");
    assert!(section(&text, "runtime").contains("io.containerd.runc.v2"));
    let service: Vec<&str> = section(&text, "service").lines().map(str::trim).collect();
    assert!(
        service[0].starts_with("Active: inactive (dead)"),
        "{service:?}"
    );
    assert!(
        service[1].starts_with("Active: active (running)"),
        "{service:?}"
    );
    assert!(
        service[2].starts_with("Usage: service < option >"),
        "{service:?}"
    );
    assert_eq!(service[3], "kubelet.service loaded active");
    assert!(section(&text, "folders").ends_with("ip_forward = 1\n/etc/apt/keyrings\n"));
    let missing = section(&text, "missing");
    assert!(
        missing.contains("MISSING! certificate for serving the Kubernetes API\nleft 0\n")
            && missing.contains("!MISSING! front-proxy-client")
            && missing.ends_with("left 0\n"),
        "{missing}"
    );
    let open = section(&text, "open");
    assert!(
        open.contains(
            "directory \\\"/var/lib/etcd\\\" exist, but the permission is \\\"drwxr-xr-x\\\""
        ),
        "{open}"
    );
}

#[test]
fn auditing_works_once_the_manifest_mounts_its_files() {
    let text = on_control_plane(
        r#"
        policy=/etc/kubernetes/audit.yaml logs=/var/log/kubernetes/audit
        printf 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n- level: Metadata\n  verbs: [create]\n' > $policy
        sed -i "s|^    - kube-apiserver\$|&\n    - --audit-policy-file=$policy\n    - --audit-log-path=$logs/audit.log|" kube-apiserver.yaml
        until_ok 'crash_log kube-apiserver | grep "command failed"'
        echo "== unmounted"; crash_log kube-apiserver
        sed -i -e "s|^    volumeMounts:|&\n    - {name: policy, mountPath: $policy, readOnly: true}\n    - {name: logs, mountPath: $logs/}|" \
          -e "s|^  volumes:|&\n  - {name: policy, hostPath: {path: $policy, type: File}}\n  - {name: logs, hostPath: {path: $logs/, type: DirectoryOrCreate}}|" kube-apiserver.yaml
        until_ok 'kubectl create namespace seen'
        until_ok "grep 'service-account-controller.*\"namespace\":\"seen\"' $logs/audit.log"
        echo "== log"; grep '"name":"seen"' $logs/audit.log
        "#,
    );
    let missing = "open /etc/kubernetes/audit.yaml: no such file or directory";
    assert!(section(&text, "unmounted").contains(missing), "{text}");
    let author = r#""verb":"create","user":{"username":"kubernetes-admin""#;
    assert!(section(&text, "log").contains(author), "{text}");
}
