//! `bench --desk`: a terminal in the desk.

use std::path::Path;

use crate::error::{Error, status};

const OUTPUT_MB: u64 = 50;

pub fn run(dir: &Path) -> Result<u8, Error> {
    let mut figures = desk::bench::measure(dir, OUTPUT_MB * 1_000_000)?;
    super::header();
    super::row("a keystroke's echo (budget 20 ms)", &mut figures.echoes);
    super::row(&format!("{OUTPUT_MB} MB of output"), &mut [figures.output]);
    let (before_kib, peak_kib) = figures.memory_kib;
    println!(
        "\nThe server's memory: {:.1} MiB before that output, at most {:.1} MiB during it",
        before_kib as f64 / 1024.0,
        peak_kib as f64 / 1024.0
    );
    Ok(status::DONE)
}
