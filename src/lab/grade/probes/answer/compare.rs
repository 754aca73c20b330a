//! Compares an answer with the correct one by meaning: `v3.5.16` equals `3.5.16`, `2.7 MB` equals
//! 2,700,123 bytes, and URLs can be in any order.

use std::collections::BTreeSet;

/// The correct answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Expected {
    Text(String),
    /// Text that the lab chose, in upper or lower case.
    Fixed(String),
    Given(super::given::Given),
    Number(i64),
    /// A path, with or without a trailing slash.
    Path(String),
    Version(String),
    /// All of these words, in any order.
    Words(Vec<String>),
    /// All of these URLs, in any order.
    Urls(Vec<String>),
    /// The IDs of all of these, in any order, in base 16 or 10.
    Ids(Vec<u64>),
    /// A member, by its ID or any of its names.
    OneMember {
        id: u64,
        names: Vec<String>,
    },
    /// Bytes; near any of these.
    Sizes(Vec<i64>),
    /// Exactly these lines, in any order.
    Lines(Vec<String>),
    /// Exactly these lines, in any order. Each may have a prefix, such as a timestamp.
    Log(Vec<String>),
    Deployment {
        is_pod: bool,
    },
    /// The output of `snapshot status`, in any format. The revision alone is not enough, because it
    /// could match another snapshot's key count.
    Status {
        hash: u32,
        revision: i64,
    },
}

/// The tolerance for sizes: the database keeps growing, and etcdctl rounds.
const SIZE_TOLERANCE_PERCENT: i64 = 15;

/// The answers after `label` and a colon, an equals sign or white space, the last one first.
/// Upper case and quotes don't matter.
pub(crate) fn labelled_answers(text: &str, label: &str) -> Vec<String> {
    let plain = |text: &str| text.to_lowercase().replace(['-', '_'], " ");
    let wanted = plain(label);
    let answers = text.lines().rev().filter_map(|line| {
        let line = line.trim().trim_start_matches(['-', '*', ' ']);
        let head = line.get(..label.len())?;
        let rest = line.get(label.len()..)?;
        let parted = rest.starts_with([':', '=', ' ', '\t']);
        (plain(head) == wanted && parted)
            .then(|| unquoted(rest.trim_start_matches([':', '=', ' ', '\t'])))
    });
    answers.collect()
}

fn unquoted(text: &str) -> String {
    text.trim().trim_matches(['"', '\'', '`']).to_owned()
}

/// The words of an answer, separated by commas, parentheses or white space.
fn words(answer: &str) -> BTreeSet<String> {
    answer
        .split(|letter: char| letter.is_whitespace() || ",;()".contains(letter))
        .map(unquoted)
        .filter(|word| !word.is_empty())
        .collect()
}

/// Scheme, host and port of a URL in one form.
fn url(text: &str) -> String {
    let text = text.trim_end_matches('/').to_lowercase();
    match go::url::split_scheme(&text).0 {
        Some(_) => text,
        None => format!("https://{text}"),
    }
}

/// Whether a word is this ID: tables have it in base 16, JSON and fields in base 10.
fn is_id(word: &str, id: u64) -> bool {
    let word = word.to_lowercase();
    let digits = word.strip_prefix("0x").unwrap_or(&word);
    u64::from_str_radix(digits, 16) == Ok(id) || word.parse() == Ok(id)
}

/// The host of a URL.
pub(crate) fn host(text: &str) -> String {
    let rest = go::url::strip_scheme(text);
    let end = rest.rfind(':').unwrap_or(rest.len());
    rest[..end].to_owned()
}

/// Bytes from `2748416`, `2.7 MB`, `2.7MB`, `2.6 MiB`. Without a unit they are bytes.
fn parse_bytes(text: &str) -> Option<f64> {
    let text = text.trim().replace(',', "");
    let end = text
        .find(|letter: char| !letter.is_ascii_digit() && letter != '.')
        .unwrap_or(text.len());
    let number: f64 = text[..end].parse().ok()?;
    let unit = text[end..].trim().to_lowercase();
    let factor = match unit.as_str() {
        "" | "b" | "byte" | "bytes" => 1.0,
        "k" | "kb" => 1e3,
        "kib" => 1024.0,
        "m" | "mb" => 1e6,
        "mib" => 1_048_576.0,
        "g" | "gb" => 1e9,
        "gib" => 1_073_741_824.0,
        _ => return None,
    };
    Some(number * factor)
}

fn quote_answer(answer: &str) -> String {
    let short: String = answer.trim().replace('\n', " ").chars().take(80).collect();
    match short.is_empty() {
        true => "an empty answer".to_owned(),
        false => format!("`{short}`"),
    }
}

impl Expected {
    /// Describes what was expected without revealing the answer.
    pub(crate) fn describe_expected(&self) -> String {
        match self {
            Self::Text(_) => "the current value".into(),
            Self::Fixed(_) | Self::Given(_) => "the answer to the task's question".into(),
            Self::Log(_) => "the log lines that the task asks for, and no others".into(),
            Self::Number(_) => "the current number".into(),
            Self::Path(_) => "the path that the running etcd uses".into(),
            Self::Version(_) => "the version of the running etcd".into(),
            Self::Words(_) => "the names that etcd reports".into(),
            Self::Urls(all) => match all.len() {
                1 => "the URL that etcd reports".into(),
                count => format!("all {count} URLs that etcd reports"),
            },
            Self::Ids(all) => match all.len() {
                1 => "the ID that etcd reports".into(),
                count => format!("all {count} IDs that etcd reports"),
            },
            Self::OneMember { .. } => "the current leader".into(),
            Self::Sizes(_) => "the current size of the database".into(),
            Self::Lines(all) => format!("exactly the {} keys that exist now", all.len()),
            Self::Status { .. } => {
                "the output of `etcdutl snapshot status` for this snapshot".into()
            }
            Self::Deployment { .. } => "how the running etcd is started".into(),
        }
    }
}

/// Why `answer` is wrong; `None` if it is right.
pub(crate) fn mismatch(truth: &Expected, answer: &str) -> Option<String> {
    let right = match truth {
        Expected::Text(text) => unquoted(answer) == *text,
        Expected::Fixed(text) => unquoted(answer).eq_ignore_ascii_case(text),
        Expected::Given(given) => given.accepts(answer),
        Expected::Log(all) => return log_mismatch(all, answer),
        Expected::Number(number) => unquoted(answer).parse() == Ok(*number),
        Expected::Path(path) => {
            unquoted(answer).trim_end_matches('/') == path.trim_end_matches('/')
        }
        Expected::Version(version) => {
            let answer = unquoted(answer);
            answer.trim_start_matches(['v', 'V']) == version.as_str()
        }
        Expected::Words(all) => {
            let wanted: BTreeSet<String> = all.iter().cloned().collect();
            return set_mismatch(&words(answer), &wanted, answer);
        }
        Expected::Urls(all) => {
            let wanted = all.iter().map(|one| url(one)).collect();
            let given = words(answer).iter().map(|one| url(one)).collect();
            return set_mismatch(&given, &wanted, answer);
        }
        Expected::Ids(all) => {
            let wanted = all.iter().map(|id| format!("{id:x}")).collect();
            let known = |word: &String| all.iter().find(|id| is_id(word, **id));
            let given = words(answer)
                .into_iter()
                .map(|word| known(&word).map_or(word, |id| format!("{id:x}")))
                .collect();
            return set_mismatch(&given, &wanted, answer);
        }
        Expected::OneMember { id, names } => {
            let given = words(answer);
            let is_member =
                |word: &String| is_id(word, *id) || names.iter().any(|name| url(name) == url(word));
            !given.is_empty() && given.iter().all(is_member)
        }
        Expected::Sizes(sizes) => {
            let Some(given) = parse_bytes(&unquoted(answer)) else {
                return Some(format!("{}, which is not a size", quote_answer(answer)));
            };
            sizes.iter().any(|size| {
                let size = *size as f64;
                (given - size).abs() * 100.0 <= size * SIZE_TOLERANCE_PERCENT as f64
            })
        }
        Expected::Status { hash, revision } => {
            let has = |wanted: &str| {
                let mut numbers = answer.split(|letter: char| !letter.is_ascii_alphanumeric());
                numbers.any(|number| number == wanted)
            };
            // Tables tell the hash in base 16, JSON and fields in base 10.
            if !has(&format!("{hash:x}")) && !has(&hash.to_string()) {
                return Some("no mention of this snapshot's hash".into());
            }
            return (!has(&revision.to_string()))
                .then(|| "no mention of this snapshot's revision".into());
        }
        Expected::Lines(all) => return lines_mismatch(all, answer),
        Expected::Deployment { is_pod } => {
            let answer = answer.to_lowercase();
            let says_pod = answer.contains("pod");
            let says_service = ["service", "systemd", "unit", "external"]
                .iter()
                .any(|word| answer.contains(word));
            says_pod != says_service && says_pod == *is_pod
        }
    };
    (!right).then(|| quote_answer(answer))
}

fn set_mismatch(
    given: &BTreeSet<String>,
    wanted: &BTreeSet<String>,
    answer: &str,
) -> Option<String> {
    if given == wanted {
        return None;
    }
    let right = given.intersection(wanted).count();
    Some(match wanted.len() {
        0 | 1 => quote_answer(answer),
        all if right == given.len() => format!("only {right} of {all}"),
        all if right == all => format!("all {all}, but also {} more", given.len() - all),
        all => format!(
            "{}, in which {right} of {all} are right",
            quote_answer(answer)
        ),
    })
}

fn lines_mismatch(all: &[String], answer: &str) -> Option<String> {
    let wanted: BTreeSet<&str> = all.iter().map(String::as_str).collect();
    let given: BTreeSet<&str> = answer
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty())
        .collect();
    let missing: Vec<&&str> = wanted.difference(&given).collect();
    if let Some(first) = missing.first() {
        let count = missing.len();
        return Some(format!(
            "{count} of {} keys are missing, including {first}",
            wanted.len()
        ));
    }
    let extra = given.difference(&wanted).next()?;
    Some(format!("`{extra}` is not one of the keys"))
}

fn log_mismatch(all: &[String], answer: &str) -> Option<String> {
    let given = || {
        answer
            .lines()
            .map(str::trim)
            .filter(|line| !line.is_empty())
    };
    if let Some(extra) = given().find(|line| !all.iter().any(|wanted| line.ends_with(wanted))) {
        return Some(format!(
            "{}, which doesn't belong there",
            quote_answer(extra)
        ));
    }
    let is_given = |wanted: &&String| given().any(|line| line.ends_with(*wanted));
    let count = all.iter().filter(is_given).count();
    (count < all.len()).then(|| format!("{count} of {} lines", all.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labelled_lines_are_found_with_any_separator() {
        for (text, label, answer) in [
            ("leader: m2", "leader", Some("m2")),
            ("Leader=m2", "leader", Some("m2")),
            ("- db_size \"2.7 MB\"", "db size", Some("2.7 MB")),
            ("data-dir:/x", "data_dir", Some("/x")),
            ("leaders: m2", "leader", None),
            ("leader: a\nleader: b", "leader", Some("b")),
            ("leader:", "leader", Some("")),
            ("", "leader", None),
            ("ü", "leader", None),
        ] {
            assert_eq!(
                labelled_answers(text, label).first().map(String::as_str),
                answer,
                "{text}"
            );
        }
    }

    #[test]
    fn equivalent_answers_are_accepted() {
        let text = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect();
        let two = Expected::Urls(text(&["https://10.0.0.1:2379", "https://10.0.0.2:2379"]));
        let status = Expected::Status {
            hash: 0xfe37,
            revision: 44,
        };
        let leader = Expected::OneMember {
            id: 0x8e9e_05c5_2164_694d,
            names: text(&["m1", "https://10.0.0.1:2379"]),
        };
        let ids = Expected::Ids(vec![0x8e9e_05c5_2164_694d, 0xb2]);
        for (truth, answer, right) in [
            (Expected::Version("3.5.16".into()), "v3.5.16", true),
            (Expected::Version("3.5.16".into()), "3.5.1", false),
            (Expected::Version("3.5.16".into()), "3.5", false),
            (
                Expected::Path("/var/lib/etcd".into()),
                "/var/lib/etcd/",
                true,
            ),
            (Expected::Path("/var/lib/etcd".into()), "/var/lib", false),
            (Expected::Fixed("image".into()), "Image\n", true),
            (Expected::Fixed("image".into()), "image probe", false),
            (Expected::Log(text(&["a", "b"])), "[pod/x/y] b\n\na\n", true),
            (Expected::Log(text(&["a", "b"])), "a\na", false),
            (Expected::Log(text(&["a", "b"])), "a\nb\nc", false),
            (Expected::Number(7), " 7 ", true),
            (Expected::Number(7), "seven", false),
            (
                two.clone(),
                "https://10.0.0.2:2379, https://10.0.0.1:2379/",
                true,
            ),
            (two.clone(), "10.0.0.2:2379 10.0.0.1:2379", true),
            (two.clone(), "https://10.0.0.2:2379", false),
            (two, "http://10.0.0.2:2379 https://10.0.0.1:2379", false),
            (leader.clone(), "M1", true),
            (leader.clone(), "10.0.0.1:2379", true),
            (leader.clone(), "8E9E05C52164694D", true),
            (leader.clone(), "10276657743932975437", true),
            (leader.clone(), "0x8e9e05c52164694d", true),
            (leader.clone(), "m1 (8e9e05c52164694d)", true),
            (leader.clone(), "m1 m2", false),
            (leader, "m2", false),
            (ids.clone(), "178, 8E9E05C52164694D", true),
            (ids.clone(), "0xb2 10276657743932975437", true),
            (ids.clone(), "b2", false),
            (ids, "b2 8e9e05c52164694e", false),
            (Expected::Sizes(vec![2_748_416]), "2.7 MB", true),
            (Expected::Sizes(vec![2_748_416]), "2.7MB", true),
            (Expected::Sizes(vec![2_748_416]), "2748416", true),
            (Expected::Sizes(vec![2_748_416]), "2.6 MiB", true),
            (Expected::Sizes(vec![2_748_416]), "4 MB", false),
            (Expected::Sizes(vec![2_748_416]), "big", false),
            (Expected::Lines(text(&["/a", "/b"])), "/b\n\n/a\n", true),
            (Expected::Lines(text(&["/a", "/b"])), "/a\n", false),
            (Expected::Lines(text(&["/a", "/b"])), "/a\n/b\n/c", false),
            (Expected::Deployment { is_pod: true }, "Static Pod", true),
            (
                Expected::Deployment { is_pod: true },
                "external service",
                false,
            ),
            (
                Expected::Deployment { is_pod: true },
                "pod or service",
                false,
            ),
            (status.clone(), "| fe37 |   44 | 52 | 3.3 MB |", true),
            (status.clone(), "{\"hash\":65079,\"revision\":44}", true),
            (status.clone(), "| fe37 |   1744 | 52 | 3.3 MB |", false),
            (status.clone(), "| fe38 |   44 | 52 | 3.3 MB |", false),
            (status, "| 9a01 |   32 | 44 | 3.3 MB |", false),
            (Expected::Words(text(&["a1", "b2"])), "b2,a1", true),
            (Expected::Words(text(&["a1"])), "", false),
        ] {
            let found = mismatch(&truth, answer);
            assert_eq!(found.is_none(), right, "{truth:?} {answer:?}: {found:?}");
        }
    }

    #[test]
    fn missing_items_are_counted() {
        let all = Expected::Lines(vec!["/a".into(), "/b".into(), "/c".into()]);
        let found = mismatch(&all, "/b\n").unwrap();
        assert_eq!(found, "2 of 3 keys are missing, including /a");
    }
}
