//! The result and error types of a send.

use std::fmt;
use std::time::Duration;

use crate::client::rules::retry::certainly_not_stored;
use crate::client::{Error, MessageQueue};
use crate::proto::remoting::response;

/// The result of a successful send: the message is as durable as the broker's settings promise (`SEND_OK`).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Sent {
    /// The producer-assigned id (RocketMQ's `msgId`). It is the same in every attempt, so consumers can deduplicate by
    /// it.
    pub message_id: String,
    /// RocketMQ's `offsetMsgId`: the broker's address and the position in its commit log.
    pub offset_message_id: String,
    /// The queue it went to.
    pub queue: MessageQueue,
    /// Its offset in that queue. A delayed message gets another offset when it is due.
    pub offset: i64,
    /// For a message with a delivery time, the handle for [`Producer::recall`](super::Producer::recall).
    pub recall_handle: Option<String>,
    /// Whether the topic's de-duplication has found an earlier send or attempt with this id. Nothing new was stored, and
    /// the other fields describe that first send. Apache's brokers do not de-duplicate.
    pub is_duplicate: bool,
    /// Earlier attempts that failed. One with an unknown outcome may have stored a duplicate.
    pub failed_attempts: Vec<Attempt>,
    /// The broker's region, for the message trace. `None` if the broker has tracing off.
    pub(in crate::client) trace_region: Option<String>,
    /// Whether this is a half message whose order key the broker heeds.
    pub(super) takes_turns: bool,
}

/// What an [unconfirmed](Error::Unconfirmed) message lacks: RocketMQ's `SendStatus`, other than `SEND_OK`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Durability {
    /// `FLUSH_DISK_TIMEOUT`: stored, but the fsync did not complete in time.
    NotFlushed,
    /// `FLUSH_SLAVE_TIMEOUT`: stored, but slaves did not acknowledge it in time.
    NotReplicated,
    /// `SLAVE_NOT_AVAILABLE`: stored, but no slave is available to replicate it.
    NoReplica,
}

impl Durability {
    /// What a send's response code reports as lacking. `None` for a success or a refusal.
    pub(super) fn of_code(code: i32) -> Option<Durability> {
        match code {
            response::FLUSH_DISK_TIMEOUT => Some(Durability::NotFlushed),
            response::FLUSH_SLAVE_TIMEOUT => Some(Durability::NotReplicated),
            response::SLAVE_NOT_AVAILABLE => Some(Durability::NoReplica),
            _ => None,
        }
    }
}

impl fmt::Display for Durability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Durability::NotFlushed => "its fsync timed out (FLUSH_DISK_TIMEOUT)",
            Durability::NotReplicated => "its replication timed out (FLUSH_SLAVE_TIMEOUT)",
            Durability::NoReplica => "too few slaves are in sync (SLAVE_NOT_AVAILABLE)",
        })
    }
}

/// One failed attempt of a send.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Attempt {
    /// The broker's name.
    pub broker: String,
    /// How long it took.
    pub took: Duration,
    /// Why it failed.
    pub error: Error,
}

/// A send that did not succeed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct SendError {
    /// The last error.
    #[source]
    pub error: Error,
    /// All attempts, in order; empty if the send failed before the first. Those that could not reach a broker are listed
    /// once for that broker.
    pub attempts: Vec<Attempt>,
    /// With [`Error::Unconfirmed`]: where the broker has put the message, or each message of a batch. Otherwise empty.
    pub unconfirmed: Vec<Sent>,
}

impl SendError {
    pub(super) fn after(attempts: Vec<Attempt>, error: Error) -> SendError {
        SendError { error, attempts, unconfirmed: Vec::new() }
    }

    /// Whether sending the message again may succeed. If [`SendError::may_be_stored`], that may store it twice, unless
    /// it has [an id](crate::client::Message::id) and the topic de-duplicates.
    pub fn retryable(&self) -> bool {
        self.error.retryable()
    }

    /// Whether a broker may have stored the message despite the error: it did not respond, did not confirm it, or
    /// responded with `SYSTEM_ERROR`, which RocketMQ brokers also return for stored messages. `false` means that it is
    /// certainly not stored.
    pub fn may_be_stored(&self) -> bool {
        self.attempts.iter().any(|attempt| match &attempt.error {
            Error::Refused { code, .. } => !certainly_not_stored(*code),
            error => error.outcome_unknown(),
        })
    }
}

impl From<Error> for SendError {
    fn from(error: Error) -> SendError {
        SendError::after(Vec::new(), error)
    }
}

impl fmt::Display for SendError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.error)?;
        if self.attempts.len() > 1 {
            let tried =
                self.attempts.iter().map(|attempt| format!("{} {} ms", attempt.broker, attempt.took.as_millis()));
            write!(f, " ({} attempts: {})", self.attempts.len(), tried.collect::<Vec<_>>().join(", "))?;
        }
        if self.may_be_stored() {
            write!(f, "; the message may be stored")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_lists_its_attempts_and_says_what_is_not_known() {
        let took = Duration::from_millis(1500);
        let late = Error::TimedOut { address: "a:1".into(), limit_ms: 1500 };
        let refused = Error::Refused { address: "b:1".into(), code: 2, reason: None, remark: "busy".into() };
        let attempts = vec![
            Attempt { broker: "a".into(), took, error: late },
            Attempt { broker: "b".into(), took: Duration::from_millis(2), error: refused.clone() },
        ];
        let error = SendError::after(attempts, refused);
        let text = "b:1 refused: busy (code 2, SYSTEM_BUSY) (2 attempts: a 1500 ms, b 2 ms); the message may be stored";
        assert_eq!(error.to_string(), text);
        assert!(error.retryable() && error.may_be_stored());
        assert!(!SendError::from(Error::Closed).may_be_stored());
        let refused = |code| {
            let error = Error::Refused { address: "a:1".into(), code, reason: None, remark: "no".into() };
            SendError::after(vec![Attempt { broker: "a".into(), took, error: error.clone() }], error)
        };
        assert!(refused(1).may_be_stored(), "Apache's broker says so, too, when it does not know");
        assert!(!refused(2).may_be_stored() && !refused(13).may_be_stored());
    }
}
