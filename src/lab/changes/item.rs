//! The names of the things that can change, and the patterns with which labs select them.

use std::{fmt, sync::LazyLock};

use kube_api::resources::{Registry, Resource};
use posix::glob;
use serde::{Deserialize, Serialize};

use crate::value::clean_path;

/// A kind of state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Area {
    /// etcd's keys, including those of Kubernetes objects.
    Key,
    /// etcd's members, with the fields `peer_urls` and `learner`.
    Member,
    /// Files, by their absolute paths.
    File,
    /// systemd's units, with the fields `enabled` and `active`.
    Unit,
    /// Installed packages, with the fields `version` and `held`.
    Package,
    /// Settings such as `net.ipv4.ip_forward`, and `module.NAME` and `swap.PATH`.
    Kernel,
}

impl Area {
    /// Every area.
    pub const ALL: [Self; 6] = [
        Self::Key,
        Self::Member,
        Self::File,
        Self::Unit,
        Self::Package,
        Self::Kernel,
    ];
}

impl fmt::Display for Area {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(to)
    }
}

/// A part of a lab's state that is read at once.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Source {
    /// What it consists of.
    pub area: Area,
    /// Empty for etcd's keys and members.
    pub node: String,
    /// For files: the file or directory to read, without a trailing slash. Empty for all.
    pub root: String,
}

impl Source {
    /// All of an area. `node` is ignored for etcd's keys and members.
    pub fn new(area: Area, node: &str) -> Self {
        let node = if matches!(area, Area::Key | Area::Member) {
            ""
        } else {
            node
        };
        Self {
            area,
            node: node.into(),
            root: String::new(),
        }
    }

    /// etcd's keys, which include the Kubernetes objects.
    pub fn keyspace() -> Self {
        Self::new(Area::Key, "")
    }

    /// The item with this name.
    pub fn item(&self, name: &str) -> Item {
        Item {
            area: self.area,
            node: self.node.clone(),
            name: name.into(),
        }
    }
}

/// One thing that can change.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Item {
    /// What kind of thing it is.
    pub area: Area,
    /// Empty for etcd's keys and members.
    pub node: String,
    /// Its key, path or name. Empty for the whole area.
    pub name: String,
}

/// The Kubernetes object that a key stores.
#[derive(Debug)]
pub struct ObjectName<'a> {
    /// The plural with its group, such as `deployments.apps`.
    pub resource: String,
    /// `None` for a custom kind.
    pub builtin: Option<&'static Resource>,
    /// Empty if its kind has none.
    pub namespace: &'a str,
    /// Its name.
    pub name: &'a str,
}

static KEY_PREFIXES: LazyLock<Vec<(String, &Resource)>> = LazyLock::new(|| {
    let stored = Registry::builtin().iter().filter(|one| one.is_stored());
    stored.map(|one| (one.key_prefix(""), &**one)).collect()
});

impl Item {
    /// `None` unless it is the key of an object.
    pub fn object(&self) -> Option<ObjectName<'_>> {
        let below = self
            .name
            .strip_prefix("/registry/")
            .filter(|_| self.area == Area::Key)?;
        let builtin = KEY_PREFIXES.iter().find_map(|(prefix, resource)| {
            let rest = self.name.strip_prefix(prefix)?;
            Some((resource.qualified(), Some(*resource), rest))
        });
        let (resource, builtin, rest) = builtin.or_else(|| {
            let (group, rest) = below
                .split_once('/')
                .filter(|(group, _)| group.contains('.'))?;
            let (plural, rest) = rest.split_once('/')?;
            Some((format!("{plural}.{group}"), None, rest))
        })?;
        let (namespace, name) = rest.split_once('/').unwrap_or(("", rest));
        Some(ObjectName {
            resource,
            builtin,
            namespace,
            name,
        })
    }

    /// How a lab names it: `deployment/web`, `/etc/hosts` or `unit:etcd.service`.
    pub fn reference(&self) -> String {
        match (self.object(), self.area) {
            (Some(object), _) => {
                let kind = object
                    .builtin
                    .map_or(object.resource, |one| one.kind.to_lowercase());
                format!("{kind}/{}", object.name)
            }
            (None, Area::File) => self.name.clone(),
            (None, area) => format!("{area}:{}", self.name),
        }
    }
}

impl fmt::Display for Item {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { area, node, name } = self;
        let noun = match area {
            Area::Kernel => "kernel setting".into(),
            other => other.to_string(),
        };
        let owner = if node.is_empty() { "etcd" } else { node };
        match self.object().map(|object| object.namespace) {
            Some("") => to.write_str(&self.reference()),
            Some(namespace) => write!(to, "{} in namespace {namespace}", self.reference()),
            None if name.is_empty() => write!(to, "the {noun}s of {owner}"),
            None if *area == Area::File => write!(to, "{node}:{name}"),
            None => write!(to, "the {noun} {name} of {owner}"),
        }
    }
}

/// Selects items as [`Item::reference`] names them, with shell wildcards.
#[derive(Debug)]
pub struct Pattern {
    /// What must be read to find the items.
    pub source: Source,
    /// For objects: the resource or `*`, and the namespace.
    scope: Option<(String, String)>,
    name: String,
}

impl Pattern {
    /// `None` if `text` has none of the forms. An unknown kind counts as a custom one. The kind `*`
    /// stands for all kinds in `namespace`, and an empty `namespace` for the whole cluster.
    pub fn parse(text: &str, namespace: &str, node: &str) -> Option<Self> {
        let prefixed = |area| Some((area, text.strip_prefix(&format!("{area}:"))?));
        let (mut source, mut scope) = (Source::keyspace(), None);
        let name = if text.starts_with('/') {
            let path = clean_path(text).trim_end_matches('/').to_owned();
            let fixed = path.split('/').take_while(|part| !glob::is_pattern(part));
            source = Source {
                root: Vec::from_iter(fixed).join("/"),
                ..Source::new(Area::File, node)
            };
            path
        } else if let Some((area, name)) = Area::ALL.into_iter().find_map(prefixed) {
            source = Source::new(area, node);
            name.into()
        } else {
            let (kind, name) = text.split_once('/')?;
            let resource = Registry::builtin()
                .by_name(kind)
                .map_or(kind.into(), |one| one.qualified());
            scope = Some((resource, namespace.into()));
            name.into()
        };
        Some(Self {
            source,
            scope,
            name,
        })
    }

    /// Whether it selects objects of one kind.
    pub fn names_kind(&self) -> bool {
        self.scope
            .as_ref()
            .is_some_and(|(resource, _)| resource != "*")
    }

    /// Whether it selects `item`. A directory includes everything below it.
    pub fn matches(&self, item: &Item) -> bool {
        let Some((resource, namespace)) = &self.scope else {
            let is_below = || {
                item.area == Area::File && glob::matches(&format!("{}/*", self.name), &item.name)
            };
            return item.area == self.source.area
                && (glob::matches(&self.name, &item.name) || is_below());
        };
        item.object().is_some_and(|object| {
            let is_in_scope = namespace.is_empty()
                || glob::matches(namespace, object.namespace)
                || (object.namespace.is_empty() && self.names_kind());
            is_in_scope
                && glob::matches(resource, &object.resource)
                && glob::matches(&self.name, object.name)
        })
    }
}
