//! `/terminal`: connects a page to a terminal.

use std::sync::Arc;

use futures_util::{
    SinkExt as _, StreamExt as _,
    stream::{SplitSink, SplitStream},
};
use tokio::sync::mpsc;
use tokio_tungstenite::tungstenite::Message;

use super::socket::{Stream, hang_up};
use crate::{
    protocol::{Attach, Control, close},
    runs::Runs,
    terminal::{Output, Terminal},
};

/// Output that is waiting is sent as one message, up to this size.
const BATCH_BYTES: usize = 32 << 10;

pub(crate) async fn serve(runs: Arc<Runs>, stream: Stream, attach: Attach) {
    let terminal = runs.terminal(attach.terminal);
    let attached = terminal.and_then(|one| Some((one.attach(attach.size)?, one)));
    let Some(((viewer, output), terminal)) = attached else {
        return hang_up(stream, close::ENDED).await;
    };
    let (mut sink, mut source) = stream.split();
    let code = tokio::select! {
        code = send(&mut sink, output) => code,
        () = receive(&mut source, &terminal, viewer) => return,
    };
    if let Ok(stream) = sink.reunite(source) {
        hang_up(stream, code).await;
    }
}

/// Sends the output, and returns the code to close with.
async fn send(
    sink: &mut SplitSink<Stream, Message>,
    mut output: mpsc::UnboundedReceiver<Output>,
) -> u16 {
    let mut batch = String::new();
    loop {
        match output.recv().await {
            Some(Output::Text(text)) => batch += &text,
            Some(Output::TakenOver) => return close::TAKEN_OVER,
            None => return close::ENDED,
        }
        if output.is_empty() || batch.len() >= BATCH_BYTES {
            // If the connection is lost, `receive` ends too.
            let _ = sink.send(Message::binary(std::mem::take(&mut batch))).await;
        }
    }
}

async fn receive(source: &mut SplitStream<Stream>, terminal: &Terminal, viewer: u64) {
    while let Some(Ok(message)) = source.next().await {
        match message {
            Message::Binary(typed) => drop(terminal.input.send(typed).await),
            Message::Text(text) => match serde_json::from_str(&text) {
                Ok(Control::Resize(size)) => terminal.resize(size),
                Ok(Control::Written { bytes }) => terminal.written(viewer, bytes),
                Err(_) => return,
            },
            _ => {}
        }
    }
}
