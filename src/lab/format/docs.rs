//! A task's links to documentation.

use crate::table::Table;

/// The sites that a candidate may use.
pub const ALLOWED_HOSTS: [&str; 4] = [
    "kubernetes.io",
    "etcd.io",
    "gateway-api.sigs.k8s.io",
    "helm.sh",
];

/// The host of `url`; `None` unless that is a plain https URL.
pub fn host(url: &str) -> Option<&str> {
    let rest = url.strip_prefix("https://")?;
    let host = rest.split(['/', '?', '#']).next()?;
    let is_name = |byte: u8| byte.is_ascii_alphanumeric() || b".-".contains(&byte);
    let is_plain = rest.bytes().all(|byte| byte.is_ascii_graphic());
    (is_plain && !host.is_empty() && host.bytes().all(is_name)).then_some(host)
}

/// Validates the key `docs` of a task.
pub(crate) fn validate(urls: &[String], task: &Table<'_>) {
    for url in urls.iter().filter(|url| host(url).is_none()) {
        let message = format!("`{}` is not an https URL", url.escape_debug());
        let label = "expected links such as https://kubernetes.io/docs/concepts/";
        task.error("docs", "lab::docs", &message, label);
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_plain_https_urls_have_a_host() {
        for (url, host) in [
            ("https://etcd.io/docs/#a", Some("etcd.io")),
            ("https://helm.sh", Some("helm.sh")),
            ("http://etcd.io/", None),
            ("https:///docs", None),
            ("https://etcd.io@example.com/", None),
            ("https://etcd.io/a b", None),
        ] {
            assert_eq!(super::host(url), host, "{url}");
        }
    }
}
