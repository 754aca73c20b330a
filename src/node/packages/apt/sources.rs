//! `sources.list` and its directory, in both formats.

use std::fs;
use std::path::{Path, PathBuf};

use super::Result;
use crate::control::Paragraph;
use crate::database::files_in;

pub(crate) const MAIN_LIST: &str = "/etc/apt/sources.list";
/// Where `apt update` keeps the indexes.
pub(crate) const LISTS: &str = "/var/lib/apt/lists";

/// A repository that apt is told to use.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Source {
    /// Without a final slash.
    pub uri: String,
    /// A flat repository's ends with a slash.
    pub suite: String,
    components: Vec<String>,
    /// The keyrings that may sign it, with commas between them; empty for the system's.
    pub signed_by: String,
    pub is_trusted: bool,
    /// Whether it is meant only for other architectures.
    is_foreign: bool,
}

/// One of a source's `Packages` files.
pub(crate) struct Index {
    /// From the directory of `InRelease`.
    pub path: String,
    /// Its copy on the node.
    pub file: PathBuf,
    /// Empty in a flat repository.
    pub component: String,
    /// `URI stable/main amd64`.
    pub description: String,
}

impl Source {
    pub(crate) fn site(&self) -> &str {
        self.uri.split('/').nth(2).unwrap_or_default()
    }

    /// The suite as messages show it.
    fn shown_suite(&self) -> &str {
        if self.suite == "/" { "" } else { &self.suite }
    }

    /// How messages name a file such as `InRelease`.
    pub(crate) fn describe(&self, file: &str) -> String {
        format!("{} {} {file}", self.uri, self.shown_suite())
    }

    /// The URL of a file beside or below `InRelease`.
    pub(crate) fn url(&self, path: &str) -> String {
        match self.components.is_empty() {
            true => format!("{}/{}{path}", self.uri, self.shown_suite()),
            false => format!("{}/dists/{}/{path}", self.uri, self.suite),
        }
    }

    fn file(&self, path: &str) -> PathBuf {
        let url = self.url(path);
        let name = url.split_once("://").map_or(&*url, |(_, rest)| rest);
        Path::new(LISTS).join(name.replace('_', "%5f").replace('/', "_"))
    }

    /// The node's copy of `InRelease`.
    pub(crate) fn release_file(&self) -> PathBuf {
        self.file("InRelease")
    }

    pub(crate) fn indexes(&self) -> Vec<Index> {
        let index = |path: String, component: &str, place: String| Index {
            file: self.file(&path),
            path,
            component: component.into(),
            description: format!("{} {place}", self.uri),
        };
        if self.components.is_empty() {
            return vec![index("Packages".into(), "", self.shown_suite().into())];
        }
        let (suite, arch) = (&self.suite, go::ARCH);
        let components = self.components.iter().filter(|_| !self.is_foreign);
        let path = |name| format!("{name}/binary-{arch}/Packages");
        components
            .map(|name| index(path(name), name, format!("{suite}/{name} {arch}")))
            .collect()
    }

    fn set_option(&mut self, name: &str, value: &str) {
        match name {
            "signed-by" => self.signed_by = value.into(),
            "trusted" => self.is_trusted = value == "yes",
            "arch" => {
                let mut names = value.split([',', ' ']);
                self.is_foreign = !value.is_empty() && !names.any(|a| a == go::ARCH);
            }
            _ => {}
        }
    }

    /// Takes the URI, the suite and the components. The error is the part that is malformed.
    fn with_words(mut self, words: &[&str]) -> std::result::Result<Self, &'static str> {
        self.uri = words.first().ok_or("URI")?.trim_end_matches('/').into();
        if !self.uri.contains(':') {
            return Err("URI parse");
        }
        self.suite = (*words.get(1).ok_or("Suite")?).into();
        self.components = words[2..].iter().map(ToString::to_string).collect();
        match (self.suite.ends_with('/'), self.components.is_empty()) {
            (true, false) => Err("absolute Suite Component"),
            (false, true) => Err("Component"),
            _ => Ok(self),
        }
    }
}

/// What is wrong with a line.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Mistake {
    Type(String),
    Part(&'static str),
}

/// Reads a line of a `.list` file. Comments and `deb-src` give `None`.
pub(crate) fn parse_line(line: &str) -> std::result::Result<Option<Source>, Mistake> {
    let line = line.split('#').next().unwrap_or_default().trim();
    let (kind, rest) = line.split_once([' ', '\t']).unwrap_or((line, ""));
    match kind {
        "deb" => {}
        "" | "deb-src" => return Ok(None),
        _ => return Err(Mistake::Type(kind.into())),
    }
    let (options, rest) = match rest.trim().strip_prefix('[') {
        Some(rest) => (rest.split_once(']')).ok_or(Mistake::Part("[option] not assignment"))?,
        None => ("", rest),
    };
    let mut source = Source::default();
    for option in options.split_whitespace() {
        let (name, value) =
            (option.split_once('=')).ok_or(Mistake::Part("[option] not assignment"))?;
        source.set_option(name, value);
    }
    let words: Vec<&str> = rest.split_whitespace().collect();
    source.with_words(&words).map(Some).map_err(Mistake::Part)
}

/// Reads a paragraph of a `.sources` file.
fn parse_paragraph(fields: &Paragraph) -> std::result::Result<Vec<Source>, &'static str> {
    let words = |name| fields.get(name).split_whitespace().collect::<Vec<_>>();
    let required = [("Types", "Type"), ("URIs", "URI"), ("Suites", "Suite")];
    if let Some((_, part)) = required.iter().find(|row| words(row.0).is_empty()) {
        return Err(part);
    }
    let mut source = Source::default();
    source.set_option("signed-by", fields.get("Signed-By"));
    source.set_option("trusted", fields.get("Trusted"));
    source.set_option("arch", fields.get("Architectures"));
    let mut sources = Vec::new();
    if words("Types").contains(&"deb") && fields.get("Enabled") != "no" {
        for uri in words("URIs") {
            for suite in words("Suites") {
                let all = [vec![uri, suite], words("Components")].concat();
                sources.push(source.clone().with_words(&all)?);
            }
        }
    }
    Ok(sources)
}

fn read_file(path: &Path) -> Result<Vec<Source>> {
    let text = String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).into_owned();
    let (shown, mut sources) = (path.display(), Vec::new());
    match path.extension().and_then(|end| end.to_str()) {
        Some("list") => {
            for (line, number) in text.lines().zip(1..) {
                sources.extend(parse_line(line).map_err(|mistake| match mistake {
                    Mistake::Type(kind) => format!(
                        "E: Type '{kind}' is not known on line {number} in source list {shown}"
                    ),
                    Mistake::Part(part) => {
                        format!("E: Malformed entry {number} in list file {shown} ({part})")
                    }
                })?);
            }
        }
        Some("sources") => {
            for (fields, number) in Paragraph::parse_all(&text).iter().zip(1..) {
                sources.extend(parse_paragraph(fields).map_err(|part| {
                    format!("E: Malformed entry {number} in sources file {shown} ({part})")
                })?);
            }
        }
        _ => {}
    }
    Ok(sources)
}

/// All sources, each once.
pub(crate) fn load() -> Result<Vec<Source>> {
    let unreadable = |message| format!("{message}\nE: The list of sources could not be read.");
    let mut all: Vec<Source> = Vec::new();
    let paths = [MAIN_LIST.into()].into_iter();
    for path in paths.chain(files_in("/etc/apt/sources.list.d")) {
        for source in read_file(&path).map_err(unreadable)? {
            let same = |known: &&mut Source| known.release_file() == source.release_file();
            let Some(known) = all.iter_mut().find(same) else {
                all.push(source);
                continue;
            };
            if known.signed_by != source.signed_by {
                return Err(unreadable(format!(
                    "E: Conflicting values set for option Signed-By regarding source {}/ {}: {} != {}",
                    source.uri, source.suite, known.signed_by, source.signed_by
                )));
            }
            known
                .components
                .retain(|one| !source.components.contains(one));
            known.components.extend(source.components);
        }
    }
    Ok(all)
}
