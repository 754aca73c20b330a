//! The progress of `grade`: a bar on a terminal, and otherwise one line per result.

use std::{
    io::{self, IsTerminal},
    time::{Duration, Instant},
};

use engine::class::{BatchEvent, Graded, shown};

use super::summary;
use crate::progress_line::ProgressLine;

const BAR_COLUMNS: usize = 20;

/// Shows the events of a batch. Dropping it erases the bar.
pub(crate) struct Progress {
    /// `None` unless standard error is a terminal.
    bar: Option<ProgressLine>,
    /// Whether to print a line for each grade.
    lists_grades: bool,
    /// Warnings that wait for the bar to go.
    warnings: Vec<String>,
    begun: Instant,
    total: usize,
    done: usize,
    /// How many of those that are done needed a cluster.
    ran: usize,
    reused: usize,
}

impl Progress {
    pub(crate) fn new(lists_grades: bool) -> Self {
        let is_terminal = io::stderr().is_terminal();
        Self {
            bar: is_terminal.then(|| ProgressLine::on_stderr("grading")),
            lists_grades,
            warnings: Vec::new(),
            begun: Instant::now(),
            total: 0,
            done: 0,
            ran: 0,
            reused: 0,
        }
    }

    pub(crate) fn show(&mut self, event: BatchEvent<'_>) {
        match event {
            BatchEvent::Planned { results, jobs } => {
                (self.total, self.begun) = (results, Instant::now());
                if results > 1 && self.bar.is_none() {
                    eprintln!("{results} to grade, {jobs} at a time.");
                }
            }
            BatchEvent::Reused { graded, file } => {
                self.done += 1;
                self.reused += 1;
                self.line(graded, &format!("reusing {}", shown(file)));
            }
            BatchEvent::Outdated { graded, what } => {
                self.line(graded, &format!("grading again, because {what} changed"));
            }
            BatchEvent::Postponed(graded) => {
                self.line(graded, "will be graded again at the end, alone");
            }
            BatchEvent::Graded(graded) => {
                self.done += 1;
                self.ran += usize::from(graded.seconds > 0.0);
                if self.lists_grades {
                    self.line(graded, &summary(graded));
                }
            }
            BatchEvent::KeptStudents(count) => self.warn(format!(
                "the results also have {count} more of the class from earlier runs; \
                 `kubedrill report` shows everybody"
            )),
            BatchEvent::MovedAside(moved) => self.warn(moved.to_string()),
            BatchEvent::Unsaved(error) => self.warn(format!("a result was not saved: {error}")),
        }
        if let Some(line) = &self.bar {
            line.set_step(&bar(self.done, self.total, self.time_left()));
        }
    }

    fn line(&self, graded: &Graded, text: &str) {
        match (&self.bar, self.total) {
            (Some(_), _) => {}
            (None, 1) => eprintln!("{}: {text}", graded.submission),
            (None, total) => eprintln!("[{}/{total}] {}: {text}", self.done, graded.submission),
        }
    }

    fn warn(&mut self, text: String) {
        match self.bar {
            Some(_) => self.warnings.push(text),
            None => eprintln!("kubedrill: {text}"),
        }
    }

    fn time_left(&self) -> Option<Duration> {
        let (left, elapsed) = (self.total - self.done, self.begun.elapsed());
        (self.ran > 0 && left > 0).then(|| elapsed.mul_f64(left as f64 / self.ran as f64))
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if self.bar.take().is_some() && self.reused > 0 {
            eprintln!("Reused {} of {} results.", self.reused, self.total);
        }
        for warning in &self.warnings {
            eprintln!("kubedrill: {warning}");
        }
    }
}

fn bar(done: usize, total: usize, left: Option<Duration>) -> String {
    let filled = "#".repeat(BAR_COLUMNS * done / total.max(1));
    let left = match left.map(|left| left.as_secs().div_ceil(60)) {
        None => String::new(),
        Some(..=1) => ", under a minute left".into(),
        Some(minutes @ ..120) => format!(", about {minutes} min left"),
        Some(minutes) => format!(", about {} h left", (minutes + 30) / 60),
    };
    format!("[{filled:-<BAR_COLUMNS$}] {done}/{total}{left}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bar_shows_counts_and_the_time_left() {
        let left = |seconds| Some(Duration::from_secs(seconds));
        assert_eq!(bar(0, 0, None), "[--------------------] 0/0");
        assert_eq!(
            bar(50, 200, left(170)),
            "[#####---------------] 50/200, about 3 min left"
        );
        assert!(bar(1, 9000, left(36_000)).ends_with("about 10 h left"));
    }
}
