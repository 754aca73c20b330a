//! Removes from a node's output the escape sequences that reach beyond the screen.
//!
//! Colours, cursor movement and modes pass, so editors and pagers work. Control strings (OSC, DCS
//! and the like) don't: they set the clipboard and the title, transfer files, or make the terminal
//! type text of the sender's choice. Neither do window and printer operations, or bytes that
//! aren't UTF-8. See ECMA-48, 5.4
//! and 5.6, and "XTerm Control Sequences".

const ENQ: u8 = 0x05;
const BEL: u8 = 0x07;
const ESC: u8 = 0x1b;
/// No real control sequence is longer.
const MAX_SEQUENCE_BYTES: usize = 256;

#[derive(Debug, Default)]
enum State {
    #[default]
    Text,
    /// The bytes so far of a character in UTF-8.
    Character(Vec<u8>),
    AfterEscape,
    /// The parameters so far of a sequence that began with `ESC [`.
    Sequence(Vec<u8>),
    ControlString,
}

/// A filter for one stream. Sequences may be split across calls; only complete ones are passed on.
#[derive(Debug, Default)]
pub struct TerminalFilter(State);

impl TerminalFilter {
    /// The part of `input` that is safe to write to the user's terminal.
    pub fn apply(&mut self, input: &[u8]) -> Vec<u8> {
        let mut output = Vec::with_capacity(input.len());
        for byte in input {
            self.0 = step(std::mem::take(&mut self.0), *byte, &mut output);
        }
        output
    }
}

fn step(state: State, byte: u8, output: &mut Vec<u8>) -> State {
    match (state, byte) {
        (State::Character(mut bytes), 0x80..=0xbf) => {
            bytes.push(byte);
            match std::str::from_utf8(&bytes) {
                Ok(text) if !text.contains(char::is_control) => output.extend(bytes),
                Err(error) if error.error_len().is_none() => return State::Character(bytes),
                _ => {}
            }
        }
        // `ESC %` leaves UTF-8, after which single bytes are control characters.
        (State::AfterEscape, b'\\' | b'%') | (_, ENQ) => {}
        (_, ESC) => return State::AfterEscape,
        // `ESC k` sets a window's name in screen and tmux.
        (State::AfterEscape, b']' | b'P' | b'X' | b'^' | b'_' | b'k') => {
            return State::ControlString;
        }
        (State::AfterEscape, b'[') => return State::Sequence(Vec::new()),
        (State::AfterEscape, 0x20..=0x7e) => output.extend([ESC, byte]),
        (State::Sequence(mut parameters), 0x20..=0x3f) if parameters.len() < MAX_SEQUENCE_BYTES => {
            parameters.push(byte);
            return State::Sequence(parameters);
        }
        (State::Sequence(_), b't' | b'i') | (State::ControlString, BEL) => {}
        (State::Sequence(parameters), 0x40..=0x7e) => {
            output.extend([&[ESC, b'['], parameters.as_slice(), &[byte]].concat());
        }
        // A line break ends it too, so that printing a binary file doesn't hide all that follows.
        (State::ControlString, _) if byte != b'\n' => return State::ControlString,
        (_, 0xc2..=0xf4) => return State::Character(vec![byte]),
        (_, 0x80..) => {}
        _ => output.push(byte),
    }
    State::Text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_display_sequences_pass_the_filter() {
        assert_eq!(
            TerminalFilter::default().apply(b"a\x9d52\xe2\x9db"),
            b"a52b"
        );
        let harmless = "\x1b[1;32mok\x1b[0m\x1b[?1049h\x1b[2J\x1b(B\x1b7 £é→\r\n\x07";
        for (input, output) in [
            (harmless, harmless),
            ("a\x1b]52;c;aGk=\x07b", "ab"),
            ("a\x1b]0;title\x1b\\b", "ab"),
            ("a\x1bP$qm\x1b\\b\x1b_Gx\x1b\\c\x1bkname\x1b\\d", "abcd"),
            ("a\x1b[21tb\x1b[5ic\x05", "abc"),
            ("a\u{9d}52;c;aGk=\u{9c}\u{9b}21t", "a52;c;aGk=21t"),
            // Terminals continue a sequence after a control character.
            ("\x1b\0]52;\x1b[21\rt\x1b\x1b]52;", "\0]52;\rt"),
            ("\x1b%@", "@"),
            ("\x1b]never ends\nnext line", "\nnext line"),
        ] {
            for size in [1, 3, input.len()] {
                let mut filter = TerminalFilter::default();
                let chunks = input.as_bytes().chunks(size);
                let found: Vec<u8> = chunks.flat_map(|chunk| filter.apply(chunk)).collect();
                assert_eq!(String::from_utf8_lossy(&found), output, "{input:?}");
            }
        }
    }
}
