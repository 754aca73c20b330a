//! URLs, IP addresses and CIDRs.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use go::quote;
use go::url::Url;
use ipnet::IpNet;

use crate::error::{Error, fail};
use crate::eval::{EvalResult, Evaluator};
use crate::value::Key;
use crate::value::Value::{self, Cidr, Int, Ip, String as Text};

pub(crate) fn call(evaluator: &mut Evaluator, name: &str, args: &[Value]) -> EvalResult {
    Ok(match (name, args) {
        ("isURL", [Text(text)]) => url(text).is_ok().into(),
        ("url", [Text(text)]) => Value::Url(Arc::new(url(text).or_else(|why| {
            fail(format!(
                "URL parse error during conversion from string: {why}"
            ))
        })?)),
        ("getScheme", [Value::Url(url)]) => url.scheme.as_str().into(),
        ("getHost", [Value::Url(url)]) => host(url).into(),
        ("getHostname", [Value::Url(url)]) => host_and_port(url).0.trim_matches(['[', ']']).into(),
        ("getPort", [Value::Url(url)]) => host_and_port(url).1.into(),
        ("getEscapedPath", [Value::Url(url)]) => go::url::escape_path(&url.path).into(),
        ("getQuery", [Value::Url(url)]) => query(evaluator, url.query.as_deref().unwrap_or(""))?,
        ("isIP", [Text(text)]) => ip(text).is_ok().into(),
        ("ip", [Text(text)]) => Ip(ip(text)?),
        ("ip", [Cidr(network)]) => Ip(network.addr()),
        ("ip.isCanonical", [Text(text)]) => (ip(text)?.to_string() == **text).into(),
        ("family", [Ip(address)]) => Int(if address.is_ipv4() { 4 } else { 6 }),
        (_, [Ip(address)]) => has_class(*address, name)?.into(),
        ("isCIDR", [Text(text)]) => cidr(text).is_ok().into(),
        ("cidr", [Text(text)]) => Cidr(cidr(text)?),
        ("containsIP", [Cidr(network), Ip(address)]) => network.contains(address).into(),
        ("containsIP", [Cidr(network), Text(text)]) => network.contains(&ip(text)?).into(),
        ("containsCIDR", [Cidr(network), Cidr(other)]) => network.contains(other).into(),
        ("containsCIDR", [Cidr(network), Text(text)]) => network.contains(&cidr(text)?).into(),
        ("masked", [Cidr(network)]) => Cidr(network.trunc()),
        ("prefixLength", [Cidr(network)]) => Int(network.prefix_len().into()),
        _ => return Err(Error::NoOverload),
    })
}

/// Reads an absolute URL or an absolute path.
pub(crate) fn url(text: &str) -> Result<Url, String> {
    let url = Url::parse(text)?;
    let why = match text {
        "" => "empty url",
        _ if url.scheme.is_empty() && !text.starts_with('/') => "invalid URI for request",
        _ if url.host.contains(' ') => "invalid character \" \" in host name",
        _ => return Ok(url),
    };
    Err(format!("parse {}: {why}", quote(text)))
}

fn host(url: &Url) -> &str {
    url.host.rsplit('@').next().unwrap_or("")
}

fn host_and_port(url: &Url) -> (&str, &str) {
    let parts = host(url).rsplit_once(':');
    parts
        .filter(|(_, port)| !port.contains(']'))
        .unwrap_or((host(url), ""))
}

fn query(evaluator: &mut Evaluator, text: &str) -> EvalResult {
    let decode = |text: &str| {
        let bytes = go::url::query_unescape(text.as_bytes()).ok()?;
        Some(Arc::<str>::from(String::from_utf8_lossy(&bytes)))
    };
    let mut all: BTreeMap<Key, Vec<Value>> = BTreeMap::new();
    for pair in text.split('&').filter(|pair| !pair.is_empty()) {
        evaluator.charge(1)?;
        let (key, value) = pair.split_once('=').unwrap_or((pair, ""));
        if let (Some(key), Some(value)) = (decode(key), decode(value)) {
            all.entry(Key::String(key)).or_default().push(Text(value));
        }
    }
    let entries = all.into_iter().map(|(key, list)| (key, Value::list(list)));
    Ok(Value::map(entries.collect()))
}

fn ip(text: &str) -> Result<IpAddr, Error> {
    let shown = quote(text);
    match text.parse::<IpAddr>() {
        Ok(address) if address.to_canonical() == address => Ok(address),
        Ok(_) => fail(format!("IPv4-mapped IPv6 address {shown} is not allowed")),
        Err(_) => fail(format!(
            "IP Address {shown} parse error during conversion from string: ParseAddr({shown}): unable to parse IP"
        )),
    }
}

fn cidr(text: &str) -> Result<IpNet, Error> {
    let has_address = text
        .split_once('/')
        .is_some_and(|(address, _)| ip(address).is_ok());
    match text.parse() {
        Ok(network) if has_address => Ok(network),
        _ => fail(format!(
            "network address parse error during conversion from string: {}",
            quote(text)
        )),
    }
}

fn has_class(address: IpAddr, class: &str) -> Result<bool, Error> {
    let (local_unicast, local_multicast, broadcast) = match address {
        IpAddr::V4(v4) => (
            v4.is_link_local(),
            v4.octets()[..3] == [224, 0, 0],
            v4.is_broadcast(),
        ),
        IpAddr::V6(v6) => (
            v6.is_unicast_link_local(),
            v6.segments()[0] & 0xff0f == 0xff02,
            false,
        ),
    };
    let special = address.is_unspecified() || address.is_loopback() || address.is_multicast();
    Ok(match class {
        "isUnspecified" => address.is_unspecified(),
        "isLoopback" => address.is_loopback(),
        "isLinkLocalUnicast" => local_unicast,
        "isLinkLocalMulticast" => local_multicast,
        "isGlobalUnicast" => !(special || local_unicast || broadcast),
        _ => return Err(Error::NoOverload),
    })
}
