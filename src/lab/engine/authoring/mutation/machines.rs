//! Mutations of files, flags and units, and of etcd's keys and members. They are made for real.

use changes::{Area, Item, Source, Stored};
use grade::quote;
use lab_format::{free::Fact, model::Task};

use super::{Edit, LabText, Mutation, Solved};

const MANIFESTS: &str = "/etc/kubernetes/manifests/";

/// How many flags are removed. Each costs a restart.
const MAX_FLAGS: usize = 3;

/// The scripts find the item's name in `$item`. Without `undo`, the change is final.
fn mutation(item: &Item, fact: Fact, change: &str, script: &str, undo: Option<&str>) -> Mutation {
    let with_item = |script: &str| format!("item={}; {script}", quote(&item.name));
    Mutation {
        target: item.reference(),
        fact,
        change: format!("{change} on {}", item.node),
        edit: Edit::Run {
            node: Some(item.node.clone()),
            script: with_item(script),
            undo: undo.map(with_item),
        },
    }
}

fn file_mutation(item: &Item, fact: Fact, change: &str, script: &str) -> Mutation {
    let script = format!(r#"cp -p "$item" /var/tmp/unmutated; {script}"#);
    let undo = r#"cp -p --remove-destination /var/tmp/unmutated "$item""#;
    mutation(item, fact, change, &script, Some(undo))
}

impl Solved<'_> {
    pub(super) fn machine_mutations(&self, tasks: &[Task]) -> Vec<Mutation> {
        let mut mutations = Vec::from_iter(
            self.after
                .items(Area::File)
                .flat_map(|(item, stored)| self.file(&item, stored, tasks)),
        );
        mutations.extend(
            self.after
                .items(Area::Unit)
                .filter_map(|(item, stored)| self.unit(&item, stored)),
        );
        mutations.extend(
            self.after
                .items(Area::File)
                .flat_map(|(item, stored)| self.flags(&item, stored))
                .take(MAX_FLAGS),
        );
        mutations.extend(self.etcd());
        mutations
    }

    /// What the solution changed, apart from answers and other results that the text names.
    fn work(&self) -> impl Iterator<Item = &Item> {
        let items = self.changes.changes.iter().map(|change| &change.item);
        items.filter(|item| {
            item.area != Area::File
                || item.name.starts_with("/etc/")
                || !self.text.states(&item.name)
        })
    }

    fn file(&self, item: &Item, stored: &Stored, tasks: &[Task]) -> Vec<Mutation> {
        let asks_for_it =
            |task: &Task| task.node == item.node && LabText(task.text.clone()).states(&item.name);
        let is_in_use = ["/etc/kubernetes/", "/var/lib/", "/usr/"]
            .iter()
            .any(|dir| item.name.starts_with(dir));
        // A link is no backup, so a database may not be one. Its checksum has no line break.
        let has_lines = matches!(stored, Stored::File(file) if file.contents.contains('\n'));
        let emptied = file_mutation(item, Fact::Contents, "is empty", r#": >"$item""#);
        match self.changes.of(item) {
            _ if is_in_use => Vec::new(),
            Some(_) if tasks.iter().any(asks_for_it) && !has_lines => vec![emptied],
            Some(_) if tasks.iter().any(asks_for_it) => vec![
                emptied,
                file_mutation(
                    item,
                    Fact::Spelling,
                    "is a link",
                    r#"mv "$item" "$item~"; ln -s "$item~" "$item""#,
                ),
            ],
            None if self.prohibitions.names_file(&item.name) => {
                vec![file_mutation(
                    item,
                    Fact::Untouched,
                    "has another line",
                    r#"echo 'another: line' >>"$item""#,
                )]
            }
            _ => Vec::new(),
        }
    }

    /// Disables a unit that the solution enabled, or that a repaired node needs after a reboot.
    fn unit(&self, item: &Item, stored: &Stored) -> Option<Mutation> {
        let is_enabled = matches!(stored, Stored::Fields(unit) if unit["enabled"] == "true");
        let is_needed = matches!(
            &*item.name,
            "containerd.service" | "kubelet.service" | "etcd.service"
        ) && self.work().any(|one| one.node == item.node);
        let matters = self.text.has(&["reboot", "at boot", "enable"])
            && (is_needed || self.changes.of(item).is_some());
        let (script, undo) = (
            r#"systemctl disable "$item""#,
            r#"systemctl enable "$item""#,
        );
        (is_enabled && matters)
            .then(|| mutation(item, Fact::Unit, "is disabled", script, Some(undo)))
    }

    /// In a manifest or a unit that the solution changed, removes each new flag whose value the text
    /// states. If the rest must stay, also removes an old one.
    fn flags(&self, item: &Item, stored: &Stored) -> Vec<Mutation> {
        let starts_server = item.name.starts_with(MANIFESTS)
            || item.name.starts_with("/etc/systemd/system/etcd.service");
        let (Stored::File(file), Some(_), true) = (stored, self.changes.of(item), starts_server)
        else {
            return Vec::new();
        };
        let files = self
            .before
            .entries(&Source::new(Area::File, &item.node))
            .ok();
        let old = files.and_then(|all| all.get(&item.name));
        // kubeadm has chosen the flags of a new manifest.
        if old.is_none() && item.name.starts_with(MANIFESTS) {
            return Vec::new();
        }
        let is_old = |flag: &str| matches!(old, Some(Stored::File(old)) if old.contents.split_whitespace().any(|word| word == flag));
        let flags = || {
            file.contents
                .split_whitespace()
                .filter(|word| word.starts_with("--"))
        };
        let is_stated = |flag: &&str| {
            flag.split_once('=')
                .is_some_and(|(_, value)| self.text.states(value))
        };
        let kept = flags().rfind(|flag| {
            !self.text.keeping_rest().0.is_empty() && is_old(flag) && !flag.contains('/')
        });
        let remove = |flag: &str| {
            let script = format!("flag={}\n{}", quote(flag), include_str!("remove-flag.sh"));
            mutation(item, Fact::Flag, &format!("lacks {flag}"), &script, None)
        };
        flags()
            .filter(is_stated)
            .filter(|flag| !is_old(flag))
            .chain(kept)
            .map(remove)
            .collect()
    }

    /// Overwrites a key that the solution wrote and one that it didn't, and removes a member.
    /// A lab in which the learner only looks gets none of these.
    fn etcd(&self) -> Vec<Mutation> {
        let members = Vec::from_iter(self.after.items(Area::Member).map(|(item, _)| item));
        let is_node = |member: &&Item| {
            self.after
                .0
                .iter()
                .any(|one| one.source.node == member.name)
        };
        let Some(first) = members
            .iter()
            .find(is_node)
            .filter(|_| self.work().count() > 0)
        else {
            return Vec::new();
        };
        let through_first = |item: &Item| Item {
            node: first.name.clone(),
            ..item.clone()
        };
        let mut mutations = Vec::new();
        let is_data =
            |item: &Item| !item.name.starts_with("/registry/") && item.name != "compact_rev_key";
        for is_written in [true, false] {
            let mut keys = self
                .after
                .items(Area::Key)
                .map(|(item, _)| item)
                .filter(is_data);
            if let Some(key) = keys.find(|key| self.changes.of(key).is_some() == is_written) {
                let script = r#"etcdctl get "$item" --print-value-only | head -c -1 >/var/tmp/unmutated; etcdctl put "$item" other"#;
                let undo = r#"etcdctl put "$item" </var/tmp/unmutated"#;
                mutations.push(mutation(
                    &through_first(&key),
                    Fact::Key,
                    "is overwritten",
                    script,
                    Some(undo),
                ));
            }
        }
        if let Some(last) = members.last().filter(|last| *last != first) {
            // etcd refuses until its members have been connected for five seconds.
            let script = r#"id=$(etcdctl member list | awk -F ', ' -v name="$item" '$3 == name || $1 == name { print $1 }')
                until etcdctl member remove "$id"; do [ $SECONDS -lt 60 ]; sleep 1; done"#;
            mutations.push(mutation(
                &through_first(last),
                Fact::Member,
                "is removed",
                script,
                None,
            ));
        }
        mutations
    }
}
