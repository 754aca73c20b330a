//! The table of commands, with their flags and help.

use crate::args::{Flag, help_text};
use crate::context::Cx;
use crate::output::Result;
use crate::{containers, images, logs, pods, stats, status, streams};

pub(crate) struct Command {
    /// The name and its aliases, separated by `, `.
    pub names: &'static str,
    /// The positional arguments. `...` allows any number.
    usage: &'static str,
    about: &'static str,
    pub flags: &'static [&'static [Flag]],
    /// `None` for `config`, which needs no runtime.
    pub run: Option<fn(&Cx) -> Result>,
}

pub(crate) const HELP: Flag = Flag::switch("help", 'h');
const ALL: Flag = Flag::switch("all", 'a');
const FILTER: Flag = Flag::value("filter", 'f');
const FORCE: Flag = Flag::switch("force", 'f');
const ID: Flag = Flag::value("id", ' ');
const IMAGE: Flag = Flag::value("image", ' ');
const LABEL: Flag = Flag::value("label", ' ');
const NAME: Flag = Flag::value("name", ' ');
const OUTPUT: Flag = Flag::value("output", 'o');
const POD: Flag = Flag::value("pod", 'p');
const QUIET: Flag = Flag::switch("quiet", 'q');
const TRANSPORT: Flag = Flag::value("transport", 'r');
const TTY: Flag = Flag::switch("tty", 't');

pub(crate) const GLOBAL: &[Flag] = &[
    Flag::value("config", 'c'),
    Flag::switch("debug", 'D'),
    Flag::value("image-endpoint", 'i'),
    Flag::int("max-retries", ' '),
    Flag::value("runtime-endpoint", 'r'),
    Flag::value("timeout", 't'),
    HELP,
    Flag::switch("version", 'v'),
];
const LIST: &[Flag] = &[
    Flag::switch("no-trunc", ' '),
    OUTPUT,
    QUIET,
    Flag::switch("verbose", 'v'),
];
const INSPECT: &[Flag] = &[OUTPUT, QUIET, Flag::value("template", ' ')];
const SELECT: &[Flag] = &[
    LABEL,
    Flag::int("last", 'n'),
    Flag::switch("latest", 'l'),
    NAME,
];
const SCOPE: &[Flag] = &[Flag::value("namespace", ' '), Flag::value("state", 's')];
const STATS: &[Flag] = &[
    ID,
    LABEL,
    OUTPUT,
    Flag::int("seconds", 's'),
    Flag::switch("watch", 'w'),
];

#[rustfmt::skip]
pub(crate) static COMMANDS: &[Command] = &[
    Command { names: "attach", usage: "CONTAINER-ID", about: "Connect to a container's main process", run: Some(streams::attach),
        flags: &[&[Flag::switch("stdin", 'i'), TRANSPORT, TTY]] },
    Command { names: "config", usage: "[KEY VALUE]", about: "Show or change crictl's settings", run: None,
        flags: &[&[Flag::value("get", ' '), Flag::switch("list", ' '), Flag::value("set", ' ')]] },
    Command { names: "exec", usage: "[CONTAINER-ID] COMMAND [ARG...]", about: "Run a command in a container", run: Some(streams::exec),
        flags: &[SELECT, &[IMAGE, POD, QUIET, TRANSPORT, TTY, Flag::switch("interactive", 'i'), Flag::value("state", ' '), Flag::switch("sync", 's'), Flag::int("timeout", ' ')]] },
    Command { names: "imagefsinfo", usage: "", about: "Show how much disk space images use", run: Some(images::filesystem),
        flags: &[INSPECT] },
    Command { names: "images, image, img", usage: "[REPOSITORY[:TAG]]", about: "List images", run: Some(images::list),
        flags: &[LIST, &[FILTER, Flag::switch("digests", ' '), Flag::switch("pinned", ' ')]] },
    Command { names: "info", usage: "", about: "Show the runtime's conditions and settings", run: Some(status::info),
        flags: &[INSPECT] },
    Command { names: "inspect", usage: "CONTAINER-ID...", about: "Show details of containers", run: Some(containers::inspect),
        flags: &[INSPECT, SELECT, SCOPE, &[ALL, IMAGE, POD]] },
    Command { names: "inspecti", usage: "IMAGE...", about: "Show details of images", run: Some(images::inspect),
        flags: &[INSPECT, &[FILTER, NAME]] },
    Command { names: "inspectp", usage: "POD-ID...", about: "Show details of Pod sandboxes", run: Some(pods::inspect),
        flags: &[INSPECT, SELECT, SCOPE] },
    Command { names: "logs", usage: "CONTAINER-ID", about: "Print a container's log", run: Some(logs::run),
        flags: &[logs::FLAGS] },
    Command { names: "pods", usage: "[arguments...]", about: "List Pod sandboxes", run: Some(pods::list),
        flags: &[LIST, SELECT, SCOPE, &[ID]] },
    Command { names: "port-forward", usage: "POD-ID [LOCAL_PORT:]REMOTE_PORT...", about: "Make a Pod's ports reachable on localhost", run: Some(streams::port_forward),
        flags: &[&[TRANSPORT]] },
    Command { names: "ps", usage: "", about: "List containers", run: Some(containers::list),
        flags: &[LIST, SELECT, SCOPE, &[ALL, ID, IMAGE, POD, Flag::switch("resolve-image-path", 'r')]] },
    Command { names: "pull", usage: "NAME[:TAG|@DIGEST]", about: "Download an image", run: Some(images::pull),
        flags: &[&[Flag::value("auth", ' '), Flag::value("creds", ' ')]] },
    Command { names: "rm", usage: "CONTAINER-ID...", about: "Remove containers", run: Some(containers::remove),
        flags: &[&[ALL, FORCE, Flag::switch("keep-logs", 'k')]] },
    Command { names: "rmi", usage: "IMAGE...", about: "Remove images", run: Some(images::remove),
        flags: &[&[ALL, Flag::switch("prune", 'q')]] },
    Command { names: "rmp", usage: "POD-ID...", about: "Remove Pod sandboxes", run: Some(pods::remove),
        flags: &[&[ALL, FORCE]] },
    Command { names: "runtime-config", usage: "", about: "Show the runtime's cgroup driver", run: Some(status::runtime_config),
        flags: &[] },
    Command { names: "start", usage: "CONTAINER-ID...", about: "Start containers that haven't run yet", run: Some(containers::start),
        flags: &[] },
    Command { names: "stats", usage: "[ID]", about: "Show the CPU, memory and disk usage of containers", run: Some(stats::containers),
        flags: &[STATS, &[ALL, POD]] },
    Command { names: "statsp", usage: "[ID]", about: "Show the CPU and memory usage of Pods", run: Some(stats::pods),
        flags: &[STATS] },
    Command { names: "stop", usage: "CONTAINER-ID...", about: "Stop containers", run: Some(containers::stop),
        flags: &[&[ALL, Flag::int("timeout", 't')]] },
    Command { names: "stopp", usage: "POD-ID...", about: "Stop Pod sandboxes and their containers", run: Some(pods::stop),
        flags: &[] },
    Command { names: "version", usage: "", about: "Show the runtime's version", run: Some(status::version),
        flags: &[] },
];

impl Command {
    pub(crate) fn max_arguments(&self) -> usize {
        if self.usage.contains("...") {
            usize::MAX
        } else {
            self.usage.split_whitespace().count()
        }
    }

    pub(crate) fn help(&self) -> String {
        let name = self.names.split(',').next().unwrap_or_default();
        let mut options = Vec::from_iter(self.flags.concat().iter().map(|flag| flag.line(name)));
        options.sort();
        format!(
            "NAME:\n   crictl {name} - {}\n\nUSAGE:\n   crictl {name} [command options] {}\n\nOPTIONS:\n{}{}{}",
            self.about,
            self.usage,
            options.concat(),
            HELP.line(name),
            help_text(name)
                .map(|notes| notes + "\n")
                .unwrap_or_default()
        )
    }
}

pub(crate) fn help() -> String {
    let commands: String = COMMANDS
        .iter()
        .map(|command| format!("   {:20}{}\n", command.names, command.about))
        .collect();
    let options: String = GLOBAL.iter().map(|flag| flag.line("")).collect();
    format!(
        "NAME:\n   crictl - client for CRI\n\nUSAGE:\n   crictl [global options] command [command \
         options]\n\nCOMMANDS:\n{commands}\nGLOBAL OPTIONS:\n{options}"
    )
}
