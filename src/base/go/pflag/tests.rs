use super::*;

const OWN: &[Flag] = &[
    Flag::new("output", Kind::Text, "", "").short('o'),
    Flag::new("watch", Kind::Bool, "", "").short('w'),
    Flag::new("replicas", Kind::Int, "1", ""),
    Flag::new("dry-run", Kind::Text, "none", "").implied("unchanged"),
    Flag::new("file", Kind::List, "x,y", ""),
    Flag::new("user", Kind::Array, "", ""),
    Flag::new("timeout", Kind::Duration, "", ""),
];
const INHERITED: &[Flag] = &[
    Flag::new("user", Kind::Text, "", ""),
    Flag::new("v", Kind::Level, "", "").short('v'),
];

fn parse(line: &str) -> Result<FlagSet, String> {
    let mut flags = FlagSet::new(OWN, INHERITED);
    flags.parse(&line.split_whitespace().collect::<Vec<_>>())?;
    Ok(flags)
}

#[test]
fn values_are_parsed_in_every_form() {
    for (line, name, value) in [
        ("-wojson", "output", "json"),
        ("-o=json", "output", "json"),
        ("-o=", "output", "="),
        ("-o a --output -w", "output", "-w"),
        ("--watch=1", "watch", "true"),
        ("-w false", "watch", "true"),
        ("-w -w=F", "watch", "false"),
        ("--replicas=0x10", "replicas", "16"),
        ("", "dry-run", "none"),
        ("--dry-run client", "dry-run", "unchanged"),
        ("", "file", "[x,y]"),
        ("--file a,b --file=c", "file", "[a,b,c]"),
        ("--timeout 90s", "timeout", "1m30s"),
        ("-v=2", "v", "2"),
    ] {
        assert_eq!(parse(line).unwrap().shown(name).unwrap(), value, "{line}");
    }
}

#[test]
fn only_lists_are_split_at_commas() {
    let flags = parse(r#"--user a,b --user c --file "a,b",c"#).unwrap();
    assert_eq!(flags.list("user"), ["a,b", "c"]);
    assert_eq!(flags.list("file"), ["a,b", "c"]);
}

#[test]
fn two_dashes_end_the_flags() {
    let flags = parse("a -w - -- -c --").unwrap();
    assert_eq!(flags.text_args(), ["a", "-", "-c", "--"]);
    assert_eq!(flags.dash, Some(2));
}

#[test]
fn errors_match_pflag() {
    for (line, message) in [
        ("--dry_run", "unknown flag: --dry_run"),
        ("---x", "bad flag syntax: ---x"),
        ("-wxy", "unknown shorthand flag: 'x' in -xy"),
        ("--output", "flag needs an argument: --output"),
        ("-wo", "flag needs an argument: 'o' in -o"),
        (
            "-v=0x1",
            r#"invalid argument "0x1" for "-v, --v" flag: strconv.ParseInt: parsing "0x1": invalid syntax"#,
        ),
        (
            r#"--file=a"b"#,
            r#"invalid argument "a\"b" for "--file" flag: parse error on line 1, column 2: bare " in non-quoted-field"#,
        ),
        (
            r#"--file="a"b"#,
            r#"invalid argument "\"a\"b" for "--file" flag: parse error on line 1, column 3: extraneous or missing " in quoted-field"#,
        ),
    ] {
        assert_eq!(parse(line).unwrap_err(), message);
    }
}
