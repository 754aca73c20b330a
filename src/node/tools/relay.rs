//! `peer-link`: a userspace TCP relay that simulates a slow or cut line between two sites. Its
//! configuration file has `name=value` lines:
//!
//! - `listen`: the address to accept connections on
//! - `to`: the address to forward them to
//! - `hold_ms`: how long to buffer responses before sending them in one burst; default 0
//! - `cut`: `yes` blocks traffic in both directions; anything else lets it through
//!
//! Changes to the last two take effect while it runs. The first seconds of a connection are never
//! delayed, so that handshakes succeed.
//!
//! A site's outgoing connections pass only through the other site's relay. To make a cut work both
//! ways, relays ask each other over UDP, on their listening port, whether they are cut; a site
//! without a relay counts as not cut. As with real TCP, no data is lost if the line is restored
//! before either end gives up.

use std::{
    collections::BTreeMap,
    env,
    ffi::OsString,
    fs,
    io::{self, Read, Write},
    net::{IpAddr, Shutdown, SocketAddr, TcpListener, TcpStream, UdpSocket},
    os::{fd::AsFd as _, unix::net::UnixDatagram},
    path::Path,
    process::ExitCode,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};

/// How long a new connection is exempt from delays.
const GRACE_PERIOD: Duration = Duration::from_secs(3);
/// How often to reread the file and poll the other relays.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The maximum number of bytes to buffer per connection.
const MAX_BUFFER_BYTES: usize = 1 << 20;
/// The UDP query between relays, and its responses.
const STATE_QUERY: &[u8] = b"cut?";
const CUT: &[u8] = b"yes";
const CONNECTED: &[u8] = b"no";

/// The entry point; `args[0]` is its name, `args[1]` the file.
pub fn run(args: &[OsString]) -> ExitCode {
    let [_, file] = args else {
        eprintln!("usage: peer-link FILE");
        return ExitCode::from(2);
    };
    match relay(Path::new(file)) {
        Ok(never) => match never {},
        Err(error) => {
            eprintln!("peer-link: {}: {error}", Path::new(file).display());
            ExitCode::FAILURE
        }
    }
}

/// The line's current state.
#[derive(Default)]
struct LinkState {
    hold_ms: AtomicU64,
    cut: AtomicBool,
    /// For each site that has ever connected, whether its line is cut.
    others: Mutex<BTreeMap<IpAddr, Arc<AtomicBool>>>,
}

impl LinkState {
    fn set(&self, settings: &BTreeMap<String, String>) {
        let hold_ms = settings.get("hold_ms").map(|value| value.parse());
        let hold_ms = hold_ms.and_then(Result::ok).unwrap_or(0);
        let cut = settings.get("cut").is_some_and(|value| value == "yes");
        self.hold_ms.store(hold_ms, Ordering::Relaxed);
        self.cut.store(cut, Ordering::Relaxed);
    }

    /// The last known cut state of a connecting site.
    fn peer_cut_flag(&self, site: IpAddr) -> Arc<AtomicBool> {
        let mut others = self.others.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(others.entry(site).or_default())
    }
}

/// A connection's path: this line and the client's.
#[derive(Clone)]
struct Route {
    line: Arc<LinkState>,
    other: Arc<AtomicBool>,
}

impl Route {
    fn is_cut(&self) -> bool {
        self.line.cut.load(Ordering::Relaxed) || self.other.load(Ordering::Relaxed)
    }

    /// Waits until neither line is cut.
    ///
    /// # Errors
    /// The peer of `stream` disconnected first.
    fn await_connected(&self, stream: &TcpStream) -> io::Result<()> {
        while self.is_cut() {
            let gave_up = PollFlags::from_bits_retain(libc::POLLRDHUP);
            let mut polled = [PollFd::new(stream.as_fd(), gave_up)];
            let wait = PollTimeout::try_from(POLL_INTERVAL).unwrap_or(PollTimeout::ZERO);
            if poll(&mut polled, wait)? > 0 {
                return Err(io::ErrorKind::ConnectionAborted.into());
            }
        }
        Ok(())
    }
}

fn relay(file: &Path) -> io::Result<std::convert::Infallible> {
    let settings = read(file)?;
    let named = |name: &str| {
        settings
            .get(name)
            .cloned()
            .ok_or_else(|| io::Error::other(format!("missing {name}=ADDRESS:PORT")))
    };
    let (listen, to) = (named("listen")?, named("to")?);
    let line = Arc::new(LinkState::default());
    line.set(&settings);
    let taken =
        |error: io::Error| io::Error::new(error.kind(), format!("listen={listen}: {error}"));
    let listener = TcpListener::bind(&listen).map_err(taken)?;
    let questions = UdpSocket::bind(&listen).map_err(taken)?;
    let port = listener.local_addr()?.port();
    eprintln!("peer-link: {listen} to {to}");
    notify_ready()?;
    let (watched, file) = (Arc::clone(&line), file.to_owned());
    thread::spawn(move || watch(&file, &watched));
    let asked = Arc::clone(&line);
    thread::spawn(move || serve_state(&questions, &asked));
    let asking = Arc::clone(&line);
    thread::spawn(move || poll_peers(port, &asking));
    loop {
        // Keep going if a connection is aborted before it is accepted.
        let Ok((client, site)) = listener.accept() else {
            thread::sleep(POLL_INTERVAL);
            continue;
        };
        let to = to.clone();
        let route = Route {
            other: line.peer_cut_flag(site.ip()),
            line: Arc::clone(&line),
        };
        thread::spawn(move || {
            // On an error, the peers see the connection close and report it themselves.
            let _ = connect(&client, &to, &route);
        });
    }
}

/// Notifies init that the relay is ready, if `NOTIFY_SOCKET` is set (sd_notify(3)).
fn notify_ready() -> io::Result<()> {
    match env::var_os("NOTIFY_SOCKET") {
        Some(path) => UnixDatagram::unbound()?.send_to(b"READY=1", path).map(drop),
        None => Ok(()),
    }
}

fn read(file: &Path) -> io::Result<BTreeMap<String, String>> {
    let text = fs::read_to_string(file)?;
    Ok(parse(&text))
}

fn parse(text: &str) -> BTreeMap<String, String> {
    text.lines()
        .map(str::trim)
        .filter(|line| !line.starts_with('#'))
        .filter_map(|line| line.split_once('='))
        .map(|(name, value)| (name.trim().to_owned(), value.trim().to_owned()))
        .collect()
}

fn watch(file: &Path, line: &LinkState) {
    loop {
        thread::sleep(POLL_INTERVAL);
        // Keep the old settings while the file is unreadable, as it may be during an edit.
        if let Ok(settings) = read(file) {
            line.set(&settings);
        }
    }
}

/// Tells other lines whether this one is cut.
fn serve_state(questions: &UdpSocket, line: &LinkState) {
    let mut question = [0; 16];
    loop {
        match questions.recv_from(&mut question) {
            Ok((length, from)) if &question[..length] == STATE_QUERY => {
                let cut = line.cut.load(Ordering::Relaxed);
                // If the reply is lost, the peer asks again.
                let _ = questions.send_to(if cut { CUT } else { CONNECTED }, from);
            }
            Ok(_) => {}
            Err(_) => thread::sleep(POLL_INTERVAL),
        }
    }
}

/// Polls the relay of every site that has connected.
fn poll_peers(port: u16, line: &LinkState) {
    loop {
        thread::sleep(POLL_INTERVAL);
        let others = line
            .others
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone();
        for (site, cut) in others {
            match query_peer(SocketAddr::new(site, port)) {
                Ok(is_cut) => cut.store(is_cut, Ordering::Relaxed),
                // That site has no relay.
                Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => {
                    cut.store(false, Ordering::Relaxed);
                }
                // Keep the last known state.
                Err(_) => {}
            }
        }
    }
}

fn query_peer(other: SocketAddr) -> io::Result<bool> {
    let any = match other.ip() {
        IpAddr::V4(_) => "0.0.0.0:0",
        IpAddr::V6(_) => "[::]:0",
    };
    let socket = UdpSocket::bind(any)?;
    socket.connect(other)?;
    socket.set_read_timeout(Some(POLL_INTERVAL))?;
    socket.send(STATE_QUERY)?;
    let mut answer = [0; 16];
    let length = socket.recv(&mut answer)?;
    Ok(&answer[..length] == CUT)
}

fn connect(client: &TcpStream, to: &str, route: &Route) -> io::Result<()> {
    route.await_connected(client)?;
    let server = TcpStream::connect(to)?;
    for stream in [client, &server] {
        stream.set_nodelay(true)?;
    }
    let (from_client, to_server) = (client.try_clone()?, server.try_clone()?);
    let there = route.clone();
    thread::spawn(move || {
        let _ = forward(&from_client, &to_server, &there);
        let _ = to_server.shutdown(Shutdown::Write);
    });
    let result = forward_delayed(&server, client, route);
    let _ = client.shutdown(Shutdown::Both);
    let _ = server.shutdown(Shutdown::Both);
    result
}

/// Forwards data, pausing while the path is cut.
fn forward(mut from: &TcpStream, mut to: &TcpStream, route: &Route) -> io::Result<()> {
    let mut buffer = vec![0; 1 << 16];
    loop {
        let count = from.read(&mut buffer)?;
        route.await_connected(from)?;
        if count == 0 {
            return Ok(());
        }
        to.write_all(&buffer[..count])?;
    }
}

/// Forwards data in bursts, buffering it for `hold_ms` each time.
fn forward_delayed(mut from: &TcpStream, mut to: &TcpStream, route: &Route) -> io::Result<()> {
    let opened = Instant::now();
    let mut buffer = vec![0; 1 << 16];
    loop {
        from.set_read_timeout(None)?;
        let count = from.read(&mut buffer)?;
        route.await_connected(to)?;
        if count == 0 {
            return Ok(());
        }
        let mut held = buffer[..count].to_vec();
        let mut ended = false;
        let hold_ms = route.line.hold_ms.load(Ordering::Relaxed);
        let until = Instant::now() + Duration::from_millis(hold_ms);
        while opened.elapsed() > GRACE_PERIOD && held.len() < MAX_BUFFER_BYTES {
            let left = until.saturating_duration_since(Instant::now());
            if left.is_zero() {
                break;
            }
            if ended {
                thread::sleep(left);
                break;
            }
            from.set_read_timeout(Some(left))?;
            match from.read(&mut buffer) {
                Ok(0) => ended = true,
                Ok(count) => held.extend(&buffer[..count]),
                Err(error) if is_timeout(&error) => break,
                // With a read timeout, any signal interrupts the call.
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        to.write_all(&held)?;
        if ended {
            return Ok(());
        }
    }
}

fn is_timeout(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_is_parsed_as_names_and_values() {
        let settings = parse("# a line\nlisten = 127.0.0.1:1\nhold_ms=250\ncut=yes\nnonsense\n");
        assert_eq!(settings["listen"], "127.0.0.1:1");
        let line = LinkState::default();
        for (settings, hold_ms, cut) in [
            (settings, 250, true),
            (parse("hold_ms=soon\ncut=no\n"), 0, false),
            (parse(""), 0, false),
        ] {
            line.set(&settings);
            assert_eq!(line.hold_ms.load(Ordering::Relaxed), hold_ms);
            assert_eq!(line.cut.load(Ordering::Relaxed), cut);
        }
    }

    /// Sends `one two` and closes the connection, over a line that holds data for so long. Returns the
    /// other end.
    fn send_delayed(hold_ms: u64) -> TcpStream {
        let (mut near, far) = connected();
        let (sender, mut out) = connected();
        let route = whole();
        let line = Arc::clone(&route.line);
        thread::spawn(move || forward_delayed(&far, &sender, &route));
        // The first byte shows that the relay runs, and so that its grace period has begun.
        near.write_all(b"0").unwrap();
        out.read_exact(&mut [0]).unwrap();
        line.hold_ms.store(hold_ms, Ordering::Relaxed);
        thread::sleep(GRACE_PERIOD + Duration::from_millis(100));
        near.write_all(b"one ").unwrap();
        thread::sleep(Duration::from_millis(100));
        near.write_all(b"two").unwrap();
        out
    }

    #[test]
    fn delayed_data_arrives_complete_and_in_order() {
        let mut text = String::new();
        send_delayed(700).read_to_string(&mut text).unwrap();
        assert_eq!(text, "one two");
    }

    #[test]
    fn neither_more_data_nor_its_end_shortens_a_delay() {
        let mut out = send_delayed(600_000);
        out.set_read_timeout(Some(Duration::from_secs(1))).unwrap();
        let early = out.read_exact(&mut [0]).unwrap_err();
        assert!(is_timeout(&early), "{early}");
    }

    fn connected() -> (TcpStream, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let near = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        (near, listener.accept().unwrap().0)
    }

    fn whole() -> Route {
        Route {
            line: Arc::default(),
            other: Arc::default(),
        }
    }

    /// Cutting either line blocks both directions, and the data arrives once it is restored.
    #[test]
    fn a_cut_pauses_both_directions_and_loses_nothing() {
        for (own, forth) in [(true, true), (true, false), (false, true), (false, false)] {
            let (mut near, far) = connected();
            let (sender, mut out) = connected();
            let route = whole();
            let cut = |yes| match own {
                true => route.line.cut.store(yes, Ordering::Relaxed),
                false => route.other.store(yes, Ordering::Relaxed),
            };
            cut(true);
            let passing = route.clone();
            thread::spawn(move || match forth {
                true => forward(&far, &sender, &passing),
                false => forward_delayed(&far, &sender, &passing),
            });
            near.write_all(b"late").unwrap();
            out.set_read_timeout(Some(Duration::from_millis(300)))
                .unwrap();
            let mut word = [0; 4];
            let early = out.read_exact(&mut word).unwrap_err();
            assert!(is_timeout(&early), "own {own}, forth {forth}: {early}");
            cut(false);
            out.set_read_timeout(None).unwrap();
            out.read_exact(&mut word).unwrap();
            assert_eq!(&word, b"late");
        }
    }

    #[test]
    fn a_client_that_disconnects_is_not_waited_for() {
        let (near, far) = connected();
        let route = whole();
        route.line.cut.store(true, Ordering::Relaxed);
        drop(near);
        let given_up = route.await_connected(&far).unwrap_err();
        assert_eq!(given_up.kind(), io::ErrorKind::ConnectionAborted);
    }

    #[test]
    fn relays_exchange_their_cut_state() {
        let line = Arc::new(LinkState::default());
        let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
        let address = socket.local_addr().unwrap();
        let answering = Arc::clone(&line);
        thread::spawn(move || serve_state(&socket, &answering));
        // An answer may come late on a busy machine.
        let answered = || (0..50).find_map(|_| query_peer(address).ok());
        assert_eq!(answered(), Some(false));
        line.cut.store(true, Ordering::Relaxed);
        assert_eq!(answered(), Some(true));
    }
}
