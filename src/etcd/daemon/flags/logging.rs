//! The logging flags.

use std::path::PathBuf;

use etcd_server::log::{Level, Output, Rotation};

use super::parse::Values;

/// Logging settings, which are needed before anything can be logged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Logging {
    /// The lowest level written.
    pub level: Level,
    /// The log destinations.
    pub outputs: Vec<Output>,
}

/// Reads `--logger`, `--log-level` and `--log-outputs` (`embed.Config.setupLogging`).
///
/// # Errors
/// An invalid value, with etcd's message.
pub(crate) fn logging(values: &Values) -> Result<Logging, String> {
    match values.text("logger") {
        "zap" => {}
        "capnslog" => return Err("--logger=capnslog is removed in v3.5".into()),
        other => return Err(format!("unknown logger option {other:?}")),
    }
    let word = values.text("log-level");
    let level = Level::parse(word).ok_or_else(|| format!("unrecognized level: {word:?}"))?;
    let words = values.words("log-outputs");
    if words.len() > 1 && words.iter().any(|word| word == "default") {
        return Err("multi logoutput for \"default\" is not supported yet".into());
    }
    let rotation = rotation(values, &words)?;
    let mut outputs = Vec::new();
    for word in &words {
        outputs.push(match word.as_str() {
            "default" | "stderr" => Output::Stderr,
            "stdout" => Output::Stdout,
            "/dev/null" => Output::Nowhere,
            "systemd/journal" => Output::Journal,
            path => match rotation {
                Some(rotation) => Output::Rotated(PathBuf::from(path), rotation),
                None => Output::File(PathBuf::from(path)),
            },
        });
    }
    if outputs.contains(&Output::Nowhere) {
        outputs.clear();
    } else if outputs.is_empty() {
        outputs.push(Output::Stderr);
    }
    Ok(Logging { level, outputs })
}

/// The rotation settings; `None` without `--enable-log-rotation`.
fn rotation(values: &Values, outputs: &[String]) -> Result<Option<Rotation>, String> {
    if !values.bool("enable-log-rotation") {
        return Ok(None);
    }
    let is_file = |word: &&String| !matches!(word.as_str(), "default" | "stderr" | "stdout");
    let files = outputs.iter().filter(is_file).count();
    if files > 1 || (files == 0 && outputs.len() <= 1) {
        return Err(
            "--log-outputs requires a single file path when --log-rotate-config-json is defined"
                .into(),
        );
    }
    // As in Go, the case of keys doesn't matter.
    let json = values.text("log-rotation-config-json").to_lowercase();
    serde_json::from_str(&json).map(Some).map_err(|error| {
        let problem = if error.is_data() {
            "invalid"
        } else {
            "improperly formatted"
        };
        format!("{problem} log rotation config: {error}")
    })
}
