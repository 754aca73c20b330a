//! Seccomp filters that decide by the system call alone, not by its arguments.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::{Deserialize, Serialize};

use crate::error::{Context as _, Error, Result};
use crate::sys;

/// This architecture's `AUDIT_ARCH` value, and its column of numbers in `syscalls.txt`.
const ARCHITECTURE: Option<(u32, usize)> = if cfg!(target_arch = "x86_64") {
    Some((0xc000_003e, 0))
} else if cfg!(target_arch = "aarch64") {
    Some((0xc000_00b7, 1))
} else {
    None
};

static NUMBERS: LazyLock<BTreeMap<&str, u32>> = LazyLock::new(|| {
    let parse = |row: &'static str| {
        let mut columns = row.split(' ');
        Some((columns.next()?, columns.nth(ARCHITECTURE?.1)?.parse().ok()?))
    };
    include_str!("syscalls.txt")
        .lines()
        .filter_map(parse)
        .collect()
});

/// What happens to a system call.
#[derive(Debug, Clone, Copy)]
pub enum SeccompAction {
    /// It runs.
    Allow,
    /// It is skipped and returns this error number; 0 means success.
    Errno(u16),
    /// The thread gets SIGSYS.
    Trap,
    /// The process is killed.
    Kill,
}

impl SeccompAction {
    fn code(self) -> u32 {
        match self {
            Self::Allow => libc::SECCOMP_RET_ALLOW,
            Self::Errno(number) => libc::SECCOMP_RET_ERRNO | u32::from(number),
            Self::Trap => libc::SECCOMP_RET_TRAP,
            Self::Kill => libc::SECCOMP_RET_KILL_PROCESS,
        }
    }
}

/// A filter. Calls through another ABI, such as those of 32-bit programs, fail with ENOSYS.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seccomp {
    default: u32,
    rules: Vec<(u32, u32)>,
}

impl Seccomp {
    /// A filter without rules.
    pub fn new(default: SeccompAction) -> Self {
        Self {
            default: default.code(),
            rules: Vec::new(),
        }
    }

    /// Adds a rule; the first one for a call wins. Like runc, ignores unknown names.
    pub fn add(&mut self, name: &str, action: SeccompAction) {
        if let Some(number) = NUMBERS.get(name) {
            self.rules.push((*number, action.code()));
        }
    }

    pub(super) fn install(&self) -> Result<()> {
        const LOAD: u16 = 0x20;
        const IF_EQUAL: u16 = 0x15;
        const IF_AT_LEAST: u16 = 0x35;
        const RETURN: u16 = 0x06;
        const FIRST_X32_CALL: u32 = 0x4000_0000;
        let Some((architecture, _)) = ARCHITECTURE else {
            return Err(Error::Spec("seccomp needs x86-64 or AArch64".to_owned()));
        };
        // A condition skips `jf` instructions if it is false.
        let op = |code, k, jf| libc::sock_filter { code, jt: 0, jf, k };
        // `seccomp_data` has the call's number at offset 0, and the architecture at 4.
        let mut code = vec![
            op(LOAD, 4, 0),
            op(IF_EQUAL, architecture, 2),
            op(LOAD, 0, 0),
            op(IF_AT_LEAST, FIRST_X32_CALL, 1),
            op(RETURN, SeccompAction::Errno(libc::ENOSYS as u16).code(), 0),
        ];
        for &(number, action) in &self.rules {
            code.extend([op(IF_EQUAL, number, 1), op(RETURN, action, 0)]);
        }
        code.push(op(RETURN, self.default, 0));
        let program = libc::sock_fprog {
            len: code.len().try_into().unwrap_or(u16::MAX),
            filter: code.as_mut_ptr(),
        };
        let mode = libc::SECCOMP_SET_MODE_FILTER;
        // SAFETY: `program` points to at least `len` instructions, which outlive the call.
        sys::check(unsafe { libc::syscall(libc::SYS_seccomp, mode, 0, &raw const program) })
            .context("install the seccomp filter")
            .map(drop)
    }
}
