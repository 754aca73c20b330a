//! `tools`: lists and downloads the programs that labs declare.

use engine::host::tools::{self, Release};
use lab_format::model::Tool;

use crate::{
    args::Tools,
    error::{self, Error, status},
    prompt,
};

pub(crate) fn run(command: Option<Tools>) -> Result<u8, Error> {
    if let Some(Tools::Fetch { names }) = command {
        let wanted = if names.is_empty() {
            &Tool::ALL[..]
        } else {
            &names
        };
        tools::missing(wanted).into_iter().try_for_each(fetch)?;
    }
    for tool in Tool::ALL {
        let (name, version) = (tool.name(), Release::of(tool).version);
        match tools::find(tool) {
            Some(path) => println!("{name}  {}", path.display()),
            None => println!("{name}  missing; `kubedrill tools fetch {name}` downloads {version}"),
        }
    }
    Ok(status::DONE)
}

fn fetch(tool: Tool) -> Result<(), Error> {
    eprintln!("Downloading {}...", Release::of(tool).url);
    crate::events::with_progress("downloading", |_| tools::fetch(tool))?;
    Ok(())
}

/// At a terminal, offers to download those of `tools` that are missing. Whatever needs them reports
/// it later if they still are.
pub(crate) fn offer<'a>(tools: impl IntoIterator<Item = &'a Tool>) {
    if !prompt::can_ask() {
        return;
    }
    for tool in tools::missing(tools) {
        let question = format!(
            "This needs {}, which is not in your PATH. Download {} and keep it for all labs?",
            tool.name(),
            Release::of(tool).url
        );
        if prompt::confirm(&question)
            && let Err(error) = fetch(tool)
        {
            error::show(&error);
        }
    }
}
