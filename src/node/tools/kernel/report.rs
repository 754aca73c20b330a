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
    boot.follow(&String::from_utf8_lossy(&commands.stdout));
    let has_bridge = boot
        .modules
        .iter()
        .any(|name| name == modules::BR_NETFILTER);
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
    /// Applies the plain commands of a shell script. Variables and conditions aren't evaluated.
    fn follow(&mut self, script: &str) {
        let script = script
            .replace("\\\n", " ")
            .replace(['"', '\''], "")
            .replace('>', " > ");
        let lines = script.lines().filter_map(|line| line.split('#').next());
        for command in lines.flat_map(|line| line.split([';', '&', '|'])) {
            let (flags, words): (Vec<_>, Vec<_>) = command
                .split_whitespace()
                .partition(|word| word.starts_with('-'));
            let [program, operands @ ..] = &words[..] else {
                continue;
            };
            let has = |short, long| flags.contains(&short) || flags.contains(&long);
            let named = operands.iter().map(|word| word.to_string());
            let is_unnamed = |name: &String| !operands.contains(&name.as_str());
            match (program.rsplit('/').next().unwrap_or_default(), operands) {
                ("modprobe", _) if !has("-r", "--remove") => self.modules.extend(named),
                ("modprobe" | "rmmod", _) => self.modules.retain(is_unnamed),
                ("swapoff", _) if has("-a", "--all") => self.swap.clear(),
                ("swapoff", _) => self.swap.retain(is_unnamed),
                ("swapon", _) => self
                    .swap
                    .extend(named.filter(|path| fs::metadata(path).is_ok())),
                ("sysctl", _) if has("-p", "--load") => {
                    self.assignments.extend(named.flat_map(fs::read_to_string))
                }
                ("sysctl", _) => self.assignments.extend(named),
                ("echo", [value, ">", file]) => self.assignments.extend(
                    file.strip_prefix("/proc/sys/")
                        .map(|path| format!("{path}={value}")),
                ),
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_change_the_next_boot() {
        for (script, expected) in [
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
