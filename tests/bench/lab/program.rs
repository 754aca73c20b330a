//! Runs the kubedrill that is measured.

use std::{
    fs,
    io::{self, BufRead as _, BufReader, Lines, PipeReader, PipeWriter, Write as _},
    path::{Path, PathBuf},
    process::{Child, Command},
};

use engine::run::isolated::TemporaryHome;
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};

use crate::Result;

/// A build of kubedrill, with a home directory of its own.
pub(crate) struct Kubedrill {
    program: PathBuf,
    pub(crate) home: TemporaryHome,
}

impl Kubedrill {
    pub(crate) fn new(program: PathBuf) -> Result<Self> {
        let home = TemporaryHome::new()?;
        Ok(Self { program, home })
    }

    pub(crate) fn command<const N: usize>(&self, args: [&str; N]) -> Command {
        let mut command = Command::new(&self.program);
        command.args(args).env("KUBEDRILL_HOME", self.home.path());
        command
    }

    /// Deletes the previous lab, and returns the command that starts `lab`, always
    /// with the same values.
    pub(crate) fn start(&self, lab: &Path) -> Command {
        // With `--again`, the deletion would count as a part of the start.
        let _ = self.command(["stop"]).output();
        let mut command = self.command(["start", "--seed=1"]);
        command.arg(lab);
        command
    }

    /// Writes a lab with nothing to do. `cluster` has the keys of its table `[cluster]`.
    pub(crate) fn empty_lab(&self, cluster: &str) -> Result<PathBuf> {
        const LAB: &str = r#"lab = { id = "bench", title = "Benchmark" }
            task = [{ id = "none", text = "Nothing to do.", check = [{ file = "/root/none" }] }]"#;
        let dir = self.home.path().join("bench");
        fs::create_dir_all(&dir)?;
        fs::write(
            dir.join("lab.toml"),
            format!("{LAB}\ncluster = {{ {cluster} }}\n"),
        )?;
        Ok(dir)
    }
}

/// The standard output of `command`, which must succeed.
pub(crate) fn output(command: &mut Command) -> Result<Vec<u8>> {
    let output = command.output()?;
    let errors = String::from_utf8_lossy(&output.stderr);
    match output.status.success() {
        true => Ok(output.stdout),
        false => Err(format!("{command:?} failed\n{errors}").into()),
    }
}

/// A process that gets SIGTERM when this is dropped.
pub(crate) struct Running(pub(crate) Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = kill(Pid::from_raw(self.0.id().cast_signed()), Signal::SIGTERM);
        let _ = self.0.wait();
    }
}

/// The shell of a lab or an exam.
pub(crate) struct Shell {
    /// Dropped first, because the end of its input would start the grading.
    _kubedrill: Running,
    input: PipeWriter,
    output: Lines<BufReader<PipeReader>>,
}

impl Shell {
    /// Runs `start` or `exam`, and waits until its shell has run a command.
    pub(crate) fn open(mut command: Command) -> Result<Self> {
        let ((stdin, input), (output, stdout)) = (io::pipe()?, io::pipe()?);
        command
            .stdin(stdin)
            .stderr(stdout.try_clone()?)
            .stdout(stdout);
        let mut shell = Self {
            _kubedrill: Running(command.spawn()?),
            input,
            output: BufReader::new(output).lines(),
        };
        // The command's ends of the pipes would keep them open.
        drop(command);
        shell.run(":")?;
        Ok(shell)
    }

    /// Runs `script`, which must succeed, and returns what it printed.
    pub(crate) fn run(&mut self, script: &str) -> Result<String> {
        const END: &str = "the script ended with ";
        // If kubedrill has failed already, its output says why.
        let _ = writeln!(
            self.input,
            "(eval {}); printf '\\n{END}%s\\n' $?",
            grade::quote(script)
        );
        let mut printed = String::new();
        for line in self.output.by_ref().map_while(io::Result::ok) {
            match line.strip_prefix(END) {
                Some("0") => return Ok(printed),
                Some(_) => break,
                None => printed += &format!("{line}\n"),
            }
        }
        Err(format!("a script failed\n{printed}").into())
    }
}
