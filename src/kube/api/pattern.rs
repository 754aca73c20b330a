//! Regular expressions from untrusted input.

use regex_lite::{Regex, RegexBuilder};

const MAX_PATTERN_BYTES: usize = 256 << 10;
const MAX_PROGRAM_BYTES: usize = 10 << 20;
/// A search needs about the size of the compiled program once for each group.
const MAX_SEARCH_BYTES: usize = 64 << 20;

/// Compiles a pattern.
///
/// # Errors
/// It is invalid, or it or a search with it would need too much memory.
pub fn compile(pattern: &str) -> Result<Regex, String> {
    if pattern.len() > MAX_PATTERN_BYTES {
        return Err("expression too large".into());
    }
    // Escaped parentheses make this too high, which is safe.
    let groups = 1 + pattern.matches('(').count() - pattern.matches("(?:").count();
    RegexBuilder::new(pattern)
        .size_limit(MAX_PROGRAM_BYTES.min(MAX_SEARCH_BYTES / groups))
        .build()
        .map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_patterns_that_need_too_much_memory_are_refused() {
        for (part, count, is_accepted) in [
            ("(a{1,63})", 50, true),
            ("(?:a)", 20_000, true),
            ("(a)", 20_000, false),
            ("(a{1000})", 200, false),
            ("(?:)", 100_000, false),
        ] {
            let compiled = compile(&part.repeat(count));
            assert_eq!(compiled.is_ok(), is_accepted, "{count} times {part}");
        }
    }
}
