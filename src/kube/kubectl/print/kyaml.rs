//! `-o kyaml`: YAML in flow style, with all strings quoted.
//!
//! Reference: `sigs.k8s.io/yaml/kyaml` as Kubernetes 1.37 uses it.

/// A JSON value that keeps the order of its fields.
enum Node<'a> {
    /// A string, number, boolean, `null`, `{}` or `[]`, in JSON.
    Scalar(&'a str),
    Object(Vec<(String, Node<'a>)>),
    List(Vec<(String, Node<'a>)>),
}

/// Converts the output of `-o json`, which has one value per line.
pub(crate) fn from_json(json: &str) -> String {
    let mut out = String::from("---\n");
    for (_, node) in members(&mut json.lines()) {
        render(&node, 0, &mut out);
    }
    out + "\n"
}

/// Reads values up to the next closing bracket. Those of a list have empty keys.
fn members<'a>(lines: &mut std::str::Lines<'a>) -> Vec<(String, Node<'a>)> {
    let mut found = Vec::new();
    while let Some(line) = lines.next() {
        let line = line.trim().trim_end_matches(',');
        let mut strings = serde_json::Deserializer::from_str(line).into_iter::<String>();
        let key = strings.next().and_then(Result::ok);
        let field =
            key.and_then(|key| Some((key, line[strings.byte_offset()..].strip_prefix(": ")?)));
        let (key, value) = field.unwrap_or((String::new(), line));
        let node = match value {
            "}" | "]" => break,
            "{" => Node::Object(members(lines)),
            "[" => Node::List(members(lines)),
            scalar => Node::Scalar(scalar),
        };
        found.push((key, node));
    }
    found
}

fn render(node: &Node<'_>, depth: usize, out: &mut String) {
    let indent = "  ".repeat(depth);
    let is_nested = |node: &Node<'_>| {
        matches!(
            node,
            Node::Object(_) | Node::List(_) | Node::Scalar("{}" | "[]")
        )
    };
    match node {
        Node::Scalar(json) => match serde_json::from_str::<String>(json) {
            Ok(text) => *out += &string(&text, &indent),
            Err(_) => *out += json,
        },
        Node::List(items) if items.iter().all(|(_, item)| is_nested(item)) => {
            for (index, (_, item)) in items.iter().enumerate() {
                *out += if index == 0 { "[" } else { ", " };
                render(item, depth, out);
            }
            out.push(']');
        }
        Node::List(items) | Node::Object(items) => {
            let has_keys = matches!(node, Node::Object(_));
            *out += if has_keys { "{\n" } else { "[\n" };
            for (key, item) in items {
                *out += &match (has_keys, is_plain(key)) {
                    (false, _) => format!("{indent}  "),
                    (true, true) => format!("{indent}  {key}: "),
                    (true, false) => format!("{indent}  {}: ", go::quote(key)),
                };
                render(item, depth + 1, out);
                *out += ",\n";
            }
            *out += &indent;
            out.push(if has_keys { '}' } else { ']' });
        }
    }
}

/// A quoted string, folded after each line break.
fn string(text: &str, indent: &str) -> String {
    if !text.contains('\n') {
        return format!("\"{}\"", escape(text));
    }
    let mut out = String::from("\"\\\n");
    for line in text.split_inclusive('\n') {
        let is_indented = line != "\n" && line.starts_with(char::is_whitespace);
        let start = if is_indented { '\\' } else { ' ' };
        out += &format!("{indent}  {start}{}\\\n", escape(line));
    }
    format!("{out}{indent}  \"")
}

fn escape(text: &str) -> String {
    let mut out = String::new();
    for c in text.chars() {
        let quoted = go::quote(&c.to_string());
        out += match c {
            '\t' => "\t",
            '\0' => "\\0",
            '\u{85}' => "\\N",
            '\u{a0}' => "\\_",
            '\u{2028}' => "\\L",
            '\u{2029}' => "\\P",
            _ if u32::from(c) == 27 => "\\e",
            _ => &quoted[1..quoted.len() - 1],
        };
    }
    out
}

/// Whether a key needs no quotes: it is a word that no YAML parser takes for another type.
fn is_plain(key: &str) -> bool {
    const RESERVED: [&str; 11] = [
        "null", "true", "false", "t", "f", "y", "n", "yes", "no", "on", "off",
    ];
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let digits = key.replace('_', "");
    key.starts_with(is_word)
        && key.ends_with(is_word)
        && key.chars().all(|c| is_word(c) || "-./".contains(c))
        && !RESERVED.contains(&key.to_lowercase().as_str())
        && go::strconv::parse_i64(digits.as_bytes(), 0).is_err()
        && digits.parse::<f64>().is_err()
        && key.parse::<jiff::civil::Date>().is_err()
}
