//! What a URL leads to, which may depend on the machine's architecture.

/// A downloadable file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Asset {
    /// The file's contents.
    pub bytes: Vec<u8>,
    /// The value for the `Content-Type` header.
    pub media_type: &'static str,
    /// A client that does not follow redirects gets nothing.
    pub redirected: bool,
    /// A note to show the user after the download.
    pub note: String,
}

/// The result of looking up a URL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Lookup {
    /// Not one of the mirror's URLs.
    NotMirrored,
    /// The publisher has no such file.
    NotFound,
    /// The file exists upstream but isn't served here, for this reason.
    Refused(String),
    /// The mirror serves this file.
    Found(Asset),
}
