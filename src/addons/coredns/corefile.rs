//! The syntax of a Corefile, with the error messages of its parser, Caddy 1.

use std::collections::BTreeMap;
use std::time::Duration;

use data_encoding::HEXLOWER;
use serde_json::json;

use crate::name;

pub(crate) type Result<T> = std::result::Result<T, String>;

/// All plugins of CoreDNS, in the order in which they are set up and see a query.
pub(crate) const PLUGINS: &str = "root metadata geoip cancel tls proxyproto quic grpc_server https https3 \
    timeouts multisocket reload nsid bufsize bind debug trace ready health pprof prometheus errors \
    log dnstap local dns64 any chaos loadbalance tsig cache rewrite acl header dnssec autopath \
    minimal template transfer hosts route53 azure clouddns k8s_external kubernetes file auto \
    secondary etcd loop forward grpc erratic whoami on sign view nomad";

#[derive(Clone)]
struct Token {
    text: String,
    line: usize,
    starts_line: bool,
}

fn tokenize(text: &str) -> Vec<Token> {
    let (mut tokens, mut line, mut starts_line) = (Vec::new(), 1, true);
    let mut rest = text.trim_start_matches('\u{feff}').chars().peekable();
    while let Some(first) = rest.next() {
        let mut word = String::new();
        match first {
            '\n' => (line, starts_line) = (line + 1, true),
            '#' => while rest.next_if(|c| *c != '\n').is_some() {},
            '"' => {
                while let Some(c) = rest.next().filter(|c| *c != '"') {
                    match (c == '\\').then(|| rest.next()).flatten() {
                        Some('"') => word.push('"'),
                        escaped => word.extend([c].into_iter().chain(escaped)),
                    }
                }
            }
            _ if first.is_whitespace() => {}
            _ => {
                word.push(first);
                word.extend(std::iter::from_fn(|| {
                    rest.next_if(|c| !c.is_whitespace() && *c != '#')
                }));
            }
        }
        if first == '"' || !word.is_empty() {
            tokens.push(Token {
                text: expand_variables(&word),
                line,
                starts_line,
            });
            (line, starts_line) = (line + word.matches('\n').count(), false);
        }
    }
    tokens
}

/// Replaces `{$NAME}` with the value of that environment variable.
fn expand_variables(mut text: &str) -> String {
    let mut expanded = String::new();
    while let Some((before, rest)) = text.split_once("{$")
        && let Some((variable, after)) = rest.split_once('}')
    {
        expanded = expanded + before + &std::env::var(variable).unwrap_or_default();
        text = after;
    }
    expanded + text
}

/// A server block.
#[derive(Default)]
pub(crate) struct Block {
    pub keys: Vec<String>,
    /// The tokens of all uses of each plugin.
    tokens: BTreeMap<String, Vec<Token>>,
}

pub(crate) struct Corefile {
    path: String,
    pub blocks: Vec<Block>,
}

impl Corefile {
    /// Unless `checks_names`, any word may name a plugin.
    pub(crate) fn parse(path: &str, text: &str, checks_names: bool) -> Result<Self> {
        let mut file = Self {
            path: path.into(),
            blocks: Vec::new(),
        };
        let tokens = tokenize(text);
        if let Some(import) = tokens
            .iter()
            .find(|token| token.starts_line && token.text == "import")
        {
            return Err(file.error(import, &unsupported("import")));
        }
        let mut rest = &tokens[..];
        while let Some(last) = rest.last() {
            let mut block = Block {
                keys: file.take_keys(&mut rest)?,
                ..Block::default()
            };
            let mut is_open = skip_if(&mut rest, "{");
            while let Some(first) = rest.first() {
                if skip_if(&mut rest, "}") {
                    is_open = false;
                    break;
                }
                if checks_names && !PLUGINS.split(' ').any(|plugin| plugin == first.text) {
                    return Err(file.error(first, &format!("Unknown directive '{}'", first.text)));
                }
                let own;
                (own, rest) = rest.split_at(file.directive_length(rest)?);
                block
                    .tokens
                    .entry(first.text.clone())
                    .or_default()
                    .extend_from_slice(own);
            }
            // Caddy lets a file's last brace close both a plugin's block and the server's.
            if is_open && last.text != "}" {
                return Err(format!(
                    "{path}:{} - Syntax error: Unexpected token '{}', expecting '}}'",
                    last.line, last.text
                ));
            }
            if !block.keys.is_empty() {
                file.blocks.push(block);
            }
        }
        Ok(file)
    }

    fn error(&self, token: &Token, message: &str) -> String {
        format!(
            "{}:{} - Error during parsing: {message}",
            self.path, token.line
        )
    }

    fn take_keys(&self, rest: &mut &[Token]) -> Result<Vec<String>> {
        let mut keys = Vec::new();
        while let Some(token) = rest.first().filter(|token| token.text != "{") {
            *rest = &rest[1..];
            keys.push(token.text.trim_end_matches(',').into());
            match (token.text.ends_with(','), rest.first()) {
                (true, None) => return Err(self.error(token, "Unexpected EOF")),
                (true, Some(next)) if next.text == "{" => {
                    return Err(self.error(
                        next,
                        "Expected another address but had '{' - check for extra comma",
                    ));
                }
                (false, Some(next)) if next.starts_line => break,
                _ => {}
            }
        }
        Ok(keys)
    }

    /// How many tokens belong to the directive that `tokens` starts with.
    fn directive_length(&self, tokens: &[Token]) -> Result<usize> {
        let mut depth = 0;
        for (index, token) in tokens.iter().enumerate().skip(1) {
            match token.text.as_str() {
                "{" => depth += 1,
                _ if depth == 0 && token.starts_line => return Ok(index),
                "}" if depth == 0 => {
                    return Err(
                        self.error(token, "Unexpected '}' because no matching opening brace")
                    );
                }
                "}" => depth -= 1,
                _ => {}
            }
        }
        match depth {
            0 => Ok(tokens.len()),
            _ => Err(self.error(&tokens[tokens.len() - 1], "Unexpected EOF")),
        }
    }

    /// The uses of a plugin in a block.
    pub(crate) fn directives(&self, block: &Block, plugin: &str) -> Vec<Directive> {
        let mut rest = block.tokens.get(plugin).map_or(&[][..], Vec::as_slice);
        let mut all = Vec::new();
        while let Some(mut directive) = self.take_line(&mut rest) {
            if rest.first().is_some_and(|next| !next.starts_line) && skip_if(&mut rest, "{") {
                while !skip_if(&mut rest, "}")
                    && let Some(option) = self.take_line(&mut rest)
                {
                    let is_last = option.args.last().is_some_and(|arg| arg == "}");
                    directive.options.push(option);
                    if is_last {
                        break;
                    }
                }
            }
            all.push(directive);
        }
        all
    }

    fn take_line(&self, rest: &mut &[Token]) -> Option<Directive> {
        let first = rest.split_off_first()?;
        let args = rest
            .iter()
            .take_while(|token| !token.starts_line && token.text != "{");
        let args: Vec<_> = args.map(|token| token.text.clone()).collect();
        *rest = &rest[args.len()..];
        Some(Directive {
            location: format!("{}:{}", self.path, first.line),
            name: first.text.clone(),
            args,
            options: Vec::new(),
        })
    }

    /// The hash that the plugin `reload` logs: that of Caddy's tokens as JSON.
    pub(crate) fn sha512(&self) -> String {
        let token = |token: &Token| json!({"File": "", "Line": token.line, "Text": token.text});
        let blocks = self.blocks.iter().map(|block| {
            let tokens = block
                .tokens
                .iter()
                .map(|(name, tokens)| (name.clone(), tokens.iter().map(token).collect()));
            json!({"Keys": block.keys, "Tokens": serde_json::Map::from_iter(tokens)})
        });
        let text = serde_json::Value::from_iter(blocks).to_string();
        let hash = ring::digest::digest(&ring::digest::SHA512, text.as_bytes());
        HEXLOWER.encode(hash.as_ref())
    }
}

/// Skips the next token if it is `text`.
fn skip_if(rest: &mut &[Token], text: &str) -> bool {
    rest.first().is_some_and(|token| token.text == text) && rest.split_off_first().is_some()
}

/// One use of a plugin, or one line in its block.
pub(crate) struct Directive {
    /// `FILE:LINE`.
    pub location: String,
    pub name: String,
    /// As in Caddy, these include a closing brace on the same line.
    pub args: Vec<String>,
    pub options: Vec<Directive>,
}

impl Directive {
    /// The name and the arguments, for slice patterns.
    pub(crate) fn words(&self) -> Vec<&str> {
        [&self.name]
            .into_iter()
            .chain(&self.args)
            .map(String::as_str)
            .collect()
    }

    pub(crate) fn error(&self, message: &str) -> String {
        format!("{} - Error during parsing: {message}", self.location)
    }

    pub(crate) fn arg_count_error(&self) -> String {
        self.arg_count_error_after(self.args.last().unwrap_or(&self.name))
    }

    pub(crate) fn arg_count_error_after(&self, word: &str) -> String {
        self.error(&format!(
            "Wrong argument count or unexpected line ending after '{word}'"
        ))
    }

    /// The error for an option that matched no pattern. `known` lists the plugin's options, and
    /// `refused` those that only the real one has.
    pub(crate) fn option_error(&self, known: &str, refused: &str) -> String {
        let is_among = |names: &str| names.split(' ').any(|name| name == self.name);
        if is_among(known) {
            self.arg_count_error()
        } else if is_among(refused) {
            self.unsupported_option()
        } else {
            self.error(&format!("unknown property '{}'", self.name))
        }
    }

    pub(crate) fn unsupported_option(&self) -> String {
        self.error(&unsupported(&self.name))
    }

    /// The zones in the arguments; the root if there are none.
    pub(crate) fn zones_or_root(&self) -> Vec<String> {
        zones(&self.args, &[".".into()])
    }
}

pub(crate) fn unsupported(what: &str) -> String {
    format!("'{what}' is not supported by kubedrill's built-in CoreDNS")
}

pub(crate) fn integer(text: &str) -> Result<i64> {
    go::strconv::atoi(text).map_err(|error| error.to_string())
}

/// A negative duration becomes zero.
pub(crate) fn duration(text: &str) -> Result<Duration> {
    Ok(Duration::from_nanos(
        go::parse_duration(text)?.try_into().unwrap_or(0),
    ))
}

/// The valid zones in `args`, normalized; `default` if there are no arguments.
pub(crate) fn zones(args: &[String], default: &[String]) -> Vec<String> {
    if args.is_empty() {
        return default.to_vec();
    }
    args.iter()
        .flat_map(|arg| parse_key(arg).unwrap_or_default().0)
        .collect()
}

/// Parses `[dns://]ZONE[:PORT]`. An IPv4 network stands for its reverse zones.
pub(crate) fn parse_key(key: &str) -> Result<(Vec<String>, Option<i64>)> {
    let key = key.strip_prefix("dns://").unwrap_or(key);
    if let (Some(scheme), _) = go::url::split_scheme(key) {
        return Err(unsupported(&format!("{scheme}://")));
    }
    let (zone, port) = match key.rsplit_once(':') {
        Some((_, "")) => {
            return Err(format!(
                "expecting data after last colon: {}",
                go::quote(key)
            ));
        }
        Some((zone, port)) if integer(port).is_ok() => (zone, integer(port).ok()),
        _ => (key, None),
    };
    if zone.is_empty() || name::syntax_error(zone).is_some() {
        return Err(format!("zone is not a valid domain name: {zone}"));
    }
    Ok((
        reverse_zones(zone).unwrap_or_else(|| vec![name::normalize(zone)]),
        port,
    ))
}

fn reverse_zones(network: &str) -> Option<Vec<String>> {
    let network: ipnet::Ipv4Net = network.parse().ok()?;
    let (octets, bits) = (network.addr().octets(), usize::from(network.prefix_len()));
    let Some((last, leading)) = octets[..bits.div_ceil(8)].split_last() else {
        return Some(vec!["in-addr.arpa.".into()]);
    };
    let parent: String = leading
        .iter()
        .rev()
        .map(|octet| format!("{octet}."))
        .collect();
    let free = (1 << (bits.next_multiple_of(8) - bits)) - 1;
    Some(
        (last & !free..=last | free)
            .map(|octet| format!("{octet}.{parent}in-addr.arpa."))
            .collect(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_follow_quotes_and_comments() {
        for (text, expected) in [
            ("a  b\r\n\tc", &["a", "b", "c"][..]),
            ("a # b\nc", &["a", "c"]),
            (r#"a "b # c" """#, &["a", "b # c", ""]),
            (r#""a \"b\" \n""#, &[r#"a "b" \n"#]),
            ("\u{feff}.:53 {", &[".:53", "{"]),
        ] {
            let found: Vec<_> = tokenize(text).into_iter().map(|token| token.text).collect();
            assert_eq!(found, expected, "{text:?}");
        }
    }

    /// A network that doesn't end at an octet stands for several zones, as in CoreDNS's manual.
    #[test]
    fn keys_name_zones_and_a_port() {
        for (key, expected) in [
            (".:53", Some((".", Some(53)))),
            ("dns://Example.ORG", Some(("example.org.", None))),
            ("10.0.0.0/8", Some(("10.in-addr.arpa.", None))),
            ("10.1.2.0/24:54", Some(("2.1.10.in-addr.arpa.", Some(54)))),
            (
                "10.0.0.0/15",
                Some(("0.10.in-addr.arpa. 1.10.in-addr.arpa.", None)),
            ),
            ("example.org:", None),
            ("a..org", None),
        ] {
            let found = parse_key(key)
                .ok()
                .map(|(zones, port)| (zones.join(" "), port));
            assert_eq!(
                found,
                expected.map(|(zones, port)| (zones.to_owned(), port)),
                "{key}"
            );
        }
    }

    #[test]
    fn syntax_errors_name_their_line() {
        for (text, line, message) in [
            (
                ". {\n  errors\n  nonsense\n}",
                3,
                "Unknown directive 'nonsense'",
            ),
            (
                "a.org, {\n}",
                1,
                "Expected another address but had '{' - check for extra comma",
            ),
            (
                ". {\n  errors }",
                2,
                "Unexpected '}' because no matching opening brace",
            ),
        ] {
            let expected = format!("Corefile:{line} - Error during parsing: {message}");
            assert_eq!(
                Corefile::parse("Corefile", text, true).err(),
                Some(expected)
            );
        }
    }
}
