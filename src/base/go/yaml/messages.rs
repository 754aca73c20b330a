//! go-yaml's messages for the errors of our parser.

use granit_parser::{ErrorKind, ScanError};

/// go-yaml's message for an error, and whether it comes from the scanner (rather than the parser,
/// which counts lines from zero).
pub(super) fn go_message(e: &ScanError) -> (String, bool) {
    let words = match e.kind() {
        ErrorKind::MappingValueNotAllowed
        | ErrorKind::InvalidColonPlacement
        | ErrorKind::InvalidMappingValueWhitespace => {
            "mapping values are not allowed in this context"
        }
        ErrorKind::MappingKeyNotAllowed => "mapping keys are not allowed in this context",
        ErrorKind::SimpleKeyExpected | ErrorKind::InvalidSimpleKey => "could not find expected ':'",
        ErrorKind::BlockSequenceEntryNotAllowed | ErrorKind::InvalidBlockEntryWhitespace => {
            "block sequence entries are not allowed in this context"
        }
        ErrorKind::TabNotAllowed
        | ErrorKind::TabInBlockIndentation
        | ErrorKind::TabInIndentation
        | ErrorKind::TabAtBlockScalarStart => "found character that cannot start any token",
        ErrorKind::UnexpectedCharacter { .. } => "found character that cannot start any token",
        ErrorKind::TabInPlainScalar => "found a tab character that violates indentation",
        ErrorKind::MissingAnchorOrAliasName => {
            "did not find expected alphabetic or numeric character"
        }
        ErrorKind::InvalidBlockScalarHeader => "did not find expected comment or line break",
        ErrorKind::UnclosedQuotedScalar => "found unexpected end of stream",
        ErrorKind::UnknownQuotedScalarEscape => "found unknown escape character",
        ErrorKind::ExpectedBlockMappingKey
        | ErrorKind::UnexpectedEofBlockMapping
        | ErrorKind::InvalidTrailingSingleQuotedScalar
        | ErrorKind::InvalidTrailingDoubleQuotedScalar => {
            return ("did not find expected key".to_owned(), false);
        }
        ErrorKind::ExpectedBlockSequenceEntry | ErrorKind::UnexpectedEofBlockSequence => {
            return ("did not find expected '-' indicator".to_owned(), false);
        }
        ErrorKind::ExpectedFlowMappingSeparator
        | ErrorKind::UnexpectedEofFlowMapping
        | ErrorKind::UnexpectedEofImplicitFlowMapping => {
            return ("did not find expected ',' or '}'".to_owned(), false);
        }
        ErrorKind::ExpectedFlowSequenceSeparator | ErrorKind::UnexpectedEofFlowSequence => {
            return ("did not find expected ',' or ']'".to_owned(), false);
        }
        ErrorKind::UnclosedFlowCollection { .. } => {
            return ("did not find expected ',' or ']'".to_owned(), false);
        }
        ErrorKind::ExpectedNodeContent | ErrorKind::UnexpectedEof => {
            return ("did not find expected node content".to_owned(), false);
        }
        ErrorKind::ExpectedDocumentStart | ErrorKind::InvalidIndentation => {
            return ("did not find expected <document start>".to_owned(), false);
        }
        ErrorKind::UnknownAnchor => return ("unknown anchor referenced".to_owned(), false),
        _ => return (e.info(), true),
    };
    (words.to_owned(), true)
}

/// The closing bracket that go-yaml would ask for, if the error is inside a flow collection.
pub(super) fn missing_bracket(text: &str, e: &ScanError) -> Option<char> {
    if !matches!(
        e.kind(),
        ErrorKind::InvalidColonPlacement
            | ErrorKind::InvalidTrailingSingleQuotedScalar
            | ErrorKind::InvalidTrailingDoubleQuotedScalar
    ) {
        return None;
    }
    let (mut open, mut quoted) = (Vec::new(), false);
    for c in text.chars().take(e.marker().index()) {
        match c {
            '"' => quoted = !quoted,
            _ if quoted => {}
            '[' => open.push(']'),
            '{' => open.push('}'),
            ']' | '}' => drop(open.pop()),
            _ => {}
        }
    }
    open.pop()
}
