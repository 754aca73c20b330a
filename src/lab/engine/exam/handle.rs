//! An exam as seen from one of its labs: the clock, the other labs, and moving between them.

use std::{
    sync::{
        Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use serde::{Deserialize, Serialize};

use crate::Error;

/// The state of the exam that the current lab belongs to.
#[derive(Debug)]
pub struct ExamHandle {
    /// All labs, in the pack's order.
    labs: Vec<LabEntry>,
    /// The index of the current lab.
    here: usize,
    ends: Instant,
    /// Whether the student has confirmed once that `next` is final.
    warned: AtomicBool,
    leave: Mutex<Option<Leave>>,
}

/// What the student sees of the exam at one moment.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ExamView {
    /// All labs, in the pack's order.
    pub labs: Vec<LabEntry>,
    /// The index of the current lab.
    pub here: usize,
    pub time_left: Duration,
}

/// What the student sees of one lab in the exam.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LabEntry {
    pub lab: String,
    pub title: String,
    /// Percent of the exam.
    pub weight: u32,
    pub state: LabState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum LabState {
    Here,
    Done,
    Skipped,
    ToCome,
}

/// How the student leaves a lab in an exam.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Leave {
    Next,
    Skip,
    Finish,
    /// To the lab with this zero-based index.
    Goto(usize),
}

/// The outcome of an exam command.
#[derive(Debug, PartialEq, Eq)]
pub enum CommandOutcome {
    Leaves(Leave),
    /// The student must confirm first.
    Asks(String),
}

/// A command that leaves a lab in an exam.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum ExamCommand {
    Next,
    Skip,
    /// To the lab with this number or name.
    Goto(Option<String>),
    Finish,
}

impl ExamCommand {
    /// What the student types.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Next => "next",
            Self::Skip => "skip",
            Self::Goto(_) => "goto",
            Self::Finish => "finish",
        }
    }
}

impl ExamHandle {
    pub fn new(labs: Vec<LabEntry>, here: usize, ends: Instant, warned: bool) -> Self {
        Self {
            labs,
            here,
            ends,
            warned: AtomicBool::new(warned),
            leave: Mutex::new(None),
        }
    }

    pub fn view(&self) -> ExamView {
        ExamView {
            labs: self.labs.clone(),
            here: self.here,
            time_left: self.time_left(),
        }
    }

    pub(super) fn is_warned(&self) -> bool {
        self.warned.load(Ordering::SeqCst)
    }

    pub fn time_left(&self) -> Duration {
        self.ends.saturating_duration_since(Instant::now())
    }

    /// How the student chose to leave; `None` until they do.
    pub fn left(&self) -> Option<Leave> {
        self.leave.lock().ok().and_then(|word| *word)
    }

    /// Handles a command that leaves the lab. `can_ask` is false without a terminal, and once the
    /// student has confirmed.
    ///
    /// # Errors
    /// There is no such lab to go to.
    pub fn take(&self, command: &ExamCommand, can_ask: bool) -> Result<CommandOutcome, Error> {
        let said = self.resolve(command, can_ask)?;
        if let (CommandOutcome::Leaves(leave), Ok(mut wish)) = (&said, self.leave.lock()) {
            *wish = Some(*leave);
        }
        Ok(said)
    }

    fn resolve(&self, command: &ExamCommand, can_ask: bool) -> Result<CommandOutcome, Error> {
        let open = self.count(LabState::Skipped) + self.count(LabState::ToCome);
        let can_ask = can_ask && open > 0 && !self.time_left().is_zero();
        let leave = match command {
            ExamCommand::Next if can_ask && !self.is_warned() => {
                return Ok(CommandOutcome::Asks(
                    "`next` finishes this lab for good; use `skip` to come back to it later. \
                     You won't be asked again. Finish this lab?"
                        .into(),
                ));
            }
            ExamCommand::Next => {
                self.warned.store(true, Ordering::SeqCst);
                Leave::Next
            }
            ExamCommand::Skip if open == 0 => {
                return Err(Error::Usage(
                    "there is no other lab to go to; `finish` ends the exam".into(),
                ));
            }
            ExamCommand::Skip => Leave::Skip,
            ExamCommand::Goto(lab) => self.find(lab.as_deref())?,
            ExamCommand::Finish if can_ask => return Ok(CommandOutcome::Asks(self.open_items())),
            ExamCommand::Finish => Leave::Finish,
        };
        Ok(CommandOutcome::Leaves(leave))
    }

    fn count(&self, state: LabState) -> usize {
        self.labs.iter().filter(|lab| lab.state == state).count()
    }

    /// The confirmation prompt for `finish`, which says what is left to do.
    fn open_items(&self) -> String {
        let mut parts = Vec::new();
        for (count, what) in [
            (self.count(LabState::Skipped), "skipped"),
            (self.count(LabState::ToCome), "not started"),
        ] {
            match count {
                0 => {}
                1 => parts.push(format!("1 lab was {what}")),
                _ => parts.push(format!("{count} labs were {what}")),
            }
        }
        let time = minutes(self.time_left());
        let verb = if time.starts_with("1 ") { "is" } else { "are" };
        format!("{}, {time} {verb} left. End the exam?", parts.join(", "))
    }

    /// The lab that `goto` names, by its number or its name.
    fn find(&self, wanted: Option<&str>) -> Result<Leave, Error> {
        let usage = |message: String| Err(Error::Usage(message));
        let Some(wanted) = wanted else {
            return usage("`goto` requires a lab, as in `goto 2`; `task` lists them".into());
        };
        let at = self
            .labs
            .iter()
            .enumerate()
            .position(|(at, lab)| lab.lab == wanted || (at + 1).to_string() == wanted);
        let Some(at) = at else {
            return usage(format!(
                "the exam has no lab `{wanted}`; `task` shows the labs with their numbers"
            ));
        };
        match self.labs[at].state {
            LabState::Here => usage("you are already in that lab".into()),
            LabState::Done => usage(format!(
                "you finished lab {} with `next` and can't go back to it",
                at + 1
            )),
            LabState::Skipped | LabState::ToCome => Ok(Leave::Goto(at)),
        }
    }
}

/// Formats an exam's remaining time: in minutes, rounded up, or in seconds below one minute.
pub fn minutes(time: Duration) -> String {
    match time.as_secs_f64() {
        ..60.0 => format!("{} s", time.as_secs()),
        ..=60.0 => "1 minute".to_owned(),
        seconds => format!("{:.0} minutes", (seconds / 60.0).ceil()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn clock(states: &[LabState], seconds: u64) -> ExamHandle {
        let entry = |state: &LabState| LabEntry {
            lab: format!("lab-{state:?}").to_lowercase(),
            title: String::new(),
            weight: 1,
            state: *state,
        };
        let here = states.iter().position(|state| *state == LabState::Here);
        ExamHandle::new(
            states.iter().map(entry).collect(),
            here.unwrap_or(0),
            Instant::now() + Duration::from_secs(seconds),
            false,
        )
    }

    const MANY: [LabState; 5] = [
        LabState::Done,
        LabState::Skipped,
        LabState::Here,
        LabState::ToCome,
        LabState::ToCome,
    ];

    #[test]
    fn finishing_with_open_labs_needs_confirmation() {
        let question =
            "1 lab was skipped, 2 labs were not started, 10 minutes are left. End the exam?";
        let said = clock(&MANY, 600)
            .take(&ExamCommand::Finish, true)
            .expect("a word");
        assert_eq!(said, CommandOutcome::Asks(question.into()));
        let done = [LabState::Done, LabState::Here];
        for (states, seconds, can_ask) in [
            (&MANY[..], 600, false),
            (&MANY, 0, true),
            (&done, 600, true),
        ] {
            let clock = clock(states, seconds);
            let said = clock.take(&ExamCommand::Finish, can_ask).expect("a word");
            assert_eq!(said, CommandOutcome::Leaves(Leave::Finish));
            assert_eq!(clock.left(), Some(Leave::Finish));
        }
    }

    #[test]
    fn next_warns_once_that_it_is_final() {
        let clock = clock(&MANY, 600);
        // The question is repeated until the student has confirmed once.
        for _ in 0..2 {
            assert!(matches!(
                clock.take(&ExamCommand::Next, true),
                Ok(CommandOutcome::Asks(_))
            ));
            assert_eq!(clock.left(), None);
        }
        for can_ask in [false, true] {
            let said = clock.take(&ExamCommand::Next, can_ask).expect("a word");
            assert_eq!(said, CommandOutcome::Leaves(Leave::Next));
        }
    }

    #[test]
    fn goto_takes_the_number_or_name_of_an_open_lab() {
        for (wanted, at) in [
            (Some("2"), Some(1)),
            (Some("lab-skipped"), Some(1)),
            (Some("5"), Some(4)),
            (Some("lab-done"), None),
            (Some("3"), None),
            (Some("6"), None),
            (Some("0"), None),
            (None, None),
        ] {
            let clock = clock(&MANY, 600);
            let said = clock
                .take(&ExamCommand::Goto(wanted.map(String::from)), true)
                .ok();
            assert_eq!(
                said,
                at.map(|at| CommandOutcome::Leaves(Leave::Goto(at))),
                "{wanted:?}"
            );
        }
        let alone = clock(&[LabState::Done, LabState::Here], 600);
        assert!(alone.take(&ExamCommand::Skip, true).is_err());
    }

    #[test]
    fn minutes_are_rounded_up() {
        for (millis, text) in [
            (0, "0 s"),
            (59_900, "59 s"),
            (60_000, "1 minute"),
            (60_100, "2 minutes"),
            (7_199_990, "120 minutes"),
            (7_200_000, "120 minutes"),
        ] {
            assert_eq!(minutes(Duration::from_millis(millis)), text);
        }
    }
}
