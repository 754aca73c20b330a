//! Renders the templates in a file's strings.
//!
//! A template is a program from a stranger, and the engine can't limit the memory that it uses. So
//! the templates of files that aren't built in run in a child process, which has resource limits.

use std::{
    collections::BTreeMap,
    io::{self, BufRead, BufReader, Write},
    ops::Range,
    path::Path,
    process::{Child, ChildStdout, Command, Stdio},
    sync::OnceLock,
};

use minijinja::{Environment, ErrorKind, UndefinedBehavior};
use serde::{Deserialize, Serialize};

use crate::{diagnostic::Diagnostics, standard};

/// How much all templates of one file may produce.
const MAX_OUTPUT_BYTES: usize = 1 << 20;

type Vars = BTreeMap<String, String>;

static WORKER_COMMAND: OnceLock<fn() -> Command> = OnceLock::new();

/// Registers the command that starts a child process, which must limit its resources and call
/// [`serve`]. Without one, all templates are rendered in this process.
pub fn set_worker_command(command: fn() -> Command) {
    let _ = WORKER_COMMAND.set(command);
}

/// The child's side. Reads the variables and then one template after another from standard input,
/// and writes each result to standard output, all as lines of JSON.
///
/// # Errors
/// The parent is gone.
pub fn serve() -> io::Result<()> {
    let mut lines = io::stdin().lines();
    let vars = serde_json::from_str(&lines.next().transpose()?.unwrap_or_default())?;
    let mut engine = Engine::new(&vars);
    for line in lines {
        let template: String = serde_json::from_str(&line?)?;
        send(&mut io::stdout(), &engine.render(&template))?;
    }
    Ok(())
}

fn send(to: &mut impl Write, value: &impl Serialize) -> io::Result<()> {
    let mut line = serde_json::to_vec(value)?;
    line.push(b'\n');
    to.write_all(&line).and_then(|()| to.flush())
}

/// Why a template could not be rendered.
#[derive(Serialize, Deserialize)]
enum Failure {
    Invalid {
        is_undefined: bool,
        /// Bytes of the template.
        range: Option<Range<usize>>,
        detail: String,
    },
    /// The file's templates together exceed a limit.
    Exhausted,
    /// The child process could not be started.
    NoWorker(String),
}

struct Engine {
    environment: Environment<'static>,
    vars: minijinja::Value,
    output_bytes: usize,
}

impl Engine {
    fn new(vars: &Vars) -> Self {
        let mut environment = Environment::new();
        // Otherwise release builds don't say which name is undefined.
        environment.set_debug(true);
        environment.set_undefined_behavior(UndefinedBehavior::Strict);
        let pairs = vars
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str()));
        Self {
            environment,
            vars: minijinja::Value::from_pairs(pairs),
            output_bytes: 0,
        }
    }

    fn render(&mut self, template: &str) -> Result<String, Failure> {
        let rendered = self.environment.render_str(template, self.vars.clone());
        let mut text = rendered.map_err(|error| {
            let detail = error.detail();
            let detail = detail.map_or_else(|| error.to_string(), str::to_owned);
            Failure::Invalid {
                is_undefined: error.kind() == ErrorKind::UndefinedError,
                range: error.range(),
                detail: format!("{detail:.500}"),
            }
        })?;
        self.output_bytes += text.len();
        if self.output_bytes > MAX_OUTPUT_BYTES {
            return Err(Failure::Exhausted);
        }
        // The engine drops a trailing newline.
        if template.ends_with('\n') && !text.ends_with('\n') {
            text.push('\n');
        }
        Ok(text)
    }
}

/// A child process that runs [`serve`].
struct Worker {
    child: Child,
    results: BufReader<ChildStdout>,
}

impl Worker {
    fn start(mut command: Command, vars: &Vars) -> io::Result<Self> {
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.stderr(Stdio::null()).spawn()?;
        let results = BufReader::new(child.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?);
        let mut worker = Self { child, results };
        worker.send(vars)?;
        Ok(worker)
    }

    fn send(&mut self, value: &impl Serialize) -> io::Result<()> {
        let stdin = self.child.stdin.as_mut();
        send(stdin.ok_or(io::ErrorKind::BrokenPipe)?, value)
    }

    fn render(&mut self, template: &str) -> Result<String, Failure> {
        let mut line = String::new();
        let answered = self
            .send(&template)
            .and_then(|()| self.results.read_line(&mut line));
        // The kernel ends a child that exceeds its limits.
        let result = answered.ok().and_then(|_| serde_json::from_str(&line).ok());
        result.unwrap_or(Err(Failure::Exhausted))
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        // This closes its standard input first.
        let _ = self.child.wait();
    }
}

enum Renderer {
    InProcess(Box<Engine>),
    /// No template has been seen yet.
    Idle(fn() -> Command, Vars),
    Isolated(Worker),
    /// An error was reported that also applies to all later templates.
    Failed,
}

/// Renders the templates of one file.
pub(crate) struct Templates(Renderer);

impl Templates {
    pub(crate) fn new(file: &Path, vars: &Vars) -> Self {
        Self(match WORKER_COMMAND.get() {
            Some(command) if !standard::is_builtin(file) => Renderer::Idle(*command, vars.clone()),
            _ => Renderer::InProcess(Box::new(Engine::new(vars))),
        })
    }

    /// `None` if an earlier failure covers this template.
    fn evaluate(&mut self, template: &str) -> Option<Result<String, Failure>> {
        match &mut self.0 {
            Renderer::InProcess(engine) => Some(engine.render(template)),
            Renderer::Isolated(worker) => Some(worker.render(template)),
            Renderer::Idle(command, vars) => match Worker::start(command(), vars) {
                Ok(worker) => {
                    self.0 = Renderer::Isolated(worker);
                    self.evaluate(template)
                }
                Err(error) => Some(Err(Failure::NoWorker(error.to_string()))),
            },
            Renderer::Failed => None,
        }
    }

    /// Renders the string at `span`. Returns `None` after reporting an error.
    pub(crate) fn render(
        &mut self,
        template: &str,
        span: Range<usize>,
        diagnostics: &mut Diagnostics,
    ) -> Option<String> {
        if !template.contains('{') {
            return Some(template.to_owned());
        }
        let (message, label) = match self.evaluate(template)? {
            Ok(text) => return Some(text),
            Err(Failure::Invalid {
                is_undefined,
                range,
                detail,
            }) => {
                let raw = diagnostics.text().get(span.clone()).unwrap_or_default();
                let span = match (raw.find(template), range) {
                    (Some(offset), Some(range)) => {
                        span.start + offset + range.start..span.start + offset + range.end
                    }
                    // Escapes shift the positions, so point at the whole string.
                    _ => span,
                };
                let message = match is_undefined {
                    true => "undefined variable in a template",
                    false => "invalid template",
                };
                diagnostics.add("lab::template", span, message, detail).help =
                    Some("variables are declared in [vars]".into());
                return None;
            }
            Err(Failure::Exhausted) => (
                "the file's templates need too much time or memory",
                "stopped here; expected smaller loops and shorter text".to_owned(),
            ),
            Err(Failure::NoWorker(reason)) => ("could not start rendering templates", reason),
        };
        self.0 = Renderer::Failed;
        diagnostics.add("lab::template", span, message, label);
        None
    }
}
