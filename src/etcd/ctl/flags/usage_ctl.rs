//! `etcdctl`'s help: the layout of `pkg/cobrautl/help.go`.

use cobra::{Command as _, command_path};
use go::{quote, tabwriter};

use super::{Command, Flag, Kind};

/// The help of the command at the end of `path`.
pub(crate) fn usage(path: &[&'static Command]) -> String {
    let command = path[path.len() - 1];
    let name = match path.len() {
        1 => command.name.to_owned(),
        _ => command_path(&path[1..]),
    };
    let mut text = format!(
        "NAME:\n\t{name} - {}\n\nUSAGE:\n\t{}\n",
        command.summary(),
        command_path(path) + &command.arguments()
    );
    if path.len() == 1 {
        text.push_str(&format!("\nVERSION:\n\t{}\n", etcd_version::version()));
    }
    if !command.children.is_empty() {
        text.push_str(&format!(
            "\nAPI VERSION:\n\t{}\n\n\nCOMMANDS:\n",
            etcd_version::Minor::current().name()
        ));
        list_commands(command, "", &mut text);
    }
    if !command.description.is_empty() {
        text.push_str("\nDESCRIPTION:\n");
        for line in &command.description {
            text.push_str(&format!("\t{line}\n"));
        }
    }
    let label = format!("help for {}", command.name);
    text.push_str("\nOPTIONS:\n");
    let (local, global) = cobra::listed_flags(&cobra::flag_set(path));
    list_flags(&local, &label, &mut text);
    if !global.is_empty() {
        text.push_str("\nGLOBAL OPTIONS:\n");
        list_flags(&global, &label, &mut text);
    }
    text.push('\n');
    if etcd_version::since_3_6() {
        text = text
            .replace("\n\t", "\n  ")
            .replace("\n\nCOMMANDS", "\nCOMMANDS");
    }
    tabwriter::Layout::tabs(0, 1).format(&text)
}

fn list_commands(command: &'static Command, prefix: &str, text: &mut String) {
    for child in cobra::listed(command) {
        let name = format!("{prefix}{}", child.name);
        if child.children.is_empty() {
            text.push_str(&format!("\t{name}\t{}\n", child.summary()));
        }
        list_commands(child, &format!("{name} "), text);
    }
}

fn list_flags(flags: &[Flag], help: &str, text: &mut String) {
    for flag in flags {
        let names = match flag.short {
            Some(letter) => format!("  -{letter}, --{}", flag.name),
            None => format!("      --{}", flag.name),
        };
        let default = match flag.kind {
            Kind::Bool => format!("[={}]", flag.default),
            Kind::Text => format!("={}", quote(flag.default.as_bytes())),
            Kind::List | Kind::Array => format!("=[{}]", flag.default),
            Kind::Int | Kind::Uint | Kind::Level | Kind::Duration => format!("={}", flag.default),
        };
        let about = if flag.name == "help" { help } else { flag.help };
        text.push_str(&format!("{names}{default}\t{about}\n"));
    }
}
