//! Compiles `cri.proto` with protox, so that no `protoc` is needed.

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=cri.proto");
    let mut compiler = protox::Compiler::new(["."])?;
    compiler.open_file("cri.proto")?;
    std::fs::write(
        std::env::var("OUT_DIR")? + "/descriptors",
        compiler.encode_file_descriptor_set(),
    )?;
    tonic_prost_build::Config::new()
        .btree_map(["."])
        .enable_type_names()
        .compile_fds(compiler.file_descriptor_set())?;
    Ok(())
}
