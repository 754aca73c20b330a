//! `/debug/pprof/`. Without a Go runtime there are no stack samples, so the profiles hold what
//! the kernel knows about each thread. The other profiles are refused.

use std::{
    collections::BTreeMap,
    fs,
    io::{self, Write as _},
    time::Duration,
};

use etcd_server::answer;
use flate2::{Compression, write::GzEncoder};
use http::{Response, StatusCode, Uri};
use net::{BoxFuture, http::Body};
use prost::encoding::{bytes, string, uint64};

/// The prefix of all paths.
pub const PATH: &str = "/debug/pprof";
const TEXT: &str = "text/plain; charset=utf-8";
/// The unit of CPU times in `/proc`.
const TICK_NANOS: u64 = 10_000_000;
const INDEX: &str = "<title>/debug/pprof/</title>
<p><a href='cmdline'>cmdline</a>: the command line
<p><a href='profile'>profile</a>: CPU time by thread name, measured for ?seconds=30
<p><a href='threadcreate'>threadcreate</a>: the number of threads by name
";

/// Answers a request whose path starts with [`PATH`].
pub fn handle(uri: Uri) -> BoxFuture<'static, Response<Body>> {
    Box::pin(async move {
        let profile = |bytes| answer::ok("application/octet-stream", bytes);
        let response = match uri.path().strip_prefix(PATH).unwrap_or_default() {
            "" => Ok(answer::moved("/debug/pprof/")),
            "/" => Ok(answer::ok("text/html; charset=utf-8", INDEX)),
            "/cmdline" => fs::read("/proc/self/cmdline").map(|mut line| {
                line.pop();
                answer::ok(TEXT, line)
            }),
            "/profile" => cpu_profile(uri.query().unwrap_or_default())
                .await
                .map(profile),
            "/threadcreate" => thread_profile().map(profile),
            "/allocs" | "/block" | "/goroutine" | "/heap" | "/mutex" | "/symbol" | "/trace" => {
                let text = format!(
                    "{} is not supported by this server: it needs the Go runtime",
                    uri.path()
                );
                Ok(answer::error(StatusCode::NOT_IMPLEMENTED, &text))
            }
            _ => Ok(answer::error(StatusCode::NOT_FOUND, "Unknown profile")),
        };
        response.unwrap_or_else(|error| {
            answer::error(StatusCode::INTERNAL_SERVER_ERROR, &error.to_string())
        })
    })
}

/// The name and the CPU ticks of each thread, by ID.
fn threads() -> io::Result<BTreeMap<String, (String, u64)>> {
    let read = |entry: io::Result<fs::DirEntry>| {
        let stat = fs::read_to_string(entry.ok()?.path().join("stat")).ok()?;
        let (id, rest) = stat.split_once(" (")?;
        let (name, fields) = rest.rsplit_once(") ")?;
        // `utime` and `stime` in proc_pid_stat(5).
        let ticks = fields
            .split(' ')
            .skip(11)
            .take(2)
            .flat_map(str::parse::<u64>);
        Some((id.to_owned(), (name.to_owned(), ticks.sum())))
    };
    Ok(fs::read_dir("/proc/self/task")?.filter_map(read).collect())
}

async fn cpu_profile(query: &str) -> io::Result<Vec<u8>> {
    let seconds = query
        .split('&')
        .find_map(|pair| pair.strip_prefix("seconds=")?.parse::<u32>().ok());
    let duration = Duration::from_secs(seconds.filter(|n| *n > 0).unwrap_or(30).into());
    let before = threads()?;
    tokio::time::sleep(duration).await;
    let mut samples = Vec::new();
    for (id, (name, ticks)) in threads()? {
        let earlier = before.get(&id).map_or(0, |(_, ticks)| *ticks);
        samples.push((name, ticks.saturating_sub(earlier) * TICK_NANOS));
    }
    encode(["cpu", "nanoseconds"], &samples, duration)
}

fn thread_profile() -> io::Result<Vec<u8>> {
    let samples = Vec::from_iter(threads()?.into_values().map(|(name, _)| (name, 1)));
    encode(["threadcreate", "count"], &samples, Duration::ZERO)
}

/// A gzipped `perftools.profiles.Profile` in which each sample has one frame of the given name.
fn encode(
    [kind, unit]: [&str; 2],
    samples: &[(String, u64)],
    duration: Duration,
) -> io::Result<Vec<u8>> {
    const SAMPLE_TYPE: u32 = 1;
    const SAMPLE: u32 = 2;
    const LOCATION: u32 = 4;
    const LOCATION_LINE: u32 = 4;
    const FUNCTION: u32 = 5;
    const STRING: u32 = 6;
    const DURATION: u32 = 10;
    // A message whose first fields are these numbers.
    let message = |numbers: &[u64]| {
        let mut out = Vec::new();
        for (number, tag) in numbers.iter().zip(1..) {
            uint64::encode(tag, number, &mut out);
        }
        out
    };
    let mut out = Vec::new();
    for text in ["", kind, unit] {
        string::encode(STRING, &text.to_owned(), &mut out);
    }
    bytes::encode(SAMPLE_TYPE, &message(&[1, 2]), &mut out);
    uint64::encode(DURATION, &(duration.as_nanos() as u64), &mut out);
    // A name's index in the string table is also the ID of its function and location.
    for ((name, value), id) in samples.iter().zip(3..) {
        string::encode(STRING, name, &mut out);
        bytes::encode(FUNCTION, &message(&[id, id]), &mut out);
        let mut location = message(&[id]);
        bytes::encode(LOCATION_LINE, &message(&[id]), &mut location);
        bytes::encode(LOCATION, &location, &mut out);
        bytes::encode(SAMPLE, &message(&[id, *value]), &mut out);
    }
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(&out)?;
    encoder.finish()
}
