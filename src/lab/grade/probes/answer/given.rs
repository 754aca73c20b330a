//! Answers that the lab itself gives.

use schemars::JsonSchema;
use serde::Deserialize;

// A doc comment would become part of the probe's description.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub(crate) struct Given {
    /// The accepted spellings. Case, quotes and spacing don't matter, and a final `*` stands for the
    /// rest of the line.
    #[serde(default)]
    pub(super) one_of: Vec<String>,
    /// The answer must have exactly these words, separated by white space or commas.
    #[serde(default)]
    pub(super) words: Vec<String>,
    /// The `words` must be in this order.
    #[serde(default)]
    ordered: bool,
    /// Each of the `words` must have a line of its own.
    #[serde(default)]
    one_per_line: bool,
    /// What may stand before the answer or each of its `words`, such as `pod/`.
    #[serde(default)]
    optional_prefixes: Vec<String>,
}

fn normalize(text: &str) -> String {
    let text = text.to_lowercase().replace(['"', '\'', '`'], "");
    Vec::from_iter(text.split_whitespace()).join(" ")
}

impl Given {
    pub(super) fn accepts(&self, answer: &str) -> bool {
        let text = normalize(answer);
        if self.words.is_empty() {
            let is_one_line = !answer.trim().contains('\n');
            return is_one_line && self.one_of.iter().any(|one| self.is(&text, one));
        }
        let given = Vec::from_iter(
            text.split([' ', ',', ';'])
                .filter(|word| !["", "-"].contains(word)),
        );
        let lines = answer.lines().filter(|line| !line.trim().is_empty());
        if self.one_per_line && lines.count() < given.len() {
            return false;
        }
        if self.ordered {
            let mut pairs = given.iter().zip(&self.words);
            return given.len() == self.words.len() && pairs.all(|(word, one)| self.is(word, one));
        }
        given
            .iter()
            .all(|word| self.words.iter().any(|one| self.is(word, one)))
            && self
                .words
                .iter()
                .all(|one| given.iter().any(|word| self.is(word, one)))
    }

    fn is(&self, text: &str, wanted: &str) -> bool {
        let wanted = normalize(wanted);
        let prefixes = self.optional_prefixes.iter();
        let shorter = prefixes.filter_map(|prefix| text.strip_prefix(&prefix.to_lowercase()));
        shorter
            .chain([text])
            .any(|text| match wanted.strip_suffix('*') {
                Some(start) => text.starts_with(start),
                None => text == wanted,
            })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn spellings_sets_and_lists() {
        let flag = json!({"one_of": ["mode", "mode=*"], "optional_prefixes": ["-", "--"]});
        let set = json!({"words": ["a", "b"], "optional_prefixes": ["pod/"]});
        let list = json!({"words": ["a", "b"], "ordered": true, "one_per_line": true});
        for (keys, answer, right) in [
            (&flag, " `--Mode`\n", true),
            (&flag, "mode=a,b", true),
            (&flag, "mode=a\nother=b", false),
            (&flag, "modes", false),
            (&set, "pod/b\na, a", true),
            (&set, "a", false),
            (&set, "a b c", false),
            (&list, "- a\n- b\n", true),
            (&list, "b\na", false),
            (&list, "a b", false),
            (&list, "a\nb\nb", false),
        ] {
            assert_eq!(
                Given::deserialize(keys).unwrap().accepts(answer),
                right,
                "{answer}"
            );
        }
    }
}
