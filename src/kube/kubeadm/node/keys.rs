//! New private keys. RSA keys take long enough to be worth searching for in parallel.

use std::cell::RefCell;
use std::thread::JoinHandle;

use pki::key::{Algorithm, KeyPair};

use crate::error::{Context as _, Result};

pub(crate) struct Keys {
    algorithm: Algorithm,
    started: RefCell<Vec<JoinHandle<Result<KeyPair>>>>,
}

impl Keys {
    pub(crate) fn new(algorithm: Algorithm) -> Self {
        Self {
            algorithm,
            started: RefCell::default(),
        }
    }

    /// Starts creating keys, so that `count` are under way.
    pub(crate) fn prepare(&self, count: usize) {
        let (algorithm, mut started) = (self.algorithm, self.started.borrow_mut());
        let spawn = |_| {
            std::thread::Builder::new()
                .spawn(move || algorithm.generate())
                .ok()
        };
        let more = Vec::from_iter((started.len()..count).filter_map(spawn));
        started.extend(more);
    }

    pub(crate) fn take(&self) -> Result<KeyPair> {
        let prepared = self
            .started
            .borrow_mut()
            .pop()
            .and_then(|thread| thread.join().ok());
        prepared
            .unwrap_or_else(|| self.algorithm.generate())
            .context("unable to create private key")
    }
}
