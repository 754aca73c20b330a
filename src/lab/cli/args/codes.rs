//! The arguments of `codes`.

use std::{ffi::OsString, path::PathBuf};

use clap::{Args as Group, ValueEnum};

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum CodesFormat {
    /// The columns student, code and labs
    Csv,
    /// A list of objects with the same fields
    Json,
}

#[derive(Debug, Group)]
pub(crate) struct Codes {
    /// The lab or exam pack, as for `grade`
    #[arg(value_name = "LAB_OR_PACK")]
    pub lab: String,
    /// Students, named exactly like their folder, or like their file without its extension
    #[arg(value_name = "NAME", required_unless_present = "class")]
    pub names: Vec<OsString>,
    /// Take the names from a directory with one submission per student
    #[arg(long, value_name = "DIR")]
    pub class: Option<PathBuf>,
    /// The secret that `grade` will get [default: the variable KUBEDRILL_SECRET]
    #[arg(long, value_name = "FILE")]
    pub secret_file: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value = "csv")]
    pub format: CodesFormat,
}
