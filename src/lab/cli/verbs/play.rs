//! `play`: runs a solution step by step, then grades it.

use std::{
    io::{self, IsTerminal, Read, Write},
    process::{ChildStdin, ChildStdout, Stdio},
    time::Duration,
};

use engine::{
    RunningLab,
    course::{
        view::{LabView, Progress},
        walkthrough::{Step, Walkthrough, matching_solution},
    },
    error::grade_status,
    host,
    run::request::LabRequest,
    script::shell::Rewriter,
    state::session::{Session, seed_or_random},
};
use unicode_width::UnicodeWidthStr as _;

use crate::{
    args::Play,
    error::Error,
    events::with_progress,
    find, interrupt,
    page::Page,
    paint::Paint,
    render::{self, LabScreen},
    streams::Filtered,
};

/// Marks the end of a command's output. Commands don't print this byte.
const END_MARKER: u8 = 0x1e;

pub(crate) fn run(args: &Play) -> Result<u8, Error> {
    let dir = find::lab(&args.lab)?;
    let seed = seed_or_random(args.seed)?;
    let lab = grade::load(&dir, seed)?;
    let matching = matching_solution(&lab).map_or(1, |at| at + 1);
    let number = args.solution.unwrap_or(matching);
    let Some(solution) = number.checked_sub(1).and_then(|at| lab.solutions.get(at)) else {
        let message = format!("--solution must be between 1 and {}", lab.solutions.len());
        return Err(Error::Usage(message));
    };
    let lab = grade::load_with(&dir, seed, &solution.given)?;
    let Walkthrough { title, steps, .. } = Walkthrough::new(&lab, solution, None);
    let session = Session::at(&host::home()?, &lab.id.for_play()).temporary();
    if session.load().is_ok_and(|saved| saved.lab == session.name) {
        return Err(Error::Usage(format!(
            "the demonstration would replace your saved lab `{0}`; `kubedrill stop {0}` deletes it",
            session.name
        )));
    }
    let plan = LabRequest::same_as(&lab, &args.binaries.overrides()).plan(&session, None)?;
    super::tools::offer(&lab.tools);
    // A demonstration is never resumed.
    interrupt::install_handlers(&session, || None)?;
    let running_lab = with_progress("starting", |on_event| plan.start(on_event))?;
    let page = Page::for_stdout();
    let paint = page.paint;
    let asked = LabScreen {
        lab: &LabView::new(&running_lab.lab),
        progress: Progress::default(),
        page: page.unlimited(),
    };
    let mut screen = Pager::new(args.fast);
    let heading = paint.bold(&format!("Solution {number}: {title}"));
    let begin = format!("{}\n{heading}\n\n", asked.assignment());
    let played = screen
        .show(begin.as_bytes())
        .and_then(|()| run_steps(&running_lab, &steps, &mut screen, page));
    played.map_err(Error::io(
        "run the solution on",
        running_lab.lab.home_node(),
    ))?;
    let report = with_progress("checking", |on_event| running_lab.check(on_event))?;
    let text = render::report(
        &report,
        Some(&LabView::with_grade(&running_lab.lab, &report)),
        page.unlimited(),
    );
    // The reader may be gone.
    let _ = screen.show(text.as_bytes());
    running_lab.delete()?;
    super::stop::print_discarded(&running_lab)?;
    Ok(grade_status(&report))
}

fn run_steps(
    running_lab: &RunningLab,
    steps: &[Step],
    screen: &mut Pager,
    page: Page,
) -> io::Result<()> {
    let paint = page.paint;
    let home = running_lab.lab.home_node();
    let mut shell = running_lab
        .sandbox
        .command(home, &running_lab.script_shell())
        .map_err(io::Error::other)?
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()?;
    let (Some(mut input), Some(mut output)) = (shell.stdin.take(), shell.stdout.take()) else {
        return Err(io::Error::other("the shell has no pipes"));
    };
    input.write_all(b"exec 2>&1\n")?;
    let mut rewriter = Rewriter::default();
    for step in steps {
        screen.pause(paint)?;
        for line in render::step_comments(step, page).lines() {
            screen.show(format!("{}\n", paint.dim(line)).as_bytes())?;
        }
        for command in &step.commands {
            if command.repeats {
                screen.show(format!("{}\n", paint.dim(render::REPEAT_NOTE)).as_bytes())?;
            }
            screen.type_out(&format!("root@{home}:~# "), &command.typed)?;
            for line in command.source.lines() {
                input.write_all(&rewriter.line(line.as_bytes()))?;
            }
            if !rewriter.is_nested() {
                show_output(&mut input, &mut output, screen)?;
            }
        }
        screen.show(b"\n")?;
    }
    input.write_all(&rewriter.finish())?;
    show_output(&mut input, &mut output, screen)?;
    drop(input);
    shell.wait()?;
    screen.pause(paint)
}

/// A simple pager that pauses before output scrolls off the screen.
struct Pager {
    out: Filtered<io::Stdout>,
    /// Whether commands are typed letter by letter.
    types: bool,
    /// The maximum number of lines between pauses; `None` disables pausing.
    room: Option<usize>,
    /// Lines since the last pause.
    lines: usize,
    /// Characters on the current line.
    column: usize,
    columns: usize,
}

impl Pager {
    fn new(fast: bool) -> Self {
        let page = Page::for_stdout();
        let is_watched = !fast && io::stdin().is_terminal();
        Self {
            out: Filtered::new(io::stdout()),
            types: !fast && page.paint.on,
            room: page.available_rows().filter(|_| is_watched),
            lines: 0,
            column: 0,
            columns: page.columns.unwrap_or(80),
        }
    }

    /// Prints, and waits each time the screen is full.
    fn show(&mut self, mut text: &[u8]) -> io::Result<()> {
        while let Some(end) = text.iter().position(|byte| *byte == b'\n') {
            self.out.write_all(&text[..=end])?;
            self.column += String::from_utf8_lossy(&text[..end]).width();
            text = &text[end + 1..];
            // A long line wraps onto several rows.
            self.lines += 1 + self.column.saturating_sub(1) / self.columns;
            self.column = 0;
            if self.room.is_some_and(|room| self.lines >= room) {
                self.pause(Paint::for_stdout())?;
            }
        }
        self.out.write_all(text)?;
        self.column += String::from_utf8_lossy(text).width();
        self.out.flush()
    }

    fn type_out(&mut self, prompt: &str, command: &str) -> io::Result<()> {
        self.show(prompt.as_bytes())?;
        if self.types {
            for letter in command.chars() {
                self.show(letter.encode_utf8(&mut [0; 4]).as_bytes())?;
                std::thread::sleep(Duration::from_millis(12));
            }
            std::thread::sleep(Duration::from_millis(250));
            return self.show(b"\n");
        }
        self.show(format!("{command}\n").as_bytes())
    }

    /// Waits for Enter if anything was printed since the last pause. `q` or the end of input
    /// disables pausing.
    fn pause(&mut self, paint: Paint) -> io::Result<()> {
        if self.room.is_none() || self.lines == 0 {
            return Ok(());
        }
        write!(
            self.out,
            "{}",
            paint.dim("-- Enter to continue, q to run to the end --")
        )?;
        self.out.flush()?;
        let mut answer = String::new();
        let read = io::stdin().read_line(&mut answer)?;
        // Enter moved the cursor down. Move back up and erase the prompt.
        let up = if read == 0 { "" } else { "\x1b[A" };
        write!(self.out, "{up}\r\x1b[K")?;
        if read == 0 || answer.trim() == "q" {
            self.room = None;
        }
        self.lines = 0;
        self.out.flush()
    }
}

/// Copies what the shell prints until it has run all commands so far.
fn show_output(
    input: &mut ChildStdin,
    output: &mut ChildStdout,
    screen: &mut Pager,
) -> io::Result<()> {
    writeln!(input, "printf '\\036'")?;
    let mut buffer = [0; 4096];
    loop {
        let count = output.read(&mut buffer)?;
        if count == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let text = &buffer[..count];
        if let Some(end) = text.iter().position(|byte| *byte == END_MARKER) {
            return screen.show(&text[..end]);
        }
        screen.show(text)?;
    }
}
