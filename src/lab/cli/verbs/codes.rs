//! `codes`: prints each student's practice code.

use std::collections::BTreeMap;

use engine::class::{LoadedAssignment, Roster, Values, shown};
use report::render::csv_cell;
use serde::Serialize;

use crate::{
    args::{Codes, CodesFormat},
    error::{Error, status},
    find, render, secret,
};

#[derive(Serialize)]
struct Row<'a> {
    student: String,
    code: String,
    /// The labs to hand in.
    labs: Vec<&'a str>,
}

pub(crate) fn run(args: &Codes) -> Result<u8, Error> {
    let target = find::assignment(&args.lab)?;
    let Some(secret) = secret::read(args.secret_file.as_deref())? else {
        return Err(Error::Usage(
            "codes are derived from a secret: create one with `openssl rand -hex 16 >FILE`, and \
             give --secret-file FILE to `codes` and `grade`, or set KUBEDRILL_SECRET"
                .into(),
        ));
    };
    let values = Values {
        seed: None,
        secret: Some(secret.clone()),
    };
    let assignment = LoadedAssignment::load(&target, values, &BTreeMap::new())?;
    let class = Roster::find(&[], args.class.as_deref())?.students;
    let names = args.names.iter().map(shown);
    let names = names.chain(class.into_iter().map(|student| student.name));
    let row = |student: String| {
        let parts = assignment.parts_for(&student).into_iter();
        Row {
            code: secret.code(&assignment.about.id, &student).to_string(),
            labs: parts.map(|part| part.lab.id.as_str()).collect(),
            student,
        }
    };
    let rows: Vec<Row<'_>> = names.map(row).collect();
    match args.format {
        CodesFormat::Json => print!("{}", render::json(&rows)?),
        CodesFormat::Csv => {
            println!("student,code,labs");
            for row in rows {
                println!(
                    "{},{},{}",
                    csv_cell(&row.student),
                    row.code,
                    row.labs.join(" ")
                );
            }
        }
    }
    let (verb, lab) = (super::submissions::practice_verb(&target), shown(&args.lab));
    eprintln!("A student practises with `kubedrill {verb} {lab} --assignment CODE`.");
    Ok(status::DONE)
}
