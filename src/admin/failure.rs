//! The errors of admin operations. Each has a kind, which decides the exit code or HTTP status, and may have hints.

use std::io;

use crate::client::{ConnectionFailure, Error};
use crate::proto::remoting::{Reason, response};
use crate::store::OpenError;

/// The class of an error. It determines a command's exit code and an HTTP response's status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Refused,
    NotFound,
    Usage,
    Unreachable,
}

/// An error for invalid command-line arguments.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct UsageError(pub String);

/// An operation's error, with its message, its kind and hints for the user.
#[derive(Debug, thiserror::Error)]
#[error("{what}")]
pub struct Failure {
    what: String,
    hints: Vec<String>,
    kind: Kind,
}

impl Failure {
    /// An error for an operation that was refused.
    pub fn refused(what: impl Into<String>) -> Failure {
        Failure { what: what.into(), hints: Vec::new(), kind: Kind::Refused }
    }

    /// An error for a topic, group or other object that does not exist.
    pub fn not_found(what: impl Into<String>) -> Failure {
        Failure { what: what.into(), hints: Vec::new(), kind: Kind::NotFound }
    }

    /// An error for invalid arguments.
    pub fn usage(what: impl Into<String>) -> Failure {
        Failure { what: what.into(), hints: Vec::new(), kind: Kind::Usage }
    }

    /// An error for a server that is unreachable or has timed out.
    pub fn unreachable(what: impl Into<String>) -> Failure {
        Failure { what: what.into(), hints: Vec::new(), kind: Kind::Unreachable }
    }

    /// Adds a hint on what to try next.
    pub fn hint(mut self, hint: impl Into<String>) -> Failure {
        self.hints.push(hint.into());
        self
    }
}

/// Formats an error with its chain of causes, omitting any cause whose text is already included.
pub fn story(error: &anyhow::Error) -> String {
    error.chain().map(ToString::to_string).fold(String::new(), |story, cause| {
        if story.contains(&cause) {
            story
        } else if story.is_empty() {
            cause
        } else {
            format!("{story}: {cause}")
        }
    })
}

pub fn kind(error: &anyhow::Error) -> Kind {
    for cause in error.chain() {
        if let Some(failure) = cause.downcast_ref::<Failure>() {
            return failure.kind;
        }
        if cause.is::<UsageError>() {
            return Kind::Usage;
        }
        if let Some(error) = cause.downcast_ref::<Error>() {
            return client_kind(error);
        }
        if let Some(error) = cause.downcast_ref::<io::Error>() {
            let unreachable = matches!(error.kind(), io::ErrorKind::ConnectionRefused | io::ErrorKind::TimedOut);
            return if unreachable { Kind::Unreachable } else { Kind::Refused };
        }
    }
    Kind::Refused
}

/// Whether the error is transient: the server has not decided on the request, has not confirmed it, or has changed its
/// role meanwhile. A message that may be stored is no such case, because a repeat would store it again.
pub(super) fn is_transient(error: &anyhow::Error) -> bool {
    let cause = error.downcast_ref::<Error>();
    let reason = cause.and_then(Error::reason);
    kind(error) == Kind::Unreachable && reason != Some(Reason::OutcomeUnknown)
        || matches!(reason, Some(Reason::NotConfirmed | Reason::UserUnchecked))
        || matches!(
            cause.and_then(Error::code),
            Some(response::SYSTEM_BUSY | response::SERVICE_NOT_AVAILABLE | response::CONTROLLER_NOT_LEADER)
        )
}

fn client_kind(error: &Error) -> Kind {
    match error {
        Error::Invalid(_) => Kind::Usage,
        Error::NoNameServer { .. }
        | Error::NoBroker { .. }
        | Error::Unreachable { .. }
        | Error::TimedOut { .. }
        | Error::Disconnected { .. }
        | Error::Unconfirmed { .. }
        | Error::Busy { .. } => Kind::Unreachable,
        _ if error.reason() == Some(Reason::OutcomeUnknown) => Kind::Unreachable,
        _ => Kind::Refused,
    }
}

/// The hints on what to try after this error, if any are known.
pub fn hints(error: &anyhow::Error) -> Vec<String> {
    for cause in error.chain() {
        if let Some(failure) = cause.downcast_ref::<Failure>() {
            return failure.hints.clone();
        }
        let hint = if let Some(error) = cause.downcast_ref::<OpenError>() {
            error.hint()
        } else if let Some(error) = cause.downcast_ref::<Error>() {
            client_hint(error)
        } else {
            cause.downcast_ref::<io::Error>().and_then(|error| match error.kind() {
                io::ErrorKind::AddrInUse => {
                    Some("stop the process that uses this address, or choose another one (see `--help`)")
                }
                io::ErrorKind::ConnectionRefused => Some(NO_NAMESERVER),
                _ => None,
            })
        };
        if let Some(hint) = hint {
            return vec![hint.to_owned()];
        }
    }
    Vec::new()
}

const NO_NAMESERVER: &str = "is a NameServer running there? `metaq up` starts one with a broker; `-n HOST:PORT` or \
                             NAMESRV_ADDR selects another";

fn client_hint(error: &Error) -> Option<&'static str> {
    if let Some(failure) = error.connection_failure() {
        return Some(tls_hint(failure));
    }
    match error {
        Error::NoNameServer { .. } => Some(NO_NAMESERVER),
        Error::NoRoute { .. } => Some("`metaq topic list` shows all topics, `metaq topic create TOPIC` creates one"),
        Error::NoBroker { .. } => {
            Some("`metaq cluster health` shows which brokers are registered and which have no master")
        }
        Error::Unreachable { .. } | Error::TimedOut { .. } | Error::Disconnected { .. } => {
            Some("`metaq cluster health` shows which brokers respond, and slow disks")
        }
        Error::Unconfirmed { .. } => Some("`metaq cluster health` shows slow disks and missing slaves"),
        Error::Busy { .. } => Some("try again, or reduce the number of requests in flight"),
        Error::Refused { code, .. } => refusal_hint(*code, error.reason()),
        _ => None,
    }
}

fn tls_hint(failure: ConnectionFailure) -> &'static str {
    match failure {
        ConnectionFailure::Certificate => {
            "`--tls-ca FILE` names the CA or the server's certificate; `--tls-cert FILE` presents your own"
        }
        ConnectionFailure::Handshake => "does the server have TLS? Its log says why it closed the connection",
        ConnectionFailure::Closed => {
            "if the server requires TLS, add `--tls-ca FILE`; its log says why it closed the connection"
        }
    }
}

fn refusal_hint(code: i32, reason: Option<Reason>) -> Option<&'static str> {
    Some(match (reason, code) {
        (Some(Reason::Unauthenticated), _) => {
            "give credentials with `--user NAME --secret-file FILE`, or save them with `metaq context create`"
        }
        (Some(Reason::LacksRight), _) => {
            "an administrator sees why with `metaq acl check`, and grants it with `metaq acl grant`"
        }
        (Some(Reason::TopicLimit), _) => "an administrator raises the limit with `metaq user update --topics`",
        (Some(Reason::SqlFilterDisabled), _) => "SQL92 filters need `enablePropertyFilter=true` in broker.conf",
        (Some(Reason::NotConfirmed), _) => "repeat the command when `metaq cluster health` shows no failure",
        (Some(Reason::OutcomeUnknown), _) => "`metaq cluster health` shows slow disks and missing slaves",
        (Some(Reason::BucketBusy), _) => "see `metaq tier status`",
        (None, response::NO_PERMISSION) => {
            "`metaq cluster health` shows a pause or a retirement; otherwise `metaq topic show TOPIC` shows the permission, \
             and `topic update --perm rw` changes it"
        }
        (None, response::SUBSCRIPTION_GROUP_NOT_EXIST) => "`metaq group list` shows all groups",
        (None, response::REQUEST_CODE_NOT_SUPPORTED) => {
            "check that `-n` names a NameServer, and not a broker; otherwise the server lacks this feature"
        }
        (None, response::SYSTEM_BUSY) => "the broker is busy; try again",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use anyhow::Context;

    use super::*;
    use crate::client::SendError;

    #[test]
    fn a_cause_is_told_once() {
        let error = anyhow::Error::from(SendError::from(Error::Invalid("the body is empty".into())));
        assert_eq!(story(&error), "the body is empty");
        assert_eq!((kind(&error), hints(&error)), (Kind::Usage, Vec::new()));
        let refused = io::Error::from(io::ErrorKind::ConnectionRefused);
        let error = Err::<(), _>(refused).context("it does not work").unwrap_err();
        assert_eq!(story(&error), "it does not work: connection refused");
        assert_eq!(kind(&error), Kind::Unreachable);
        let error = anyhow::Error::from(Failure::refused("no").hint("try").hint("again"));
        assert_eq!((kind(&error), hints(&error)), (Kind::Refused, vec!["try".to_owned(), "again".to_owned()]));
    }
}
