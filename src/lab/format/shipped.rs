//! Reads the files that a lab ships in `[[download]]` and `[[image]]`.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::{Lab, scripts, setup, standard, table::Table, template::Templates};

const PINS: &str = "downloads.lock";
/// For all downloads together.
const MAX_DOWNLOADS_BYTES: usize = 8 << 20;

/// Reports a path that is a template, with which the lab's hash would depend on the seed.
fn is_fixed(table: &Table<'_>, key: &str, path: &str, written: &Value) -> bool {
    if table.is_valid(key) && written[key] != path {
        let message = format!("`{key}` can't be a template");
        table.error(key, "lab::file", &message, "expected a fixed path");
    }
    written[key] == path
}

/// Validates the URLs, reads the files and adds them to the lab's hash. `written` is `[[download]]`
/// before its templates were rendered.
pub(crate) fn load_downloads(lab: &mut Lab, root: &Table<'_>, written: &Value) {
    let mut templates = Templates::new(&lab.dir.join("lab.toml"), &lab.vars);
    let (mut hashes, mut addresses, mut total_bytes) = (String::new(), BTreeSet::new(), 0);
    let tables = root.children("download");
    for (at, (download, table)) in lab.downloads.iter_mut().zip(tables).enumerate() {
        let error = |key, message, label| table.error(key, "lab::download", message, label);
        match download.address().map(|at| addresses.insert(at.to_owned())) {
            Some(true) => {}
            Some(false) => error("url", "two files have this URL", "expected each URL once"),
            None => error(
                "url",
                "invalid URL",
                "expected https://HOST.DOMAIN/PATH, with a lower-case host and no port or query",
            ),
        }
        if !is_fixed(&table, "file", &download.file, &written[at]) {
            continue;
        }
        let templates = (!download.verbatim).then_some(&mut templates);
        let (contents, hash) =
            setup::read_file(&table, "file", &lab.dir, &download.file, templates);
        total_bytes += contents.len();
        if total_bytes > MAX_DOWNLOADS_BYTES {
            error(
                "file",
                "the files are too large",
                "expected at most 8 MiB in all",
            );
            break;
        }
        download.contents = contents;
        hashes += &hash;
    }
    if standard::is_file(&lab.dir.join(PINS)) {
        lab.pins = scripts::read_with(root, "lab", "file", PINS, || {
            standard::read(&lab.dir, &lab.dir.join(PINS)).map_err(|error| error.to_string())
        });
        hashes += &lab.pins;
    }
    setup::add_hashes(lab, &hashes);
}

/// Adds the archives to the lab's hash. `written` is `[[image]]` before its templates were rendered.
pub(crate) fn load_images(lab: &mut Lab, root: &Table<'_>, written: &Value) {
    let (mut hashes, mut left_bytes) = (String::new(), standard::MAX_IMAGES_BYTES);
    for (at, (image, table)) in lab.images.iter().zip(root.children("image")).enumerate() {
        lab.cluster.require_kubernetes(&table, "archive");
        if !is_fixed(&table, "archive", &image.archive, &written[at]) {
            continue;
        }
        let bytes = scripts::read_with(&table, "archive", "file", &image.archive, || {
            standard::read_bytes(&lab.dir, &lab.dir.join(&image.archive), left_bytes)
                .map_err(|error| error.to_string())
        });
        left_bytes = left_bytes.saturating_sub(bytes.len() as u64);
        hashes += &standard::sha256(&bytes);
    }
    setup::add_hashes(lab, &hashes);
}
