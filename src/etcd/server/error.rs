//! Server errors. The messages are etcd's (`api/v3rpc/rpctypes/error.go`), because clients compare
//! them.

/// A server error, or a wrapped state machine error.
#[derive(Clone, Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum EtcdError {
    /// A state machine error.
    #[error(transparent)]
    State(#[from] mvcc::Error),
    #[error("etcdserver: no leader")]
    NoLeader,
    #[error("etcdserver: not leader")]
    NotLeader,
    #[error("etcdserver: leader changed")]
    LeaderChanged,
    #[error("etcdserver: server stopped")]
    Stopped,
    #[error("etcdserver: request timed out")]
    Timeout,
    #[error("etcdserver: request timed out, possibly due to previous leader failure")]
    TimeoutDueToLeaderFail,
    #[error("etcdserver: request timed out, possibly due to connection lost")]
    TimeoutDueToConnectionLost,
    #[error("etcdserver: request timed out, leader transfer took too long")]
    TimeoutLeaderTransfer,
    #[error("etcdserver: request timed out, waiting for the applied index took too long")]
    TimeoutWaitAppliedIndex,
    #[error("etcdserver: too many requests")]
    TooManyRequests,
    #[error("etcdserver: request is too large")]
    RequestTooLarge,
    #[error("etcdserver: unhealthy cluster")]
    Unhealthy,
    #[error("etcdserver: corrupt cluster")]
    Corrupt,
    #[error("etcdserver: mvcc: database space exceeded")]
    NoSpace,
    #[error("etcdserver: rpc not supported for learner")]
    NotSupportedForLearner,
    #[error("etcdserver: bad leader transferee")]
    BadLeaderTransferee,
    #[error("etcdserver: requested lease not found")]
    LeaseNotFound,
    #[error("etcdserver: member ID already exist")]
    MemberExists,
    #[error("etcdserver: Peer URLs already exists")]
    PeerUrlExists,
    #[error("etcdserver: re-configuration failed due to not enough started members")]
    NotEnoughStartedMembers,
    #[error("etcdserver: given member URLs are invalid")]
    MemberBadUrls,
    #[error("etcdserver: member not found")]
    MemberNotFound,
    #[error("etcdserver: can only promote a learner member")]
    MemberNotLearner,
    #[error("etcdserver: can only promote a learner member which is in sync with leader")]
    LearnerNotReady,
    #[error("etcdserver: too many learner members in cluster")]
    TooManyLearners,
    #[error("etcdserver: cluster version not found during downgrade")]
    ClusterVersionUnavailable,
    #[error("etcdserver: wrong downgrade target version format")]
    WrongDowngradeVersionFormat,
    #[error("etcdserver: invalid downgrade target version")]
    InvalidDowngradeTargetVersion,
    #[error("etcdserver: cluster has a downgrade job in progress")]
    DowngradeInProcess,
    #[error("etcdserver: no inflight downgrade job")]
    NoInflightDowngrade,
    #[error("etcdserver: unknown method")]
    UnknownMethod,
    #[error("etcdserver: not capable")]
    NotCapable,
    /// The sender of a peer message, or this member itself, is no longer in the cluster.
    #[error("the member has been permanently removed from the cluster")]
    Removed,
    /// etcd has no client-facing message for this, and returns the internal error.
    #[error("{0}")]
    Other(String),
    /// A request to a peer failed.
    #[error("{0}")]
    Peer(String),
    /// The member can't start; the text says what, why and what to do.
    #[error("{0}")]
    Start(String),
    /// The disk or a file in the data directory failed; the text says which.
    #[error("{0}")]
    Storage(String),
    /// A fatal error on which etcd panics: it logs the reason at that level and exits with status
    /// 2.
    #[error("{message}{}", cause_suffix(.error))]
    Panic {
        /// The source location of the same message in etcd 3.5.16.
        caller: &'static str,
        /// The `msg` of the log line.
        message: String,
        /// The affected file, if etcd logs it.
        path: Option<String>,
        /// The underlying error, if any.
        error: Option<String>,
    },
}

fn cause_suffix(error: &Option<String>) -> String {
    error
        .as_ref()
        .map_or_else(String::new, |error| format!(": {error}"))
}

impl EtcdError {
    /// The log ends at `last` although `commit` was committed.
    pub(crate) fn log_lost(commit: u64, last: u64) -> Self {
        Self::Panic {
            caller: "etcdserver/zap_raft.go:101",
            message: format!(
                "tocommit({commit}) is out of range [lastIndex({last})]. Was the raft log \
                 corrupted, truncated, or lost?"
            ),
            path: None,
            error: None,
        }
    }

    /// The error for a task that panicked or was cancelled by shutdown.
    pub(crate) fn from_join_error(error: tokio::task::JoinError) -> Self {
        let Ok(panic) = error.try_into_panic() else {
            return Self::Stopped;
        };
        let text = panic
            .downcast_ref::<String>()
            .map(String::as_str)
            .or_else(|| panic.downcast_ref::<&str>().copied())
            .unwrap_or("no reason was given");
        Self::Storage(format!("a server task panicked: {text}"))
    }

    /// The gRPC status code that etcd returns for this error.
    pub fn code(&self) -> i32 {
        const UNKNOWN: i32 = 2;
        const INVALID_ARGUMENT: i32 = 3;
        const NOT_FOUND: i32 = 5;
        const RESOURCE_EXHAUSTED: i32 = 8;
        const FAILED_PRECONDITION: i32 = 9;
        const UNAVAILABLE: i32 = 14;
        const DATA_LOSS: i32 = 15;
        match self {
            Self::State(error) => error.code(),
            Self::NotSupportedForLearner | Self::ClusterVersionUnavailable | Self::NotCapable
                if etcd_version::since_3_6() =>
            {
                FAILED_PRECONDITION
            }
            Self::NoLeader
            | Self::LeaderChanged
            | Self::Stopped
            | Self::Timeout
            | Self::TimeoutDueToLeaderFail
            | Self::TimeoutDueToConnectionLost
            | Self::TimeoutWaitAppliedIndex
            | Self::Unhealthy
            | Self::NotSupportedForLearner
            | Self::ClusterVersionUnavailable
            | Self::NotCapable => UNAVAILABLE,
            Self::NotLeader
            | Self::BadLeaderTransferee
            | Self::MemberExists
            | Self::PeerUrlExists
            | Self::DowngradeInProcess
            | Self::NoInflightDowngrade
            | Self::MemberNotLearner
            | Self::LearnerNotReady
            | Self::TooManyLearners => FAILED_PRECONDITION,
            Self::NoSpace => RESOURCE_EXHAUSTED,
            Self::RequestTooLarge
            | Self::MemberBadUrls
            | Self::WrongDowngradeVersionFormat
            | Self::InvalidDowngradeTargetVersion => INVALID_ARGUMENT,
            Self::LeaseNotFound | Self::MemberNotFound => NOT_FOUND,
            Self::Corrupt => DATA_LOSS,
            // The reference maps the first two to errors without a code.
            Self::NotEnoughStartedMembers
            | Self::TooManyRequests
            | Self::UnknownMethod
            | Self::TimeoutLeaderTransfer
            | Self::Removed
            | Self::Other(_)
            | Self::Peer(_)
            | Self::Start(_)
            | Self::Storage(_)
            | Self::Panic { .. } => UNKNOWN,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::EtcdError;

    #[tokio::test]
    async fn a_task_panic_is_reported() {
        let panicked = tokio::spawn(async { panic!("page {} is gone", 7) }).await;
        assert_eq!(
            EtcdError::from_join_error(panicked.unwrap_err()).to_string(),
            "a server task panicked: page 7 is gone"
        );
        let task = tokio::spawn(std::future::pending::<()>());
        task.abort();
        let gone = task.await.unwrap_err();
        assert!(matches!(
            EtcdError::from_join_error(gone),
            EtcdError::Stopped
        ));
    }
}
