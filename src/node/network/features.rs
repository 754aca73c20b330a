//! Finds out which of the kernel's netfilter features are missing, by trying each of them.

use std::{
    ffi::OsString,
    io,
    net::{Ipv4Addr, SocketAddrV4},
    process::ExitCode,
};

use crate::{
    netfilter::{CONNTRACK_GET, IPV4, Socket},
    nft::{Chain, Hook, Installer, Statement, Table, Verdict},
};

/// The internal command `kernel-features`. It prints the kernel options that labs need and this
/// host lacks, one per line.
pub fn run(_: Vec<OsString>) -> ExitCode {
    sandbox::print_missing_features(missing)
}

fn missing() -> Vec<&'static str> {
    let Ok(mut installer) = Installer::new() else {
        return vec!["NF_TABLES"];
    };
    let mut attempt = |mut chain: Chain, statement| {
        chain.rule(vec![statement]);
        installer.apply(Table {
            name: "trial",
            chains: vec![chain],
            ..Table::default()
        })
    };
    let filter = || Chain::filter("filter", Hook::Output, 0);
    if attempt(filter(), Statement::Verdict(Verdict::Accept)).is_err() {
        return vec!["NF_TABLES"];
    }
    let dnat = Statement::Dnat(vec![SocketAddrV4::new(Ipv4Addr::LOCALHOST, 1)]);
    let outcomes = [
        ("NFT_CT", attempt(filter(), Statement::New)),
        ("NFT_REJECT", attempt(filter(), Statement::Reject)),
        (
            "NFT_NAT",
            attempt(Chain::nat("dnat", Hook::Output, 0), dnat),
        ),
        (
            "NFT_MASQ",
            attempt(
                Chain::nat("snat", Hook::Postrouting, 0),
                Statement::Masquerade,
            ),
        ),
        ("NF_CT_NETLINK", list_connections()),
    ];
    outcomes
        .into_iter()
        .filter_map(|(option, outcome)| outcome.is_err().then_some(option))
        .collect()
}

fn list_connections() -> io::Result<()> {
    Socket::open()?.dump(CONNTRACK_GET, IPV4, &|_| {}).map(drop)
}
