//! `downloads`: manages the cache of real downloads.

use engine::run::downloads;
use go::humanize::bytes;

use crate::args::{Downloads, Format};
use crate::error::{Error, status};
use crate::{events::with_progress, find, render};

pub(crate) fn run(command: Downloads) -> Result<u8, Error> {
    let cache = downloads::cache()?;
    match command {
        Downloads::List { format } => {
            let mut entries = Vec::from_iter(cache.entries());
            entries.sort_by(|one, other| one.request.cmp(&other.request));
            if format == Format::Json {
                print!("{}", render::json(&entries)?);
                return Ok(status::DONE);
            }
            for entry in &entries {
                println!("{:>7}  {}", bytes(entry.size_bytes), entry.request.url);
            }
            let (count, rest) = (entries.len(), bytes(cache.unfinished_bytes()));
            eprintln!("Complete downloads: {count}. Running or interrupted: {rest}.");
        }
        Downloads::Clear => cache.clear().map_err(Error::io("clear", "the cache"))?,
        Downloads::Pin { lab } => {
            let pins = std::fs::read_to_string(super::saved_session(&lab)?.downloads_path());
            let none = |_| Error::Usage(format!("`{lab}` was not started with --online"));
            print!("{}", pins.map_err(none)?);
        }
        Downloads::Fetch { labs } => {
            for dir in find::everything_in(&labs)?.0 {
                for pin in downloads::pins(&grade::load(&dir, 0)?)? {
                    let fetched = with_progress("downloading", |_| cache.fetch(&pin));
                    fetched.map_err(Error::io("fetch", &pin.request.url))?;
                }
            }
        }
    }
    Ok(status::DONE)
}
