//! `image`: manages the user's container images.

use std::io::{self, BufRead as _, IsTerminal as _, Read as _};
use std::path::Path;
use std::time::Duration;

use image::{ErrorKind, Image, Sources, Store};

use crate::error::{Error, status};
use crate::{args, events::with_progress, page::Page};

const LOCK_TIMEOUT: Duration = Duration::from_secs(20);
const MAX_PASSWORD_BYTES: u64 = 64 << 10;

pub(crate) fn run(command: args::Image) -> Result<u8, Error> {
    let home = engine::host::home()?;
    let store = engine::state::private::create_image_store(&home);
    let store = store
        .map_err(Error::io("create the image store in", &home))?
        .with_lock_timeout(LOCK_TIMEOUT);
    match command {
        args::Image::Pull { names, user } => pull(&store, &names, user)?,
        args::Image::Load { file, name } => {
            let is_stdin = file == Path::new("-");
            if is_stdin && io::stdin().is_terminal() {
                return Err(Error::Usage(
                    "with `-`, pipe the archive to standard input".into(),
                ));
            }
            let file = if is_stdin { "/dev/stdin".into() } else { file };
            for image in store.load(&file, name.as_deref()).map_err(failure)? {
                report("Loaded", &image);
            }
        }
        args::Image::List { built_in: false } => list(&store.list().map_err(failure)?),
        args::Image::List { built_in: true } => {
            for (names, limitation) in image::recipes() {
                let page = Page::for_stdout();
                println!("{}", page.wrap_hanging("", "", &names.join(", ")));
                if let Some(limitation) = limitation {
                    println!("{}", page.wrap_hanging("    ", "    ", limitation));
                }
            }
        }
        args::Image::Rm { names } => remove(&store, &names)?,
    }
    Ok(status::DONE)
}

fn failure(error: image::Error) -> Error {
    match error.kind {
        ErrorKind::InvalidName => Error::Usage(error.to_string()),
        _ => Error::Failed(error.to_string()),
    }
}

fn pull(store: &Store, names: &[String], user: Option<String>) -> Result<(), Error> {
    let credentials = match user {
        Some(user) => Some((user, password()?)),
        None => None,
    };
    let sources = Sources {
        registries: true,
        credentials,
        ..Sources::default()
    };
    for name in names {
        eprintln!("Pulling {}...", name.escape_debug());
        let pulled = with_progress("downloading", |_| store.pull(name, &sources));
        report("Pulled", &pulled.map_err(failure)?);
    }
    Ok(())
}

fn password() -> Result<String, Error> {
    // A terminal would echo it.
    let piped = Some(io::stdin()).filter(|input| !input.is_terminal());
    let line = piped.and_then(|input| input.lock().take(MAX_PASSWORD_BYTES).lines().next()?.ok());
    line.ok_or_else(|| Error::Usage("with --user, pipe the password to standard input".into()))
}

/// Looks up all names first, so that a typo removes nothing.
fn remove(store: &Store, names: &[String]) -> Result<(), Error> {
    for name in names {
        if store.find(name).map_err(failure)?.is_none() {
            return Err(Error::Usage(format!(
                "no such image: {}; `kubedrill image list` shows the images",
                name.escape_debug()
            )));
        }
    }
    for name in names {
        if let Some(image) = store.remove(name).map_err(failure)? {
            report("Removed", &image);
        }
    }
    Ok(())
}

fn names(image: &Image) -> &[String] {
    if image.repo_tags.is_empty() {
        &image.repo_digests
    } else {
        &image.repo_tags
    }
}

fn short_id(image: &Image) -> &str {
    &image.id["sha256:".len()..][..12]
}

fn report(action: &str, image: &Image) {
    println!("{action} {} ({})", names(image).join(", "), short_id(image));
}

fn list(images: &[Image]) {
    let mut rows = vec![["NAME", "ID", "SIZE"].map(String::from).to_vec()];
    for image in images {
        for name in names(image) {
            let size = go::humanize::bytes(image.size_bytes);
            rows.push(vec![name.clone(), short_id(image).into(), size]);
        }
    }
    rows[1..].sort();
    print!("{}", go::tabwriter::Layout::spaces(0, 3).table(&rows));
}
