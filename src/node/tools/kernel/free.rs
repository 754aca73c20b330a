//! The `free` program. It shows the host's memory, and the node's swap.

use std::{fs, time::Duration};

use posix::getopt::Parser;
use posix::{Outcome, strerror};

use super::{missing_value, swap, unknown_option};

const USAGE: &str = include_str!("free-help.txt").trim_ascii_end();

struct Format {
    /// The unit is `base` to this power. `None` chooses one for each number.
    power: Option<i32>,
    base: f64,
    total: bool,
    wide: bool,
}

impl Format {
    fn size(&self, kib: u64) -> String {
        let scaled = |power| kib as f64 * 1024.0 / self.base.powi(power);
        if let Some(power) = self.power {
            return scaled(power).floor().to_string();
        }
        let suffix = if self.base == 1024.0 { "i" } else { "" };
        let mut texts = vec![format!("{}B", kib * 1024)];
        for (power, unit) in (1..).zip(["K", "M", "G", "T", "P"]) {
            texts.push(format!("{:.1}{unit}{suffix}", scaled(power)));
            texts.push(format!("{}{unit}{suffix}", scaled(power).floor()));
        }
        let fits = |text: &String| text.trim_end_matches('i').len() <= 4;
        texts.into_iter().find(fits).unwrap_or_default()
    }

    fn table(&self, meminfo: &str, swap_kib: u64) -> String {
        let field = |name: &str| {
            let value = |line: &str| {
                let rest = line.strip_prefix(name)?.strip_prefix(':')?;
                rest.split_whitespace().next()?.parse::<u64>().ok()
            };
            meminfo.lines().find_map(value).unwrap_or(0)
        };
        let (total, free, available) = (field("MemTotal"), field("MemFree"), field("MemAvailable"));
        let (buffers, cache) = (field("Buffers"), field("Cached") + field("SReclaimable"));
        let used = total.saturating_sub(available);
        let mut columns = vec![("total", total), ("used", used), ("free", free)];
        columns.push(("shared", field("Shmem")));
        match self.wide {
            true => columns.extend([("buffers", buffers), ("cache", cache)]),
            false => columns.push(("buff/cache", buffers + cache)),
        }
        columns.push(("available", available));
        let (titles, memory): (Vec<_>, Vec<_>) = columns.into_iter().unzip();
        let mut rows = vec![("Mem:", memory), ("Swap:", vec![swap_kib, 0, swap_kib])];
        if self.total {
            rows.push(("Total:", vec![total + swap_kib, used, free + swap_kib]));
        }
        let mut text = " ".repeat(8);
        text.extend(titles.iter().map(|title| format!("{title:>12}")));
        for (name, sizes) in rows {
            text += &format!("\n{name:<8}");
            text.extend(sizes.iter().map(|kib| format!("{:>12}", self.size(*kib))));
        }
        text
    }
}

/// The `free` program.
pub fn run(args: &[String]) -> Outcome {
    let mut format = Format {
        power: Some(1),
        base: 1024.0,
        total: false,
        wide: false,
    };
    let (mut parser, mut interval, mut count) = (Parser::new(args), None, None);
    while let Some(option) = parser.next_option() {
        let mut number = || {
            let text = parser.value().ok_or(missing_value("free", &option))?;
            let number = text.parse().ok().filter(|n: &f64| *n > 0.0 && *n < 1e9);
            number.ok_or(format!("free: failed to parse argument: '{text}'"))
        };
        match option.as_str() {
            "-b" | "--bytes" => format.power = Some(0),
            "-k" | "--kibi" => format.power = Some(1),
            "-m" | "--mebi" => format.power = Some(2),
            "-g" | "--gibi" => format.power = Some(3),
            "--kilo" => (format.power, format.base) = (Some(1), 1000.0),
            "--mega" => (format.power, format.base) = (Some(2), 1000.0),
            "--giga" => (format.power, format.base) = (Some(3), 1000.0),
            "-h" | "--human" => format.power = None,
            "--si" => format.base = 1000.0,
            "-t" | "--total" => format.total = true,
            "-w" | "--wide" => format.wide = true,
            "-s" | "--seconds" => interval = Some(Duration::from_secs_f64(number()?)),
            "-c" | "--count" => count = Some(number()? as u64),
            "--help" => {
                println!("{USAGE}");
                return Ok(0);
            }
            _ => return Err(format!("{}\n{USAGE}", unknown_option("free", &option))),
        }
    }
    for round in 0..count.unwrap_or(if interval.is_some() { u64::MAX } else { 1 }) {
        if round > 0 {
            println!();
            std::thread::sleep(interval.unwrap_or(Duration::from_secs(1)));
        }
        let meminfo = fs::read_to_string("/proc/meminfo")
            .map_err(|error| format!("free: /proc/meminfo: {}", strerror(&error)))?;
        println!("{}", format.table(&meminfo, swap::total_kib()));
    }
    Ok(0)
}
