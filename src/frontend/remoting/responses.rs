//! Addresses a response to its request, and encodes broker errors as responses.

use crate::broker::BrokerError;
use crate::broker::send::SendRules;
use crate::broker::send_back::Keeps;
use crate::net::Answer;
use crate::proto::remoting::requests::SendRefusal;
use crate::proto::remoting::{Head, RawFrame, Response, Serialization, encode_response, request};

/// What is needed to address the response to a request.
#[derive(Clone, Copy, Debug)]
pub struct ReplyTo {
    /// The request's id, which the response repeats.
    pub opaque: i32,
    /// The request's header serialization, which the response uses too.
    pub serialization: Serialization,
    /// Whether no response is to be sent.
    pub oneway: bool,
}

impl ReplyTo {
    /// The addressing for any response to a request. A send-back counts as one-way if its client mistakes any response
    /// for a success, so that no refusal reaches it. The client then times out, and keeps the message.
    pub fn new(head: &Head<'_>, frame: &RawFrame<'_>) -> Self {
        let hides_refusal =
            head.code == request::CONSUMER_SEND_MSG_BACK && Keeps::of(head.language) == Keeps::WithoutResponse;
        ReplyTo { oneway: head.is_oneway() || hides_refusal, ..ReplyTo::of_success(head, frame) }
    }

    /// The addressing for a successful response, which a send-back gets too.
    pub(super) fn of_success(head: &Head<'_>, frame: &RawFrame<'_>) -> Self {
        ReplyTo { opaque: head.opaque, serialization: frame.serialization, oneway: head.is_oneway() }
    }

    /// Appends the response to `out`, unless the request is one-way.
    pub fn write(self, out: &mut Vec<u8>, response: &Response) {
        if !self.oneway {
            encode_response(out, self.serialization, self.opaque, response);
        }
    }

    /// Wraps `response` to be written later; `None` for a one-way request.
    pub fn answer(self, response: Response) -> Option<Answer> {
        (!self.oneway).then(|| Box::new(move |out: &mut Vec<u8>| self.write(out, &response)) as Answer)
    }
}

/// The response for a broker error.
pub fn refusal(error: &BrokerError) -> Response {
    Response::error(error.code(), error.to_string()).with_reason(error.reason())
}

/// The response to a refused send. Clients read the region and the trace switch from it too.
pub fn send_refusal(rules: &SendRules, error: &BrokerError) -> Response {
    refusal(error).with_ext(&SendRefusal { region: rules.region.as_str().into(), trace_on: Some(rules.trace_on) })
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
