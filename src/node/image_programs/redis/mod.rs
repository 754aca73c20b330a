//! `redis-server`, for the handful of keys that an exercise stores. Reference: Redis 7.0.

pub(crate) mod cli;
mod data;
mod resp;

use std::collections::BTreeMap;
use std::io::{self, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};
use std::{env, fs, sync::Arc};

use parking_lot::Mutex;

use self::data::{Data, Reply};
use self::resp::{Bytes, Frame, text};
use crate::getopt::split_words;
use crate::process::{self, Outcome, Signals, strerror, unsupported};

/// The settings and their defaults. Those from `maxmemory` on are only reported.
const SETTINGS: [(&str, &str); 15] = [
    ("appendonly", "no"),
    ("bind", "* -::*"),
    ("dbfilename", "dump.rdb"),
    ("dir", "."),
    ("port", "6379"),
    ("requirepass", ""),
    ("save", "3600 1 300 100 60 10000"),
    ("maxmemory", "0"),
    ("maxmemory-policy", "noeviction"),
    ("appendfsync", "everysec"),
    ("loglevel", "notice"),
    ("maxclients", "10000"),
    ("protected-mode", "no"),
    ("tcp-keepalive", "300"),
    ("timeout", "0"),
];

struct Redis {
    settings: BTreeMap<&'static str, String>,
    data: Data,
}

fn log(message: &str) {
    println!(
        "{}:M {} {message}",
        std::process::id(),
        process::now("%d %b %Y %T.%3f")
    );
}

fn version() -> String {
    env::var("REDIS_VERSION").unwrap_or("7.0.15".into())
}

pub(crate) fn run(args: &[String]) -> Outcome {
    if args == ["--version"] || args == ["-v"] {
        println!("Redis server v={} (built into kubedrill)", version());
        return Ok(0);
    }
    let signals = Signals::block(&[]);
    let mut redis = Redis {
        settings: SETTINGS.map(|(name, value)| (name, value.into())).into(),
        data: Data::default(),
    };
    redis.configure(args)?;
    redis
        .load()
        .ok_or("Fatal error loading the DB: kubedrill's built-in redis reads only its own dumps")?;
    let address = format!(
        "{}:{}",
        redis.settings["bind"].split(' ').next().unwrap_or_default(),
        redis.settings["port"]
    );
    let listener = TcpListener::bind(address.replace('*', "0.0.0.0")).map_err(|error| {
        format!(
            "Could not create server TCP listening socket {address}: bind: {}",
            strerror(&error)
        )
    })?;
    log(
        "# This is kubedrill's built-in redis: no replication, no eviction, and only basic commands",
    );
    log("* Server initialized");
    let redis = Arc::new(Mutex::new(redis));
    let shared = redis.clone();
    process::accept(
        listener,
        Arc::new(move |stream| drop(session(&shared, &stream))),
    );
    log("* Ready to accept connections tcp");
    loop {
        signals.next();
        let _ = redis.lock().shutdown("");
    }
}

fn session(redis: &Mutex<Redis>, mut stream: &TcpStream) -> io::Result<()> {
    let (mut reader, mut is_authenticated) = (
        BufReader::new(stream),
        redis.lock().settings["requirepass"].is_empty(),
    );
    loop {
        let words = Frame::read(&mut reader)?.into_words();
        let Some((name, args)) = words.split_first() else {
            continue;
        };
        let reply = match (text(name).to_lowercase().as_str(), args) {
            ("quit", _) => return stream.write_all(&Frame::ok().encode()),
            // A web client.
            ("post" | "host:", _) => return Ok(()),
            ("auth", [user @ .., password]) => redis
                .lock()
                .authenticate(user, password)
                .inspect(|_| is_authenticated = true),
            _ if !is_authenticated => Err("NOAUTH Authentication required.".into()),
            (name, _) => redis.lock().execute(name, args),
        };
        stream.write_all(&reply.unwrap_or_else(Frame::Error).encode())?;
    }
}

/// `2mb` is 2 × 1024², and `2m` is 2 × 1000².
fn parse_memory(text: &str) -> Option<u64> {
    let text = text.to_lowercase();
    match text.strip_suffix('b') {
        Some(binary) => process::parse_bytes(binary),
        None => text
            .replace('g', "mk")
            .replace('m', "kk")
            .replace('k', "000")
            .parse()
            .ok(),
    }
}

impl Redis {
    fn configure(&mut self, args: &[String]) -> Result<(), String> {
        let mut lines: Vec<Vec<String>> = Vec::new();
        for (index, arg) in args.iter().enumerate() {
            match (arg.strip_prefix("--"), lines.last_mut()) {
                (Some(option), _) => lines.push(split_words(option)),
                (None, Some(line)) if index > 0 => line.push(arg.clone()),
                (None, _) => {
                    let file = fs::read_to_string(arg).map_err(|error| {
                        format!(
                            "Fatal error, can't open config file '{arg}': {}",
                            strerror(&error)
                        )
                    })?;
                    lines.extend(file.lines().map(split_words));
                }
            }
        }
        for (number, words) in (1..)
            .zip(lines)
            .filter(|(_, words)| words.first().is_some_and(|word| !word.starts_with('#')))
        {
            self.set(&words[0], words[1..].join(" ")).map_err(|why| {
                let (version, line) = (version(), words.join(" "));
                format!("\n*** FATAL CONFIG FILE ERROR (Redis {version}) ***\nReading the configuration file, at line {number}\n>>> '{line}'\n{why}")
            })?;
        }
        Ok(())
    }

    fn set(&mut self, name: &str, mut value: String) -> Result<(), String> {
        let name = name.to_lowercase();
        match name.as_str() {
            "dir" => env::set_current_dir(&value).map_err(|error| strerror(&error))?,
            "maxmemory" => {
                value = parse_memory(&value)
                    .ok_or("argument must be a memory value")?
                    .to_string()
            }
            "port" if value.parse::<u16>().is_err() => {
                return Err("argument couldn't be parsed into an integer".into());
            }
            "appendonly" | "protected-mode" if value != "yes" && value != "no" => {
                return Err("argument must be 'yes' or 'no'".into());
            }
            _ => {}
        }
        *self
            .settings
            .get_mut(&*name)
            .ok_or_else(|| unsupported("redis", "Bad directive, or one that"))? = value;
        Ok(())
    }

    fn authenticate(&self, user: &[Bytes], password: &[u8]) -> Reply {
        match self.settings["requirepass"].as_bytes() {
            b"" => Err(
                "ERR AUTH <password> called without any password configured for the default user. \
                        Are you sure your configuration is correct?"
                    .into(),
            ),
            expected if expected == password && user.iter().all(|user| user == b"default") => {
                Ok(Frame::ok())
            }
            _ => Err("WRONGPASS invalid username-password pair or user is disabled.".into()),
        }
    }

    fn execute(&mut self, name: &str, args: &[Bytes]) -> Reply {
        let first = args
            .first()
            .map(|arg| text(arg).to_lowercase())
            .unwrap_or_default();
        match (name, args) {
            ("ping", []) => Ok(Frame::Status("PONG".into())),
            ("ping" | "echo", [message]) => Ok(Frame::Bulk(message.clone())),
            ("select", [_]) if first == "0" => Ok(Frame::ok()),
            ("info", _) => Ok(Frame::Bulk(
                format!(
                    "# Server\r\nredis_version:{}\r\n\r\n# Replication\r\nrole:master\r\n",
                    version()
                )
                .into(),
            )),
            ("save", []) => self.save(),
            ("bgsave", []) => self
                .save()
                .map(|_| Frame::Status("Background saving started".into())),
            ("shutdown", _) => self.shutdown(&first),
            ("config", [_, args @ ..]) => self.config(&first, args),
            _ => {
                let before = (self.settings["appendonly"] == "yes").then(|| self.data.clone());
                let reply = self.data.execute(name, args);
                if before.is_some_and(|before| before != self.data) {
                    self.save()?;
                }
                reply
            }
        }
    }

    fn config(&mut self, action: &str, args: &[Bytes]) -> Reply {
        let name = args
            .first()
            .map(|name| text(name).to_lowercase())
            .unwrap_or_default();
        match (action, args) {
            ("get", [_]) => {
                self.settings.insert(
                    "dir",
                    env::current_dir().unwrap_or_default().display().to_string(),
                );
                let matches = |key: &str| posix::glob::matches(&name, key);
                let found = self.settings.iter().filter(|(name, _)| matches(name));
                Ok(Frame::list(
                    found
                        .flat_map(|(name, value)| [(*name).into(), value.clone().into()])
                        .collect(),
                ))
            }
            ("set", [_, value]) if !["bind", "port", "dir", "dbfilename"].contains(&&*name) => {
                let failed = |why| {
                    format!("ERR CONFIG SET failed (possibly related to argument '{name}') - {why}")
                };
                self.set(&name, text(value))
                    .map(|()| Frame::ok())
                    .map_err(failed)
            }
            _ => Err(unsupported(
                "redis",
                &format!("ERR this form of 'config {action}'"),
            )),
        }
    }

    fn load(&mut self) -> Option<()> {
        let dump = match fs::read(&self.settings["dbfilename"]) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Some(()),
            other => other.ok()?,
        };
        let mut rest = dump.as_slice();
        while !rest.is_empty() {
            let words = Frame::read(&mut rest).ok()?.into_words();
            self.data.execute(&text(words.first()?), &words[1..]).ok()?;
        }
        let keys = self.data.count();
        log(&format!(
            "* Done loading RDB, keys loaded: {keys}, keys expired: 0."
        ));
        log("* DB loaded from disk");
        Some(())
    }

    fn save(&self) -> Reply {
        let saved = fs::write("temp.rdb", self.data.dump())
            .and_then(|()| fs::rename("temp.rdb", &self.settings["dbfilename"]));
        saved
            .map(|()| Frame::ok())
            .map_err(|error| format!("ERR Failed saving the DB: {}", strerror(&error)))
    }

    /// Returns only if the data can't be saved.
    fn shutdown(&self, mode: &str) -> Reply {
        log("* User requested shutdown...");
        if mode == "save" || (mode != "nosave" && !self.settings["save"].is_empty()) {
            self.save()
                .inspect_err(|_| log("# Error trying to save the DB, can't exit."))?;
            log("* DB saved on disk");
        }
        log("# Redis is now ready to exit, bye bye...");
        std::process::exit(0)
    }
}
