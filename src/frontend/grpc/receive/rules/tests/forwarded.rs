use super::*;
use crate::frontend::grpc::receive::rules::forwarded::{Command, Event, Forwarded};
use crate::proto::remoting::{self, response};

#[test]
fn each_end_of_a_forwarded_pop_gets_its_status_and_only_an_unclear_one_is_repeated() {
    let responded = |code| Event::Responded(remoting::Command::request(code));
    let not_subscribed = remoting::Command::request(response::SUBSCRIPTION_NOT_EXIST);
    let not_subscribed = Event::Responded(not_subscribed.with("reason", "LITE_NOT_SUBSCRIBED"));
    let no_master = Event::Failed(Status::refusal(code::HA_NOT_AVAILABLE, "no master"));
    let finish = |code| format!("finish with {code}");
    for (kind, event, expected, is_lost) in [
        (Plain, responded(response::SUCCESS), "deliver".to_owned(), false),
        (Plain, responded(response::POLLING_TIMEOUT), finish(code::MESSAGE_NOT_FOUND), false),
        (Plain, responded(response::PULL_NOT_FOUND), finish(code::MESSAGE_NOT_FOUND), false),
        (Plain, responded(response::NO_PERMISSION), finish(code::FORBIDDEN), false),
        (Plain, responded(response::SYSTEM_ERROR), finish(code::INTERNAL_SERVER_ERROR), true),
        (Plain, not_subscribed.clone(), finish(code::INTERNAL_SERVER_ERROR), false),
        (Plain, Event::Failed(failure()), finish(failure().code), true),
        (Plain, no_master, finish(code::MESSAGE_NOT_FOUND), true),
        (Fifo, Event::MasterReplaced, finish(code::MESSAGE_NOT_FOUND), true),
        (Lite, Event::MasterReplaced, finish(code::MESSAGE_NOT_FOUND), false),
        (Lite, responded(response::NO_PERMISSION), finish(code::FORBIDDEN), false),
        (Lite, not_subscribed, "resubscribe".to_owned(), false),
    ] {
        let sent = Forwarded { kind, is_sent: true };
        let command = match sent.on(event.clone()) {
            Command::Deliver(_) => "deliver".to_owned(),
            Command::Resubscribe => "resubscribe".to_owned(),
            Command::Finish(status) => finish(status.code),
        };
        assert_eq!((command, sent.is_lost(&event)), (expected, is_lost), "{kind:?} {event:?}");
        assert!(!Forwarded { kind, is_sent: false }.is_lost(&event));
    }
}
