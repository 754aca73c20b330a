//! `import`: turns a scenario from another platform into a lab.

use import::Imported;

use crate::{
    args::{Format, import::Import},
    error::{Error, status},
    page::Page,
    render,
};

pub(crate) fn run(Import::Killercoda(args): &Import) -> Result<u8, Error> {
    let imported =
        import::killercoda(&args.dir, args.output.as_deref()).map_err(|error| match error {
            import::Error::Write { .. } => Error::Failed(error.to_string()),
            _ => Error::Usage(error.to_string()),
        })?;
    match args.format {
        Format::Json => print!("{}", render::json(&imported)?),
        Format::Text => show(&imported),
    }
    Ok(status::DONE)
}

fn show(imported: &Imported) {
    let (page, lab) = (Page::for_stdout(), &imported.lab);
    let (graded, tasks) = (imported.graded_tasks, imported.tasks);
    println!("Created {lab}. Tasks with a verifier: {graded} of {tasks}.");
    println!("\nWhat is missing there, or works differently:");
    for note in &imported.notes {
        println!("{}", page.wrap_hanging("- ", "  ", &note.to_string()));
    }
    eprintln!("\nTry it with `kubedrill start {lab}`.");
    if imported.has_solution && graded > 0 {
        eprintln!("Test it with `kubedrill verify --quick {lab}`.");
    }
}
