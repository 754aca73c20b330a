//! A client that does what the desk's page does, for the benchmark and for tests.

use std::{
    io,
    net::TcpStream,
    time::{Duration, Instant},
};

use http::header::{HOST, ORIGIN};
use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::{
    self, Message, WebSocket, client::IntoClientRequest as _, protocol::WebSocketConfig,
};

/// How long to wait for anything.
const TIMEOUT: Duration = Duration::from_secs(180);
/// The size of every terminal.
pub const SIZE: (usize, usize) = (100, 30);

/// The address and the token in a desk's URL.
#[derive(Debug, Clone)]
pub struct Target {
    /// Host and port.
    pub address: String,
    /// The secret that the first message on each WebSocket must have.
    pub token: String,
}

/// A WebSocket to the desk.
pub struct Connection(WebSocket<TcpStream>);

impl Target {
    /// `None` unless `url` is one that a desk without a public URL has printed.
    pub fn parse(url: &str) -> Option<Self> {
        let (address, rest) = url.strip_prefix("http://")?.split_once("/#token=")?;
        Some(Self {
            address: address.into(),
            token: rest.split('&').next()?.into(),
        })
    }

    /// Opens a WebSocket as a page from `origin` would, which knows the desk as `host`.
    pub fn connect_as(&self, path: &str, host: &str, origin: &str) -> io::Result<Connection> {
        let request = format!("ws://{}{path}", self.address).into_client_request();
        let mut request = request.map_err(io::Error::other)?;
        for (name, value) in [(HOST, host), (ORIGIN, origin)] {
            let value = value.parse().map_err(io::Error::other)?;
            request.headers_mut().insert(name, value);
        }
        let stream = TcpStream::connect(&self.address)?;
        stream.set_nodelay(true)?;
        let config = WebSocketConfig::default().read_buffer_size(16 << 10);
        let opened = tungstenite::client::client_with_config(request, stream, Some(config));
        let (socket, _) = opened.map_err(|error| io::Error::other(error.to_string()))?;
        socket.get_ref().set_read_timeout(Some(TIMEOUT))?;
        Ok(Connection(socket))
    }

    /// Opens a WebSocket as the desk's own page would, and sends `first`.
    pub fn connect(&self, path: &str, first: &Value) -> io::Result<Connection> {
        let origin = format!("http://{}", self.address);
        let mut connection = self.connect_as(path, &self.address, &origin)?;
        connection.send(first)?;
        Ok(connection)
    }

    /// Connects to `/socket`.
    pub fn page(&self) -> io::Result<Page> {
        Ok(Page {
            connection: self.connect("/socket", &json!({ "token": self.token }))?,
            calls: 0,
            state: Value::Null,
        })
    }

    /// Attaches to the terminal with this id.
    pub fn tab(&self, id: &Value) -> io::Result<Tab> {
        let (columns, rows) = SIZE;
        let attach = json!({"token": self.token, "terminal": id, "columns": columns, "rows": rows});
        let screen = avt::Terminal::with_scrollback(columns, rows, Some(1000));
        Ok(Tab {
            connection: self.connect("/terminal", &attach)?,
            screen: screen.map_err(io::Error::other)?,
        })
    }
}

impl Connection {
    /// Sends a text message.
    pub fn send(&mut self, message: &Value) -> io::Result<()> {
        let message = Message::text(message.to_string());
        self.0.send(message).map_err(io::Error::other)
    }

    /// The next message. If the server closes instead, the error is `closed with CODE`.
    pub fn receive(&mut self) -> io::Result<Vec<u8>> {
        loop {
            match self.0.read() {
                Ok(Message::Close(frame)) => {
                    let code = frame.map_or(0, |frame| frame.code.into());
                    return Err(io::Error::other(format!("closed with {code}")));
                }
                Ok(message) => return Ok(message.into_data().into()),
                Err(tungstenite::Error::Io(error))
                    if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(io::Error::other(error)),
            }
        }
    }
}

/// A connection for calls.
pub struct Page {
    connection: Connection,
    calls: u64,
    /// The last state that was pushed.
    state: Value,
}

impl Page {
    fn receive(&mut self) -> io::Result<Value> {
        let message: Value = serde_json::from_slice(&self.connection.receive()?)?;
        if message["type"] == "state" {
            self.state = message.clone();
        }
        Ok(message)
    }

    /// Makes a call, and returns its result or its error.
    pub fn call(&mut self, mut request: Value) -> io::Result<Value> {
        self.calls += 1;
        request["id"] = self.calls.into();
        self.connection.send(&request)?;
        loop {
            let mut message = self.receive()?;
            match message["message"].as_str() {
                _ if message["id"] != self.calls => {}
                Some(error) => return Err(io::Error::other(error)),
                None => return Ok(message["result"].take()),
            }
        }
    }

    /// Waits until the state of the watched run `fits`. A run that has failed is an error.
    pub fn await_state(&mut self, fits: impl Fn(&Value) -> bool) -> io::Result<Value> {
        let begun = Instant::now();
        while !fits(&self.state) {
            if self.state["phase"]["type"] == "failed" || begun.elapsed() > TIMEOUT {
                return Err(io::Error::other(format!("unexpected {}", self.state)));
            }
            self.receive()?;
        }
        Ok(self.state.clone())
    }

    /// Opens a terminal in a running lab or exam, and returns its id.
    pub fn open_terminal(&mut self, run: &Value) -> io::Result<Value> {
        let (columns, rows) = SIZE;
        let open = json!({"type": "open_terminal", "run": run, "columns": columns, "rows": rows});
        Ok(self.call(open)?["id"].take())
    }
}

/// A terminal, as a page would show it.
pub struct Tab {
    /// Its WebSocket to `/terminal`.
    pub connection: Connection,
    screen: avt::Terminal,
}

impl Tab {
    /// Sends input.
    pub fn type_text(&mut self, text: &str) -> io::Result<()> {
        let message = Message::binary(text.to_owned());
        self.connection.0.send(message).map_err(io::Error::other)
    }

    /// Waits for output, and shows it.
    pub fn receive(&mut self) -> io::Result<()> {
        let output = self.connection.receive()?;
        self.screen.feed(&*String::from_utf8_lossy(&output));
        let written = json!({"type": "written", "bytes": output.len()});
        self.connection.send(&written)
    }

    /// Waits until a visible row contains `text`.
    pub fn await_text(&mut self, text: &str) -> io::Result<()> {
        while !(self.screen.screen().visible_rows()).any(|row| row.text().contains(text)) {
            self.receive().map_err(|error| {
                let shown = self.lines().join("\n");
                io::Error::other(format!("{error}, before `{text}` in:\n{shown}"))
            })?;
        }
        Ok(())
    }

    /// The lines of the active screen, with its scrollback.
    pub fn lines(&self) -> Vec<String> {
        self.screen.screen().text()
    }

    /// The cursor's column and row.
    pub fn cursor(&self) -> (usize, usize) {
        (self.screen.cursor().col, self.screen.cursor().row)
    }
}
