//! Shows errors in lab files.

use annotate_snippets::{AnnotationKind, Level, Renderer, Snippet};
use lab_format::diagnostic::Diagnostic;

use crate::paint::Paint;

/// Renders an error in a lab file with a source snippet.
pub(crate) fn render(mistake: &Diagnostic, paint: Paint) -> String {
    let text = mistake.text();
    let inside = |at: usize| {
        let mut down = (0..=at.min(text.len())).rev();
        down.find(|at| text.is_char_boundary(*at)).unwrap_or(0)
    };
    let span = inside(mistake.span.start)..inside(mistake.span.end);
    let shown = Snippet::source(text)
        .path(mistake.file())
        .annotation(AnnotationKind::Primary.span(span).label(&mistake.label));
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
