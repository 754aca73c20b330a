//! `cargo bench --bench etcd -- --against PATH`: runs our etcd and another one in turn, and prints
//! the medians, their spread and their ratio as a Markdown table.

mod cluster;
mod grpc;
mod proto;
mod table;
mod work;

use std::process::ExitCode;
use std::time::Duration;

use cluster::Program;
use etcd_version::Minor;
use table::{LONG, SHORT, Target, Workload};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

const USAGE: &str = "usage: cargo bench --bench etcd -- --against PATH [OPTION]...
  --against PATH   an etcd binary with etcdctl and etcdutl next to it, or a kubedrill binary
  --program PATH   our binary (default: the one that Cargo built)
  --minor X.Y      the etcd release that a kubedrill binary follows (default 3.5)
  --only A,B       run only these workloads
  --all            also run the long workloads
  --rounds N       turns per program (default 5)
  --seconds S      how long each rate is measured (default 1)
  --scale F        multiplies the sizes of the large data sets (default 1)";

struct Options {
    ours: Program,
    theirs: Program,
    workloads: Vec<&'static Workload>,
    rounds: usize,
    seconds: f64,
    scale: f64,
}

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    // Cargo passes this to a benchmark, but not to a test.
    if !args.iter().any(|arg| arg == "--bench") {
        println!("nothing measured; `cargo bench --bench etcd` does");
        return ExitCode::SUCCESS;
    }
    let options = parse(&args).map_err(|error| format!("{error}\n{USAGE}").into());
    match options.and_then(|options| run(&options)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn parse(args: &[String]) -> Result<Options> {
    let mut options = Options {
        ours: Program::new(env!("CARGO_BIN_EXE_kubedrill")),
        theirs: Program::new(""),
        workloads: SHORT.iter().collect(),
        rounds: 5,
        seconds: 1.0,
        scale: 1.0,
    };
    let mut args = args.iter().filter(|arg| *arg != "--bench");
    while let Some(flag) = args.next() {
        let mut value = || args.next().ok_or(format!("{flag} needs a value"));
        let positive = |text: &str| match text.parse::<f64>() {
            Ok(number) if number > 0.0 && number <= 1e6 => Ok(number),
            _ => Err(format!(
                "{flag} needs a positive number up to a million, not {text:?}"
            )),
        };
        match flag.as_str() {
            "--against" => options.theirs.path = value()?.into(),
            "--program" => options.ours.path = value()?.into(),
            "--minor" => {
                let minor = Minor::from_version(value()?).ok_or("--minor needs 3.5, 3.6 or 3.7")?;
                (options.ours.minor, options.theirs.minor) = (minor, minor);
            }
            "--only" => options.workloads = value()?.split(',').map(find).collect::<Result<_>>()?,
            "--all" => options.workloads = SHORT.iter().chain(LONG).collect(),
            "--rounds" => options.rounds = positive(value()?)?.ceil() as usize,
            "--seconds" => options.seconds = positive(value()?)?,
            "--scale" => options.scale = positive(value()?)?,
            _ => return Err(format!("unknown option {flag}").into()),
        }
    }
    for (flag, program) in [("--against", &options.theirs), ("--program", &options.ours)] {
        if !program.path.is_file() {
            return Err(format!("{flag} must name an existing file").into());
        }
    }
    Ok(options)
}

fn find(name: &str) -> Result<&'static Workload> {
    let all = || SHORT.iter().chain(LONG);
    all().find(|workload| workload.0 == name).ok_or_else(|| {
        let names: Vec<_> = all().map(|workload| workload.0).collect();
        format!(
            "unknown workload {name:?}; choose from {}",
            names.join(", ")
        )
        .into()
    })
}

fn run(options: &Options) -> Result<()> {
    let Options {
        rounds,
        seconds,
        scale,
        ..
    } = *options;
    let shared = tempfile::tempdir()?;
    println!(
        "Median (minimum–maximum) of {rounds} rounds; rates over {seconds} s; scale {scale}.\n"
    );
    println!("| work | ours | theirs | ratio | target |\n|---|--:|--:|--:|---|");
    for (name, description, measure, rows) in &options.workloads {
        let mut samples = vec![[Vec::new(), Vec::new()]; rows.len()];
        for turn in 0..2 * rounds {
            let program = [&options.ours, &options.theirs][turn % 2];
            let figures = measure(&work::Run {
                program,
                reference: &options.theirs,
                shared: shared.path(),
                duration: Duration::from_secs_f64(seconds),
                scale,
            })
            .map_err(|error| format!("{name} with {}: {error}", program.path.display()))?;
            assert_eq!(figures.len(), rows.len(), "{name}");
            for (row, figure) in samples.iter_mut().zip(figures) {
                row[turn % 2].push(figure);
            }
        }
        println!("| **{description}** (`{name}`) | | | | |");
        for ((label, target), [ours, theirs]) in rows.iter().zip(&mut samples) {
            print_row(label, *target, ours, theirs);
        }
    }
    Ok(())
}

fn print_row(label: &str, target: Target, ours: &mut [f64], theirs: &mut [f64]) {
    let median = quantile(ours, 0.5);
    let ratio = median / quantile(theirs, 0.5);
    let (target, met) = match target {
        Target::AtLeast(bound) => (format!("≥ {bound}"), ratio >= bound),
        Target::AtMost(bound) => (format!("≤ {bound}"), ratio <= bound),
        Target::Limit(bound) => (format!("ours ≤ {bound}"), median <= bound),
        Target::Unset => (String::new(), true),
    };
    let verdict = if met { "" } else { " **missed**" };
    let (ours, theirs) = (summary(ours), summary(theirs));
    println!("| {label} | {ours} | {theirs} | {ratio:.2} | {target}{verdict} |");
}

fn summary(samples: &mut [f64]) -> String {
    let [median, min, max] = [0.5, 0.0, 1.0].map(|at| match quantile(samples, at) {
        value @ 1e5.. => format!("{:.0}k", value / 1e3),
        value @ 1e4.. => format!("{:.1}k", value / 1e3),
        value @ 100.0.. => format!("{value:.0}"),
        value @ 10.0.. => format!("{value:.1}"),
        value => format!("{value:.2}"),
    });
    match samples.len() {
        1 => median,
        _ => format!("{median} ({min}–{max})"),
    }
}

/// The sample at a fraction `at` of the sorted samples; NaN if there are none.
fn quantile(samples: &mut [f64], at: f64) -> f64 {
    let Some(last) = samples.len().checked_sub(1) else {
        return f64::NAN;
    };
    let index = (last as f64 * at).round() as usize;
    *samples.select_nth_unstable_by(index, f64::total_cmp).1
}
