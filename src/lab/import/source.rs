//! Reads a scenario's files. Whatever can't be read becomes a note.

use std::{
    collections::BTreeSet,
    path::{Component, Path},
};

use lab_format::standard;

use crate::{
    addons::Addons,
    draft::Files,
    needs,
    note::{Kind, Note},
    text::{is_unprintable, regex},
};

/// The directory of the lab that holds the copies.
const COPIES: &str = "scenario";

/// The most notes, so that they fit into `lab.toml`.
const MAX_NOTES: usize = 200;

pub(crate) struct Source<'a> {
    pub dir: &'a Path,
    /// The files that were copied so far, by their paths in the lab.
    pub copies: Files,
    /// Whether any file so far mentions NetworkPolicies.
    pub uses_policies: bool,
    pub addons: Addons,
    notes: BTreeSet<Note>,
}

impl<'a> Source<'a> {
    pub(crate) fn new(dir: &'a Path) -> Self {
        Self {
            dir,
            copies: Files::new(),
            uses_policies: false,
            addons: Addons::default(),
            notes: BTreeSet::new(),
        }
    }

    /// Adds a note, unless another file already has the same one about something that nodes lack.
    pub(crate) fn note(&mut self, kind: Kind, file: &str, message: &str) {
        let note = Note::new(kind, file, message);
        let is_need = matches!(kind, Kind::Program | Kind::Url | Kind::Image);
        let is_repeated = is_need && self.notes.iter().any(|old| old.message == note.message);
        if !is_repeated && self.notes.len() < MAX_NOTES {
            self.notes.insert(note);
        }
    }

    /// The notes, with the most serious kinds first.
    pub(crate) fn notes(&self) -> Vec<Note> {
        let mut notes: Vec<Note> = self.notes.iter().cloned().collect();
        if notes.len() == MAX_NOTES {
            let message = format!("only the first {MAX_NOTES} notes are listed");
            notes.push(Note::new(Kind::File, crate::index::FILE, &message));
        }
        notes
    }

    /// Notes what the commands or manifests in `code` need and nodes lack.
    pub(crate) fn scan(&mut self, file: &str, code: &str) {
        self.addons.scan(code);
        for (kind, message) in needs::missing(code).into_iter().take(MAX_NOTES) {
            self.note(kind, file, &message);
        }
    }

    /// The text of `file`. `None` if that is empty, which stands for an absent field.
    pub(crate) fn text(&mut self, file: &str) -> Option<String> {
        let (_, bytes) = self.read(file, standard::MAX_FILE_BYTES)?;
        Some(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// Copies `file` into the lab, byte for byte, and returns its path there.
    pub(crate) fn copy(&mut self, file: &str) -> Option<String> {
        let (path, bytes) = self.read(file, standard::MAX_VERBATIM_BYTES)?;
        Some(self.keep(&path, bytes))
    }

    /// Like [`Self::copy`], for a script that the lab format must be able to read.
    pub(crate) fn copy_verifier(&mut self, file: &str) -> Option<String> {
        let (path, bytes) = self.read(file, standard::MAX_FILE_BYTES)?;
        let reason = match str::from_utf8(&bytes) {
            Ok(text) if text.contains(is_unprintable) => "it has control characters",
            Ok(text) if !can_fail(text) => "it checks nothing, so it can't fail",
            Ok(_) => return Some(self.keep(&path, bytes)),
            Err(_) => "it is not UTF-8",
        };
        self.note(Kind::File, file, &format!("left out: {reason}"));
        None
    }

    fn keep(&mut self, path: &str, bytes: Vec<u8>) -> String {
        if let Ok(text) = str::from_utf8(&bytes) {
            self.scan(path, text);
        }
        let path = format!("{COPIES}/{path}");
        self.copies.insert(path.clone(), bytes);
        path
    }

    fn read(&mut self, file: &str, max_bytes: u64) -> Option<(String, Vec<u8>)> {
        if file.is_empty() {
            return None;
        }
        let read = normalize(file).and_then(|path| {
            let bytes = standard::read_bytes(self.dir, &self.dir.join(&path), max_bytes);
            Ok((path, bytes.map_err(|error| error.to_string())?))
        });
        match read {
            Ok((path, bytes)) => {
                let text = String::from_utf8_lossy(&bytes).to_ascii_lowercase();
                let words = ["networkpolic", "network polic", "netpol"];
                self.uses_policies |= words.iter().any(|word| text.contains(word));
                Some((path, bytes))
            }
            Err(reason) => {
                self.note(Kind::File, file, &format!("left out: {reason}"));
                None
            }
        }
    }
}

/// Whether a script does more than print and succeed.
fn can_fail(script: &str) -> bool {
    let harmless = regex(concat!(
        r"^(?:true|exit(?: 0)?|sleep [\d.]+|set(?: [-+][a-z]+| pipefail)+|",
        r#"(?:echo|printf)(?: (?:"(?:[^"\\]|\\.)*"|'[^']*'|\\.|[^|;&"'\\])*)?)(?: +#.*)?$"#,
    ));
    let mut lines = script.trim_start_matches('\u{feff}').lines().map(str::trim);
    lines.any(|line| !(line.is_empty() || line.starts_with('#') || harmless.is_match(line)))
}

/// `file` without `./` and repeated slashes. The error says why a lab can't use it.
fn normalize(file: &str) -> Result<String, String> {
    if file.contains(|letter: char| letter.is_control() || letter == '{') {
        return Err("its name has a brace or a control character".into());
    }
    let mut parts = Vec::new();
    for part in Path::new(file).components() {
        match part {
            Component::Normal(name) => parts.push(name.to_string_lossy()),
            Component::CurDir => {}
            _ => return Err("it is outside the scenario's directory".into()),
        }
    }
    Ok(parts.join("/"))
}
