//! Form parsing that matches Go's `http.Request.ParseForm`.

use axum_core::{body::Body, extract::Request};
use go::url::query_unescape;
use http::{Method, header, request::Parts};
use http_body_util::{BodyExt, Limited};

/// The longest body that is read, in bytes.
const LIMIT: usize = 10 << 20;

/// The fields of a request: those of its body first, then those of its query.
#[derive(Debug, Default)]
pub(super) struct Form(Vec<(Vec<u8>, Vec<u8>)>);

impl Form {
    /// Reads the query, and the body if it is a form.
    pub(super) async fn read(request: Request) -> (Parts, Result<Self, String>) {
        let (parts, body) = request.into_parts();
        let form = Self::from_parts(&parts, body).await;
        (parts, form)
    }

    async fn from_parts(parts: &Parts, body: Body) -> Result<Self, String> {
        let mut fields = Vec::new();
        let mut wrong = None;
        let kind = parts
            .headers
            .get(header::CONTENT_TYPE)
            .and_then(|kind| kind.to_str().ok())
            .and_then(|kind| kind.split(';').next())
            .unwrap_or_default()
            .trim();
        let has_form = matches!(parts.method, Method::POST | Method::PUT | Method::PATCH)
            && kind.eq_ignore_ascii_case("application/x-www-form-urlencoded");
        if has_form {
            let body = Limited::new(body, LIMIT)
                .collect()
                .await
                .map_err(|_| "http: POST too large".to_owned())?
                .to_bytes();
            parse(&body, &mut fields, &mut wrong);
        }
        let query = parts.uri.query().unwrap_or_default();
        parse(query.as_bytes(), &mut fields, &mut wrong);
        match wrong {
            Some(wrong) => Err(wrong),
            None => Ok(Self(fields)),
        }
    }

    /// The first value of a field, if it is there.
    pub(super) fn get(&self, name: &str) -> Option<&[u8]> {
        self.0
            .iter()
            .find(|(known, _)| known == name.as_bytes())
            .map(|(_, value)| value.as_slice())
    }

    /// A field as `strconv.ParseBool` reads it; false if it is not there.
    pub(super) fn bool(&self, name: &str) -> Result<bool, ()> {
        self.get(name)
            .map_or(Ok(false), go::strconv::parse_bool)
            .map_err(drop)
    }

    /// A field as `strconv.ParseUint` reads it; 0 if it is not there.
    pub(super) fn number(&self, name: &str) -> Result<u64, ()> {
        let Some(value) = self.get(name) else {
            return Ok(0);
        };
        go::strconv::parse_u64(value, 10).map_err(drop)
    }
}

/// Like `url.ParseQuery`: keeps the valid fields and reports the first error.
fn parse(text: &[u8], fields: &mut Vec<(Vec<u8>, Vec<u8>)>, wrong: &mut Option<String>) {
    for pair in text.split(|byte| *byte == b'&') {
        if pair.contains(&b';') {
            wrong.get_or_insert_with(|| "invalid semicolon separator in query".to_owned());
            continue;
        }
        if pair.is_empty() {
            continue;
        }
        let cut = pair.iter().position(|byte| *byte == b'=');
        let (name, value) = match cut {
            Some(cut) => (&pair[..cut], &pair[cut + 1..]),
            None => (pair, &[][..]),
        };
        match (query_unescape(name), query_unescape(value)) {
            (Ok(name), Ok(value)) => fields.push((name, value)),
            (Err(error), _) | (_, Err(error)) => {
                wrong.get_or_insert(error);
            }
        }
    }
}
