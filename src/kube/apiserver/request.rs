//! Parses a request's path, verb, resource, query and `Accept` header.

use http::{HeaderMap, Method};

/// A request's path and verb, parsed as in Kubernetes
/// (`apiserver/pkg/endpoints/request/requestinfo.go`, 0.37).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct RequestInfo {
    /// Whether the path names a resource.
    pub is_resource: bool,
    /// `get`, `list`, `watch`, `create`, `update`, `patch`, `delete`,
    /// `deletecollection`; the lower-case method for other paths.
    pub verb: String,
    /// API group; empty for the core group.
    pub group: String,
    /// API version.
    pub version: String,
    /// Namespace; empty for cluster-scoped requests and for all namespaces.
    pub namespace: String,
    /// Plural.
    pub resource: String,
    /// Subresource; empty if there is none.
    pub subresource: String,
    /// Name; empty for collections.
    pub name: String,
    /// Whether the path has no name. A field selector may still supply one.
    pub is_collection: bool,
    /// The whole path.
    pub path: String,
    /// What follows the subresource (proxy paths).
    pub rest: String,
}

impl RequestInfo {
    /// Parses a request.
    pub(crate) fn parse(method: &Method, path: &str, query: &Query) -> RequestInfo {
        let mut info = RequestInfo {
            path: path.to_string(),
            verb: method.as_str().to_ascii_lowercase(),
            ..RequestInfo::default()
        };
        let path = decode(path);
        let parts: Vec<&str> = path.trim_matches('/').split('/').collect();
        let mut rest = match parts.as_slice() {
            ["api", version, rest @ ..] if !rest.is_empty() => {
                info.version = (*version).to_string();
                rest
            }
            ["apis", group, version, rest @ ..] if !rest.is_empty() => {
                info.group = (*group).to_string();
                info.version = (*version).to_string();
                rest
            }
            _ => return info,
        };
        info.is_resource = true;
        info.verb = match *method {
            Method::POST => "create",
            Method::GET | Method::HEAD => "get",
            Method::PUT => "update",
            Method::PATCH => "patch",
            Method::DELETE => "delete",
            _ => "",
        }
        .to_string();
        if let ["watch", after @ ..] = rest
            && !after.is_empty()
            && info.verb == "get"
        {
            info.verb = "watch".to_string();
            rest = after;
        }
        if let ["namespaces", namespace, after @ ..] = rest {
            info.namespace = (*namespace).to_string();
            if !after.is_empty() && !matches!(after, ["status" | "finalize"]) {
                rest = after;
            }
        }
        let get = |index: usize| rest.get(index).map_or(String::new(), |s| (*s).to_string());
        info.resource = get(0);
        info.name = get(1);
        info.subresource = get(2);
        info.rest = rest.get(3..).map_or(String::new(), |rest| rest.join("/"));
        if info.name.is_empty() {
            match info.verb.as_str() {
                "get" if query.is_true("watch") => info.verb = "watch".to_string(),
                "get" => info.verb = "list".to_string(),
                "delete" => info.verb = "deletecollection".to_string(),
                _ => {}
            }
            info.is_collection = true;
            // A list of one name is authorized as an access to that name.
            if matches!(info.verb.as_str(), "list" | "watch")
                && let Some(selector) = query.get("fieldSelector")
                && let Ok(selector) = kube_api::selector::FieldSelector::parse(selector)
                && let Some(name) = selector.required_value("metadata.name")
            {
                info.name = name.to_string();
            }
        }
        info
    }
}

/// Undoes percent-encoding.
pub(crate) use kube_api::request::unescape as decode;

/// Parses a boolean parameter. Everything except `0` and `false` is true, even an empty value.
pub(crate) fn parse_bool(value: &str) -> bool {
    value != "0" && !value.eq_ignore_ascii_case("false")
}

/// A query string's parameters, decoded, in order.
#[derive(Debug, Clone, Default)]
pub(crate) struct Query(Vec<(String, String)>);

impl Query {
    /// Parses a query string.
    pub(crate) fn parse(text: &str) -> Query {
        Query(
            text.split('&')
                .filter(|pair| !pair.is_empty())
                .map(|pair| {
                    let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
                    (
                        decode(&key.replace('+', " ")),
                        decode(&value.replace('+', " ")),
                    )
                })
                .collect(),
        )
    }
    /// The first value of a parameter; `None` if it is missing or empty.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.0
            .iter()
            .find(|(key, _)| key == name)
            .map(|(_, value)| value.as_str())
            .filter(|value| !value.is_empty())
    }
    /// Whether a boolean parameter is there and [true](is_true).
    pub(crate) fn is_true(&self, name: &str) -> bool {
        self.all(name)
            .first()
            .is_some_and(|value| parse_bool(value))
    }
    /// Every value of a parameter.
    pub(crate) fn all(&self, name: &str) -> Vec<&str> {
        self.0
            .iter()
            .filter(|(key, _)| key == name)
            .map(|(_, value)| value.as_str())
            .collect()
    }
    /// Whether the request is a dry run (unknown values were refused before).
    pub(crate) fn dry_run(&self) -> bool {
        !self.all("dryRun").is_empty()
    }
}

/// The representation of a response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Representation {
    /// The object or list itself.
    Plain,
    /// A `Table` of that `meta.k8s.io` version.
    Table(String),
    /// Only metadata, of that `meta.k8s.io` version.
    Metadata(String),
    /// The same for a list.
    MetadataList(String),
}

/// The negotiated response format.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Accept {
    /// Its shape.
    pub shape: Representation,
    /// Its encoding.
    pub format: Format,
}

/// The encoding of a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Format {
    Json,
    Yaml,
    Protobuf,
}

/// What an endpoint can write in protobuf.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Protobuf {
    Nothing,
    /// The metadata of objects, as for custom kinds.
    Metadata,
    /// Whole objects, too.
    Objects,
}

/// The media types every endpoint can produce.
pub(crate) const MEDIA_TYPES: &str =
    "application/json, application/yaml, application/vnd.kubernetes.protobuf";

impl Accept {
    /// What a client gets that has no preference.
    pub(crate) const DEFAULT: Accept = Accept {
        shape: Representation::Plain,
        format: Format::Json,
    };

    /// Like [`Accept::negotiate`], for an endpoint without protobuf.
    pub(crate) fn parse(headers: &HeaderMap) -> Option<Accept> {
        Accept::negotiate(headers, Protobuf::Nothing)
    }

    /// Picks the preferred supported media type; `None` if there is none.
    pub(crate) fn negotiate(headers: &HeaderMap, mut protobuf: Protobuf) -> Option<Accept> {
        // Messages on an upgraded connection are text.
        if headers.contains_key(http::header::UPGRADE) {
            protobuf = Protobuf::Nothing;
        }
        let header = headers
            .get(http::header::ACCEPT)
            .and_then(|value| value.to_str().ok())
            .unwrap_or("");
        if header.trim().is_empty() {
            return Some(Accept::DEFAULT);
        }
        let mut ranges: Vec<&str> = header.split(',').collect();
        ranges.sort_by_cached_key(|range| {
            let quality = range
                .split(';')
                .find_map(|part| part.trim().strip_prefix("q="));
            let quality: f32 = quality.map_or(1.0, |text| text.parse().unwrap_or(0.0));
            ((quality * -1000.0) as i32, range.matches('*').count())
        });
        ranges.into_iter().find_map(|range| {
            let mut parts = range.split(';').map(str::trim);
            let media = parts.next().unwrap_or("");
            let parameters: Vec<(&str, &str)> =
                parts.filter_map(|part| part.split_once('=')).collect();
            let parameter = |name: &str| {
                parameters
                    .iter()
                    .find(|(key, _)| *key == name)
                    .map_or("", |(_, value)| *value)
            };
            let format = match media {
                "application/json" | "*/*" | "application/*" => Format::Json,
                "application/yaml" => Format::Yaml,
                kube_api::protobuf::MEDIA_TYPE => Format::Protobuf,
                _ => return None,
            };
            let version = parameter("v").to_string();
            let known =
                parameter("g") == "meta.k8s.io" && matches!(version.as_str(), "v1" | "v1beta1");
            let shape = match parameter("as") {
                "Table" if known => Representation::Table(version),
                "PartialObjectMetadata" if known => Representation::Metadata(version),
                "PartialObjectMetadataList" if known => Representation::MetadataList(version),
                "" => Representation::Plain,
                _ => return None,
            };
            let has_protobuf = match &shape {
                Representation::Plain => protobuf == Protobuf::Objects,
                Representation::Metadata(version) | Representation::MetadataList(version) => {
                    protobuf != Protobuf::Nothing && version == "v1"
                }
                Representation::Table(_) => false,
            };
            (format != Format::Protobuf || has_protobuf).then_some(Accept { shape, format })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn info(method: Method, path: &str, query: &str) -> (String, String, String, String, String) {
        let info = RequestInfo::parse(&method, path, &Query::parse(query));
        (
            info.verb,
            info.namespace,
            info.resource,
            info.name,
            info.subresource,
        )
    }

    fn row(
        a: &str,
        b: &str,
        c: &str,
        d: &str,
        e: &str,
    ) -> (String, String, String, String, String) {
        (a.into(), b.into(), c.into(), d.into(), e.into())
    }

    #[test]
    fn request_paths_are_parsed() {
        let get = Method::GET;
        assert_eq!(
            info(get.clone(), "/api/v1/namespaces/a/pods/b/log", ""),
            row("get", "a", "pods", "b", "log")
        );
        assert_eq!(
            info(get.clone(), "/api/v1/namespaces/a", ""),
            row("get", "a", "namespaces", "a", "")
        );
        assert_eq!(
            info(Method::PUT, "/api/v1/namespaces/a/finalize", ""),
            row("update", "a", "namespaces", "a", "finalize")
        );
        assert_eq!(
            info(get.clone(), "/api/v1/pods", "watch=true"),
            row("watch", "", "pods", "", "")
        );
        assert_eq!(
            info(
                get,
                "/apis/apps/v1/namespaces/a/deployments",
                "fieldSelector=metadata.name%3Dx"
            ),
            row("list", "a", "deployments", "x", "")
        );
        assert_eq!(
            info(Method::DELETE, "/apis/apps/v1/namespaces/a/deployments", ""),
            row("deletecollection", "a", "deployments", "", "")
        );
        assert!(!RequestInfo::parse(&Method::GET, "/healthz", &Query::default()).is_resource);
        assert!(!RequestInfo::parse(&Method::GET, "/apis/apps/v1", &Query::default()).is_resource);
    }

    #[test]
    fn accept_picks_the_first_supported_media_type() {
        let accept = |text: &str| {
            let mut headers = HeaderMap::new();
            headers.insert("accept", text.parse().expect("a header"));
            Accept::parse(&headers).map(|a| a.shape)
        };
        assert_eq!(
            accept("application/json;as=Table;v=v1;g=meta.k8s.io,application/json"),
            Some(Representation::Table("v1".to_string()))
        );
        assert_eq!(
            accept("application/vnd.kubernetes.protobuf,application/json"),
            Some(Representation::Plain)
        );
        assert_eq!(accept("application/vnd.kubernetes.protobuf"), None);
    }

    #[test]
    fn protobuf_is_chosen_where_the_endpoint_has_it() {
        use Format::{Json, Protobuf as Binary};
        let (metadata, table) = (
            ";as=PartialObjectMetadata;g=meta.k8s.io",
            ";as=Table;g=meta.k8s.io",
        );
        for (shape, version, offer, format) in [
            ("", "", Protobuf::Objects, Binary),
            ("", "", Protobuf::Metadata, Json),
            (metadata, ";v=v1", Protobuf::Metadata, Binary),
            (metadata, ";v=v1", Protobuf::Nothing, Json),
            (metadata, ";v=v1beta1", Protobuf::Objects, Json),
            (table, ";v=v1", Protobuf::Objects, Json),
        ] {
            let text = format!("application/vnd.kubernetes.protobuf{shape}{version}, */*");
            let mut headers = HeaderMap::new();
            headers.insert("accept", text.parse().expect("a header"));
            let chosen = Accept::negotiate(&headers, offer).map(|accept| accept.format);
            assert_eq!(chosen, Some(format), "{text}");
        }
    }
}
