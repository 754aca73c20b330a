//! The formats of `LogFormat` and `CustomLog`.

use crate::process::{now, unsupported};
use crate::web::Request;

/// A field's letter and `{argument}`, and the text after it. The first field has no letter.
type Field<'a> = (&'a str, &'a str, &'a str);

pub(crate) fn parse(format: &str) -> Result<Vec<Field<'_>>, String> {
    let mut parts = format.split('%');
    let mut fields = vec![("", "", parts.next().unwrap_or_default())];
    for part in parts {
        let (argument, rest) = part
            .strip_prefix('{')
            .and_then(|part| part.split_once('}'))
            .unwrap_or(("", part));
        match rest.trim_start_matches('>').split_at_checked(1) {
            Some((letter, text))
                if letter == "i" || (argument.is_empty() && "abDhHlmprstuU".contains(letter)) =>
            {
                fields.push((letter, argument, text))
            }
            _ => {
                return Err(unsupported(
                    "httpd",
                    &format!("The log field %{}", part.trim()),
                ));
            }
        }
    }
    Ok(fields)
}

/// A log line, cut at the places for the size of the body.
pub(crate) fn render(format: &str, request: &Request, status: u16) -> Vec<String> {
    let (mut pieces, mut piece) = (Vec::new(), String::new());
    for (letter, argument, text) in parse(format).unwrap_or_default() {
        let value = match letter {
            "" => String::new(),
            "a" | "h" => request.peer.ip().to_string(),
            "b" => {
                pieces.push(std::mem::take(&mut piece));
                String::new()
            }
            "D" => request.started.elapsed().as_micros().to_string(),
            "H" => request.version.clone(),
            "i" if !request.headers.get(argument).is_empty() => {
                request.headers.get(argument).into()
            }
            "m" => request.method.clone(),
            "p" => request.local.port().to_string(),
            "r" => request.line.clone(),
            "s" => status.to_string(),
            "t" => now("[%d/%b/%Y:%T +0000]"),
            "U" => request.path.clone(),
            _ => "-".into(),
        };
        piece += &format!("{}{text}", value.as_bytes().escape_ascii());
    }
    pieces.push(piece);
    pieces
}
