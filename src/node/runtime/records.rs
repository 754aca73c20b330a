//! The records of sandboxes and containers, in memory and on disk.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;

use cri::v1::{
    ContainerState, ContainerStatus, ImageSpec, LinuxSandboxSecurityContext, NamespaceOption,
    PodSandboxConfig, PodSandboxMetadata,
};
use cri::{Code, Result, Status};
use data_encoding::HEXLOWER;
use parking_lot::Mutex;
use prost::Message;
use sandbox::container::{ContainerSpec, remove_tree};

use crate::log::{self, Context as _};

/// A Pod sandbox.
#[derive(Clone, Message)]
pub(crate) struct Pod {
    #[prost(string, tag = 1)]
    pub id: String,
    #[prost(message, required, tag = 2)]
    pub config: PodSandboxConfig,
    #[prost(string, tag = 3)]
    pub handler: String,
    #[prost(int64, tag = 4)]
    pub created_at: i64,
    /// Whether it was set up completely, and hasn't been stopped.
    #[prost(bool, tag = 5)]
    pub is_up: bool,
    /// The CNI configuration list that has to be torn down, in JSON; otherwise empty.
    #[prost(string, tag = 6)]
    pub network: String,
    /// The plugins' result in JSON, or empty.
    #[prost(string, tag = 7)]
    pub network_result: String,
}

impl Pod {
    pub(crate) fn metadata(&self) -> PodSandboxMetadata {
        self.config.metadata.clone().unwrap_or_default()
    }

    /// Unique on the node.
    pub(crate) fn name(&self) -> String {
        let PodSandboxMetadata {
            name,
            uid,
            namespace,
            attempt,
        } = self.metadata();
        format!("{name}_{namespace}_{uid}_{attempt}")
    }

    /// The node's, unless the Pod has its own.
    pub(crate) fn hostname(&self) -> String {
        match self.config.hostname.as_str() {
            "" => posix::hostname(),
            name => name.to_owned(),
        }
    }

    pub(crate) fn security(&self) -> LinuxSandboxSecurityContext {
        self.config
            .linux
            .as_ref()
            .and_then(|linux| linux.security_context.clone())
            .unwrap_or_default()
    }

    pub(crate) fn modes(&self) -> NamespaceOption {
        self.security().namespace_options.unwrap_or_default()
    }

    /// The file of its network namespace, unless it uses the node's.
    pub(crate) fn netns(&self) -> String {
        format!("/run/netns/cni-{:.32}", self.id)
    }
}

#[derive(Clone, Message)]
pub(crate) struct Container {
    #[prost(string, tag = 1)]
    pub pod_id: String,
    #[prost(message, required, tag = 2)]
    pub status: ContainerStatus,
    /// A [`ContainerSpec`] in JSON.
    #[prost(string, tag = 3)]
    pub spec_json: String,
    #[prost(int32, tag = 4)]
    pub stop_signal: i32,
    /// The sandbox or container whose PID namespace it joins.
    #[prost(string, optional, tag = 5)]
    pub pid_namespace_of: Option<String>,
    #[prost(message, optional, tag = 6)]
    pub requested_image: Option<ImageSpec>,
}

impl Container {
    pub(crate) fn id(&self) -> &str {
        &self.status.id
    }

    pub(crate) fn is_running(&self) -> bool {
        self.status.state() == ContainerState::ContainerRunning
    }

    pub(crate) fn spec(&self) -> Result<ContainerSpec> {
        serde_json::from_str(&self.spec_json).failed_to("get container spec")
    }
}

/// Records by ID. Each has a directory, which also holds the files that belong to it.
pub(crate) struct Table<T> {
    kind: &'static str,
    dir: PathBuf,
    records: Mutex<BTreeMap<String, Arc<T>>>,
}

impl<T: Message + Default> Table<T> {
    /// Reads all records, and deletes the directories that a crash has left without one.
    pub(crate) fn load(kind: &'static str, dir: PathBuf) -> Result<Self> {
        let what = format!("load {}", dir.display());
        fs::create_dir_all(&dir).failed_to(&what)?;
        let mut records = BTreeMap::new();
        for entry in fs::read_dir(&dir).failed_to(&what)?.flatten() {
            let id = entry.file_name().to_string_lossy().into_owned();
            let bytes = fs::read(entry.path().join("status")).unwrap_or_default();
            match cri::decode(&bytes) {
                Ok(record) if !bytes.is_empty() => drop(records.insert(id, Arc::new(record))),
                _ => {
                    log::error(&format!("Failed to load {kind} {id:?}"));
                    remove_tree(&entry.path()).failed_to(&what)?;
                }
            }
        }
        Ok(Self {
            kind,
            dir,
            records: Mutex::new(records),
        })
    }

    pub(crate) fn dir(&self, id: &str) -> PathBuf {
        self.dir.join(id)
    }

    pub(crate) fn list(&self) -> Vec<Arc<T>> {
        self.records.lock().values().cloned().collect()
    }

    /// Looks up an ID or a prefix of one, which must be unique.
    pub(crate) fn get(&self, id: &str) -> Result<Arc<T>> {
        let records = self.records.lock();
        let mut found = records
            .range(id.to_owned()..)
            .take_while(|(key, _)| key.starts_with(id));
        let (code, reason) = match (found.next(), found.next()) {
            _ if id.is_empty() => (Code::Unknown, "prefix can't be empty"),
            (Some((_, record)), None) => return Ok(record.clone()),
            (None, _) => (Code::NotFound, "not found"),
            _ => (Code::Unknown, "Multiple IDs found with provided prefix"),
        };
        let kind = self.kind;
        Err(Status::new(
            code,
            format!("an error occurred when try to find {kind} {id:?}: {reason}"),
        ))
    }

    /// Adds or replaces a record. If the disk is full, that fails, but still happens in memory.
    pub(crate) fn put(&self, id: &str, record: T) -> Result<()> {
        let dir = self.dir(id);
        let saved = fs::create_dir_all(&dir)
            .and_then(|()| fs::write(dir.join("status.new"), record.encode_to_vec()))
            .and_then(|()| fs::rename(dir.join("status.new"), dir.join("status")));
        self.records.lock().insert(id.to_owned(), Arc::new(record));
        saved.failed_to(&format!("checkpoint {} {id:?}", self.kind))
    }

    /// Like [`Table::put`] for what has already happened: a failure is only logged.
    pub(crate) fn update(&self, id: &str, record: T) {
        if let Err(error) = self.put(id, record) {
            log::error(error.message());
        }
    }

    pub(crate) fn delete(&self, id: &str) -> Result<()> {
        remove_tree(&self.dir(id)).failed_to(&format!("remove {} root directory", self.kind))?;
        self.records.lock().remove(id);
        Ok(())
    }
}

/// 64 random hexadecimal digits.
pub(crate) fn new_id() -> Result<String> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).failed_to("generate an ID")?;
    Ok(HEXLOWER.encode(&bytes))
}

pub(crate) fn now_nanos() -> i64 {
    jiff::Timestamp::now().as_nanosecond() as i64
}

pub(crate) fn has_labels(
    labels: &BTreeMap<String, String>,
    selector: &BTreeMap<String, String>,
) -> bool {
    selector
        .iter()
        .all(|(key, value)| labels.get(key) == Some(value))
}
