//! The commands, in the groups that `--help` shows.

use clap::{Command, CommandFactory as _, Subcommand};

use super::{
    Args, Check, Codes, Desk, Disk, Drill, Exam, Grade, Hint, Image, LabSelector, Lint, List, New,
    Play, Playground, Report, Schema, Shell, Solution, Start, Task, Tools, Verify, host_access,
    import,
};

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    #[command(flatten)]
    Learner(LearnerVerb),
    #[command(flatten)]
    Lab(LabVerb),
    #[command(flatten)]
    Author(AuthorVerb),
    #[command(flatten)]
    Grader(GraderVerb),
    #[command(flatten)]
    Machine(MachineVerb),
}

#[derive(Debug, Subcommand)]
pub(crate) enum LearnerVerb {
    /// List the labs, drills and exams with your results
    List(List),
    /// Start a lab and open a root shell on its first node
    Start(Box<Start>),
    /// Do short drills against a par time, your weakest topics first
    Drill(Drill),
    /// Take an exam: several labs against the clock, graded at the end
    Exam(Box<Exam>),
    /// Start a cluster without tasks, or run a script in one
    Playground(Box<Playground>),
    /// Do labs and exams in your browser
    Desk(Desk),
    /// Watch a solution run step by step
    Play(Play),
}

#[derive(Debug, Subcommand)]
pub(crate) enum LabVerb {
    /// Show the tasks of a running lab, or one of them
    Task(Task),
    /// Grade a running lab, or one of its tasks
    Check(Check),
    /// Show the next hint for a task
    Hint(Hint),
    /// Show how to solve a running lab, or one of its tasks
    Solution(Solution),
    /// Open another root shell on a node of a running lab
    Shell(Shell),
    /// Start a running lab over, with the same values
    Reset(LabSelector),
    /// Stop a lab and delete its files
    Stop(LabSelector),
    /// List or delete the largest files of a lab, even on a full disk
    Disk(Disk),
    #[command(flatten)]
    HostAccess(host_access::HostAccess),
}

#[derive(Debug, Subcommand)]
pub(crate) enum AuthorVerb {
    /// Create a small working lab to start from, or copy one
    New(New),
    /// Turn a scenario from another platform into a lab
    #[command(subcommand)]
    Import(import::Import),
    /// Check lab files for errors without running them
    Lint(Lint),
    /// Test that labs grade their solutions and wrong turns correctly
    Verify(Verify),
    /// Print the JSON schema of a lab file, an exam pack or a report
    Schema(Schema),
}

#[derive(Debug, Subcommand)]
pub(crate) enum GraderVerb {
    /// Grade submitted scripts and manifests, each in its own cluster
    Grade(Box<Grade>),
    /// Print the codes that give students their own values
    Codes(Codes),
    /// Merge the results of a class into a gradebook or a web page
    Report(Report),
}

#[derive(Debug, Subcommand)]
pub(crate) enum MachineVerb {
    /// Check whether this machine can run labs
    Doctor {
        /// The output format; attach the JSON to bug reports
        #[arg(long, value_enum, default_value = "text")]
        format: super::Format,
        /// Print the AppArmor profile that Ubuntu requires, and check nothing
        #[arg(long, conflicts_with = "format")]
        apparmor_profile: bool,
    },
    /// Manage real container images, which replace built-in ones
    #[command(subcommand)]
    Image(Image),
    /// List, clear or pin what labs have downloaded with --online
    #[command(subcommand)]
    Downloads(super::Downloads),
    /// List or download the programs that some labs need, such as Helm
    Tools {
        #[command(subcommand)]
        command: Option<Tools>,
    },
    /// Print a shell's script for completing commands and labs
    Completion { shell: clap_complete::Shell },
}

/// The whole command line. clap can't put commands under several headings, so its template has them.
pub(crate) fn command() -> Command {
    let groups = [
        group::<LearnerVerb>("For learners"),
        group::<LabVerb>("In a lab that you have started"),
        group::<AuthorVerb>("For authors"),
        group::<GraderVerb>("For graders"),
        group::<MachineVerb>("For this machine"),
    ]
    .concat();
    Args::command().help_template(format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{groups}Options:\n{{options}}{{after-help}}"
    ))
}

fn group<Verbs: Subcommand>(heading: &str) -> String {
    let mut text = format!("{heading}:\n");
    for verb in Verbs::augment_subcommands(Command::new("")).get_subcommands() {
        let about = verb.get_about().unwrap_or_default();
        text += &format!("  {:<10}  {about}\n", verb.get_name());
    }
    text + "\n"
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_help_has_one_short_line_for_every_command() {
        let help = super::command().render_help().to_string();
        for verb in super::command().get_subcommands() {
            let start = format!("  {} ", verb.get_name());
            let lines = Vec::from_iter(help.lines().filter(|line| line.starts_with(&start)));
            assert!(
                matches!(lines[..], [line] if line.len() < 80),
                "{start}: {lines:?}"
            );
        }
    }
}
