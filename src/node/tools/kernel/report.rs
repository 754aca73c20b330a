//! `kernel-report`, which tells the grader the kernel's state and what the next boot will make of it.

use std::{fs, process::Command};

use posix::Outcome;

use super::{modules, settings, swap, sysctl};

/// Prints lines of the form `now|boot module|swap|sysctl WHAT`. Only the settings that `names` has
/// are listed, as `NAME=VALUE`, and only if they have a known value.
pub fn run(names: &[String]) -> Outcome {
    let list = |kind: &str, items: Vec<String>| {
        for item in items {
            println!("{kind} {item}");
        }
    };
    let values = |value_of: &dyn Fn(&str) -> Option<String>| {
        let assignment = |name: &String| {
            let value = value_of(&sysctl::path_of(name))?;
            let words = Vec::from_iter(value.split_whitespace());
            Some(format!("{name}={}", words.join(" ")))
        };
        names.iter().filter_map(assignment).collect()
    };
    let current = |path: &str| fs::read_to_string(settings::file(path)).ok();
    list("now module", modules::loaded_names());
    list("now swap", swap::active_paths());
    list("now sysctl", values(&current));

    let commands = Command::new("unit-report").output().ok();
    let commands = commands
        .filter(|output| output.status.success())
        .ok_or("init doesn't answer")?;
    let mut boot = NextBoot {
        modules: modules::names_at_boot(),
        swap: swap::paths_at_boot(),
        assignments: Vec::new(),
    };
    for unit in String::from_utf8_lossy(&commands.stdout).split("\n# unit ") {
        boot.follow(unit);
    }
    let has_bridge = boot.has_bridge();
    let assignments = boot.assignments.join("\n");
    let at_boot = |path: &str| {
        let value = sysctl::value_in(&assignments, path).or_else(|| sysctl::configured_value(path));
        settings::at_boot(path, value, has_bridge)
    };
    list("boot module", boot.modules);
    list("boot swap", boot.swap);
    list("boot sysctl", values(&at_boot));
    Ok(0)
}

/// The kernel's state during the next boot.
struct NextBoot {
    modules: Vec<String>,
    swap: Vec<String>,
    /// What units set after `sysctl.d` has been applied, in its format.
    assignments: Vec<String>,
}

impl NextBoot {
    /// Applies the plain commands and `for` loops of a shell script. Conditions count as true.
    fn follow(&mut self, script: &str) {
        let script = script
            .replace("\\\n", " ")
            .replace(['"', '\'', '{', '}'], "");
        let script = script.replace("| tee", ">").replace('>', " > ");
        let lines = script.lines().filter_map(|line| line.split('#').next());
        let (mut variable, mut values, mut stops_on_error) = (String::new(), Vec::new(), false);
        for command in lines.flat_map(|line| line.split([';', '&', '|'])) {
            let is_keyword = |word: &&str| ["then", "do", "exec", "sudo"].contains(word);
            let words = Vec::from_iter(command.split_whitespace().skip_while(is_keyword));
            let has_succeeded = match &words[..] {
                ["for", name, "in", items @ ..] => {
                    (variable, values) = (format!("${name}"), items.to_vec());
                    continue;
                }
                ["set", flags, ..] if flags.contains('e') => {
                    stops_on_error = flags.starts_with('-');
                    continue;
                }
                _ if values.is_empty() || !command.contains(&variable) => {
                    self.apply(&words.join(" "))
                }
                _ => values
                    .iter()
                    .all(|value| self.apply(&words.join(" ").replace(&variable, value))),
            };
            if stops_on_error && !has_succeeded {
                return;
            }
        }
    }

    /// Returns false if the command sets one of `br_netfilter`'s settings before they exist.
    fn apply(&mut self, command: &str) -> bool {
        let (flags, words): (Vec<_>, Vec<_>) =
            command.split(' ').partition(|word| word.starts_with('-'));
        let [program, operands @ ..] = &words[..] else {
            return true;
        };
        let has = |short, long| flags.contains(&short) || flags.contains(&long);
        let named = operands.iter().map(|word| word.to_string());
        let is_unnamed = |name: &String| !operands.contains(&name.as_str());
        let assignments = &mut self.assignments;
        match (program.rsplit('/').next().unwrap_or_default(), operands) {
            ("modprobe", _) if has("-r", "--remove") => self.modules.retain(is_unnamed),
            ("modprobe", _) if has("-a", "--all") => self.modules.extend(named),
            ("modprobe", _) => self.modules.extend(named.take(1)),
            ("rmmod", _) => self.modules.retain(is_unnamed),
            ("swapoff", _) if has("-a", "--all") => self.swap.clear(),
            ("swapoff", _) => self.swap.retain(is_unnamed),
            ("swapon", _) => self
                .swap
                .extend(named.filter(|path| fs::metadata(path).is_ok())),
            ("sysctl", _) if has("-p", "--load") => {
                assignments.extend(named.flat_map(fs::read_to_string))
            }
            ("sysctl", _) => assignments.extend(named),
            ("echo", [value, ">", file, ..]) => assignments.extend(
                file.strip_prefix("/proc/sys/")
                    .map(|path| format!("{path}={value}")),
            ),
            _ => {}
        }
        !command.contains("bridge-nf-") || self.has_bridge()
    }

    fn has_bridge(&self) -> bool {
        self.modules
            .iter()
            .any(|name| name == modules::BR_NETFILTER)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_change_the_next_boot() {
        for (script, expected) in [
            ("if ! x; then modprobe a b; fi", "old a /swap"),
            ("for m in a b; do modprobe ${m}; done", "old a b /swap"),
            (
                "set -e; sysctl bridge-nf-a=1; modprobe b",
                "old /swap bridge-nf-a=1",
            ),
            ("echo 0 | tee /proc/sys/a >/dev/null", "old /swap a=0"),
            ("# swapoff -a", "old /swap"),
            ("/sbin/modprobe -a a b && rmmod old", "a b /swap"),
            ("modprobe -r old; swapoff -a", ""),
            ("swapoff /other\nswapon /missing", "old /swap"),
            ("sysctl -w 'a.b=1' \\\n c=2", "old /swap a.b=1 c=2"),
            ("echo 1 >/proc/sys/a/b; echo 2 >/tmp/c", "old /swap a/b=1"),
        ] {
            let mut boot = NextBoot {
                modules: vec!["old".into()],
                swap: vec!["/swap".into()],
                assignments: Vec::new(),
            };
            boot.follow(script);
            assert_eq!(
                [boot.modules, boot.swap, boot.assignments]
                    .concat()
                    .join(" "),
                expected,
                "{script}"
            );
        }
    }
}
