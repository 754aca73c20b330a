//! The files that the desk serves. They are the same for everybody, and need no token.

use std::{env, fs, path::PathBuf};

use bytes::Bytes;

use crate::xterm::Xterm;

/// Names a directory whose files replace the page's own, for work on the page without a build.
const VARIABLE: &str = "KUBEDRILL_DESK_PAGE";
const EMBEDDED: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/page.rs"));

/// The page, with its terminal.
#[derive(Debug)]
pub struct Files {
    xterm: Xterm,
    replacements: Option<PathBuf>,
}

fn replacements() -> Option<PathBuf> {
    let dir = env::var_os(VARIABLE).filter(|dir| !dir.is_empty());
    dir.map(PathBuf::from)
}

impl Files {
    /// The page with this xterm.js.
    pub fn new(xterm: Xterm) -> Self {
        let replacements = replacements();
        Self {
            xterm,
            replacements,
        }
    }

    /// The page, if `KUBEDRILL_DESK_PAGE` has a directory `xterm` that takes the place of xterm.js.
    pub fn with_replaced_xterm() -> Option<Self> {
        let is_replaced = replacements()?.join("xterm").is_dir();
        is_replaced.then(|| Self::new(Xterm::default()))
    }

    /// The media type and the contents for the path of a URL.
    pub(crate) fn get(&self, path: &str) -> Option<(&'static str, Bytes)> {
        let path = match path.strip_prefix('/')? {
            "" => "index.html",
            path => path,
        };
        let in_xterm = path.strip_prefix("xterm/");
        let name = in_xterm.unwrap_or(path);
        if name.contains('/') || name.starts_with('.') {
            return None;
        }
        let replaced = self.replacements.as_ref();
        let contents = match replaced.and_then(|dir| fs::read(dir.join(path)).ok()) {
            Some(contents) => contents.into(),
            None if in_xterm.is_some() => self.xterm.0.get(name)?.clone(),
            None => Bytes::from_static(EMBEDDED.iter().find(|(file, _)| *file == name)?.1),
        };
        let media_type = match name.rsplit('.').next() {
            Some("html") => "text/html; charset=utf-8",
            Some("css") => "text/css; charset=utf-8",
            Some("js" | "mjs") => "text/javascript; charset=utf-8",
            Some("svg") => "image/svg+xml",
            _ => "text/plain; charset=utf-8",
        };
        Some((media_type, contents))
    }
}
