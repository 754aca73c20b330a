//! `ip address`. A record's head is `ifaddrmsg`: family, prefix length, flags, scope, index.

use nix::libc::{self, IFA_ADDRESS, IFA_BROADCAST, IFA_LABEL, IFA_LOCAL, RTM_NEWADDR};

use super::args::{Args, Names, Prefix, SCOPES, show_address};
use super::kernel::{self, INET, Messages, Record, word};
use super::link::{Filter, Links, needs_device};
use super::{Error, Options, Result, unsupported};

const IFA_FLAGS: u16 = 8;
/// `dynamic` is the absence of the flag `permanent`.
const FLAGS: Names = Names(&[
    (0, "secondary"),
    (1, "nodad"),
    (3, "dadfailed"),
    (5, "deprecated"),
    (6, "tentative"),
    (7, "dynamic"),
    (9, "noprefixroute"),
]);

pub(crate) fn run(options: &Options, words: &mut Args<'_>) -> Result {
    let links = Links::read()?;
    let flush = match words.command("add change replace delete flush") {
        "show" => false,
        "flush" if words.0.is_empty() => {
            return Err(Error::Failed(1, "Flush requires arguments.".into()));
        }
        "flush" => true,
        command @ ("add" | "change" | "replace" | "delete") => {
            return change(&links, command, words);
        }
        other => return unsupported(other),
    };
    let (mut filter, mut family) = (Filter::default(), options.family);
    let mut all = kernel::dump(libc::RTM_GETADDR, family, 8)?;
    let configured: Vec<u32> = all.iter().map(Record::index).collect();
    while let Some(word) = words.next() {
        match word {
            "scope" => {
                let scope = SCOPES.parse(words.value()?)?;
                all.retain(|address| address.head[3] == scope);
            }
            "to" => {
                let prefix = Prefix::parse(words.value()?)?;
                family = prefix.family();
                all.retain(|address| prefix.contains(local(address)));
            }
            _ => filter.read(word, words)?,
        }
    }
    for link in links.select(&filter)? {
        let own = Vec::from_iter(all.iter().filter(|address| address.index() == link.index()));
        if flush {
            // Deleting a primary address would take the secondary ones with it.
            for address in own.iter().rev() {
                kernel::change(RTM_NEWADDR, "delete", &address.head, &address.attributes)?;
            }
        } else if !own.is_empty() || family == 0 && !configured.contains(&link.index()) {
            show(&Options { family, ..*options }, &links, link, &own);
        }
    }
    Ok(())
}

fn show(options: &Options, links: &Links, link: &Record, addresses: &[&Record]) {
    if options.brief {
        let all: String = addresses.iter().map(|address| prefix(address)).collect();
        return println!("{}{all}", links.brief(link));
    }
    let mut start = String::new();
    if options.one_line {
        start = format!("{}: {}", link.index(), links.name(link.index()));
    } else {
        options.print(&links.describe(link, "", options.family));
    }
    for address in addresses {
        options.print(&format!("{start}    {}", describe(address)));
    }
}

fn local(address: &Record) -> &[u8] {
    address
        .at(if address.at(IFA_LOCAL).exists() {
            IFA_LOCAL
        } else {
            IFA_ADDRESS
        })
        .0
}

fn prefix(address: &Record) -> String {
    let mut ends = vec![
        show_address(local(address)),
        show_address(address.at(IFA_ADDRESS).0),
    ];
    ends.dedup();
    format!("{}/{} ", ends.join(" peer "), address.head[1])
}

fn describe(address: &Record) -> String {
    let mut text = format!(
        "{} {}",
        if address.head[0] == INET {
            "inet"
        } else {
            "inet6"
        },
        prefix(address)
    );
    if address.at(IFA_BROADCAST).exists() {
        text += &format!("brd {} ", show_address(address.at(IFA_BROADCAST).0));
    }
    text += &format!("scope {} ", SCOPES.name(address.head[3]));
    let flags = address.number(IFA_FLAGS).unwrap_or(address.head[2].into());
    text.extend(
        FLAGS
            .for_bits(flags ^ libc::IFA_F_PERMANENT)
            .into_iter()
            .flat_map(|name| [name, " "]),
    );
    let [preferred, valid] =
        [0, 1].map(
            |index| match word(address.at(libc::IFA_CACHEINFO).0, index) {
                u32::MAX => "forever".to_owned(),
                seconds => format!("{seconds}sec"),
            },
        );
    format!(
        "{text}{}\n       valid_lft {valid} preferred_lft {preferred}",
        address.at(IFA_LABEL).text()
    )
}

fn change(links: &Links, command: &str, words: &mut Args<'_>) -> Result {
    let (mut attributes, mut address) = (Messages::default(), Prefix::default());
    let (mut device, mut scope, mut broadcast, mut has_length) = (None, None, None, false);
    while let Some(word) = words.next() {
        match word {
            "dev" => device = Some(words.value()?),
            "scope" => scope = Some(SCOPES.parse(words.value()?)?),
            "label" => attributes.text(IFA_LABEL, words.value()?),
            "brd" | "broadcast" => broadcast = Some(words.value()?),
            _ => (address, has_length) = (Prefix::parse(word)?, word.contains('/')),
        }
    }
    let index = links.index(device.ok_or_else(|| needs_device(1))?)?;
    attributes.bytes(IFA_LOCAL, &address.bytes);
    // Without this attribute, a deletion matches any prefix length.
    if has_length {
        attributes.bytes(IFA_ADDRESS, &address.bytes);
    }
    match (broadcast, <[u8; 4]>::try_from(&*address.bytes)) {
        (Some("+"), Ok(bytes)) if address.length < 31 => attributes.number(
            IFA_BROADCAST,
            u32::from_be_bytes(bytes) | u32::MAX >> address.length,
        ),
        (None | Some("+"), _) => {}
        (Some(given), _) => attributes.bytes(IFA_BROADCAST, &Prefix::parse(given)?.bytes),
    }
    let scope =
        scope.or(matches!(address.bytes[..], [127, _, _, _]).then_some(libc::RT_SCOPE_HOST));
    let head = [
        [address.family(), address.length, 0, scope.unwrap_or(0)],
        index.to_ne_bytes(),
    ]
    .concat();
    Ok(kernel::change(RTM_NEWADDR, command, &head, &attributes.0)?)
}
