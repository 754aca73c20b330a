//! `iptables -L` and `-S`, from what `iptables-save` shows.

use std::os::unix::process::CommandExt as _;
use std::process::Command;

use posix::getopt::Parser;

/// Makes and shows the user's own rules, if the host has it.
const HOST_PROGRAM: &str = "/usr/sbin/iptables";
const USAGE: &str = "Usage: iptables [-t TABLE] -L|-S [CHAIN] [-n] [-v] [--line-numbers]\n\
    kubedrill's iptables shows the rules for Services, and can't change rules.";

#[derive(Clone, Copy)]
enum Format {
    /// `-L`
    Columns,
    /// `-S`
    Commands,
}

struct Options {
    format: Format,
    table: String,
    chain: Option<String>,
    is_numeric: bool,
    is_verbose: bool,
    has_line_numbers: bool,
}

/// The program `iptables`.
///
/// # Errors
/// The table or chain doesn't exist, or the rules can't be read.
pub fn run(args: &[String]) -> Result<u8, String> {
    // Returns only if the host has none.
    let run_host_program = || drop(Command::new(HOST_PROGRAM).args(args).exec());
    let options = match Options::parse(args) {
        Ok(options) => options,
        Err(why) => {
            run_host_program();
            eprintln!("iptables: {why}\n{USAGE}");
            return Ok(2);
        }
    };
    let saved = crate::iptables::saved(&options.table).map_err(|why| format!("iptables: {why}"))?;
    let saved =
        saved.ok_or_else(|| format!("iptables: table '{}' does not exist", options.table))?;
    let Some(text) = options.show(&saved) else {
        run_host_program();
        return Err("iptables: No chain/target/match by that name.".into());
    };
    print!("{text}");
    if options.is_verbose {
        eprintln!("iptables: kubedrill doesn't count packets and bytes");
    }
    if !options.chain.is_some_and(|name| name.starts_with("KUBE-")) {
        run_host_program();
    }
    Ok(0)
}

impl Options {
    fn parse(args: &[String]) -> Result<Self, String> {
        let mut parser = Parser::new(args);
        let (mut format, mut table) = (None, "filter");
        let (mut is_numeric, mut is_verbose, mut has_line_numbers) = (false, false, false);
        while let Some(option) = parser.next_option() {
            match option.as_str() {
                "-L" | "--list" => format = Some(Format::Columns),
                "-S" | "--list-rules" => format = Some(Format::Commands),
                "-t" | "--table" => table = parser.value().ok_or("option -t needs a table")?,
                "-n" | "--numeric" => is_numeric = true,
                "-v" | "--verbose" => is_verbose = true,
                "--line" | "--line-number" | "--line-numbers" => has_line_numbers = true,
                // There is no lock to wait for, and no number to round.
                "-w" | "--wait" => drop(parser.value_if(|word| word.parse::<u32>().is_ok())),
                "-x" | "--exact" => {}
                _ => return Err(format!("option {option} is not supported")),
            }
        }
        if let Some(extra) = parser.operands.get(1) {
            return Err(format!("argument {extra:?} is not supported"));
        }
        Ok(Self {
            format: format.ok_or("no command specified")?,
            table: table.into(),
            chain: parser.operands.pop(),
            is_numeric,
            is_verbose,
            has_line_numbers,
        })
    }

    /// `None` if there is no such chain.
    fn show(&self, saved: &str) -> Option<String> {
        let chains = saved.lines().filter_map(|line| {
            let mut words = line.strip_prefix(':')?.split(' ');
            Some((words.next()?, words.next().filter(|policy| *policy != "-")))
        });
        let is_wanted = |name: &str| self.chain.as_ref().is_none_or(|wanted| wanted == name);
        let (mut heads, mut bodies) = (Vec::new(), String::new());
        for (name, policy) in chains.filter(|(name, _)| is_wanted(name)) {
            let prefix = format!("-A {name} ");
            let rules = saved.lines().filter_map(|line| line.strip_prefix(&prefix));
            if let Format::Commands = self.format {
                heads.push(policy.map_or(format!("-N {name}"), |to| format!("-P {name} {to}")));
                bodies.extend(rules.map(|rule| format!("{prefix}{rule}\n")));
                continue;
            }
            let jumps = || saved.matches(&format!("-j {name}\n")).count();
            let about = policy.map_or_else(
                || format!("{} references", jumps()),
                |policy| format!("policy {policy}"),
            );
            let mut lines = vec![format!("Chain {name} ({about})"), self.header()];
            lines.extend(rules.zip(1..).map(|(rule, number)| self.row(number, rule)));
            heads.push(lines.join("\n"));
        }
        let separator = match self.format {
            Format::Columns => "\n\n",
            Format::Commands => "\n",
        };
        (!heads.is_empty()).then(|| format!("{}\n{bodies}", heads.join(separator)))
    }

    fn header(&self) -> String {
        let number = if self.has_line_numbers { "num  " } else { "" };
        let (counters, links) = match self.is_verbose {
            true => (" pkts bytes ", "in     out     "),
            false => ("", ""),
        };
        format!(
            "{number}{counters}target     prot opt {links}source               destination         "
        )
    }

    fn row(&self, number: usize, rule: &str) -> String {
        let (anywhere, any) = match self.is_numeric {
            true => (" 0.0.0.0/0", "*"),
            false => (" anywhere", "any"),
        };
        let (mut source, mut destination) = (anywhere.to_owned(), anywhere.to_owned());
        let (mut target, mut protocol, mut not) = ("", "all", "");
        let mut details = String::new();
        let mut words = words(rule);
        while let Some(word) = words.next() {
            let mut value = || words.next().unwrap_or_default();
            let address =
                |range: &str| format!("{:1}{}", not.trim(), range.trim_end_matches("/32"));
            match word {
                "-s" => source = address(value()),
                "-d" => destination = address(value()),
                "-p" => protocol = value(),
                "-j" => target = value(),
                _ => details += &detail(word, not, &mut value),
            }
            not = if word == "!" { " !" } else { "" };
        }
        let number = match self.has_line_numbers {
            true => format!("{number:<4} "),
            false => String::new(),
        };
        let (counters, links) = match self.is_verbose {
            true => ("    -     - ", format!(" {any:<6} {any:<6} ")),
            false => ("", String::new()),
        };
        format!(
            "{number}{counters}{target:<9}  {protocol:<5}-- {links}{source:<20} {destination:<20} {details}"
        )
    }
}

/// The words of a rule. What is in quotes is one word.
fn words(rule: &str) -> impl Iterator<Item = &str> {
    let parts = rule.split('"').zip([false, true].into_iter().cycle());
    let words = parts.flat_map(|(part, is_quoted)| part.split(move |c| c == ' ' && !is_quoted));
    words.filter(|word| !word.is_empty())
}

/// How `-L` shows an option of a match or target. `value` takes the option's argument.
fn detail<'a>(option: &str, not: &str, value: &mut dyn FnMut() -> &'a str) -> String {
    match option {
        "!" | "--rsource" => String::new(),
        "-m" => match value() {
            "comment" | "conntrack" => String::new(),
            "addrtype" => " ADDRTYPE match".into(),
            "mark" => " mark match".into(),
            "recent" => " recent:".into(),
            name => format!(" {name}"),
        },
        "--comment" => format!(" /* {} */", value()),
        "--dport" => format!(" dpt:{}", value()),
        "--mark" => format!("{not} {}", value()),
        "--mask" => format!(" side: source mask: {}", value()),
        "--name" | "--seconds" => format!(" {}: {}", &option[2..], value()),
        "--rcheck" => " CHECK".into(),
        "--set" => " SET".into(),
        "--set-xmark" => match value().split_once('/').unwrap_or_default() {
            (mark, "0x0") => format!(" MARK xor {mark}"),
            (mark, _) => format!(" MARK or {mark}"),
        },
        "--to-destination" => format!(" to:{}", value()),
        _ => format!("{not} {}", option.trim_start_matches("--")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAVED: &str = r#"*nat
:OUTPUT ACCEPT [0:0]
:KUBE-A - [0:0]
-A OUTPUT -j KUBE-A
-A KUBE-A ! -s 10.244.0.0/16 -d 10.96.0.1/32 -p tcp -m comment --comment "a -j b" -m tcp --dport 443 -j DNAT --to-destination 10.0.0.1:80
-A KUBE-A -m mark ! --mark 0x4000/0x4000 -j RETURN
COMMIT"#;

    fn answer(line: &str) -> Result<Option<String>, String> {
        let args = Vec::from_iter(line.split(' ').map(String::from));
        Ok(Options::parse(&args)?.show(SAVED))
    }

    #[test]
    fn rules_are_listed_as_by_iptables() {
        let columns = "Chain KUBE-A (1 references)
target     prot opt source               destination         \n\
DNAT       tcp  -- !10.244.0.0/16        10.96.0.1            /* a -j b */ tcp dpt:443 to:10.0.0.1:80
RETURN     all  --  0.0.0.0/0            0.0.0.0/0            mark match ! 0x4000/0x4000
";
        assert_eq!(answer("-t nat -L KUBE-A -n"), Ok(Some(columns.into())));
        let commands = "-P OUTPUT ACCEPT\n-A OUTPUT -j KUBE-A\n";
        assert_eq!(answer("-w 5 -S OUTPUT"), Ok(Some(commands.into())));
        assert_eq!(answer("-nL NONE"), Ok(None));
    }

    #[test]
    fn changes_are_refused_by_name() {
        for (line, option) in [
            ("-t nat -F", "-F"),
            ("-A INPUT -j DROP", "-A"),
            ("-LZ", "-Z"),
        ] {
            assert_eq!(
                answer(line),
                Err(format!("option {option} is not supported"))
            );
        }
    }
}
