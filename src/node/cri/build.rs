//! Compiles `cri.proto` with protox, so that no `protoc` is needed.

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=cri.proto");
    tonic_prost_build::configure()
        .btree_map(".")
        .compile_fds(protox::compile(["cri.proto"], ["."])?)?;
    Ok(())
}
