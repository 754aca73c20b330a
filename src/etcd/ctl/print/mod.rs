//! Output formats, one per file. Keys and values are written as raw bytes.

pub(crate) mod fields;
pub(crate) mod json;
pub(crate) mod simple;
mod status;
pub(crate) mod tables;

use std::io::Write as _;

use prost::Message;
use wire::etcdserverpb as pb;

use crate::exit::{Exit, Outcome, code};

pub(crate) use status::{Alarms, EndpointHash, EndpointHealth, EndpointStatus};

/// `--write-out`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// Human-readable text.
    Simple,
    /// One field per line.
    Fields,
    /// JSON.
    Json,
    /// The raw protobuf message.
    Protobuf,
    /// A table.
    Table,
}

impl Format {
    /// Reads the value of `--write-out`.
    pub(crate) fn parse(name: &str) -> Result<Self, Exit> {
        Ok(match name {
            "simple" => Self::Simple,
            "fields" => Self::Fields,
            "json" => Self::Json,
            "protobuf" => Self::Protobuf,
            "table" => Self::Table,
            _ => return Err(Exit::new(code::BAD_FEATURE, "unsupported output format")),
        })
    }

    /// As `--write-out` takes it.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Simple => "simple",
            Self::Fields => "fields",
            Self::Json => "json",
            Self::Protobuf => "protobuf",
            Self::Table => "table",
        }
    }
}

/// Renders a response in the formats that it supports.
pub trait Show {
    /// Human-readable text.
    fn simple(&self, style: Style, out: &mut Vec<u8>);
    /// One field per line. Returns false if unsupported.
    fn fields(&self, out: &mut Vec<u8>) -> bool {
        let _ = out;
        false
    }
    /// JSON; `None` if unsupported.
    fn json(&self, hex: bool) -> Option<String>;
    /// The encoded message; `None` if unsupported.
    fn protobuf(&self) -> Option<Vec<u8>> {
        None
    }
    /// A table; `None` if unsupported.
    fn table(&self) -> Option<String> {
        None
    }
}

/// Options for the simple format.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Style {
    /// Keys and values as `\x61`.
    pub hex: bool,
    /// Values without their keys.
    pub value_only: bool,
}

/// Prints responses in one format.
#[derive(Debug, Clone, Copy)]
pub struct Printer {
    /// The output format.
    pub format: Format,
    /// Options for the simple format.
    pub style: Style,
}

impl Printer {
    /// Prints a response to standard output.
    pub fn show(&self, response: &(impl Show + ?Sized)) -> Outcome {
        let mut out = Vec::new();
        let done = match self.format {
            Format::Simple => {
                response.simple(self.style, &mut out);
                true
            }
            Format::Fields => response.fields(&mut out),
            Format::Json => push_line(&mut out, response.json(self.style.hex)),
            Format::Protobuf => response.protobuf().map(|bytes| out = bytes).is_some(),
            Format::Table => response
                .table()
                .map(|text| out = text.into_bytes())
                .is_some(),
        };
        if self.format == Format::Fields && self.style.hex && etcd_version::since_3_6() {
            out = fields::with_hex_ids(&out);
        }
        if !done {
            let text = format!("{} not supported as output format", self.format.name());
            return Err(Exit::new(code::BAD_FEATURE, text));
        }
        stdout(&out)
    }
}

fn push_line(out: &mut Vec<u8>, line: Option<String>) -> bool {
    let Some(line) = line else { return false };
    out.extend_from_slice(line.as_bytes());
    out.push(b'\n');
    true
}

/// Writes to standard output. On a broken pipe, exits silently with the status of SIGPIPE.
pub fn stdout(bytes: &[u8]) -> Outcome {
    let mut stdout = std::io::stdout().lock();
    match stdout.write_all(bytes).and_then(|()| stdout.flush()) {
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Err(Exit::silent(141)),
        // Go's Println drops other errors, too.
        _ => Ok(()),
    }
}

fn header(header: Option<&pb::ResponseHeader>) -> pb::ResponseHeader {
    header.copied().unwrap_or_default()
}

/// Implements [`Show`] for a response type.
macro_rules! show {
    ($message:ty, $simple:path, $fields:expr, $json:path) => {
        impl Show for $message {
            fn simple(&self, style: Style, out: &mut Vec<u8>) {
                $simple(self, style, out);
            }
            fn fields(&self, out: &mut Vec<u8>) -> bool {
                let form: Option<fn(&$message, &mut Vec<u8>)> = $fields;
                form.map(|write| write(self, out)).is_some()
            }
            fn json(&self, _: bool) -> Option<String> {
                Some($json(self))
            }
            fn protobuf(&self) -> Option<Vec<u8>> {
                Some(self.encode_to_vec())
            }
        }
    };
}

show!(
    pb::RangeResponse,
    simple::get,
    Some(fields::get),
    json::range
);
show!(pb::PutResponse, simple::put, Some(fields::put), json::put);
show!(
    pb::DeleteRangeResponse,
    simple::del,
    Some(fields::del),
    json::delete
);
show!(pb::TxnResponse, simple::txn, Some(fields::txn), json::txn);
show!(
    pb::WatchResponse,
    simple::watch,
    Some(fields::watch),
    json::watch
);

/// Implements [`Show`] for a lease response, which inlines its header's fields. The protobuf format
/// prints only the header.
macro_rules! show_lease {
    ($message:ty, $simple:path, $fields:path, $json:path) => {
        impl Show for $message {
            fn simple(&self, style: Style, out: &mut Vec<u8>) {
                $simple(self, style, out);
            }
            fn fields(&self, out: &mut Vec<u8>) -> bool {
                $fields(self, out);
                true
            }
            fn json(&self, _: bool) -> Option<String> {
                Some($json(self))
            }
            fn protobuf(&self) -> Option<Vec<u8>> {
                Some(header(self.header.as_ref()).encode_to_vec())
            }
        }
    };
}

show_lease!(
    pb::LeaseGrantResponse,
    simple::grant,
    fields::grant,
    json::grant
);
show_lease!(
    pb::LeaseKeepAliveResponse,
    simple::keep_alive,
    fields::keep_alive,
    json::keep_alive
);
show_lease!(
    pb::LeaseLeasesResponse,
    simple::leases,
    fields::leases,
    json::leases
);

/// `lease timetolive`, which shows keys only when asked.
pub(crate) struct TimeToLive<'a> {
    /// The response.
    pub response: &'a pb::LeaseTimeToLiveResponse,
    /// `--keys`.
    pub keys: bool,
}

impl Show for TimeToLive<'_> {
    fn simple(&self, _: Style, out: &mut Vec<u8>) {
        simple::time_to_live(self.response, self.keys, out);
    }
    fn fields(&self, out: &mut Vec<u8>) -> bool {
        fields::time_to_live(self.response, out);
        true
    }
    fn json(&self, _: bool) -> Option<String> {
        Some(json::time_to_live(self.response))
    }
    fn protobuf(&self) -> Option<Vec<u8>> {
        Some(header(self.response.header.as_ref()).encode_to_vec())
    }
}

/// A response whose simple format is a fixed message.
pub(crate) struct Preformatted {
    /// The message; empty for an empty list.
    pub text: String,
    /// The response as JSON.
    pub json: String,
    /// The encoded response; `None` if upstream etcdctl doesn't support the format.
    pub protobuf: Option<Vec<u8>>,
    /// One field per line; `None` if upstream etcdctl doesn't support the format.
    pub fields: Option<Vec<u8>>,
}

impl Show for Preformatted {
    fn simple(&self, _: Style, out: &mut Vec<u8>) {
        out.extend_from_slice(self.text.as_bytes());
        if !self.text.is_empty() {
            out.push(b'\n');
        }
    }
    fn fields(&self, out: &mut Vec<u8>) -> bool {
        out.extend_from_slice(self.fields.as_deref().unwrap_or_default());
        self.fields.is_some()
    }
    fn json(&self, _: bool) -> Option<String> {
        Some(self.json.clone())
    }
    fn protobuf(&self) -> Option<Vec<u8>> {
        self.protobuf.clone()
    }
}

impl Show for pb::MemberListResponse {
    fn simple(&self, _: Style, out: &mut Vec<u8>) {
        simple::rows(&tables::members(self).1, out);
    }
    fn fields(&self, out: &mut Vec<u8>) -> bool {
        fields::members(self, out);
        true
    }
    fn json(&self, hex: bool) -> Option<String> {
        Some(if hex && !etcd_version::since_3_7() {
            json::member_list_hex(self)
        } else {
            json::members(hex, self.header.as_ref(), None, &self.members)
        })
    }
    fn protobuf(&self) -> Option<Vec<u8>> {
        Some(self.encode_to_vec())
    }
    fn table(&self) -> Option<String> {
        let (header, rows) = tables::members(self);
        Some(crate::table::render(&header, &rows))
    }
}
