//! The `df` program. The host's would show the host's disk as the node's: see [`sandbox::disk`].

use std::io::Write as _;
use std::path::Path;

use posix::Outcome;
use posix::getopt::Parser;
use sandbox::disk::{self, Amount, Mount, Space};

const HELP: &str = include_str!("df-help.txt");

const ALL_FIELDS: &str = "source,fstype,itotal,iused,iavail,ipcent,size,used,avail,pcent,target";

#[derive(Clone, Copy, PartialEq)]
enum Unit {
    /// Powers of this base.
    Readable(u64),
    /// A number of bytes, its name, and what follows each number.
    Blocks(u64, &'static str, &'static str),
}

struct Options {
    unit: Unit,
    shows_inodes: bool,
    shows_type: bool,
    is_portable: bool,
    output: Option<String>,
    only: Vec<String>,
    excluded: Vec<String>,
    files: Vec<String>,
}

/// `None` asks for the help.
fn parse(arguments: &[String]) -> Result<Option<Options>, String> {
    let mut options = Options {
        unit: Unit::Blocks(1 << 10, "1K", ""),
        shows_inodes: false,
        shows_type: false,
        is_portable: false,
        output: None,
        only: Vec::new(),
        excluded: Vec::new(),
        files: Vec::new(),
    };
    let mut parser = Parser::new(arguments);
    while let Some(option) = parser.next_option() {
        let missing = || format!("option '{option}' requires an argument");
        match option.as_str() {
            "--help" => return Ok(None),
            "-h" | "--human-readable" => options.unit = Unit::Readable(1024),
            "-H" | "--si" => options.unit = Unit::Readable(1000),
            "-k" => options.unit = Unit::Blocks(1 << 10, "1K", ""),
            "-m" => options.unit = Unit::Blocks(1 << 20, "1M", ""),
            "-B" | "--block-size" => {
                options.unit = block_size(parser.value().ok_or_else(missing)?)?
            }
            "-i" | "--inodes" => options.shows_inodes = true,
            "-T" | "--print-type" => options.shows_type = true,
            "-P" | "--portability" => options.is_portable = true,
            // All file systems are local.
            "-l" | "--local" => {}
            "-t" | "--type" => (options.only).push(parser.value().ok_or_else(missing)?.into()),
            "-x" | "--exclude-type" => {
                (options.excluded).push(parser.value().ok_or_else(missing)?.into());
            }
            "--output" => options.output = Some(parser.attached().unwrap_or(ALL_FIELDS).into()),
            _ => return Err(format!("option '{option}' is not supported")),
        }
    }
    options.files = parser.operands;
    Ok(Some(options))
}

fn block_size(text: &str) -> Result<Unit, String> {
    let sizes = [(1 << 10, "1K"), (1 << 20, "1M"), (1 << 30, "1G")];
    let unit = sizes.into_iter().find_map(|(bytes, name)| {
        let suffix = ["", &name[1..]][usize::from(text != name)];
        (text == name || text == suffix).then_some(Unit::Blocks(bytes, name, suffix))
    });
    unit.or((text == "1").then_some(Unit::Blocks(1, "1B", "")))
        .ok_or_else(|| format!("block size '{text}' is not supported"))
}

/// Rounds up, to one decimal below 10.
fn readable(number: u64, base: u64) -> String {
    let (number, base) = (u128::from(number), u128::from(base));
    let mut unit = 1;
    for suffix in ["", if base == 1000 { "k" } else { "K" }, "M", "G", "T", "P"] {
        let tenths = (number * 10).div_ceil(unit);
        if unit > 1 && tenths < 100 {
            return format!("{}.{}{suffix}", tenths / 10, tenths % 10);
        } else if number.div_ceil(unit) < base {
            return format!("{}{suffix}", number.div_ceil(unit));
        }
        unit *= base;
    }
    format!("{}E", number.div_ceil(unit))
}

fn percentage(amount: Amount) -> String {
    match u128::from(amount.total) {
        0 => "-".into(),
        total => format!(
            "{}%",
            (u128::from(amount.used) * 100).div_ceil(total).min(100)
        ),
    }
}

impl Options {
    fn fields(&self) -> Vec<&str> {
        if let Some(output) = &self.output {
            return output.split(',').collect();
        }
        let mut fields = vec!["source"];
        fields.extend(self.shows_type.then_some("fstype"));
        fields.extend(match self.shows_inodes {
            true => ["itotal", "iused", "iavail", "ipcent", "target"],
            false => ["size", "used", "avail", "pcent", "target"],
        });
        fields
    }

    /// A column's heading and least width.
    fn heading(&self, field: &str) -> Result<(String, usize), String> {
        let is_readable = matches!(self.unit, Unit::Readable(_));
        let is_portable = self.is_portable && !is_readable;
        let (text, width) = match (field, self.unit) {
            ("size", Unit::Blocks(bytes, ..)) if is_portable => {
                return Ok((format!("{bytes}-blocks"), 5));
            }
            ("size", Unit::Blocks(_, name, _)) => return Ok((format!("{name}-blocks"), 5)),
            ("size", _) => ("Size", 5),
            ("source", _) => ("Filesystem", 14),
            ("fstype", _) => ("Type", 4),
            ("used", _) => ("Used", 5),
            ("avail", _) if is_readable || self.output.is_some() => ("Avail", 5),
            ("avail", _) => ("Available", 5),
            ("pcent", _) if is_portable => ("Capacity", 4),
            ("pcent", _) => ("Use%", 4),
            ("itotal", _) => ("Inodes", 5),
            ("iused", _) => ("IUsed", 5),
            ("iavail", _) => ("IFree", 5),
            ("ipcent", _) => ("IUse%", 4),
            ("target", _) => ("Mounted on", 0),
            _ => return Err(format!("option --output: field '{field}' unknown")),
        };
        Ok((text.into(), width))
    }

    fn cell(&self, field: &str, (mount, space): &(Mount, Space)) -> String {
        let bytes = |number: u64| match self.unit {
            Unit::Readable(base) => readable(number, base),
            Unit::Blocks(bytes, _, suffix) => format!("{}{suffix}", number.div_ceil(bytes)),
        };
        let count = |number: u64| match self.unit {
            Unit::Readable(base) => readable(number, base),
            Unit::Blocks(..) => number.to_string(),
        };
        match field {
            "source" => mount.source.clone(),
            "fstype" => mount.kind.clone(),
            "size" => bytes(space.bytes.total),
            "used" => bytes(space.bytes.used),
            "avail" => bytes(space.bytes.available()),
            "pcent" => percentage(space.bytes),
            "itotal" => count(space.inodes.total),
            "iused" => count(space.inodes.used),
            "iavail" => count(space.inodes.available()),
            "ipcent" => percentage(space.inodes),
            _ => mount.target.display().to_string(),
        }
    }

    fn table(&self, rows: &[(Mount, Space)]) -> Result<String, String> {
        let mut lines = vec![String::new(); rows.len() + 1];
        for field in self.fields() {
            let (heading, least) = self.heading(field)?;
            let mut cells = vec![heading];
            cells.extend(rows.iter().map(|row| self.cell(field, row)));
            let width = cells.iter().map(String::len).fold(least, usize::max);
            for (line, cell) in lines.iter_mut().zip(cells) {
                *line += &match field {
                    "source" | "fstype" | "target" => format!("{cell:width$} "),
                    _ => format!("{cell:>width$} "),
                };
            }
        }
        Ok(Vec::from_iter(lines.iter().map(|line| line.trim_end())).join("\n") + "\n")
    }
}

/// The node's disk, and the file systems in memory. What is mounted from the host counts as the disk.
fn own_mounts() -> Vec<Mount> {
    let mut mounts = disk::mounts();
    let root = mounts.iter().rfind(|mount| mount.target == Path::new("/"));
    let root = root.cloned();
    mounts.retain(|mount| {
        let is_internal = ["/", "/usr"].map(Path::new).contains(&&*mount.target)
            || mount.target.iter().any(|name| name == "kubedrill");
        mount.kind == "tmpfs" && mount.target.is_dir() && !is_internal
    });
    mounts.splice(..0, root);
    mounts
}

fn show(options: &Options) -> Outcome {
    let (all, mut status) = (own_mounts(), 0);
    let mut chosen = if options.files.is_empty() {
        Vec::from_iter(&all)
    } else {
        Vec::new()
    };
    for file in &options.files {
        match std::fs::canonicalize(file) {
            Ok(path) => chosen.extend(all.iter().rfind(|mount| path.starts_with(&mount.target))),
            Err(error) => {
                eprintln!("df: {file}: {}", posix::strerror(&error));
                status = 1;
            }
        }
    }
    chosen.retain(|mount| options.only.is_empty() || options.only.contains(&mount.kind));
    chosen.retain(|mount| !options.excluded.contains(&mount.kind));
    let measure = |mount: &Mount| match mount.target.parent() {
        None => Some((mount.clone(), disk::measure(&mount.target))),
        Some(_) => Some((mount.clone(), disk::file_system(&mount.target).ok()?)),
    };
    let rows = Vec::from_iter(chosen.into_iter().filter_map(measure));
    if !rows.is_empty() {
        // The reader may be gone already.
        let _ = std::io::stdout().write_all(options.table(&rows)?.as_bytes());
    } else if status == 0 {
        return Err("no file systems processed".into());
    }
    Ok(status)
}

/// The `df` program.
pub fn run(arguments: &[String]) -> Outcome {
    let outcome = parse(arguments).and_then(|options| match options {
        Some(options) => show(&options),
        None => Ok(std::io::stdout()
            .write_all(HELP.as_bytes())
            .map_or(1, |()| 0)),
    });
    outcome.map_err(|why| format!("df: {why}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The tables are those of coreutils 9 for such a tmpfs.
    #[test]
    fn tables_have_the_layout_of_coreutils() {
        let mount = Mount {
            source: "tmpfs".into(),
            target: "/mnt".into(),
            kind: "tmpfs".into(),
        };
        let amount = |total, used| Amount { total, used };
        let space = Space {
            bytes: amount(256 << 20, 1500 << 10),
            inodes: amount(2000, 2),
        };
        for (arguments, expected) in [
            (
                "-k",
                "Filesystem     1K-blocks  Used Available Use% Mounted on\ntmpfs             262144  1500    260644   1% /mnt\n",
            ),
            (
                "-hT",
                "Filesystem     Type   Size  Used Avail Use% Mounted on\ntmpfs          tmpfs  256M  1.5M  255M   1% /mnt\n",
            ),
            (
                "-H",
                "Filesystem      Size  Used Avail Use% Mounted on\ntmpfs           269M  1.6M  267M   1% /mnt\n",
            ),
            (
                "-ih",
                "Filesystem     Inodes IUsed IFree IUse% Mounted on\ntmpfs            2.0K     2  2.0K    1% /mnt\n",
            ),
            (
                "-P",
                "Filesystem     1024-blocks  Used Available Capacity Mounted on\ntmpfs               262144  1500    260644       1% /mnt\n",
            ),
            (
                "-BM",
                "Filesystem     1M-blocks  Used Available Use% Mounted on\ntmpfs               256M    2M      255M   1% /mnt\n",
            ),
            ("-m --output=avail,pcent", "Avail Use%\n  255   1%\n"),
        ] {
            let words = Vec::from_iter(arguments.split(' ').map(String::from));
            let options = parse(&words).unwrap().unwrap();
            assert_eq!(options.table(&[(mount.clone(), space)]).unwrap(), expected);
        }
    }
}
