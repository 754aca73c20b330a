//! `disk`: lists the largest files of a lab or an exam, and deletes them.

use engine::run::disk;

use crate::{
    args::{Disk, Format},
    error::{Error, status},
    render,
};

pub(crate) fn run(args: &Disk) -> Result<u8, Error> {
    let session = super::saved_session(&args.lab)?;
    let name = &session.name;
    if let Some(file) = &args.delete {
        if session.is_running() {
            let message = format!("`{name}` is running: delete the file with `rm` on its node");
            return Err(Error::Usage(message));
        }
        let bytes = disk::delete(&session, file)?;
        eprintln!("Deleted {file} ({} MiB).", bytes >> 20);
        return Ok(status::DONE);
    }
    let largest = disk::largest(&session)?;
    if args.format == Format::Json {
        print!("{}", render::json(&largest)?);
    } else if largest.is_empty() {
        eprintln!("No file or directory of `{name}` takes 1 MiB or more.");
    } else {
        for one in largest {
            println!("{:>6} MiB  {}", one.bytes >> 20, one.name);
        }
        eprintln!("`kubedrill disk {name} --delete NODE:PATH` deletes one.");
    }
    Ok(status::DONE)
}
