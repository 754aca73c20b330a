//! `scp` between nodes. Files travel over `ssh` as a stream of headers (one line of JSON each) and
//! contents. The remote side runs this program with `--send` or `--receive`.

use std::fs;
use std::io::{self, BufRead, BufReader, IsTerminal as _, Read, Write};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Component, Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use posix::Outcome;
use posix::getopt::Parser;
use posix::strerror;
use serde::{Deserialize, Serialize};

const USAGE: &str = "usage: scp [-346ABCOpqRrsTv] [-c cipher] [-D sftp_server_path] [-F ssh_config]\n           \
[-i identity_file] [-J destination] [-l limit] [-o ssh_option]\n           \
[-P port] [-S program] [-X sftp_option] source ... target";

/// What comes next in the stream.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Header {
    /// `size` bytes follow.
    File {
        name: String,
        mode: u32,
        size: u64,
    },
    /// The following entries are inside it, until [`Header::Up`].
    Directory {
        name: String,
        mode: u32,
    },
    Up,
    /// A file couldn't be read; the transfer continues.
    Error(String),
}

#[derive(Debug, Default)]
struct Options {
    recursive: bool,
    /// `-q`: no progress meter.
    quiet: bool,
    paths: Vec<String>,
}

/// A local or remote path.
#[derive(Debug, PartialEq)]
struct Location {
    /// `user@node` or `node`; `None` for a local path.
    host: Option<String>,
    path: String,
}

/// The entry point.
pub fn run(words: &[String]) -> Outcome {
    // `Ok(false)` is a failure that has already been reported.
    let outcome = match words.first().map(String::as_str) {
        Some("--send") => {
            let mut out = io::stdout().lock();
            let recursive = words.get(1).is_some_and(|word| word == "r");
            let paths = words.get(2..).unwrap_or_default();
            let sent = send_all(paths, recursive, false, &mut out);
            sent.and_then(|()| out.flush()).map(|()| true)
        }
        Some("--receive") => {
            let target = words.get(1).map_or(".", String::as_str);
            receive(&mut BufReader::new(io::stdin().lock()), target, false)
        }
        _ => copy(&parse(words)?),
    };
    let is_complete = outcome.map_err(|error| format!("scp: {}", strerror(&error)))?;
    Ok(u8::from(!is_complete))
}

fn parse(words: &[String]) -> Result<Options, String> {
    let (mut options, mut parser) = (Options::default(), Parser::new(words));
    while let Some(letter) = parser
        .next_option()
        .and_then(|option| option.chars().nth(1))
    {
        match letter {
            'r' => options.recursive = true,
            'q' => options.quiet = true,
            '3' | '4' | '6' | 'A' | 'B' | 'C' | 'O' | 'p' | 'R' | 's' | 'T' | 'v' => {}
            'c' | 'D' | 'F' | 'i' | 'J' | 'l' | 'o' | 'P' | 'S' | 'X' => {
                // These options have no effect in a lab, so skip their value.
                let missing = || format!("scp: option requires an argument -- {letter}\n{USAGE}");
                parser.value().ok_or_else(missing)?;
            }
            other => return Err(format!("scp: unknown option -- {other}\n{USAGE}")),
        }
    }
    options.paths = parser.operands;
    if options.paths.len() < 2 {
        return Err(USAGE.to_owned());
    }
    Ok(options)
}

/// `node:path` is on another node, unless a slash comes before the colon.
fn parse_location(word: &str) -> Location {
    match word.split_once(':') {
        Some((host, path)) if !host.is_empty() && !host.contains('/') => Location {
            host: Some(host.to_owned()),
            path: if path.is_empty() { "." } else { path }.to_owned(),
        },
        _ => Location {
            host: None,
            path: word.to_owned(),
        },
    }
}

fn copy(options: &Options) -> io::Result<bool> {
    let Some((target, sources)) = options.paths.split_last() else {
        return Ok(false);
    };
    let target = parse_location(target);
    if sources.len() > 1 && target.host.is_none() && !Path::new(&target.path).is_dir() {
        eprintln!("scp: {}: Not a directory", target.path);
        return Ok(false);
    }
    let mut whole = true;
    for source in sources {
        whole &= copy_one(&parse_location(source), &target, options)?;
    }
    Ok(whole)
}

fn copy_one(source: &Location, target: &Location, options: &Options) -> io::Result<bool> {
    let recursive = if options.recursive { "r" } else { "-" };
    let meter = !options.quiet && io::stdout().is_terminal();
    let paths = [source.path.clone()];
    match (&source.host, &target.host) {
        (None, None) => {
            let mut bytes = Vec::new();
            send_all(&paths, options.recursive, false, &mut bytes)?;
            receive(&mut bytes.as_slice(), &target.path, false)
        }
        (None, Some(host)) => {
            let mut far = remote_command(host, &["--receive", &target.path])
                .stdin(Stdio::piped())
                .spawn()?;
            if let Some(input) = far.stdin.take() {
                let mut input = io::BufWriter::new(input);
                // If the remote side failed, it prints its own error.
                let sent = send_all(&paths, options.recursive, meter, &mut input)
                    .and_then(|()| input.flush());
                drop(input);
                let ended = far.wait()?;
                return Ok(sent.is_ok() && ended.success());
            }
            Ok(far.wait()?.success())
        }
        (Some(host), None) => {
            let mut far = remote_command(host, &["--send", recursive, &source.path])
                .stdin(Stdio::null())
                .stdout(Stdio::piped())
                .spawn()?;
            let mut whole = true;
            if let Some(output) = far.stdout.take() {
                whole = receive(&mut BufReader::new(output), &target.path, meter)?;
            }
            Ok(far.wait()?.success() && whole)
        }
        (Some(from), Some(to)) => {
            let mut sender = remote_command(from, &["--send", recursive, &source.path])
                .stdin(Stdio::null())
                .stdout(Stdio::piped())
                .spawn()?;
            let stream = sender.stdout.take().map_or_else(Stdio::null, Stdio::from);
            let receiver = remote_command(to, &["--receive", &target.path])
                .stdin(stream)
                .status()?;
            Ok(sender.wait()?.success() && receiver.success())
        }
    }
}

/// A command that runs this program on `host` over `ssh`.
fn remote_command(host: &str, words: &[&str]) -> Command {
    let quoted: Vec<String> = words
        .iter()
        // Escape only spaces: as with scp, the remote shell expands `~` and `*`.
        .map(|word| word.replace(' ', "\\ "))
        .collect();
    let mut command = Command::new(sandbox::guest::PROGRAM);
    command
        .args(["ssh", "-T", host, sandbox::guest::PROGRAM, "scp"])
        .arg(quoted.join(" "));
    command
}

fn write_header(out: &mut impl Write, header: &Header) -> io::Result<()> {
    serde_json::to_writer(&mut *out, header)?;
    out.write_all(b"\n")
}

fn send_all(
    paths: &[String],
    recursive: bool,
    meter: bool,
    out: &mut impl Write,
) -> io::Result<()> {
    for path in paths {
        send(Path::new(path), path, recursive, meter, out)?;
    }
    Ok(())
}

fn send(
    path: &Path,
    shown: &str,
    recursive: bool,
    meter: bool,
    out: &mut impl Write,
) -> io::Result<()> {
    let send_error = |out: &mut _, text: String| write_header(out, &Header::Error(text));
    let found = match fs::metadata(path) {
        Ok(found) => found,
        Err(error) => return send_error(out, format!("{shown}: {}", strerror(&error))),
    };
    let name = fs::canonicalize(path)?.file_name().map_or_else(
        || "root".to_owned(),
        |name| name.to_string_lossy().into_owned(),
    );
    // For a symlink, copy the target under the link's name.
    let name = match path.components().next_back() {
        Some(Component::Normal(own)) => own.to_string_lossy().into_owned(),
        _ => name,
    };
    let mode = found.mode() & 0o7777;
    if found.is_dir() {
        if !recursive {
            return send_error(out, format!("{shown}: not a regular file"));
        }
        write_header(out, &Header::Directory { name, mode })?;
        let mut entries: Vec<PathBuf> = fs::read_dir(path)?
            .filter_map(|entry| Some(entry.ok()?.path()))
            .collect();
        entries.sort();
        for entry in entries {
            let shown = entry.display().to_string();
            send(&entry, &shown, recursive, meter, out)?;
        }
        return write_header(out, &Header::Up);
    }
    if !found.is_file() {
        return send_error(out, format!("{shown}: not a regular file"));
    }
    let file = match fs::File::open(path) {
        Ok(file) => file,
        Err(error) => return send_error(out, format!("{shown}: {}", strerror(&error))),
    };
    let size = found.len();
    let begun = Instant::now();
    let header = Header::File { name, mode, size };
    write_header(out, &header)?;
    let sent = io::copy(&mut file.take(size), out)?;
    // If the file has shrunk, pad it with zeros to the announced size.
    io::copy(&mut io::repeat(0).take(size - sent), out)?;
    if meter && let Header::File { name, .. } = header {
        print_progress(&name, size, begun);
    }
    Ok(())
}

/// Writes the incoming files to `target`. `Ok(false)` means that some were skipped and reported.
fn receive(stream: &mut impl BufRead, target: &str, meter: bool) -> io::Result<bool> {
    let target = Path::new(target);
    // The stack of directories being received.
    let mut into: Vec<PathBuf> = Vec::new();
    let mut whole = true;
    let mut line = String::new();
    loop {
        line.clear();
        if stream.read_line(&mut line)? == 0 {
            return Ok(whole);
        }
        let place = |name: &str, into: &[PathBuf]| match into.last() {
            Some(dir) => dir.join(name),
            None if target.is_dir() => target.join(name),
            None => target.to_owned(),
        };
        match serde_json::from_str(&line)? {
            Header::File { name, mode, size } => {
                let path = place(&check_file_name(&name)?, &into);
                let begun = Instant::now();
                write_file(stream, &path, mode, size)?;
                if meter {
                    print_progress(&name, size, begun);
                }
            }
            Header::Directory { name, mode } => {
                let path = place(&check_file_name(&name)?, &into);
                if !path.is_dir() {
                    fs::create_dir(&path).map_err(|error| with_path(&path, &error))?;
                    fs::set_permissions(&path, fs::Permissions::from_mode(mode | 0o700))?;
                }
                into.push(path);
            }
            Header::Up => {
                into.pop();
            }
            Header::Error(text) => {
                eprintln!("scp: {text}");
                whole = false;
            }
        }
    }
}

fn with_path(path: &Path, error: &io::Error) -> io::Error {
    io::Error::other(format!("{}: {}", path.display(), strerror(error)))
}

/// Rejects anything but a single path component, to prevent path traversal.
fn check_file_name(name: &str) -> io::Result<String> {
    let mut parts = Path::new(name).components();
    match (parts.next(), parts.next()) {
        (Some(Component::Normal(_)), None) => Ok(name.to_owned()),
        _ => Err(io::Error::other(format!("unexpected filename: {name}"))),
    }
}

fn write_file(stream: &mut impl BufRead, path: &Path, mode: u32, size: u64) -> io::Result<()> {
    let fresh = !path.exists();
    let mut file = fs::File::create(path).map_err(|error| with_path(path, &error))?;
    if fresh {
        file.set_permissions(fs::Permissions::from_mode(mode & 0o777))?;
    }
    let copied = io::copy(&mut stream.take(size), &mut file).map_err(|e| with_path(path, &e))?;
    match copied == size {
        true => Ok(()),
        false => Err(io::Error::other(format!(
            "{}: the connection was lost",
            path.display()
        ))),
    }
}

/// Prints the progress line for a finished file.
fn print_progress(name: &str, size: u64, begun: Instant) {
    let columns = sandbox::columns(io::stdout()).unwrap_or(80);
    println!("{}", progress(name, size, begun.elapsed(), columns));
}

/// The final line of OpenSSH's progress meter (`progressmeter.c`).
fn progress(name: &str, size: u64, took: Duration, columns: usize) -> String {
    const UNITS: [&str; 5] = ["  ", "KB", "MB", "GB", "TB"];
    let scale = |mut value: u64, limit: u64, mut unit: usize| {
        while value >= limit && unit + 1 < UNITS.len() {
            value = (value + 512) / 1024;
            unit += 1;
        }
        (value, unit)
    };
    let width = columns.saturating_sub(36);
    let name: String = name.chars().take(width).collect();
    let (amount, unit) = scale(size, 10_000, 0);
    let micros = u64::try_from(took.as_micros()).unwrap_or(u64::MAX).max(1);
    // In hundredths of a KiB per second, to allow for a decimal place.
    let rate = u128::from(size) * 100_000_000 / 1024 / u128::from(micros);
    let (rate, rate_unit) = scale(u64::try_from(rate).unwrap_or(u64::MAX), 100_000, 1);
    let (whole, tenth) = ((rate + 5) / 100, (rate + 5) / 10 % 10);
    let seconds = took.as_secs();
    format!(
        "{name:<width$} 100% {amount:>4}{} {whole:>3}.{tenth}{}/s   {:02}:{:02}    ",
        UNITS[unit],
        UNITS[rate_unit],
        seconds / 60,
        seconds % 60
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn locations_and_options_are_parsed_like_scp() {
        let host = |word: &str| parse_location(word).host;
        assert_eq!(host("etcd1:/tmp/x").as_deref(), Some("etcd1"));
        assert_eq!(host("root@etcd1:").as_deref(), Some("root@etcd1"));
        assert_eq!(host("/a:b"), None);
        assert_eq!(host("./a:b"), None);
        let words = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        let options = parse(&words("-r -o StrictHostKeyChecking=no -P22 a b:/c")).expect("read");
        assert!(options.recursive);
        assert_eq!(options.paths, ["a", "b:/c"]);
        assert!(parse(&words("one")).is_err());
        assert!(parse(&words("-Z a b")).is_err());
    }

    #[test]
    fn progress_lines_match_scp() {
        let line = |size, millis| progress("snap.db", size, Duration::from_millis(millis), 60);
        assert_eq!(
            line(123, 10),
            "snap.db                  100%  123    12.0KB/s   00:00    "
        );
        assert_eq!(
            line(20_971_520, 2_000),
            "snap.db                  100%   20MB  10.0MB/s   00:02    "
        );
        assert!(progress("long-name", 0, Duration::ZERO, 40).starts_with("long 100%    0   "));
    }

    #[test]
    fn a_directory_tree_is_copied_completely() {
        let from = tempfile::tempdir().expect("a directory");
        let to = tempfile::tempdir().expect("a directory");
        fs::create_dir(from.path().join("d")).expect("made");
        fs::write(from.path().join("d/a"), "hello\n").expect("written");
        fs::write(from.path().join("d/empty"), "").expect("written");
        let mut bytes = Vec::new();
        let source = [from.path().join("d").display().to_string()];
        send_all(&source, true, false, &mut bytes).expect("sent");
        let target = to.path().display().to_string();
        assert!(receive(&mut bytes.as_slice(), &target, false).expect("received"));
        let read = fs::read_to_string(to.path().join("d/a")).expect("there");
        assert_eq!(read, "hello\n");
        assert!(to.path().join("d/empty").exists());
        // If the target isn't a directory, it becomes the new name.
        let renamed = to.path().join("e").display().to_string();
        assert!(receive(&mut bytes.as_slice(), &renamed, false).expect("received"));
        assert!(to.path().join("e/a").exists());
        // Without -r, a directory is skipped with an error.
        bytes.clear();
        send_all(&source, false, false, &mut bytes).expect("sent");
        assert!(!receive(&mut bytes.as_slice(), &target, false).expect("received"));
        let torn = b"{\"File\":{\"name\":\"../x\",\"mode\":420,\"size\":1}}\nx";
        assert!(receive(&mut &torn[..], &target, false).is_err());
    }
}
