//! The words of a command line: keywords, numbers, addresses and symbolic names.

use std::net::IpAddr;

use super::kernel::{INET, INET6};
use super::{Error, Result, unsupported};

/// The arguments that haven't been read yet.
pub(crate) struct Args<'a>(pub &'a [String]);

impl<'a> Args<'a> {
    pub(crate) fn next(&mut self) -> Option<&'a str> {
        self.0.split_off_first().map(String::as_str)
    }

    /// The word after a keyword.
    pub(crate) fn value(&mut self) -> Result<&'a str> {
        self.next().ok_or_else(|| {
            Error::Failed(
                255,
                "Command line is not complete. Try option \"help\"".into(),
            )
        })
    }

    /// The number after a keyword, in the kernel's byte order.
    pub(crate) fn number(&mut self, keyword: &str) -> Result<[u8; 4]> {
        let word = self.value()?;
        let wrong = |_| {
            Error::Failed(
                255,
                format!("Error: argument \"{word}\" is wrong: Invalid \"{keyword}\" value\n"),
            )
        };
        word.parse().map(u32::to_ne_bytes).map_err(wrong)
    }

    /// The hardware address after a keyword.
    pub(crate) fn mac(&mut self) -> Result<Vec<u8>> {
        let byte = |part| {
            u8::from_str_radix(part, 16)
                .map_err(|_| Error::Failed(1, format!("\"{part}\" is invalid lladdr.")))
        };
        self.value()?.split(':').map(byte).collect()
    }

    /// The command, which may be abbreviated. Without one, and for its synonyms, it is `show`.
    pub(crate) fn command(&mut self, commands: &'static str) -> &'a str {
        match expand(self.next().unwrap_or("show"), commands) {
            word if matches!(expand(word, "show list lst"), "show" | "list" | "lst") => "show",
            word => word,
        }
    }
}

/// The first of the space-separated `keywords` that starts with `word`, or else `word`.
pub(crate) fn expand<'a>(word: &'a str, keywords: &'static str) -> &'a str {
    keywords
        .split(' ')
        .find(|keyword| !word.is_empty() && keyword.starts_with(word))
        .unwrap_or(word)
}

/// Names for the kernel's numbers.
pub(crate) struct Names(pub &'static [(u8, &'static str)]);

pub(crate) const SCOPES: Names = Names(&[
    (0, "global"),
    (200, "site"),
    (253, "link"),
    (254, "host"),
    (255, "nowhere"),
]);

impl Names {
    pub(crate) fn name(&self, number: u8) -> String {
        let found = self.0.iter().find(|entry| entry.0 == number);
        found.map_or_else(|| number.to_string(), |entry| entry.1.to_owned())
    }

    pub(crate) fn find(&self, name: &str) -> Option<u8> {
        self.0
            .iter()
            .find(|entry| entry.1 == name)
            .map(|entry| entry.0)
    }

    pub(crate) fn parse(&self, word: &str) -> Result<u8> {
        self.find(word)
            .or(word.parse().ok())
            .map_or_else(|| unsupported(word), Ok)
    }

    /// The names of the bits that are set, if the numbers are bit positions.
    pub(crate) fn for_bits(&self, bits: u32) -> Vec<&'static str> {
        self.0
            .iter()
            .filter(|entry| bits >> entry.0 & 1 == 1)
            .map(|entry| entry.1)
            .collect()
    }
}

/// An address with a prefix length. `default` has no bytes.
#[derive(Default)]
pub(crate) struct Prefix {
    pub bytes: Vec<u8>,
    pub length: u8,
}

impl Prefix {
    /// A word that doesn't resemble an address is taken for an unsupported keyword.
    pub(crate) fn parse(word: &str) -> Result<Prefix> {
        if word == "default" {
            return Ok(Prefix::default());
        }
        let invalid = || {
            Error::Failed(
                1,
                format!("Error: any valid prefix is expected rather than \"{word}\"."),
            )
        };
        let (address, length) = word
            .split_once('/')
            .map_or((word, None), |(address, length)| (address, Some(length)));
        // Trailing zeros may be left out, as in `10/8`.
        let bytes = match (0..4)
            .find_map(|zeros| (address.to_owned() + &".0".repeat(zeros)).parse().ok())
        {
            Some(IpAddr::V4(address)) => address.octets().to_vec(),
            Some(IpAddr::V6(address)) => address.octets().to_vec(),
            None if word.contains(['.', ':', '/']) => return Err(invalid()),
            None => return unsupported(word),
        };
        let most = bytes.len() as u8 * 8;
        let length = length
            .map_or(Ok(most), str::parse)
            .ok()
            .filter(|length| *length <= most);
        Ok(Prefix {
            bytes,
            length: length.ok_or_else(invalid)?,
        })
    }

    pub(crate) fn family(&self) -> u8 {
        if self.bytes.len() == 16 { INET6 } else { INET }
    }

    pub(crate) fn contains(&self, address: &[u8]) -> bool {
        let same = |bit: usize| (self.bytes[bit / 8] ^ address[bit / 8]) & (0x80 >> (bit % 8)) == 0;
        self.length == 0 || self.bytes.len() == address.len() && (0..self.length.into()).all(same)
    }
}

/// An IPv4, IPv6 or hardware address, told apart by its length.
pub(crate) fn show_address(bytes: &[u8]) -> String {
    match (<[u8; 4]>::try_from(bytes), <[u8; 16]>::try_from(bytes)) {
        (Ok(v4), _) => IpAddr::from(v4).to_string(),
        (_, Ok(v6)) => IpAddr::from(v6).to_string(),
        _ => Vec::from_iter(bytes.iter().map(|byte| format!("{byte:02x}"))).join(":"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefixes_are_read_as_iproute2_reads_them() {
        for (word, expected) in [
            ("10.1.2.3", Some("10.1.2.3/32")),
            ("10.1.2.3/24", Some("10.1.2.3/24")),
            ("10/8", Some("10.0.0.0/8")),
            ("192.168/16", Some("192.168.0.0/16")),
            ("fe80::1", Some("fe80::1/128")),
            ("10.0.0.0/33", None),
            ("10.0.0.256", None),
            ("::/129", None),
        ] {
            let prefix = Prefix::parse(word).ok();
            let found =
                prefix.map(|prefix| format!("{}/{}", show_address(&prefix.bytes), prefix.length));
            assert_eq!(found.as_deref(), expected, "{word}");
        }
    }

    #[test]
    fn a_prefix_contains_the_addresses_that_share_its_leading_bits() {
        for (word, address, expected) in [
            ("10.96.0.0/12", [10, 111, 255, 255], true),
            ("10.96.0.0/12", [10, 112, 0, 0], false),
            ("10.0.0.1", [10, 0, 0, 0], false),
            ("default", [8, 8, 8, 8], true),
            ("a00::/8", [10, 0, 0, 0], false),
        ] {
            let found = Prefix::parse(word)
                .ok()
                .map(|prefix| prefix.contains(&address));
            assert_eq!(found, Some(expected), "{word} {address:?}");
        }
    }
}
