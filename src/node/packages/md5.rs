//! MD5 (RFC 1321), by which dpkg recognises a changed file.

/// In hexadecimal, as `md5sum` prints it.
pub(crate) fn md5(bytes: &[u8]) -> String {
    format!("{:x}", md5::compute(bytes))
}
