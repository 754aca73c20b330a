//! The program `coredns`: flags, start, reload and shutdown.

use std::sync::atomic::Ordering;
use std::time::Duration;
use std::{fs, future};

use go::pflag::Kind;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::corefile::{self, Corefile, PLUGINS, Result};
use crate::plugins::{self, monitoring};
use crate::{config, listen, name};

const USAGE: &str = "Usage: coredns [-conf FILE] [-dns.port PORT] [-plugins] [-quiet] [-version]";

struct Options {
    path: String,
    port: i64,
    is_quiet: bool,
}

/// A running configuration. Dropping it closes its sockets.
struct Instance {
    _tasks: JoinSet<()>,
    /// The Corefile as it was last read, even if it then failed to load.
    text: String,
    hash: String,
    reload_period: Option<Duration>,
    lameduck: Duration,
}

pub(crate) async fn run(mut args: &[String]) -> Result<u8> {
    let mut options = Options {
        path: "Corefile".into(),
        port: 53,
        is_quiet: false,
    };
    let find = |name: &str| match name {
        "conf" | "dns.port" | "p" | "pidfile" => Some(((), Kind::Text)),
        "plugins" | "quiet" | "version" => Some(((), Kind::Bool)),
        _ => None,
    };
    while let Some(flag) = go::flag::next(&mut args, find).transpose() {
        let flag = flag.map_err(|error| eprintln!("{error}\n{USAGE}"));
        let Ok(((), flag)) = flag else { return Ok(2) };
        match flag.name {
            "conf" => options.path = flag.text.into(),
            "dns.port" | "p" => options.port = corefile::integer(flag.text)?,
            "quiet" => options.is_quiet = flag.text == "true",
            "plugins" => {
                let mut names: Vec<_> = PLUGINS
                    .split(' ')
                    .filter(|name| plugins::find(name).is_some())
                    .collect();
                names.sort_unstable();
                println!("{}\n", names.join("\n"));
                return Ok(0);
            }
            "version" => {
                print_version();
                return Ok(0);
            }
            other => return Err(corefile::unsupported(&format!("-{other}"))),
        }
    }
    if !args.is_empty() {
        let now = jiff::Timestamp::now().strftime("%Y/%m/%d %T");
        return Err(format!(
            "{now} extra command line arguments: [{}]",
            args.join(" ")
        ));
    }
    serve(&options).await.map(|()| 0)
}

fn print_version() {
    println!(
        "CoreDNS-{}\nlinux/{}, kubedrill",
        monitoring::version(),
        go::ARCH
    );
}

fn read(path: &str) -> Result<String> {
    fs::read_to_string(path).map_err(|error| {
        format!(
            "loading Caddyfile via flag: {}",
            go::os::path_error("open", path.as_ref(), &error)
        )
    })
}

async fn serve(options: &Options) -> Result<()> {
    let listen = |kind| signal(kind).map_err(|error| error.to_string());
    let mut terminate = listen(SignalKind::terminate())?;
    let mut interrupt = listen(SignalKind::interrupt())?;
    let mut user = listen(SignalKind::user_defined1())?;
    let text = read(&options.path)?;
    let mut instance = tokio::select! {
        instance = start(options, &text, options.is_quiet) => instance?,
        _ = terminate.recv() => return Ok(()),
    };
    if !options.is_quiet {
        print_version();
    }
    let farewell = loop {
        let period = instance.reload_period;
        let tick = async move {
            match period {
                Some(period) => component::Clock::System.tick(period).await,
                None => future::pending().await,
            }
        };
        tokio::select! {
            () = tick => instance.reload_if_changed(options).await,
            _ = user.recv() => {
                println!("[INFO] SIGUSR1: Reloading");
                if let Err(error) = instance.reload(options).await {
                    println!("[ERROR] SIGUSR1: {error}");
                }
            }
            _ = terminate.recv() => break "SIGTERM: Shutting down servers then terminating",
            _ = interrupt.recv() => break "SIGINT: Shutting down",
        }
    };
    println!("[INFO] {farewell}");
    monitoring::IS_STOPPING.store(true, Ordering::Relaxed);
    if !instance.lameduck.is_zero() {
        println!(
            "[INFO] plugin/health: Going into lameduck mode for {}",
            go::duration(instance.lameduck)
        );
        sleep(instance.lameduck).await;
    }
    Ok(())
}

async fn start(options: &Options, text: &str, is_quiet: bool) -> Result<Instance> {
    let file = Corefile::parse(&options.path, text, true)?;
    let (servers, shared) = config::build(&file, options.port)?;
    let mut tasks = JoinSet::new();
    let mut spawn = |task: listen::Task| drop(tasks.spawn(task));
    monitoring::listen(&shared)?
        .into_iter()
        .for_each(&mut spawn);
    shared.watches.into_iter().for_each(&mut spawn);
    for cluster in &shared.clusters {
        cluster.wait_at_startup().await;
    }
    let mut banner = String::new();
    for server in servers {
        for zone in server.zones.keys() {
            if !has_preferred_syntax(zone) {
                banner += &format!(
                    "Warning: Domain {} does not follow RFC1035 preferred syntax\n",
                    go::quote(zone)
                );
            }
            banner += &(config::describe(zone, &server.address) + "\n");
        }
        listen::serve_dns(server)?.into_iter().for_each(&mut spawn);
    }
    shared.self_checks.into_iter().for_each(&mut spawn);
    if !is_quiet {
        print!("{banner}");
    }
    let hash = file.sha512();
    if shared.reload_period.is_some() {
        println!("[INFO] plugin/reload: Running configuration SHA512 = {hash}");
    }
    Ok(Instance {
        _tasks: tasks,
        text: text.into(),
        hash,
        reload_period: shared.reload_period,
        lameduck: shared.lameduck,
    })
}

fn has_preferred_syntax(zone: &str) -> bool {
    let is_plain = |label: &str| {
        label.starts_with(|c: char| c.is_ascii_alphabetic())
            && !label.ends_with('-')
            && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
    };
    zone == "." || name::is_reverse(zone) || zone.split_terminator('.').all(is_plain)
}

impl Instance {
    /// On failure, the old configuration keeps running.
    async fn reload(&mut self, options: &Options) -> Result<()> {
        let text = read(&options.path)?;
        println!("[INFO] Reloading");
        *self = start(options, &text, true).await.map_err(|error| {
            println!("[ERROR] Restart failed: {error}");
            format!("starting with listener file descriptors: {error}")
        })?;
        println!("[INFO] Reloading complete");
        Ok(())
    }

    async fn reload_if_changed(&mut self, options: &Options) {
        match read(&options.path) {
            Ok(text) if text != self.text => self.text = text,
            _ => return,
        }
        match Corefile::parse(&options.path, &self.text, false).map(|file| file.sha512()) {
            Ok(hash) if hash == self.hash => return,
            Ok(hash) => self.hash = hash,
            Err(error) => {
                return println!("[WARNING] plugin/reload: Corefile parse failed: {error}");
            }
        }
        if let Err(error) = self.reload(options).await {
            println!("[ERROR] plugin/reload: Corefile changed but reload failed: {error}");
        }
    }
}
