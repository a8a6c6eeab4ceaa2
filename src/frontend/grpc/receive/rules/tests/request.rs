use super::*;
use crate::broker::pop::{BATCH_MAX, Hide, Holder};
use crate::frontend::grpc::receive::rules::request::Parameters;
use crate::proto::grpc::{Broker, FilterExpression, MessageQueue, ReceiveMessageRequest as Request, Time};

fn ms(ms: i64) -> Option<Time> {
    Some(Time::of_ms(ms))
}

fn valid() -> Request {
    Request { batch_size: 8, invisible_duration: ms(30_000), ..Request::default() }
}

fn holder() -> Holder {
    Holder::of("client", None)
}

fn parameters(request: &Request) -> Result<Parameters<'_>, Status> {
    Parameters::of(request, holder(), 10_000..=60_000)
}

#[test]
fn a_field_outside_its_bounds_is_refused_with_its_code() {
    let filter = Some(FilterExpression { kind: 9, expression: "a".into() });
    for (request, expected) in [
        (Request { batch_size: 1, ..valid() }, None),
        (Request { batch_size: 0, ..valid() }, Some(code::BAD_REQUEST)),
        (Request { attempt_id: Some("a".repeat(255)), ..valid() }, None),
        (Request { attempt_id: Some("a".repeat(256)), ..valid() }, Some(code::BAD_REQUEST)),
        (Request { invisible_duration: ms(10_000), ..valid() }, None),
        (Request { invisible_duration: ms(60_000), ..valid() }, None),
        (Request { invisible_duration: ms(9_999), ..valid() }, Some(code::ILLEGAL_INVISIBLE_TIME)),
        (Request { invisible_duration: ms(60_001), ..valid() }, Some(code::ILLEGAL_INVISIBLE_TIME)),
        (Request { invisible_duration: None, auto_renew: true, ..valid() }, None),
        (Request { filter_expression: filter, ..valid() }, Some(code::ILLEGAL_FILTER_EXPRESSION)),
    ] {
        assert_eq!(parameters(&request).err().map(|status| status.code), expected, "{request:?}");
    }
}

#[test]
fn the_parameters_have_the_batch_size_the_lease_and_the_named_broker() {
    let at = |name: &str| {
        let broker = Some(Broker { name: name.into(), ..Broker::default() });
        Some(MessageQueue { broker, ..MessageQueue::default() })
    };
    for (request, expected) in [
        (Request { message_queue: at("b"), ..valid() }, (8, Hide::For(30_000), Some("b"))),
        (Request { message_queue: at(""), ..valid() }, (8, Hide::For(30_000), None)),
        (
            Request { batch_size: i32::MAX, auto_renew: true, ..valid() },
            (BATCH_MAX as i32, Hide::WhileAlive(holder()), None),
        ),
    ] {
        let Parameters { messages_max, hide, broker_name, .. } = parameters(&request).unwrap();
        assert_eq!((messages_max, hide, broker_name), expected);
    }
}

#[test]
fn a_poll_ends_before_the_deadline_of_its_client() {
    for (poll_time, left_ms, expected_ms) in [
        (None, u64::MAX, 20_000),
        (ms(60_000), u64::MAX, 20_000),
        (ms(-5), u64::MAX, 0),
        (ms(5_000), 8_000, 5_000),
        (ms(5_000), 3_000, 2_000),
        (ms(5_000), 600, 300),
        (ms(5_000), 0, 0),
    ] {
        let request = Request { long_polling_timeout: poll_time, ..valid() };
        assert_eq!(parameters(&request).unwrap().wait_ms(left_ms), expected_ms, "{request:?}, {left_ms} ms left");
    }
}
