//! The command line.

use std::io::{self, IsTerminal as _};
use std::time::Duration;

use posix::getopt::Parser;

use super::Result;
use crate::dpkg::Force;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Program {
    Apt,
    Get,
    Cache,
    Mark,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Flag {
    Help,
    Version,
    Yes,
    No,
    Simulate,
    DownloadOnly,
    FixBroken,
    Reinstall,
    OnlyUpgrade,
    NoUpgrade,
    Purge,
    Autoremove,
    AllowHeld,
    AllowDowngrades,
    IgnoreHold,
    Installed,
    Upgradable,
    AllVersions,
    NamesOnly,
}

/// The options that take no value, and what they mean. Some mean nothing, because no package
/// recommends another, and the lists hold only what is trusted.
const FLAGS: [(&str, &[Flag]); 21] = [
    ("-h --help", &[Flag::Help]),
    ("-v --version", &[Flag::Version]),
    ("-y --yes --assume-yes", &[Flag::Yes]),
    ("--assume-no", &[Flag::No]),
    (
        "-s --simulate --dry-run --just-print --no-act",
        &[Flag::Simulate],
    ),
    ("-d --download-only", &[Flag::DownloadOnly]),
    ("-f --fix-broken", &[Flag::FixBroken]),
    ("--reinstall", &[Flag::Reinstall]),
    ("--only-upgrade", &[Flag::OnlyUpgrade]),
    ("--no-upgrade", &[Flag::NoUpgrade]),
    ("--purge", &[Flag::Purge]),
    ("--autoremove --auto-remove", &[Flag::Autoremove]),
    ("--allow-change-held-packages", &[Flag::AllowHeld]),
    ("--allow-downgrades", &[Flag::AllowDowngrades]),
    ("--force-yes", &[Flag::AllowHeld, Flag::AllowDowngrades]),
    ("--ignore-hold", &[Flag::IgnoreHold]),
    ("-i --installed", &[Flag::Installed]),
    ("-u --upgradable --upgradeable", &[Flag::Upgradable]),
    ("-a --all-versions", &[Flag::AllVersions]),
    ("-n --names-only", &[Flag::NamesOnly]),
    (
        "--no-install-recommends --install-recommends --no-install-suggests -m --fix-missing \
         --allow-unauthenticated --allow-releaseinfo-change --with-new-pkgs",
        &[],
    ),
];

pub(crate) struct Options {
    pub program: Program,
    pub verb: String,
    pub names: Vec<String>,
    /// 1 leaves out progress and notices, and 2 nearly everything.
    pub quiet: u8,
    pub force: Force,
    pub lock_timeout: Duration,
    flags: Vec<Flag>,
}

impl Options {
    pub(crate) fn parse(name: &str, args: &[String]) -> Result<Self> {
        let program = match name {
            "apt" => Program::Apt,
            "apt-cache" => Program::Cache,
            "apt-mark" => Program::Mark,
            _ => Program::Get,
        };
        let mut options = Self {
            program,
            verb: String::new(),
            names: Vec::new(),
            quiet: 0,
            force: Force::default(),
            lock_timeout: Duration::from_secs(if program == Program::Apt { 120 } else { 0 }),
            flags: Vec::new(),
        };
        let mut parser = Parser::new(args);
        while let Some(option) = parser.next_option() {
            options.add(&option, &mut parser)?;
        }
        let mut operands = parser.operands.into_iter();
        options.verb = operands.next().unwrap_or_default();
        options.names = operands.collect();
        options.flags.extend(match options.verb.as_str() {
            "reinstall" => &[Flag::Reinstall][..],
            "purge" => &[Flag::Purge],
            "autoremove" | "auto-remove" => &[Flag::Autoremove],
            "autopurge" => &[Flag::Autoremove, Flag::Purge],
            _ => &[],
        });
        if options.quiet >= 2 {
            options.flags.push(Flag::Yes);
        }
        options.quiet = options.quiet.max((!io::stdout().is_terminal()).into());
        Ok(options)
    }

    fn add(&mut self, option: &str, parser: &mut Parser<'_>) -> Result {
        let mut rows = FLAGS.iter();
        if let Some((_, flags)) = rows.find(|row| row.0.split(' ').any(|name| name == option)) {
            self.flags.extend(*flags);
            return Ok(());
        }
        let level = |text: &str| text.trim_start_matches('=').parse::<u8>().ok();
        match option {
            "-q" | "--quiet" | "--silent" => {
                let given = parser.value_if(|text| level(text).is_some());
                self.quiet = given
                    .and_then(level)
                    .unwrap_or(self.quiet.saturating_add(1));
                Ok(())
            }
            "-o" | "--option" => self.configure(parser.value().unwrap_or_default()),
            _ => {
                let shown = match option.starts_with("--") {
                    true => parser.word().to_owned(),
                    false => format!("'{}' [from {}]", &option[1..], parser.word()),
                };
                Err(format!(
                    "E: Command line option {shown} is not understood in combination with the \
                     other options"
                ))
            }
        }
    }

    /// Applies `-o NAME=VALUE`.
    fn configure(&mut self, setting: &str) -> Result {
        let (name, value) = setting.split_once('=').ok_or_else(|| {
            format!("E: Option {setting}: Configuration item specification must have an =<val>.")
        })?;
        match (
            name.to_lowercase().trim_end_matches(':'),
            value.parse::<i64>(),
        ) {
            ("dpkg::options", _) if self.force.add(value) => {}
            ("dpkg::lock::timeout", Ok(seconds)) => {
                self.lock_timeout = Duration::from_secs(seconds.try_into().unwrap_or(u64::MAX));
            }
            ("dpkg::use-pty" | "acquire::retries" | "acquire::forceipv4", _) => {}
            _ => return Err(format!("E: kubedrill's apt doesn't support -o {setting}")),
        }
        Ok(())
    }

    pub(crate) fn has(&self, flag: Flag) -> bool {
        self.flags.contains(&flag)
    }

    /// Prints a line of ordinary output.
    pub(crate) fn say(&self, line: &str) {
        if self.quiet < 2 {
            println!("{line}");
        }
    }

    /// Prints a line that only a terminal gets.
    pub(crate) fn remark(&self, line: &str) {
        if self.quiet == 0 {
            println!("{line}");
        }
    }

    /// Prints that a step, such as `Listing`, is done.
    pub(crate) fn progress(&self, step: &str) {
        let end = if self.quiet == 0 { " Done" } else { "" };
        self.say(&format!("{step}...{end}"));
    }

    /// A line for standard error with its leading newline, which only a terminal gets.
    pub(crate) fn notice(&self, text: &str) -> String {
        match self.quiet {
            0 => format!("\nN: {text}"),
            _ => String::new(),
        }
    }

    /// Prints such a line.
    pub(crate) fn print_notice(&self, text: &str) {
        if self.quiet == 0 {
            eprintln!("N: {text}");
        }
    }
}
