//! `details.assets`: files that are put on the nodes.

use std::{collections::BTreeMap, fs, path::Path};

use glob::Pattern;
use grade::quote;

use crate::{
    draft::Setup,
    index::{self, Asset},
    note::Kind,
    source::Source,
    text::{matches, regex},
};

/// The most files that are put on nodes. Each takes a setup step.
const MAX_UPLOADS: usize = 200;
/// The most entries of `assets/` that are looked at.
const MAX_ENTRIES: usize = 5000;
/// Each wildcard multiplies the time that a match can take.
const MAX_WILDCARDS: usize = 5;

/// The steps that upload the assets. `nodes` stand for `host01`, `host02`…
pub(crate) fn setup(
    source: &mut Source<'_>,
    assets: &BTreeMap<String, Vec<Asset>>,
    nodes: &[&'static str],
) -> Result<Vec<Setup>, String> {
    if assets.values().map(Vec::len).sum::<usize>() > MAX_UPLOADS {
        return Err(too_many());
    }
    let files = match assets.is_empty() {
        true => Vec::new(),
        false => list(&source.dir.join("assets"))?,
    };
    let mut steps = Vec::new();
    for (host, assets) in assets {
        let mut numbered = nodes.iter().zip(1..);
        let Some((node, _)) = numbered.find(|(_, at)| *host == format!("host{at:02}")) else {
            let message = format!("the assets of `{host}` are left out: there is no such host");
            source.note(Kind::File, index::FILE, &message);
            continue;
        };
        let mut chmod = String::new();
        for asset in assets {
            let uploads = select(asset, &files).unwrap_or_else(|reason| {
                let message = format!("the asset `{}` is left out: {reason}", asset.file);
                source.note(Kind::File, index::FILE, &message);
                Vec::new()
            });
            if steps.len() + uploads.len() > MAX_UPLOADS {
                return Err(too_many());
            }
            for (file, to) in uploads {
                let Some(file) = source.copy(&format!("assets/{file}")) else {
                    continue;
                };
                if !asset.chmod.is_empty() {
                    chmod += &format!("chmod -- {} {}\n", asset.chmod, quote(&to));
                }
                steps.push(Setup::Copy { node, file, to });
            }
        }
        if !chmod.is_empty() {
            let script = format!("set -e\n{chmod}");
            steps.push(Setup::Run { node, script });
        }
    }
    Ok(steps)
}

fn too_many() -> String {
    format!("it uploads more than {MAX_UPLOADS} assets")
}

/// The `files` that `asset` names, each with its path on the node.
fn select<'a>(asset: &Asset, files: &'a [String]) -> Result<Vec<(&'a str, String)>, &'static str> {
    let target = match asset.target.strip_prefix('~') {
        Some(rest) if rest.is_empty() || rest.starts_with('/') => format!("/root{rest}"),
        _ if asset.target.starts_with('/') => asset.target.clone(),
        _ => format!("/root/{}", asset.target),
    };
    if target.contains(char::is_control) {
        return Err("its target has a control character");
    }
    if !regex("^(?:[0-7]{3,4}|[-+=,ugoarwxXst]*)$").is_match(&asset.chmod) {
        return Err("its `chmod` is not a mode");
    }
    let wanted = asset.file.trim_start_matches("./");
    if wanted.replace("**", "*").matches('*').count() > MAX_WILDCARDS {
        return Err("it has too many wildcards");
    }
    let pattern = Pattern::new(wanted).map_err(|_| "it is not a valid pattern")?;
    let found = files.iter().filter(|file| matches(&pattern, file));
    let target = target.trim_end_matches('/');
    let found: Vec<_> = found
        .map(|file| (file.as_str(), format!("{target}/{file}")))
        .collect();
    match found.is_empty() {
        true => Err("no file in assets/ matches"),
        false => Ok(found),
    }
}

/// The sorted paths of all below `root` that isn't a directory. Links are not followed.
fn list(root: &Path) -> Result<Vec<String>, String> {
    let (mut files, mut seen) = (Vec::new(), 0);
    let mut pending = Vec::from_iter((!root.is_symlink()).then(String::new));
    while let Some(dir) = pending.pop() {
        for entry in fs::read_dir(root.join(&dir))
            .into_iter()
            .flatten()
            .flatten()
        {
            seen += 1;
            if seen > MAX_ENTRIES {
                return Err(format!("assets/ has more than {MAX_ENTRIES} entries"));
            }
            let path = format!("{dir}{}", entry.file_name().to_string_lossy());
            match entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                true => pending.push(path + "/"),
                false => files.push(path),
            }
        }
    }
    files.sort();
    Ok(files)
}
