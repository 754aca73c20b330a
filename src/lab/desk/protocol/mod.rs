//! What the page and the server say to each other.
//!
//! The desk's URL ends in `#token=TOKEN`, and in `&open=/lab/NAME` or `&open=/exam/NAME` if it was
//! started for one. HTTP serves only the page's files. Everything else goes over WebSockets, whose
//! first message has the token. If that is wrong, the server closes with [`close::REFUSED`].
//! No message to the server may be longer than 64 KiB.
//!
//! **`/socket`** carries JSON. The page sends [`Hello`] and gets [`Message::Welcome`]. Then each
//! [`Call`], such as `{"id": 1, "type": "check", "lab": "etcd-quorum"}`, is answered by one
//! [`Message::Reply`] or [`Message::Error`], in any order. The state of the lab or exam that the page
//! watches is pushed, so a reload needs nothing but [`Request::Watch`].
//!
//! **`/terminal`** carries one terminal. The page sends [`Attach`]. Binary messages are then input
//! and output, and text messages from the page are [`Control`]s. The output begins with a reset and
//! the terminal's present contents. A page that falls behind with [`Control::Written`] misses output
//! and gets the contents again, so it only ever has to write what arrives.

#[cfg(test)]
mod tests;

use engine::{
    course::{
        catalog::{Catalog, Domain},
        readiness::Readiness,
        view::HintStatus,
    },
    exam,
    run::inspect::{Cluster, History, HistoryQuery, Keys, KeysQuery},
};
use lab_format::Name;
use serde::{Deserialize, Serialize};

/// The codes with which the server closes a WebSocket. After any other, the page may reconnect.
pub(crate) mod close {
    /// The token is missing or wrong.
    pub(crate) const REFUSED: u16 = 4401;
    /// The terminal has ended, or never existed.
    pub(crate) const ENDED: u16 = 4404;
    /// Another page has attached to the terminal.
    pub(crate) const TAKEN_OVER: u16 = 4409;
}

/// The first message on `/socket`.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Hello {
    pub token: String,
}

/// A lab or an exam. A drill is a lab.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RunId {
    /// A lab and an exam may have the same name.
    pub kind: Kind,
    /// The name that `kubedrill list` shows.
    pub name: Name,
}

/// Whether a [`RunId`] names a lab or an exam.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A lab or a drill.
    Lab,
    /// The labs of a pack, against one clock.
    Exam,
}

/// A request, with a number of the page's choice that its answer repeats.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Call {
    pub id: u64,
    #[serde(flatten)]
    pub request: Request,
}

/// What the page can ask for. The result is null unless one is named.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Request {
    /// The result is a [`Home`].
    Home,
    /// The result is the name of the drill to do next, given those `done` in this sitting.
    NextDrill {
        domain: Option<Domain>,
        #[serde(default)]
        done: Vec<String>,
    },
    /// Has [`Message::State`] sent now and at each change, instead of that of the run before.
    Watch { run: Option<RunId> },
    /// Resumes a saved run, or else begins one. Does nothing if it is running. The answer comes at
    /// once, and the outcome as a [`Phase`].
    Start {
        run: RunId,
        #[serde(flatten)]
        options: Start,
    },
    /// Switches the nodes off and keeps their files. A lab is graded first; an exam's clock goes on.
    Leave { run: RunId },
    /// Deletes a lab, running or not, or an exam that isn't running.
    Stop { run: RunId },
    /// Starts a running lab over, with the same values.
    Reset { lab: Name },
    /// Renews [`LabState::report`]. Meanwhile, [`RunState::checking`] is set.
    Check { lab: Name },
    /// Adds the next hint to [`TaskState::hints`].
    Hint { lab: Name, task: String },
    /// The result is a [`Solution`].
    Solution {
        lab: Name,
        task: Option<String>,
        #[serde(default)]
        confirmed: bool,
    },
    /// The result is a [`Cluster`].
    Cluster { lab: Name },
    /// The result is a [`Keys`].
    Keys { lab: Name, query: KeysQuery },
    /// The result is a [`History`].
    History { lab: Name, query: HistoryQuery },
    /// Tasks are numbered from 1.
    Flag {
        exam: Name,
        task: usize,
        flagged: bool,
    },
    /// Ends an exam. Ask [`ExamState::finish_question`] first.
    Finish { exam: Name },
    /// The result is the [`ExamReport`] of the last finished attempt.
    Report { exam: Name },
    /// Starts a task of that attempt as a lab, with the same values. The result is the lab's name.
    Retry { exam: Name, task: usize },
    /// The result is a [`TerminalInfo`]. The server opens none by itself. Without `node`, it is on
    /// the first of [`RunState::nodes`].
    OpenTerminal {
        run: RunId,
        node: Option<String>,
        #[serde(flatten)]
        size: Size,
    },
    /// Hangs a terminal up.
    CloseTerminal { terminal: u64 },
}

/// How a run is started.
#[derive(Debug, Clone, Copy, Default, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(default)]
pub(crate) struct Start {
    /// Deletes a saved run first.
    pub again: bool,
    pub seed: Option<u64>,
    /// Agrees to the download of [`RunState::downloads`].
    pub download: bool,
}

/// What the server sends on `/socket`.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Message {
    Welcome {
        version: &'static str,
    },
    Reply {
        id: u64,
        result: Answer,
    },
    /// `id` is null if the call couldn't be read.
    Error {
        id: Option<u64>,
        message: String,
    },
    State(Box<RunState>),
}

/// The result of a [`Request`].
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(untagged)]
pub(crate) enum Answer {
    Done,
    Home(Box<Home>),
    Name(Name),
    Solution(Solution),
    Cluster(Cluster),
    Keys(Keys),
    History(History),
    Report(Box<ExamReport>),
    Terminal(TerminalInfo),
}

/// What there is to do, and how far the learner has come.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Home {
    pub catalog: Catalog,
    pub readiness: Readiness,
}

/// All that the page shows of a lab or an exam.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct RunState {
    pub run: RunId,
    pub phase: Phase,
    /// The programs that it needs and this machine lacks. Ask before downloading them.
    pub downloads: Vec<Download>,
    /// Where terminals can be opened: the lab's own node first, or only `base`.
    pub nodes: Vec<String>,
    /// Oldest first. They end with their shell, and when a lab is reset.
    pub terminals: Vec<TerminalInfo>,
    /// The check that is being made for [`Request::Check`]; empty before the first.
    pub checking: Option<String>,
    /// Only while a lab is running.
    pub lab: Option<LabState>,
    /// Only while an exam is running.
    pub exam: Option<ExamState>,
}

/// Where a lab or an exam is in its life.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Phase {
    /// Not started, or deleted.
    Absent,
    /// It can be resumed. `next` is the lab for which it was left by the command `next`; that one
    /// has been started.
    Saved {
        started_at: String,
        next: Option<Name>,
    },
    /// `step` is a sentence.
    Starting { step: String },
    /// A lab that runs `elsewhere`, as in a terminal, can be used as usual, but not left.
    Running { elsewhere: bool },
    /// It is being graded or switched off.
    Stopping { step: String },
    /// The exam is over: ask for [`Request::Report`].
    Finished,
    /// `is_saved` says whether there still is a run to resume.
    Failed { message: String, is_saved: bool },
}

/// A program that can be downloaded.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Download {
    pub name: &'static str,
    pub url: String,
}

/// A running lab.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct LabState {
    pub title: String,
    pub intro: Text,
    /// How long it should take; a drill's par time.
    pub minutes: u32,
    pub is_drill: bool,
    pub seed: u64,
    pub worked_seconds: u64,
    pub tasks: Vec<TaskState>,
    pub has_solution: bool,
    /// The last grade since the lab started or resumed, also if `check` was typed in a terminal.
    pub report: Option<grade::Report>,
    /// Empty until the lab is solved, or its solution was shown.
    pub review: Text,
    /// The lab to do next, once this one is solved.
    pub next: Option<Name>,
}

/// A task of a running lab.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct TaskState {
    pub id: String,
    pub points: u32,
    pub node: String,
    pub text: Text,
    /// HTTP and HTTPS links to documentation.
    pub docs: Vec<String>,
    /// Those that were taken.
    pub hints: Vec<Text>,
    pub hint_status: HintStatus,
    /// When it first passed, if it did at the last check.
    pub solved_after_seconds: Option<u64>,
}

/// The answer to [`Request::Solution`].
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Solution {
    /// If the user agrees, ask again with `confirmed`.
    Confirm {
        question: String,
    },
    Steps {
        title: String,
        steps: Vec<Step>,
    },
}

/// Commands, and why they are typed.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Step {
    /// The ids of the tasks whose part starts here.
    pub starts: Vec<String>,
    pub reason: Text,
    pub commands: Vec<engine::course::walkthrough::Command>,
}

/// A running exam. It is sent every second, for the clock.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ExamState {
    pub view: exam::ExamView,
    pub intro: Text,
    /// The text of each of the view's tasks.
    pub texts: Vec<Text>,
    pub finish_question: String,
}

/// A finished exam.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ExamReport {
    pub report: exam::Report,
    /// One for each of the report's tasks.
    pub texts: Vec<ReportTexts>,
}

/// The texts about a task of a finished exam.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ReportTexts {
    pub text: Text,
    pub review: Text,
    pub solution: Vec<Step>,
}

/// A lab's Markdown. It is a tree, never HTML: markup in the source is part of the strings.
pub(crate) type Text = Vec<Node>;

/// A string, or an element such as `{"tag": "code", "children": ["ls"]}`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(untagged)]
pub(crate) enum Node {
    Text(String),
    Element {
        #[serde(flatten)]
        tag: Tag,
        children: Vec<Node>,
    },
}

/// The elements of a [`Text`], by their names in HTML. `code` and `pre` contain one string.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "tag", rename_all = "snake_case")]
pub(crate) enum Tag {
    P,
    Ul,
    Ol {
        start: u64,
    },
    Li,
    Pre,
    Blockquote,
    Code,
    Em,
    Strong,
    Br,
    /// Only to HTTP and HTTPS.
    A {
        href: String,
    },
}

/// An open terminal.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct TerminalInfo {
    pub id: u64,
    pub node: String,
}

/// The size of a terminal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Size {
    pub columns: u16,
    pub rows: u16,
}

/// The first message on `/terminal`. It must also have the token of a [`Hello`].
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Attach {
    pub terminal: u64,
    #[serde(flatten)]
    pub size: Size,
}

/// A text message on `/terminal`.
#[derive(Debug, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Control {
    Resize(Size),
    /// The page has put so many more bytes of output on its screen. It must report them all.
    Written {
        bytes: usize,
    },
}
