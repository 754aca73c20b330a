//! `ip neighbour`. A record's head is `ndmsg`: family, index, then state, flags and type.

use nix::libc::{self, NDA_DST, NDA_LLADDR, NUD_NOARP, NUD_PERMANENT, RTM_NEWNEIGH};

use super::args::{Args, Names, Prefix, show_address};
use super::kernel::{self, Messages};
use super::link::Links;
use super::{Error, Options, Result, unsupported};

const STATES: Names = Names(&[
    (0, "INCOMPLETE"),
    (1, "REACHABLE"),
    (2, "STALE"),
    (3, "DELAY"),
    (4, "PROBE"),
    (5, "FAILED"),
    (6, "NOARP"),
    (7, "PERMANENT"),
]);

pub(crate) fn run(options: &Options, words: &mut Args<'_>) -> Result {
    let (links, command) = (
        Links::read()?,
        words.command("add change replace delete flush"),
    );
    let mut states = match command {
        "show" => !NUD_NOARP,
        "flush" if words.0.is_empty() => {
            return Err(Error::Failed(1, "Flush requires arguments.".into()));
        }
        "flush" => !(NUD_NOARP | NUD_PERMANENT),
        "add" | "change" | "replace" | "delete" => NUD_PERMANENT,
        other => return unsupported(other),
    };
    let (mut attributes, mut address, mut device) = (Messages::default(), Prefix::default(), None);
    while let Some(word) = words.next() {
        match word {
            "dev" => device = Some(links.index(words.value()?)?),
            "lladdr" => attributes.bytes(NDA_LLADDR, &words.mac()?),
            "nud" => {
                let name = words.value()?;
                states = 1
                    << STATES
                        .find(&name.to_uppercase())
                        .map_or_else(|| unsupported(name), Ok)?;
            }
            "to" | "all" => {}
            _ => address = Prefix::parse(word)?,
        }
    }
    if !matches!(command, "show" | "flush") {
        let Some(index) = device.filter(|_| !address.bytes.is_empty()) else {
            return Err(Error::Failed(
                255,
                "Device and destination are required arguments.".into(),
            ));
        };
        attributes.bytes(NDA_DST, &address.bytes);
        let head = [
            &[address.family(), 0, 0, 0][..],
            &index.to_ne_bytes(),
            &states.to_ne_bytes(),
            &[0, 0],
        ]
        .concat();
        return Ok(kernel::change(RTM_NEWNEIGH, command, &head, &attributes.0)?);
    }
    let filter = Filter {
        family: options.family,
        states,
        device,
        address,
    };
    list(&links, filter, command == "flush")
}

struct Filter {
    family: u8,
    /// A bit for each state.
    states: u16,
    device: Option<u32>,
    address: Prefix,
}

/// Prints or deletes the matching entries.
fn list(links: &Links, filter: Filter, flush: bool) -> Result {
    let Filter {
        family,
        states,
        device,
        address,
    } = filter;
    for entry in kernel::dump(libc::RTM_GETNEIGH, family, 12)? {
        let state = u16::from_ne_bytes([entry.head[8], entry.head[9]]);
        if state & states == 0
            || device.is_some_and(|index| index != entry.index())
            || !address.contains(entry.at(NDA_DST).0)
        {
            continue;
        }
        if flush {
            kernel::change(RTM_NEWNEIGH, "delete", &entry.head, &entry.attributes)?;
            continue;
        }
        let mut text = show_address(entry.at(NDA_DST).0);
        if device.is_none() {
            text += &format!(" dev {}", links.name(entry.index()));
        }
        if entry.at(NDA_LLADDR).exists() {
            text += &format!(" lladdr {}", show_address(entry.at(NDA_LLADDR).0));
        }
        println!("{text} {} ", STATES.for_bits(state.into()).join(" "));
    }
    Ok(())
}
