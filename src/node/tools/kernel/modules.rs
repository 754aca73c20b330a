//! The programs `modprobe`, `rmmod`, `lsmod` and `systemd-modules-load`.

use std::{fs, io, path::PathBuf};

use posix::getopt::Parser;
use posix::{Outcome, strerror};

use super::{
    PARENTS, PARENTS_AT_BOOT, configuration_files, is_root, lock, overwrite, settings,
    significant_lines, state, unknown_option,
};

pub(super) const BR_NETFILTER: &str = "br_netfilter";

/// Services need it, so it is always loaded and in use.
const NF_CONNTRACK: &str = "nf_conntrack";

/// A module's name, its size in pages, and the modules that it uses.
type Module = (&'static str, u32, &'static [&'static str]);

/// The modules that guides to Kubernetes and its networks load.
const MODULES: [Module; 22] = [
    (BR_NETFILTER, 8, &["bridge"]),
    ("bridge", 103, &["stp", "llc"]),
    ("dummy", 3, &[]),
    ("ip_set", 15, &[]),
    ("ip_tables", 8, &["x_tables"]),
    ("ip_vs", 54, &[NF_CONNTRACK]),
    ("ip_vs_lc", 3, &["ip_vs"]),
    ("ip_vs_rr", 3, &["ip_vs"]),
    ("ip_vs_sh", 3, &["ip_vs"]),
    ("ip_vs_wrr", 3, &["ip_vs"]),
    ("ipip", 5, &[]),
    ("iptable_filter", 3, &["ip_tables", "x_tables"]),
    ("iptable_nat", 3, &["ip_tables", "nf_nat"]),
    ("llc", 4, &[]),
    (NF_CONNTRACK, 48, &[]),
    ("nf_nat", 15, &[NF_CONNTRACK]),
    ("nf_tables", 92, &[]),
    ("overlay", 52, &[]),
    ("stp", 3, &["llc"]),
    ("veth", 11, &[]),
    ("vxlan", 38, &[]),
    ("x_tables", 16, &[]),
];

const MODPROBE_USAGE: &str = include_str!("modprobe-help.txt").trim_ascii_end();

fn find(name: &str) -> Option<&'static Module> {
    let name = name.replace('-', "_");
    MODULES.iter().find(|module| module.0 == name)
}

/// The loaded modules, the latest first.
struct Loaded(Vec<&'static Module>);

impl Loaded {
    fn initial() -> Self {
        Self(Vec::from_iter(find(NF_CONNTRACK)))
    }

    fn names(&self) -> Vec<String> {
        self.0.iter().map(|module| module.0.to_owned()).collect()
    }

    fn read() -> Self {
        let text = fs::read_to_string(state("modules")).unwrap_or_default();
        let names = text.lines().filter_map(|line| line.split(' ').next());
        Self(names.filter_map(find).collect())
    }

    /// Writes the list in the format of `/proc/modules`.
    fn save(&self) -> io::Result<()> {
        let line = |module: &&Module| {
            let (count, users) = self.users(module);
            let users = match users.is_empty() {
                true => "-".to_owned(),
                false => users.join(",") + ",",
            };
            let (name, bytes) = (module.0, module.1 * 4096);
            format!("{name} {bytes} {count} {users} Live 0x0000000000000000\n")
        };
        overwrite(
            &state("modules"),
            &String::from_iter(self.0.iter().map(line)),
        )
    }

    /// How often a module is used, and by which others.
    fn users(&self, module: &Module) -> (usize, Vec<&'static str>) {
        let users = self.0.iter().filter(|other| other.2.contains(&module.0));
        let users: Vec<_> = users.map(|other| other.0).collect();
        (users.len() + usize::from(module.0 == NF_CONNTRACK), users)
    }

    /// Adds a module after those that it uses.
    fn add(&mut self, module: &'static Module) {
        if !self.0.contains(&module) {
            let used = module.2.iter().filter_map(|name| find(name));
            used.for_each(|other| self.add(other));
            self.0.insert(0, module);
        }
    }

    /// Removes a module, and those that only it used.
    fn remove_with_unused(&mut self, module: &Module) {
        self.0.retain(|other| *other != module);
        for other in module.2.iter().filter_map(|name| find(name)) {
            if self.users(other).0 == 0 {
                self.remove_with_unused(other);
            }
        }
    }

    /// Makes this the node's list.
    fn commit(&self) -> io::Result<()> {
        if !is_root() {
            return Err(io::Error::from_raw_os_error(libc::EPERM));
        }
        let is_wanted = self.0.iter().any(|module| module.0 == BR_NETFILTER);
        match (is_loaded(BR_NETFILTER), is_wanted) {
            (false, true) => settings::add_bridge_settings()?,
            (true, false) => settings::remove_bridge_settings()?,
            _ => {}
        }
        self.save()
    }
}

pub(super) fn is_loaded(name: &str) -> bool {
    Loaded::read().0.iter().any(|module| module.0 == name)
}

pub(super) fn reset() -> io::Result<()> {
    Loaded::initial().save()
}

fn configured_lines(files: &[PathBuf]) -> Vec<String> {
    let texts = files
        .iter()
        .filter_map(|file| fs::read_to_string(file).ok());
    let text = texts.collect::<Vec<_>>().join("\n");
    let lines = significant_lines(&text);
    lines.map(|(_, line)| line.to_owned()).collect()
}

/// Adds the modules that the configuration files list. Returns the problems.
fn add_configured(parents: &[&str], loaded: &mut Loaded) -> Vec<String> {
    let mut files = configuration_files(parents, "modules-load.d");
    files.push("/etc/modules".into());
    let rules = configured_lines(&configuration_files(parents, "modprobe.d"));
    let denied = rules
        .iter()
        .filter_map(|rule| rule.strip_prefix("blacklist"));
    let denied: Vec<_> = denied.filter_map(|name| find(name.trim())).collect();
    let mut problems = Vec::new();
    for name in configured_lines(&files) {
        match find(&name) {
            Some(module) if denied.contains(&module) => {
                problems.push(format!("Module '{name}' is deny-listed"));
            }
            Some(module) => loaded.add(module),
            None => problems.push(format!("Failed to find module '{name}'")),
        }
    }
    problems
}

pub(super) fn loaded_names() -> Vec<String> {
    Loaded::read().names()
}

/// The modules that the next boot loads.
pub(super) fn names_at_boot() -> Vec<String> {
    let mut loaded = Loaded::initial();
    add_configured(PARENTS_AT_BOOT, &mut loaded);
    loaded.names()
}

/// Loads the modules that the configuration files list, as at boot. Returns the problems.
pub(super) fn load_configured() -> Vec<String> {
    let _lock = lock();
    let mut loaded = Loaded::read();
    let mut problems = add_configured(PARENTS, &mut loaded);
    if let Err(error) = loaded.commit() {
        problems.push(format!("Failed to insert modules: {}", strerror(&error)));
    }
    problems
}

#[derive(Default)]
struct Modprobe {
    all: bool,
    remove: bool,
    first_time: bool,
    dry_run: bool,
    quiet: bool,
    verbose: bool,
}

/// The `modprobe` program.
pub fn run_modprobe(args: &[String]) -> Outcome {
    let (mut parser, mut options) = (Parser::new(args), Modprobe::default());
    while let Some(option) = parser.next_option() {
        match option.as_str() {
            "-a" | "--all" => options.all = true,
            "-r" | "--remove" => options.remove = true,
            "--first-time" => options.first_time = true,
            "-n" | "--dry-run" | "--show" => options.dry_run = true,
            "-q" | "--quiet" => options.quiet = true,
            "-v" | "--verbose" => options.verbose = true,
            "-h" | "--help" => {
                println!("{MODPROBE_USAGE}");
                return Ok(0);
            }
            _ => return Err(unknown_option("modprobe", &option)),
        }
    }
    let mut names = parser.operands;
    if names.is_empty() {
        return Err("modprobe: ERROR: missing parameters. See -h.".into());
    }
    if !options.all && !options.remove {
        // The other words are the module's parameters.
        names.truncate(1);
    }
    let _lock = lock();
    let mut status = 0;
    for name in &names {
        let outcome = match options.remove {
            true => options.unload(name),
            false => options.load(name),
        };
        if let Err(message) = outcome {
            if !options.quiet {
                eprintln!("modprobe: {message}");
            }
            status = 1;
        }
    }
    Ok(status)
}

impl Modprobe {
    fn load(&self, name: &str) -> Result<(), String> {
        let release = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
        let directory = format!("/lib/modules/{}", release.trim());
        let level = if self.all { "WARNING" } else { "FATAL" };
        let unknown = format!("{level}: Module {name} not found in directory {directory}");
        let module = find(name).ok_or(unknown)?;
        let failed = |reason: &str| format!("ERROR: could not insert '{}': {reason}", module.0);
        let mut loaded = Loaded::read();
        let count = loaded.0.len();
        loaded.add(module);
        let added = &loaded.0[..loaded.0.len() - count];
        if added.is_empty() && self.first_time {
            return Err(failed("Module already in kernel"));
        }
        for (name, ..) in added.iter().rev().filter(|_| self.verbose) {
            println!("insmod {directory}/kernel/{name}.ko ");
        }
        if added.is_empty() || self.dry_run {
            return Ok(());
        }
        loaded.commit().map_err(|error| failed(&strerror(&error)))
    }

    fn unload(&self, name: &str) -> Result<(), String> {
        let module = find(name).ok_or(format!("FATAL: Module {name} not found."))?;
        let mut loaded = Loaded::read();
        if !loaded.0.contains(&module) {
            return match self.first_time {
                true => Err(format!("FATAL: Module {name} is not in kernel.")),
                false => Ok(()),
            };
        }
        if loaded.users(module).0 > 0 {
            return Err(format!("FATAL: Module {name} is in use."));
        }
        let before = loaded.0.clone();
        loaded.remove_with_unused(module);
        let removed = before.iter().filter(|other| !loaded.0.contains(other));
        for (name, ..) in removed.filter(|_| self.verbose) {
            println!("rmmod {name}");
        }
        if self.dry_run {
            return Ok(());
        }
        let failed = |error| format!("ERROR: could not remove '{name}': {}", strerror(&error));
        loaded.commit().map_err(failed)
    }
}

/// The `rmmod` program.
pub fn run_rmmod(args: &[String]) -> Outcome {
    let mut parser = Parser::new(args);
    if let Some(option) = parser.next_option() {
        return Err(unknown_option("rmmod", &option));
    }
    if parser.operands.is_empty() {
        return Err("rmmod: ERROR: missing module name.".into());
    }
    let _lock = lock();
    let errors = parser.operands.iter().filter_map(|name| remove(name).err());
    let errors = errors.inspect(|error| eprintln!("rmmod: ERROR: {error}"));
    Ok(u8::from(errors.count() > 0))
}

fn remove(name: &str) -> Result<(), String> {
    let mut loaded = Loaded::read();
    let module = find(name).filter(|module| loaded.0.contains(module));
    let module = module.ok_or(format!("Module {name} is not currently loaded"))?;
    match loaded.users(module) {
        (0, _) => loaded.0.retain(|other| *other != module),
        (_, users) if users.is_empty() => return Err(format!("Module {name} is in use")),
        (_, users) => return Err(format!("Module {name} is in use by: {}", users.join(" "))),
    }
    let failed = |error| format!("could not remove module {name}: {}", strerror(&error));
    loaded.commit().map_err(failed)
}

/// The `lsmod` program.
pub fn run_lsmod(args: &[String]) -> Outcome {
    if !args.is_empty() {
        return Err("Usage: lsmod".into());
    }
    let loaded = Loaded::read();
    println!("Module                  Size  Used by");
    for module in &loaded.0 {
        let (count, users) = loaded.users(module);
        let (name, bytes) = (module.0, module.1 * 4096);
        let line = format!("{name:<19} {bytes:>8}  {count} {}", users.join(","));
        println!("{}", line.trim_end());
    }
    Ok(0)
}
