//! The arguments of `list` and `drill`.

use clap::{Args, ValueEnum, builder::TypedValueParser as _};
use engine::course::catalog::{Difficulty, Domain, Kind};
use lab_format::Name;

use super::{BinaryOverrides, Format};

#[derive(Debug, Args)]
pub(crate) struct List {
    /// Show only what has these words in its name, title or competencies
    #[arg(value_name = "WORD")]
    pub words: Vec<String>,
    /// Show only this track, such as cka or etcd
    #[arg(long)]
    pub track: Option<Name>,
    /// Show only this domain: troubleshooting, architecture, networking, workloads or storage
    #[arg(long)]
    pub domain: Option<Domain>,
    /// Show only this difficulty: easy, medium or hard
    #[arg(long)]
    pub difficulty: Option<Difficulty>,
    /// Show only what is in this state
    #[arg(long, value_enum)]
    pub state: Option<ListState>,
    /// Show only labs, drills or exams
    #[arg(long, value_parser = clap::builder::EnumValueParser::<ListKind>::new().map(Kind::from))]
    pub kind: Option<Kind>,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    pub format: Format,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum ListState {
    /// Never started
    New,
    /// Started, but not solved without `solution`
    Started,
    /// New or started
    Unsolved,
    /// Solved; for an exam, passed
    Solved,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum ListKind {
    #[value(alias = "labs")]
    Lab,
    #[value(alias = "drills")]
    Drill,
    #[value(alias = "exams")]
    Exam,
}

impl From<ListKind> for Kind {
    fn from(kind: ListKind) -> Self {
        match kind {
            ListKind::Lab => Self::Lab,
            ListKind::Drill => Self::Drill,
            ListKind::Exam => Self::Exam,
        }
    }
}

#[derive(Debug, Args)]
pub(crate) struct Drill {
    /// One of troubleshooting, architecture, networking, workloads and storage [default: all]
    pub domain: Option<Domain>,
    #[command(flatten)]
    pub binaries: BinaryOverrides,
}
