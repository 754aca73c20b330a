//! Errors and warnings. An error is the text that kubeadm prints, with its causes after colons.

use std::fmt::Display;
use std::io::Write as _;

/// The result of anything that kubeadm does.
pub(crate) type Result<T = ()> = std::result::Result<T, String>;

/// Puts what was being done in front of an error.
pub(crate) trait Context<T> {
    fn context(self, what: impl Display) -> Result<T>;
}

impl<T, E: Display> Context<T> for std::result::Result<T, E> {
    fn context(self, what: impl Display) -> Result<T> {
        self.map_err(|error| format!("{what}: {error}"))
    }
}

/// Fails unless `errors` is empty. Several are joined as in apimachinery's `Aggregate`.
pub(crate) fn aggregate(mut errors: Vec<String>) -> Result {
    errors.dedup();
    match &errors[..] {
        [] => Ok(()),
        [one] => Err(one.clone()),
        _ => Err(format!("[{}]", errors.join(", "))),
    }
}

/// Logs a warning. `place` is the file and line at which kubeadm logs it.
pub(crate) fn warn(place: &str, text: &str) {
    let header = go::klog::header('W', place);
    let _ = writeln!(std::io::stderr(), "{header} {}", text.trim_end());
}

/// A list as Go's `%v` prints it.
pub(crate) fn go_list(items: impl IntoIterator<Item = impl Display>) -> String {
    let items = Vec::from_iter(items.into_iter().map(|item| item.to_string()));
    format!("[{}]", items.join(" "))
}
