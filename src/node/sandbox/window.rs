//! Terminal sizes.

use std::os::fd::{AsFd, AsRawFd as _};

use nix::libc;
use nix::pty::Winsize;

nix::ioctl_read_bad!(get_window, libc::TIOCGWINSZ, Winsize);

/// The terminal's width; `None` if `of` isn't a terminal or reports no size.
pub fn columns(of: impl AsFd) -> Option<usize> {
    size(of).map(|(columns, _)| usize::from(columns))
}

/// The terminal's columns and rows; `None` if `of` isn't a terminal or reports no size.
pub fn window_size(of: impl AsFd) -> Option<(usize, usize)> {
    let (columns, rows) = size(of)?;
    (rows > 0).then_some((usize::from(columns), usize::from(rows)))
}

/// Like [`window_size`], but allows zero rows.
pub(crate) fn size(of: impl AsFd) -> Option<(u16, u16)> {
    let mut window = Winsize {
        ws_row: 0,
        ws_col: 0,
        ws_xpixel: 0,
        ws_ypixel: 0,
    };
    // SAFETY: the descriptor is open while `of` lives, and the kernel writes one `Winsize`.
    let told = unsafe { get_window(of.as_fd().as_raw_fd(), &raw mut window) };
    told.ok()?;
    (window.ws_col > 0).then_some((window.ws_col, window.ws_row))
}
