//! The arguments of `grade --print-job`.

use clap::{Args as Group, value_parser};

/// The most indexes that Kubernetes retries separately.
const MAX_SHARDS: i64 = 100_000;

/// A Pod's host name is the Job's name, a hyphen and the index, in 63 characters.
pub(crate) const MAX_JOB_NAME_CHARS: usize = 57;

#[derive(Debug, Group)]
#[command(next_help_heading = "Grading on a Kubernetes cluster")]
pub(crate) struct Job {
    /// Don't grade, but print a Job that does. Paths must be relative: the Job finds them on the
    /// volume of --submissions-claim, and --results on that of --results-claim
    #[arg(long, requires = "image")]
    pub print_job: bool,
    /// An image built from kubedrill's Containerfile; none is published
    #[arg(long, requires = "print_job", value_parser = image)]
    pub image: Option<String>,
    /// Number of shards, each graded by one Pod
    #[arg(long, value_name = "N", requires = "print_job", default_value_t = 4)]
    #[arg(value_parser = value_parser!(u32).range(1..=MAX_SHARDS))]
    pub shards: u32,
    /// Number of Pods that run at once, each with --jobs labs, or one [default: all]
    #[arg(long, value_name = "N", requires = "print_job")]
    #[arg(value_parser = value_parser!(u32).range(1..=MAX_SHARDS))]
    pub parallelism: Option<u32>,
    /// Name of the Job [default: grade-LAB]
    #[arg(long, value_name = "NAME", requires = "print_job", value_parser = job_name)]
    pub job_name: Option<String>,
    /// Volume claim with a copy of the submissions and your labs, mounted read-only
    #[arg(long, value_name = "NAME", requires = "print_job", value_parser = object_name)]
    #[arg(default_value = "submissions")]
    pub submissions_claim: String,
    /// Volume claim for the results
    #[arg(long, value_name = "NAME", requires = "print_job", value_parser = object_name)]
    #[arg(default_value = "results")]
    pub results_claim: String,
    /// Secret whose key `secret` takes the place of --secret-file
    #[arg(long, value_name = "NAME", requires = "print_job", value_parser = object_name)]
    pub secret_name: Option<String>,
    /// Use a privileged container, where nodes or volumes don't support user namespaces for Pods
    #[arg(long, requires = "print_job")]
    pub privileged: bool,
    /// Use the profile of `doctor --apparmor-profile`, which nodes with Ubuntu need and must have loaded
    #[arg(long, requires = "print_job", conflicts_with = "privileged")]
    pub apparmor: bool,
}

fn image(text: &str) -> Result<String, &'static str> {
    match !text.is_empty() && text.chars().all(|c| c.is_ascii_graphic()) {
        true => Ok(text.to_owned()),
        false => Err("expected an image, such as REGISTRY/kubedrill:TAG"),
    }
}

fn is_label(text: &str) -> bool {
    let is_allowed = |c| matches!(c, 'a'..='z' | '0'..='9' | '-');
    !text.is_empty() && text.trim_matches('-') == text && text.chars().all(is_allowed)
}

fn job_name(text: &str) -> Result<String, String> {
    match is_label(text) && text.len() <= MAX_JOB_NAME_CHARS {
        true => Ok(text.to_owned()),
        false => Err(format!(
            "expected 1 to {MAX_JOB_NAME_CHARS} lower-case letters, digits and inner hyphens"
        )),
    }
}

fn object_name(text: &str) -> Result<String, &'static str> {
    match text.split('.').all(is_label) && text.len() <= 253 {
        true => Ok(text.to_owned()),
        false => Err("expected 1 to 253 lower-case letters, digits, and inner hyphens and dots"),
    }
}
