use super::*;
use crate::command::tables::ETCDCTL;

fn words(line: &str) -> Vec<Vec<u8>> {
    line.split_whitespace()
        .map(|w| w.as_bytes().to_vec())
        .collect()
}

fn read(line: &str) -> Result<(String, FlagSet), String> {
    let mut found = cobra::find(&ETCDCTL.root, &words(line));
    found.unknown_command().map_or(Ok(()), Err)?;
    found.flags.parse(&found.rest)?;
    Ok((command_path(&found.path), found.flags))
}

#[test]
fn flags_may_appear_anywhere() {
    for line in [
        "--endpoints a:1,b:2 -w json get key --prefix",
        "get --prefix key --endpoints=a:1 --endpoints=b:2 -wjson",
        "get key -w=json --prefix=true --endpoints a:1,b:2",
    ] {
        let (command, parsed) = read(line).unwrap();
        assert_eq!(command, "etcdctl get", "{line}");
        assert_eq!(parsed.args, words("key"), "{line}");
        assert_eq!(parsed.list("endpoints"), ["a:1", "b:2"], "{line}");
        assert_eq!(parsed.text("write-out"), "json", "{line}");
        assert!(parsed.boolean("prefix"), "{line}");
    }
}

#[test]
fn a_word_may_be_cut() {
    assert_eq!(read("en he").unwrap().0, "etcdctl endpoint health");
    assert_eq!(read("ge a").unwrap().0, "etcdctl get");
}

#[test]
fn two_dashes_end_the_flags() {
    let (_, parsed) = read("put -- -k --v").unwrap();
    assert_eq!(parsed.args, words("-k --v"));
}

#[test]
fn errors_match_upstream() {
    let said = |line: &str| read(line).unwrap_err();
    assert_eq!(said("get --nope"), "unknown flag: --nope");
    assert_eq!(said("get -x"), "unknown shorthand flag: 'x' in -x");
    assert_eq!(said("get --limit"), "flag needs an argument: --limit");
    assert_eq!(said("get -w"), "flag needs an argument: 'w' in -w");
    assert_eq!(said("get ---x"), "bad flag syntax: ---x");
    assert_eq!(
        said("get --limit=abc"),
        "invalid argument \"abc\" for \"--limit\" flag: strconv.ParseInt: parsing \"abc\": invalid syntax"
    );
    assert_eq!(
        said("nope"),
        "unknown command \"nope\" for \"etcdctl\"\n\nDid you mean this?\n\trole\n"
    );
}

#[test]
fn names_are_unique_and_defaults_are_valid() {
    fn walk(path: &mut Vec<&Command>) {
        let mut flags = path[path.len() - 1].local_flags();
        flags.extend(path.iter().flat_map(|command| command.persistent_flags()));
        flags.push(go::pflag::HELP);
        for flag in &flags {
            assert!(
                flag.kind.parse(flag.default.as_bytes()).is_ok(),
                "{}",
                flag.name
            );
        }
        let mut names: Vec<_> = flags.iter().map(|flag| flag.name).collect();
        names.sort_unstable();
        let count = names.len();
        names.dedup();
        assert_eq!(names.len(), count, "{:?}", path.last().map(|c| c.name));
        for child in &path[path.len() - 1].children {
            path.push(child);
            walk(path);
            path.pop();
        }
    }
    for table in [
        include_str!("../command/etcdctl.txt"),
        include_str!("../command/etcdutl.txt"),
    ] {
        for minor in etcd_version::Minor::ALL {
            walk(&mut vec![&Command::parse(table, minor)]);
        }
    }
}
