//! Where things are in a directory of labs.
//!
//! ```text
//! labs/
//!   order.toml
//!   NAME/lab.toml               a lab
//!   drills/NAME/lab.toml        a drill
//!   packs/PACK.toml             an exam
//!   packs/PACK/NAME/lab.toml    a lab that only this exam has
//! ```

use std::path::Path;

use crate::standard;

/// The directory of drills, next to the labs.
pub const DRILLS: &str = "drills";
/// The directory of exam packs, next to the labs.
pub const PACKS: &str = "packs";

/// Whether `dir` has a `lab.toml`.
pub fn is_lab(dir: &Path) -> bool {
    standard::is_file(&dir.join("lab.toml"))
}

/// Whether `file` could be an exam pack.
pub fn is_pack(file: &Path) -> bool {
    file.extension().is_some_and(|ending| ending == "toml")
        && file.file_name().is_some_and(|name| name != "lab.toml")
        && standard::is_file(file)
}

/// Whether the lab in `dir` is a drill.
pub fn is_drill(dir: &Path) -> bool {
    dir.parent().is_some_and(|parent| parent.ends_with(DRILLS))
}

/// Whether the lab in `dir` belongs to one exam.
pub fn is_exam_task(dir: &Path) -> bool {
    let packs = dir.parent().and_then(Path::parent);
    packs.is_some_and(|packs| packs.ends_with(PACKS))
}
