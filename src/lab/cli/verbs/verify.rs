//! `verify`: tests that a lab grades correctly.

use engine::{
    authoring::proof::{
        self, CaseResult, Coverage, LEFT_OUT, Optional, ProofEvent, ProofRequest, Proofs,
    },
    state::session::seed_or_random,
};

use crate::{
    args::{Format, Verify},
    error::{Error, status},
    find, render,
};

pub(crate) fn run(args: &Verify) -> Result<u8, Error> {
    let request = request(args)?;
    let on_event = |event: ProofEvent<'_>| match event {
        ProofEvent::Planned { cases, jobs } => {
            eprintln!("{cases} cases, seed {}, {jobs} in parallel", request.seed);
        }
        ProofEvent::Finished(proof) => show(proof, args.format),
        ProofEvent::RepeatDiffers(proof) => {
            eprintln!("FAIL  {}  {}: {}", proof.lab, proof.scenario, proof.reason);
        }
    };
    let Proofs { results, optional } = proof::run(&request, &on_event)?;
    let failed = results.iter().filter(|proof| !proof.passed).count();
    if args.format == Format::Json {
        print!("{}", render::json(&results)?);
    } else {
        println!("{} passed, {failed} failed", results.len() - failed);
        print_incomplete(&results, &optional);
        if args.mutate {
            let mutants = results.iter().flat_map(|proof| &proof.mutants);
            let right = mutants
                .clone()
                .filter(|mutant| !mutant.is_misjudged())
                .count();
            println!("{right} of {} changes are judged rightly", mutants.count());
        }
    }
    Ok(match failed {
        0 => status::DONE,
        _ => status::NOT_SOLVED,
    })
}

fn request(args: &Verify) -> Result<ProofRequest, Error> {
    let mut request = ProofRequest {
        coverage: match (args.quick, args.incomplete) {
            _ if args.mutate => Coverage::Mutations,
            (true, _) => Coverage::Quick,
            (_, true) => Coverage::WithIncomplete,
            _ => Coverage::All,
        },
        only: args.only.clone().unwrap_or_default(),
        repeat: args.repeat,
        seed: seed_or_random(args.seed)?,
        jobs: args.jobs,
        overrides: args.binaries.overrides(),
        ..ProofRequest::default()
    };
    for wanted in &args.labs {
        match find::packs(wanted) {
            packs if packs.is_empty() => request.labs.extend(find::labs(wanted)?),
            // An exam has no checks of its own.
            _ if args.mutate => {
                let message = format!("`{wanted}` is an exam; --mutate works on labs");
                return Err(Error::Usage(message));
            }
            packs => request.packs.extend(packs),
        }
    }
    Ok(request)
}

fn show(proof: &CaseResult, format: Format) {
    let verdict = if proof.passed { "ok  " } else { "FAIL" };
    let line = format!(
        "{verdict}  {}  {} ({} points, {:.1} s)",
        proof.lab, proof.scenario, proof.score, proof.seconds
    );
    if format == Format::Json {
        eprintln!("{line}");
    } else {
        println!("{line}");
    }
    if !proof.passed {
        let reason = proof.reason.replace('\n', "\n      ");
        eprintln!("      seed {}: {reason}", proof.seed);
        for line in proof.transcript.trim().lines() {
            eprintln!("      | {line}");
        }
    }
}

/// Prints how many incomplete solutions lost points, and lists the optional commands.
fn print_incomplete(proofs: &[CaseResult], optional: &[Optional]) {
    let tried: Vec<&CaseResult> = proofs
        .iter()
        .filter(|proof| proof.scenario.contains(LEFT_OUT))
        .collect();
    if tried.is_empty() && optional.is_empty() {
        return;
    }
    let noticed = tried.iter().filter(|proof| proof.passed).count();
    let list = match optional.len() {
        0 => "",
        _ => ":",
    };
    println!(
        "{noticed} of {} incomplete solutions lose points; {} skipped as optional{list}",
        tried.len(),
        optional.len()
    );
    for Optional { lab, scenario, why } in optional {
        println!("optional  {lab}  {scenario}  ({why})");
    }
}
