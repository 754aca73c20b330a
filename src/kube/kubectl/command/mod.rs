//! The definition of a command. Each file in `verbs/` defines its own; parsing, help and shell
//! completion all follow from it.

pub mod help;

use crate::cx::Cx;
use crate::error::Outcome;
use crate::flags::GLOBAL;
use go::pflag::{Flag, FlagSet};
use kube_api::kubeconfig::Section;
use std::pin::Pin;

/// A command, or a group of commands.
pub struct Command {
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
    /// Pairs of a description and a command line without `kubectl`.
    pub examples: &'static [(&'static str, &'static str)],
    /// What shell completion offers as arguments.
    pub arguments: Arguments,
    /// Its subcommands, in the order of the help.
    pub children: &'static [&'static Command],
    /// What it does.
    pub action: Action,
}

/// A command in progress.
pub type CommandFuture<'a> = Pin<Box<dyn Future<Output = Outcome> + 'a>>;

/// What a command does.
pub enum Action {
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
pub enum Arguments {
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
    pub const EMPTY: Self = Self {
        path: "",
        aliases: &[],
        about: "",
        usage: "",
        flags: &[],
        examples: &[],
        arguments: Arguments::Files,
        children: &[],
        action: Action::Group,
    };

    /// A command that is recognised only to explain that it is not supported.
    pub const fn unsupported(path: &'static str, reason: &'static str) -> Self {
        Self {
            path,
            action: Action::Unsupported(reason),
            ..Self::EMPTY
        }
    }

    /// Whether this is kubectl itself.
    pub fn is_root(&self) -> bool {
        self.path.is_empty()
    }

    /// The last word of the command.
    pub fn name(&self) -> &'static str {
        self.path
            .split_whitespace()
            .next_back()
            .unwrap_or("kubectl")
    }

    /// The subcommands that help and completion list.
    pub fn listed_subcommands(&self) -> impl Iterator<Item = &'static Command> {
        self.children
            .iter()
            .copied()
            .filter(|child| !matches!(child.action, Action::Unsupported(_)))
    }

    /// Its own and the global flags, with their defaults.
    pub fn flag_set(&self) -> FlagSet {
        let own = if self.is_root() {
            GLOBAL.to_vec()
        } else {
            self.flags.concat()
        };
        FlagSet::new(&own, GLOBAL).allow_underscores()
    }

    /// The index of the first word that is neither a flag nor a flag's value.
    pub fn first_argument(&self, words: &[String]) -> Option<usize> {
        go::cobra::first_argument(&self.flag_set(), words)
    }

    /// Follows `words` to the deepest subcommand that they name. Returns it, or this command if
    /// they name none, and the remaining words.
    pub fn find(&'static self, words: &[String]) -> (&'static Command, Vec<String>) {
        let (mut command, mut rest) = (self, words.to_vec());
        while let Some(at) = command.first_argument(&rest) {
            let word = rest[at].as_str();
            let mut children = command.children.iter();
            let Some(child) = children.find(|c| c.name() == word || c.aliases.contains(&word))
            else {
                break;
            };
            command = child;
            rest.remove(at);
        }
        (command, rest)
    }
}
