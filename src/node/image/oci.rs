//! The documents of the OCI image specification. Docker's schema 2 has the same fields.

use std::fmt;
use std::io::{self, Read};

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::error::{Error, Result};

pub(crate) const INDEX: &str = "application/vnd.oci.image.index.v1+json";
pub(crate) const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
pub(crate) const CONFIG: &str = "application/vnd.oci.image.config.v1+json";
pub(crate) const LAYER: &str = "application/vnd.oci.image.layer.v1.tar";
/// The annotation that names an entry of `index.json`.
pub(crate) const NAME: &str = "org.opencontainers.image.ref.name";
/// The label of a built-in image. Its value is the limitation, or empty.
pub(crate) const RECIPE_LABEL: &str = "io.kubedrill.recipe";
/// The limit for JSON documents, which are read into memory.
pub(crate) const MAX_DOCUMENT_BYTES: u64 = 4 << 20;
/// As in RFC 6838. Media types are copied into the store's index, which must not fill up.
pub(crate) const MAX_MEDIA_TYPE_BYTES: usize = 255;
/// Docker allows 127.
const MAX_LAYERS: usize = 256;
pub(crate) const GZIP_MAGIC: &[u8] = b"\x1f\x8b";

/// A well-formed SHA-256 digest, and therefore safe to use in paths and URLs.
#[derive(Clone, PartialEq)]
pub(crate) struct Digest(String);

impl Digest {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let is_hex = |hex: &str| hex.bytes().all(|b| matches!(b, b'0'..=b'9' | b'a'..=b'f'));
        Err(Error::other(match text.split_once(':') {
            Some(("sha256", hex)) if hex.len() != 64 => "invalid checksum digest length",
            Some(("sha256", hex)) if is_hex(hex) => return Ok(Self(hex.into())),
            Some(("sha256", _)) | None => "invalid checksum digest format",
            Some(_) => "unsupported digest algorithm",
        }))
    }

    /// The digest after which a blob or a tree is named; `None` for any other name.
    pub(crate) fn from_file_name(name: &std::ffi::OsStr) -> Option<Self> {
        Self::parse(&format!("sha256:{}", name.to_str()?)).ok()
    }

    pub(crate) fn from_bytes(bytes: &[u8]) -> Self {
        Self(format!("{:x}", Sha256::digest(bytes)))
    }

    pub(crate) fn hex(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "sha256:{}", self.0)
    }
}

/// Hashes what is read through it.
pub(crate) struct HashingReader<'a>(&'a mut dyn Read, Sha256);

impl<'a> HashingReader<'a> {
    pub(crate) fn new(reader: &'a mut dyn Read) -> Self {
        Self(reader, Sha256::new())
    }

    /// Reads the rest, and returns the digest of everything.
    pub(crate) fn finish(mut self) -> io::Result<Digest> {
        io::copy(&mut self, &mut io::sink())?;
        Ok(Digest(format!("{:x}", self.1.finalize())))
    }
}

impl Read for HashingReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.0.read(buffer)?;
        self.1.update(&buffer[..count]);
        Ok(count)
    }
}

/// Points to a blob.
#[derive(Clone)]
pub(crate) struct Descriptor {
    pub media_type: String,
    pub digest: Digest,
    pub size_bytes: u64,
}

impl Descriptor {
    pub(crate) fn for_blob(media_type: &str, bytes: &[u8]) -> Self {
        Self {
            media_type: media_type.into(),
            digest: Digest::from_bytes(bytes),
            size_bytes: bytes.len() as u64,
        }
    }

    pub(crate) fn parse(value: &Value) -> Result<Self> {
        let size = value["size"].as_u64();
        if text(&value["mediaType"]).len() > MAX_MEDIA_TYPE_BYTES {
            return Err(Error::other("invalid media type"));
        }
        Ok(Self {
            media_type: text(&value["mediaType"]).into(),
            digest: Digest::parse(text(&value["digest"]))?,
            size_bytes: size.ok_or_else(|| Error::other("invalid descriptor size"))?,
        })
    }

    pub(crate) fn to_json(&self) -> Value {
        json!({"mediaType": self.media_type, "digest": self.digest.to_string(), "size": self.size_bytes})
    }
}

/// The blobs of an image for one platform.
pub(crate) struct Manifest {
    pub config: Descriptor,
    pub layers: Vec<Descriptor>,
}

impl Manifest {
    pub(crate) fn parse(value: &Value) -> Result<Self> {
        if value["schemaVersion"] != 2 {
            return Err(Error::other(
                "only manifests of schema version 2 are supported",
            ));
        }
        let layers = layers(&value["layers"])?.iter().map(Descriptor::parse);
        Ok(Self {
            config: Descriptor::parse(&value["config"])?,
            layers: layers.collect::<Result<_>>()?,
        })
    }

    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let layers: Vec<_> = self.layers.iter().map(Descriptor::to_json).collect();
        let config = self.config.to_json();
        json!({"schemaVersion": 2, "mediaType": MANIFEST, "config": config, "layers": layers})
            .to_string()
            .into()
    }

    pub(crate) fn blobs(&self) -> impl Iterator<Item = &Descriptor> {
        self.layers.iter().chain([&self.config])
    }
}

/// An image in a store.
#[derive(Debug, Clone)]
pub struct Image {
    /// `sha256:…`, the digest of its configuration.
    pub id: String,
    /// Full names with a tag. Empty if it was pulled by digest, or its tags have moved on.
    pub repo_tags: Vec<String>,
    /// Full names with the digest of the index or manifest that was pulled.
    pub repo_digests: Vec<String>,
    /// The size of its blobs, not of the unpacked tree.
    pub size_bytes: u64,
    /// The defaults for containers, taken from `spec`.
    pub config: Config,
    /// The whole OCI configuration.
    pub spec: Value,
    /// Whether it is built in, and so needs the host's `/usr` below its own, and kubedrill at
    /// [`PROGRAM`](crate::PROGRAM).
    pub is_recipe: bool,
    /// What a built-in image can't do, as a sentence for the user.
    pub limitation: Option<String>,
}

/// An image's defaults for its containers. Empty means unset.
#[derive(Debug, Clone, Default)]
pub struct Config {
    /// The program and its first arguments. A container's `command` replaces them.
    pub entrypoint: Vec<String>,
    /// The arguments after `entrypoint`. A container's `args` replace them.
    pub cmd: Vec<String>,
    /// `NAME=value`.
    pub env: Vec<String>,
    /// `80/tcp`.
    pub exposed_ports: Vec<String>,
    /// The paths that the image declares as volumes.
    pub volumes: Vec<String>,
    /// `user` or `user:group`, as names or numbers.
    pub user: String,
    /// The directory in which the program starts.
    pub working_dir: String,
    /// `SIGQUIT`, or a number.
    pub stop_signal: String,
}

impl Image {
    /// An image that has no names yet.
    pub(crate) fn new(manifest: &Manifest, spec: Value) -> Self {
        let config = &spec["config"];
        let strings = |key: &str| match &config[key] {
            Value::Object(set) => set.keys().cloned().collect(),
            other => list(other)
                .iter()
                .map(|item| text(item).to_owned())
                .collect(),
        };
        let label = config["Labels"][RECIPE_LABEL].as_str();
        Self {
            id: manifest.config.digest.to_string(),
            repo_tags: Vec::new(),
            repo_digests: Vec::new(),
            size_bytes: manifest
                .blobs()
                .map(|blob| blob.size_bytes)
                .fold(0, u64::saturating_add),
            config: Config {
                entrypoint: strings("Entrypoint"),
                cmd: strings("Cmd"),
                env: strings("Env"),
                exposed_ports: strings("ExposedPorts"),
                volumes: strings("Volumes"),
                user: text(&config["User"]).into(),
                working_dir: text(&config["WorkingDir"]).into(),
                stop_signal: text(&config["StopSignal"]).into(),
            },
            is_recipe: label.is_some(),
            limitation: label.filter(|label| !label.is_empty()).map(String::from),
            spec,
        }
    }
}

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

pub(crate) fn layers(value: &Value) -> Result<&[Value]> {
    let layers = Some(list(value)).filter(|layers| layers.len() <= MAX_LAYERS);
    layers.ok_or_else(|| Error::other(format!("the image has more than {MAX_LAYERS} layers")))
}

pub(crate) fn read_document(reader: &mut dyn Read) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if reader
        .take(MAX_DOCUMENT_BYTES + 1)
        .read_to_end(&mut bytes)? as u64
        > MAX_DOCUMENT_BYTES
    {
        return Err(Error::other("rejecting a document larger than 4 MiB"));
    }
    Ok(bytes)
}

pub(crate) fn read_json(reader: &mut dyn Read) -> Result<Value> {
    let parsed = serde_json::from_slice(&read_document(reader)?);
    parsed.map_err(|error| Error::other(format!("invalid JSON: {error}")))
}
