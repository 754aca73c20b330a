//! The probes, one per file, each with its keys, their validation and the check itself.

pub(crate) mod access;
pub(crate) mod answer;
pub(crate) mod certificate;
pub(crate) mod choice;
pub(crate) mod cold_database;
pub(crate) mod command;
pub(crate) mod connect;
pub(crate) mod connections;
pub(crate) mod data_dir;
pub(crate) mod effective;
pub(crate) mod evidence;
pub(crate) mod field;
pub(crate) mod file;
pub(crate) mod flags;
pub(crate) mod handover;
pub(crate) mod health;
pub(crate) mod history;
pub(crate) mod initial_cluster;
pub(crate) mod kernel;
pub(crate) mod key;
pub(crate) mod kubeconfig;
mod local;
pub(crate) mod manifest;
pub(crate) mod members;
pub(crate) mod moment;
pub(crate) mod mutual_tls;
pub(crate) mod object;
pub(crate) mod objects;
pub(crate) mod packages;
pub(crate) mod permissions;
pub(crate) mod pods;
pub(crate) mod process;
pub(crate) mod reboot;
pub(crate) mod restore_order;
pub(crate) mod rules;
pub(crate) mod snapshot;
pub(crate) mod timeouts;
pub(crate) mod unit;
pub(crate) mod verifier;

use std::pin::Pin;

use changes::Source;
use lab_format::{ProbeSyntax, model::Check, schema};
use sandbox::Exec;
use serde_json::Value;

use crate::{
    probe::{Probe, ProbeContext, Result},
    verdict::Outcome,
};

/// Every probe, in the order of the reference page.
const PROBES: &[DynProbe] = &[
    DynProbe::new::<rules::unchanged::UnchangedProbe>(),
    DynProbe::new::<rules::applied::AppliedProbe>(),
    DynProbe::new::<rules::gains_permissions::GainsPermissionsProbe>(),
    DynProbe::new::<snapshot::SnapshotProbe>(),
    DynProbe::new::<data_dir::DataDirProbe>(),
    DynProbe::new::<history::HistoryProbe>(),
    DynProbe::new::<manifest::ManifestProbe>(),
    DynProbe::new::<members::MembersProbe>(),
    DynProbe::new::<handover::HandoverProbe>(),
    DynProbe::new::<object::ObjectProbe>(),
    DynProbe::new::<objects::ObjectsProbe>(),
    DynProbe::new::<moment::MomentProbe>(),
    DynProbe::new::<connect::ConnectProbe>(),
    DynProbe::new::<connections::ConnectionsProbe>(),
    DynProbe::new::<pods::PodsProbe>(),
    DynProbe::new::<file::FileProbe>(),
    DynProbe::new::<key::KeyProbe>(),
    DynProbe::new::<certificate::CertificateProbe>(),
    DynProbe::new::<health::HealthProbe>(),
    DynProbe::new::<process::ProcessProbe>(),
    DynProbe::new::<unit::UnitProbe>(),
    DynProbe::new::<kernel::KernelProbe>(),
    DynProbe::new::<reboot::RebootProbe>(),
    DynProbe::new::<packages::PackagesProbe>(),
    DynProbe::new::<kubeconfig::KubeconfigProbe>(),
    DynProbe::new::<mutual_tls::MutualTlsProbe>(),
    DynProbe::new::<command::CommandProbe>(),
    DynProbe::new::<access::AccessProbe>(),
    DynProbe::new::<permissions::PermissionsProbe>(),
    DynProbe::new::<restore_order::RestoreOrderProbe>(),
    DynProbe::new::<cold_database::ColdDatabaseProbe>(),
    DynProbe::new::<answer::AnswerProbe>(),
    DynProbe::new::<choice::ChoiceProbe>(),
    DynProbe::new::<verifier::VerifierProbe>(),
];

type CheckFuture<'a> = Pin<Box<dyn Future<Output = Result> + 'a>>;

/// A [`Probe`] with its type erased. Each function deserializes it from the keys of a check.
struct DynProbe {
    syntax: ProbeSyntax,
    command: fn(&Value) -> Option<(Exec, u32)>,
    sources: fn(&Value, &str) -> Option<Vec<Source>>,
    check: for<'a> fn(&'a Value, &'a ProbeContext<'a>) -> CheckFuture<'a>,
}

impl DynProbe {
    const fn new<P: Probe + 'static>() -> Self {
        Self {
            syntax: ProbeSyntax {
                key: P::KEY,
                schema: schema::for_type::<P>,
                validate: |keys, table, cluster| {
                    let probe = P::deserialize(keys)?;
                    probe.validate(table, cluster);
                    Ok(probe.default_name())
                },
            },
            command: |keys| P::deserialize(keys).ok()?.command(),
            sources: |keys, node| Some(P::deserialize(keys).ok()?.sources(node)),
            check: |keys, context| {
                Box::pin(async move {
                    match P::deserialize(keys) {
                        Ok(probe) => probe.check(context).await,
                        Err(error) => Err(Outcome::grader_error(P::KEY, error.to_string())),
                    }
                })
            },
        }
    }
}

fn find(check: &Check) -> Option<(&'static DynProbe, &Value)> {
    PROBES
        .iter()
        .find_map(|kind| Some((kind, check.probe.get(kind.syntax.key)?)))
}

/// The probes' part of the lab format.
pub(crate) fn syntax() -> Vec<ProbeSyntax> {
    PROBES.iter().map(|kind| kind.syntax).collect()
}

/// The command to run on the node before `check`, if any, and its time limit in seconds.
pub(crate) fn command_for(check: &Check) -> Option<(Exec, u32)> {
    let (kind, keys) = find(check)?;
    (kind.command)(keys)
}

/// The state that `check` compares.
pub(crate) fn sources_for(check: &Check) -> Vec<Source> {
    let sources = find(check).and_then(|(kind, keys)| (kind.sources)(keys, &check.node));
    sources.unwrap_or_default()
}

/// Runs the probe of `check`.
pub(crate) async fn run(check: &Check, context: &ProbeContext<'_>) -> Outcome {
    let Some((kind, keys)) = find(check) else {
        return Outcome::grader_error(&check.name, "unknown probe");
    };
    match (kind.check)(keys, context).await {
        Ok(outcome) | Err(outcome) => outcome.attributed(),
    }
}
