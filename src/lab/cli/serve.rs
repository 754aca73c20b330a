//! Serves `check`, `task`, `hint` and the other lab commands to nodes and other terminals.
//!
//! Each connection carries one request, any number of progress updates and one answer, each a line
//! of JSON.

use std::{
    fs,
    io::{self, BufRead, BufReader, IsTerminal, Write},
    os::{
        fd::{AsFd, AsRawFd},
        unix::{
            fs::PermissionsExt,
            net::{UnixListener, UnixStream},
        },
    },
    path::Path,
    sync::{
        Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use grade::{Report, TaskReport};
use lab_format::{Lab, model::Task};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use serde::{Deserialize, Serialize};

use crate::{
    clock::{self, Clock, Said},
    error::{Error, status},
    page::Page,
    paint::Paint,
    render::{self, Asked, Graded},
    stage::Stage,
};

/// A lab command, and the terminal that it was typed in.
#[derive(Debug, Serialize, Deserialize)]
pub struct Request {
    /// `check`, `task`, `hint`, an exam command, or `reset` or `stop` from the host.
    pub word: String,
    /// The argument: a task, or the lab for `goto`.
    pub task: Option<String>,
    pub json: bool,
    pub color: bool,
    /// The width of the client's terminal; `None` disables wrapping.
    #[serde(default)]
    pub columns: Option<usize>,
    /// Its height; `None` disables truncation.
    #[serde(default)]
    pub rows: Option<usize>,
    /// Whether the client can ask the user for confirmation.
    #[serde(default)]
    pub can_ask: bool,
}

impl Request {
    /// A request whose answer will be printed to standard output.
    pub fn new(word: &str, task: Option<String>) -> Self {
        let page = Page::for_stdout();
        Self {
            word: word.to_owned(),
            task,
            json: false,
            color: page.paint.on,
            columns: page.columns,
            rows: page.rows,
            can_ask: io::stdin().is_terminal() && io::stderr().is_terminal(),
        }
    }
}

/// A progress update, sent before the answer.
#[derive(Debug, Serialize, Deserialize)]
pub struct Progress {
    /// The name of the running check.
    pub looking: String,
}

/// The result of a request.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Answer {
    pub status: u8,
    /// For standard output.
    pub text: String,
    /// For standard error.
    pub trouble: String,
    /// A question that the user must confirm before the command takes effect; empty if none.
    #[serde(default)]
    pub question: String,
}

impl Answer {
    fn says(text: String) -> Self {
        Self {
            text,
            ..Self::default()
        }
    }
}

/// State shared between the request handler and the thread that runs the lab.
#[derive(Debug, Default)]
pub struct Wishes {
    pub reset: AtomicBool,
    pub stop: AtomicBool,
    /// Whether the lab is running a script, which can't start over.
    is_script: bool,
    /// `None` outside an exam.
    pub clock: Option<Clock>,
    /// The report from the last `check` of the whole lab, if any.
    told: Mutex<Option<Report>>,
}

impl Wishes {
    /// The state for a lab in an exam.
    pub fn exam(clock: Clock) -> Self {
        Self {
            clock: Some(clock),
            ..Self::default()
        }
    }

    /// The state for a lab that runs a script from standard input.
    pub fn script() -> Self {
        Self {
            is_script: true,
            ..Self::default()
        }
    }

    /// Whether `report` has nothing new compared with the last `check`.
    pub fn was_told(&self, report: &Report) -> bool {
        let told = self.told.lock();
        told.is_ok_and(|told| told.as_ref().is_some_and(|told| told.says_as_much(report)))
    }

    /// Whether a reset or a stop was requested.
    pub fn any(&self) -> bool {
        self.reset.load(Ordering::SeqCst) || self.stop.load(Ordering::SeqCst)
    }
}

/// A path to `name` through `/proc/self/fd`, which always fits the length limit for socket paths.
fn short(dir: &fs::File, name: &str) -> std::path::PathBuf {
    Path::new("/proc/self/fd")
        .join(dir.as_raw_fd().to_string())
        .join(name)
}

/// Connects to the lab at `socket`.
///
/// # Errors
/// Nothing is listening.
pub fn connect(socket: &Path) -> io::Result<UnixStream> {
    let dir = fs::File::open(socket.parent().unwrap_or(Path::new("/")))?;
    let name = socket
        .file_name()
        .and_then(|name| name.to_str())
        .unwrap_or_default();
    UnixStream::connect(short(&dir, name))
}

/// Creates the lab's non-blocking listening socket.
///
/// # Errors
/// The socket can't be created.
pub fn listen(socket: &Path) -> Result<UnixListener, Error> {
    let io = |what| {
        move |source| Error::Io {
            what,
            path: socket.to_owned(),
            source,
        }
    };
    let dir = fs::File::open(socket.parent().unwrap_or(Path::new("/"))).map_err(io("open"))?;
    // A killed kubedrill may have left a stale socket.
    let _ = fs::remove_file(socket);
    let listener = UnixListener::bind(short(&dir, "lab.sock")).map_err(io("create"))?;
    // A node's root is a different user on the host.
    fs::set_permissions(socket, fs::Permissions::from_mode(0o777))
        .map_err(io("set the permissions of"))?;
    listener.set_nonblocking(true).map_err(io("listen on"))?;
    Ok(listener)
}

/// Serves requests until the other end of `done` is closed. An error ends only its own connection.
pub fn serve(listener: &UnixListener, stage: &Stage, wishes: &Wishes, done: &io::PipeReader) {
    loop {
        let mut ends =
            [done.as_fd(), listener.as_fd()].map(|fd| PollFd::new(fd, PollFlags::POLLIN));
        if poll(&mut ends, PollTimeout::NONE).is_ok() && ends[0].any() == Some(true) {
            return;
        }
        match listener.accept() {
            Ok((stream, _)) => {
                let _ = answer(stream, stage, wishes);
            }
            // Don't spin while there are no file descriptors left.
            Err(_) => std::thread::sleep(Duration::from_millis(5)),
        }
    }
}

fn answer(mut stream: UnixStream, stage: &Stage, wishes: &Wishes) -> io::Result<()> {
    stream.set_nonblocking(false)?;
    stream.set_read_timeout(Some(Duration::from_secs(2)))?;
    let mut line = String::new();
    BufReader::new(io::Read::take(&stream, 1 << 16)).read_line(&mut line)?;
    let request: Request = serde_json::from_str(&line)?;
    let looking = |what: &str| {
        let progress = Progress {
            looking: what.to_owned(),
        };
        if let Ok(mut line) = serde_json::to_vec(&progress) {
            line.push(b'\n');
            // The client may have disconnected.
            let _ = (&stream).write_all(&line);
        }
    };
    let answer = respond(&request, stage, wishes, &looking);
    let answer = answer.unwrap_or_else(|error| Answer {
        status: error.status(),
        trouble: error.to_string(),
        ..Answer::default()
    });
    serde_json::to_writer(&mut stream, &answer)?;
    stream.write_all(b"\n")
}

fn respond(
    request: &Request,
    stage: &Stage,
    wishes: &Wishes,
    looking: &dyn Fn(&str),
) -> Result<Answer, Error> {
    let page = Page {
        paint: Paint::elsewhere(request.color),
        columns: request.columns,
        rows: request.rows,
    };
    if let Some(clock) = &wishes.clock {
        return exam_word(request, stage, clock, page);
    }
    let text = match request.word.as_str() {
        word if clock::leaves(word) => {
            return Err(Error::Usage(format!(
                "`{word}` works only in an exam; use `exit` to leave and grade this lab"
            )));
        }
        "check" => return check(request, stage, wishes, page, looking),
        "task" => task(request.task.as_deref(), stage, None, page)?,
        "hint" => hint(stage, request.task.as_deref(), page)?,
        "words" => words(
            "lab",
            "`task`, `hint` and `check`; `exit` leaves and grades",
            page,
        ),
        "reset" if wishes.is_script => {
            return Err(Error::Usage(
                "this lab is running a script and can't start over; `kubedrill stop` stops it"
                    .into(),
            ));
        }
        "reset" => {
            wishes.reset.store(true, Ordering::SeqCst);
            "The lab is starting over.\n".into()
        }
        // Otherwise a submission could turn its failure into "no grade".
        "stop" if std::env::var_os(crate::host::PARENT).is_some() => {
            return Err(Error::Usage(
                "this lab is being graded and can't be stopped".into(),
            ));
        }
        "stop" => {
            wishes.stop.store(true, Ordering::SeqCst);
            String::new()
        }
        other => return Err(Error::Usage(format!("unknown lab command `{other}`"))),
    };
    Ok(Answer::says(text))
}

fn check(
    request: &Request,
    stage: &Stage,
    wishes: &Wishes,
    page: Page,
    looking: &dyn Fn(&str),
) -> Result<Answer, Error> {
    let wanted = request
        .task
        .as_deref()
        .map(|wanted| find(&stage.lab, wanted));
    let wanted = wanted.transpose()?;
    let report = stage.check(looking)?;
    // Show the grade even if it can't be saved.
    let pace = stage.remember(&report);
    let trouble = pace.as_ref().err().map_or(String::new(), Error::to_string);
    if let (None, Ok(mut told)) = (wanted, wishes.told.lock()) {
        *told = Some(report.clone());
    }
    let graded = Graded {
        report: &report,
        lab: &stage.lab,
        pace: &pace.unwrap_or_default(),
        page,
    };
    let one = wanted.and_then(|wanted| report.tasks.iter().find(|task| task.id == wanted.id));
    let (text, status) = match one {
        _ if request.json => (json(&report)?, grade_status(&report)),
        Some(one) => (graded.task(one), task_status(one)),
        None => (graded.summary(), grade_status(&report)),
    };
    Ok(Answer {
        status,
        trouble,
        ..Answer::says(text)
    })
}

/// Finds a task by id or number.
///
/// # Errors
/// There is no such task.
fn find<'a>(lab: &'a Lab, wanted: &str) -> Result<&'a Task, Error> {
    let tasks = &lab.tasks;
    let by_id = tasks.iter().find(|task| task.id == wanted);
    let by_number = || {
        let at = wanted.parse::<usize>().ok()?.checked_sub(1)?;
        tasks.get(at)
    };
    by_id.or_else(by_number).ok_or_else(|| {
        let ids: Vec<_> = tasks.iter().map(|task| task.id.as_str()).collect();
        let near = lab_format::diagnostic::nearest(wanted, &ids);
        Error::Usage(match near {
            Some(near) => format!("there is no task `{wanted}`; did you mean `{near}`?"),
            None => format!(
                "there is no task `{wanted}`; choose from {}",
                ids.join(", ")
            ),
        })
    })
}

/// What `task` shows: an overview, one task, `all`, or the `review` of a lab that is solved.
fn task(
    wanted: Option<&str>,
    stage: &Stage,
    clock: Option<&Clock>,
    page: Page,
) -> Result<String, Error> {
    let lab = &stage.lab;
    let asked = Asked {
        lab,
        pace: stage.pace()?,
        clock,
        page,
    };
    let is_solved = || {
        let solved = |task: &Task| asked.pace.solved_after.contains_key(&task.id);
        clock.is_none() && lab.tasks.iter().all(solved)
    };
    Ok(match wanted {
        None => asked.overview(),
        Some(wanted) => match find(lab, wanted) {
            Ok(task) => asked.task(task),
            Err(_) if wanted == ALL => asked.everything(),
            Err(_) if wanted == REVIEW && is_solved() => page.text("", &lab.review) + "\n",
            Err(_) if wanted == REVIEW => {
                let words = "the review is available once `check` shows that the lab is solved";
                return Err(Error::Usage(words.into()));
            }
            Err(error) => return Err(error),
        },
    })
}

/// The special arguments of `task`.
const ALL: &str = "all";
const REVIEW: &str = "review";

/// The help text that lists a node's commands.
fn words(of: &str, words: &str, page: Page) -> String {
    let text = format!(
        "This is a node of the {of}. Here you can use {words}. Run all other kubedrill commands \
         in another terminal on your own machine."
    );
    page.text("", &text) + "\n"
}

/// Handles a request during an exam, which has no `check` and no `hint`.
fn exam_word(request: &Request, stage: &Stage, clock: &Clock, page: Page) -> Result<Answer, Error> {
    match request.word.as_str() {
        "task" => {
            let text = task(request.task.as_deref(), stage, Some(clock), page)?;
            Ok(Answer::says(text))
        }
        "words" => {
            let known = "`task`, `next`, `skip`, `goto` and `finish`; `exit` takes a break";
            Ok(Answer::says(words("exam", known, page)))
        }
        word if clock::leaves(word) => {
            let said = clock.take(word, request.task.as_deref(), request.can_ask)?;
            let question = match said {
                Said::Leaves(_) => String::new(),
                Said::Asks(question) => question,
            };
            Ok(Answer {
                question,
                ..Answer::default()
            })
        }
        word => Err(Error::Usage(format!(
            "there is no `{word}` in an exam: it is graded at the end. `next` opens the next \
             lab, `finish` ends the exam."
        ))),
    }
}

/// A report as JSON, with a trailing newline.
///
/// # Errors
/// Serialization fails, which doesn't happen for a report.
pub fn json(report: &Report) -> Result<String, Error> {
    let mut text =
        serde_json::to_string_pretty(report).map_err(|error| Error::Failed(error.to_string()))?;
    text.push('\n');
    Ok(text)
}

/// The exit status for a report.
pub fn grade_status(report: &Report) -> u8 {
    if report.solved() {
        status::DONE
    } else if report.unknown() {
        status::COULD_NOT_LOOK
    } else {
        status::NOT_SOLVED
    }
}

/// The exit status for a single task.
fn task_status(task: &TaskReport) -> u8 {
    match (task.solved(), task.failed()) {
        (true, _) => status::DONE,
        (_, true) => status::NOT_SOLVED,
        _ => status::COULD_NOT_LOOK,
    }
}

fn hint(stage: &Stage, wanted: Option<&str>, page: Page) -> Result<String, Error> {
    let mut record = stage.session.load()?;
    let Some(wanted) = wanted else {
        let mut text = String::from("`hint TASK` shows the next hint for a task:\n\n");
        for task in &stage.lab.tasks {
            let taken = record.hints.get(&task.id).copied().unwrap_or(0);
            let next = render::next_hint(task, taken);
            let all = task.hints.len();
            text += &format!("  {:<12} {taken} of {all} used{next}\n", task.id);
        }
        return Ok(text);
    };
    let task = find(&stage.lab, wanted)?;
    let taken = record.hints.entry(task.id.clone()).or_insert(0);
    // The last hint can be read again at no further cost.
    let again = *taken == task.hints.len();
    *taken = taken.saturating_add(1).min(task.hints.len());
    let text = render::hint(task, *taken, again, page);
    stage.session.save(&record)?;
    Ok(text)
}
