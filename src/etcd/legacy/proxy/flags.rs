//! The flags of both proxies, with the names and defaults of etcd 3.5.16.

use std::time;

use go::pflag::{
    Flag, FlagSet,
    Kind::{Bool, Duration, Int, List, Text, Uint},
};
use go::url::Url;

pub(crate) const COMMON: &[Flag] = &[
    Flag::new(
        "discovery-srv",
        Text,
        "",
        "find the members in this domain's SRV records",
    ),
    Flag::new(
        "discovery-srv-name",
        Text,
        "",
        "suffix of the SRV service name",
    ),
    Flag::new(
        "endpoints",
        List,
        "127.0.0.1:2379",
        "the members' client addresses",
    ),
    Flag::new(
        "insecure-discovery",
        Bool,
        "",
        "use discovered members without verifying them",
    ),
    Flag::new(
        "listen-addr",
        Text,
        "127.0.0.1:23790",
        "where clients connect",
    ),
];

pub(crate) const GATEWAY: &[Flag] = &[
    Flag::new(
        "retry-delay",
        Duration,
        "1m0s",
        "how long to avoid a member that failed",
    ),
    Flag::new("trusted-ca-file", Text, "", "CA of discovered members"),
];

pub(crate) const GRPC_PROXY: &[Flag] = &[
    Flag::new(
        "advertise-client-url",
        Text,
        "127.0.0.1:23790",
        "this proxy's address in member lists; empty lists the real members",
    ),
    Flag::new("auto-tls", Bool, "", "serve a self-signed certificate"),
    Flag::new("cacert", Text, "", "CA of the members"),
    Flag::new("cert", Text, "", "certificate presented to members"),
    Flag::new("cert-file", Text, "", "certificate presented to clients"),
    Flag::new("client-crl-file", Text, "", "revoked client certificates"),
    Flag::new(
        "data-dir",
        Text,
        "default.proxy",
        "where --auto-tls keeps its files",
    ),
    Flag::new("debug", Bool, "", "log at debug level"),
    Flag::new(
        "dial-keepalive-time",
        Duration,
        "",
        "ping members after this much silence",
    ),
    Flag::new(
        "dial-keepalive-timeout",
        Duration,
        "20s",
        "how long a member may take to answer a ping",
    ),
    Flag::new("enable-pprof", Bool, "", "serve /debug/pprof/"),
    Flag::new(
        "endpoints-auto-sync-interval",
        Duration,
        "",
        "how often to update the endpoints from the member list",
    ),
    Flag::new("experimental-leasing-prefix", Text, "", "not supported"),
    Flag::new(
        "experimental-serializable-ordering",
        Bool,
        "",
        "retry reads from members that are behind an earlier response",
    ),
    Flag::new(
        "grpc-keepalive-interval",
        Duration,
        "2h0m0s",
        "ping clients after this much silence",
    ),
    Flag::new("grpc-keepalive-min-time", Duration, "5s", "has no effect"),
    Flag::new(
        "grpc-keepalive-timeout",
        Duration,
        "20s",
        "how long a client may take to answer a ping",
    ),
    Flag::new(
        "insecure-skip-tls-verify",
        Bool,
        "",
        "accept any certificate from members",
    ),
    Flag::new("key", Text, "", "private key of --cert"),
    Flag::new("key-file", Text, "", "private key of --cert-file"),
    Flag::new(
        "listen-cipher-suites",
        List,
        "",
        "TLS 1.2 cipher suites for clients",
    ),
    Flag::new(
        "max-concurrent-streams",
        Uint,
        "4294967295",
        "limit per client connection",
    ),
    Flag::new(
        "max-recv-bytes",
        Int,
        "2147483647",
        "largest response from a member",
    ),
    Flag::new(
        "max-send-bytes",
        Int,
        "1572864",
        "largest request to a member",
    ),
    Flag::new("metrics-addr", Text, "", "extra URL for metrics and health"),
    Flag::new("namespace", Text, "", "prefix added to every key"),
    Flag::new("permit-without-stream", Bool, "", "has no effect"),
    Flag::new(
        "resolver-prefix",
        Text,
        "",
        "key prefix under which proxies register",
    ),
    Flag::new(
        "resolver-ttl",
        Int,
        "",
        "lifetime of the registration in seconds",
    ),
    Flag::new(
        "self-signed-cert-validity",
        Uint,
        "1",
        "lifetime of the --auto-tls certificate in years",
    ),
    Flag::new(
        "trusted-ca-file",
        Text,
        "",
        "require client certificates from this CA",
    ),
];

/// One line of help per flag.
pub(crate) fn describe(flags: &FlagSet) -> String {
    let mut sorted = Vec::from_iter(flags.flags());
    sorted.sort_by_key(|flag| flag.name);
    let mut text = String::new();
    for flag in sorted {
        text += &format!("  {:38}{}", flag.names(), flag.help);
        if !matches!(flag.default, "" | "false") {
            text += &format!(" (default {})", flag.default);
        }
        text.push('\n');
    }
    text
}

/// A duration flag; `None` unless it is positive.
pub(crate) fn duration(flags: &FlagSet, name: &str) -> Option<time::Duration> {
    let nanos = flags.duration(name);
    (nanos > 0).then(|| time::Duration::from_nanos(nanos.unsigned_abs()))
}

/// `--listen-addr`. Without a host, it means all interfaces.
pub(crate) fn listen_url(flags: &FlagSet) -> Url {
    let address = flags.text("listen-addr");
    let any = if address.starts_with(':') {
        "0.0.0.0"
    } else {
        ""
    };
    Url {
        scheme: "http".into(),
        host: format!("{any}{address}"),
        ..Url::default()
    }
}
