//! The desk: labs and exams in a browser.
//!
//! It is a second view of the engine, beside the command line. `protocol` says what the server and
//! the page in `page/` exchange.

#![forbid(unsafe_code)]

mod access;
mod files;
mod protocol;
mod runs;
mod server;
mod terminal;
mod text;
pub mod xterm;

use std::{net::TcpListener, sync::Arc, thread};

use engine::{Error, exam::Exam, host, run::request::Plan};
use lab_format::Name;

use self::{
    access::Access,
    runs::Runs,
    server::{Server, Strangers},
};
pub use self::{
    access::PublicUrl,
    files::Files,
    protocol::{Kind, RunId},
};

/// A desk that is being served.
pub struct Desk(Arc<Server>);

impl Desk {
    /// Serves `listener` on a thread of its own, for the rest of the process.
    ///
    /// # Errors
    /// There is no directory for labs, or the system refuses a thread or a token.
    pub fn serve(
        listener: TcpListener,
        public_url: Option<PublicUrl>,
        files: Files,
    ) -> Result<Self, Error> {
        let failed = Error::io("start", "the desk");
        let server = Arc::new(Server {
            access: Access::new(listener.local_addr().map_err(failed)?, public_url)?,
            files,
            runs: Arc::new(Runs::new(host::home()?)),
            strangers: Strangers::default(),
        });
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_all().build().map_err(failed)?;
        listener.set_nonblocking(true).map_err(failed)?;
        let listener = runtime.block_on(async { tokio::net::TcpListener::from_std(listener) });
        let serving = server.clone().serve(listener.map_err(failed)?);
        let thread = thread::Builder::new().spawn(move || runtime.block_on(serving));
        thread.map_err(failed)?;
        Ok(Self(server))
    }

    /// The address of the home page, or of the page for `run`. It has the token.
    pub fn url(&self, run: Option<&RunId>) -> String {
        let url = self.0.access.url();
        match run.map(|run| (run.kind, &run.name)) {
            None => url,
            Some((Kind::Lab, name)) => format!("{url}&open=/lab/{name}"),
            Some((Kind::Exam, name)) => format!("{url}&open=/exam/{name}"),
        }
    }

    /// Starts the lab `name` in the background. The page shows how that goes.
    ///
    /// # Errors
    /// The system refuses a thread.
    pub fn start_lab(&self, name: &Name, plan: Plan) -> Result<(), Error> {
        self.0.runs.start_lab(name, Box::new(|_| Ok(plan)))
    }

    /// Like [`Self::start_lab`], for an exam.
    ///
    /// # Errors
    /// The same.
    pub fn start_exam(&self, exam: Exam) -> Result<(), Error> {
        self.0.runs.adopt_exam(exam)
    }

    /// Ends every terminal, and switches off what the desk has started. Returns what can be resumed.
    pub fn close(&self) -> Vec<RunId> {
        self.0.runs.close()
    }
}
