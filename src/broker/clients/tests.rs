mod filters;

use super::*;
use crate::broker::groups::start::{RequestedStart, Wish};
use crate::broker::groups::{GroupRules, GroupTable};
use crate::broker::offsets::Reader;
use crate::broker::topics::{TopicRules, TopicTable};
use crate::proto::body::{
    ConsumeType, ConsumerData, HeartbeatData, MessageModel, ProducerData, SubscriptionGroupWrapper, TopicConfig,
    TopicConfigSerializeWrapper,
};
use crate::proto::filter::{ExpressionType, SubscriptionData};
use crate::proto::message::system::BootOptions;

const WALL: Millis = Millis(1_700_000_000_000);

struct Broker {
    topics: TopicTable,
    groups: GroupTable,
    clients: Clients,
}

fn broker() -> Broker {
    let boot = BootOptions {
        cluster: "C",
        broker: "b",
        auto_create_topic: true,
        default_topic_queues: 8,
        cluster_topic: true,
        broker_topic: true,
        trace_topic: false,
        trace_topic_name: "",
        timer: false,
        revive_queues: 8,
    };
    let rules = TopicRules { auto_create: true, validate_system: true, topics_max: 100 };
    let out = &mut Vec::new();
    Broker {
        topics: TopicTable::new(rules, &boot, TopicConfigSerializeWrapper::default(), WALL, out),
        groups: GroupTable::new(
            GroupRules { auto_create: true, groups_max: 100 },
            SubscriptionGroupWrapper::default(),
            WALL,
            out,
        ),
        clients: Clients::new(20_000, 600_000),
    }
}

fn connection(id: u64) -> Connection {
    let peer = "1.2.3.4:5".parse().unwrap();
    Connection { id: ConnectionId(id), peer, language: Language::Java, version: 479 }
}

/// A consumer heartbeat; subscriptions are `topic expression version`.
fn consumer(client: &str, subscriptions: &[(&str, &str, i64)]) -> HeartbeatData {
    let subscription = |(topic, expression, version): &(&str, &str, i64)| {
        SubscriptionData::new(topic, ExpressionType::Tag, expression, *version).unwrap()
    };
    let data = ConsumerData {
        group_name: "g".to_owned(),
        subscription_data_set: subscriptions.iter().map(subscription).collect(),
        ..ConsumerData::default()
    };
    HeartbeatData { client_id: client.to_owned(), consumer_data_set: vec![data], ..HeartbeatData::default() }
}

fn producer(client: &str, group: &str) -> HeartbeatData {
    let data = ProducerData { group_name: group.to_owned() };
    HeartbeatData { client_id: client.to_owned(), producer_data_set: vec![data], ..HeartbeatData::default() }
}

impl Broker {
    fn beat(&mut self, id: u64, data: &HeartbeatData, now: i64) -> (bool, Vec<Effect>) {
        let mut out = Vec::new();
        let mut tables = HeartbeatTables {
            topics: &mut self.topics,
            groups: &mut self.groups,
            clients: &mut self.clients,
            reject_pull_consumers: false,
        };
        let reply = on_heartbeat(&mut tables, connection(id), data, (Millis(now), WALL), &mut out);
        (reply.sub_change, out)
    }

    fn expression(&self, id: u64, topic: &str) -> Option<String> {
        match self.clients.consumers.subscription("g", ConnectionId(id), topic) {
            Subscription::Found { subscribed, .. } => Some(subscribed.data.sub_string.clone()),
            _ => None,
        }
    }
}

fn notified(out: &[Effect]) -> Vec<Vec<u64>> {
    let connections = |effect: &Effect| match effect {
        Effect::NotifyIdsChanged { connections, .. } => Some(connections.iter().map(|id| id.0).collect()),
        _ => None,
    };
    out.iter().filter_map(connections).collect()
}

#[test]
fn members_are_told_when_one_comes_or_goes_or_topics_change() {
    let mut broker = broker();
    let (_, out) = broker.beat(1, &consumer("a", &[("t", "*", 1)]), 0);
    assert_eq!(notified(&out), [[1]], "itself included");
    assert!(out.contains(&Effect::PersistGroups) && out.contains(&Effect::PersistTopics));
    assert!(broker.topics.get("%RETRY%g").is_some(), "with the first heartbeat");
    let (_, out) = broker.beat(2, &consumer("b", &[("t", "*", 1)]), 0);
    assert_eq!(notified(&out), [[1, 2]]);
    let (_, out) = broker.beat(2, &consumer("b", &[("t", "*", 2)]), 0);
    assert!(out.is_empty(), "the same topics, a newer version");
    let (_, out) = broker.beat(1, &consumer("a", &[("t", "*", 3), ("u", "*", 3)]), 0);
    assert_eq!(notified(&out), [[1, 2]]);
    let mut out = Vec::new();
    assert_eq!(broker.clients.unregister(ConnectionId(1), "", "g", &mut out).as_deref(), Some("a"));
    assert_eq!(notified(&out), [[2]]);
    out.clear();
    broker.clients.on_connection_closed(ConnectionId(2), &mut out);
    assert!(out.is_empty() && broker.clients.consumers.is_empty(), "nobody is left to be told");
}

#[test]
fn broadcasting_groups_and_silent_groups_are_not_told() {
    let mut broker = broker();
    let mut data = consumer("a", &[("t", "*", 1)]);
    data.consumer_data_set[0].message_model = MessageModel::Broadcasting;
    assert_eq!(notified(&broker.beat(1, &data, 0).1), Vec::<Vec<u64>>::new());
    let mut config = broker.groups.get("g").unwrap().config().clone();
    config.notify_consumer_ids_changed_enable = false;
    broker.groups.update(vec![config], WALL, &mut Vec::new()).unwrap();
    assert_eq!(notified(&broker.beat(2, &consumer("b", &[("t", "*", 1)]), 0).1), Vec::<Vec<u64>>::new());
}

#[test]
fn a_group_only_broadcasts_while_it_has_members_and_none_shares_offsets() {
    let mut broker = broker();
    assert!(!broker.clients.consumers.only_broadcasts("g"));
    let mut data = consumer("a", &[("t", "*", 1)]);
    data.consumer_data_set[0].message_model = MessageModel::Broadcasting;
    broker.beat(1, &data, 0);
    assert!(broker.clients.consumers.only_broadcasts("g"));
    broker.beat(2, &consumer("b", &[("t", "*", 1)]), 0);
    assert!(!broker.clients.consumers.only_broadcasts("g"));
}

#[test]
fn each_client_id_is_listed_once() {
    let mut broker = broker();
    for (id, client) in [(1, "b"), (2, "a"), (3, "b")] {
        broker.beat(id, &consumer(client, &[("t", "*", 1)]), 0);
    }
    let ids: Vec<String> = broker.clients.consumers.client_ids("g").iter().map(|id| id.to_string()).collect();
    assert_eq!(ids, ["a", "b"]);
    assert_eq!(broker.clients.consumers.connection_of("g", "b").map(|member| member.connection.id.0), Some(3));
}

/// In RocketMQ, two members with different topics both missed messages, without any warning.
#[test]
fn a_conflict_is_reported_at_the_first_heartbeat_and_once() {
    let mut broker = broker();
    broker.beat(1, &consumer("c1", &[("t1", "*", 1)]), 0);
    let (_, out) = broker.beat(2, &consumer("c2", &[("t2", "A || B", 1)]), 0);
    let reports: Vec<String> = out
        .iter()
        .filter_map(|effect| match effect {
            Effect::Report(report) => Some(report.to_string()),
            _ => None,
        })
        .collect();
    assert_eq!(
        reports,
        ["members of group g have different subscriptions, so messages can wait: c1 to t1 *, c2 to t2 A||B"]
    );
    for round in 2..5 {
        let (_, first) = broker.beat(1, &consumer("c1", &[("t1", "*", round)]), 0);
        let (_, second) = broker.beat(2, &consumer("c2", &[("t2", "B||A", round)]), 0);
        assert!(first.is_empty() && second.is_empty(), "no flapping, no rebalance, no repeated report");
    }
    assert_eq!(broker.clients.consumers.conflicts().count(), 1, "the admin view shows it");
    assert_eq!(broker.expression(1, "t1").as_deref(), Some("*"));
    assert_eq!(broker.expression(1, "t2").as_deref(), Some("B||A"), "the group's, since it has none of its own");
    broker.clients.on_connection_closed(ConnectionId(2), &mut Vec::new());
    assert_eq!(broker.clients.consumers.conflicts().count(), 0);
}

#[test]
fn a_subscription_is_replaced_by_the_latest_heartbeat_and_dropped_when_no_longer_named() {
    let mut broker = broker();
    broker.beat(1, &consumer("a", &[("t", "A", 5), ("u", "*", 5)]), 0);
    broker.beat(1, &consumer("a", &[("t", "B", 4), ("u", "*", 5)]), 0);
    assert_eq!(broker.expression(1, "t").as_deref(), Some("B"));
    broker.beat(1, &consumer("a", &[("t", "C", 6)]), 0);
    assert_eq!(broker.expression(1, "t").as_deref(), Some("C"));
    assert_eq!(broker.expression(1, "u"), None);
    assert_eq!(broker.expression(9, "t").as_deref(), Some("C"), "who is no member gets the group's");
}

/// In RocketMQ, two concurrent heartbeats with different subscriptions deadlocked. Here they are two calls, and
/// either order gives the same result.
#[test]
fn heartbeats_in_any_order_leave_the_same() {
    let beats = [(1, consumer("a", &[("t", "A", 1)])), (2, consumer("b", &[("t", "B", 2), ("u", "*", 1)]))];
    let left = |order: [usize; 2]| {
        let mut broker = broker();
        for index in order {
            broker.beat(beats[index].0, &beats[index].1, 0);
        }
        let info = broker.clients.consumers.info("g").unwrap();
        info.subscriptions.into_iter().cloned().collect::<Vec<_>>()
    };
    assert_eq!(left([0, 1]), left([1, 0]));
}

/// Producer groups with random names stayed in the table.
#[test]
fn nothing_stays_of_producers_that_left() {
    let mut broker = broker();
    for n in 0..10_000u64 {
        broker.beat(n, &producer(&format!("client{n}"), &format!("group{n}")), 0);
    }
    assert_eq!(broker.clients.producers.len(), 10_000);
    for n in 0..10_000u64 {
        match n % 2 {
            0 => drop(broker.clients.unregister(ConnectionId(n), &format!("group{n}"), "", &mut Vec::new())),
            _ => broker.clients.on_connection_closed(ConnectionId(n), &mut Vec::new()),
        }
    }
    assert_eq!(broker.clients.producers.iter().count(), 0);
    assert!(broker.clients.producers.is_empty());
    assert_eq!(broker.clients.producers.connection_of("client1"), None);
}

/// Regression test: a live producer was dropped because its heartbeat raced with the scan for expired clients. Runs the two in
/// both orders, at times around the 120 s expiry.
#[test]
fn who_has_just_registered_is_findable() {
    for beat_at in [119_000, 120_000, 120_001, 125_000] {
        for scan_first in [true, false] {
            let mut broker = broker();
            broker.beat(1, &producer("p", "pg"), 0);
            let mut out = Vec::new();
            if scan_first {
                broker.clients.on_scan(Millis(beat_at), &mut out);
            }
            broker.beat(1, &producer("p", "pg"), beat_at);
            if !scan_first {
                broker.clients.on_scan(Millis(beat_at), &mut out);
            }
            assert!(broker.clients.producers.pick("pg", 7).is_some(), "beat at {beat_at}, scan first: {scan_first}");
            assert_eq!(out.is_empty(), !scan_first || beat_at <= 120_000);
        }
    }
}

#[test]
fn silent_members_expire_and_the_others_are_told() {
    let mut broker = broker();
    broker.beat(1, &consumer("a", &[("t", "*", 1)]), 0);
    broker.beat(1, &producer("a", "pg"), 50_000);
    broker.beat(2, &consumer("b", &[("t", "*", 1)]), 60_000);
    let mut out = Vec::new();
    broker.clients.on_scan(Millis(120_000), &mut out);
    assert!(out.is_empty());
    broker.clients.on_scan(Millis(120_001), &mut out);
    assert_eq!(notified(&out), [[2]]);
    assert!(!out.contains(&Effect::Close(ConnectionId(1))), "its producer is alive");
    out.clear();
    broker.clients.on_scan(Millis(170_001), &mut out);
    assert!(out.contains(&Effect::Close(ConnectionId(1))));
}

#[test]
fn heartbeat_v2_leaves_subscriptions_out_while_they_stay() {
    let mut broker = broker();
    let full = HeartbeatData { heartbeat_fingerprint: 7, ..consumer("a", &[("t", "A", 1)]) };
    let mut short = HeartbeatData { heartbeat_fingerprint: 7, without_sub: true, ..consumer("a", &[]) };
    assert!(broker.beat(1, &short, 0).0, "the broker was restarted: it has to come in full");
    assert!(!broker.beat(1, &full, 0).0);
    assert!(!broker.beat(1, &short, 0).0);
    assert_eq!(broker.expression(1, "t").as_deref(), Some("A"), "what it subscribed to stays");
    short.heartbeat_fingerprint = 8;
    assert!(broker.beat(1, &short, 0).0, "something changed that is not known here");
    assert!(broker.beat(2, &consumer("b", &[("t", "A", 1)]), 0).0, "an old heartbeat always comes in full");
}

#[test]
fn the_retry_topic_is_ordered_if_a_subscribed_topic_is() {
    let mut broker = broker();
    let ordered = TopicConfig { order: true, ..TopicConfig::new("o", 4, 6) };
    broker.topics.update(vec![ordered], WALL, &mut Vec::new()).unwrap();
    broker.beat(1, &consumer("a", &[("o", "*", 1)]), 0);
    assert!(broker.topics.get("%RETRY%g").unwrap().is_order());
}

#[test]
fn registrations_are_bounded() {
    let mut broker = broker();
    broker.clients = Clients::new(1, 1000);
    broker.beat(1, &consumer("a", &[("t", "*", 1)]), 0);
    let (_, out) = broker.beat(2, &consumer("b", &[("t", "*", 1)]), 0);
    assert_eq!(out, [Effect::Report(Report::TableFull { setting: "clientsMax", limit: 1 })]);
    assert_eq!(broker.clients.consumers.len(), 1);
}

#[test]
fn subscriptions_of_pulls_are_forgotten() {
    let mut pulls = PullSubscriptions::new(600_000, 2);
    for (topic, expression, now) in [("t", "A", 0), ("u", "A", 400_000), ("u", "B", 500_000), ("v", "A", 500_000)] {
        pulls.note("g", topic, (ExpressionType::Tag, expression, now), Millis(now));
    }
    assert_eq!(pulls.get("g", "u").map(|data| data.sub_string.as_str()), Some("B"));
    assert!(pulls.get("g", "v").is_none(), "the table is full");
    pulls.expire(Millis(600_001));
    assert_eq!(pulls.topics_of("g").map(|topic| &**topic).collect::<Vec<_>>(), ["u"]);
    assert_eq!(pulls.groups_of("t").count(), 0);
}

proptest::proptest! {
    /// After any sequence of events the tables are consistent, and only members are notified.
    #[test]
    fn the_tables_agree_after_any_history(
        steps in proptest::collection::vec((0u8..6, 0u64..4, 0usize..3, 0i64..50_000), 1..60),
    ) {
        let mut broker = broker();
        let mut now = 0;
        for (action, id, variant, pass) in steps {
            now += pass;
            let expressions = [("t", "A", now), ("t", "B", now), ("u", "*", now)];
            let client = format!("client{id}");
            let mut out = Vec::new();
            match action {
                0 | 1 => drop(broker.beat(id, &consumer(&client, &expressions[variant..]), now)),
                2 => drop(broker.beat(id, &producer(&client, &format!("pg{variant}")), now)),
                3 => drop(broker.clients.unregister(ConnectionId(id), &format!("pg{variant}"), "g", &mut out)),
                4 => broker.clients.on_connection_closed(ConnectionId(id), &mut out),
                _ => broker.clients.on_scan(Millis(now), &mut out),
            }
            let members: Vec<u64> = broker.clients.consumers.info("g").map_or(Vec::new(), |info| {
                info.members.iter().map(|member| member.connection.id.0).collect()
            });
            proptest::prop_assert!(notified(&out).iter().all(|connections| *connections == members));
            proptest::prop_assert_eq!(broker.clients.consumers.len(), members.len());
            let producers: usize = broker.clients.producers.iter().map(|(_, members)| members.count()).sum();
            proptest::prop_assert_eq!(broker.clients.producers.len(), producers);
            for connection in 0..4 {
                let id = ConnectionId(connection);
                proptest::prop_assert_eq!(broker.clients.consumers.knows(id), members.contains(&connection));
                let produces =
                    (0..3).any(|n| broker.clients.producers.members(&format!("pg{n}")).any(|it| it.connection.id == id));
                proptest::prop_assert_eq!(broker.clients.producers.knows(id), produces);
                let found = broker.clients.producers.connection_of(&format!("client{connection}"));
                proptest::prop_assert_eq!(found, produces.then_some(id));
            }
        }
    }
}

#[test]
fn inv_off_3_a_remoting_members_heartbeat_tells_where_its_group_begins() {
    let mut broker = broker();
    broker.beat(1, &consumer("a", &[("t", "*", 7)]), 0);
    let consumers = &mut broker.clients.consumers;
    assert_eq!(["t", "u"].map(|topic| consumers.wish("g", topic)), [Some(RequestedStart::new(Wish::Last, 7)), None]);
    consumers.note_grpc("g", ConnectionId(1));
    assert_eq!(consumers.wish("g", "t"), None);
}

#[test]
fn a_connection_that_a_slave_relays_is_no_further_process() {
    let mut broker = broker();
    let data = consumer("a", &[("T", "*", 1)]);
    let warns = |out: Vec<Effect>| {
        out.iter().any(|it| matches!(it, Effect::Report(crate::broker::Report::SameClientId { .. })))
    };
    broker.clients.consumers.note_secondary(ConnectionId(1));
    broker.clients.consumers.note_secondary(ConnectionId(3));
    for id in 1..=3 {
        assert!(!warns(broker.beat(id, &data, 0).1), "connection {id}");
    }
    assert!(broker.clients.consumers.twins("g", Millis(0)).is_empty());

    // The client pulls, and then uses POP over its direct connection.
    broker.clients.consumers.note_pull("g", "a", "T");
    broker.clients.consumers.note_receive("g", ConnectionId(2), "T", Millis(0));
    assert!(broker.clients.consumers.mixed_members("g").is_empty());

    assert!(warns(broker.beat(4, &data, 0).1));
    assert_eq!(broker.clients.consumers.twins("g", Millis(0))["a"].len(), 2);
}

#[test]
fn a_heartbeat_tells_which_kind_of_consumer_a_member_is() {
    use ConsumeType::{ConsumeActively, ConsumePassively};
    use MessageModel::{Broadcasting, Clustering};

    for (client, model, kind, reader, is_foreign_push) in [
        ("10.0.0.1@0123456789abcdef", Clustering, ConsumePassively, Reader::SeekingPush, false),
        ("10.0.0.1@1234567890123456", Clustering, ConsumePassively, Reader::Push, true),
        ("10.0.0.1@4711#12345678901", Clustering, ConsumePassively, Reader::Push, true),
        ("10.0.0.1@4711", Clustering, ConsumeActively, Reader::Pull, false),
        ("10.0.0.1@4711", Broadcasting, ConsumeActively, Reader::Broadcasting, false),
    ] {
        let mut data = consumer(client, &[("t", "*", 1)]);
        data.consumer_data_set[0].message_model = model;
        data.consumer_data_set[0].consume_type = kind;
        data.consumer_data_set[0].metaq_library = reader == Reader::SeekingPush;
        let mut broker = broker();
        broker.beat(1, &data, 0);

        let consumers = &mut broker.clients.consumers;
        assert_eq!(consumers.member_over("g", ConnectionId(1)).unwrap().reader(), reader, "{client}");
        assert_eq!(consumers.is_foreign_push_consumer("g", ConnectionId(1)), Some(is_foreign_push), "{client}");
        consumers.note_grpc("g", ConnectionId(1));
        assert_eq!(consumers.is_foreign_push_consumer("g", ConnectionId(1)), Some(false), "{client}");
    }
}

#[test]
fn a_consumer_that_does_not_respond_keeps_its_retry_limit_until_its_connection_closes() {
    let mut clients = Clients::new(10, 1000);
    let told = RetryLimit(Some(2));
    let connections = [1, 2].map(ConnectionId);
    for id in connections {
        clients.consumers.retry_limits.note(id, "g", Some(told), Millis(0));
    }
    clients.on_connection_closed(ConnectionId(1), &mut Vec::new());
    let limits = connections.map(|id| clients.consumers.retry_limits.note(id, "g", None, Millis(3_600_000)));
    assert_eq!(limits, [RetryLimit(None), told]);
}

#[test]
fn a_bounded_number_of_senders_of_half_messages_is_remembered_until_their_heartbeat_or_expiry() {
    let peer = |port: u16| SocketAddr::from(([1, 2, 3, 4], port));
    let early = |producers: &ProducerGroups| [1, 2, 3, 4].map(|port| producers.early_sender(peer(port)).is_some());
    let mut producers = ProducerGroups::new(2);
    producers.on_half(ConnectionId(1), peer(1), Millis(0));
    producers.register("pg", "a", Connection { peer: peer(1), ..connection(1) }, Millis(0));
    for port in 1..=4_u16 {
        producers.on_half(ConnectionId(u64::from(port)), peer(port), Millis(i64::from(port) * 1_000));
    }
    assert_eq!(early(&producers), [false, true, true, false]);
    producers.expire(Millis(EXPIRY_MS as i64 + 2_500));
    assert_eq!(early(&producers), [false, false, true, false]);
}
