//! `crictl logs`.

use std::{io, path::PathBuf};

use cri::log::{Options, Reader};
use cri::{method, v1};
use jiff::{SignedDuration, Timestamp, civil::DateTime, tz::Offset};

use crate::args::Flag;
use crate::containers;
use crate::context::Cx;
use crate::output::{Context as _, Result, log, write};

pub(crate) const FLAGS: &[Flag] = &[
    Flag::switch("follow", 'f'),
    Flag::int("limit-bytes", ' '),
    Flag::switch("previous", 'p'),
    Flag::switch("reopen", 'r'),
    Flag::value("since", ' '),
    Flag::value("stream", 's'),
    Flag::int("tail", ' '),
    Flag::switch("timestamps", 't'),
];

pub(crate) fn run(cx: &Cx) -> Result {
    let (args, id) = (&cx.args, cx.args.id()?);
    if args.has("reopen") {
        cx.call(method::REOPEN_CONTAINER_LOG, &v1::Id { id: id.clone() })
            .context("reopen container logs")?;
        log("info", "Container logs reopened");
    }
    let options = Options {
        tail_lines: args.count("tail"),
        since: args.value("since").map(parse_time).transpose()?,
        limit_bytes: args.count("limit-bytes"),
        timestamps: args.has("timestamps"),
    };
    let stream = args.text("stream");
    if !matches!(stream, "" | "stdout" | "stderr") {
        return Err(format!(r#"invalid stream {stream:?}, must be "stdout" or "stderr""#).into());
    }
    if args.has("tail") && args.has("stream") {
        return Err("--tail and --stream are mutually exclusive".into());
    }
    let mut reader = Reader::open(path(cx, id)?, options).map_err(|error| error.to_string())?;
    loop {
        while let Some(line) = reader.next_line().map_err(|error| go::errno(&error))? {
            match (line.is_stderr, stream) {
                (false, "" | "stdout") => write(&mut io::stdout(), &line.text)?,
                (true, "" | "stderr") => write(&mut io::stderr(), &line.text)?,
                _ => {}
            }
        }
        if !args.has("follow") || !cx.executor.block_on(reader.wait(&cx.client, id)) {
            return Ok(());
        }
    }
}

fn path(cx: &Cx, id: &str) -> Result<PathBuf> {
    let status = containers::status(cx, id)?;
    if status.log_path.is_empty() {
        return Err("the container has not set log path".into());
    }
    let mut path = PathBuf::from(status.log_path);
    if cx.args.has("previous") {
        let v1::ContainerMetadata { name, attempt } = status.metadata.unwrap_or_default();
        let previous = attempt
            .checked_sub(1)
            .ok_or_else(|| format!("previous terminated container {name} not found"))?;
        path.set_file_name(format!("{previous}.log"));
    }
    Ok(path)
}

/// A duration before now, seconds since 1970, or a date with an optional time and offset.
fn parse_time(text: &str) -> Result<Timestamp> {
    let time = match (text.parse(), go::parse_duration(text)) {
        (Ok(seconds), _) => Timestamp::from_second(seconds),
        (_, Ok(nanos)) => Timestamp::now().checked_sub(SignedDuration::from_nanos(nanos)),
        _ => text
            .parse()
            .or_else(|_| Offset::UTC.to_timestamp(text.parse::<DateTime>()?)),
    };
    Ok(time.map_err(|_| format!("failed to parse value as time or duration: {text:?}"))?)
}
