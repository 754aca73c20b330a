//! Logging to standard error in the format of klog (`k8s.io/klog/v2` 2.130).

use std::io::Write as _;
use std::panic::Location;

use crate::quote;

/// The start of a line that is logged now: `W1121 10:30:00.000000   12345 helpers.go:702]`.
/// `severity` is `I`, `W`, `E` or `F`; `place` is a file name and a line number.
pub fn header(severity: char, place: &str) -> String {
    let now = jiff::Zoned::now();
    let time = now.strftime("%m%d %H:%M:%S%.6f");
    format!("{severity}{time} {:>7} {place}]", std::process::id())
}

/// A message with its fields, as `klog.InfoS` and `klog.ErrorS` format it.
pub fn structured(message: &str, fields: &[(&str, &str)]) -> String {
    let mut text = quote(message);
    for (key, value) in fields {
        text += &format!(" {key}={}", quote(value));
    }
    text
}

#[track_caller]
fn log(severity: char, text: &str) {
    let caller = Location::caller();
    let file = caller.file().rsplit('/').next().unwrap_or_default();
    let header = header(severity, &format!("{file}:{}", caller.line()));
    // One write keeps the line whole. A closed log must not end the program.
    let _ = std::io::stderr().write_all(format!("{header} {text}\n").as_bytes());
}

/// `klog.Info`.
#[track_caller]
pub fn info(text: &str) {
    log('I', text);
}

/// `klog.Warning`.
#[track_caller]
pub fn warning(text: &str) {
    log('W', text);
}

/// `klog.Error`.
#[track_caller]
pub fn error(text: &str) {
    log('E', text);
}

/// `klog.InfoS`: a message with fields.
#[track_caller]
pub fn info_s(message: &str, fields: &[(&str, &str)]) {
    info(&structured(message, fields));
}

/// `klog.ErrorS`: a message with fields.
#[track_caller]
pub fn error_s(message: &str, fields: &[(&str, &str)]) {
    error(&structured(message, fields));
}

/// `klog.Fatal`: logs, then exits with status 255.
#[track_caller]
pub fn fatal(text: &str) -> ! {
    log('F', text);
    std::process::exit(255)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_have_the_format_of_klog() {
        let shape = header('W', "a.go:7").replace(|c: char| c.is_ascii_digit(), " ");
        assert_eq!(shape, "W       :  :  .               a.go: ]");
        assert_eq!(
            structured("Failed", &[("err", "\"a\"\x1b")]),
            r#""Failed" err="\"a\"\x1b""#
        );
    }
}
