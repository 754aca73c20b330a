//! `schema`: prints JSON schemas for lab files, packs and reports.

use engine::class::Graded;
use grade::Report;

use crate::{
    args::{Schema, SchemaKind},
    error::{Error, status},
};

pub(crate) fn run(args: &Schema) -> Result<u8, Error> {
    let schema = match args.what {
        SchemaKind::Lab => grade::FORMAT.schema().clone(),
        SchemaKind::Pack => lab_format::pack::schema(),
        SchemaKind::Report => schemars::schema_for!(Report).to_value(),
        SchemaKind::Exam => schemars::schema_for!(engine::exam::Report).to_value(),
        SchemaKind::Grade => schemars::schema_for!(Vec<Graded>).to_value(),
        SchemaKind::Gradebook => schemars::schema_for!(report::Gradebook).to_value(),
        SchemaKind::Reference => {
            print!("{}", lab_format::reference::page(&grade::FORMAT));
            return Ok(status::DONE);
        }
    };
    print!("{}", crate::render::json(&schema)?);
    Ok(status::DONE)
}
