//! The definition of a command. Each file in `verbs/` defines its own; parsing, help and shell
//! completion all follow from it. Long descriptions and examples are in `help.txt`.

pub(crate) mod help;

use crate::cx::Cx;
use crate::error::Outcome;
use crate::flags::GLOBAL;
use cobra::Command as _;
use go::pflag::Flag;
use kube_api::kubeconfig::Section;
use std::pin::Pin;

/// A command, or a group of commands.
pub(crate) struct Command {
    /// Its words after `kubectl`, such as `rollout status`; empty for kubectl itself.
    pub path: &'static str,
    /// Other names for the last word.
    pub aliases: &'static [&'static str],
    /// A one-line description, without a full stop.
    pub about: &'static str,
    /// What follows the path in the usage line.
    pub usage: &'static str,
    /// Its own flags, in groups so that commands can share them.
    pub flags: &'static [&'static [Flag]],
    /// What shell completion offers as arguments.
    pub arguments: Arguments,
    /// Its subcommands, in the order of the help.
    pub children: &'static [&'static Command],
    /// What it does.
    pub action: Action,
}

/// A command in progress.
pub(crate) type CommandFuture<'a> = Pin<Box<dyn Future<Output = Outcome> + 'a>>;

/// What a command does.
pub(crate) enum Action {
    /// Calls an async function: `Run(|cx| Box::pin(run(cx)))`.
    Run(fn(&Cx) -> CommandFuture<'_>),
    /// Calls a function that doesn't need the server.
    Local(fn(&Cx) -> Outcome),
    /// Only holds subcommands.
    Group,
    /// Fails with this explanation: upstream kubectl has the command, but this one doesn't.
    Unsupported(&'static str),
}

/// What shell completion offers as a command's arguments.
pub(crate) enum Arguments {
    /// The shell's default: file names.
    Files,
    /// `TYPE NAME…` or `TYPE/NAME…` of these types; of any type if there are none.
    Objects(&'static [&'static str]),
    /// Like `Objects`, but only one.
    OneObject(&'static [&'static str]),
    /// The name of one object of this type.
    Name(&'static str),
    /// A Pod, or an object that has Pods.
    Pod,
    /// Like `Pod`, followed by one of its containers.
    PodAndContainer,
    /// The name of a kubeconfig entry.
    Entry(Section),
    /// One of these words.
    OneOf(&'static [&'static str]),
}

impl Command {
    /// The defaults for the fields that a definition leaves out.
    pub(crate) const EMPTY: Self = Self {
        path: "",
        aliases: &[],
        about: "",
        usage: "",
        flags: &[],
        arguments: Arguments::Files,
        children: &[],
        action: Action::Group,
    };

    /// A command that is recognised only to explain that it is not supported.
    pub(crate) const fn unsupported(path: &'static str, reason: &'static str) -> Self {
        Self {
            path,
            action: Action::Unsupported(reason),
            ..Self::EMPTY
        }
    }

    /// Whether this is kubectl itself.
    pub(crate) fn is_root(&self) -> bool {
        self.path.is_empty()
    }

    /// The subcommands that help and completion list.
    pub(crate) fn listed_subcommands(&self) -> impl Iterator<Item = &'static Command> {
        self.children
            .iter()
            .copied()
            .filter(|child| !child.is_hidden())
    }

    /// The index of the first word that is neither a flag nor a flag's value.
    pub(crate) fn first_argument(&self, words: &[String]) -> Option<usize> {
        cobra::first_argument(&cobra::flag_set(&[self]), words)
    }

    /// Follows `words` to the deepest subcommand that they name.
    pub(crate) fn find(&self, words: &[String]) -> cobra::Found<'_, Self> {
        cobra::find(self, words)
    }
}

impl cobra::Command for Command {
    const ALLOWS_UNDERSCORES: bool = true;

    fn name(&self) -> &'static str {
        self.path
            .split_whitespace()
            .next_back()
            .unwrap_or("kubectl")
    }

    fn summary(&self) -> &'static str {
        self.about
    }

    fn local_flags(&self) -> Vec<Flag> {
        self.flags.concat()
    }

    fn persistent_flags(&self) -> Vec<Flag> {
        if self.is_root() {
            GLOBAL.to_vec()
        } else {
            Vec::new()
        }
    }

    fn subcommands(&self) -> Vec<&Self> {
        self.children.to_vec()
    }

    fn alias_names(&self) -> &[&str] {
        self.aliases
    }

    fn is_hidden(&self) -> bool {
        matches!(self.action, Action::Unsupported(_))
    }
}
