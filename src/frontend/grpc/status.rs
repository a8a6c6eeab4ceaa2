//! Maps broker errors and remoting response codes to the statuses of the gRPC protocol.

use crate::broker::BrokerError;
use crate::proto::grpc::{Status, Time, code};
use crate::proto::remoting::{Command, Reason, response};

impl From<BrokerError> for Status {
    fn from(error: BrokerError) -> Status {
        match error {
            BrokerError::TimerIllegal { .. } => Status::refusal(code::ILLEGAL_DELIVERY_TIME, error.to_string()),
            _ => of_remoting(error.code(), error.reason(), error.to_string()),
        }
    }
}

/// The status for another broker's error response.
pub(super) fn of_response(response: Command) -> Status {
    of_remoting(response.code, response.reason(), response.remark.unwrap_or_default())
}

/// The status for a response code of the remoting protocol, with its reason and remark.
pub(super) fn of_remoting(remoting: i32, reason: Option<Reason>, remark: String) -> Status {
    let is_about_user = || reason.is_some_and(|reason| reason == Reason::Unauthenticated || reason.is_about_rights());
    let code = match remoting {
        response::SUCCESS => return Status::ok(),
        response::SYSTEM_BUSY | response::POLLING_FULL => code::TOO_MANY_REQUESTS,
        response::REQUEST_CODE_NOT_SUPPORTED => code::NOT_IMPLEMENTED,
        response::FLUSH_DISK_TIMEOUT => code::MASTER_PERSISTENCE_TIMEOUT,
        response::SLAVE_NOT_AVAILABLE => code::HA_NOT_AVAILABLE,
        response::FLUSH_SLAVE_TIMEOUT => code::SLAVE_PERSISTENCE_TIMEOUT,
        response::LMQ_QUOTA_EXCEEDED => code::LITE_TOPIC_QUOTA_EXCEEDED,
        response::LITE_SUBSCRIPTION_QUOTA_EXCEEDED => code::LITE_SUBSCRIPTION_QUOTA_EXCEEDED,
        response::INVALID_PARAMETER if reason == Some(Reason::WrongGroupKind) => code::ILLEGAL_CONSUMER_GROUP,
        response::INVALID_PARAMETER if reason == Some(Reason::WrongLiteParent) => code::ILLEGAL_TOPIC,
        response::MESSAGE_ILLEGAL | response::INVALID_PARAMETER => code::BAD_REQUEST,
        response::NO_PERMISSION if is_about_user() => code::UNAUTHORIZED,
        response::NO_PERMISSION => code::FORBIDDEN,
        response::TOPIC_NOT_EXIST => code::TOPIC_NOT_FOUND,
        response::SUBSCRIPTION_GROUP_NOT_EXIST => code::CONSUMER_GROUP_NOT_FOUND,
        response::SUBSCRIPTION_PARSE_FAILED => code::ILLEGAL_FILTER_EXPRESSION,
        response::SYSTEM_ERROR if reason == Some(Reason::SqlFilterDisabled) => code::ILLEGAL_FILTER_EXPRESSION,
        response::ILLEGAL_OPERATION => code::PRECONDITION_FAILED,
        response::NO_MESSAGE => code::INVALID_RECEIPT_HANDLE,
        _ => code::INTERNAL_SERVER_ERROR,
    };
    Status::refusal(code, remark)
}

pub(super) fn stale_handle() -> Status {
    Status::refusal(code::INVALID_RECEIPT_HANDLE, "the receipt handle has expired, or its message was delivered again")
}

/// Converts an invisible time to ms, and checks its bounds. Programs match the first words of the error texts.
pub(super) fn invisible_ms(time: &Option<Time>, min: u64, max: u64) -> Result<u64, Status> {
    let why = match u64::try_from(time.as_ref().map_or(0, Time::ms)) {
        Ok(ms) if ms > max => format!("the invisibleTime is too large: the maximum is {max} ms"),
        Ok(ms) if ms >= min => return Ok(ms),
        _ => format!("the invisibleTime is too small: the minimum is {min} ms"),
    };
    Err(Status::refusal(code::ILLEGAL_INVISIBLE_TIME, why))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_of_another_broker_chooses_the_code() {
        for (remoting, name, expected) in [
            (response::NO_PERMISSION, "UNAUTHENTICATED", code::UNAUTHORIZED),
            (response::NO_PERMISSION, "LACKS_RIGHT", code::UNAUTHORIZED),
            (response::NO_PERMISSION, "TOPIC_LIMIT", code::FORBIDDEN),
            (response::INVALID_PARAMETER, "WRONG_GROUP_KIND", code::ILLEGAL_CONSUMER_GROUP),
            (response::INVALID_PARAMETER, "WRONG_LITE_PARENT", code::ILLEGAL_TOPIC),
            (response::INVALID_PARAMETER, "OF_A_LATER_RELEASE", code::BAD_REQUEST),
            (response::SYSTEM_ERROR, "SQL_FILTER_DISABLED", code::ILLEGAL_FILTER_EXPRESSION),
        ] {
            assert_eq!(of_response(Command::request(remoting).with("reason", name)).code, expected, "{name}");
        }
    }
}
