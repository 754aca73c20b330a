//! `/socket`: answers the page's calls, and pushes the state of the run that it watches.

use std::{sync::Arc, time::Duration};

use engine::{
    Error,
    course::{
        catalog::Catalog,
        readiness::{Readiness, next_drill},
    },
    exam,
    run::{control, inspect},
};
use futures_util::{SinkExt as _, StreamExt as _};
use jiff::Timestamp;
use tokio::{
    sync::mpsc,
    task::{JoinSet, spawn_blocking},
    time::sleep,
};
use tokio_tungstenite::tungstenite::Message as Frame;

use super::socket::Stream;
use crate::{
    protocol::{Answer, Call, Home, Kind, Message, Phase, Request},
    runs::{self, Run, Runs},
};

/// How often a watched run is looked at, for its clock and for commands typed in a terminal.
const REFRESH_INTERVAL: Duration = Duration::from_millis(500);
/// The same while it starts or stops.
const TRANSITION_REFRESH_INTERVAL: Duration = Duration::from_millis(50);

/// One page's connection. Dropping it ends its watch, but not the work of its calls.
struct Connection {
    runs: Arc<Runs>,
    outgoing: mpsc::Sender<String>,
    watched: Option<(Arc<Run>, JoinSet<()>)>,
}

pub(crate) async fn serve(runs: Arc<Runs>, mut stream: Stream) {
    let (outgoing, mut to_send) = mpsc::channel(1);
    let mut connection = Connection {
        runs,
        outgoing,
        watched: None,
    };
    let version = env!("CARGO_PKG_VERSION");
    let mut next = Some(json(&Message::Welcome { version }));
    loop {
        if let Some(text) = next
            && stream.send(Frame::text(text)).await.is_err()
        {
            return;
        }
        next = tokio::select! {
            text = to_send.recv() => text,
            frame = stream.next() => match frame {
                Some(Ok(Frame::Text(text))) => connection.receive(&text).as_ref().map(json),
                Some(Ok(_)) => None,
                _ => return,
            },
        };
    }
}

fn json(message: &Message) -> String {
    serde_json::to_string(message).unwrap_or_else(|error| {
        let id = match message {
            Message::Reply { id, .. } => Some(*id),
            _ => None,
        };
        let message = error.to_string();
        json(&Message::Error { id, message })
    })
}

impl Connection {
    /// Returns the answer if there is one at once.
    fn receive(&mut self, text: &str) -> Option<Message> {
        let Call { id, request } = match serde_json::from_str(text) {
            Ok(call) => call,
            Err(error) => {
                let call: serde_json::Value = serde_json::from_str(text).unwrap_or_default();
                let (id, message) = (call["id"].as_u64(), error.to_string());
                return Some(Message::Error { id, message });
            }
        };
        if let Request::Watch { run } = request {
            self.watch(run.map(|id| self.runs.get(id.kind, &id.name)));
            let result = Answer::Done;
            return Some(Message::Reply { id, result });
        }
        let (runs, outgoing) = (self.runs.clone(), self.outgoing.clone());
        spawn_blocking(move || {
            let message = match answer(&runs, request) {
                Ok(result) => Message::Reply { id, result },
                Err(error) => Message::Error {
                    id: Some(id),
                    message: error.to_string(),
                },
            };
            let _ = outgoing.blocking_send(json(&message));
        });
        None
    }

    fn watch(&mut self, run: Option<Arc<Run>>) {
        if let Some((before, _)) = self.watched.take()
            && run.as_ref().is_none_or(|run| run.id != before.id)
        {
            before.forget_outcome();
        }
        self.watched = run.map(|run| {
            let mut task = JoinSet::new();
            task.spawn(push_states(run.clone(), self.outgoing.clone()));
            (run, task)
        });
    }
}

async fn push_states(run: Arc<Run>, outgoing: mpsc::Sender<String>) {
    let in_background = |work: fn(&Run)| {
        let run = run.clone();
        spawn_blocking(move || work(&run))
    };
    let _ = in_background(Run::note_missing_tools).await;
    let _ = in_background(Run::refresh).await;
    let refresh = async {
        loop {
            sleep(match run.phase() {
                Phase::Starting { .. } | Phase::Stopping { .. } => TRANSITION_REFRESH_INTERVAL,
                _ => REFRESH_INTERVAL,
            })
            .await;
            let _ = in_background(Run::refresh).await;
        }
    };
    let push = async {
        let (mut changes, mut sent) = (run.changed.subscribe(), String::new());
        loop {
            let state = json(&Message::State(Box::new(run.state())));
            if state != sent {
                sent.clone_from(&state);
                let _ = outgoing.send(state).await;
            }
            let _ = changes.changed().await;
        }
    };
    tokio::join!(refresh, push);
}

fn answer(runs: &Arc<Runs>, request: Request) -> Result<Answer, Error> {
    let done = |()| Answer::Done;
    let lab_of = |name| runs.get(Kind::Lab, &name);
    let ask_lab = |name, request| lab_of(name).ask(&request).map(|_| Answer::Done);
    let ask_exam = |name, request| runs.get(Kind::Exam, &name).ask_exam(request).map(done);
    match request {
        Request::Home => home(runs),
        Request::NextDrill { domain, done } => {
            let catalog = Catalog::load(&runs.home)?;
            let drill = next_drill(&catalog, domain, &done, Timestamp::now());
            let drill = drill.ok_or_else(|| Error::Usage("there is no drill to start".into()))?;
            runs.drills.lock().domain = domain;
            Ok(Answer::Name(drill.name.parse()?))
        }
        Request::Watch { .. } => Ok(Answer::Done),
        Request::Start { run, options } => runs.start(&run, options).map(done),
        Request::Leave { run } => runs.get(run.kind, &run.name).leave().map(done),
        Request::Stop { run } => runs.get(run.kind, &run.name).stop().map(done),
        Request::Reset { lab } => ask_lab(lab, control::Request::Reset),
        Request::Check { lab } => lab_of(lab).check().map(done),
        Request::Hint { lab, task } => ask_lab(lab, control::Request::Hint(Some(task))),
        Request::Solution {
            lab,
            task,
            confirmed,
        } => lab_of(lab).solution(task, confirmed).map(Answer::Solution),
        Request::Cluster { lab } => inspect::cluster(&lab_of(lab).session).map(Answer::Cluster),
        Request::Keys { lab, query } => {
            inspect::keys(&lab_of(lab).session, query).map(Answer::Keys)
        }
        Request::History { lab, query } => {
            inspect::history(&lab_of(lab).session, query).map(Answer::History)
        }
        Request::Flag {
            exam,
            task,
            flagged,
        } => {
            let flagged = Some(flagged);
            ask_exam(exam, exam::Request::Flag { task, flagged })
        }
        Request::Finish { exam } => ask_exam(exam, exam::Request::Finish),
        Request::Report { exam } => Ok(Answer::Report(Box::new(runs::report(&runs.home, &exam)?))),
        Request::Retry { exam, task } => runs.retry(&exam, task).map(Answer::Name),
        Request::OpenTerminal { run, node, size } => {
            runs.open_terminal(&run, node, size).map(Answer::Terminal)
        }
        Request::CloseTerminal { terminal } => {
            runs.terminal(terminal).inspect(|terminal| terminal.close());
            Ok(Answer::Done)
        }
    }
}

fn home(runs: &Runs) -> Result<Answer, Error> {
    let catalog = Catalog::load(&runs.home)?;
    let readiness = Readiness::new(&catalog, Timestamp::now());
    Ok(Answer::Home(Box::new(Home { catalog, readiness })))
}
