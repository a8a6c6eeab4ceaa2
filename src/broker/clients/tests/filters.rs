//! Which filters of a group's members a read of the topic `t` has to respect.

use super::*;
use crate::broker::clients::consumers::SUBSCRIPTIONS_MAX;

fn pusher(client: &str, tags: &str) -> HeartbeatData {
    consumer(client, &[("t", tags, 1)])
}

fn puller(client: &str, tags: &str) -> HeartbeatData {
    let mut data = pusher(client, tags);
    data.consumer_data_set[0].consume_type = ConsumeType::ConsumeActively;
    data
}

/// A broker with these members, on the connections 1, 2 and so on.
fn group_of(members: &[HeartbeatData]) -> Broker {
    let mut broker = broker();
    for (id, member) in (1..).zip(members) {
        broker.beat(id, member, 0);
    }
    broker
}

impl Broker {
    fn read(&mut self, id: u64, tags: &str) {
        self.clients.consumers.note_filter("g", ConnectionId(id), "t", &(ExpressionType::Tag, tags));
    }

    /// The members' expressions, sorted. Empty if the members agree.
    fn differing(&self) -> String {
        let Some(filters) = self.clients.consumers.differing_filters("g", "t") else { return String::new() };
        let mut expressions = Vec::from_iter(filters.iter().map(|it| it.data.sub_string.as_str()));
        expressions.sort_unstable();
        expressions.join(", ")
    }
}

#[test]
fn a_filter_is_left_out_only_if_it_is_the_star_of_a_pull_consumer_beside_one_that_has_named_tags() {
    for (first, other, differing) in [
        (puller("a", "*"), puller("b", "*"), ""),
        (puller("a", "*"), pusher("b", "*"), "*, A"),
        (puller("a", "*"), puller("b", "B"), "A, B"),
        (puller("a", "A"), puller("b", "B"), "A, B"),
        (pusher("a", "A"), puller("b", "*"), "*, A"),
    ] {
        let mut broker = group_of(&[first, other]);
        broker.read(1, "A");
        assert_eq!(broker.differing(), differing);
    }
}

#[test]
fn filters_differ_even_if_their_tags_have_one_hash_or_they_have_no_tags() {
    assert_eq!(group_of(&[pusher("a", "Aa"), pusher("b", "BB")]).differing(), "Aa, BB");

    let mut broker = group_of(&[pusher("a", "A"), pusher("b", "A")]);
    broker.read(2, "");
    assert_eq!(broker.differing(), "*, A");
    for (id, sql) in [(1, "a > 1"), (2, "a > 2")] {
        broker.clients.consumers.note_filter("g", ConnectionId(id), "t", &(ExpressionType::Sql92, sql));
    }
    assert_eq!(broker.differing(), "a > 1, a > 2");
}

#[test]
fn a_members_filter_counts_whatever_the_order_of_connections_and_whatever_its_further_ones_say() {
    let mut broker = broker();
    broker.beat(2, &pusher("a", "A"), 0);
    broker.beat(1, &pusher("b", "B"), 0);
    assert_eq!(broker.differing(), "A, B");
    broker.beat(3, &consumer("b", &[]), 0);
    assert_eq!(broker.differing(), "A, B", "a connection without subscriptions");
    broker.clients.consumers.note_secondary(ConnectionId(4));
    broker.beat(4, &pusher("b", "A"), 0);
    assert_eq!(broker.differing(), "A, B", "a relayed connection with a former filter");
}

#[test]
fn the_filter_of_a_subscribers_pulls_counts_until_it_subscribes_anew_or_leaves() {
    let reading = || {
        let mut broker = group_of(&[puller("a", "*"), puller("b", "*")]);
        broker.read(1, "A");
        broker.read(2, "B");
        broker
    };
    let mut broker = reading();
    let members = broker.clients.consumers.info("g").unwrap().members;
    assert_eq!(Vec::from_iter(members.iter().flat_map(|it| it.subscribes_to())), ["t A", "t B"]);
    assert!(broker.clients.consumers.has_differing_filters("g"));
    broker.beat(2, &puller("b", "*"), 3_600_000);
    assert_eq!(broker.differing(), "A, B");
    broker.beat(2, &puller("b", "C"), 3_600_000);
    assert_eq!(broker.differing(), "A, C");

    let mut broker = reading();
    broker.clients.on_connection_closed(ConnectionId(2), &mut Vec::new());
    assert_eq!(broker.differing(), "");
}

#[test]
fn the_filter_of_a_member_without_a_subscription_counts_for_two_minutes_after_its_last_read() {
    let mut broker = group_of(&[pusher("a", "A")]);
    for (now, reads, differing) in
        [(0, true, "A, B"), (100_000, true, "A, B"), (200_000, false, "A, B"), (300_000, false, "")]
    {
        broker.beat(2, &consumer("b", &[]), now);
        if reads {
            broker.read(2, "B");
        }
        assert_eq!(broker.differing(), differing, "at {now}");
    }
}

#[test]
fn a_bounded_number_of_topics_is_remembered_that_a_member_reads_without_a_subscription() {
    let mut broker = group_of(&[pusher("a", "A"), consumer("b", &[])]);
    // Reads with an invalid filter count too, and cost the test no comparisons.
    let invalid = (ExpressionType::Tag, "||");
    for topic in 0..SUBSCRIPTIONS_MAX {
        broker.clients.consumers.note_filter("g", ConnectionId(2), &topic.to_string(), &invalid);
    }
    broker.read(2, "B");
    assert_eq!(broker.differing(), "");
}
