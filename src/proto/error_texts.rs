//! The only code that reads the text of an error or a remark; `tests/tidy.rs` refuses it elsewhere.
//!
//! Text is all that comes from Apache RocketMQ, and from metaq up to 0.4.0, which sends no [`Reason`]. It is also all that
//! the released variants of `client::Error` can hold. Those releases read our texts in turn, so `compat/error_tests.rs` pins them.

use super::remoting::{Reason, response};
use super::{key_pause, key_queues};

// Apache RocketMQ, and metaq up to 0.4.0.

/// The reason of an error response that has no field `reason`.
///
/// A remark can repeat a name that the caller chose. So access control's remarks are recognized by their prefixes.
pub(crate) fn reason_of_remark(code: i32, remark: &str) -> Option<Reason> {
    let begins = |text: &str| remark.starts_with(text);
    let has = |text: &str| remark.contains(text);
    Some(match code {
        response::NO_PERMISSION if begins("authentication") => Reason::Unauthenticated,
        response::NO_PERMISSION if begins("access denied: user") && has("lacks the right") => Reason::LacksRight,
        response::NO_PERMISSION if begins("access denied: user") && has("has no right at all") => Reason::NoRights,
        response::NO_PERMISSION if begins("access denied: these are not the NameServer's") => Reason::UserUnchecked,
        response::NO_PERMISSION if begins("access denied") => Reason::AccessDenied,
        response::NO_PERMISSION if begins("only a super user") => Reason::AccessDenied,
        response::NO_PERMISSION if begins("this is the last enabled super user") => Reason::AccessDenied,
        response::NO_PERMISSION if begins("user") && has("may create") => Reason::TopicLimit,
        response::NO_PERMISSION if has("black list") => Reason::ProtectedSetting,
        response::SYSTEM_ERROR if has("does not support consumer to filter message by SQL92") => {
            Reason::SqlFilterDisabled
        }
        response::SYSTEM_ERROR if begins("AskOthers") => Reason::UnsafePromotion,
        response::SYSTEM_ERROR if begins("the in-sync set has not confirmed the change") => Reason::NotConfirmed,
        response::SYSTEM_ERROR if begins("store failed") && has("may or may not") => Reason::OutcomeUnknown,
        response::SYSTEM_BUSY if has("from the bucket") => Reason::BucketBusy,
        response::INVALID_PARAMETER if begins("wrong kind of group") => Reason::WrongGroupKind,
        response::INVALID_PARAMETER if begins("wrong parent topic") => Reason::WrongLiteParent,
        response::SUBSCRIPTION_NOT_EXIST if begins("this broker has no set of lite topics") => {
            Reason::LiteNotSubscribed
        }
        _ => return None,
    })
}

/// The reason of a controller that refuses a broker's start, and sends no `reason`.
pub(crate) fn reason_of_refused_start(refusal: &str) -> Option<Reason> {
    refusal.starts_with("its group was retired").then_some(Reason::GroupRetired)
}

/// Whether an Apache broker has accepted the credentials, and only a permission is missing.
pub(crate) fn apache_misses_right(remark: &str) -> bool {
    remark.contains("no permission to access") || remark.contains("Need admin permission")
}

/// Whether an Apache server lacks what was asked for. It often has one code for that and for other errors.
pub(crate) fn says_not_found(remark: &str) -> bool {
    remark.contains("not found")
}

/// Whether a broker does not know the topic attribute for key queues.
pub(crate) fn refuses_key_queues(remark: &str) -> bool {
    remark.contains(&format!("unsupported key: {}", key_queues::ATTRIBUTE))
}

/// Whether a broker does not know the topic attribute for a pause.
pub(crate) fn refuses_key_pause(remark: &str) -> bool {
    remark.contains(&format!("unsupported key: {}", key_pause::ATTRIBUTE))
}

// Remarks that carry values. Their parts are separated by `; `.

/// What a query by key that found nothing says about how far back the index goes.
pub(crate) fn index_reach(remark: &str) -> Option<&str> {
    remark.split_once("; ").map(|(_, reach)| reach)
}

/// The broker's new advertised address, after a change of settings.
pub(crate) fn new_address(remark: &str) -> Option<&str> {
    remark.split("; ").find_map(|part| part.strip_prefix("routes now name this broker as "))
}

/// Whether a changed setting takes effect only at the next start.
pub(crate) fn needs_restart(remark: &str, key: &str) -> bool {
    let keys = remark.split("; ").find_map(|part| part.strip_prefix("restart required for: "));
    keys.is_some_and(|keys| keys.split(", ").any(|listed| listed == key))
}

/// If a change of settings has given this key another value than the one asked for: the warning, and that value.
pub(crate) fn replaced_setting<'a>(remark: &'a str, key: &str) -> Option<(&'a str, &'a str)> {
    let part = remark.split("; ").find(|part| part.strip_prefix(key).is_some_and(|rest| rest.starts_with(' ')))?;
    Some((part, part.strip_suffix(" is used")?.rsplit_once(": ")?.1))
}

/// Whether a change of settings has ignored this key.
pub(crate) fn ignores_setting(remark: &str, key: &str) -> bool {
    remark.contains(&format!("`{key}`"))
}

// The variants of `client::Error`, which can get no further field.

/// The remark for `Error::Refused`. If the server's `reason` cannot be derived from the remark's text, the remark is
/// prefixed with the reason's name.
pub(crate) fn client_remark(code: i32, reason: Option<Reason>, remark: String) -> String {
    match reason {
        Some(reason) if reason_of_remark(code, &remark) != Some(reason) => format!("{}: {remark}", reason.name()),
        _ => remark,
    }
}

/// The reason that [`client_remark`] was given.
pub(crate) fn reason_of_client_remark(code: i32, remark: &str) -> Option<Reason> {
    let named = remark.split_once(": ").and_then(|(name, _)| Reason::named(name));
    named.or_else(|| reason_of_remark(code, remark))
}

/// Why a client got no response, as far as that points to TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConnectionFailure {
    /// A certificate was not accepted.
    Certificate,
    /// The TLS handshake failed otherwise, or timed out.
    Handshake,
    /// The server closed the connection, as one does that requires TLS.
    Closed,
}

/// Reads the `reason` of `Error::Unreachable` or `Error::NoNameServer`.
pub(crate) fn connection_failure(reason: &str) -> Option<ConnectionFailure> {
    if reason.contains("certificate") {
        Some(ConnectionFailure::Certificate)
    } else if reason.contains("TLS") {
        Some(ConnectionFailure::Handshake)
    } else {
        reason.contains("was lost").then_some(ConnectionFailure::Closed)
    }
}

// Libraries.

/// Whether a TLS handshake met a certificate of X.509 version 1. rustls has no variant for this cause.
pub(crate) fn is_about_certificate_version(error: &std::io::Error) -> bool {
    error.to_string().contains("UnsupportedCertVersion")
}

/// What the YAML parser has expected, in an operator's words. The parser names it only as text.
pub(crate) fn expected_yaml(expected: &str) -> Option<&'static str> {
    let kinds =
        [("sequence", "a list"), ("mapping", "keys with values, as in `key: value`"), ("scalar", "a single value")];
    kinds.into_iter().find(|(token, _)| expected.contains(token)).map(|(_, words)| words)
}
