//! A command's usage text, in cobra's default layout.

use go::pflag::{Flag, FlagSet, HELP, Kind};

use crate::{Command, command_path, listed};

/// The names of commands are padded to at least this many columns.
const MIN_NAME_WIDTH: usize = 11;

/// The parts of a usage text that the program decides.
pub struct Usage<'a> {
    /// What follows the command's name, such as ` <key> [flags]`; `None` if it needs a subcommand.
    pub arguments: Option<String>,
    /// Headings, each with the space-separated names of its subcommands; empty for a single list.
    pub groups: &'a [(&'a str, &'a str)],
    /// The flags to list.
    pub flags: &'a FlagSet,
    /// The description of `--help`.
    pub help_flag: &'a str,
}

impl Usage<'_> {
    /// The text for the last command in `path`, which must not be empty.
    pub fn render(&self, path: &[&impl Command]) -> String {
        let (command, name) = (path[path.len() - 1], command_path(path));
        let children = listed(command);
        let mut text = String::from("Usage:\n");
        if let Some(arguments) = &self.arguments {
            text += &format!("  {name}{arguments}\n");
        }
        if !children.is_empty() {
            text += &format!("  {name} [command]\n");
        }
        let aliases = command.alias_names().join(", ");
        if !aliases.is_empty() {
            text += &format!("\nAliases:\n  {}, {aliases}\n", command.name());
        }
        text += &self.subcommands(&children);
        let (own, inherited) = listed_flags(self.flags);
        text += &section("Flags:", flag_rows(&own, self.help_flag));
        text += &section("Global Flags:", flag_rows(&inherited, self.help_flag));
        if !children.is_empty() {
            text += &format!(
                "\nUse \"{name} [command] --help\" for more information about a command.\n"
            );
        }
        text
    }

    fn subcommands<C: Command>(&self, children: &[&C]) -> String {
        let lengths = children.iter().map(|child| child.name().len());
        let width = lengths.fold(MIN_NAME_WIDTH, usize::max);
        let row = |child: &&C| (format!("{:width$}", child.name()), child.summary().into());
        if self.groups.is_empty() {
            return section("Available Commands:", children.iter().map(row).collect());
        }
        String::from_iter(self.groups.iter().map(|(heading, names)| {
            let members = children
                .iter()
                .filter(|child| names.split(' ').any(|name| name == child.name()));
            section(heading, members.map(row).collect())
        }))
    }
}

/// The command's own flags and its inherited ones, each sorted by name, without deprecated flags.
pub fn listed_flags(flags: &FlagSet) -> (Vec<Flag>, Vec<Flag>) {
    let mut listed = Vec::from_iter(flags.flags().filter(|flag| flag.deprecated.is_none()));
    listed.sort_by_key(|flag| flag.name);
    listed.into_iter().partition(|flag| flags.is_own(flag.name))
}

/// One aligned line for each flag, with its type, description and default.
pub fn flag_usages(flags: &[Flag]) -> String {
    columns(&flag_rows(flags, HELP.help))
}

fn flag_rows(flags: &[Flag], help_flag: &str) -> Vec<(String, String)> {
    Vec::from_iter(flags.iter().map(|flag| {
        let indent = if flag.short.is_some() { "" } else { "    " };
        let names = format!("{indent}{} {}", flag.names(), flag.kind.type_name());
        let help = if flag.name == HELP.name {
            help_flag
        } else {
            flag.help
        };
        let default = match (flag.kind, flag.default) {
            (Kind::Bool, "false") | (Kind::Int | Kind::Uint, "0") | (_, "") => String::new(),
            (Kind::Text, default) => format!(" (default {})", go::quote(default)),
            (Kind::List, default) => format!(" (default [{default}])"),
            (_, default) => format!(" (default {default})"),
        };
        (names.trim_end().to_owned(), format!("  {help}{default}"))
    }))
}

/// An empty line, a heading and two columns; nothing if there are no rows.
pub fn section(heading: &str, rows: Vec<(String, String)>) -> String {
    if rows.is_empty() {
        return String::new();
    }
    format!("\n{heading}\n{}", columns(&rows))
}

fn columns(rows: &[(String, String)]) -> String {
    let width = rows.iter().map(|row| row.0.len()).max().unwrap_or(0);
    rows.iter()
        .map(|(name, text)| format!("  {name:width$} {text}\n"))
        .collect()
}
