//! The tables of 3.5, and rows for what is new, on 3.6 and 3.7. Each side's tools talk to that
//! side's server, so the servers are compared too.

use super::rows::{BASIC_COMMANDS, FILES, MISTAKES};
use super::{add_damaged_files, completion, save_databases};
use crate::support::copy_tree;
use crate::support::etcdctl::Context;
use crate::support::versions::{compare, compare_with_server, run_table};

const OFFLINE: &str = r"
ETCDCTL_API=2 etcdctl ls
etcdctl snapshot restore s.db --data-dir x
etcdctl snapshot status s.db -w table
etcdctl defrag --data-dir x
etcdctl downgrade
etcdctl downgrade enable
etcdctl downgrade enable -h
etcdctl downgrade validate ''
etcdctl downgrade validate 3.5 3.6
etcdctl get a --min-mod-rev 3 --max-mod-rev 2
etcdctl get a --min-create-rev 3 --max-create-rev 2
etcdctl __complete get --order ''
etcdctl __complete get -w ''
etcdctl __complete completion ''
etcdctl __complete snapshot ''
etcdctl --command-timeout=400ms --endpoints 127.0.0.1:1 endpoint status -w json
etcdctl --command-timeout=400ms --endpoints 127.0.0.1:1 endpoint hashkv -w table
etcdutl hashkv
etcdutl hashkv nope.db
etcdutl defrag --data-dir nope
etcdutl migrate
etcdutl migrate --data-dir nope --target-version 3
etcdutl migrate --data-dir nope --target-version 3.4
etcdutl migrate --data-dir nope --target-version 3.6
etcdutl -h
";

#[test]
fn commands_and_errors_match_3_6_and_3_7() {
    // Without that variable's effect, the row would wait for a server.
    let mut table = MISTAKES.replace("ETCDCTL_API=4 etcdctl get a", "") + OFFLINE;
    table.extend(
        completion::CTL
            .iter()
            .map(|words| format!("etcdctl {words} -h\n")),
    );
    compare("commands", &|side| {
        let dir = tempfile::tempdir().expect("a directory");
        run_table(&table, &Context::new(dir.path()), side, &[])
    });
}

const ONLINE: &str = r#"
etcdctl txn <<< "\nput k0 0\nput k1 1\nput k2 2\nput k3 3\nput k4 4\nput k5 5\nput k6 6\nput k7 7\nput k8 8\nput k9 9\nput ka a\nput kb b\n\n\n"
etcdctl get k --prefix --stream -w json
etcdctl get k --prefix --stream --limit 11 --keys-only -w json
etcdctl get k --prefix --stream --count-only -w fields
etcdctl get nokey --stream -w json
etcdctl get k --stream --rev 1
etcdctl get k --stream --order descend
etcdctl get k --stream --min-mod-rev 1
etcdctl get '' --prefix --max-mod-rev 20
etcdctl get '' --prefix --min-create-rev 20 --keys-only
etcdctl get k1 -w fields --hex
etcdctl get k1 --auth-jwt-token x
etcdctl put k1 0123456789 --max-request-bytes 10
etcdctl member list --consistency s -w fields --hex
etcdctl downgrade validate 3.5
etcdctl downgrade validate 3.6 -w json
etcdctl downgrade enable 3.4
etcdctl downgrade enable x
etcdctl downgrade cancel
etcdctl downgrade cancel -w fields
etcdctl member add l --learner --peer-urls=http://127.0.0.1:1 -w table
etcdctl member add l --learner --peer-urls=http://127.0.0.1:2 -w table
etcdctl member add l --learner --peer-urls=http://127.0.0.1:3 -w table
"#;

#[test]
fn basic_commands_match_3_6_and_3_7() {
    compare_with_server("conversation", &[BASIC_COMMANDS, ONLINE].concat());
}

const MIGRATIONS: &str = r"
etcdutl hashkv live.db -w table
etcdutl hashkv live.db --rev 5 -w json
etcdutl hashkv live.db --rev 5000
etcdutl migrate --data-dir restored --target-version 3.5
etcdutl migrate --data-dir restored --target-version 3.7
etcdutl snapshot status restored/member/snap/db
etcdutl migrate --data-dir restored --target-version 3.6
etcdutl migrate --data-dir restored --target-version 3.9
etcdutl migrate --data-dir restored --target-version 3.5
etcdutl snapshot status restored/member/snap/db
etcdutl migrate --data-dir restored --target-version 3.9 --force
etcdutl migrate --data-dir restored --target-version 3.5
etcdutl migrate --data-dir restored --target-version 3.5 --force
";

#[test]
fn file_commands_match_3_6_and_3_7() {
    let source = testkit::archived_directory("snapshot", &save_databases);
    add_damaged_files(source.path());
    let table = FILES.replace("etcdctl", "etcdutl") + MIGRATIONS;
    compare("files", &|side| {
        let dir = tempfile::tempdir().expect("a directory");
        copy_tree(&source.path().join("."), dir.path());
        run_table(&table, &Context::new(dir.path()), side, &[])
    });
}
