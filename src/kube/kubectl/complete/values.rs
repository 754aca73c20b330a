//! Completion of flag values, and of names from the kubeconfig and the server.

use crate::cx::Cx;
use crate::error::Outcome;
use crate::files;
use crate::mapping;
use crate::source;
use cobra::completion::{Answer, Directive};
use kube_api::kubeconfig::Section;
use kube_api::object::{list, text};

/// The output formats of `get`.
const FORMATS: [&str; 14] = [
    "json",
    "yaml",
    "kyaml",
    "name",
    "go-template",
    "go-template-file",
    "template",
    "templatefile",
    "jsonpath",
    "jsonpath-as-json",
    "jsonpath-file",
    "custom-columns",
    "custom-columns-file",
    "wide",
];

/// Completions for a flag's value, given the prefix `typed`.
pub(crate) async fn for_flag(cx: &Cx, flag: &str, typed: &str) -> Answer {
    match flag {
        "namespace" => Answer::words(objects(cx, "namespaces", typed).await, Directive::NoFiles),
        "context" => entries(cx, Section::Contexts, typed),
        "cluster" => entries(cx, Section::Clusters, typed),
        "user" if cx.command.is_empty() || !cx.flags.is_own("user") => {
            entries(cx, Section::Users, typed)
        }
        "output" if cx.command == "get" => {
            let formats = FORMATS.iter().filter(|format| format.starts_with(typed));
            Answer::words(formats.map(|&format| format.into()), Directive::NoFiles)
        }
        "filename" => {
            let endings = ["json", "yaml", "yml"].map(str::to_owned);
            Answer::words(endings, Directive::FileEndings)
        }
        "container" if cx.command == "exec" => {
            let pod = cx.args().first();
            Answer::words(containers(cx, pod, typed).await, Directive::NoFiles)
        }
        _ => Answer::new(Vec::new(), Directive::Default),
    }
}

/// Names of a kubeconfig's section, sorted.
pub(crate) fn entries(cx: &Cx, section: Section, start: &str) -> Answer {
    // A kubeconfig that can't be read has none to offer.
    let names = files::load_kubeconfig(&cx.flags, true).map(|config| {
        list(&config.merged, section.list())
            .iter()
            .map(|entry| text(entry, "name").to_owned())
            .filter(|name| name.starts_with(start))
            .collect()
    });
    let mut names: Vec<String> = names.unwrap_or_default();
    names.sort_unstable();
    Answer::words(names, Directive::NoFiles)
}

/// The names of objects of the given types (`pods,svc`, `all`) in the current namespace, ignoring
/// selectors. Empty if the request fails.
pub(crate) async fn objects(cx: &Cx, types: &str, start: &str) -> Vec<String> {
    let names: Outcome<Vec<String>> = async {
        let mut names = Vec::new();
        for word in types.split(',').filter(|word| !word.is_empty()) {
            for res in mapping::by_name_or_category(cx, word).await? {
                let items = source::list_by(cx, &res, false, "", "").await?;
                names.extend(items.into_iter().map(|item| item.name));
            }
        }
        Ok(names)
    }
    .await;
    let mut names = names.unwrap_or_default();
    names.retain(|name| name.starts_with(start));
    names
}

/// Names of a Pod's containers; `None` if there is no such Pod.
pub(crate) async fn containers(cx: &Cx, pod: Option<&String>, start: &str) -> Vec<String> {
    let names: Outcome<Vec<String>> = async {
        let Some(pod) = pod else {
            return Ok(Vec::new());
        };
        let name = pod.split_once('/').map_or(pod.as_str(), |(_, name)| name);
        let res = mapping::by_name(cx, "pods").await?;
        let path = res.path(&cx.namespace()?, name);
        let pod = cx.client()?.get(&path).await?;
        let containers = ["spec.initContainers", "spec.containers"]
            .into_iter()
            .flat_map(|field| list(&pod, field));
        Ok(containers
            .map(|container| text(container, "name").to_owned())
            .collect())
    }
    .await;
    let mut names = names.unwrap_or_default();
    names.retain(|name| name.starts_with(start));
    names
}
