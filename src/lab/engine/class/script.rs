//! Turns a submitted file into the script that runs on the node.

use std::path::Path;

use base64::{Engine as _, engine::general_purpose::STANDARD};

/// The extensions of the files in a student's folder: a script's, then those of manifests.
pub(crate) const EXTENSIONS: [&str; 4] = ["sh", "yaml", "yml", "json"];

pub(crate) fn is_manifest(file: &Path) -> bool {
    let extension = file.extension().unwrap_or_default();
    let mut known = EXTENSIONS[1..].iter();
    known.any(|known| extension.eq_ignore_ascii_case(known))
}

/// The script for the submitted `file` with the contents `bytes`.
pub(crate) fn for_file(file: &Path, bytes: &[u8]) -> Vec<u8> {
    let text = without_byte_order_mark(bytes);
    if !is_manifest(file) {
        return text;
    }
    // Encoded, so that the shell interprets none of it.
    let (encoded, apply) = (STANDARD.encode(text), include_str!("apply.sh"));
    let name = "/tmp/submission.yaml";
    format!("file={name}\nbase64 -d >$file <<<'{encoded}'\n{apply}").into_bytes()
}

/// Editors on Windows start UTF-8 with a byte order mark, and PowerShell's `>` writes UTF-16.
fn without_byte_order_mark(bytes: &[u8]) -> Vec<u8> {
    let utf16 = |rest: &[u8], unit: fn([u8; 2]) -> u16| {
        let pairs = rest.chunks_exact(2);
        let units: Vec<u16> = pairs.map(|pair| unit([pair[0], pair[1]])).collect();
        String::from_utf16_lossy(&units).into_bytes()
    };
    match bytes {
        [0xef, 0xbb, 0xbf, rest @ ..] => rest.to_vec(),
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        _ => bytes.to_vec(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_become_utf8_without_a_byte_order_mark() {
        let all: [&[u8]; 4] = [
            b"ls",
            b"\xef\xbb\xbfls",
            b"\xff\xfel\0s\0",
            b"\xfe\xff\0l\0s",
        ];
        for bytes in all {
            assert_eq!(for_file(Path::new("a.sh"), bytes), b"ls");
        }
    }

    #[test]
    fn nothing_in_a_manifest_reaches_the_shell() {
        let script = for_file(Path::new("a.YAML"), b"'\nEOF\n$(reboot)\0");
        let script = String::from_utf8(script).expect("text");
        assert!(script.contains("kubectl apply") && !script.contains("reboot"));
    }
}
