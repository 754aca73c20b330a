//! What go-yaml refuses at the start of a line, although YAML 1.2 allows it: tabs and unknown
//! directives. Our parser would take either for the end of a mapping, and drop the keys after it.

use granit_parser::{Marker, ScalarStyle, Scanner, StrInput, TokenType};

const NO_TOKEN: &str = "found character that cannot start any token";
const TAB_AFTER_PLAIN: &str = "found a tab character that violates indentation";

/// The position of a character.
#[derive(Clone, Copy)]
pub(super) struct Position {
    /// From 1.
    pub line: usize,
    /// From 0.
    pub column: usize,
    offset_bytes: usize,
}

/// The first stray character in the first document, and go-yaml's message for it.
pub(super) fn first(text: &str) -> Option<(Position, &'static str)> {
    // Kubernetes reads JSON with another parser, which allows tabs anywhere.
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<serde_json::Value>();
    if candidates(text).next().is_none()
        || text.trim_start().starts_with(['{', '[']) && values.all(|value| value.is_ok())
    {
        return None;
    }
    let offset = |marker: Marker| marker.byte_offset().unwrap_or_default();
    let mut suspects = candidates(text).peekable();
    // The columns of the open block collections.
    let mut blocks = Vec::new();
    let mut flow_depth = 0_usize;
    let (mut previous_end, mut after_plain, mut in_document) = (0, false, false);
    let mut tokens = Scanner::new(StrInput::new(text));
    while suspects.peek().is_some() {
        let (span, token) = tokens.next()?.ok()?.into_parts();
        if matches!(token, TokenType::StreamStart) {
            continue;
        }
        while let Some(place) = suspects.next_if(|place| place.offset_bytes < offset(span.start)) {
            if flow_depth > 0 || place.offset_bytes < previous_end {
                continue;
            }
            // go-yaml looks for more of a plain scalar, up to a comment.
            if !after_plain || text[previous_end..place.offset_bytes].contains('#') {
                return Some((place, NO_TOKEN));
            }
            if blocks.last().is_some_and(|column| place.column <= *column) {
                return Some((place, TAB_AFTER_PLAIN));
            }
        }
        match token {
            TokenType::ReservedDirective(..) => {
                return Some((suspects.next()?, "found unknown directive name"));
            }
            TokenType::VersionDirective(..) | TokenType::TagDirective(..) => {
                suspects.next();
                continue;
            }
            TokenType::DocumentStart | TokenType::DocumentEnd if in_document => return None,
            TokenType::BlockMappingStart | TokenType::BlockSequenceStart => {
                blocks.push(span.start.col());
            }
            TokenType::BlockEnd => drop(blocks.pop()),
            TokenType::FlowMappingStart | TokenType::FlowSequenceStart => flow_depth += 1,
            TokenType::FlowMappingEnd | TokenType::FlowSequenceEnd => {
                flow_depth = flow_depth.saturating_sub(1);
            }
            _ => {}
        }
        in_document = true;
        after_plain = matches!(token, TokenType::Scalar(ScalarStyle::Plain, _));
        previous_end = offset(span.end);
    }
    None
}

/// Each line's first tab, if only spaces precede it, and each `%` that starts a line.
fn candidates(text: &str) -> impl Iterator<Item = Position> {
    let mut end = 0;
    let lines = (1..).zip(text.split_inclusive('\n'));
    lines.filter_map(move |(line, content)| {
        end += content.len();
        let rest = content.trim_start_matches(' ');
        (rest.starts_with('\t') || content.starts_with('%')).then(|| Position {
            line,
            column: content.len() - rest.len(),
            offset_bytes: end - rest.len(),
        })
    })
}
