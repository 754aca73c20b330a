//! The `answer` probe.

mod compare;
mod given;
mod kept;

use lab_format::{Cluster, Table, defaults, kube_names::require_object};
use schemars::JsonSchema;
use serde::Deserialize;
use wire::etcdserverpb::Member;

use super::{
    field::{self, value_at},
    manifest, members, object, pods, process, snapshot,
};
use crate::{
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};
use compare::Expected;
pub(crate) use kept::fingerprint_if_right;

const ETCD_URL_PORT: u16 = 2379;

/// Compares the learner's written answer with the live cluster, or with what the lab gives. Requires
/// one of `fact`, `one_of` and `words`.
#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct AnswerProbe {
    /// The path of the file that the learner writes.
    #[serde(rename = "answer")]
    path: String,
    /// The label before the answer: `leader` matches `leader: m2` and `leader=m2`. By default the
    /// whole file is the answer.
    #[serde(default)]
    line: String,
    /// What the learner is asked for.
    #[serde(default)]
    fact: Fact,
    #[serde(flatten)]
    given: given::Given,
    /// The key, prefix, snapshot or `kind/name` that the fact is about. Facts about the cluster
    /// don't take it.
    #[serde(default)]
    of: String,
    /// For the fact `object`: a path such as `spec.clusterIP`.
    #[serde(default)]
    field: String,
    /// For the facts about an object: its namespace.
    #[serde(default = "defaults::namespace")]
    namespace: String,
    /// For the facts about logs: the container. Defaults to the first.
    #[serde(default)]
    container: String,
    /// For the facts about logs: only lines with this text count. By default all do.
    #[serde(default)]
    containing: String,
}

/// Something about the live cluster that a learner can be asked for.
#[derive(Debug, Default, Clone, Copy, PartialEq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum Fact {
    /// How etcd is run: `static pod` or `service`.
    Deployment,
    /// The server's version.
    Version,
    /// The client URLs of all members.
    Endpoints,
    /// The peer URLs of all members.
    PeerUrls,
    /// The data directory on the node, not in the container.
    DataDir,
    /// The value of etcd's `--cert-file`.
    CertFile,
    /// The value of etcd's `--key-file`.
    KeyFile,
    /// The value of etcd's `--trusted-ca-file`.
    TrustedCaFile,
    /// The leader's name, ID or endpoint.
    Leader,
    /// The database size of any member, in bytes or as etcdctl prints it, within 15 %.
    DbSize,
    /// The number of members.
    MemberCount,
    /// The IDs of all members.
    MemberIds,
    /// The names of all members.
    MemberNames,
    /// The cluster ID.
    ClusterId,
    /// The names of the members that don't respond. There must be at least one.
    SilentMembers,
    /// All keys with the prefix `of`, one per line.
    Keys,
    /// The revision at which the key `of` was last changed.
    ModRevision,
    /// The revision at which the key `of` was created.
    CreateRevision,
    /// How many times the key `of` was written.
    KeyVersion,
    /// The value of the key `of`.
    KeyValue,
    /// The value at `field` in the object `of`.
    Object,
    /// The output of `etcdutl snapshot status` for the snapshot `of`.
    SnapshotStatus,
    /// The log lines of the Pod or workload `of`, in any order and with any prefix.
    Log,
    /// The same for the container's previous run.
    PreviousLog,
    /// The text `of` itself, such as a variable that the learner has to discover.
    #[default]
    Text,
}

impl Probe for AnswerProbe {
    const KEY: &str = "answer";

    fn default_name(&self) -> String {
        match self.line.as_str() {
            "" => format!("the answer in {} is right", self.path),
            line => format!("the answer `{line}` is right"),
        }
    }

    fn validate(&self, table: &Table<'_>, _: Cluster) {
        table.require_absolute(Self::KEY, &self.path);
        let sources = [
            table.has("fact") || table.has("of"),
            !self.given.one_of.is_empty(),
            !self.given.words.is_empty(),
        ];
        let is_readable = |key: &&str| !table.has(key) || table.is_valid(key);
        if ["one_of", "words"].iter().all(is_readable)
            && sources.iter().filter(|is_set| **is_set).count() != 1
        {
            let label = "expected exactly one of `fact`, `one_of` and `words`";
            table.error("", "lab::answer", "the right answer is unclear", label);
        }
        if !table.has("fact") || !table.is_valid("fact") {
            return;
        }
        let error = |message, label| table.error("", "lab::answer", message, label);
        let needs_of = matches!(
            self.fact,
            Fact::Keys
                | Fact::ModRevision
                | Fact::CreateRevision
                | Fact::KeyVersion
                | Fact::KeyValue
                | Fact::Object
                | Fact::SnapshotStatus
                | Fact::Log
                | Fact::PreviousLog
                | Fact::Text
        );
        let is_log = matches!(self.fact, Fact::Log | Fact::PreviousLog);
        if !is_log && (table.has("container") || table.has("containing")) {
            error(
                "this fact is not about a log",
                "expected neither `container` nor `containing`",
            );
        }
        match (needs_of, self.of.is_empty()) {
            (true, true) => error(
                "this fact requires a key, prefix, snapshot or object",
                "expected `of`",
            ),
            (false, false) => error("this fact is about the whole cluster", "expected no `of`"),
            _ if self.fact == Fact::Object => require_object(table, "of", &self.of),
            _ if is_log => pods::require_workload(table, "of", &self.of),
            _ => {}
        }
        if (self.fact == Fact::Object) == self.field.is_empty() {
            error(
                "`field` and the fact `object` must be used together",
                "expected both or neither",
            );
        }
    }

    async fn check(&self, context: &ProbeContext<'_>) -> Result {
        let location = context.node.location(&self.path);
        let text = context
            .node
            .required_text(&self.path, "a file with the answers")?;
        let mut answers = Vec::new().into_iter();
        let answer = if self.line.is_empty() {
            text
        } else {
            answers = compare::labelled_answers(&text, &self.line).into_iter();
            answers.next().ok_or_else(|| {
                let found = format!("no line `{}: …`", self.line);
                Outcome::failed(&location, found, "an answer")
            })?
        };
        if kept::was_right(self, context, &answer) {
            return Ok(Outcome::passed("the answer was right before the break"));
        }
        let truth = expected(context, self).await?;
        let contradiction = || {
            let mut earlier = answers.filter(|one| !one.is_empty());
            let differs = earlier.any(|one| compare::mismatch(&truth, &one).is_some());
            differs.then(|| format!("several lines `{}: …` that disagree", self.line))
        };
        match compare::mismatch(&truth, &answer).or_else(contradiction) {
            None => Ok(Outcome::passed("")),
            Some(found) => Err(Outcome::failed(location, found, truth.describe_expected())),
        }
    }
}

fn cannot_check(context: &ProbeContext<'_>, reason: impl Into<String>) -> Outcome {
    let location = format!("https://{}:{ETCD_URL_PORT}", context.address);
    Outcome::error(location, reason)
}

async fn expected(context: &ProbeContext<'_>, probe: &AnswerProbe) -> Result<Expected> {
    match probe.fact {
        Fact::Deployment | Fact::DataDir | Fact::CertFile | Fact::KeyFile | Fact::TrustedCaFile => {
            from_process(context, probe.fact)
        }
        Fact::Keys
        | Fact::ModRevision
        | Fact::CreateRevision
        | Fact::KeyVersion
        | Fact::KeyValue => from_keys(context, probe).await,
        Fact::Object => from_object(context, probe).await,
        Fact::Log | Fact::PreviousLog => from_log(context, probe).await,
        Fact::Text if probe.of.is_empty() => Ok(Expected::Given(probe.given.clone())),
        Fact::Text => Ok(Expected::Fixed(probe.of.clone())),
        Fact::SnapshotStatus => {
            let (hash, revision) = snapshot::status(&context.node, &probe.of)?;
            Ok(Expected::Status { hash, revision })
        }
        _ => from_cluster(context, probe.fact).await,
    }
}

/// Facts that come from the flags of the running etcd.
fn from_process(context: &ProbeContext<'_>, fact: Fact) -> Result<Expected> {
    let location = format!("the processes on {}", context.node.name);
    let all = process::all(context, &location)?;
    let Some(etcd) = process::newest(&all, "etcd") else {
        return Err(Outcome::error(location, "etcd is not running"));
    };
    let settings = process::settings(&context.node, etcd)?;
    let flag = |name: &str| settings.get(name).cloned();
    let pod = manifest::etcd_data(&context.node);
    let value = match fact {
        Fact::Deployment => {
            let is_pod = pod.is_ok_and(|data| data.data_dir.is_some());
            return Ok(Expected::Deployment { is_pod });
        }
        Fact::DataDir => {
            let inside = flag("--data-dir");
            // On the node it is where the manifest mounts it from.
            pod.ok()
                .filter(|data| data.data_dir == inside)
                .and_then(|data| data.host_path)
                .or(inside)
        }
        Fact::CertFile => flag("--cert-file"),
        Fact::KeyFile => flag("--key-file"),
        _ => flag("--trusted-ca-file"),
    };
    match value {
        Some(path) => Ok(Expected::Path(path)),
        None => Err(Outcome::error(
            location,
            "etcd is running without that flag",
        )),
    }
}

async fn from_keys(context: &ProbeContext<'_>, probe: &AnswerProbe) -> Result<Expected> {
    if probe.fact == Fact::Keys {
        let keys = context
            .etcd
            .with_prefix(context.address, &probe.of, false)
            .await;
        let keys = keys.map_err(|reason| cannot_check(context, reason))?;
        let text = |key: &[u8]| String::from_utf8_lossy(key).into_owned();
        return Ok(Expected::Lines(
            keys.iter().map(|pair| text(&pair.key)).collect(),
        ));
    }
    let found = context.etcd.get(context.address, &probe.of).await;
    let Some(pair) = found.map_err(|reason| cannot_check(context, reason))? else {
        let found = format!("there is no key {}", probe.of);
        return Err(Outcome::failed("etcd", found, "the key from the task"));
    };
    Ok(match probe.fact {
        Fact::ModRevision => Expected::Number(pair.mod_revision),
        Fact::CreateRevision => Expected::Number(pair.create_revision),
        Fact::KeyVersion => Expected::Number(pair.version),
        _ => Expected::Text(String::from_utf8_lossy(&pair.value).trim().to_owned()),
    })
}

async fn from_object(context: &ProbeContext<'_>, probe: &AnswerProbe) -> Result<Expected> {
    let location = probe.of.clone();
    let object = object::get(context, &probe.namespace, &probe.of).await?;
    match value_at(&object, &probe.field) {
        Ok(value) if !value.is_empty() => Ok(Expected::Text(value)),
        Ok(_) => Err(Outcome::error(
            location,
            format!("{} is not set", field::describe(&probe.field)),
        )),
        Err(error) => Err(Outcome::error(location, error.to_string())),
    }
}

async fn from_log(context: &ProbeContext<'_>, probe: &AnswerProbe) -> Result<Expected> {
    let mut lines = Vec::new();
    for pod in pods::find(context, &probe.namespace, &probe.of).await? {
        let log = pods::log(
            context,
            &pod,
            &probe.container,
            probe.fact == Fact::PreviousLog,
        )
        .await?;
        let counts = |line: &&str| !line.is_empty() && line.contains(&probe.containing);
        lines.extend(log.lines().map(str::trim).filter(counts).map(str::to_owned));
    }
    match lines.is_empty() {
        true => Err(Outcome::error(&probe.of, "its log has no such lines")),
        false => Ok(Expected::Log(lines)),
    }
}

async fn from_cluster(context: &ProbeContext<'_>, fact: Fact) -> Result<Expected> {
    let identity = context.identity(context.address).await;
    let identity = identity.map_err(|reason| cannot_check(context, reason))?;
    let all = &identity.members;
    Ok(match fact {
        Fact::ClusterId => Expected::Ids(vec![identity.cluster_id]),
        Fact::MemberCount => Expected::Number(all.len() as i64),
        Fact::MemberIds => Expected::Ids(all.iter().map(|one| one.id).collect()),
        Fact::MemberNames => Expected::Words(all.iter().map(|one| one.name.clone()).collect()),
        Fact::Endpoints => Expected::Urls(
            all.iter()
                .flat_map(|one| one.client_ur_ls.iter().cloned())
                .collect(),
        ),
        Fact::PeerUrls => Expected::Urls(
            all.iter()
                .flat_map(|one| one.peer_ur_ls.iter().cloned())
                .collect(),
        ),
        Fact::Version => {
            let status = context.etcd.status(context.address).await;
            Expected::Version(
                status
                    .map_err(|reason| cannot_check(context, reason))?
                    .version,
            )
        }
        Fact::Leader => {
            let status = context.etcd.status(context.address).await;
            let leader = status
                .map_err(|reason| cannot_check(context, reason))?
                .leader;
            let Some(member) = all.iter().find(|one| one.id == leader) else {
                return Err(cannot_check(context, "there is currently no leader"));
            };
            Expected::OneMember {
                id: leader,
                names: member_names(context, member),
            }
        }
        // The remaining facts need a query to every member.
        _ => {
            let (mut sizes, mut silent) = (Vec::new(), Vec::new());
            for member in all {
                let address = member
                    .client_ur_ls
                    .iter()
                    .find_map(|url| members::address(context, url));
                let status = match address {
                    Some(address) => context.etcd.status(address).await.ok(),
                    None => None,
                };
                match status {
                    Some(status) => sizes.push(status.db_size),
                    None => silent.push(member.name.clone()),
                }
            }
            if fact == Fact::SilentMembers {
                return match silent.is_empty() {
                    true => Err(cannot_check(context, "all members are answering now")),
                    false => Ok(Expected::Words(silent)),
                };
            }
            Expected::Sizes(sizes)
        }
    })
}

/// All accepted names for a member: its name, addresses and client URLs, including those that use a
/// node name or localhost.
fn member_names(context: &ProbeContext<'_>, member: &Member) -> Vec<String> {
    let mut names = vec![member.name.clone()];
    for url in &member.client_ur_ls {
        names.extend([url.clone(), compare::host(url)]);
        let Some(address) = members::address(context, url) else {
            continue;
        };
        let port = url.rsplit(':').next().unwrap_or_default();
        let mut hosts = vec![address.to_string()];
        let nodes = context.addresses.iter();
        hosts.extend(
            nodes
                .filter(|(_, at)| **at == address)
                .map(|(name, _)| name.clone()),
        );
        if address == context.address {
            hosts.extend(["127.0.0.1", "localhost"].map(str::to_owned));
        }
        names.extend(hosts.iter().map(|host| format!("https://{host}:{port}")));
    }
    names
}
