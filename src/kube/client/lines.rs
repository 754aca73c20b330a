//! Streamed responses, such as watches and logs.

use bytes::Bytes;
use http::StatusCode;
use net::http::Incoming;
use serde_json::Value;
use tokio::time::{Instant, timeout_at};

use crate::{Error, Result};

/// A streamed body. Dropping it ends the request. Its methods are cancel-safe.
pub struct Lines {
    body: Incoming,
    buffer: Vec<u8>,
    done: bool,
    pub(crate) deadline: Option<Instant>,
}

impl Lines {
    pub(crate) fn new(body: Incoming, deadline: Option<Instant>) -> Self {
        Self {
            body,
            buffer: Vec::new(),
            done: false,
            deadline,
        }
    }

    /// The next bytes as they arrive; `None` at the end. Do not mix with [`Lines::line`].
    pub async fn chunk(&mut self) -> Result<Option<Bytes>> {
        Ok(until(self.deadline, net::http::chunk(&mut self.body)).await??)
    }

    /// The next line without its line break; `None` at the end.
    pub async fn line(&mut self) -> Result<Option<Vec<u8>>> {
        loop {
            if let Some(at) = self.buffer.iter().position(|&b| b == b'\n') {
                let rest = self.buffer.split_off(at + 1);
                let mut line = std::mem::replace(&mut self.buffer, rest);
                line.pop();
                return Ok(Some(line));
            }
            if self.done {
                let rest = std::mem::take(&mut self.buffer);
                return Ok((!rest.is_empty()).then_some(rest));
            }
            match self.chunk().await? {
                Some(data) => self.buffer.extend_from_slice(&data),
                None => self.done = true,
            }
        }
    }

    /// The next watch event; `None` at the end or after the timeout. An `ERROR` event becomes
    /// an [`Error::Status`].
    pub async fn event(&mut self) -> Result<Option<Value>> {
        let line = match self.line().await {
            Ok(Some(line)) => line,
            Ok(None) | Err(Error::TimedOut) => return Ok(None),
            Err(e) => return Err(e),
        };
        let event: Value = serde_json::from_slice(&line).map_err(|e| {
            Error::Malformed(format!(
                "unable to decode an event from the watch stream: {e}"
            ))
        })?;
        if event["type"] == "ERROR" {
            let status = event["object"].clone();
            let code = status["code"]
                .to_string()
                .parse()
                .unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
            return Err(Error::Status { code, status });
        }
        Ok(Some(event))
    }
}

pub(crate) async fn until<T>(
    deadline: Option<Instant>,
    work: impl Future<Output = T>,
) -> Result<T> {
    match deadline {
        Some(deadline) => timeout_at(deadline, work)
            .await
            .map_err(|_| Error::TimedOut),
        None => Ok(work.await),
    }
}
