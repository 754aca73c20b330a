//! `report`: merges the saved results of a class.

use std::io::{self, IsTerminal, Write};

use lab_format::diagnostic::did_you_mean;
use report::{Gradebook, render};

use crate::{
    args::{Report, ReportFormat},
    error::{Error, status},
    page::Page,
    paint::Paint,
    print::printable,
};

pub(crate) fn run(args: &Report) -> Result<u8, Error> {
    let mut book = report::merge(report::read(&args.dirs)?);
    if let Some(name) = &args.student {
        book = only(book, name)?;
    }
    let page = Page::for_stdout();
    let text = match args.format {
        ReportFormat::Text => render::text(&book, &|first, rest, words| {
            page.wrap_hanging(first, rest, words)
        }),
        ReportFormat::Json => crate::render::json(&book)?,
        ReportFormat::Csv => render::csv(&book),
        ReportFormat::Junit => render::junit(&book)?,
        ReportFormat::Markdown => render::markdown(&book),
        ReportFormat::Gradescope => render::gradescope(&book)?,
        ReportFormat::Html => render::html(&book)?,
    };
    write(&text)?;
    // The text ends with the problems, and a terminal would show them twice.
    if args.format != ReportFormat::Text || !io::stdout().is_terminal() {
        show_problems(&book);
    }
    Ok(match book.is_complete() {
        true => status::DONE,
        false => status::COULD_NOT_CHECK,
    })
}

fn only(book: Gradebook, name: &str) -> Result<Gradebook, Error> {
    let names = Vec::from_iter(book.students.iter().map(|one| one.student.as_str()));
    if names.contains(&name) || book.may_lack_students() {
        return Ok(book.only(name));
    }
    let advice = did_you_mean(name, &names, "without --student, all are listed");
    Err(Error::Usage(format!(
        "the class has no student `{name}`; {advice}"
    )))
}

fn show_problems(book: &Gradebook) {
    let page = Page::for_stderr();
    let wrap = |first: &str, rest: &str, words: &str| page.wrap_hanging(first, rest, words);
    eprint!("{}", render::problems(book, &wrap));
}

/// Unlike `print!`, it fails if the disk is full: half a gradebook looks like a whole one.
fn write(text: &str) -> Result<(), Error> {
    let mut stdout = io::stdout();
    let written = stdout.write_all(printable(text, Paint { on: false }).as_bytes());
    match written.and_then(|()| stdout.flush()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(Error::Failed(format!(
            "could not write the report: {error}"
        ))),
        _ => Ok(()),
    }
}
