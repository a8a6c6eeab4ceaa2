use std::time::Duration;

use super::*;
use crate::frontend::grpc::places::ConsumeKind;
use crate::frontend::grpc::receive::rules::search::{Command, Event, Search, Target};
use crate::frontend::grpc::receive::rules::sources::{
    AFTER_FALSE_ALARM, Notification, Probe, RETRY_AFTER, SOURCES_MAX, Sources,
};
use crate::proto::remoting::{self, response};

/// One client, and a cluster in which no notification ends by itself.
struct Driver {
    sources: Sources,
    kind: ConsumeKind,
    now: Duration,
    /// The brokers in the route, and those of them that have a master.
    brokers: usize,
    masters: &'static [&'static str],
}

impl Driver {
    fn new(kind: ConsumeKind) -> Driver {
        Driver { sources: Sources::default(), kind, now: Duration::from_secs(1), brokers: 3, masters: &["a", "b", "c"] }
    }

    /// Runs a receive that names broker `b`, and lists what it did. The master `full` has messages, and `broken` fails.
    fn receive(&mut self, wait_ms: u64, full: &str, broken: &str) -> String {
        let mut search = Search::new(source("b"), self.kind, wait_ms, self.now);
        let mut done = Vec::new();
        let mut event = Event::Began;
        let last = loop {
            let step = search.on(event, &mut self.sources, self.now);
            for target in step.watch {
                if self.sources.begin_watch(&target.source).is_some() {
                    done.push(format!("watch {}", target.source.broker_name));
                }
            }
            event = match step.command {
                Command::ReadRoute => {
                    let masters = self.masters.iter().map(|name| Target { source: source(name), place: Place::Here });
                    Event::RouteRead { masters: masters.collect(), brokers: self.brokers }
                }
                Command::Poll(Target { source: Source { broker_name, .. }, .. }) => {
                    done.push(format!("poll {broker_name}"));
                    Event::Polled(if full.contains(&broker_name) {
                        Ok(())
                    } else if broken.contains(&broker_name) {
                        Err(failure())
                    } else {
                        Err(no_message())
                    })
                }
                Command::Wait(limit) => {
                    done.push(format!("wait {}", limit.as_millis()));
                    self.now += limit;
                    Event::Woken
                }
                Command::LongPoll { target, wait_ms } => {
                    break format!("long poll {} {wait_ms}", target.source.broker_name);
                }
                Command::Finish(Ok(())) => break "delivered".to_owned(),
                Command::Finish(Err(status)) => break code::name(status.code).to_string(),
            };
        };
        self.now += Duration::from_millis(1);
        done.push(last);
        done.join(", ")
    }
}

#[test]
fn a_first_receive_polls_the_named_master_and_then_the_others() {
    for (kind, full, broken, expected) in [
        (Plain, "abc", "", "poll b, delivered"),
        (Plain, "c", "", "poll b, watch b, poll a, watch a, poll c, delivered"),
        (Plain, "", "", "poll b, watch b, poll a, watch a, poll c, watch c, wait 1000, wait 500, MESSAGE_NOT_FOUND"),
        (Plain, "c", "a", "poll b, watch b, poll a, watch a, poll c, delivered"),
        (Plain, "c", "b", "poll b, INTERNAL_SERVER_ERROR"),
        (Lite, "c", "a", "poll b, watch b, poll a, INTERNAL_SERVER_ERROR"),
    ] {
        assert_eq!(Driver::new(kind).receive(1_500, full, broken), expected, "{kind:?}, {full} full, {broken} broken");
    }
}

#[test]
fn the_route_decides_between_a_search_a_long_poll_and_a_refusal() {
    for (brokers, masters, expected) in [
        (0, &[][..], "FORBIDDEN"),
        (1, &["a"], "long poll a 500"),
        (1, &[], "wait 500, MESSAGE_NOT_FOUND"),
        // The other broker may get a master during the receive.
        (2, &["a"], "poll a, watch a, wait 500, MESSAGE_NOT_FOUND"),
    ] {
        assert_eq!(Driver { brokers, masters, ..Driver::new(Plain) }.receive(500, "", ""), expected);
    }
}

#[test]
fn busy_masters_take_turns() {
    let mut client = Driver::new(Plain);
    for name in ["b", "a", "c", "b", "a"] {
        assert_eq!(client.receive(500, "abc", ""), format!("poll {name}, delivered"));
    }
}

#[test]
fn a_quiet_master_is_polled_again_only_after_news_or_without_a_poll_time() {
    for (notification, wait_ms, expected) in [
        (None, 500, "wait 500, MESSAGE_NOT_FOUND"),
        (None, 0, "poll b, poll a, delivered"),
        (Some(Notification::Messages), 500, "poll a, delivered"),
        (Some(Notification::Refused), 500, "poll a, delivered"),
        (Some(Notification::Nothing), 500, "watch a, wait 500, MESSAGE_NOT_FOUND"),
        (Some(Notification::Unanswered), 500, "watch a, wait 500, MESSAGE_NOT_FOUND"),
    ] {
        let mut client = Driver::new(Plain);
        client.receive(500, "", "");
        if let Some(notification) = notification {
            client.sources.on_notification(&source("a"), notification);
        }
        assert_eq!(client.receive(wait_ms, "a", ""), expected, "{notification:?}");
    }
}

#[test]
fn a_busy_master_does_not_keep_an_idle_one_unwatched() {
    let mut client = Driver::new(Plain);
    client.receive(500, "", "");
    client.sources.on_notification(&source("b"), Notification::Messages);
    client.sources.on_notification(&source("c"), Notification::Nothing);
    assert_eq!(client.receive(500, "b", ""), "watch c, poll b, delivered");
}

#[test]
fn the_named_master_reports_its_error_in_every_receive_except_to_a_lite_consumer() {
    for (kind, expected) in [(Plain, "poll b, INTERNAL_SERVER_ERROR"), (Lite, "watch b, poll a, delivered")] {
        let mut client = Driver::new(kind);
        client.receive(500, "a", "b");
        assert_eq!(client.receive(500, "a", "b"), expected, "{kind:?}");
    }
}

#[test]
fn a_watch_pauses_after_a_failure_or_a_false_alarm() {
    let a = source("a");
    let mut sources = Sources::default();
    sources.on_failure(&a);
    assert!(!sources.has_begun(&a));
    assert_eq!(sources.begin_watch(&a), Some(RETRY_AFTER));
    assert_eq!(sources.begin_watch(&a), None);

    sources.on_notification(&a, Notification::Messages);
    assert_eq!(sources.begin_watch(&a), None);
    sources.on_no_message(&a);
    assert!(sources.has_begun(&a));
    assert_eq!(sources.begin_watch(&a), Some(AFTER_FALSE_ALARM));

    sources.on_notification(&a, Notification::Nothing);
    assert_eq!(sources.begin_watch(&a), Some(Duration::ZERO));
}

#[test]
fn a_watch_waits_only_where_a_notification_would_tell_the_truth() {
    let mut sources = Sources::default();
    sources.on_no_message(&source("polled"));
    for (name, kind, has_lost, expected) in [
        ("polled", Plain, false, Probe::LongPoll),
        ("polled", Fifo, true, Probe::Ping),
        ("new", Plain, false, Probe::Skip),
        ("new", Lite, false, Probe::LongPoll),
    ] {
        assert_eq!(sources.probe(&source(name), kind, has_lost), expected, "{name} {kind:?}");
    }
    assert_eq!([Probe::LongPoll, Probe::Ping, Probe::Skip].map(Probe::wait_ms), [Some(20_000), Some(0), None]);
    assert_eq!(Probe::LongPoll.conclude(Notification::Nothing), Notification::Nothing);
    assert_eq!(Probe::Ping.conclude(Notification::Nothing), Notification::Messages);
    assert_eq!(Probe::Ping.conclude(Notification::Unanswered), Notification::Unanswered);
}

#[test]
fn a_client_with_too_many_sources_forgets_the_unwatched_ones_of_other_topics() {
    let mut client = Driver::new(Plain);
    let others: Vec<_> = (0..SOURCES_MAX).map(|number| Source::new("group", &number.to_string(), "a")).collect();
    for source in others.iter().chain([&source("c")]) {
        client.sources.on_no_message(source);
    }
    client.sources.begin_watch(&others[0]);
    client.receive(500, "b", "");
    assert_eq!([&others[0], &others[1], &source("c")].map(|it| client.sources.has_begun(it)), [true, false, true]);
}

#[test]
fn each_response_to_a_notification_request_is_understood() {
    let answer = remoting::Command::request;
    for (answer, expected) in [
        (answer(response::SUCCESS).with("hasMsg", "true"), Notification::Messages),
        (answer(response::SUCCESS).with("hasMsg", "false"), Notification::Nothing),
        (answer(response::SUCCESS).with("pollingFull", "true"), Notification::Refused),
        (answer(response::SUBSCRIPTION_NOT_EXIST), Notification::Messages),
        (answer(response::NO_PERMISSION), Notification::Refused),
    ] {
        assert_eq!(Notification::of_response(&answer), expected, "{answer:?}");
    }
}
