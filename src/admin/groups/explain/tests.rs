use super::causes::Case;
use super::Explanation;
use crate::proto::body::reports::{GroupReport, QueueProgress, TopicProgress};
use crate::proto::body::{Connection, ConsumerConnection};

const HOUR_MS: i64 = 3_600_000;

/// A queue of member `a` that is a minute behind, and moves.
fn behind(queue: i32) -> QueueProgress {
    QueueProgress {
        queue,
        end: 700,
        committed: 100,
        oldest: 100,
        oldest_ms: Some(60_000),
        owner: Some("a".to_owned()),
        still_ms: Some(1_000),
        in_per_second: Some(10.0),
        out_per_second: Some(5.0),
        ..QueueProgress::default()
    }
}

fn explain(queues: Vec<QueueProgress>, silent: &[String]) -> Explanation {
    let member = Connection { client_id: "a".to_owned(), ..Connection::default() };
    let report = GroupReport {
        members: Some(ConsumerConnection { connection_set: vec![member], ..ConsumerConnection::default() }),
        topics: vec![TopicProgress {
            topic: "T".to_owned(),
            retention_ms: Some(HOUR_MS + 60_000),
            queues,
            ..Default::default()
        }],
        ..GroupReport::default()
    };
    Case { group: "g", reports: &[("b".to_owned(), report)], silent, patience_ms: 30_000, command: &str::to_owned }
        .explain()
}

fn causes(queues: Vec<QueueProgress>) -> Vec<&'static str> {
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
fn a_fresh_lag_and_a_queue_that_was_only_idle_are_no_trouble() {
    let fresh = QueueProgress { oldest_ms: Some(31), still_ms: Some(HOUR_MS), ..behind(0) };
    assert_eq!(explain(vec![fresh], &[]).summary, "Group g is not behind.");
    let beside_a_retry = QueueProgress { is_shared: true, is_oldest_retried: true, unread_ms: Some(5), ..behind(0) };
    assert_eq!(causes(vec![beside_a_retry]), [""; 0]);
}

#[test]
fn a_slow_member_is_no_hot_queue() {
    let done = QueueProgress { committed: 700, oldest_ms: None, ..behind(1) };
    assert_eq!(causes(vec![behind(0), done.clone()]), ["slowConsumers"]);
    assert_eq!(causes(vec![behind(0), QueueProgress { in_per_second: Some(1.0), ..done }]), ["hotQueue"]);
}

#[test]
fn it_says_when_it_cannot_tell() {
    let apaches = QueueProgress { in_per_second: None, out_per_second: None, still_ms: None, ..behind(0) };
    let begun = QueueProgress { out_per_second: None, ..behind(0) };
    for explained in [explain(vec![apaches], &[]), explain(vec![begun], &[]), explain(Vec::new(), &["c".to_owned()])] {
        assert!(explained.state == "unknown" && explained.summary.starts_with("Cannot tell"), "{explained:?}");
    }
}
