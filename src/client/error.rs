//! The client's error type, which also tells whether a retry can help.

use crate::proto::error_texts::{self, ConnectionFailure};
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
        /// The server's error text.
        remark: String,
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

impl Error {
    /// Whether a retry may succeed, later or on another server.
    pub fn retryable(&self) -> bool {
        match self {
            Error::Invalid(_) | Error::Malformed { .. } | Error::File(_) | Error::Closed => false,
            Error::Refused { code, .. } => RETRYABLE_CODES.contains(code),
            Error::NoRoute { .. }
            | Error::NoNameServer { .. }
            | Error::NoBroker { .. }
            | Error::Unreachable { .. }
            | Error::TimedOut { .. }
            | Error::Disconnected { .. }
            | Error::Busy { .. } => true,
        }
    }

    /// Whether the server may have executed the request despite the error.
    pub fn outcome_unknown(&self) -> bool {
        matches!(self, Error::TimedOut { .. } | Error::Disconnected { .. } | Error::Malformed { .. })
    }

    /// The response code of a refusal.
    pub fn code(&self) -> Option<i32> {
        match self {
            Error::Refused { code, .. } => Some(*code),
            _ => None,
        }
    }

    /// The detailed reason of a refusal, for response codes that have several causes.
    pub(crate) fn reason(&self) -> Option<Reason> {
        match self {
            Error::Refused { code, remark, .. } => error_texts::reason_of_client_remark(*code, remark),
            _ => None,
        }
    }

    /// The kind of connection failure, if it suggests a TLS problem.
    pub(crate) fn connection_failure(&self) -> Option<ConnectionFailure> {
        match self {
            Error::NoNameServer { reason } | Error::Unreachable { reason, .. } => {
                error_texts::connection_failure(reason)
            }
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
        let known = "access denied: user `u` lacks the right Pub on Topic:t";
        for (sent, shown) in [(known, known), ("authentication is fine", "LACKS_RIGHT: authentication is fine")] {
            let answer = Command { remark: Some(sent.into()), ..Command::request(response::NO_PERMISSION) };
            let error = refusal("a:1", answer.with("reason", "LACKS_RIGHT"));
            assert_eq!(error.reason(), Some(Reason::LacksRight));
            assert_eq!(error, Error::Refused { address: "a:1".into(), code: 16, remark: shown.into() });
        }
    }

    #[test]
    fn a_nameserver_that_closes_the_connection_is_recognized() {
        let reason = Error::Disconnected { address: "a:1".into() }.to_string();
        assert_eq!(Error::NoNameServer { reason }.connection_failure(), Some(ConnectionFailure::Closed));
    }

    #[test]
    fn errors_say_whether_a_retry_can_help() {
        let refused = |code| Error::Refused { address: "a:1".into(), code, remark: "no".into() };
        assert_eq!(refused(2).to_string(), "a:1 refused: no (code 2, SYSTEM_BUSY)");
        assert!(refused(2).retryable() && !refused(2).outcome_unknown());
        assert!(!refused(13).retryable());
        let late = Error::TimedOut { address: "a:1".into(), limit_ms: 3000 };
        assert!(late.retryable() && late.outcome_unknown());
        assert!(!Error::Closed.retryable());
    }
}
