//! Describes and reads the flags of both proxies, which `commands.txt` defines.

use std::time;

use go::pflag::FlagSet;
use go::url::Url;

/// One line of help per flag.
pub(crate) fn describe(flags: &FlagSet) -> String {
    let mut sorted = Vec::from_iter(flags.flags());
    sorted.sort_by_key(|flag| flag.name);
    let mut text = String::new();
    for flag in sorted {
        text += &format!("  {:38}{}", flag.names(), flag.help);
        if !matches!(flag.default, "" | "false" | "0") {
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
