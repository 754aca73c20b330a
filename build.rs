//! Sets linker flags and embeds the built-in labs.

use std::{
    env, fs, io,
    path::{Path, PathBuf},
};

fn main() -> io::Result<()> {
    println!("cargo:rerun-if-changed=build.rs");
    let target = |what: &str| env::var(format!("CARGO_CFG_TARGET_{what}")).unwrap_or_default();
    if target("OS") == "linux" && target("ENV") == "gnu" {
        // A position-independent executable applies about 97,000 relocations on every start: half
        // the run time of a short command, and a third of its memory. Go doesn't build PIEs by
        // default either.
        println!("cargo:rustc-link-arg-bins=-no-pie");
    }
    write_labs()
}

/// Packs all files in `labs` into one, sorted by path: each path and its contents, ended by NUL.
fn write_labs() -> io::Result<()> {
    println!("cargo:rerun-if-changed=labs");
    let folder = |name: &str| env::var_os(name).map(PathBuf::from).unwrap_or_default();
    let labs = folder("CARGO_MANIFEST_DIR").join("labs");
    let mut files = Vec::new();
    find(&labs, &mut files)?;
    files.sort();
    let mut archive = String::new();
    for file in files {
        let below = file.strip_prefix(&labs).unwrap_or(&file).display();
        let text = String::from_utf8(fs::read(&file)?).ok();
        let text = text.filter(|text| !text.contains('\0'));
        let text = text.ok_or_else(|| io::Error::other(format!("labs/{below} is not text")))?;
        archive += &format!("{below}\0{text}\0");
    }
    fs::write(folder("OUT_DIR").join("labs.txt"), archive)
}

/// Collects all files under `dir`, except hidden files and editor backups.
fn find(dir: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if name.starts_with('.') || name.ends_with('~') {
            continue;
        }
        if path.is_dir() {
            find(&path, files)?;
        } else {
            files.push(path);
        }
    }
    Ok(())
}
