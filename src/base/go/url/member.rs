//! Validates the URLs of etcd's members like its `client/pkg/types`, with the same error messages.

use super::{Url, split_host_port};

/// Parses `http[s]://host:port` or the URL of a Unix socket, ignoring surrounding space.
pub fn parse_member_url(text: &str) -> Result<Url, String> {
    let text = text.trim();
    let url = Url::parse(text)?;
    let problem = match url.scheme.as_str() {
        "unix" | "unixs" => return Ok(url),
        "http" | "https" if split_host_port(&url.host).is_none() => {
            "URL address does not have the form \"host:port\""
        }
        "http" | "https" if url.path.is_empty() => return Ok(url),
        "http" | "https" => "URL must not contain a path",
        _ => "URL scheme must be http, https, unix, or unixs",
    };
    Err(format!("{problem}: {text}"))
}

/// Validates at least one URL, and returns them trimmed and sorted.
pub fn check_member_urls<T: AsRef<str>>(urls: &[T]) -> Result<Vec<String>, String> {
    if urls.is_empty() {
        return Err("no valid URLs given".into());
    }
    let mut checked = urls
        .iter()
        .map(|url| parse_member_url(url.as_ref()).map(|url| url.to_string()))
        .collect::<Result<Vec<_>, _>>()?;
    checked.sort();
    Ok(checked)
}

#[cfg(test)]
mod tests {
    use super::check_member_urls as check;

    #[test]
    fn accepts_and_sorts() {
        assert_eq!(
            check(&["http://b:1", " https://a:2 "]).unwrap(),
            ["http://b:1".to_owned(), "https://a:2".to_owned()]
        );
        assert!(check(&["http://[::1]:2380"]).is_ok());
    }

    #[test]
    fn errors_match_upstream() {
        let said = |url: &str| check(&[url]).unwrap_err();
        assert_eq!(
            said("foo"),
            "URL scheme must be http, https, unix, or unixs: foo"
        );
        assert_eq!(
            said("localhost:2380"),
            "URL scheme must be http, https, unix, or unixs: localhost:2380"
        );
        assert_eq!(
            said("127.0.0.1:2380"),
            r#"parse "127.0.0.1:2380": first path segment in URL cannot contain colon"#
        );
        assert_eq!(
            said("http://127.0.0.1"),
            r#"URL address does not have the form "host:port": http://127.0.0.1"#
        );
        assert_eq!(
            said("http://127.0.0.1:2380/x"),
            "URL must not contain a path: http://127.0.0.1:2380/x"
        );
        assert_eq!(
            said("http://a:b"),
            r#"parse "http://a:b": invalid port ":b" after host"#
        );
    }
}
