//! Each student's own values, derived from the instructor's secret and the student's name.

use std::{fmt, str::FromStr};

use lab_format::Lab;
use ring::{digest, hmac};

use crate::run::request::COMMON_TEXT_SEED;

/// Crockford's base 32, which has no letters that look like digits.
const ALPHABET: &[u8; 32] = b"0123456789abcdefghjkmnpqrstvwxyz";
const CODE_CHARS: usize = 10;
const CODE_BITS: u32 = 40;
const CHECKSUM_BITS: u32 = 10;
/// Many programs read JSON numbers as doubles.
const SEED_BITS: u32 = 53;

/// The instructor's secret. It can't be printed or read back.
#[derive(Debug, Clone)]
pub struct Secret(hmac::Key);

impl Secret {
    /// A student who knows their code can search for a shorter secret.
    pub const RECOMMENDED_BYTES: usize = 16;

    /// Ignores whitespace around `text`, so that a file and a variable agree. `None` if it is empty.
    pub fn new(text: &[u8]) -> Option<Self> {
        let text = text.trim_ascii();
        (!text.is_empty()).then(|| Self(hmac::Key::new(hmac::HMAC_SHA256, text)))
    }

    /// The practice code of `student` for the lab or pack with the id `assignment`.
    pub fn code(&self, assignment: &str, student: &str) -> Code {
        Code(self.derive(&["code", assignment, student], CODE_BITS))
    }

    /// Codes are handed out, so this must stay the same in every release.
    fn derive(&self, parts: &[&str], bits: u32) -> u64 {
        let mut context = hmac::Context::with_key(&self.0);
        for part in parts {
            context.update(&(part.len() as u64).to_be_bytes());
            context.update(part.as_bytes());
        }
        leading_bits(context.sign().as_ref(), bits)
    }
}

fn leading_bits(hash: &[u8], bits: u32) -> u64 {
    let first = hash.first_chunk().copied().unwrap_or_default();
    u64::from_be_bytes(first) >> (u64::BITS - bits)
}

/// A practice code, such as `x9chv-qv8b7`. It fixes the variables in a lab's text and the labs drawn
/// from a pack's pools, and says nothing about the other variables. A checksum catches typing
/// mistakes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Code(u64);

impl Code {
    /// The seed of the text for a student with this code, or for a class without codes.
    pub fn text_seed(code: Option<Self>) -> u64 {
        code.map_or(COMMON_TEXT_SEED, |code| code.0)
    }

    fn with_checksum(self) -> u64 {
        let hash = digest::digest(&digest::SHA256, &self.0.to_be_bytes());
        self.0 << CHECKSUM_BITS | leading_bits(hash.as_ref(), CHECKSUM_BITS)
    }
}

impl fmt::Display for Code {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = self.with_checksum();
        let letter = |at: usize| char::from(ALPHABET[(number >> (5 * at) & 31) as usize]);
        let letters: String = (0..CODE_CHARS).rev().map(letter).collect();
        let (first, second) = letters.split_at(CODE_CHARS / 2);
        write!(to, "{first}-{second}")
    }
}

impl FromStr for Code {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let digit = |letter: u8| {
            let letter = match letter.to_ascii_lowercase() {
                b'o' => b'0',
                b'i' | b'l' => b'1',
                other => other,
            };
            ALPHABET.iter().position(|known| *known == letter)
        };
        let letters = text.bytes().filter(|letter| *letter != b'-');
        let digits: Option<Vec<usize>> = letters.map(digit).collect();
        let digits = digits
            .filter(|digits| digits.len() == CODE_CHARS)
            .ok_or("expected a practice code: ten letters and digits, from your instructor")?;
        let number = digits.iter().fold(0, |sum, digit| sum << 5 | *digit as u64);
        let code = Self(number >> CHECKSUM_BITS);
        match code.with_checksum() == number {
            true => Ok(code),
            false => Err("this is not a practice code; check it for a typing mistake"),
        }
    }
}

/// Where the values of a lab's variables come from.
#[derive(Debug, Clone, Default)]
pub struct Values {
    /// Changes the variables that the text doesn't use. `None` derives one from the lab.
    pub seed: Option<u64>,
    /// Without one, all students get the same values.
    pub secret: Option<Secret>,
}

impl Values {
    /// The seed for the student's text and pools.
    pub(super) fn text_seed(&self, assignment: &str, student: &str) -> u64 {
        let secret = self.secret.as_ref();
        Code::text_seed(secret.map(|secret| secret.code(assignment, student)))
    }

    /// The seed for the student's other variables in the lab `lab`.
    pub(super) fn hidden_seed(&self, assignment: &str, student: &str, lab: &Lab) -> u64 {
        let Some(secret) = &self.secret else {
            return self.shared_seed(lab);
        };
        let seed = self.seed.map(|seed| seed.to_string()).unwrap_or_default();
        secret.derive(&["seed", assignment, student, &lab.id, &seed], SEED_BITS)
    }

    /// By default it depends only on the lab, so that all shards and reruns draw the same values.
    pub(super) fn shared_seed(&self, lab: &Lab) -> u64 {
        let digits = lab.sha256.get(..15).unwrap_or_default();
        // Short enough to be typed again.
        let default = u64::from_str_radix(digits, 16).unwrap_or_default() % 1_000_000;
        self.seed.unwrap_or(default)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn code(secret: &str, assignment: &str, student: &str) -> Code {
        let secret = Secret::new(secret.as_bytes()).expect("a secret");
        secret.code(assignment, student)
    }

    #[test]
    fn a_code_depends_on_the_secret_the_assignment_and_the_student() {
        let ada = code("secret", "lab", "ada");
        assert_eq!(ada.to_string(), "x9chv-qv8b7");
        assert_eq!(ada, code("secret\r\n", "lab", "ada"));
        assert_ne!(ada, code("other", "lab", "ada"));
        assert_ne!(ada, code("secret", "lab", "bob"));
        assert_ne!(ada, code("secret", "la", "bada"));
        assert!(Secret::new(b" \n").is_none());
    }

    #[test]
    fn typing_mistakes_in_a_code_are_noticed() {
        let ada = code("secret", "lab", "ada");
        let text = ada.to_string();
        for same in [&text, &text.to_uppercase(), &text.replace('-', "")] {
            assert_eq!(same.parse(), Ok(ada));
        }
        for wrong in ["", "small", &text[1..], &format!("z{}", &text[1..])] {
            assert!(wrong.parse::<Code>().is_err(), "{wrong}");
        }
    }
}
