//! `ip link`. A record's head is `ifinfomsg`: family and type, index, flags, changed flags.

use nix::libc::{
    self, IFLA_ADDRESS, IFLA_IFNAME, IFLA_LINKINFO, IFLA_MASTER, IFLA_MTU, IFLA_TXQLEN,
};

use super::args::{Args, Names, show_address};
use super::kernel::{self, Messages, Record, word};
use super::{Error, Options, Result, unsupported};

const UP: u32 = libc::IFF_UP as u32;
const VETH_INFO_PEER: u16 = 1;
#[rustfmt::skip]
const FLAGS: Names = Names(&[
    (3, "LOOPBACK"), (1, "BROADCAST"), (4, "POINTOPOINT"), (12, "MULTICAST"), (7, "NOARP"),
    (9, "ALLMULTI"), (8, "PROMISC"), (10, "MASTER"), (11, "SLAVE"), (0, "UP"), (16, "LOWER_UP"),
]);
const STATES: Names = Names(&[
    (0, "UNKNOWN"),
    (2, "DOWN"),
    (3, "LOWERLAYERDOWN"),
    (5, "DORMANT"),
    (6, "UP"),
]);

/// All interfaces of the network namespace.
pub(crate) struct Links(Vec<Record>);

/// Which links to show.
#[derive(Default)]
pub(crate) struct Filter<'a> {
    pub name: Option<&'a str>,
    kind: Option<&'a str>,
    master: Option<&'a str>,
    up: bool,
}

impl<'a> Filter<'a> {
    /// Takes `word`, and its value if it has one.
    pub(crate) fn read(&mut self, word: &'a str, words: &mut Args<'a>) -> Result {
        const OTHERS: &str =
            "group vrf nomaster label dynamic permanent primary secondary tentative help";
        match word {
            "dev" => self.name = Some(words.value()?),
            "type" => self.kind = Some(words.value()?),
            "master" => self.master = Some(words.value()?),
            "up" => self.up = true,
            _ if self.name.is_some() || OTHERS.split(' ').any(|other| other == word) => {
                return unsupported(word);
            }
            name => self.name = Some(name),
        }
        Ok(())
    }
}

fn is_up(link: &Record) -> bool {
    word(&link.head, 2) & UP != 0
}

fn state(link: &Record) -> String {
    STATES.name(link.at(libc::IFLA_OPERSTATE).number() as u8)
}

impl Links {
    pub(crate) fn read() -> Result<Links> {
        Ok(Links(kernel::dump(libc::RTM_GETLINK, 0, 16)?))
    }

    fn get(&self, index: u32) -> Option<&Record> {
        self.0.iter().find(|link| link.index() == index)
    }

    pub(crate) fn name(&self, index: u32) -> String {
        self.get(index)
            .map_or_else(|| format!("if{index}"), |link| link.at(IFLA_IFNAME).text())
    }

    pub(crate) fn index(&self, name: &str) -> Result<u32> {
        let found = self
            .0
            .iter()
            .find(|link| link.at(IFLA_IFNAME).text() == name);
        found
            .map(Record::index)
            .ok_or_else(|| Error::Failed(1, format!("Cannot find device \"{name}\"")))
    }

    pub(crate) fn select(&self, filter: &Filter<'_>) -> Result<Vec<&Record>> {
        let find = |name| {
            self.index(name)
                .map_err(|_| Error::Failed(1, format!("Device \"{name}\" does not exist.")))
        };
        let (index, master) = (
            filter.name.map(find).transpose()?,
            filter.master.map(find).transpose()?,
        );
        let selected = self.0.iter().filter(|link| {
            index.is_none_or(|index| index == link.index())
                && (master.is_none() || master == link.number(IFLA_MASTER))
                && filter.kind.is_none_or(|kind| {
                    link.at(IFLA_LINKINFO).at(libc::IFLA_INFO_KIND).text() == kind
                })
                && (!filter.up || is_up(link))
        });
        Ok(selected.collect())
    }

    /// The other end of a link, if it is in this namespace.
    fn peer(&self, link: &Record) -> Option<&Record> {
        self.get(link.number(libc::IFLA_LINK)?)
            .filter(|_| !link.at(libc::IFLA_LINK_NETNSID).exists())
    }

    fn title(&self, link: &Record) -> String {
        let name = link.at(IFLA_IFNAME).text();
        match (link.number(libc::IFLA_LINK), self.peer(link)) {
            (None, _) => name,
            (Some(0), _) => format!("{name}@NONE"),
            (Some(index), None) => format!("{name}@if{index}"),
            (Some(index), Some(_)) => format!("{name}@{}", self.name(index)),
        }
    }

    fn flags(&self, link: &Record) -> String {
        let bits = word(&link.head, 2);
        let mut names = FLAGS.for_bits(bits);
        if is_up(link) && bits & libc::IFF_RUNNING as u32 == 0 {
            names.insert(0, "NO-CARRIER");
        }
        names.extend(
            self.peer(link)
                .filter(|peer| !is_up(peer))
                .map(|_| "M-DOWN"),
        );
        format!("<{}>", names.join(","))
    }

    /// The first two columns of `-brief`.
    pub(crate) fn brief(&self, link: &Record) -> String {
        format!("{:16} {:14} ", self.title(link), state(link))
    }

    /// `mode` goes after the state; only family 0 has the second line.
    pub(crate) fn describe(&self, link: &Record, mode: &str, family: u8) -> String {
        let number = |kind| link.number(kind).unwrap_or(0);
        let mut text = format!(
            "{}: {}: {} mtu {} ",
            link.index(),
            self.title(link),
            self.flags(link),
            number(IFLA_MTU),
        );
        if family != kernel::INET6 {
            text += &format!("qdisc {} ", link.at(libc::IFLA_QDISC).text());
        }
        text.extend(
            link.number(IFLA_MASTER)
                .map(|index| format!("master {} ", self.name(index))),
        );
        text += &match number(libc::IFLA_GROUP) {
            _ if family == kernel::INET6 => format!("state {} ", state(link)),
            0 => format!("state {} {mode}group default ", state(link)),
            group => format!("state {} {mode}group {group} ", state(link)),
        };
        if number(IFLA_TXQLEN) > 0 {
            text += &format!("qlen {}", number(IFLA_TXQLEN));
        }
        if family == 0 {
            text += "\n    link/";
            text += match u16::from_ne_bytes([link.head[2], link.head[3]]) {
                libc::ARPHRD_ETHER => "ether ",
                libc::ARPHRD_LOOPBACK => "loopback ",
                libc::ARPHRD_TUNNEL => "ipip ",
                libc::ARPHRD_TUNNEL6 => "tunnel6 ",
                libc::ARPHRD_SIT => "sit ",
                libc::ARPHRD_IPGRE => "gre ",
                _ => "none ",
            };
            if link.at(IFLA_ADDRESS).exists() {
                text += &[IFLA_ADDRESS, libc::IFLA_BROADCAST]
                    .map(|kind| show_address(link.at(kind).0))
                    .join(" brd ");
            }
        }
        text.extend(
            link.number(libc::IFLA_LINK_NETNSID)
                .map(|id| format!(" link-netnsid {id}")),
        );
        text
    }
}

pub(crate) fn run(options: &Options, words: &mut Args<'_>) -> Result {
    let links = Links::read()?;
    match words.command("add set delete") {
        "show" => {}
        command @ ("add" | "set" | "delete") => return change(&links, command, words),
        other => return unsupported(other),
    }
    let mut filter = Filter::default();
    while let Some(word) = words.next() {
        filter.read(word, words)?;
    }
    for link in links.select(&filter)? {
        if options.brief {
            println!(
                "{}{} {} ",
                links.brief(link),
                show_address(link.at(IFLA_ADDRESS).0),
                links.flags(link)
            );
        } else {
            options.print(&links.describe(link, "mode DEFAULT ", 0));
        }
    }
    Ok(())
}

fn change(links: &Links, command: &str, words: &mut Args<'_>) -> Result {
    let (mut attributes, mut name, mut flags) = (Messages::default(), None, [0, 0]);
    while let Some(word) = words.next() {
        match word {
            "up" => flags = [UP, UP],
            "down" => flags = [0, UP],
            "mtu" => attributes.bytes(IFLA_MTU, &words.number(word)?),
            "txqueuelen" => attributes.bytes(IFLA_TXQLEN, &words.number(word)?),
            "address" => attributes.bytes(IFLA_ADDRESS, &words.mac()?),
            "master" => attributes.bytes(IFLA_MASTER, &links.index(words.value()?)?.to_ne_bytes()),
            "nomaster" => attributes.bytes(IFLA_MASTER, &[0; 4]),
            "name" if name.is_some() => attributes.text(IFLA_IFNAME, words.value()?),
            "name" | "dev" => name = Some(words.value()?),
            "type" => kind(words, &mut attributes)?,
            _ if name.is_none() => name = Some(word),
            _ => return unsupported(word),
        }
    }
    let mut index = 0;
    match (command, name) {
        ("add", Some(name)) => attributes.text(IFLA_IFNAME, name),
        ("add", None) => {}
        (_, Some(name)) => index = links.index(name)?,
        (_, None) => return Err(needs_device(255)),
    }
    let head = [0, index, flags[0], flags[1]]
        .map(u32::to_ne_bytes)
        .concat();
    Ok(kernel::change(
        libc::RTM_NEWLINK,
        command,
        &head,
        &attributes.0,
    )?)
}

pub(crate) fn needs_device(status: u8) -> Error {
    Error::Failed(
        status,
        "Not enough information: \"dev\" argument is required.".into(),
    )
}

/// Reads the rest of the line: `KIND`, or `veth peer [name] NAME`.
fn kind(words: &mut Args<'_>, attributes: &mut Messages) -> Result {
    let kind = words.value()?;
    let peer = match Vec::from_iter(std::iter::from_fn(|| words.next()))[..] {
        [] => None,
        ["peer", peer] | ["peer", "name", peer] if kind == "veth" => Some(peer),
        ref rest => return unsupported(&rest.join(" ")),
    };
    attributes.nest(IFLA_LINKINFO, &|info| {
        info.text(libc::IFLA_INFO_KIND, kind);
        if let Some(peer) = peer {
            let mut other = Messages(vec![0; 16]);
            other.text(IFLA_IFNAME, peer);
            info.nest(libc::IFLA_INFO_DATA, &|data| {
                data.bytes(VETH_INFO_PEER, &other.0)
            });
        }
    });
    Ok(())
}
