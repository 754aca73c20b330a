//! Injects a lab's faults into running nodes, after the grader has recorded the initial state.

mod damage;
mod files;
mod plan;
mod relay;

use std::{
    collections::HashSet,
    io::{self, Read},
    path::Path,
    process::Stdio,
    thread,
    time::{Duration, Instant},
};

use lab_format::fault::Fault;
use plan::{Contents, MAX_FILE_BYTES, Step};
use sandbox::{Exec, File, Sandbox};

use crate::error::Error;

/// How long to wait for the process in a fault's `ends`. The kubelet's grace period is 30 s.
const TIMEOUT: Duration = Duration::from_secs(45);

/// Injects the faults in order. Calls `record` after the last one, and after each that changes an
/// object, because the next may stop etcd.
///
/// # Errors
/// A fault can't be applied to its node, or the process it should end keeps running.
pub(crate) fn inject(
    sandbox: &Sandbox,
    faults: &[Fault],
    now: i64,
    record: &mut dyn FnMut() -> Result<(), Error>,
) -> Result<(), Error> {
    for (number, fault) in faults.iter().enumerate() {
        tracing::debug!(number = number + 1, fault.node, "injecting a fault");
        if fault.removes(&fault.node) {
            sandbox.kill_node(&fault.node)?;
            continue;
        }
        let before = running_pids(sandbox, fault)?;
        signal(sandbox, fault, "-STOP")
            .and_then(|()| inject_one(sandbox, fault, now))
            .and_then(|()| signal(sandbox, fault, "-KILL"))
            .map_err(|reason| {
                Error::Failed(format!(
                    "could not inject fault {} on {}: {reason}",
                    number + 1,
                    fault.node
                ))
            })?;
        await_end(sandbox, fault, &before)?;
        if matches!(fault.kind, lab_format::fault::FaultKind::Object { .. })
            && number + 1 < faults.len()
        {
            record()?;
        }
    }
    faults.last().map_or(Ok(()), |_| record())
}

fn inject_one(sandbox: &Sandbox, fault: &Fault, now: i64) -> Result<(), String> {
    let files = plan::files(&fault.kind);
    let mut read = Vec::new();
    for path in &files.reads {
        let bytes = read_file(sandbox, &fault.node, path);
        read.push(bytes.map_err(|error| format!("{path}: {error}"))?);
    }
    let written = files::apply(&fault.kind, &read, now).map_err(|error| error.to_string())?;
    for ((path, mode), contents) in files.writes.iter().zip(written) {
        match contents {
            Contents::Whole(bytes) => {
                let file = File::new(path, bytes).mode(*mode);
                sandbox
                    .write_file(&fault.node, &file)
                    .map_err(|error| error.to_string())?;
            }
            Contents::Patch { offset, bytes } => {
                let seek = offset.to_string();
                run(sandbox, &fault.node, PATCH, &[path, &seek], &bytes)?;
            }
        }
    }
    if let Some(Step { script, words }) = plan::step(&fault.kind, &fault.kills) {
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        run(sandbox, &fault.node, script, &words, &[])?;
    }
    Ok(())
}

/// Reads a node's file. An ordinary user can't open the files of the lab's other users from
/// outside, so root on the node reads those.
fn read_file(sandbox: &Sandbox, node: &str, path: &str) -> io::Result<Vec<u8>> {
    let limit = MAX_FILE_BYTES as u64 + 1;
    let mut bytes = Vec::new();
    match sandbox.open_in_node(node, Path::new(path)) {
        Err(denied) if denied.kind() == io::ErrorKind::PermissionDenied => {
            let cat = sandbox.command(node, &Exec::new(["cat", path]));
            let mut cat = cat.map_err(io::Error::other)?;
            cat.stdin(Stdio::null()).stderr(Stdio::null());
            let mut cat = cat.stdout(Stdio::piped()).spawn()?;
            if let Some(output) = cat.stdout.take() {
                output.take(limit).read_to_end(&mut bytes)?;
            }
            if !cat.wait()?.success() {
                return Err(denied);
            }
        }
        file => drop(file?.take(limit).read_to_end(&mut bytes)?),
    }
    match bytes.len() > MAX_FILE_BYTES {
        true => Err(io::ErrorKind::FileTooLarge.into()),
        false => Ok(bytes),
    }
}

/// Writes standard input into file `$1` at offset `$2`, without truncating the file.
const PATCH: &str = "dd of=\"$1\" oflag=seek_bytes seek=\"$2\" conv=notrunc status=none";

/// Sends a signal to the processes that the fault kills; there may be none.
fn signal(sandbox: &Sandbox, fault: &Fault, name: &str) -> Result<(), String> {
    match fault.kills.as_str() {
        "" => Ok(()),
        // pkill exits with 1 if nothing matches. That is fine: then nothing uses the files.
        kills => {
            let script = "pkill \"$1\" -x \"$2\" || [ $? = 1 ]";
            run(sandbox, &fault.node, script, &[name, kills], &[])
        }
    }
}

/// Runs a script on the node. If it fails, the error includes its standard error.
fn run(
    sandbox: &Sandbox,
    node: &str,
    script: &str,
    words: &[&str],
    input: &[u8],
) -> Result<(), String> {
    let line = [&["/bin/bash", "-c", script, "bash"], words].concat();
    let ended = sandbox.run(node, &Exec::new(line), input);
    ended.map_err(|error| error.to_string())
}

/// The PIDs of the processes named by the fault's `ends`.
fn running_pids(sandbox: &Sandbox, fault: &Fault) -> Result<HashSet<i32>, Error> {
    if fault.ends.is_empty() {
        return Ok(HashSet::new());
    }
    let all = sandbox.node_processes(&fault.node)?;
    Ok(all
        .iter()
        .filter(|process| process.name() == fault.ends)
        .map(|process| process.pid)
        .collect())
}

fn await_end(sandbox: &Sandbox, fault: &Fault, before: &HashSet<i32>) -> Result<(), Error> {
    let begun = Instant::now();
    while running_pids(sandbox, fault)?
        .intersection(before)
        .next()
        .is_some()
    {
        if begun.elapsed() > TIMEOUT {
            let message = format!(
                "the fault on {} did not stop {} within {} s",
                fault.node,
                fault.ends,
                TIMEOUT.as_secs()
            );
            return Err(Error::Failed(message));
        }
        thread::sleep(Duration::from_millis(20));
    }
    Ok(())
}
