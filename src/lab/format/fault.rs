//! `[[fault]]`: its keys and their validation.

use std::net::SocketAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{defaults, kube_names, table::Table, until::Until};

/// Something to break before the lab opens. It has these keys, and those of exactly one kind.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[schemars(extend("x-rule" = "lab::fault"))]
pub struct Fault {
    /// The node to break. Defaults to the first node.
    #[serde(default)]
    pub node: String,
    /// What to break, with the keys of that kind.
    #[schemars(skip)]
    pub kind: FaultKind,
    /// A process name. The lab opens only after the running processes of that name have exited.
    #[serde(default)]
    pub ends: String,
    /// A process name. Such processes are paused while the fault is injected, and then killed
    /// with SIGKILL.
    #[serde(default)]
    pub kills: String,
    /// A template that produces `true` or `false`: whether to inject the fault in this run.
    #[serde(default = "always")]
    when: String,
}

pub(crate) fn always() -> String {
    "true".into()
}

/// What a fault does. Each variant has a key with its own name, which selects it.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FaultKind {
    /// Sets, adds or removes a flag in a static Pod's command.
    Flag {
        /// The path of the manifest.
        manifest: String,
        /// The flag, such as `--data-dir`.
        flag: String,
        /// The new value. Without one, the flag is removed.
        value: Option<String>,
    },
    /// Replaces text in a file.
    Text {
        /// The path of the file.
        file: String,
        /// The text to find. Every occurrence is replaced.
        #[serde(rename = "text")]
        find: String,
        /// The replacement. By default the text is removed.
        #[serde(default)]
        becomes: String,
    },
    /// Replaces a certificate with one that expired yesterday.
    Expired {
        /// The path of the certificate. The `.key` file next to it is replaced too.
        #[serde(rename = "expired")]
        certificate: String,
    },
    /// Replaces a certificate with one from a different CA of the same name.
    Foreign {
        /// The path of the certificate. The `.key` file next to it is replaced too.
        #[serde(rename = "foreign")]
        certificate: String,
    },
    /// Truncates a file.
    Truncated {
        /// The path of the file.
        #[serde(rename = "truncated")]
        file: String,
        /// How much of the file to keep.
        #[serde(default = "defaults::number::<50>")]
        #[schemars(range(max = 99))]
        percent: u32,
    },
    /// Flips a bit in a file.
    Flipped {
        /// The path of the file.
        #[serde(rename = "flipped")]
        file: String,
        /// Text in the file. The first byte of its last occurrence is changed.
        at: String,
    },
    /// Kills processes.
    Killed {
        /// The name of the processes.
        #[serde(rename = "killed")]
        process: String,
    },
    /// Simulates a lost disk by emptying a directory.
    Lost {
        /// The path of the directory.
        #[serde(rename = "lost")]
        directory: String,
    },
    /// Cuts the node's power for good. It stays off after a break too, and the cluster isn't told.
    Gone {
        /// Must be `true`.
        gone: bool,
    },
    /// Corrupts one of etcd's files so that the member fails to start: zeroes a page of keys in a
    /// database, or flips a bit in the middle of a log segment.
    Damaged {
        /// The path of the database or `.wal` file.
        #[serde(rename = "damaged")]
        file: String,
    },
    /// Routes a port's traffic over a slow or cut line. The relay `peer-link`, configured in
    /// `/etc/peer-link.conf`, takes over the address, and the original listener moves to 127.0.0.1.
    Line {
        /// The port.
        #[serde(rename = "line")]
        #[schemars(range(min = 1))]
        port: u16,
        /// The listener's unit file or manifest. A unit is restarted.
        file: String,
        /// How long the line holds back replies before sending them all at once. Can be a template.
        #[serde(default)]
        #[schemars(range(max = 60_000), extend("type" = ["integer", "string"]))]
        hold_ms: u32,
        /// Blocks all traffic in both directions.
        #[serde(default)]
        cut: bool,
    },
    /// Occupies an address with a leftover relay that leads nowhere. If a process is already
    /// listening there, name it in `kills`.
    Taken {
        /// The address, as `IP:PORT`.
        #[serde(rename = "taken")]
        address: String,
        /// The name of the relay's unit, which is configured in `/etc/NAME.conf`.
        by: String,
    },
    /// Fills etcd until it raises the NOSPACE alarm. An earlier `flag` fault must have lowered the
    /// quota to a few MiB.
    Exhausted {
        /// The key to write to.
        #[serde(rename = "exhausted")]
        key: String,
    },
    /// Patches or deletes a Kubernetes object. It has exactly one of `patch` and `delete`.
    Object {
        /// The object, such as `svc/web`.
        object: String,
        /// The object's namespace.
        #[serde(default = "defaults::namespace")]
        namespace: String,
        /// A patch in YAML or JSON, as for `kubectl patch`. It must change something.
        patch: Option<String>,
        /// How the patch is applied.
        #[serde(default)]
        patch_type: PatchType,
        /// Deletes the object, and waits until it is gone.
        #[serde(default)]
        delete: bool,
        /// A condition to wait for afterwards, such as `Available=False`.
        until: Option<Until>,
    },
}

/// The values of `kubectl patch --type`.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PatchType {
    /// Merges lists such as `containers` by name. Custom resources don't support it.
    #[default]
    Strategic,
    /// Replaces lists as a whole (RFC 7386).
    Merge,
    /// A list of operations (RFC 6902).
    Json,
}

impl Fault {
    /// Whether the fault is part of this run.
    pub(crate) fn applies(&self) -> bool {
        self.when.eq_ignore_ascii_case("true")
    }

    /// Whether `node` is gone for good after this fault.
    pub fn removes(&self, node: &str) -> bool {
        matches!(self.kind, FaultKind::Gone { .. }) && self.node == node
    }

    pub(crate) fn validate(&self, table: &Table<'_>) {
        validate_when(table, &self.when);
        let (key, path) = match &self.kind {
            FaultKind::Flag { manifest, .. } => ("manifest", manifest),
            FaultKind::Text { file, .. } | FaultKind::Line { file, .. } => ("file", file),
            FaultKind::Expired { certificate } => ("expired", certificate),
            FaultKind::Foreign { certificate } => ("foreign", certificate),
            FaultKind::Truncated { file, .. } => ("truncated", file),
            FaultKind::Flipped { file, .. } => ("flipped", file),
            FaultKind::Lost { directory } => ("lost", directory),
            FaultKind::Damaged { file } => ("damaged", file),
            FaultKind::Taken { address, by } => return validate_relay(table, address, by),
            FaultKind::Object {
                object,
                delete,
                until,
                ..
            } => return validate_object(table, object, *delete, until.as_ref()),
            FaultKind::Gone { gone } => return validate_gone(table, *gone),
            FaultKind::Killed { .. } | FaultKind::Exhausted { .. } => return,
        };
        table.require_absolute(key, path);
    }
}

/// Validates the key `when` of a fault or a setup step.
pub(crate) fn validate_when(table: &Table<'_>, when: &str) {
    if !when.eq_ignore_ascii_case("true") && !when.eq_ignore_ascii_case("false") {
        let message = format!("`when` is `{when}`");
        let label = "expected a template that produces true or false";
        table.error("when", "lab::when", &message, label);
    }
}

fn validate_gone(table: &Table<'_>, gone: bool) {
    if !gone {
        let label = "expected true; use `when` for a condition";
        table.error("gone", "lab::fault", "this fault does nothing", label);
    }
    for key in ["ends", "kills"].into_iter().filter(|key| table.has(key)) {
        let message = "all processes end with their node";
        table.error(key, "lab::fault", message, &format!("expected no `{key}`"));
    }
}

fn validate_object(table: &Table<'_>, object: &str, delete: bool, until: Option<&Until>) {
    kube_names::require_object(table, "object", object);
    if table.has("patch") == delete {
        let message = format!("the fault must either patch or delete `{object}`");
        let label = "expected exactly one of `patch` and `delete = true`";
        table.error("object", "lab::fault", &message, label);
    } else if delete && table.has("patch_type") {
        let message = "`patch_type` is unused";
        table.error("patch_type", "lab::fault", message, "expected `patch`");
    }
    if let Some(until) = until {
        until.validate(table);
    }
}

fn validate_relay(table: &Table<'_>, address: &str, unit: &str) {
    if address.parse::<SocketAddr>().is_err() {
        let message = format!("`{address}` is not a valid address");
        let label = "expected an IP address and a port, such as 127.0.0.1:2379";
        table.error("taken", "lab::address", &message, label);
    }
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    if !unit.bytes().all(is_plain) {
        let message = format!("`{unit}` is not a valid unit name");
        let label = "expected letters, digits, `-` and `_`, without `.service`";
        table.error("by", "lab::name", &message, label);
    }
}
