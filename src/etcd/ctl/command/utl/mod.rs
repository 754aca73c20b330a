//! `etcdutl`'s commands other than `snapshot` and `defrag`.

pub mod backup;
pub mod check;
pub mod hashkv;
pub mod migrate;
