//! The flags of Kubernetes' servers: the control plane and the kubelet.
//!
//! Each program knows all flags of the real one, so that none in a real manifest is reported as
//! unknown. Flags that only tune are accepted with a warning; flags that would enable a missing
//! feature are refused. Source: the programs' `--help` and option packages.

pub mod gates;
mod usage;

use go::pflag::{self, Flag, FlagSet};

use crate::version::Release;

/// The flags that all of these programs have, besides `--help`.
const COMMON: &[Flag] = &[
    Flag::new("v", pflag::Kind::Level, "0", "").short('v'),
    Flag::new("version", pflag::Kind::Bool, "false", ""),
];

/// The type of a flag, or why it has no effect.
#[derive(Debug, Clone, Copy)]
pub enum Kind {
    /// A string, or a comma-separated list.
    Value,
    /// A boolean.
    Switch,
    /// An integer.
    Int,
    /// A duration such as `1h30m`.
    Duration,
    /// Takes a value, and is ignored for this reason.
    Accepted(&'static str),
    /// A boolean that is ignored for this reason.
    AcceptedSwitch(&'static str),
    /// Refused for this reason.
    Refused(&'static str),
}

/// A program's flags.
#[derive(Debug, Clone, Copy)]
pub struct Table {
    /// The flags that the program implements or explains.
    pub own: &'static [(&'static str, Kind)],
    /// The real program's other flags, one per line: `NAME TYPE accept|refuse [EXCEPTION]`.
    /// The value `EXCEPTION` gets the opposite treatment. `NAME@1.36` exists only in that release.
    /// For a flag that is also in `own`, only the type counts.
    pub other_flags: &'static str,
}

impl Table {
    /// The name, type and rule (such as `refuse false`) of each line of `beyond` for a release.
    fn lines(&self, release: &Release) -> Vec<[&'static str; 3]> {
        let release = release.to_string();
        let lines = self.other_flags.lines().filter_map(|line| {
            let (name, rest) = line.split_once(' ')?;
            let (kind, rule) = rest.split_once(' ')?;
            match name.split_once('@') {
                Some((name, only)) => (only == release).then_some([name, kind, rule]),
                None => Some([name, kind, rule]),
            }
        });
        lines.collect()
    }

    /// Parses a command line, given without the program's name.
    ///
    /// # Errors
    /// pflag's message, or why a flag is not supported.
    pub fn parse(&self, release: &Release, words: &[String]) -> Result<Flags, String> {
        let own = self.own.iter().map(|&(name, kind)| {
            let flag = |kind| Flag::new(name, kind, "", "");
            match kind {
                Kind::Value | Kind::Accepted(_) => flag(pflag::Kind::Text),
                Kind::Switch | Kind::AcceptedSwitch(_) => flag(pflag::Kind::Bool),
                Kind::Int => flag(pflag::Kind::Int),
                Kind::Duration => flag(pflag::Kind::Duration),
                Kind::Refused(_) => flag(pflag::Kind::Text).implied(""),
            }
        });
        let lines = self.lines(release);
        let others = lines.iter().map(|[name, kind, _]| match *kind {
            "bool" => Flag::new(name, pflag::Kind::Bool, "", ""),
            _ => Flag::new(name, pflag::Kind::Text, "", ""),
        });
        let mut set = FlagSet::new(&Vec::from_iter(own.chain(others)), COMMON).allow_underscores();
        set.parse(words)?;
        for (name, value) in set.uses() {
            let [_, kind, rule] = lines
                .iter()
                .find(|line| line[0] == *name)
                .unwrap_or(&[""; 3]);
            check_type(kind, value).map_err(|why| {
                format!(
                    "invalid argument {} for \"--{name}\" flag: {why}",
                    go::quote(value)
                )
            })?;
            let is_exception = rule.split(' ').nth(1) == Some(&set.shown(name).unwrap_or_default());
            let reason = match self.own.iter().find(|flag| flag.0 == *name) {
                Some((_, Kind::Refused(reason))) => reason,
                None if rule.starts_with("refuse") != is_exception => {
                    "kubedrill does not implement this feature"
                }
                _ => continue,
            };
            return Err(format!("flag --{name} is not supported: {reason}"));
        }
        Ok(Flags(set))
    }

    /// A log line for each flag that is set but has no effect: those that `own` marks as accepted,
    /// and the accepted ones that it lacks.
    pub fn warnings(&self, release: &Release, program: &'static str, flags: &Flags) -> Vec<String> {
        let lines = self.lines(release);
        let is_ignored = |name: &&str| match self.own.iter().find(|flag| flag.0 == *name) {
            Some((_, kind)) => matches!(kind, Kind::Accepted(_) | Kind::AcceptedSwitch(_)),
            None if *name == "v" => flags.number("v", 0) > 0,
            None => (lines.iter()).any(|line| line[0] == *name && line[2] == "accept"),
        };
        let used = flags.0.uses().iter().map(|(name, _)| *name);
        used.filter(is_ignored)
            .filter_map(|name| crate::ignored::flag_warning(program, name))
            .collect()
    }
}

fn check_type(kind: &str, value: &str) -> Result<(), String> {
    let integer = |bits| {
        go::strconv::parse_int(value.as_bytes(), 0, bits)
            .map(drop)
            .map_err(|e| e.to_string())
    };
    match kind {
        "int" => integer(64),
        "int32" => integer(32),
        "portRange" if !value.is_empty() => (value.splitn(2, ['-', '+']))
            .try_for_each(|port| go::strconv::atoi(port).map(drop))
            .map_err(|e| e.to_string()),
        "duration" => go::parse_duration(value).map(drop),
        "ip" if !value.is_empty() && value.trim().parse::<core::net::IpAddr>().is_err() => {
            Err(format!("failed to parse IP: {}", go::quote(value)))
        }
        _ => Ok(()),
    }
}

/// A parsed command line. All values have been checked against their flag's [`Kind`].
#[derive(Debug, Clone, Default)]
pub struct Flags(FlagSet);

impl Flags {
    /// The positional arguments.
    pub fn args(&self) -> Vec<String> {
        self.0.text_args()
    }

    /// The last value of a flag, even if it is empty; `None` if the flag is not set.
    pub fn given(&self, name: &str) -> Option<&str> {
        self.0.changed(name).then(|| self.0.text(name))
    }

    /// The last value of a flag; `None` if it is not set or empty.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.given(name).filter(|value| !value.is_empty())
    }

    /// All non-empty values of a flag, split at commas.
    pub fn all(&self, name: &str) -> Vec<String> {
        self.0
            .uses()
            .iter()
            .filter(|(used, _)| *used == name)
            .flat_map(|(_, value)| value.split(','))
            .filter(|value| !value.is_empty())
            .map(str::to_owned)
            .collect()
    }

    /// The value of a [`Kind::Switch`], or `default` if it is not set.
    pub fn switch(&self, name: &str, default: bool) -> bool {
        self.given(name).map_or(default, |_| self.0.boolean(name))
    }

    /// The value of a [`Kind::Int`], or `default` if it is not set.
    pub fn number(&self, name: &str, default: i64) -> i64 {
        self.given(name).map_or(default, |_| self.0.int(name))
    }

    /// The value of a [`Kind::Duration`], or the default if it is not set; 0 if it is negative.
    pub fn duration_ms(&self, name: &str, default_ms: u64) -> u64 {
        self.given(name).map_or(default_ms, |_| {
            u64::try_from(self.0.duration(name) / 1_000_000).unwrap_or(0)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TABLE: Table = Table {
        own: &[
            ("name", Kind::Value),
            ("on", Kind::Switch),
            ("event-ttl", Kind::Duration),
            ("profiling", Kind::AcceptedSwitch("")),
            ("cloud", Kind::Refused("there is no cloud")),
        ],
        other_flags: "qps value accept\nlogs bool refuse false\nlock value accept none\n",
    };

    fn parse(line: &str) -> Result<Flags, String> {
        TABLE.parse(
            &crate::version::RELEASES[0],
            &line.split(' ').map(str::to_owned).collect::<Vec<_>>(),
        )
    }

    #[test]
    fn values_are_parsed_like_pflag() {
        let flags =
            parse("-v=2 --name=a,b --profiling --on=1 --name c --event_ttl 1h1.5s").unwrap();
        assert_eq!(flags.get("name"), Some("c"));
        assert_eq!(flags.all("name"), ["a", "b", "c"]);
        assert_eq!(flags.number("v", 0), 2);
        assert_eq!(flags.duration_ms("event-ttl", 0), 3_601_500);
        assert!(flags.switch("on", false));
        assert!(!parse("--on=0").unwrap().switch("on", true));
        assert!(parse("--on=maybe").is_err());
    }

    #[test]
    fn flags_without_effect_give_warnings() {
        let flags = parse("--name=a --profiling --qps=5 --logs=false").unwrap();
        assert_eq!(
            TABLE.warnings(&crate::version::RELEASES[0], "test", &flags),
            [
                "flag --profiling has no effect in kubedrill: there is no profiler",
                "flag --qps has no effect in kubedrill: it tunes something that is fixed here"
            ]
        );
    }

    #[test]
    fn the_log_level_gives_a_warning_where_it_is_not_read() {
        for (program, line, count) in [
            ("kube-apiserver", "-v=4", 1),
            ("kube-apiserver", "-v=0", 0),
            ("kube-proxy", "-v=4", 0),
        ] {
            let warnings =
                TABLE.warnings(&crate::version::RELEASES[0], program, &parse(line).unwrap());
            assert_eq!(warnings.len(), count, "{program} {line}");
        }
    }

    #[test]
    fn flags_that_enable_a_missing_feature_are_refused() {
        assert!(parse("--qps 5 --logs=0 --lock=lease").is_ok());
        for line in ["--logs --on", "--lock none", "--cloud", "--cloud x"] {
            assert!(
                parse(line).unwrap_err().contains(" is not supported: "),
                "{line}"
            );
        }
    }
}
