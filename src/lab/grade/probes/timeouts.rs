//! Compares the timeouts of etcd's members with the delays of their lines.

use super::process;
use crate::{
    probe::{ProbeContext, Result},
    verdict::Outcome,
};

const DEFAULT_HEARTBEAT_MS: u64 = 100;
const DEFAULT_ELECTION_MS: u64 = 1000;

pub(super) fn check(context: &ProbeContext<'_>, location: &str) -> Result<()> {
    let (mut timeouts, mut delay) = (Vec::new(), 0);
    for node in context.nodes() {
        let all = node.sandbox.node_processes(node.name);
        let all = all.map_err(|error| Outcome::sandbox_error(node.name, &error))?;
        if let Some(etcd) = process::newest(&all, "etcd") {
            let settings = process::settings(&node, etcd)?;
            let number = |name| settings.get(name)?.parse().ok();
            timeouts.push((
                number("--heartbeat-interval").unwrap_or(DEFAULT_HEARTBEAT_MS),
                number("--election-timeout").unwrap_or(DEFAULT_ELECTION_MS),
            ));
        }
        if let Some(line) = process::newest(&all, "peer-link") {
            let file = process::read(&node, line, line.argv.get(1).map_or("", String::as_str))?;
            let hold = |line: &str| line.strip_prefix("hold_ms=")?.trim().parse().ok();
            delay = file
                .lines()
                .rev()
                .find_map(hold)
                .unwrap_or(0_u64)
                .max(delay);
        }
    }
    let found = match timeouts.iter().find(|(_, election)| election / 2 < delay) {
        Some((_, ms)) => {
            format!("an election timeout of {ms} ms is less than twice the longest delay")
        }
        // On lines that suit the defaults, differences do no harm.
        None if delay > DEFAULT_ELECTION_MS / 2
            && timeouts.windows(2).any(|two| two[0] != two[1]) =>
        {
            "the members' heartbeat intervals or election timeouts differ".to_owned()
        }
        None => return Ok(()),
    };
    Err(Outcome::failed(
        location,
        found,
        "timeouts that suit the lines",
    ))
}
