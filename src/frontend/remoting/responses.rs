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
    use crate::access::{Actions, ChangeError, Denied, Kind, Right};
    use crate::actors::state::{NotApplied, store_failure};
    use crate::broker::role::Step;
    use crate::ha::leadership::NotPromoted;
    use crate::proto::QueueOffset;
    use crate::proto::remoting::Reason;
    use crate::store::StoreError;

    #[test]
    fn each_refusal_has_the_code_and_the_reason_that_the_manual_gives() {
        let user = || "u".to_owned();
        let right = Right { kind: Kind::Topic, name: Some("t".into()), actions: Actions::SUB };
        let in_bucket = StoreError::InBucket { topic: "t".into(), queue_id: 0, offset: QueueOffset(7) };
        for (sent, code, reason) in [
            (Denied::Unsigned.response(), 16, "UNAUTHENTICATED"),
            (Denied::Signature(user()).response(), 16, "UNAUTHENTICATED"),
            (Denied::Disabled(user()).response(), 16, "UNAUTHENTICATED"),
            (Denied::Revoked(user()).response(), 16, "UNAUTHENTICATED"),
            (Denied::Lacks { user: user(), right }.response(), 16, "LACKS_RIGHT"),
            (Denied::NoRights(user()).response(), 16, "NO_RIGHTS"),
            (Denied::NeedsSuper("act").response(), 16, "ACCESS_DENIED"),
            (Denied::ClientId("c".into()).response(), 16, "ACCESS_DENIED"),
            (Denied::Unconfirmed.response(), 16, "USER_UNCHECKED"),
            (Denied::NeedsInnerCredentials.response(), 16, "ACCESS_DENIED"),
            (ChangeError::NeedsSuper.response(), 16, "ACCESS_DENIED"),
            (ChangeError::LastSuper.response(), 16, "ACCESS_DENIED"),
            (refusal(&BrokerError::TopicLimit { user: "u".into(), limit: 2, created: 2 }), 16, "TOPIC_LIMIT"),
            (refusal(&BrokerError::ProtectedKey), 16, "PROTECTED_SETTING"),
            (refusal(&BrokerError::Sql92Disabled), 1, "SQL_FILTER_DISABLED"),
            (refusal(&BrokerError::LiteGroup { group: "g".into(), why: "is wrong" }), 29, "WRONG_GROUP_KIND"),
            (refusal(&BrokerError::LiteParent { topic: "t".into(), why: "is wrong".into() }), 29, "WRONG_LITE_PARENT"),
            (refusal(&BrokerError::LiteNotSubscribed), 24, "LITE_NOT_SUBSCRIBED"),
            (refusal(&store_failure(&in_bucket)), 2, "BUCKET_BUSY"),
            (refusal(&store_failure(&StoreError::Bucket { what: "down".into() })), 2, "BUCKET_BUSY"),
            (refusal(&NotApplied::NotConfirmed.into()), 1, "NOT_CONFIRMED"),
        ] {
            let expected = Response::error(code, sent.remark.clone().unwrap()).with("reason", reason);
            assert_eq!(sent, expected);
        }
        let unsafe_promotion = NotPromoted::StepFailed { step: Step::AskOthers, why: "no".into() };
        assert_eq!(unsafe_promotion.reason(), Some(Reason::UnsafePromotion));
    }

    #[test]
    fn a_request_that_met_the_deletion_of_its_topic_is_told_that_the_topic_is_gone() {
        let deleted = StoreError::QueueDeleted { topic: "Orders".into(), queue_id: 0 };
        let answer = refusal(&store_failure(&deleted));
        assert_eq!(answer.code, crate::proto::remoting::response::TOPIC_NOT_EXIST);
        assert!(answer.remark.is_some_and(|remark| remark.starts_with("topic[Orders] not exist")));
    }
}
