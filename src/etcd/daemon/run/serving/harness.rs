//! Starts and stops a member in a test, where signals belong to the test runner.

use super::*;

pub(crate) struct Harness {
    options: Options,
    running: Running,
}

impl Harness {
    /// On a restart, the ports may briefly be held by a child that another test has forked but not
    /// yet exec'd.
    pub(crate) async fn start(options: &Options) -> Self {
        for _ in 0..100 {
            match Self::try_start(options).await {
                Ok(running) => {
                    return Self {
                        options: options.clone(),
                        running,
                    };
                }
                Err(failure) if failure.error.ends_with("address already in use") => {
                    tokio::time::sleep(Duration::from_millis(50)).await;
                }
                Err(failure) => panic!("{}: {}", failure.message, failure.error),
            }
        }
        panic!("the ports of the member stay taken");
    }

    /// The error of a start that must fail.
    pub(crate) async fn refused(options: &Options) -> String {
        match Self::try_start(options).await {
            Ok(_) => panic!("it started"),
            Err(failure) => failure.error,
        }
    }

    async fn try_start(options: &Options) -> Result<Running, Failure> {
        start(options, open(options).await?).await
    }

    pub(crate) async fn stop(self) {
        finish(&self.options, self.running, End::Signal("terminated", 143)).await;
    }
}
