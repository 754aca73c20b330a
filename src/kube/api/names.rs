//! Formats of names, keys and paths, with the messages of apimachinery's `util/validation`. Each
//! function returns a list of problems, which is empty for valid input.

/// The problems found in a string.
pub type Problems = Vec<String>;

const LABEL: &str = "[a-z0-9]([-a-z0-9]*[a-z0-9])?";
const QUALIFIED: &str = "([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]";

fn pattern(rule: &str, examples: &[&str], pattern: &str) -> String {
    let examples: Vec<String> = examples.iter().map(|text| format!("'{text}', ")).collect();
    format!(
        "{rule} (e.g. {}regex used for validation is '{pattern}')",
        examples.join(" or ")
    )
}

/// The texts of the checks that failed.
fn failed_checks<const N: usize>(checks: [(bool, &dyn Fn() -> String); N]) -> Problems {
    let failed = checks.iter().filter(|(failed, _)| *failed);
    failed.map(|(_, text)| text()).collect()
}

fn max_length_error(count: usize) -> String {
    format!("must be no more than {count} characters")
}

fn has_alphanumeric_ends(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text.ends_with(|c: char| c.is_ascii_alphanumeric())
}

fn has_only_lowercase_digits_or(text: &str, others: &str) -> bool {
    text.chars()
        .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || others.contains(c))
}

fn is_label(text: &str) -> bool {
    has_alphanumeric_ends(text) && has_only_lowercase_digits_or(text, "-")
}

fn is_subdomain(text: &str) -> bool {
    text.split('.').all(is_label)
}

fn is_qualified(text: &str) -> bool {
    has_alphanumeric_ends(text) && has_only_lowercase_digits_or(&text.to_ascii_lowercase(), "-_.")
}

/// A qualified name (`[prefix/]name`, a label key).
pub fn qualified_name(key: &str) -> Problems {
    const RULE: &str = "must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character";
    let rule = || pattern(RULE, &["MyName", "my.name", "123-abc"], QUALIFIED);
    let mut problems = Vec::new();
    let name = match key.split_once('/') {
        Some((_, name)) if name.contains('/') => {
            return vec![format!(
                "a valid label key {} with an optional DNS subdomain prefix and '/' (e.g. 'example.com/MyName')",
                rule()
            )];
        }
        Some(("", name)) => {
            problems.push("prefix part must be non-empty".to_string());
            name
        }
        Some((prefix, name)) => {
            let found = dns_subdomain(prefix);
            problems.extend(found.iter().map(|text| format!("prefix part {text}")));
            name
        }
        None => key,
    };
    problems.extend(failed_checks([
        (name.is_empty(), &|| {
            "name part must be non-empty".to_string()
        }),
        (name.len() > 63, &|| {
            "name part must be no more than 63 bytes".to_string()
        }),
        (!is_qualified(name), &|| format!("name part {}", rule())),
    ]));
    problems
}

/// A label's value.
pub fn label_value(value: &str) -> Problems {
    failed_checks([
        (value.len() > 63, &|| {
            "must be no more than 63 bytes".to_string()
        }),
        (!value.is_empty() && !is_qualified(value), &|| {
            pattern(
                "a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character",
                &["MyValue", "my_value", "12345"],
                &format!("({QUALIFIED})?"),
            )
        }),
    ])
}

/// An RFC 1123 label.
pub fn dns_label(name: &str) -> Problems {
    let dots = is_subdomain(name);
    failed_checks([
        (name.len() > 63, &|| max_length_error(63)),
        (!is_label(name) && dots, &|| {
            "must not contain dots".to_string()
        }),
        (!dots, &|| {
            pattern(
                "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and must start and end with an alphanumeric character",
                &["my-name", "123-abc"],
                LABEL,
            )
        }),
    ])
}

/// An RFC 1123 subdomain.
pub fn dns_subdomain(name: &str) -> Problems {
    failed_checks([
        (name.len() > 253, &|| max_length_error(253)),
        (!is_subdomain(name), &|| {
            pattern(
                "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric character",
                &["example.com"],
                &format!("{LABEL}(\\.{LABEL})*"),
            )
        }),
    ])
}

/// A subdomain of a DNS search list, which may have underscores.
pub fn search_domain(name: &str) -> Problems {
    let part = |part: &str| {
        let end = part.trim_start_matches('_');
        end.ends_with(|c: char| c.is_ascii_alphanumeric())
            && !end.starts_with('-')
            && has_only_lowercase_digits_or(end, "-_")
    };
    failed_checks([
        (name.len() > 253, &|| max_length_error(253)),
        (!name.split('.').all(part), &|| {
            const PART: &str = "_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?";
            pattern(
                "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '_', '-' or '.', and must start and end with an alphanumeric character",
                &["example.com"],
                &format!("{PART}(\\.{PART})*"),
            )
        }),
    ])
}

/// A DNS-1035 label (a Service's name).
pub fn dns_1035_label(name: &str) -> Problems {
    let good = is_label(name) && name.starts_with(|c: char| c.is_ascii_lowercase());
    failed_checks([
        (name.len() > 63, &|| max_length_error(63)),
        (!good, &|| {
            pattern(
                "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an alphabetic character, and end with an alphanumeric character",
                &["my-name", "abc-123"],
                "[a-z]([-a-z0-9]*[a-z0-9])?",
            )
        }),
    ])
}

/// A path segment (the names of RBAC objects).
pub fn path_segment(name: &str) -> Problems {
    if matches!(name, "." | "..") {
        return vec![format!("may not be '{name}'")];
    }
    failed_checks([
        (name.contains('/'), &|| "may not contain '/'".to_string()),
        (name.contains('%'), &|| "may not contain '%'".to_string()),
    ])
}

/// A key of a ConfigMap or Secret.
pub fn config_key(key: &str) -> Problems {
    let good = !key.is_empty() && has_only_lowercase_digits_or(&key.to_ascii_lowercase(), "-_.");
    failed_checks([
        (key.len() > 253, &|| max_length_error(253)),
        (!good, &|| {
            pattern(
                "a valid config key must consist of alphanumeric characters, '-', '_' or '.'",
                &["key.name", "KEY_NAME", "key-name"],
                "[-._a-zA-Z0-9]+",
            )
        }),
        (matches!(key, "." | ".."), &|| {
            format!("must not be '{key}'")
        }),
        (key.starts_with("..") && key != "..", &|| {
            "must not start with '..'".to_string()
        }),
    ])
}

/// The name of an environment variable.
pub fn variable_name(name: &str) -> Problems {
    let good = |c: char| matches!(c, ' '..='~') && c != '=';
    failed_checks([
        (name.is_empty(), &|| {
            "environment variable name must be non-empty".to_string()
        }),
        (!name.chars().all(good), &|| {
            "a valid environment variable name must consist only of printable ASCII characters other than '='".to_string()
        }),
    ])
}

/// The name of an HTTP header.
pub fn header_name(name: &str) -> Problems {
    let good = !name.is_empty() && has_only_lowercase_digits_or(&name.to_ascii_lowercase(), "-");
    failed_checks([(!good, &|| {
        pattern(
            "a valid HTTP header must consist of alphanumeric characters or '-'",
            &["X-Header-Name"],
            "[-A-Za-z0-9]+",
        )
    })])
}

/// A path without the step `..`.
pub fn no_backsteps(path: &str) -> Problems {
    failed_checks([(path.split('/').any(|step| step == ".."), &|| {
        "must not contain '..'".to_string()
    })])
}

/// A relative path without `..`.
pub fn descending_path(path: &str) -> Problems {
    let mut problems = failed_checks([(path.starts_with('/'), &|| {
        "must be a relative path".to_string()
    })]);
    problems.extend(no_backsteps(path));
    problems
}

/// A relative path in a volume, where names that begin with `..` are the kubelet's.
pub fn volume_path(path: &str) -> Problems {
    let mut problems = descending_path(path);
    if path.starts_with("..") && !path.starts_with("../") {
        problems.push("must not start with '..'".to_string());
    }
    problems
}

/// The reason of a condition.
pub fn condition_reason(reason: &str) -> Problems {
    const RULE: &str = "a condition reason must start with alphabetic character, optionally followed by a string of alphanumeric characters or '_,:', and must end with an alphanumeric character or '_'";
    const EXAMPLES: &[&str] = &[
        "my_name",
        "MY_NAME",
        "MyName",
        "ReasonA,ReasonB",
        "ReasonA:ReasonB",
    ];
    let good = reason.starts_with(|c: char| c.is_ascii_alphabetic())
        && !reason.ends_with([',', ':'])
        && has_only_lowercase_digits_or(&reason.to_ascii_lowercase(), "_,:");
    failed_checks([(!good, &|| {
        pattern(RULE, EXAMPLES, "[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?")
    })])
}
