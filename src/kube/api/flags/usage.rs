//! The usage text of a server.

use super::{Kind, Table};
use crate::version::Release;

impl Table {
    /// Lists all flags with their types, grouped by whether they have an effect.
    pub fn usage(&self, release: &Release, program: &str) -> String {
        let (mut working, mut ignored, mut refused) = (Vec::new(), Vec::new(), Vec::new());
        let common = [
            ("help", Kind::Switch),
            ("v", Kind::Int),
            ("version", Kind::Switch),
        ];
        for &(name, kind) in self.own.iter().chain(&common) {
            let about = description(program, name).unwrap_or_default();
            let (section, kind, text) = match kind {
                Kind::Value => (&mut working, "value", about),
                Kind::Switch => (&mut working, "bool", about),
                Kind::Int => (&mut working, "int", about),
                Kind::Duration => (&mut working, "duration", about),
                Kind::Accepted(why) => (&mut ignored, "value", why),
                Kind::AcceptedSwitch(why) => (&mut ignored, "bool", why),
                Kind::Refused(why) => (&mut refused, "", why),
            };
            section.push((name, line(name, kind, text)));
        }
        for [name, kind, rule] in self.lines(release) {
            if self.own.iter().any(|flag| flag.0 == name) {
                continue;
            }
            let (section, text) = match rule.split_once(' ') {
                Some(("accept", value)) => (&mut ignored, format!("must not be {value}")),
                Some((_, value)) => (&mut ignored, format!("can only be {value}")),
                None if rule == "accept" => (&mut ignored, String::new()),
                None => (&mut refused, String::new()),
            };
            section.push((name, line(name, kind, &text)));
        }
        let mut text = format!("Usage:\n  {program} [flags]\n");
        for (heading, mut lines) in [
            ("Flags", working),
            ("Flags that are accepted, but have no effect here", ignored),
            ("Flags that are not supported here", refused),
        ] {
            if !lines.is_empty() {
                lines.sort();
                text += &format!("\n{heading}:\n");
                text.extend(lines.into_iter().map(|(_, line)| line));
            }
        }
        text
    }
}

fn description(program: &str, flag: &str) -> Option<&'static str> {
    let find = |key: String| {
        let mut lines = include_str!("descriptions.txt").lines();
        lines.find_map(|line| line.strip_prefix(&key))
    };
    find(format!("{program}/{flag} ")).or_else(|| find(format!("{flag} ")))
}

/// A flag and its text share one line, so that `--help | grep NAME` shows both.
fn line(name: &str, kind: &str, text: &str) -> String {
    let short = match name {
        "help" => "-h,",
        "v" => "-v,",
        _ => "",
    };
    let kind = match kind {
        "bool" => "",
        "value" => "string",
        other => other,
    };
    let flag = format!("{short:3} --{name} {kind}");
    format!("  {flag:38}  {text}").trim_end().to_owned() + "\n"
}
