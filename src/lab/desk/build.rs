//! Embeds the page, and the archives of xterm.js if `KUBEDRILL_XTERM` names their directory.

use std::{
    env, fs, io,
    path::{Path, PathBuf},
};

fn main() -> io::Result<()> {
    println!("cargo:rerun-if-env-changed=KUBEDRILL_XTERM");
    let folder = |name: &str| env::var_os(name).map(PathBuf::from).unwrap_or_default();
    let (page, out) = (folder("CARGO_MANIFEST_DIR").join("page"), folder("OUT_DIR"));
    let page = table(&page, &["css", "html", "js", "svg"])?;
    fs::write(out.join("page.rs"), page)?;
    let xterm = folder("KUBEDRILL_XTERM");
    let archives = match xterm.as_os_str().is_empty() {
        true => "&[]".to_owned(),
        false if xterm.is_absolute() => table(&xterm, &["tgz"])?,
        false => return Err(io::Error::other("KUBEDRILL_XTERM must be an absolute path")),
    };
    fs::write(out.join("xterm.rs"), archives)
}

/// Code for the names and contents of the files in `dir` that have one of these extensions.
fn table(dir: &Path, extensions: &[&str]) -> io::Result<String> {
    println!("cargo:rerun-if-changed={}", dir.display());
    let mut rows = Vec::new();
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        let (name, extension) = (path.file_name(), path.extension().unwrap_or_default());
        if extensions.iter().any(|wanted| extension == *wanted) {
            let name = name.unwrap_or_default();
            rows.push(format!("({name:?}, include_bytes!({path:?})),"));
        }
    }
    if rows.is_empty() {
        let message = format!("{} has no {extensions:?} files", dir.display());
        return Err(io::Error::other(message));
    }
    rows.sort();
    Ok(format!("&[{}]", rows.concat()))
}
