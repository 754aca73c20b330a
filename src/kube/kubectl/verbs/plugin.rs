//! Plugins, which are programs named `kubectl-*` in the PATH, and `kubectl plugin list`.
//!
//! Reference: `kubectl/pkg/cmd/plugin` of Kubernetes 1.37.

use crate::command::{Action, Command};
use crate::cx::{Cx, write_line};
use crate::error::{Error, Outcome, fail};
use go::pflag::{Flag, Kind};
use std::os::unix::{fs::PermissionsExt as _, process::CommandExt as _};
use std::path::{Path, PathBuf};

pub(crate) static PLUGIN: Command = Command {
    path: "plugin",
    about: "Provides utilities for interacting with plugins",
    children: &[&LIST],
    ..Command::EMPTY
};

#[rustfmt::skip]
static LIST: Command = Command {
    path: "plugin list",
    about: "List all visible plugin executables on a user's PATH",
    usage: "[flags]",
    flags: &[&[Flag::new("name-only", Kind::Bool, "false", "Omit the directories.")]],
    action: Action::Local(list),
    ..Command::EMPTY
};

fn directories() -> Vec<PathBuf> {
    let mut all = Vec::new();
    for directory in std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()) {
        if !directory.as_os_str().is_empty() && !all.contains(&directory) {
            all.push(directory);
        }
    }
    all
}

fn is_executable(path: &Path) -> bool {
    path.metadata()
        .is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
}

/// Replaces this process with the plugin that the most leading words name, at least `min_words`
/// of them. Returns if there is none.
pub(crate) fn exec(words: &[String], min_words: usize) -> Outcome {
    let names = words.iter().take_while(|word| !word.starts_with('-'));
    let names: Vec<String> = names.map(|word| word.replace('-', "_")).collect();
    for count in (min_words..=names.len()).rev() {
        let file = format!("kubectl-{}", names[..count].join("-"));
        let mut paths = directories()
            .into_iter()
            .map(|directory| directory.join(&file));
        if let Some(path) = paths.find(|path| is_executable(path)) {
            let error = std::process::Command::new(path)
                .args(&words[count..])
                .exec();
            return Err(Error::Verbatim(format!("Error: {}", go::errno(&error))));
        }
    }
    Ok(())
}

/// The name and path of each plugin, in the order of the PATH.
fn installed() -> Vec<(String, PathBuf)> {
    let mut all = Vec::new();
    for directory in directories() {
        let entries = directory.read_dir().inspect_err(|error| {
            let (path, why) = (directory.display(), go::errno(error));
            eprintln!("Unable to read directory \"{path}\" from your PATH: open {path}: {why}. Skipping...");
        });
        let mut found: Vec<_> = (entries.into_iter().flatten().flatten())
            .map(|entry| {
                (
                    entry.file_name().to_string_lossy().into_owned(),
                    entry.path(),
                )
            })
            .filter(|(name, path)| name.starts_with("kubectl-") && !path.is_dir())
            .collect();
        found.sort();
        all.extend(found);
    }
    all
}

fn list(cx: &Cx) -> Outcome {
    let plugins = installed();
    if plugins.is_empty() {
        return fail("unable to find any kubectl plugins in your PATH");
    }
    write_line("The following compatible plugins are available:\n")?;
    let mut warnings = 0;
    let mut warn = |message: String| {
        eprintln!("  - warning: {message}");
        warnings += 1;
    };
    for (index, (name, path)) in plugins.iter().enumerate() {
        let shown = path.display().to_string();
        write_line(if cx.bool("name-only") { name } else { &shown })?;
        if !is_executable(path) {
            warn(format!(
                "{shown} identified as a kubectl plugin, but it is not executable"
            ));
        }
        if let Some((_, first)) = plugins[..index].iter().find(|(other, _)| other == name) {
            warn(format!(
                "{shown} is overshadowed by a similarly named plugin: {}",
                first.display()
            ));
        }
        let words: Vec<String> = name.split('-').skip(1).map(str::to_owned).collect();
        let command = super::KUBECTL.find(&words).command();
        if !command.is_root() {
            warn(format!(
                "{name} overwrites existing command: \"kubectl {}\"",
                command.path
            ));
        }
    }
    match warnings {
        0 => Ok(()),
        1 => fail("one plugin warning was found"),
        count => fail(format!("{count} plugin warnings were found")),
    }
}
