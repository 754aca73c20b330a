//! Reads passwords from `name:password` or a prompt.

use std::io::{self, Read};

use etcd_ctl::password;

/// Splits `name:password`; asks for the password if there is no colon.
pub(crate) fn split_or_prompt(user: &str, prompt: &str) -> io::Result<(String, String)> {
    match user.split_once(':') {
        Some((name, password)) => Ok((name.to_owned(), password.to_owned())),
        None => Ok((user.to_owned(), ask(prompt)?)),
    }
}

/// Prompts for a line with echo disabled.
pub(crate) fn ask(prompt: &str) -> io::Result<String> {
    let line = password::prompt_with(prompt, read_line)?;
    Ok(line.trim_end_matches('\r').to_owned())
}

/// Reads a byte at a time, so that what follows the line is left for the next reader.
fn read_line(input: &mut impl Read) -> io::Result<String> {
    let mut line = Vec::new();
    let mut byte = [0];
    while input.read(&mut byte)? == 1 {
        match byte[0] {
            b'\n' => return Ok(String::from_utf8_lossy(&line).into_owned()),
            byte => line.push(byte),
        }
    }
    // Go's reader wants the line feed.
    Err(io::Error::new(io::ErrorKind::UnexpectedEof, "EOF"))
}
