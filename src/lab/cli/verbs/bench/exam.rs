//! `bench --exam`: what an exam costs with all its hosts running.

use crate::{
    error::{Error, status},
    events, find,
};

const MEMORY_BUDGET_MIB: u64 = 1536;
const CPU_BUDGET_PERCENT: u32 = 20;

pub fn run(pack: &str) -> Result<u8, Error> {
    let file = find::pack(pack)?;
    let measure = |on_event: engine::OnEvent<'_>| engine::exam::bench::measure(&file, on_event);
    let usage = events::with_progress("running", measure)?;
    let row = |what: &str, used: &str, budget: &str| println!("{what:<36}  {used:>9}  {budget:>9}");
    row(
        &format!("AN EXAM WITH {} HOSTS", usage.hosts),
        "USED",
        "BUDGET",
    );
    let memory = format!("{} MiB", usage.memory_bytes >> 20);
    row("memory", &memory, &format!("{MEMORY_BUDGET_MIB} MiB"));
    let cpu = format!("{:.1} %", usage.cpu_percent);
    row(
        "idle CPU, of one core",
        &cpu,
        &format!("{CPU_BUDGET_PERCENT} %"),
    );
    Ok(status::DONE)
}
