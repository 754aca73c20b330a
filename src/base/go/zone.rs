//! The local time zone.

use std::sync::OnceLock;

use jiff::tz::TimeZone;

/// The zone of `TZ`, else of `/etc/localtime`, else UTC.
pub fn local_zone() -> &'static TimeZone {
    static ZONE: OnceLock<TimeZone> = OnceLock::new();
    ZONE.get_or_init(|| {
        let path = match std::env::var("TZ") {
            Ok(name) if name.is_empty() || name == "UTC" => return TimeZone::UTC,
            Ok(name) => {
                let name = name.trim_start_matches(':');
                if name.starts_with('/') {
                    name.to_owned()
                } else {
                    format!("/usr/share/zoneinfo/{name}")
                }
            }
            Err(_) => "/etc/localtime".to_owned(),
        };
        std::fs::read(path)
            .ok()
            .and_then(|bytes| TimeZone::tzif("Local", &bytes).ok())
            .unwrap_or(TimeZone::UTC)
    })
}
