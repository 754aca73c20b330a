//! Builds the protobuf descriptors that the JSON gateway and the request log use, from the `wire`
//! crate's `.proto` files.

use std::{env, error::Error, fs, path::Path};

fn main() -> Result<(), Box<dyn Error>> {
    let root = Path::new("../wire/proto");
    println!("cargo:rerun-if-changed=../wire/proto");
    let descriptors = protox::Compiler::new([root])?
        .include_imports(true)
        .open_files(
            [
                "rpc.proto",
                "lock.proto",
                "election.proto",
                "internal.proto",
            ]
            .map(|name| root.join(name)),
        )?
        .encode_file_descriptor_set();
    fs::write(
        Path::new(&env::var("OUT_DIR")?).join("rpc.descriptors"),
        descriptors,
    )?;
    Ok(())
}
