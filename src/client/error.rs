//! The client's error type, which also tells whether a retry can help.

use std::io;

use super::producer::Durability;
use crate::net::tls::{is_about_certificate, is_about_handshake};
use crate::proto::remoting::{Reason, response};

/// Why a request to a server failed.
///
/// ```
/// use metaq::client::Error;
///
/// let late = Error::TimedOut { address: "10.0.0.1:10911".into(), limit_ms: 3000 };
/// assert!(late.retryable(), "it may work later, or at another server");
/// assert!(late.outcome_unknown(), "and may have worked already");
/// ```
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// An argument or option is invalid.
    #[error("{0}")]
    Invalid(String),
    /// No NameServer knows the topic.
    #[error("topic `{topic}` is not known to the NameServers")]
    NoRoute {
        /// The topic.
        topic: String,
    },
    /// No NameServer responded.
    #[error("no NameServer responded: {reason}")]
    NoNameServer {
        /// The error from the last one tried.
        reason: String,
        /// The kind of that error, if it suggests a TLS problem.
        failure: Option<ConnectionFailure>,
    },
    /// The routes have no address for the broker.
    #[error("{}", no_broker(broker))]
    NoBroker {
        /// The broker's name.
        broker: String,
    },
    /// The connection failed. The request was not sent.
    #[error("cannot connect to {address}: {reason}")]
    Unreachable {
        /// The server.
        address: String,
        /// Why the connection failed.
        reason: String,
        /// The kind of that failure, if it suggests a TLS problem.
        failure: Option<ConnectionFailure>,
    },
    /// No response came in time. The server may or may not have executed the request.
    #[error("{address} did not respond within {limit_ms} ms")]
    TimedOut {
        /// The server.
        address: String,
        /// The timeout, in ms.
        limit_ms: u64,
    },
    /// The connection closed before the response. The server may or may not have executed the request.
    #[error("the connection to {address} was lost before the response")]
    Disconnected {
        /// The server.
        address: String,
    },
    /// Too many requests are pending; this one was not sent.
    #[error("too many pending requests to {address}")]
    Busy {
        /// The server.
        address: String,
    },
    /// The server responded with an error code.
    #[error("{address} refused: {remark} (code {code}{})", code_name(*code))]
    Refused {
        /// The server.
        address: String,
        /// RocketMQ's response code.
        code: i32,
        /// The cause, for response codes that have several.
        reason: Option<Reason>,
        /// The server's error text. Its wording may change.
        remark: String,
    },
    /// The broker has the message in its log, but has not confirmed its fsync or replication. It may reach consumers, or
    /// be lost. [`SendError::unconfirmed`](super::SendError::unconfirmed) says where it is.
    #[error("{address} has not confirmed the message: {durability}")]
    Unconfirmed {
        /// The broker.
        address: String,
        /// What is missing.
        durability: Durability,
    },
    /// [`Admin::create_topic`](super::Admin::create_topic) has found the topic with another number of queues, and has
    /// changed nothing.
    #[error("topic `{topic}` already exists, with {queues} queues")]
    TopicExists {
        /// The topic.
        topic: String,
        /// Its write queues at a broker where their number differs.
        queues: i32,
    },
    /// The response cannot be decoded.
    #[error("malformed response from {address}: {what}")]
    Malformed {
        /// The server.
        address: String,
        /// What is wrong with it.
        what: String,
    },
    /// A file of this client cannot be read or written.
    #[error("{0}")]
    File(String),
    /// The client was closed.
    #[error("the client is closed")]
    Closed,
}

/// Why a client got no response, as far as that points to TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConnectionFailure {
    /// The server's certificate was not accepted.
    Certificate,
    /// The TLS handshake failed otherwise, or timed out.
    Handshake,
    /// The server closed the connection, as one does that requires TLS.
    Closed,
}

impl ConnectionFailure {
    /// Classifies the error of a connection attempt.
    pub(super) fn of(error: &io::Error) -> Option<ConnectionFailure> {
        if is_about_certificate(error) {
            Some(ConnectionFailure::Certificate)
        } else {
            is_about_handshake(error).then_some(ConnectionFailure::Handshake)
        }
    }
}

impl Error {
    /// No NameServer has responded, and `last` is the error from the last one tried.
    pub(super) fn no_nameserver(last: Option<&Error>) -> Error {
        let failure = match last {
            Some(Error::Disconnected { .. }) => Some(ConnectionFailure::Closed),
            last => last.and_then(Error::connection_failure),
        };
        Error::NoNameServer { reason: last.map(Error::to_string).unwrap_or_default(), failure }
    }

    /// Whether a retry may succeed, later or on another server.
    pub fn retryable(&self) -> bool {
        match self {
            Error::Invalid(_)
            | Error::TopicExists { .. }
            | Error::Malformed { .. }
            | Error::File(_)
            | Error::Closed => false,
            Error::Refused { code, .. } => RETRYABLE_CODES.contains(code),
            Error::NoRoute { .. }
            | Error::NoNameServer { .. }
            | Error::NoBroker { .. }
            | Error::Unreachable { .. }
            | Error::TimedOut { .. }
            | Error::Disconnected { .. }
            | Error::Unconfirmed { .. }
            | Error::Busy { .. } => true,
        }
    }

    /// Whether the server may have executed the request despite the error.
    pub fn outcome_unknown(&self) -> bool {
        matches!(
            self,
            Error::TimedOut { .. } | Error::Disconnected { .. } | Error::Unconfirmed { .. } | Error::Malformed { .. }
        )
    }

    /// The response code of a refusal.
    pub fn code(&self) -> Option<i32> {
        match self {
            Error::Refused { code, .. } => Some(*code),
            _ => None,
        }
    }

    /// The detailed reason of a refusal, for response codes that have several causes.
    pub fn reason(&self) -> Option<Reason> {
        match self {
            Error::Refused { reason, .. } => *reason,
            _ => None,
        }
    }

    /// The kind of connection failure, if it suggests a TLS problem.
    pub(crate) fn connection_failure(&self) -> Option<ConnectionFailure> {
        match self {
            Error::NoNameServer { failure, .. } | Error::Unreachable { failure, .. } => *failure,
            _ => None,
        }
    }
}

/// The response codes after which RocketMQ's producers retry on another broker.
pub(super) const RETRYABLE_CODES: [i32; 8] = [
    response::TOPIC_NOT_EXIST,
    response::SERVICE_NOT_AVAILABLE,
    response::SYSTEM_ERROR,
    response::SYSTEM_BUSY,
    response::NO_PERMISSION,
    response::NO_BUYER_ID,
    response::NOT_IN_CURRENT_UNIT,
    response::GO_AWAY,
];

fn code_name(code: i32) -> String {
    response::name(code).map_or_else(String::new, |name| format!(", {name}"))
}

/// The broker name in an [`Error::NoBroker`] for a request that any broker could have served.
pub(crate) const ANY_BROKER: &str = "any";

fn no_broker(broker: &str) -> String {
    match broker {
        ANY_BROKER => "no broker is registered".to_owned(),
        _ => format!("broker `{broker}` has no address in the routes"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::instance::refusal;
    use crate::proto::remoting::Command;

    #[test]
    fn a_refusal_keeps_its_reason_whatever_its_words() {
        let remark = "authentication is fine";
        let answer = Command { remark: Some(remark.into()), ..Command::request(response::NO_PERMISSION) };
        let error = refusal("a:1", answer.with("reason", "LACKS_RIGHT"));
        let reason = Some(Reason::LacksRight);
        assert_eq!(error.reason(), reason);
        assert_eq!(error, Error::Refused { address: "a:1".into(), code: 16, reason, remark: remark.into() });
    }

    #[test]
    fn a_nameserver_that_closes_the_connection_is_recognized() {
        let last = Error::Disconnected { address: "a:1".into() };
        assert_eq!(Error::no_nameserver(Some(&last)).connection_failure(), Some(ConnectionFailure::Closed));
    }

    #[test]
    fn errors_say_whether_a_retry_can_help() {
        let refused = |code| Error::Refused { address: "a:1".into(), code, reason: None, remark: "no".into() };
        assert_eq!(refused(2).to_string(), "a:1 refused: no (code 2, SYSTEM_BUSY)");
        assert!(refused(2).retryable() && !refused(2).outcome_unknown());
        assert!(!refused(13).retryable());
        let late = Error::TimedOut { address: "a:1".into(), limit_ms: 3000 };
        assert!(late.retryable() && late.outcome_unknown());
        assert!(!Error::Closed.retryable());
    }
}
