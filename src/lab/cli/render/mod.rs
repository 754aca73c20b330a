//! Renders tasks, hints, grades and lab file errors as text.

use std::time::Duration;

use annotate_snippets::{AnnotationKind, Level, Renderer, Snippet};
use lab_format::diagnostic::Diagnostic;

use crate::paint::Paint;

mod grades;
mod hints;
mod paper;
mod tasks;

pub use grades::{Graded, findings, lead_on, report, score};
pub use hints::{hint, next_hint};
pub use paper::{item, paper};
pub use tasks::{Asked, Pace};

/// Renders an error in a lab file with a source snippet.
pub fn mistake(mistake: &Diagnostic, paint: Paint) -> String {
    let text = mistake.text();
    let inside = |at: usize| {
        let mut down = (0..=at.min(text.len())).rev();
        down.find(|at| text.is_char_boundary(*at)).unwrap_or(0)
    };
    let place = inside(mistake.span.start)..inside(mistake.span.end);
    let shown = Snippet::source(text)
        .path(mistake.file())
        .annotation(AnnotationKind::Primary.span(place).label(&mistake.label));
    let title = Level::ERROR
        .primary_title(&mistake.message)
        .id(&mistake.code);
    let mut group = title.element(shown);
    if let Some(help) = &mistake.help {
        group = group.element(Level::HELP.message(help));
    }
    let renderer = match paint.on {
        true => Renderer::styled(),
        false => Renderer::plain(),
    };
    renderer.render(&[group])
}

/// Formats an exam's remaining time: in minutes, rounded up, or in seconds below one minute.
pub fn minutes(time: Duration) -> String {
    match time.as_secs_f64() {
        ..60.0 => format!("{} s", time.as_secs()),
        ..=60.0 => "1 minute".to_owned(),
        seconds => format!("{:.0} minutes", (seconds / 60.0).ceil()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_minute_that_has_begun_counts() {
        for (millis, text) in [
            (0, "0 s"),
            (59_900, "59 s"),
            (60_000, "1 minute"),
            (60_100, "2 minutes"),
            (7_199_990, "120 minutes"),
            (7_200_000, "120 minutes"),
        ] {
            assert_eq!(minutes(Duration::from_millis(millis)), text);
        }
    }
}
