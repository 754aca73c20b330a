//! `etcdctl`'s commands for locks, elections, load tests and mirrors, and `etcdutl backup`. Their
//! flags are in the tables in `etcd/ctl/command/`.

pub(crate) mod backup;
mod check;
mod concurrency;
mod elect;
mod lock;
mod make_mirror;

/// What [`etcd_ctl::run_etcdctl`] and [`etcd_ctl::run_etcdutl`] need to run these commands.
pub const HANDLERS: &etcd_ctl::flags::Handlers = &[
    ("etcdctl check datascale", check::datascale::run),
    ("etcdctl check perf", check::perf),
    ("etcdctl elect", elect::run),
    ("etcdctl lock", lock::run),
    ("etcdctl make-mirror", make_mirror::run),
    ("etcdutl backup", backup::run),
];

#[cfg(test)]
mod tests {
    use etcd_ctl::flags::{Command, find_handler};
    use etcd_version::Minor;

    #[test]
    fn every_command_of_every_release_has_a_handler() {
        fn walk(path: &[&Command]) {
            let children = &path[path.len() - 1].children;
            let handler = find_handler(path, &[etcd_ctl::HANDLERS, super::HANDLERS].concat());
            assert!(
                handler.is_some() || !children.is_empty(),
                "{}",
                cobra::command_path(path)
            );
            for child in children {
                walk(&[path, &[child]].concat());
            }
        }
        for table in [
            include_str!("../../ctl/command/etcdctl.txt"),
            include_str!("../../ctl/command/etcdutl.txt"),
        ] {
            for minor in Minor::ALL {
                walk(&[&Command::parse(table, minor)]);
            }
        }
    }
}
