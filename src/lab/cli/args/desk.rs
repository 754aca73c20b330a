//! The arguments of `desk`.

use std::net::{IpAddr, Ipv4Addr};

use clap::Args as Group;
use desk::PublicUrl;

use super::Format;

const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

#[derive(Debug, Group)]
pub(crate) struct Desk {
    /// Port to listen on; 0 for any [default: 7680, or any if that is taken]
    #[arg(long)]
    pub port: Option<u16>,
    /// Address to listen on. Whoever reaches it and has the URL gets a shell
    #[arg(long, value_name = "ADDRESS", default_value_t = LOOPBACK)]
    pub listen: IpAddr,
    /// Where browsers reach the desk, if that is through a proxy
    #[arg(long, value_name = "URL")]
    pub public_url: Option<PublicUrl>,
    /// Only print the URL, and don't open a browser
    #[arg(long)]
    pub no_open: bool,
    /// Get xterm.js without asking, if this build doesn't have it
    #[arg(long)]
    pub download: bool,
    /// Format of the URL
    #[arg(long, value_enum, default_value = "text")]
    pub format: Format,
}

impl Desk {
    /// What `--browser` stands for.
    pub(crate) fn for_browser(format: Format) -> Self {
        Self {
            port: None,
            listen: LOOPBACK,
            public_url: None,
            no_open: false,
            download: false,
            format,
        }
    }
}
