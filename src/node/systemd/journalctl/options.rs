//! The command line of `journalctl`.

use std::ops::RangeInclusive;

use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};
use node_tools::options::{missing_value, unknown_option};
use posix::getopt::Parser;
use regex_lite::{Regex, RegexBuilder};

use super::files::{Action, Vacuum, parse_size};
use crate::unit::full_name;

#[derive(Debug, Default)]
pub(super) struct Options {
    pub(super) units: Vec<String>,
    pub(super) identifiers: Vec<String>,
    pub(super) follow: bool,
    pub(super) lines: Option<usize>,
    pub(super) all_lines: bool,
    pub(super) end: bool,
    pub(super) reverse: bool,
    pub(super) no_pager: bool,
    pub(super) quiet: bool,
    pub(super) since: Option<i64>,
    pub(super) until: Option<i64>,
    /// 0: the current boot, -1: the one before, 1: the first.
    pub(super) boot: Option<i64>,
    /// FIELD=VALUE
    pub(super) fields: Vec<(String, String)>,
    pub(super) priority: Option<RangeInclusive<u8>>,
    pub(super) output: String,
    pub(super) grep: Option<Regex>,
    pub(super) utc: bool,
    pub(super) hostname: bool,
    /// `-k`
    pub(super) kernel: bool,
    pub(super) action: Option<Action>,
}

pub(super) const HELP: &str = include_str!("help.txt").trim_ascii_end();

pub(super) fn parse(words: &[String]) -> Result<Options, String> {
    let mut options = Options {
        output: "short".to_owned(),
        hostname: true,
        ..Options::default()
    };
    let (mut parser, mut pattern, mut case_matters) = (Parser::new(words), None, None);
    while let Some(name) = parser.next_option() {
        let missing = || missing_value("journalctl", &name);
        let mut argument = || parser.value().map(str::to_owned).ok_or_else(missing);
        match name.as_str() {
            "-u" | "--unit" => options.units.push(full_name(&argument()?)),
            "-t" | "--identifier" => options.identifiers.push(argument()?),
            "-f" | "--follow" => options.follow = true,
            "-e" | "--pager-end" => options.end = true,
            "-r" | "--reverse" => options.reverse = true,
            "-b" | "--boot" => {
                let text = parser
                    .value_if(|text| text.parse::<i64>().is_ok())
                    .unwrap_or("0");
                let wrong = |_| format!("Failed to parse boot '{text}'");
                options.boot = Some(text.parse().map_err(wrong)?);
            }
            "-q" | "--quiet" => options.quiet = true,
            "--no-pager" => options.no_pager = true,
            "--no-hostname" => options.hostname = false,
            "-x" | "--catalog" | "-a" | "--all" | "-l" | "--full" | "-m" | "--no-full"
            | "--system" => {}
            "-g" | "--grep" => pattern = Some(argument()?),
            "--case-sensitive" => {
                case_matters = Some(!matches!(parser.attached(), Some("no" | "false" | "0")))
            }
            "--utc" => options.utc = true,
            "--no-tail" => options.all_lines = true,
            "-p" | "--priority" => options.priority = Some(parse_priorities(&argument()?)?),
            "-o" | "--output" => options.output = parse_output(argument()?)?,
            "-S" | "--since" => options.since = Some(parse_time(&argument()?)?),
            "-U" | "--until" => options.until = Some(parse_time(&argument()?)?),
            "-n" | "--lines" => {
                let is_count = |text: &str| text == "all" || text.parse::<usize>().is_ok();
                let text = parser
                    .attached()
                    .or_else(|| parser.value_if(is_count))
                    .unwrap_or("10");
                options.all_lines = text == "all";
                options.lines = text.parse().ok();
                if !options.all_lines && options.lines.is_none() {
                    return Err(format!("Failed to parse lines '{text}'"));
                }
            }
            "-k" | "--dmesg" => options.kernel = true,
            "--list-boots" => options.action = Some(Action::ListBoots),
            "--disk-usage" => options.action = Some(Action::DiskUsage),
            "--flush" | "--sync" => options.action = Some(Action::Nothing),
            "-F" | "--field" => options.action = Some(Action::Field(argument()?)),
            vacuum if vacuum.starts_with("--vacuum-") => {
                options.action = Some(Action::Vacuum(parse_vacuum(&name, &argument()?)?));
            }
            "-h" | "--help" => return Err(String::new()),
            other if UNSUPPORTED.contains(&other) => {
                return Err(format!(
                    "journalctl: {other} is not supported by this node's journal"
                ));
            }
            other => return Err(unknown_option("journalctl", other)),
        }
    }
    options.grep = pattern
        .map(|text| parse_grep(&text, case_matters))
        .transpose()?;
    if (options.since.zip(options.until)).is_some_and(|(since, until)| since > until) {
        return Err("--since= must be before --until=.".to_owned());
    }
    for word in parser.operands {
        let wrong = || format!("Failed to add match '{word}': Invalid argument");
        let (name, value) = word.split_once('=').ok_or_else(wrong)?;
        options.fields.push((name.to_owned(), value.to_owned()));
    }
    Ok(options)
}

fn parse_vacuum(option: &str, text: &str) -> Result<Vacuum, String> {
    let limit = match option {
        "--vacuum-size" => parse_size(text).map(Vacuum::Size),
        "--vacuum-files" => text.parse().ok().map(Vacuum::Files),
        "--vacuum-time" => crate::syntax::parse_span(text).map(Vacuum::Time),
        _ => return Err(format!("journalctl: unrecognized option '{option}'")),
    };
    limit.ok_or_else(|| format!("Failed to parse vacuum limit: {text}"))
}

/// Options of the real journalctl that aren't supported.
const UNSUPPORTED: [&str; 11] = [
    "--after-cursor",
    "--cursor",
    "--directory",
    "--fields",
    "--file",
    "--header",
    "--machine",
    "--output-fields",
    "--rotate",
    "--user",
    "--verify",
];

/// Formats of `-o`.
const OUTPUTS: [&str; 10] = [
    "short",
    "short-iso",
    "short-iso-precise",
    "short-precise",
    "short-full",
    "short-unix",
    "with-unit",
    "cat",
    "json",
    "json-pretty",
];

fn parse_output(text: String) -> Result<String, String> {
    const OTHERS: [&str; 6] = [
        "export",
        "json-seq",
        "json-sse",
        "short-delta",
        "short-monotonic",
        "verbose",
    ];
    if OUTPUTS.contains(&text.as_str()) {
        return Ok(text);
    }
    Err(match OTHERS.contains(&text.as_str()) {
        true => format!("journalctl: -o {text} is not supported by this node's journal"),
        false => format!("Unknown output format '{text}'."),
    })
}

/// As in systemd, a lower-case pattern ignores case by default.
fn parse_grep(text: &str, case_matters: Option<bool>) -> Result<Regex, String> {
    let case_matters = case_matters.unwrap_or(text.chars().any(char::is_uppercase));
    let built = RegexBuilder::new(text)
        .case_insensitive(!case_matters)
        .build();
    built.map_err(|error| format!("Bad pattern \"{text}\": {error}"))
}

/// `FROM..TO`, or one level with all that are more important.
fn parse_priorities(text: &str) -> Result<RangeInclusive<u8>, String> {
    let (from, to) = text.split_once("..").unwrap_or(("0", text));
    let (from, to) = (parse_priority(from)?, parse_priority(to)?);
    Ok(from.min(to)..=from.max(to))
}

fn parse_priority(text: &str) -> Result<u8, String> {
    const NAMES: [&str; 8] = [
        "emerg", "alert", "crit", "err", "warning", "notice", "info", "debug",
    ];
    NAMES
        .iter()
        .position(|name| *name == text)
        .map(|at| at as u8)
        .or_else(|| text.parse().ok().filter(|number| *number < 8))
        .ok_or_else(|| format!("Unknown log level {text}"))
}

/// `2026-01-15 01:08:36`, `2026-01-15`, `01:08`, `today`, `yesterday`, `now`,
/// `-5min`, `5 minutes ago`, `@SECONDS`.
fn parse_time(text: &str) -> Result<i64, String> {
    let wrong = || format!("Failed to parse timestamp: {text}");
    let now = Timestamp::now();
    let zone = TimeZone::system();
    let today = now
        .to_zoned(zone.clone())
        .start_of_day()
        .map_err(|_| wrong())?;
    let of = |time: DateTime| {
        time.to_zoned(zone.clone())
            .map(|zoned| zoned.timestamp().as_microsecond())
            .map_err(|_| wrong())
    };
    match text {
        "now" => return Ok(now.as_microsecond()),
        "today" => return Ok(today.timestamp().as_microsecond()),
        "yesterday" | "tomorrow" => {
            let days = if text == "tomorrow" { 1 } else { -1 };
            let day = today.checked_add(days.days()).map_err(|_| wrong())?;
            return Ok(day.timestamp().as_microsecond());
        }
        _ => {}
    }
    if let Some(seconds) = text.strip_prefix('@') {
        return seconds
            .parse::<i64>()
            .map(|seconds| seconds.saturating_mul(1_000_000))
            .map_err(|_| wrong());
    }
    let relative = text.strip_suffix("ago").or_else(|| text.strip_prefix('-'));
    if let Some(span) = relative {
        let span = crate::syntax::parse_span(span.trim()).ok_or_else(wrong)?;
        return Ok(now.as_microsecond() - span.as_micros() as i64);
    }
    if let Ok(time) = text.replace(' ', "T").parse::<DateTime>() {
        return of(time);
    }
    if let Ok(date) = text.parse::<jiff::civil::Date>() {
        return of(date.at(0, 0, 0, 0));
    }
    let time: jiff::civil::Time = text.parse().map_err(|_| wrong())?;
    of(today.date().to_datetime(time))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Options {
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
        parse(&words).expect("understood")
    }

    #[test]
    fn common_option_forms_are_parsed() {
        let options = parsed("-xeu kubelet --no-pager");
        assert_eq!(options.units, ["kubelet.service"]);
        assert!(options.end && options.no_pager);
        assert_eq!(parsed("-fu etcd.service").units, ["etcd.service"]);
        assert_eq!(parsed("-n 5 -u kubelet").lines, Some(5));
        assert_eq!(parsed("-n20").lines, Some(20));
        assert_eq!(parsed("--lines=7").lines, Some(7));
        assert_eq!(parsed("-n -u a").lines, Some(10));
        assert_eq!(parsed("-b -1 -u a").boot, Some(-1));
        assert_eq!(parsed("-xb").boot, Some(0));
        assert_eq!(parsed("--boot=2").boot, Some(2));
        assert_eq!(
            parsed("_PID=7").fields,
            [("_PID".to_owned(), "7".to_owned())]
        );
        assert!(parsed("-k -n 5").kernel && parsed("-xk").kernel);
        assert_eq!(parsed("--list-boots").action, Some(Action::ListBoots));
        assert_eq!(
            parsed("--vacuum-size 1K").action,
            Some(Action::Vacuum(Vacuum::Size(1024)))
        );
        assert_eq!(
            parsed("-F _SYSTEMD_UNIT").action,
            Some(Action::Field("_SYSTEMD_UNIT".to_owned()))
        );
        for (wrong, words) in [
            ("--bogus", "unrecognized option '--bogus'"),
            ("--header", "--header is not supported"),
            ("--vacuum-size", "requires an argument"),
            ("--vacuum-size=much", "Failed to parse vacuum limit: much"),
            ("--vacuum-all=1", "unrecognized option '--vacuum-all'"),
            ("-o=x", "Unknown output format 'x'."),
            ("--output=verbose", "-o verbose is not supported"),
            ("--grep=a(", "Bad pattern"),
            ("nonsense", "Failed to add match 'nonsense'"),
        ] {
            let line: Vec<String> = wrong.split('=').map(str::to_owned).collect();
            let line = if wrong.starts_with("-o") {
                line
            } else {
                vec![wrong.to_owned()]
            };
            let text = parse(&line).expect_err(wrong);
            assert!(text.contains(words), "{text}");
        }
    }

    #[test]
    fn common_time_forms_are_parsed() {
        let now = Timestamp::now().as_microsecond();
        let ago = parse_time("5 minutes ago").expect("a time");
        assert!((now - ago - 300_000_000).abs() < 5_000_000);
        assert!(parse_time("-1h").expect("a time") < ago);
        assert!(parse_time("2026-01-15 01:08:36").is_ok());
        assert!(parse_time("2026-01-15").is_ok());
        assert!(parse_time("2 weeks ago").expect("a time") < ago);
        assert!(parse_time("whenever").is_err());
    }
}
