//! Builds the built-in images from `recipes/`. `base.toml` describes the format.

use std::io;
use std::sync::LazyLock;

use serde_json::{Map, json};
use tar::EntryType;
use toml::{Table, Value};

use crate::catalog;
use crate::oci::{self, Digest};
use crate::reference::Reference;

/// An empty file in every built-in image, on which the runtime mounts kubedrill.
pub const PROGRAM: &str = "/usr/local/lib/kubedrill/kubedrill";

/// The file that lists the host's programs that an image may use, if not all. The sandbox reads it.
const COMMANDS: &str = "/usr/local/share/kubedrill/commands";

/// The time of all built-in images and their files. It is fixed so that all nodes get the same IDs.
const CREATED: (&str, u64) = ("2026-01-01T00:00:00Z", 1_767_225_600);

pub(crate) static RECIPES: LazyLock<Table> = LazyLock::new(|| {
    let text = concat!(
        include_str!("recipes/base.toml"),
        include_str!("recipes/cni.toml"),
        include_str!("recipes/databases.toml"),
        include_str!("recipes/web.toml"),
    );
    text.parse().expect("the recipes are valid TOML")
});

/// The repositories of each built-in image, and what it can't do.
pub fn recipes() -> Vec<(Vec<&'static str>, Option<&'static str>)> {
    let all = RECIPES
        .values()
        .map(|part| (strings(part, "names"), string(part, "limitation")));
    all.filter(|(names, _)| !names.is_empty()).collect()
}

fn string<'a>(part: &'a Value, key: &str) -> Option<&'a str> {
    part.get(key)?.as_str()
}

fn strings<'a>(part: &'a Value, key: &str) -> Vec<&'a str> {
    let items = part.get(key).and_then(Value::as_array);
    items
        .into_iter()
        .flatten()
        .filter_map(Value::as_str)
        .collect()
}

/// The full version that a tag stands for.
fn version(tag: &str, known: &[&str]) -> String {
    let wanted = tag
        .trim_start_matches('v')
        .split('-')
        .next()
        .unwrap_or_default();
    let matches = |line: &&&str| {
        line.split(' ')
            .any(|word| format!("{word}.").starts_with(&format!("{wanted}.")))
    };
    let is_number = wanted.starts_with(|c: char| c.is_ascii_digit());
    let line = known
        .iter()
        .find(matches)
        .or(known.first().filter(|_| !is_number));
    line.and_then(|line| line.split(' ').next())
        .unwrap_or(wanted)
        .into()
}

/// The recipe for an image, whatever its tag.
pub(crate) fn for_repository(reference: &Reference) -> Option<&'static Value> {
    let latest = reference.repository() + ":latest";
    RECIPES.values().find(|part| {
        strings(part, "names")
            .iter()
            .any(|name| crate::reference::full_name(name) == latest)
    })
}

/// A recipe applied to one tag.
pub(crate) struct Recipe {
    image: String,
    version: String,
    /// The recipe and its ancestors, base first.
    parts: Vec<&'static Value>,
    /// Whether the tag has replaced its base, as in `nginx:alpine`.
    is_variant: bool,
}

impl Recipe {
    /// `None` if there is no recipe or no such tag. A digest names exact contents, so it has none.
    pub(crate) fn find(reference: &Reference) -> Option<Self> {
        let reference = &reference.original();
        let image = reference.to_string();
        if reference.digest.is_some() || !catalog::exists(&image) {
            return None;
        }
        let own = for_repository(reference)?;
        let (mut parts, mut is_variant) = (vec![own], false);
        while let Some(base) = string(parts[0], "from") {
            let is_alpine = base == "debian" && reference.tag.contains("alpine");
            is_variant |= is_alpine;
            parts.insert(0, &RECIPES[if is_alpine { "alpine" } else { base }]);
        }
        Some(Self {
            image,
            version: version(&reference.tag, &strings(own, "versions")),
            parts,
            is_variant,
        })
    }

    fn expand(&self, part: &Value, text: &str) -> String {
        let version = match part.get("versions") {
            Some(_) if !std::ptr::eq(part, self.own_part()) => {
                &version("latest", &strings(part, "versions"))
            }
            _ => &self.version,
        };
        text.replace("@VERSION@", version)
            .replace("@NAME@", self.name())
    }

    fn name(&self) -> &str {
        kube_api::image::repository(&self.image)
    }

    fn own_part(&self) -> &'static Value {
        self.parts[self.parts.len() - 1]
    }

    fn list(&self, part: &Value, key: &str) -> Vec<String> {
        strings(part, key)
            .iter()
            .map(|item| self.expand(part, item))
            .collect()
    }

    fn inherited(&self, key: &str) -> Vec<String> {
        self.parts
            .iter()
            .flat_map(|part| self.list(part, key))
            .collect()
    }

    fn env(&self) -> Vec<String> {
        let mut env: Vec<String> = Vec::new();
        for variable in self.inherited("env") {
            env.retain(|old| old.split('=').next() != variable.split('=').next());
            env.push(variable);
        }
        if let Some(minor) = catalog::etcd_version(&self.image) {
            env.push(format!("{}={}", etcd_version::VARIABLE, minor.name()));
        }
        if let Some(version) = catalog::kubernetes_version(&self.image) {
            env.push(format!("{}={version}", kube_api::version::VARIABLE));
        }
        env
    }

    /// The host's programs that the image has, separated by spaces; `None` if it has all.
    fn commands(&self) -> Option<String> {
        let lists = self
            .parts
            .iter()
            .filter_map(|part| string(part, "commands"));
        let listed = Vec::from_iter(lists.flat_map(str::split_whitespace)).join(" ");
        (!listed.is_empty() && !self.is_variant)
            .then(|| format!("{listed} {}\n", self.inherited("from_host").join(" ")))
    }

    /// The image's OCI configuration.
    pub(crate) fn spec(&self, layer: &Digest) -> String {
        let own = self.own_part();
        let set = |key| -> Map<_, _> {
            self.inherited(key)
                .into_iter()
                .map(|item| (item, json!({})))
                .collect()
        };
        let limitation = string(own, "limitation").map(|text| {
            format!(
                "{} is kubedrill's built-in version of the image. {text}",
                self.name()
            )
        });
        let config = json!({
            "Entrypoint": self.list(own, "entrypoint"),
            "Cmd": self.list(own, "cmd"),
            "Env": self.env(),
            "ExposedPorts": set("ports"),
            "Volumes": set("volumes"),
            "User": string(own, "user"),
            "WorkingDir": string(own, "working_dir"),
            "StopSignal": string(own, "stop_signal"),
            "Labels": {
                oci::RECIPE_LABEL: limitation.unwrap_or_default(),
                "org.opencontainers.image.version": self.version,
            },
        });
        json!({
            "architecture": go::ARCH,
            "os": "linux",
            "created": CREATED.0,
            "config": config,
            "rootfs": {"type": "layers", "diff_ids": [layer.to_string()]},
        })
        .to_string()
    }

    /// The image's only layer, uncompressed.
    pub(crate) fn layer(&self) -> io::Result<Vec<u8>> {
        let mut layer = Layer(tar::Builder::new(Vec::new()));
        layer.file(PROGRAM, "")?;
        for (key, path) in [("users", "/etc/passwd"), ("groups", "/etc/group")] {
            layer.file(path, &(self.inherited(key).join("\n") + "\n"))?;
        }
        if let Some(commands) = self.commands() {
            layer.file(COMMANDS, &commands)?;
            // Scripts name them as `/bin/wget`, too.
            for name in self.inherited("busybox") {
                layer.link(&format!("/usr/bin/{name}"), &format!("../local/bin/{name}"))?;
            }
        }
        for line in self.inherited("directories") {
            let mut words = line.split(' ');
            let path = words.next().unwrap_or_default();
            let mut number = |default, radix| {
                u32::from_str_radix(words.next().unwrap_or(default), radix)
                    .map_err(io::Error::other)
            };
            layer.add(
                EntryType::Directory,
                path,
                (number("755", 8)?, number("0", 10)?),
                "",
            )?;
        }
        for part in &self.parts {
            self.add_files(part, &mut layer)?;
        }
        layer.0.into_inner()
    }

    fn add_files(&self, part: &Value, layer: &mut Layer) -> io::Result<()> {
        for path in self.list(part, "programs") {
            layer.link(&path, PROGRAM)?;
        }
        for path in strings(part, "busybox") {
            layer.file(path, &format!("#!{PROGRAM} busybox\n"))?;
        }
        for name in strings(part, "installers") {
            let script = include_str!("recipes/install.sh").replace("@PROGRAM@", PROGRAM);
            layer.file(name, &self.expand(part, &script))?;
        }
        let refuse = |name: &str, why: &str| {
            format!(
                "echo \"{name}: not available in kubedrill's built-in {} image{why}\" >&2\nexit 127\n",
                self.name()
            )
        };
        for name in strings(part, "unavailable") {
            layer.file(name, &format!("#!/bin/sh\n{}", refuse(name, "")))?;
        }
        for name in strings(part, "from_host") {
            let search = format!(
                "for d in /usr/bin /usr/sbin; do [ -x $d/{name} ] && exec $d/{name} \"$@\"; done"
            );
            let refusal = refuse(name, " until you install it on the host");
            layer.file(name, &format!("#!/bin/sh\n{search}\n{refusal}"))?;
        }
        let table = |key| {
            part.get(key)
                .and_then(Value::as_table)
                .into_iter()
                .flatten()
        };
        for (path, text) in table("files") {
            layer.file(path, &self.expand(part, text.as_str().unwrap_or_default()))?;
        }
        table("links")
            .try_for_each(|(path, target)| layer.link(path, target.as_str().unwrap_or_default()))
    }
}

struct Layer(tar::Builder<Vec<u8>>);

impl Layer {
    fn file(&mut self, path: &str, text: &str) -> io::Result<()> {
        let mode = if text.starts_with("#!") { 0o755 } else { 0o644 };
        self.add(EntryType::Regular, path, (mode, 0), text)
    }

    fn link(&mut self, path: &str, target: &str) -> io::Result<()> {
        self.add(EntryType::Symlink, path, (0o777, 0), target)
    }

    fn add(
        &mut self,
        kind: EntryType,
        path: &str,
        (mode, owner): (u32, u32),
        mut text: &str,
    ) -> io::Result<()> {
        let path = path
            .strip_prefix('/')
            .map_or(format!("usr/local/bin/{path}"), String::from);
        let mut header = tar::Header::new_gnu();
        if kind.is_symlink() {
            header.set_link_name(std::mem::take(&mut text))?;
        }
        header.set_entry_type(kind);
        header.set_mode(mode);
        header.set_uid(owner.into());
        header.set_gid(owner.into());
        header.set_mtime(CREATED.1);
        header.set_size(text.len() as u64);
        self.0.append_data(&mut header, path, text.as_bytes())
    }
}
