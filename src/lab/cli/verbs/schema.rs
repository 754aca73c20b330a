//! `schema`: prints JSON schemas for lab files, packs and reports.

use engine::submissions::Graded;
use grade::{ExamReport, Report};

use crate::{
    args::{Described, Schema},
    error::{Error, status},
};

pub fn run(args: &Schema) -> Result<u8, Error> {
    let schema = match args.what {
        Described::Lab => grade::FORMAT.schema().clone(),
        Described::Pack => lab_format::pack::schema(),
        Described::Report => schemars::schema_for!(Report).to_value(),
        Described::Exam => schemars::schema_for!(ExamReport).to_value(),
        Described::Grade => schemars::schema_for!(Vec<Graded>).to_value(),
        Described::Reference => {
            print!("{}", lab_format::reference::page(&grade::FORMAT));
            return Ok(status::DONE);
        }
    };
    let text =
        serde_json::to_string_pretty(&schema).map_err(|error| Error::Failed(error.to_string()))?;
    println!("{text}");
    Ok(status::DONE)
}
