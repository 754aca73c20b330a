//! Redis's protocol, version 2.

use std::io::{self, BufRead, Read as _};

pub(crate) type Bytes = Vec<u8>;

pub(crate) enum Frame {
    Status(String),
    Error(String),
    Integer(i64),
    Bulk(Bytes),
    Array(Vec<Frame>),
    Nil,
}

pub(crate) fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into()
}

impl Frame {
    pub(crate) fn ok() -> Self {
        Self::Status("OK".into())
    }

    pub(crate) fn count(count: usize) -> Self {
        Self::Integer(count as i64)
    }

    pub(crate) fn list(items: Vec<Bytes>) -> Self {
        Self::Array(items.into_iter().map(Self::Bulk).collect())
    }

    pub(crate) fn command(words: &[String]) -> Self {
        Self::list(words.iter().map(|word| word.clone().into()).collect())
    }

    /// The words of a command; empty for anything else.
    pub(crate) fn into_words(self) -> Vec<Bytes> {
        let Self::Array(items) = self else {
            return Vec::new();
        };
        items
            .into_iter()
            .filter_map(|item| {
                if let Self::Bulk(bytes) = item {
                    Some(bytes)
                } else {
                    None
                }
            })
            .collect()
    }

    pub(crate) fn encode(&self) -> Bytes {
        let (line, rest) = match self {
            Self::Status(text) => (format!("+{text}"), Vec::new()),
            Self::Error(text) => (format!("-{}", text.replace(['\r', '\n'], " ")), Vec::new()),
            Self::Integer(number) => (format!(":{number}"), Vec::new()),
            Self::Bulk(bytes) => (format!("${}", bytes.len()), [bytes, &b"\r\n"[..]].concat()),
            Self::Array(items) => (
                format!("*{}", items.len()),
                items.iter().flat_map(Self::encode).collect(),
            ),
            Self::Nil => ("$-1".into(), Vec::new()),
        };
        [line.as_bytes(), b"\r\n", &rest].concat()
    }

    /// A line without a type is an inline command.
    pub(crate) fn read(from: &mut dyn BufRead) -> io::Result<Self> {
        Self::read_nested(from, 8)
    }

    fn read_nested(from: &mut dyn BufRead, levels: u8) -> io::Result<Self> {
        let mut line = String::new();
        from.take(64 << 10).read_line(&mut line)?;
        if !line.ends_with('\n') || levels == 0 {
            return Err(io::ErrorKind::InvalidData.into());
        }
        let (kind, rest) = line
            .trim_end_matches(['\r', '\n'])
            .split_at_checked(1)
            .unwrap_or_default();
        Ok(match (kind, rest.parse::<i64>()) {
            ("+", _) => Self::Status(rest.into()),
            ("-", _) => Self::Error(rest.into()),
            (":", Ok(number)) => Self::Integer(number),
            ("$" | "*", Ok(-1)) => Self::Nil,
            ("$", Ok(size @ 0..=0x2000_0000)) => {
                let mut bytes = Vec::new();
                from.take(size as u64).read_to_end(&mut bytes)?;
                from.read_exact(&mut [0; 2])?;
                Self::Bulk(bytes)
            }
            ("*", Ok(count @ 0..=0x10_0000)) => Self::Array(
                (0..count)
                    .map(|_| Self::read_nested(from, levels - 1))
                    .collect::<io::Result<_>>()?,
            ),
            (":" | "$" | "*", _) => return Err(io::ErrorKind::InvalidData.into()),
            _ => Self::command(&crate::getopt::split_words(&line)),
        })
    }
}
