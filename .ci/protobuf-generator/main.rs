//! Compiles the `.proto` files with protox, so that no `protoc` is needed. It runs in the root of
//! the repository, and writes `wire/` and `cri/` into the directory that its argument names.

use std::{env, error::Error, fs, path::Path};

use protox::Compiler;

fn main() -> Result<(), Box<dyn Error>> {
    let output = env::args().nth(1).ok_or("usage: protobuf-generator DIR")?;
    let [wire, cri] = ["wire", "cri"].map(|name| Path::new(&output).join(name));
    tonic_prost_build::configure()
        .out_dir(&wire)
        .bytes(".")
        // `etcd/server` dispatches calls by itself, and connections come from `base/net`.
        .build_server(false)
        .build_transport(false)
        .compile_fds(compile("src/etcd/wire/proto", &wire)?.file_descriptor_set())?;
    tonic_prost_build::Config::new()
        .out_dir(&cri)
        .btree_map(["."])
        .enable_type_names()
        .compile_fds(compile("src/node/cri", &cri)?.file_descriptor_set())?;
    Ok(())
}

/// Compiles the `.proto` files in `source`, and writes their descriptors into `output`.
fn compile(source: &str, output: &Path) -> Result<Compiler, Box<dyn Error>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(source)? {
        files.push(entry?.path());
    }
    files.retain(|path| path.extension() == Some("proto".as_ref()));
    files.sort();
    let mut compiler = Compiler::new([source])?;
    compiler.open_files(files)?;
    fs::create_dir_all(output)?;
    let descriptors = compiler.encode_file_descriptor_set();
    fs::write(output.join("descriptors.bin"), descriptors)?;
    Ok(compiler)
}
