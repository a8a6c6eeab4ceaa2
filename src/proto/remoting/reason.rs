//! The ext field `reason` of an error response. It tells errors apart that have the same response code.

use super::requests::ErrorReason;
use super::{Command, Response};
use crate::proto::error_texts;

/// Why a request was refused, where a receiver acts on more than the code. A reason reveals no more than its remark does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Reason {
    /// The request is unsigned, or its credentials are not accepted. An unknown user and a wrong secret look the same.
    Unauthenticated,
    /// The user lacks a right that a policy can grant.
    LacksRight,
    /// The user has no right at all, so its large request was not decoded.
    NoRights,
    /// Access control refuses, and no policy can change that.
    AccessDenied,
    /// A NameServer has reached no broker that could check the user.
    UserUnchecked,
    /// The user has created as many topics as it may.
    TopicLimit,
    /// No request may change this setting.
    ProtectedSetting,
    /// `enablePropertyFilter` is off.
    SqlFilterDisabled,
    /// The message is in object storage, and is not loaded.
    BucketBusy,
    /// The request needs a lite group and names another one, or the reverse.
    WrongGroupKind,
    /// The topic is not the parent that the lite request needs.
    WrongLiteParent,
    /// The broker does not know the client's set of lite topics.
    LiteNotSubscribed,
    /// The master has made a change, and its in-sync set has not saved it in time.
    NotConfirmed,
    /// The request's record may be in the log, but its fsync or replication is not confirmed.
    OutcomeUnknown,
    /// Other slaves may have acknowledged messages that the slave to be promoted lacks.
    UnsafePromotion,
    /// The broker's replica group was retired.
    GroupRetired,
    /// Another broker is registered with this name and id.
    NameTaken,
    /// An earlier transaction with the same order key is still open.
    TransactionWaits,
    /// The transaction has ended, and not as the request says.
    TransactionDecided,
    /// The transaction has ended, and the broker no longer remembers how.
    DecisionForgotten,
    /// The broker does not have the half message that the request names.
    NoHalfMessage,
}

impl Reason {
    /// The names on the wire. They never change, and docs/compatibility.md lists them.
    pub(crate) const NAMES: [(Reason, &'static str); 21] = [
        (Reason::Unauthenticated, "UNAUTHENTICATED"),
        (Reason::LacksRight, "LACKS_RIGHT"),
        (Reason::NoRights, "NO_RIGHTS"),
        (Reason::AccessDenied, "ACCESS_DENIED"),
        (Reason::UserUnchecked, "USER_UNCHECKED"),
        (Reason::TopicLimit, "TOPIC_LIMIT"),
        (Reason::ProtectedSetting, "PROTECTED_SETTING"),
        (Reason::SqlFilterDisabled, "SQL_FILTER_DISABLED"),
        (Reason::BucketBusy, "BUCKET_BUSY"),
        (Reason::WrongGroupKind, "WRONG_GROUP_KIND"),
        (Reason::WrongLiteParent, "WRONG_LITE_PARENT"),
        (Reason::LiteNotSubscribed, "LITE_NOT_SUBSCRIBED"),
        (Reason::NotConfirmed, "NOT_CONFIRMED"),
        (Reason::OutcomeUnknown, "OUTCOME_UNKNOWN"),
        (Reason::UnsafePromotion, "UNSAFE_PROMOTION"),
        (Reason::GroupRetired, "GROUP_RETIRED"),
        (Reason::NameTaken, "NAME_TAKEN"),
        (Reason::TransactionWaits, "TRANSACTION_WAITS"),
        (Reason::TransactionDecided, "TRANSACTION_DECIDED"),
        (Reason::DecisionForgotten, "DECISION_FORGOTTEN"),
        (Reason::NoHalfMessage, "NO_HALF_MESSAGE"),
    ];

    pub(crate) fn name(self) -> &'static str {
        Reason::NAMES.iter().find(|(reason, _)| *reason == self).expect("every reason has a name").1
    }

    /// Parses a wire name. `None` for a reason that a later release has added.
    pub(crate) fn named(name: &str) -> Option<Reason> {
        Reason::NAMES.iter().find(|(_, known)| *known == name).map(|(reason, _)| *reason)
    }

    /// Whether access control has refused a caller for something other than its credentials.
    pub(crate) fn is_about_rights(self) -> bool {
        matches!(self, Reason::LacksRight | Reason::NoRights | Reason::AccessDenied)
    }
}

impl Response {
    /// With the field `reason`, if there is one.
    pub(crate) fn with_reason(self, reason: Option<Reason>) -> Response {
        self.with_ext(&ErrorReason { name: reason.map(|reason| reason.name().into()) })
    }
}

impl Command {
    /// The reason of an error response. The remark decides only if no known reason came.
    pub(crate) fn reason(&self) -> Option<Reason> {
        let sent = ErrorReason::of(self).name.as_deref().and_then(Reason::named);
        sent.or_else(|| error_texts::reason_of_remark(self.code, self.remark.as_deref()?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_lists_every_reason() {
        let manual = include_str!("../../../docs/compatibility.md");
        for (_, name) in Reason::NAMES {
            assert!(manual.contains(&format!("| `{name}` |")), "{name}");
        }
    }
}
