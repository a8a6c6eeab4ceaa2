use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::catch_up::{CatchUp, can_copy_from, group_update, read_permissions, topic_update};
use super::first_users::{has_stale_users, must_ask};
use super::key_lists::{KeyLists, are_routes_complete};
use super::late_queues::{LateQueues, Queues, Reason, consumers, limited_groups};
use super::pace::Pace;
use crate::broker::attributes::CREATOR;
use crate::broker::throttle::PAUSED;
use crate::broker::topics::{TopicRules, TopicTable};
use crate::env::Millis;
use crate::proto::body::{
    BrokerData, ConsumerOffsetSerializeWrapper, SubscriptionGroupConfig, TopicConfig, TopicConfigSerializeWrapper,
    TopicRouteData, permission,
};
use crate::proto::controller::Group;
use crate::proto::key_queues;
use crate::proto::marks::{Edit, PendingChange, Row};
use crate::proto::message::system::BootOptions;
use crate::proto::roster::{Listed, Roster};

fn orders() -> Row {
    Row::Topic("Orders".to_owned())
}

fn copy_of(row: Row) -> PendingChange {
    PendingChange {
        row,
        number: 1,
        holders: ["b".to_owned()].into(),
        deletion: None,
        creates: true,
        overwrites: true,
        kept: Default::default(),
    }
}

fn deletion_of(row: Row) -> PendingChange {
    PendingChange { deletion: Some(Edit::Delete), ..copy_of(row) }
}

/// Another replica group, with automatic failover and a registered master, that has missed `pending_changes`.
fn neighbour(pending_changes: Vec<PendingChange>) -> Listed {
    Listed {
        cluster: "C".to_owned(),
        routed: Some(BrokerData { broker_addrs: [(0, "b:1".to_owned())].into(), ..BrokerData::default() }),
        managed: Some(Group { marks: pending_changes, ..Group::default() }),
    }
}

fn topic(queues: i32, attributes: &[(&str, &str)]) -> TopicConfig {
    let attributes = attributes.iter().map(|(key, value)| (key.to_string(), value.to_string())).collect();
    TopicConfig { attributes, ..TopicConfig::new("Orders", queues, 6) }
}

fn names(topics: &[&str]) -> BTreeSet<Arc<str>> {
    topics.iter().map(|topic| Arc::from(*topic)).collect()
}

/// A table with the ordered topics `T0`, `T1` and so on.
fn ordered_topics(count: usize) -> TopicTable {
    let mut saved = TopicConfigSerializeWrapper::default();
    for number in 0..count {
        let config = TopicConfig { topic_name: format!("T{number}"), order: true, ..topic(4, &[]) };
        saved.topic_config_table.insert(config.topic_name.clone(), config);
    }
    let rules = TopicRules { auto_create: false, validate_system: true, topics_max: 1000 };
    let boot = BootOptions {
        cluster: "C",
        broker: "a",
        auto_create_topic: false,
        default_topic_queues: 8,
        cluster_topic: false,
        broker_topic: false,
        trace_topic: false,
        trace_topic_name: "RMQ_SYS_TRACE_TOPIC",
        timer: false,
        revive_queues: 8,
    };
    TopicTable::new(rules, &boot, saved, Millis(1), &mut Vec::new())
}

fn route(list: &str) -> TopicRouteData {
    TopicRouteData { order_topic_conf: Some(list.to_owned()), ..TopicRouteData::default() }
}

#[test]
fn failed_rounds_are_retried_quickly_until_they_are_logged() {
    let mut pace = Pace::default();
    for (now, is_in_grace, pause_ms) in [(1_000, true, 200), (5_999, true, 200), (6_000, false, 1_000)] {
        pace.on_failure(Millis(now));
        assert_eq!((pace.is_in_grace(), pace.pause().as_millis()), (is_in_grace, pause_ms));
    }
    pace.on_success();
    assert_eq!(pace.pause().as_millis(), 1_000);
    pace.on_failure(Millis(7_000));
    assert!(pace.is_in_grace());
}

#[test]
fn first_users_wait_for_an_absent_replica_group_only_if_it_has_failover() {
    assert!(must_ask(&Listed { routed: None, ..neighbour(vec![]) }));
    assert!(must_ask(&Listed { managed: None, ..neighbour(vec![]) }));
    assert!(!must_ask(&Listed::default()));
}

#[test]
fn nothing_is_copied_from_a_replica_group_that_has_missed_its_change() {
    let pending = copy_of(Row::User("shop".to_owned()));
    let lacks_topic = neighbour(vec![copy_of(orders())]);
    let lacks_users = neighbour(vec![copy_of(Row::AllUsers)]);
    assert!(can_copy_from(&pending, "b", &lacks_topic));
    assert!(!can_copy_from(&pending, "c", &lacks_topic), "c is no holder");
    assert!(!can_copy_from(&pending, "b", &lacks_users));
    assert!(has_stale_users(&lacks_users));
    assert!(!has_stale_users(&lacks_topic));
}

#[test]
fn topics_are_copied_after_users_and_consumer_groups() {
    let group = copy_of(Row::Group("billing".to_owned()));
    let steps = CatchUp::default().on_round(vec![copy_of(orders()), copy_of(Row::AllUsers), group.clone()]);
    assert_eq!(steps.copies, [copy_of(Row::AllUsers), group, copy_of(orders())]);
}

#[test]
fn a_step_is_taken_once_and_reported_until_the_controllers_clear_it() {
    let mut rules = CatchUp::default();
    assert_eq!(rules.on_round(vec![deletion_of(orders())]).deletions.len(), 1);
    rules.on_done(&deletion_of(orders()));
    assert!(rules.on_round(vec![deletion_of(orders())]).deletions.is_empty());
    assert_eq!(rules.done().len(), 1);

    assert_eq!(rules.on_round(vec![copy_of(orders())]).copies.len(), 1);
    assert!(rules.done().is_empty());
    rules.on_done(&copy_of(orders()));
    let newer = PendingChange { number: 2, ..copy_of(orders()) };
    assert_eq!(rules.on_round(vec![newer]).copies.len(), 1);
}

#[test]
fn a_copied_topic_keeps_its_messages_readable_and_its_key_queues_writable() {
    let theirs = topic(2, &[(key_queues::ATTRIBUTE, "a:4;b:2")]);
    let update = topic_update(&copy_of(orders()), Some(&topic(8, &[])), &theirs, "a", |id| id == 5).unwrap();
    assert_eq!((update.read_queue_nums, update.write_queue_nums), (6, 4));
}

#[test]
fn a_copied_topic_keeps_its_creator_and_a_list_that_the_holder_lacks() {
    let own = topic(4, &[(CREATOR, "shop"), (key_queues::ATTRIBUTE, "a:4;b:4"), ("reserve.time", "1")]);
    let theirs = topic(4, &[(CREATOR, "admin")]);
    let update = topic_update(&copy_of(orders()), Some(&own), &theirs, "a", |_| false);
    assert_eq!(update, Some(topic(4, &[("+key.queues", "a:4;b:4"), ("-reserve.time", "")])));
}

#[test]
fn a_copied_topic_stays_paused() {
    let own = TopicConfig { perm: 4, ..topic(4, &[("key.pause", "from a:2 to a:4 queues 2/2 perm 6/6")]) };
    let update = topic_update(&copy_of(orders()), Some(&own), &topic(4, &[]), "a", |_| false);
    assert_eq!(update, Some(TopicConfig { perm: 4, ..topic(4, &[]) }));
}

#[test]
fn a_missed_update_creates_nothing_and_a_missed_creation_overwrites_no_topic() {
    let update = PendingChange { creates: false, ..copy_of(orders()) };
    let creation = PendingChange { overwrites: false, ..copy_of(orders()) };
    let theirs = topic(4, &[]);
    assert_eq!(topic_update(&update, None, &theirs, "a", |_| false), None);
    assert_eq!(topic_update(&creation, Some(&topic(8, &[])), &theirs, "a", |_| false), None);
    assert_eq!(topic_update(&creation, None, &theirs, "a", |_| false), Some(topic(4, &[])));

    let group = SubscriptionGroupConfig::default();
    assert!(group_update(&update, None, &group).is_none());
    assert!(group_update(&update, Some(&group), &group).is_some());
    assert!(group_update(&creation, None, &group).is_some());
}

#[test]
fn a_copied_consumer_group_may_read_what_it_may_at_the_holder() {
    let forbidden = |topics: [&str; 2]| BTreeMap::from(topics.map(|topic| (topic.to_owned(), permission::READ)));
    let permissions = read_permissions(Some(&forbidden(["A", "B"])), Some(&forbidden(["B", "C"])));
    assert_eq!(Vec::from_iter(permissions.into_values()), [true, false, false]);
}

#[test]
fn only_the_first_pass_seeds_young_queues_and_they_stay_young_while_it_fails() {
    let mut rules = LateQueues::default();
    assert_eq!(rules.on_round(&names(&[]), 0, 100, Millis(0)), Some(Reason::Incomplete));
    rules.on_failure(Millis(0));
    assert_eq!(rules.on_round(&names(&[]), 0, 200, Millis(4_999)), None);
    assert_eq!(rules.on_round(&names(&[]), 0, 300, Millis(5_000)), Some(Reason::Incomplete));
    assert_eq!(rules.queues_to_seed("Old"), Some(Queues::Young { log_end: 100 }));

    rules.on_pass_completed();
    assert_eq!(rules.on_round(&names(&[]), 0, 400, Millis(60_000)), None);
    assert_eq!(rules.queues_to_seed("Old"), None);
}

#[test]
fn a_new_topic_has_every_replica_group_asked_again_at_once() {
    let mut rules = LateQueues::default();
    rules.on_pass_completed();
    assert_eq!(rules.on_round(&names(&["A"]), 1, 0, Millis(0)), Some(Reason::NewTopics));
    rules.on_responded("b".to_owned());
    rules.on_failure(Millis(0));
    assert_eq!(rules.on_round(&names(&["A"]), 2, 0, Millis(1)), None);
    assert!(rules.has_responded("b"));

    assert_eq!(rules.on_round(&names(&["A", "B"]), 3, 0, Millis(2)), Some(Reason::NewTopics));
    assert!(!rules.has_responded("b"));
    assert_eq!(rules.queues_to_seed("B"), Some(Queues::All));
}

#[test]
fn retries_broadcasts_and_deleted_rows_are_not_seeded() {
    let mut table = ConsumerOffsetSerializeWrapper::default();
    for key in ["A@g", "%RETRY%g@g", "%DLQ%g@g", "A@g@broadcast", "Orders@g", "A@deleted"] {
        table.offset_table.insert(key.to_owned(), [(0, 7)].into());
    }
    table.offset_table.insert("A@uncommitted".to_owned(), [(0, -1)].into());
    let behind = neighbour(vec![deletion_of(orders()), deletion_of(Row::Group("deleted".to_owned()))]);
    assert_eq!(consumers(&behind, &table), [("A".to_owned(), "g".to_owned())]);
}

#[test]
fn a_neighbours_pause_counts_unless_the_group_is_about_to_be_deleted_there() {
    let paused = |name: &str| {
        let mut config = SubscriptionGroupConfig::new(name);
        config.attributes.insert(PAUSED.into(), "true".into());
        (name.to_owned(), config)
    };
    let behind = neighbour(vec![deletion_of(Row::Group("deleted".into())), copy_of(Row::Group("updated".into()))]);
    let limited = limited_groups(&behind, ["deleted", "kept", "updated"].map(paused).into());
    assert_eq!(Vec::from_iter(limited.iter().map(|config| config.group_name.as_str())), ["kept", "updated"]);
}

#[test]
fn a_route_becomes_the_list_once_two_scans_in_a_row_find_it_shared_and_with_all_masters() {
    let table = ordered_topics(1);
    let mut rules = KeyLists::default();
    let masterless = TopicRouteData { broker_datas: vec![BrokerData::default()], ..route("a:4;b:4") };
    let mut now = Millis(0);
    let mut scan = |found: TopicRouteData| {
        assert!(rules.on_round(&table, now));
        assert!(!rules.on_round(&table, now.plus(9_999)));
        now = now.plus(10_000);
        let topics = rules.next_topics();
        rules.on_route(&topics[0], &found)
    };
    for found in [route("a:4"), route("a:4"), route("a:4;b:2"), route("a:4;b:4"), masterless, route("a:4;b:4")] {
        assert_eq!(scan(found), None);
    }
    assert_eq!(scan(route("a:4;b:4")), Some(key_queues::parse("a:4;b:4")));
}

#[test]
fn a_topic_at_one_replica_group_is_due_after_a_send_or_five_minutes() {
    let mut rules = KeyLists::default();
    rules.on_round(&ordered_topics(2), Millis(0));
    for (now, due) in [(0, "T1"), (9_999, ""), (299_999, "T1"), (300_000, "T0")] {
        assert_eq!(rules.due_if_alone(Millis(now), |topic| topic == "T1").join(" "), due);
    }
}

#[test]
fn scans_take_many_topics_in_turn() {
    assert!(!KeyLists::default().on_round(&ordered_topics(0), Millis(0)));
    let table = ordered_topics(250);
    let mut rules = KeyLists::default();
    for (now, count) in [(0, 200), (10_000, 50), (20_000, 200)] {
        assert!(rules.on_round(&table, Millis(now)));
        assert_eq!(rules.next_topics().len(), count);
    }
}

#[test]
fn routes_are_incomplete_while_a_replica_group_is_down_or_behind() {
    let roster = |listed: Listed| Roster::from([("b".to_owned(), listed)]);
    assert!(are_routes_complete(&roster(neighbour(vec![]))));
    assert!(!are_routes_complete(&roster(neighbour(vec![copy_of(orders())]))));
    assert!(!are_routes_complete(&roster(Listed::default())));
    assert!(are_routes_complete(&Roster::new()));
}
