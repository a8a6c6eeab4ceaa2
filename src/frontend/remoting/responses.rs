//! Addresses a response to its request, and encodes broker errors as responses.

use crate::broker::send::SendRules;
use crate::broker::send_back::Keeps;
use crate::broker::BrokerError;
use crate::net::Answer;
use crate::proto::remoting::{encode_response, request, Head, RawFrame, Response, Serialization};

/// How a request is to be answered.
#[derive(Clone, Copy, Debug)]
pub struct ReplyTo {
    /// The request's number.
    pub opaque: i32,
    /// The request's coding.
    pub serialization: Serialization,
    /// Nobody waits for an answer.
    pub oneway: bool,
}

impl ReplyTo {
    /// Of a request. A send-back whose client takes any response for a success counts as one-way, so that no refusal
    /// reaches it. The client then times out, and keeps the message.
    pub fn new(head: &Head<'_>, frame: &RawFrame<'_>) -> Self {
        let hides_refusal =
            head.code == request::CONSUMER_SEND_MSG_BACK && Keeps::of(head.language) == Keeps::WithoutResponse;
        ReplyTo { oneway: head.is_oneway() || hides_refusal, ..ReplyTo::of_success(head, frame) }
    }

    /// Of a request that has succeeded.
    pub(super) fn of_success(head: &Head<'_>, frame: &RawFrame<'_>) -> Self {
        ReplyTo { opaque: head.opaque, serialization: frame.serialization, oneway: head.is_oneway() }
    }

    /// Writes the answer.
    pub fn write(self, out: &mut Vec<u8>, response: &Response) {
        if !self.oneway {
            encode_response(out, self.serialization, self.opaque, response);
        }
    }

    /// The answer for later.
    pub fn answer(self, response: Response) -> Option<Answer> {
        (!self.oneway).then(|| Box::new(move |out: &mut Vec<u8>| self.write(out, &response)) as Answer)
    }
}

/// An error as the answer to a request.
pub fn refusal(error: &BrokerError) -> Response {
    Response::error(error.code(), error.to_string()).with_reason(error.reason())
}

/// The answer to a refused send: clients read region and trace switch from it too.
pub fn send_refusal(rules: &SendRules, error: &BrokerError) -> Response {
    refusal(error)
        .with("MSG_REGION", rules.region.clone())
        .with("TRACE_ON", if rules.trace_on { "true" } else { "false" })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::actors::state::store_failure;
    use crate::store::StoreError;

    #[test]
    fn a_request_that_met_the_deletion_of_its_topic_is_told_that_the_topic_is_gone() {
        let deleted = StoreError::QueueDeleted { topic: "Orders".into(), queue_id: 0 };
        let answer = refusal(&store_failure(&deleted));
        assert_eq!(answer.code, crate::proto::remoting::response::TOPIC_NOT_EXIST);
        assert!(answer.remark.is_some_and(|remark| remark.starts_with("topic[Orders] not exist")));
    }
}
