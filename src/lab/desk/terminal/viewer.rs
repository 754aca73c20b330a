//! The page that shows a terminal, and how far behind it is.
//!
//! A program never waits for the page. If the page falls behind, it gets nothing more until it has
//! caught up, and then the whole screen. So neither side ever holds much output.

use tokio::sync::mpsc;

use super::screen::Screen;

/// How much output may be on its way to the page's screen.
const WINDOW_BYTES: usize = 256 << 10;

/// What a page is sent. The channel closes when the terminal ends.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Output {
    Text(String),
    /// Another page has attached.
    TakenOver,
}

/// The sending side of a page's output.
pub(crate) struct Viewer {
    pub number: u64,
    output: mpsc::UnboundedSender<Output>,
    unwritten_bytes: usize,
    has_missed: bool,
}

impl Viewer {
    /// A viewer whose output begins with `screen`.
    pub(crate) fn new(number: u64, screen: &Screen) -> (Self, mpsc::UnboundedReceiver<Output>) {
        let (output, receiver) = mpsc::unbounded_channel();
        let mut viewer = Self {
            number,
            output,
            unwritten_bytes: 0,
            has_missed: false,
        };
        viewer.show(screen.restore());
        (viewer, receiver)
    }

    pub(crate) fn show(&mut self, text: String) {
        self.has_missed |= self.unwritten_bytes > WINDOW_BYTES;
        if !self.has_missed && !text.is_empty() {
            self.unwritten_bytes += text.len();
            let _ = self.output.send(Output::Text(text));
        }
    }

    /// Notes that the page has written `bytes` more.
    pub(crate) fn written(&mut self, bytes: usize, screen: &Screen) {
        self.unwritten_bytes = self.unwritten_bytes.saturating_sub(bytes);
        if self.has_missed && self.unwritten_bytes == 0 {
            self.has_missed = false;
            self.show(screen.restore());
        }
    }

    pub(crate) fn dismiss(self) {
        let _ = self.output.send(Output::TakenOver);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::Size;

    #[test]
    fn a_page_that_falls_behind_gets_the_screen_instead_of_the_rest() {
        let (columns, rows) = (80, 24);
        let mut screen = Screen::new(Size { columns, rows });
        let (mut viewer, mut output) = Viewer::new(1, &screen);
        let mut received = || {
            let mut all = String::new();
            while let Ok(Output::Text(text)) = output.try_recv() {
                all += &text;
            }
            all
        };
        for number in 0..10_000 {
            viewer.show(screen.feed(format!("{number:070}\r\n").as_bytes()));
        }
        let sent = received().len();
        assert!((WINDOW_BYTES..WINDOW_BYTES + 100).contains(&sent), "{sent}");
        viewer.written(sent - 1, &screen);
        viewer.show(screen.feed(b"last"));
        assert_eq!(received(), "");
        viewer.written(1, &screen);
        assert_eq!(received(), screen.restore());
        viewer.show(screen.feed(b"more"));
        assert_eq!(received(), "more");
    }
}
