//! `stress` for CPU and memory, with threads as its workers. Reference: stress 1.0.7.

use std::hint::{black_box, spin_loop};
use std::{thread, time::Duration};

use crate::getopt::Options;
use crate::process::{Outcome, parse_bytes};

pub(crate) fn run(args: &[String]) -> Outcome {
    let options = Options::parse(
        "stress",
        "c|cpu= m|vm= vm-bytes= vm-hang= vm-keep t|timeout= q|quiet v|verbose",
        args,
    )?;
    let pid = std::process::id();
    let fail = move |why: &str| format!("stress: FAIL: [{pid}] {why}");
    if let Some(operand) = options.operands.first() {
        return Err(fail(&format!("unrecognized option: {operand}")));
    }
    let (cpu, vm) = (options.number("c", 0)?, options.number("m", 0)?);
    if cpu == 0 && vm == 0 {
        println!(
            "Usage: stress [--cpu N] [--vm N [--vm-bytes B] [--vm-hang SECONDS]] [--timeout T]"
        );
        return Ok(0);
    }
    let size = parse_bytes(
        options
            .get("vm-bytes")
            .unwrap_or("256M")
            .trim_end_matches(['b', 'B']),
    );
    let size = size.ok_or_else(|| fail("invalid vm byte value"))? as usize;
    let seconds = |name| {
        options
            .get(name)
            .map(|text| parse_seconds(text).ok_or_else(|| fail(&format!("invalid time: {text}"))))
            .transpose()
    };
    let (hang, timeout) = (
        seconds("vm-hang")?.unwrap_or_default(),
        seconds("t")?.unwrap_or(Duration::MAX),
    );
    let info = |message: String| {
        if !options.has("q") {
            println!("stress: info: [{pid}] {message}");
        }
    };
    info(format!("dispatching hogs: {cpu} cpu, 0 io, {vm} vm, 0 hdd"));
    for (count, size, pause) in [(cpu, 0, Duration::ZERO), (vm, size, hang)] {
        for _ in 0..count {
            let mut memory = Vec::new();
            memory
                .try_reserve_exact(size)
                .map_err(|_| fail("hogvm malloc failed: Cannot allocate memory"))?;
            thread::Builder::new()
                .spawn(move || hog(memory, pause))
                .map_err(|error| fail(&format!("fork failed: {error}")))?;
        }
    }
    thread::sleep(timeout);
    info(format!(
        "successful run completed in {}s",
        timeout.as_secs()
    ));
    Ok(0)
}

/// Zero means no limit.
fn parse_seconds(text: &str) -> Option<Duration> {
    let nanos = go::parse_duration(text)
        .or_else(|_| go::parse_duration(&format!("{text}s")))
        .ok()?;
    Some(if nanos == 0 {
        Duration::MAX
    } else {
        Duration::from_nanos(nanos.try_into().ok()?)
    })
}

fn hog(mut memory: Vec<u8>, pause: Duration) {
    loop {
        memory.clear();
        for _ in 0..memory.capacity() / 4096 {
            memory.extend_from_slice(&[b'Z'; 4096]);
        }
        black_box(&memory);
        if pause.is_zero() {
            spin_loop()
        } else {
            thread::sleep(pause)
        }
    }
}
