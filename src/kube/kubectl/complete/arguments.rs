//! Completion of arguments: types, `TYPE NAME`, `TYPE/NAME`, Pods, nodes, contexts.

use super::values::{containers, entries, objects};
use crate::command::Arguments;
use crate::cx::Cx;
use cobra::completion::{Answer, Directive};

/// Resource types that lead to Pods.
const WITH_PODS: [&str; 8] = [
    "daemonsets",
    "deployments",
    "pods",
    "jobs",
    "replicasets",
    "replicationcontrollers",
    "services",
    "statefulsets",
];

/// Completions for the command's next argument, given the prefix `last`.
pub(crate) async fn for_command(cx: &Cx, arguments: &Arguments, last: &str) -> Answer {
    let words = match (arguments, cx.args()) {
        (Arguments::Files, _) | (Arguments::OneOf(_), [_, ..]) => {
            return Answer::new(Vec::new(), Directive::Default);
        }
        (Arguments::OneObject(_), [first]) if first.contains('/') => Vec::new(),
        (Arguments::Objects(types), _) | (Arguments::OneObject(types), [] | [_]) => {
            return types_and_names(cx, types, last).await;
        }
        (Arguments::Name(of), []) => objects(cx, of, last).await,
        (Arguments::Pod | Arguments::PodAndContainer, []) => return pods(cx, last).await,
        (Arguments::PodAndContainer, [pod]) => containers(cx, Some(pod), last).await,
        (Arguments::Entry(section), []) => return entries(cx, *section, last),
        (Arguments::OneOf(words), []) => words
            .iter()
            .filter(|word| word.starts_with(last))
            .map(|&word| word.to_owned())
            .collect(),
        _ => Vec::new(),
    };
    Answer::words(words, Directive::NoFiles)
}

/// `TYPE[,TYPE] NAME…` or `TYPE/NAME…`, of these types only where some are given.
async fn types_and_names(cx: &Cx, types: &[&str], last: &str) -> Answer {
    let args = cx.args();
    if let Some((first, others)) = args.split_first()
        && !first.contains('/')
    {
        let mut names = objects(cx, first, last).await;
        names.retain(|name| !others.contains(name));
        return Answer::words(names, Directive::NoFiles);
    }
    if let Some((of, start)) = last.split_once('/') {
        let mut names = slash_names(cx, of, start).await;
        names.retain(|name| !args.contains(name));
        return Answer::words(names, Directive::NoFiles);
    }
    let offered = match types.is_empty() {
        true => resource_types(cx, last).await,
        false => types
            .iter()
            .filter(|name| name.starts_with(last))
            .map(|&name| name.to_owned())
            .collect(),
    };
    match args.is_empty() {
        true => Answer::words(offered, Directive::NoFiles),
        false => {
            let slashed = offered.into_iter().map(|name| format!("{name}/"));
            Answer::words(slashed, Directive::NoSpaceNoFiles)
        }
    }
}

/// Names of a type as `TYPE/NAME`.
async fn slash_names(cx: &Cx, of: &str, start: &str) -> Vec<String> {
    let names = objects(cx, of, start).await.into_iter();
    names.map(|name| format!("{of}/{name}")).collect()
}

/// Types that can be read, by the names that `api-resources -o name` prints. Everything up to the
/// last comma is kept as a prefix.
async fn resource_types(cx: &Cx, last: &str) -> Vec<String> {
    let (before, start) = match last.rfind(',') {
        Some(comma) => last.split_at(comma + 1),
        None => ("", last),
    };
    // Without a server there is nothing to offer.
    let mut all = crate::discovery::discover(cx)
        .await
        .map(|all| all.preferred())
        .unwrap_or_default();
    all.retain(|res| res.supports("get"));
    all.sort_by(|a, b| (&a.group, &a.plural).cmp(&(&b.group, &b.plural)));
    all.iter()
        .map(|res| res.qualified())
        .filter(|name| name.starts_with(start))
        .map(|name| format!("{before}{name}"))
        .collect()
}

async fn pods(cx: &Cx, last: &str) -> Answer {
    if let Some((of, start)) = last.split_once('/') {
        return Answer::words(slash_names(cx, of, start).await, Directive::NoFiles);
    }
    let mut words = objects(cx, "pods", last).await;
    // No space after `TYPE/`, because a name follows; a Pod's name is complete.
    let directive = match words.is_empty() {
        true => Directive::NoSpaceNoFiles,
        false => Directive::NoFiles,
    };
    let others = WITH_PODS.iter().filter(|name| name.starts_with(last));
    words.extend(others.map(|name| format!("{name}/")));
    Answer::words(words, directive)
}
