//! Sets linker flags and embeds the built-in labs.

use std::{
    env, fs, io,
    path::{Path, PathBuf},
    process::Command,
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
    // Unoptimised crates repeat many generic functions. Merging them makes the program a tenth
    // smaller, and is safe because nothing compares their addresses. GNU ld doesn't have the flag.
    if linker_accepts("-Wl,--icf=all")? {
        println!("cargo:rustc-link-arg-bins=-Wl,--icf=all");
    }
    write_labs()
}

/// Whether an empty program can be linked with `flag`.
fn linker_accepts(flag: &str) -> io::Result<bool> {
    let var = |name: &str| env::var(name).unwrap_or_default();
    let source = Path::new(&var("OUT_DIR")).join("empty.rs");
    fs::write(&source, "fn main() {}")?;
    let output = Command::new(var("RUSTC"))
        .arg(source)
        .args(["--target", &var("TARGET"), "--out-dir", &var("OUT_DIR")])
        .args(env::var("RUSTC_LINKER").map(|linker| format!("-Clinker={linker}")))
        .args(var("CARGO_ENCODED_RUSTFLAGS").split_terminator('\x1f'))
        .arg(format!("-Clink-arg={flag}"))
        .output()?;
    Ok(output.status.success())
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
