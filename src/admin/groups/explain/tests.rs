use std::collections::BTreeMap;

use super::case::Case;
use super::{Cause, Explanation};
use crate::env::Millis;
use crate::proto::body::misses::{Miss, MissCause, QueueMisses};
use crate::proto::body::reports::{Finishing, GroupReport, QueueProgress, TopicProgress};
use crate::proto::body::{Connection, ConsumeType, ConsumerConnection, SubscriptionGroupConfig, from_slice};

const HOUR_MS: i64 = 3_600_000;

/// A queue that consumer `a` owns. Its oldest unconsumed message is a minute old, and its offset still advances.
fn behind(queue: i32) -> QueueProgress {
    QueueProgress {
        queue,
        end: 700,
        committed: 100,
        oldest: 100,
        oldest_ms: Some(60_000),
        owner: Some("a".to_owned()),
        still_ms: Some(1_000),
        idle_ms: Some(1_000),
        in_per_second: Some(10.0),
        out_per_second: Some(5.0),
        ..QueueProgress::default()
    }
}

/// The optional inputs of a test: what consumer `a` and the broker report besides the queues.
#[derive(Default)]
struct Inputs {
    /// The consumer's running info, as JSON.
    answer: Option<String>,
    finishing: BTreeMap<String, Finishing>,
    /// The group's attributes, as in `rate=5`.
    attributes: &'static str,
    held_by_rate_ms: Option<i64>,
}

fn explain(queues: Vec<QueueProgress>, silent: &[String]) -> Explanation {
    explain_with(queues, silent, Inputs::default())
}

fn explain_with(queues: Vec<QueueProgress>, silent: &[String], inputs: Inputs) -> Explanation {
    let member = Connection { client_id: "a".to_owned(), ..Connection::default() };
    let attributes = crate::broker::attributes::parse(inputs.attributes);
    let report = GroupReport {
        config: Some(SubscriptionGroupConfig { attributes, ..SubscriptionGroupConfig::new("g") }),
        held_by_rate_ms: inputs.held_by_rate_ms,
        members: Some(ConsumerConnection { connection_set: vec![member], ..ConsumerConnection::default() }),
        topics: vec![TopicProgress {
            topic: "T".to_owned(),
            retention_ms: Some(HOUR_MS + 60_000),
            queues,
            ..Default::default()
        }],
        ..GroupReport::default()
    };
    let reports = [("b".to_owned(), GroupReport { finishing: inputs.finishing, ..report })];
    let mut case = Case::new("g", &reports, silent, 30_000, &str::to_owned);
    case.answers.extend(inputs.answer.map(|answer| ("a".to_owned(), from_slice(answer.as_bytes()).unwrap())));
    case.explain()
}

fn causes(queues: Vec<QueueProgress>) -> Vec<Cause> {
    explain(queues, &[]).findings.iter().map(|finding| finding.cause).collect()
}

#[test]
fn slow_consumers_are_told_when_retention_catches_them_or_they_catch_up() {
    let losing = &explain(vec![behind(0), behind(1)], &[]).findings[0];
    assert_eq!(losing.evidence[0], "Each second, 20.0 messages arrive and 10.0 are consumed.");
    assert!(losing.evidence[1].starts_with("Retention can delete unread messages in 2h"), "{losing:?}");
    let winning = &explain(vec![QueueProgress { out_per_second: Some(30.0), ..behind(0) }], &[]).findings[0];
    assert!(winning.what.ends_with("catch up in about 30s.") && winning.evidence.len() == 2, "{winning:?}");
}

#[test]
fn a_rate_is_the_cause_only_while_it_holds_requests_and_hides_no_stuck_member() {
    let waiting = QueueProgress { pulled: 100, still_ms: Some(60_000), idle_ms: Some(60_000), ..behind(0) };
    let stuck = QueueProgress { pulled: 300, ..waiting.clone() };
    for (attributes, held_by_rate_ms, queue, cause) in [
        ("rate=5", Some(10), behind(0), Cause::RateLimit),
        ("rate=5", Some(10), waiting.clone(), Cause::RateLimit),
        ("rate=5", Some(10), stuck, Cause::StuckMember),
        ("rate=5", Some(10), QueueProgress { pulled: 101, ..waiting.clone() }, Cause::RateLimit),
        ("rate=5", Some(10), QueueProgress { pulled: 101, is_shared: true, ..waiting.clone() }, Cause::StuckMember),
        ("rate=5", Some(10), QueueProgress { owner: None, ..behind(0) }, Cause::UnownedQueues),
        ("rate=500", Some(9_000), behind(0), Cause::SlowConsumers),
        ("", Some(10), behind(0), Cause::SlowConsumers),
        ("paused=true,rate=5", Some(10), waiting, Cause::Paused),
    ] {
        let explained = explain_with(vec![queue], &[], Inputs { attributes, held_by_rate_ms, ..Inputs::default() });
        assert_eq!(Vec::from_iter(explained.findings.iter().map(|it| it.cause)), [cause], "{attributes}");
    }
}

#[test]
fn a_fresh_lag_and_a_queue_that_was_only_idle_are_no_trouble() {
    let fresh = QueueProgress { oldest_ms: Some(31), still_ms: Some(HOUR_MS), ..behind(0) };
    assert_eq!(explain(vec![fresh], &[]).summary, "Group g has a lag of 600 messages; the oldest is 31 ms old.");
    let beside_a_retry = QueueProgress { is_shared: true, is_oldest_retried: true, unread_ms: Some(5), ..behind(0) };
    assert_eq!(causes(vec![beside_a_retry]), [Cause::Unknown; 0]);
}

#[test]
fn no_member_is_blamed_for_a_removed_queue() {
    assert!(causes(vec![QueueProgress { is_stranded: true, ..stalled(0) }]).is_empty());
    assert_eq!(causes(vec![stalled(0)]), [Cause::StuckMember]);
}

#[test]
fn no_member_is_blamed_for_a_message_that_waits_for_another_filter() {
    for (consume_type, pulled, others, is_stuck) in [
        (ConsumeType::ConsumePassively, 100, "T b", false),
        (ConsumeType::ConsumePassively, 101, "T b", true),
        (ConsumeType::ConsumePassively, 100, "T2 b", true),
        (ConsumeType::ConsumeActively, 101, "T b", false),
    ] {
        let member = Connection { client_id: "a".to_owned(), ..Connection::default() };
        let queues = vec![QueueProgress { pulled, ..stalled(0) }];
        let report = GroupReport {
            members: Some(ConsumerConnection { connection_set: vec![member], consume_type, ..Default::default() }),
            topics: vec![TopicProgress { topic: "T".to_owned(), queues, ..Default::default() }],
            differing: [("a", "T a"), ("other", others)].map(|(id, it)| (id.to_owned(), vec![it.to_owned()])).into(),
            ..GroupReport::default()
        };
        let reports = [("b".to_owned(), report)];
        let case = Case::new("g", &reports, &[], 30_000, &str::to_owned);
        let causes = Vec::from_iter(case.explain().findings.iter().map(|it| it.cause));
        assert_eq!(causes[0], Cause::Subscriptions);
        assert_eq!(causes[1..], Vec::from_iter(is_stuck.then_some(Cause::StuckMember)));
        assert_eq!(case.heads().queues[0].is_stuck, is_stuck, "for `group skip`");
    }
}

#[test]
fn a_slow_member_is_no_hot_queue() {
    let done = QueueProgress { committed: 700, oldest_ms: None, ..behind(1) };
    assert_eq!(causes(vec![behind(0), done.clone()]), [Cause::SlowConsumers]);
    assert_eq!(causes(vec![behind(0), QueueProgress { in_per_second: Some(1.0), ..done }]), [Cause::HotQueue]);
}

#[test]
fn it_says_when_it_cannot_tell() {
    let apaches = QueueProgress { in_per_second: None, out_per_second: None, still_ms: None, ..behind(0) };
    let begun = QueueProgress { out_per_second: None, ..behind(0) };
    for explained in [explain(vec![apaches], &[]), explain(vec![begun], &[]), explain(Vec::new(), &["c".to_owned()])] {
        assert!(explained.state == "unknown" && explained.summary.starts_with("Cannot tell"), "{explained:?}");
    }
}

fn stalled(queue: i32) -> QueueProgress {
    QueueProgress {
        pulled: 600,
        still_ms: Some(50_000),
        idle_ms: Some(50_000),
        out_per_second: Some(0.0),
        ..behind(queue)
    }
}

/// The cause of the first finding, if consumer `a` reports this running info. `cache` has the JSON fields of its cache
/// for queue 0, and `rates` those of its consume rates. It also has 500 messages of queue 1 in its cache.
fn first_cause(queues: Vec<QueueProgress>, threads: u32, cache: &str, rates: &str) -> Cause {
    let queue = |id| format!(r#"{{"brokerName":"b","queueId":{id},"topic":"T"}}"#);
    let answer = format!(
        r#"{{"mqTable":{{{}:{{{cache}}},{}:{{"cachedMsgCount":500,"lastPullTimestamp":100000}}}},"statusTable":{{"T":{{{rates}}}}},
        "properties":{{"PROP_THREADPOOL_CORE_SIZE":"{threads}"}}}}"#,
        queue(0),
        queue(1)
    );
    explain_with(queues, &[], Inputs { answer: Some(answer), ..Inputs::default() }).findings[0].cause
}

#[test]
fn a_member_that_takes_its_queues_in_turn_is_slow_and_one_that_goes_on_without_a_message_is_stuck() {
    assert_eq!(causes(vec![stalled(0), behind(1)]), [Cause::SlowConsumers]);
    assert_eq!(causes(vec![stalled(0), stalled(1)]), [Cause::StuckMember]);
    let busy = || vec![stalled(0), behind(1)];
    assert!(explain(busy(), &[]).findings[0].evidence[0].contains("20.0 messages arrive and 5.0"));
    assert_eq!(first_cause(busy(), 20, r#""cachedMsgCount":500,"cachedMsgMinOffset":100"#, ""), Cause::SlowConsumers);
    assert_eq!(first_cause(busy(), 20, r#""cachedMsgCount":9,"cachedMsgMinOffset":100"#, ""), Cause::StuckMember);
}

#[test]
fn an_ordered_queue_is_held_up_only_by_a_listener_that_fails_or_hangs() {
    let busy = || [stalled(0), behind(1)].map(|queue| QueueProgress { is_ordered: true, ..queue }).to_vec();
    let waiting = r#""cachedMsgCount":500,"cachedMsgMinOffset":100"#;
    assert_eq!(first_cause(busy(), 1, waiting, r#""consumeOKTPS":1.6"#), Cause::SlowConsumers);
    assert_eq!(first_cause(busy(), 1, waiting, r#""consumeFailedTPS":1.0"#), Cause::OrderedQueue);
    assert_eq!(first_cause(busy(), 20, waiting, r#""consumeOKTPS":1.6"#), Cause::OrderedQueue);
    let hanging = r#""transactionMsgCount":1,"transactionMsgMinOffset":100,"lastConsumeTimestamp":50000"#;
    assert_eq!(first_cause(busy(), 1, hanging, ""), Cause::OrderedQueue);
}

#[test]
fn a_message_that_a_hanging_orderly_listener_has_not_got_is_not_blamed() {
    for (pulled, cache, is_blamed) in [
        (600, r#""transactionMsgCount":1,"transactionMsgMinOffset":100,"lastConsumeTimestamp":50000"#, true),
        (600, r#""cachedMsgCount":500,"cachedMsgMinOffset":100,"lastConsumeTimestamp":99000"#, true),
        (600, r#""transactionMsgCount":1,"transactionMsgMinOffset":99,"lastConsumeTimestamp":50000"#, false),
        (600, r#""cachedMsgCount":500,"cachedMsgMinOffset":100,"lastConsumeTimestamp":50000"#, false),
        (100, r#""lastConsumeTimestamp":50000"#, false),
    ] {
        let queue = r#"{"brokerName":"b","queueId":0,"topic":"T"}"#;
        let answer = Some(format!(r#"{{"mqTable":{{{queue}:{{{cache},"lastPullTimestamp":100000}}}}}}"#));
        let queues = vec![QueueProgress { is_ordered: true, pulled, ..stalled(0) }];
        let found = &explain_with(queues, &[], Inputs { answer, ..Inputs::default() }).findings[0];
        let blames = [found.can_skip, found.offset.is_some(), !found.next.contains("restart")];
        assert_eq!(blames, [is_blamed; 3], "{cache}");
    }
}

#[test]
fn a_pop_member_is_slow_while_it_acknowledges_what_it_got_as_long_ago() {
    for (acknowledged_ms, delivered_ms, cause) in [
        (1_000, 55_000, Cause::SlowConsumers),
        (1_000, 1_200, Cause::StuckMember),
        (45_000, 55_000, Cause::StuckMember),
    ] {
        let finishing = [("a".to_owned(), Finishing { acknowledged_ms, delivered_ms })].into();
        let queues = [stalled(0), behind(1)].map(|queue| QueueProgress { is_shared: true, ..queue }).to_vec();
        assert_eq!(explain_with(queues, &[], Inputs { finishing, ..Inputs::default() }).findings[0].cause, cause);
    }
}

#[test]
fn messages_that_were_passed_over_are_summed_over_the_masters() {
    let report = |messages| GroupReport { passed_over: [("T".to_owned(), messages)].into(), ..GroupReport::default() };
    let reports = [("a".to_owned(), report(3)), ("b".to_owned(), report(4))];
    let findings = Case::new("g", &reports, &[], 30_000, &str::to_owned).explain().findings;
    let passed = findings.iter().find(|finding| finding.cause == Cause::PassedOver).unwrap();
    assert_eq!(passed.what, "The group has passed over 7 messages sent after it began.");
    assert_eq!(passed.evidence[1], "Passed over in topic T at b: 4 messages.");
}

#[test]
fn every_cause_of_a_miss_gives_one_finding_that_names_the_command() {
    for cause in MissCause::ALL {
        let miss = Miss { from: 2, to: 9, count: 7, cause, time: Millis(1), lite: None };
        let missed = Some(vec![QueueMisses { topic: "T".to_owned(), queue: 0, misses: vec![miss] }]);
        let reports = [("a".to_owned(), GroupReport { missed, ..GroupReport::default() })];
        let explanation = Case::new("g", &reports, &[], 30_000, &str::to_owned).explain();
        let found = Vec::from_iter(explanation.findings.iter().filter(|finding| finding.cause != Cause::Unknown));
        assert_eq!((explanation.state, found.len()), ("trouble", 1), "{cause:?}");
        assert!(found[0].what.contains("7 messages") && found[0].next.contains("group missed g"), "{found:?}");
    }
}
