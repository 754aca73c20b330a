//! Validates the flags like `embed.Config.Validate`, and turns them into settings for each part of
//! the server.

use std::{path::PathBuf, time::Duration};

use etcd_server::{
    server::{AutoCompaction, ClusterState, Config},
    tls::{TlsInfo, TlsVersion},
};
use go::url::Url;

use super::{
    Invalid,
    parse::Values,
    table::{Kind, Support},
    url,
};

/// `etcd` refuses an election timeout above this, in milliseconds.
const MAX_ELECTION_MS: u64 = 50_000;
const DEFAULT_PEER_URL: &str = "http://localhost:2380";
/// The minimum for `--raft-read-timeout` and `--raft-write-timeout`.
const MIN_RAFT_TIMEOUT: Duration = Duration::from_secs(5);

/// All settings of one `etcd` process.
#[derive(Clone, Debug)]
pub(crate) struct Options {
    /// The member's configuration.
    pub server: Config,
    /// `--listen-peer-urls`.
    pub listen_peer: Vec<Url>,
    /// `--listen-client-urls`.
    pub listen_client: Vec<Url>,
    /// `--listen-client-http-urls`; if any, the URLs above serve gRPC only.
    pub listen_client_http: Vec<Url>,
    /// `--listen-metrics-urls`.
    pub listen_metrics: Vec<Url>,
    /// Certificates of the client port.
    pub client_tls: TlsInfo,
    /// Certificates of the peer port, and of this member as a peer's client.
    pub peer_tls: TlsInfo,
    /// `--auto-tls`: generate a certificate for the client port if none is given.
    pub auto_tls: bool,
    /// `--peer-auto-tls`: the same for the peer port.
    pub peer_auto_tls: bool,
    /// `--self-signed-cert-validity`: years of 365 days.
    pub self_signed_years: u64,
    /// `--cipher-suites`, as given.
    pub cipher_suites: Vec<String>,
    /// `--metrics=extensive`: record gRPC latency histograms.
    pub extensive_metrics: bool,
    /// `--max-concurrent-streams`.
    pub max_concurrent_streams: u32,
    /// `--enable-grpc-gateway`.
    pub grpc_gateway: bool,
    /// `--enable-v2`.
    pub enable_v2: bool,
    /// `--enable-pprof`, which `--log-level=debug` implies.
    pub enable_pprof: bool,
    /// Where the initial cluster comes from, if not from `--initial-cluster`.
    pub discovery: Option<Discovery>,
    /// `--grpc-keepalive-interval`; zero switches pings off.
    pub keepalive_interval: Duration,
    /// `--grpc-keepalive-timeout`; zero switches pings off.
    pub keepalive_timeout: Duration,
    /// `--socket-reuse-port`.
    pub reuse_port: bool,
    /// `--socket-reuse-address`.
    pub reuse_address: bool,
    /// `--raft-read-timeout`.
    pub raft_read_timeout: Duration,
    /// `--raft-write-timeout`.
    pub raft_write_timeout: Duration,
    /// `--cors`; `*` stands for every origin.
    pub cors: Vec<String>,
    /// `--host-whitelist`; empty or `*` lets every host name through.
    pub host_whitelist: Vec<String>,
    /// `--experimental-watch-progress-notify-interval`.
    pub watch_progress_interval: Duration,
    /// `--auto-compaction-mode` as typed, for the log.
    pub auto_compaction_mode: String,
    /// Whether `--data-dir` was empty and its default is used.
    pub data_dir_defaulted: bool,
    /// Non-fatal problems to log at startup.
    pub warnings: Vec<(&'static str, String)>,
}

/// How a new member finds the others.
#[derive(Clone, Debug)]
pub(crate) enum Discovery {
    /// `--discovery`: a directory in the v2 store of another etcd.
    Service {
        /// The URL of the directory.
        url: String,
        /// `--discovery-proxy`; empty connects directly.
        proxy: String,
        /// `--discovery-fallback=proxy`: become a v2 proxy if the cluster is full.
        fall_back: bool,
    },
    /// `--discovery-srv`.
    Srv {
        /// The domain with the records.
        domain: String,
        /// `--discovery-srv-name`; may be empty.
        suffix: String,
    },
}

fn discovery(values: &Values) -> Result<Option<Discovery>, String> {
    let given = |name: &str| values.is_set(name) && !values.text(name).is_empty();
    let text = |name| values.text(name).to_owned();
    match ["discovery", "discovery-srv", "initial-cluster"].map(given) {
        [false, false, _] => Ok(None),
        [true, false, false] => Ok(Some(Discovery::Service {
            url: text("discovery"),
            proxy: text("discovery-proxy"),
            fall_back: text("discovery-fallback") == "proxy",
        })),
        [false, true, false] => Ok(Some(Discovery::Srv {
            domain: text("discovery-srv"),
            suffix: text("discovery-srv-name"),
        })),
        _ => Err(
            "multiple discovery or bootstrap flags are set. Choose one of \
                  \"initial-cluster\", \"discovery\" or \"discovery-srv\""
                .into(),
        ),
    }
}

/// Rejects or warns about unimplemented flags that are set to a non-default value.
fn check_support(
    values: &Values,
    warnings: &mut Vec<(&'static str, String)>,
) -> Result<(), String> {
    for (flag, value) in values.changed() {
        let shown = match flag.kind {
            Kind::Bool | Kind::Duration => format!("--{}={value}", flag.name),
            _ => format!("--{}={value:?}", flag.name),
        };
        match flag.support {
            Support::Refused(why) => {
                return Err(format!("{shown} is not supported by this server: {why}"));
            }
            Support::Warned(why) => {
                let text = format!("{shown} has no effect in this server: {why}");
                warnings.push(("etcdmain/config.go:374", text));
            }
            Support::Full | Support::NoDifference(_) => {}
        }
    }
    Ok(())
}

impl Options {
    /// Checks the values as etcd does and refuses what is not implemented.
    ///
    /// # Errors
    /// An invalid or unsupported setting, with etcd's message if there is one.
    pub(crate) fn from_values(values: &Values) -> Result<Self, Invalid> {
        let mut warnings = Vec::new();
        check_support(values, &mut warnings)?;
        let listen = Listen::read(values)?;
        if listen.client_http.is_empty() {
            warnings.push((
                "embed/config.go:689",
                "Running http and grpc server on single port. This is not recommended for production.".to_owned(),
            ));
        }
        let discovery = discovery(values)?;
        let (heartbeat_ms, election_ms) = timing(values)?;
        let auto_compaction = compaction(values)?;
        if values.bool("experimental-enable-lease-checkpoint-persist")
            && !values.bool("experimental-enable-lease-checkpoint")
        {
            return Err(
                Invalid::Other("setting experimental-enable-lease-checkpoint-persist requires experimental-enable-lease-checkpoint"
                    .into()),
            );
        }
        if values.bool("experimental-enable-lease-checkpoint")
            && !values.bool("experimental-enable-lease-checkpoint-persist")
        {
            warnings.push(("embed/config.go:741", "Detected that checkpointing is enabled without persistence. Consider enabling experimental-enable-lease-checkpoint-persist".to_owned()));
        }
        let hash_check_nanos = values.nanos("experimental-compact-hash-check-time");
        if hash_check_nanos <= 0 {
            return Err(format!(
                "--experimental-compact-hash-check-time must be >0 (set to {})",
                go::signed_duration(hash_check_nanos)
            )
            .into());
        }
        let versions = (
            tls_version(values, "tls-min-version")?,
            tls_version(values, "tls-max-version")?,
        );
        if let (Some(min), Some(max)) = versions
            && min > max
        {
            return Err(format!(
                "min version ({}) is greater than max version ({})",
                values.text("tls-min-version"),
                values.text("tls-max-version")
            )
            .into());
        }
        let cipher_suites = values.words("cipher-suites");
        if versions.0 == Some(TlsVersion::Tls13) && !cipher_suites.is_empty() {
            return Err(Invalid::Other(
                "cipher suites cannot be configured when only TLS1.3 is enabled".into(),
            ));
        }
        let mut raft_timeout = |name: &str, line: &'static str| {
            let given = to_duration(values.nanos(name));
            if given < MIN_RAFT_TIMEOUT {
                warnings.push((line, format!("{name} increased to minimum value: 5s")));
            }
            given.max(MIN_RAFT_TIMEOUT)
        };
        let raft_read_timeout = raft_timeout("raft-read-timeout", "etcdmain/config.go:349");
        let raft_write_timeout = raft_timeout("raft-write-timeout", "etcdmain/config.go:353");
        let name = values.text("name").to_owned();
        let data_dir = values.text("data-dir");
        let server = Config {
            data_dir: if data_dir.is_empty() {
                PathBuf::from(format!("{name}.etcd"))
            } else {
                PathBuf::from(data_dir)
            },
            wal_dir: Some(values.text("wal-dir"))
                .filter(|dir| !dir.is_empty())
                .map(PathBuf::from),
            peer_urls: url::strings(&listen.advertise_peer),
            client_urls: url::strings(&listen.advertise_client),
            initial_cluster: initial_cluster(values, &name, &listen.advertise_peer)?,
            token: values.text("initial-cluster-token").to_owned(),
            state: match values.text("initial-cluster-state") {
                "existing" => ClusterState::Existing,
                _ => ClusterState::New,
            },
            heartbeat_ms,
            election_ms,
            initial_election_tick_advance: values.bool("initial-election-tick-advance"),
            snapshot_count: values.uint("snapshot-count"),
            snapshot_catchup_entries: values.uint("experimental-snapshot-catchup-entries"),
            max_snapshots: to_size(values.uint("max-snapshots")),
            max_wals: to_size(values.uint("max-wals")),
            quota_backend_bytes: values.int("quota-backend-bytes"),
            backend_batch_interval: to_duration(values.nanos("backend-batch-interval")),
            backend_batch_limit: usize::try_from(values.int("backend-batch-limit")).unwrap_or(0),
            max_txn_ops: to_size(values.uint("max-txn-ops")),
            max_request_bytes: to_size(values.uint("max-request-bytes")),
            max_learners: usize::try_from(values.int("max-learners")).unwrap_or(0),
            pre_vote: values.bool("pre-vote"),
            force_new_cluster: values.bool("force-new-cluster"),
            auto_compaction,
            compaction_batch_limit: usize::try_from(
                values.int("experimental-compaction-batch-limit"),
            )
            .unwrap_or(0),
            compaction_sleep: to_duration(values.nanos("experimental-compaction-sleep-interval")),
            strict_reconfig_check: values.bool("strict-reconfig-check"),
            unsafe_no_fsync: values.bool("unsafe-no-fsync"),
            initial_corrupt_check: values.bool("experimental-initial-corrupt-check"),
            stop_grpc_service_on_defrag: values.bool("experimental-stop-grpc-service-on-defrag"),
            bootstrap_defrag_threshold_bytes: values
                .uint("experimental-bootstrap-defrag-threshold-megabytes")
                .saturating_mul(1 << 20),
            corrupt_check_time: to_duration(values.nanos("experimental-corrupt-check-time")),
            compact_hash_check: values.bool("experimental-compact-hash-check-enabled"),
            compact_hash_check_time: to_duration(
                values.nanos("experimental-compact-hash-check-time"),
            ),
            v2_deprecation: Some(values.text("v2-deprecation").to_owned())
                .filter(|stage| stage != "not-yet"),
            downgrade_check_time: to_duration(values.nanos("experimental-downgrade-check-time")),
            lease_checkpoint: values.bool("experimental-enable-lease-checkpoint"),
            lease_checkpoint_persist: values.bool("experimental-enable-lease-checkpoint-persist"),
            warning_apply_duration: to_duration(
                values.nanos("experimental-warning-apply-duration"),
            ),
            client_cert_auth: values.bool("client-cert-auth"),
            auth_token: values.text("auth-token").to_owned(),
            auth_token_ttl: Duration::from_secs(values.uint("auth-token-ttl")),
            bcrypt_cost: u32::try_from(values.uint("bcrypt-cost")).unwrap_or(u32::MAX),
            name,
            ..Config::default()
        };
        Ok(Self {
            server,
            client_tls: tls_info(values, "", &cipher_suites, versions),
            peer_tls: tls_info(values, "peer-", &cipher_suites, versions),
            auto_tls: values.bool("auto-tls"),
            peer_auto_tls: values.bool("peer-auto-tls"),
            self_signed_years: values.uint("self-signed-cert-validity"),
            listen_peer: listen.peer,
            listen_client: listen.client,
            listen_client_http: listen.client_http,
            listen_metrics: listen.metrics,
            cipher_suites,
            extensive_metrics: values.text("metrics") == "extensive",
            max_concurrent_streams: u32::try_from(values.uint("max-concurrent-streams"))
                .unwrap_or(u32::MAX),
            grpc_gateway: values.bool("enable-grpc-gateway"),
            enable_v2: values.bool("enable-v2"),
            enable_pprof: values.bool("enable-pprof") || values.text("log-level") == "debug",
            discovery,
            keepalive_interval: to_duration(values.nanos("grpc-keepalive-interval")),
            keepalive_timeout: to_duration(values.nanos("grpc-keepalive-timeout")),
            reuse_port: values.bool("socket-reuse-port"),
            reuse_address: values.bool("socket-reuse-address"),
            raft_read_timeout,
            raft_write_timeout,
            cors: values.words("cors"),
            host_whitelist: values.words("host-whitelist"),
            watch_progress_interval: progress_interval(values, &mut warnings),
            auto_compaction_mode: values.text("auto-compaction-mode").to_owned(),
            data_dir_defaulted: data_dir.is_empty(),
            warnings,
        })
    }
}

struct Listen {
    peer: Vec<Url>,
    client: Vec<Url>,
    client_http: Vec<Url>,
    metrics: Vec<Url>,
    advertise_peer: Vec<Url>,
    advertise_client: Vec<Url>,
}

impl Listen {
    fn read(values: &Values) -> Result<Self, Invalid> {
        let listen = Self {
            peer: values.urls("listen-peer-urls"),
            client: values.urls("listen-client-urls"),
            client_http: values.urls("listen-client-http-urls"),
            metrics: values.urls("listen-metrics-urls"),
            advertise_peer: values.urls("initial-advertise-peer-urls"),
            advertise_client: values.urls("advertise-client-urls"),
        };
        for urls in [
            &listen.peer,
            &listen.client,
            &listen.client_http,
            &listen.metrics,
        ] {
            url::check_bind(urls)?;
        }
        for (flag, urls) in [
            ("initial-advertise-peer-urls", &listen.advertise_peer),
            ("advertise-client-urls", &listen.advertise_client),
        ] {
            url::check_host(urls).map_err(|error| {
                format!(
                    "--{flag} {:?} must be \"host:port\" ({error})",
                    url::strings(urls).join(",")
                )
            })?;
        }
        // etcd doesn't ask this of a member that may turn into a proxy.
        let may_be_proxy =
            !values.text("discovery").is_empty() && values.text("discovery-fallback") == "proxy";
        if !may_be_proxy
            && values.is_set("listen-client-urls")
            && !values.is_set("advertise-client-urls")
        {
            return Err(Invalid::NoAdvertiseUrls);
        }
        Ok(listen)
    }
}

fn timing(values: &Values) -> Result<(u64, u64), String> {
    let (tick, election) = (
        values.uint("heartbeat-interval"),
        values.uint("election-timeout"),
    );
    if tick == 0 {
        return Err("--heartbeat-interval must be >0 (set to 0ms)".into());
    }
    if election == 0 {
        return Err("--election-timeout must be >0 (set to 0ms)".into());
    }
    if tick.saturating_mul(5) > election {
        return Err(format!(
            "--election-timeout[{election}ms] should be at least as 5 times as --heartbeat-interval[{tick}ms]"
        ));
    }
    if election > MAX_ELECTION_MS {
        return Err(format!(
            "--election-timeout[{election}ms] is too long, and should be set less than {MAX_ELECTION_MS}ms"
        ));
    }
    Ok((tick, election))
}

fn compaction(values: &Values) -> Result<AutoCompaction, String> {
    let mode = values.text("auto-compaction-mode");
    if !matches!(mode, "" | "periodic" | "revision") {
        return Err(format!("unknown auto-compaction-mode {mode:?}"));
    }
    let text = Some(values.text("auto-compaction-retention"))
        .filter(|text| !text.is_empty())
        .unwrap_or("0");
    let amount = match text.parse::<i64>() {
        Ok(0) => return Ok(AutoCompaction::Off),
        Ok(hours) if hours > 0 && mode != "revision" => {
            return Ok(AutoCompaction::Periodic(Duration::from_secs(
                hours.unsigned_abs().saturating_mul(3600),
            )));
        }
        Ok(revisions) if revisions > 0 => return Ok(AutoCompaction::Revision(revisions)),
        _ => go::parse_duration(text)
            .map_err(|error| format!("error parsing CompactionRetention: {error}"))?,
    };
    Ok(match (amount, mode) {
        (0, _) => AutoCompaction::Off,
        // etcd interprets the nanoseconds as a number of revisions.
        (nanos, "revision") => AutoCompaction::Revision(nanos),
        (nanos, _) => AutoCompaction::Periodic(to_duration(nanos)),
    })
}

fn tls_version(values: &Values, flag: &str) -> Result<Option<TlsVersion>, String> {
    match values.text(flag) {
        "" => Ok(None),
        "TLS1.2" => Ok(Some(TlsVersion::Tls12)),
        "TLS1.3" => Ok(Some(TlsVersion::Tls13)),
        other => Err(format!(
            "unexpected TLS version {other:?} (must be one of: TLS1.2, TLS1.3)"
        )),
    }
}

fn tls_info(
    values: &Values,
    prefix: &str,
    cipher_suites: &[String],
    (min_version, max_version): (Option<TlsVersion>, Option<TlsVersion>),
) -> TlsInfo {
    let file = |name: &str| {
        Some(values.text(name))
            .filter(|text| !text.is_empty())
            .map(PathBuf::from)
    };
    let peer = prefix == "peer-";
    TlsInfo {
        cert_file: file(&format!("{prefix}cert-file")),
        key_file: file(&format!("{prefix}key-file")),
        client_cert_file: file(if peer {
            "peer-client-cert-file"
        } else {
            "client-cert-file"
        }),
        client_key_file: file(if peer {
            "peer-client-key-file"
        } else {
            "client-key-file"
        }),
        trusted_ca_file: file(&format!("{prefix}trusted-ca-file")),
        client_cert_auth: values.bool(&format!("{prefix}client-cert-auth")),
        crl_file: file(if peer {
            "peer-crl-file"
        } else {
            "client-crl-file"
        }),
        allowed_cns: if peer {
            values.words("peer-cert-allowed-cn")
        } else {
            Vec::new()
        },
        allowed_hostnames: values.words(if peer {
            "peer-cert-allowed-hostname"
        } else {
            "client-cert-allowed-hostname"
        }),
        skip_client_san_verify: peer
            && values.bool("experimental-peer-skip-client-san-verification"),
        self_signed: false,
        cipher_suites: cipher_suites.to_vec(),
        min_version,
        max_version,
    }
}

/// `--initial-cluster`, with the default adjusted to the member's name.
fn initial_cluster(
    values: &Values,
    name: &str,
    advertise_peer: &[Url],
) -> Result<Vec<(String, String)>, String> {
    let text = values.text("initial-cluster");
    let text = if text == format!("default={DEFAULT_PEER_URL}") && name != "default" {
        advertise_peer
            .iter()
            .map(|url| format!("{name}={url}"))
            .collect::<Vec<_>>()
            .join(",")
    } else {
        text.to_owned()
    };
    url::parse_cluster(&text).map_err(|error| format!("error setting up initial cluster: {error}"))
}

/// The progress notification interval: at least 100 ms, and 10 minutes by default.
fn progress_interval(values: &Values, warnings: &mut Vec<(&'static str, String)>) -> Duration {
    const LEAST: Duration = Duration::from_millis(100);
    match to_duration(values.nanos("experimental-watch-progress-notify-interval")) {
        Duration::ZERO => Duration::from_secs(600),
        short if short < LEAST => {
            warnings.push((
                "v3rpc/watch.go:67",
                "adjusting watch progress notify interval to minimum period".to_owned(),
            ));
            LEAST
        }
        interval => interval,
    }
}

fn to_duration(nanos: i64) -> Duration {
    Duration::from_nanos(u64::try_from(nanos).unwrap_or(0))
}

fn to_size(number: u64) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}
