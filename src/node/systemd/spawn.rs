//! Starts the processes of a service.

use std::fs;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};

use nix::fcntl::OFlag;
use nix::sys::resource::{Resource, setrlimit};
use sandbox::guest::{self, Context as _, Plan, User};
use sandbox::{Error, Result};

use super::group::find_group;
use super::invocation::Invocation;
use super::service::Service;
use super::syntax;
use super::unit::{Command, Type};

impl Service {
    fn environment(&self, user: &User) -> Result<Vec<(String, String)>> {
        let mut env = vec![("PATH".to_owned(), guest::DEFAULT_PATH.to_owned())];
        env.push(("LANG".to_owned(), "C.UTF-8".to_owned()));
        if self.unit.user.is_some() {
            env.retain(|(name, _)| name != "PATH" && name != "LANG");
            env.extend(user.login_environment());
        }
        if self.unit.kind == Type::Notify {
            env.push(("NOTIFY_SOCKET".to_owned(), super::NOTIFY_SOCKET.to_owned()));
        }
        env.extend(self.unit.environment.iter().cloned());
        for (path, optional) in &self.unit.environment_files {
            match fs::read_to_string(path) {
                Ok(text) => env.extend(syntax::parse_environment_file(&text)),
                Err(_) if *optional => {}
                Err(error) => {
                    return Err(error).with_context(|| format!("read {}", path.display()));
                }
            }
        }
        if let Some(main) = self.main {
            env.push(("MAINPID".to_owned(), main.to_string()));
        }
        // The last assignment to a name wins.
        let mut seen = std::collections::BTreeSet::new();
        env.reverse();
        env.retain(|(name, _)| seen.insert(name.clone()));
        env.reverse();
        Ok(env)
    }

    /// Checks the required environment files before forking, as systemd does.
    fn check_environment_files(&self) -> Result<()> {
        for (path, optional) in &self.unit.environment_files {
            if let (Err(error), false) = (fs::File::open(path), optional) {
                let why = posix::strerror(&error);
                return Err(Error::Unit(format!(
                    "Failed to load environment files: {why}"
                )));
            }
        }
        Ok(())
    }

    /// Forks a process of the service. Returns its PID and the end of the pipe
    /// on which its output arrives.
    pub(super) fn spawn(
        &mut self,
        command: &Command,
        sockets: &[OwnedFd],
    ) -> Result<(i32, OwnedFd)> {
        self.check_environment_files()?;
        if self.unit.start.first() == Some(command) {
            self.invocation = Invocation::of(&self.unit, |_| true);
        }
        let (ours, theirs) = nix::unistd::pipe2(OFlag::O_CLOEXEC).context("create a pipe")?;
        let Some(pid) = guest::fork().context("fork")? else {
            drop(ours);
            let (status, text) = self.exec_in_child(command, &theirs, sockets);
            let name = &self.unit.name;
            text.lines().for_each(|line| eprintln!("<3>{name}: {line}"));
            std::process::exit(status);
        };
        Ok((pid, ours))
    }

    /// Runs in the forked child. Returns only on failure, with systemd's exit status for it.
    fn exec_in_child(
        &self,
        command: &Command,
        output: &OwnedFd,
        sockets: &[OwnedFd],
    ) -> (i32, String) {
        let _ = nix::unistd::setsid();
        let streams = || -> Result<()> {
            let null = fs::File::open("/dev/null").context("open /dev/null")?;
            nix::unistd::dup2_stdin(&null).context("set the input")?;
            nix::unistd::dup2_stdout(output).context("set the output")?;
            nix::unistd::dup2_stderr(output).context("set the output")
        };
        if let Err(error) = streams() {
            return (209, error.to_string());
        }
        let name = self
            .unit
            .user
            .as_deref()
            .filter(|_| !command.privileged)
            .unwrap_or("root");
        let mut user = match User::find(name) {
            Ok(user) => user,
            Err(_) => {
                return (
                    217,
                    format!("Failed to determine user credentials: No such process ({name})"),
                );
            }
        };
        if let Some(group) = self.unit.group.as_deref().filter(|_| !command.privileged) {
            match find_group(group) {
                Some(gid) => user.gid = gid,
                None => {
                    return (
                        216,
                        format!("Failed to determine group credentials ({group})"),
                    );
                }
            }
        }
        let mut env = match self.environment(&user) {
            Ok(env) => env,
            Err(error) => return (1, format!("Failed to load environment files: {error}")),
        };
        if !sockets.is_empty() {
            env.push(("LISTEN_FDS".to_owned(), sockets.len().to_string()));
            env.push(("LISTEN_PID".to_owned(), std::process::id().to_string()));
        }
        if let Some(limit) = self.unit.open_files {
            // Only real root can exceed the hard limit.
            let _ = setrlimit(Resource::RLIMIT_NOFILE, limit, limit);
        }
        for path in &self.unit.directories {
            if fs::create_dir_all(path).is_ok() {
                let _ = std::os::unix::fs::chown(path, Some(user.uid), Some(user.gid));
            }
        }
        let mut argv = if command.literal {
            command.words.clone()
        } else {
            syntax::replace_variables(&command.words, &env)
        };
        if argv.is_empty() {
            return (203, "Failed to execute command: it is empty".to_owned());
        }
        let program = argv[0].clone();
        if command.own_argv0 && argv.len() > 1 {
            argv.remove(0);
        }
        let cwd = match &self.unit.directory {
            Some(path) if path == Path::new("~") => user.home.clone(),
            Some(path) => path
                .strip_prefix("-")
                .map_or_else(|_| path.clone(), PathBuf::from),
            None => PathBuf::from("/"),
        };
        if !cwd.is_dir() {
            let shown = cwd.display();
            return (
                200,
                format!("Changing to the requested working directory failed: {shown}"),
            );
        }
        if let Err(error) = user.switch_to() {
            return (217, format!("Failed to set up user: {error}"));
        }
        let user = User {
            uid: 0,
            gid: 0,
            ..user
        };
        let plan = Plan {
            argv,
            env,
            cwd,
            cwd_or_root: false,
            user,
            dies_with_parent: false,
            program: Some(program.clone()),
        };
        let (_, text) = guest::execute_with_sockets(&plan, sockets);
        (203, describe_exec_failure(&program, &text))
    }
}

/// systemd's two lines about a program that can't be executed.
fn describe_exec_failure(program: &str, otherwise: &str) -> String {
    let (step, reason) = match nix::unistd::access(program, nix::unistd::AccessFlags::X_OK) {
        Err(errno) => ("locate executable", errno.desc()),
        Ok(()) => ("execute", otherwise),
    };
    format!(
        "Failed to {step} {program}: {reason}\nFailed at step EXEC spawning {program}: {reason}"
    )
}
