//! Errors as answers.

use crate::broker::send::SendRules;
use crate::broker::BrokerError;
use crate::proto::remoting::Response;

/// An error as the answer to a request.
pub fn refusal(error: &BrokerError) -> Response {
    Response::error(error.code(), error.to_string())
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
