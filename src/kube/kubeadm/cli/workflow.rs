//! Commands that consist of phases, which can be skipped or run alone.

use std::rc::Rc;

use go::pflag::Flag;

use super::{Command, Invocation, flags};
use crate::error::{Context as _, Result, go_list};

/// What the phases of a command share.
pub(crate) trait Data: Sized + 'static {
    /// Reads the command line and the configuration. A phase that runs alone has fewer flags.
    fn load(invocation: &Invocation) -> Result<Self>;

    /// The phases to skip. `given` are those of `--skip-phases`.
    fn skipped(&mut self, given: &[String]) -> Vec<String>;

    /// Runs before the first phase of the whole command.
    fn start(&mut self) -> Result {
        Ok(())
    }

    /// Runs after the last phase of the whole command.
    fn finish(&mut self) -> Result {
        Ok(())
    }
}

type Step<D> = Box<dyn Fn(&mut D) -> Result>;

/// A phase. If it has children, its own step runs before theirs.
pub(crate) struct Phase<D> {
    usage: &'static str,
    /// Empty for a phase that has no command.
    summary: &'static str,
    flags: Vec<Flag>,
    needs: &'static [&'static str],
    step: Option<Step<D>>,
    children: Vec<Phase<D>>,
    /// The flags of its subcommand `all`, if it has one.
    all: Option<Vec<Flag>>,
}

impl<D> Phase<D> {
    /// `usage` is its name, followed by its argument if it takes one.
    pub(crate) fn new(usage: &'static str, summary: &'static str) -> Self {
        Self {
            usage,
            summary,
            flags: Vec::new(),
            needs: &[],
            step: None,
            children: Vec::new(),
            all: None,
        }
    }

    /// Adds flags that it has when it runs alone.
    pub(crate) fn flags(mut self, flags: &[Flag]) -> Self {
        self.flags.extend(flags);
        self
    }

    /// Names phases that must run in the same command.
    pub(crate) fn needs(self, needs: &'static [&'static str]) -> Self {
        Self { needs, ..self }
    }

    pub(crate) fn run(self, step: impl Fn(&mut D) -> Result + 'static) -> Self {
        Self {
            step: Some(Box::new(step)),
            ..self
        }
    }

    pub(crate) fn children(mut self, children: impl IntoIterator<Item = Self>) -> Self {
        self.children.extend(children);
        self
    }

    /// Adds the subcommand `all`, with the flags of the children and `more`.
    pub(crate) fn with_all(self, more: &[Flag]) -> Self {
        let flags = self
            .children
            .iter()
            .flat_map(|child| &child.flags)
            .chain(more);
        Self {
            all: Some(
                flags
                    .filter(|flag| flag.name != "print-manifest")
                    .copied()
                    .collect(),
            ),
            ..self
        }
    }

    fn name(&self) -> &'static str {
        self.usage.split(' ').next().unwrap_or_default()
    }
}

/// All phases in their order, with names such as `certs/ca`.
fn flatten<D>(phases: &[Phase<D>]) -> Vec<(String, &Phase<D>)> {
    let mut all = Vec::new();
    for phase in phases {
        all.push((phase.name().to_owned(), phase));
        all.extend(
            phase
                .children
                .iter()
                .map(|child| (format!("{}/{}", phase.name(), child.name()), child)),
        );
    }
    all
}

fn is_within(name: &str, selector: &str) -> bool {
    name.strip_prefix(selector)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Runs the phase `only`, or else the whole command.
fn run<D: Data>(phases: &[Phase<D>], only: Option<&str>, invocation: &Invocation) -> Result {
    let mut data = D::load(invocation)?;
    let skipped = data.skipped(invocation.flags.list("skip-phases"));
    if only.is_none() {
        data.start()?;
    }
    let mut chosen = flatten(phases);
    if let Some(unknown) = skipped
        .iter()
        .find(|name| !chosen.iter().any(|known| known.0 == **name))
    {
        return Err(format!("invalid phase name: {unknown}"));
    }
    chosen.retain(|(name, _)| {
        only.is_none_or(|only| is_within(name, only))
            && !skipped.iter().any(|skip| is_within(name, skip))
    });
    for (name, phase) in &chosen {
        let missing = Vec::from_iter(
            phase
                .needs
                .iter()
                .filter(|needed| !chosen.iter().any(|other| other.0 == **needed)),
        );
        if !missing.is_empty() {
            return Err(format!(
                "unresolved dependencies:\n\tmissing {} phase(s) needed by {name:?} phase",
                go_list(missing)
            ));
        }
    }
    for (name, phase) in chosen {
        if let Some(step) = &phase.step {
            step(&mut data).context(format!("error execution phase {name}"))?;
        }
    }
    if only.is_none() {
        data.finish()
    } else {
        Ok(())
    }
}

/// Makes `command` run the phases, and adds `--skip-phases` and the subcommand `phase`.
pub(crate) fn bind<D: Data>(command: Command, phases: Vec<Phase<D>>) -> Command {
    let (phases, max_args) = (Rc::new(phases), command.max_args);
    let alone = |usage: &'static str, summary: &'static str, flags: &[Flag], name: String| {
        let phases = Rc::clone(&phases);
        let command = Command::new(usage, summary).flags(flags).max_args(max_args);
        command.run(move |invocation| run(&phases, Some(&name), invocation))
    };
    let subcommands = phases
        .iter()
        .filter(|phase| !phase.summary.is_empty())
        .map(|phase| {
            if phase.children.is_empty() {
                return alone(
                    phase.usage,
                    phase.summary,
                    &phase.flags,
                    phase.name().into(),
                );
            }
            let all = phase
                .all
                .iter()
                .map(|flags| alone("all", "Run all of these phases", flags, phase.name().into()));
            let children = phase.children.iter().map(|child| {
                alone(
                    child.usage,
                    child.summary,
                    &child.flags,
                    format!("{}/{}", phase.name(), child.name()),
                )
            });
            Command::new(phase.usage, phase.summary).children(all.chain(children))
        });
    let phase = Command::new("phase", "Run one phase of this command").children(subcommands);
    let listed = flatten(&phases)
        .into_iter()
        .filter(|(_, phase)| !phase.summary.is_empty());
    let listing = cobra::section(
        "Its phases are:",
        listed
            .map(|(name, phase)| (name, phase.summary.into()))
            .collect(),
    );
    command
        .details(listing.trim_start())
        .flags(&[flags::list("skip-phases", "The phases to leave out")])
        .children([phase])
        .run(move |invocation| run(&phases, None, invocation))
}
