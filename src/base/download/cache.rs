//! A read-through cache, which any number of processes may share.
//!
//! Its directory has a `HASH.json` for each request, and a `SHA256.data` for each answer. Both get
//! their names only once they are complete.

use std::fs::{self, DirBuilder, DirEntry, File};
use std::io::{self, Read as _, Seek as _, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use http::Method;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use tempfile::NamedTempFile;

use crate::{Client, Reach, Response, fail, registry};

/// How long one download may take.
pub const TIME_LIMIT: Duration = Duration::from_secs(3600);
const MAX_FILE_GIB: u64 = 4;
const MAX_CACHE_GIB: u64 = 20;
/// The limits are checked after each such piece.
const STEP_BYTES: u64 = 4 << 20;
/// What even a small file counts for, so that their number is limited too.
const MIN_FILE_BYTES: u64 = 128 << 10;
const UNFINISHED: &str = ".part";

/// All that a client can tell a server. It is also the key of the answer, so no client can influence
/// what another request gets.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub struct Request {
    /// With its query.
    pub url: String,
    /// Whether the client is Git, and speaks version 2 of its protocol.
    pub is_git_v2: bool,
    /// In base 64: the commits that Git asks `git-upload-pack` for. Empty for a GET.
    pub git_body: String,
}

/// A complete download.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Entry {
    /// What was asked for.
    #[serde(flatten)]
    pub request: Request,
    /// The contents' checksum, in hexadecimal.
    pub sha256: String,
    /// The contents' length.
    pub size_bytes: u64,
    /// The server's `Content-Type`.
    pub media_type: String,
    /// Whether the contents came from another URL.
    pub is_redirected: bool,
    etag: String,
}

/// An HTTP status, and its reason.
#[derive(Debug, Serialize, Deserialize)]
pub struct Failure(pub u16, pub String);

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self(502, error.to_string())
    }
}

impl Request {
    /// The repository and the tag or digest, if this asks a registry for a manifest or a blob.
    fn registry_object(&self) -> Option<(&str, &str)> {
        let path = self.url.splitn(4, '/').nth(3)?.strip_prefix("v2/")?;
        (path.rsplit_once("/manifests/")).or(path.rsplit_once("/blobs/"))
    }

    /// The checksum that the URL promises.
    fn sha256(&self) -> Option<&str> {
        self.registry_object()?.1.strip_prefix("sha256:")
    }

    fn send(&self, client: &Client, etag: &str) -> io::Result<Response> {
        let body = go::base64::decode(&self.git_body).or_else(|_| fail("invalid base 64"))?;
        let (mut method, mut headers) = (Method::GET, vec![("if-none-match", etag)]);
        headers.extend(self.is_git_v2.then_some(("git-protocol", "version=2")));
        headers.extend(self.registry_object().map(|_| ("accept", registry::ACCEPT)));
        if !body.is_empty() {
            if !self.url.ends_with("/git-upload-pack") || self.url.contains(['?', '#', ';']) {
                return fail("kubedrill only downloads");
            }
            method = Method::POST;
            headers.push(("content-type", "application/x-git-upload-pack-request"));
            let is_gzip = body.starts_with(&[0x1f, 0x8b]);
            headers.extend(is_gzip.then_some(("content-encoding", "gzip")));
        }
        let response = client.send(&method, &self.url, &headers, &body)?;
        let challenge = response.header("www-authenticate");
        match self.registry_object() {
            Some((path, _)) if response.head.status == 401 && challenge.starts_with("Bearer") => {
                let token = registry::token(client, challenge, path, "")?;
                headers.push(("authorization", &token));
                client.send(&method, &response.uri.to_string(), &headers, &body)
            }
            _ => Ok(response),
        }
    }
}

/// Downloads from public servers, and keeps what it got.
pub struct Cache {
    pub(crate) dir: PathBuf,
    pub(crate) client: Client,
}

impl Cache {
    /// The first download creates `dir`.
    pub fn new(dir: PathBuf) -> Self {
        let client = Client::new(Reach::Public);
        Self { dir, client }
    }

    /// What the server has now, or else, if it can't answer, what it had last time.
    pub fn get(&self, request: &Request) -> Result<(Entry, File), Failure> {
        let key = Sha256::digest(serde_json::json!(request).to_string());
        let path = self.dir.join(format!("{key:x}.json"));
        let old = read_entry(path.clone()).and_then(|entry| self.open(entry).ok());
        let old = match old {
            Some(old) if request.sha256().is_some() => return Ok(old),
            other => other,
        };
        let etag = old.as_ref().map_or("", |(entry, _)| &entry.etag);
        let (entry, contents) = match (self.download(request, etag), old) {
            (Err(Failure(304 | 429 | 500.., _)), Some(old)) => return Ok(old),
            (downloaded, _) => downloaded?,
        };
        let mut file = NamedTempFile::with_suffix_in(UNFINISHED, &self.dir)?;
        file.write_all(serde_json::json!(entry).to_string().as_bytes())?;
        file.persist(path).map_err(io::Error::from)?;
        Ok((entry, contents))
    }

    /// Downloads the contents of `pin`, unless they are here.
    pub fn fetch(&self, pin: &Entry) -> io::Result<()> {
        if self.open(pin.clone()).is_ok() {
            return Ok(());
        }
        let mut request = pin.request.clone();
        // The tag may have moved on.
        if let Some((_, tag)) = pin.request.registry_object() {
            request.url.truncate(request.url.len() - tag.len());
            request.url += &format!("sha256:{}", pin.sha256);
        }
        match self.get(&request) {
            Ok((found, _)) if found.sha256 == pin.sha256 => Ok(()),
            Ok(_) => fail("it has changed since it was pinned; its lab needs new pins"),
            Err(Failure(_, reason)) => fail(reason),
        }
    }

    /// Opens the contents of `entry`, if they are intact. It may come from a stranger.
    pub fn open(&self, entry: Entry) -> io::Result<(Entry, File)> {
        if !entry.sha256.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return fail("invalid checksum");
        }
        let mut file = File::open(self.dir.join(format!("{}.data", entry.sha256)))?;
        if file.metadata()?.len() != entry.size_bytes || checksum(&mut file)? != entry.sha256 {
            return fail("the cached file is damaged");
        }
        Ok((entry, file))
    }

    fn download(&self, request: &Request, etag: &str) -> Result<(Entry, File), Failure> {
        let mut response = request.send(&self.client, etag)?;
        let status = response.head.status;
        if status != 200 {
            return Err(Failure(status.as_u16(), format!("the site says {status}")));
        }
        let has_end = response.header("transfer-encoding") == "chunked"
            || !response.header("content-length").is_empty();
        if !has_end && request.sha256().is_none() {
            fail("the site sends no length, so the file might be cut")?
        }
        let mut file = self.receive(&mut response)?;
        let entry = Entry {
            request: request.clone(),
            sha256: checksum(file.as_file_mut())?,
            size_bytes: file.as_file().metadata()?.len(),
            media_type: response.header("content-type").into(),
            is_redirected: response.uri != *request.url,
            etag: response.header("etag").into(),
        };
        if request.sha256().is_some_and(|it| it != entry.sha256) {
            fail("the download doesn't match its digest")?
        }
        let file = file.persist(self.dir.join(format!("{}.data", entry.sha256)));
        Ok((entry, file.map_err(io::Error::from)?))
    }

    /// Saves a body within the limits.
    fn receive(&self, response: &mut Response) -> io::Result<NamedTempFile> {
        let (begun, mut builder) = (Instant::now(), DirBuilder::new());
        builder.recursive(true).mode(0o700).create(&self.dir)?;
        let mut file = NamedTempFile::with_suffix_in(UNFINISHED, &self.dir)?;
        let announced_bytes = response.header("content-length").parse().unwrap_or(0);
        loop {
            if file.stream_position()?.max(announced_bytes) > MAX_FILE_GIB << 30 {
                return fail(format!("the file is larger than {MAX_FILE_GIB} GiB"));
            }
            if self.size_bytes("", MIN_FILE_BYTES) > MAX_CACHE_GIB << 30 {
                return fail("the cache is full; `kubedrill downloads clear` empties it");
            }
            if begun.elapsed() > TIME_LIMIT {
                return fail("the download took more than an hour");
            }
            if io::copy(&mut response.take(STEP_BYTES), &mut file)? < STEP_BYTES {
                return Ok(file);
            }
        }
    }

    fn files(&self, suffix: &str) -> impl Iterator<Item = DirEntry> {
        let all = fs::read_dir(&self.dir).into_iter().flatten().flatten();
        all.filter(move |file| file.file_name().to_string_lossy().ends_with(suffix))
    }

    fn size_bytes(&self, suffix: &str, min_each_bytes: u64) -> u64 {
        let all = self.files(suffix).filter_map(|file| file.metadata().ok());
        all.map(|file| file.len().max(min_each_bytes)).sum()
    }

    /// The size of the downloads that are running, or were interrupted.
    pub fn unfinished_bytes(&self) -> u64 {
        self.size_bytes(UNFINISHED, 0)
    }

    /// The complete downloads, in no order.
    pub fn entries(&self) -> impl Iterator<Item = Entry> {
        self.files(".json").filter_map(|it| read_entry(it.path()))
    }

    /// Deletes all downloads. Those that are running fail.
    pub fn clear(&self) -> io::Result<()> {
        let kinds = [".json", ".data", UNFINISHED].into_iter();
        let mut files = kinds.flat_map(|suffix| self.files(suffix));
        files.try_for_each(|file| fs::remove_file(file.path()))
    }
}

fn read_entry(path: PathBuf) -> Option<Entry> {
    serde_json::from_slice(&fs::read(path).ok()?).ok()
}

/// The SHA-256 of a whole file, which is then at its start.
fn checksum(file: &mut File) -> io::Result<String> {
    let mut hash = Sha256::new();
    file.rewind()?;
    io::copy(file, &mut hash)?;
    file.rewind()?;
    Ok(format!("{:x}", hash.finalize()))
}
