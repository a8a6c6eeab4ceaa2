//! The only code that reads the text of an error or a remark; `tests/tidy.rs` refuses it elsewhere.
//!
//! Text is all that comes from Apache RocketMQ, which sends no [`Reason`], and from some libraries.

use super::remoting::{Reason, response};
use super::{key_pause, key_queues};

// Apache RocketMQ.

/// The reason of an error response from an Apache server.
pub(crate) fn reason_of_remark(code: i32, remark: &str) -> Option<Reason> {
    match code {
        response::NO_PERMISSION if remark.contains("black list") => Some(Reason::ProtectedSetting),
        response::SYSTEM_ERROR if remark.contains("does not support consumer to filter message by SQL92") => {
            Some(Reason::SqlFilterDisabled)
        }
        response::SYSTEM_ERROR if remark.contains("Find prepared transaction message failed") => {
            Some(Reason::NoHalfMessage)
        }
        // Release 0.7.0 sends every reason but the one above, and these.
        response::SYSTEM_ERROR if remark.contains("half message does not belong") => Some(Reason::NoHalfMessage),
        response::ILLEGAL_OPERATION if remark.contains("has already ended: the first decision") => {
            Some(Reason::DecisionForgotten)
        }
        response::ILLEGAL_OPERATION if remark.contains("the first decision stands") => Some(Reason::TransactionDecided),
        response::SYSTEM_ERROR if remark.starts_with("store failed") && remark.contains("may or may not") => {
            Some(Reason::OutcomeUnknown)
        }
        _ => None,
    }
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

// metaq's remarks that carry values which have no field. Their parts are separated by `; `.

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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::remoting::Command;

    #[test]
    fn a_remark_decides_only_without_a_known_reason() {
        let remark = Some("Can not update config in black list.".to_owned());
        let apaches = Command { remark, ..Command::request(response::NO_PERMISSION) };
        assert_eq!(apaches.reason(), Some(Reason::ProtectedSetting));
        assert_eq!(apaches.clone().with("reason", "LACKS_RIGHT").reason(), Some(Reason::LacksRight));
        assert_eq!(apaches.with("reason", "OF_A_LATER_RELEASE").reason(), Some(Reason::ProtectedSetting));
    }

    #[test]
    fn an_unknown_outcome_at_the_last_release_is_no_refusal() {
        let remark = "store failed: the message may or may not be stored";
        assert_eq!(reason_of_remark(response::SYSTEM_ERROR, remark), Some(Reason::OutcomeUnknown));
        assert_eq!(reason_of_remark(response::SYSTEM_ERROR, "store failed: the disk is full"), None);
    }

    #[test]
    fn a_name_in_a_remark_is_not_taken_for_its_reason() {
        let remark = "User:access denied: user lacks the right is not found.";
        assert_eq!(reason_of_remark(response::NO_PERMISSION, remark), None);
    }
}
