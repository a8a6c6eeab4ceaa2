use super::*;
use crate::broker::changes::RECENT_CHANGES_MIN;
use crate::proto::body::config_files::ConfigFile;
use crate::proto::pages::PAGE_BYTES;

const WALL: Millis = Millis(1_700_000_000_000);

fn rules() -> TopicRules {
    TopicRules { auto_create: true, validate_system: true, topics_max: 1000 }
}

fn boot(auto_create_topic: bool) -> BootOptions<'static> {
    BootOptions {
        cluster: "C",
        broker: "broker-a",
        auto_create_topic,
        default_topic_queues: 8,
        cluster_topic: true,
        broker_topic: true,
        trace_topic: false,
        trace_topic_name: "RMQ_SYS_TRACE_TOPIC",
        timer: false,
        revive_queues: 8,
    }
}

fn table() -> TopicTable {
    TopicTable::new(rules(), &boot(true), TopicConfigSerializeWrapper::default(), WALL, &mut Vec::new())
}

fn first_send(topic: &str, queues: i32) -> FirstSend<'_> {
    FirstSend { topic, default_topic: "TBW102", default_topic_queue_nums: queues, sys_flag: 0 }
}

fn create(table: &mut TopicTable, send: FirstSend<'_>) -> Result<(i32, i32), i32> {
    let made = table.create_on_send(send, WALL, &mut Vec::new());
    made.map(|topic| (topic.write_queues(), topic.config().perm)).map_err(|error| error.code())
}

fn topic_config(topic: &str, attributes: &[(&str, &str)]) -> TopicConfig {
    let attributes = attributes.iter().map(|(key, value)| (key.to_string(), value.to_string())).collect();
    TopicConfig { attributes, ..TopicConfig::new(topic, 4, 6) }
}

#[test]
fn a_new_broker_has_its_topics_and_writes_them_once() {
    let mut out = Vec::new();
    let table = TopicTable::new(rules(), &boot(true), TopicConfigSerializeWrapper::default(), WALL, &mut out);
    assert_eq!(out, [Effect::PersistTopics, Effect::Register]);
    assert_eq!(table.get("TBW102").map(|topic| topic.config().perm), Some(7));
    assert_eq!(table.get("C").map(|topic| topic.queues()), Some(16));
    assert!(table.is_system("broker-a") && table.is_system("rmq_sys_anything") && !table.is_system("orders"));
    out.clear();
    let again = TopicTable::new(rules(), &boot(true), table.snapshot(), WALL, &mut out);
    assert_eq!(out, [], "nothing is new at the next start");
    assert_eq!(again.snapshot(), table.snapshot());
}

#[test]
fn a_first_send_makes_a_topic_after_its_template() {
    let mut table = table();
    assert_eq!(create(&mut table, first_send("orders", 4)), Ok((4, 6)));
    assert_eq!(create(&mut table, first_send("wide", 100)), Ok((8, 6)), "no more queues than the template");
    assert_eq!(create(&mut table, first_send("none", 0)), Ok((1, 6)));
    assert_eq!(create(&mut table, first_send("orders", 1)), Ok((4, 6)), "it is there already");
    assert_eq!(create(&mut table, FirstSend { default_topic: "orders", ..first_send("x", 4) }), Err(17));
    assert_eq!(create(&mut table, first_send("%RETRY%g", 4)), Ok((1, 6)));
    assert_eq!(create(&mut table, first_send("a b", 4)), Err(29));
    table.set_rules(TopicRules { auto_create: false, ..rules() });
    assert_eq!(create(&mut table, first_send("y", 4)), Err(17));
    assert_eq!(create(&mut table, FirstSend { default_topic: "TBW102", ..first_send("%RETRY%h", 4) }), Ok((1, 6)));
    assert_eq!(create(&mut table, FirstSend { default_topic: "C", ..first_send("y", 4) }), Ok((4, 6)));
    table.set_rules(TopicRules { topics_max: 0, ..rules() });
    assert_eq!(create(&mut table, first_send("z", 4)), Err(2));
}

/// Regression test: a registration with the NameServers carried the new data version with the old topic
/// table, or the reverse.
#[test]
fn a_snapshot_is_of_one_moment() {
    let mut table = table();
    let mut seen = std::collections::HashMap::new();
    for step in 0..40 {
        let name = format!("t{}", step % 7);
        match step % 3 {
            0 => drop(table.update(vec![topic_config(&name, &[])], WALL.plus(step), &mut Vec::new())),
            1 => drop(table.create_on_send(first_send(&name, 4), WALL.plus(step), &mut Vec::new())),
            _ => drop(table.delete(&name, WALL.plus(step), &mut Vec::new())),
        }
        table.on_deleted(&name);
        let snapshot = table.snapshot();
        let same_version = seen.entry(snapshot.data_version).or_insert_with(|| snapshot.topic_config_table.clone());
        assert_eq!(*same_version, snapshot.topic_config_table, "one version, one table");
    }
    assert!(seen.len() > 20);
}

#[test]
fn updates_are_checked_and_equal_ones_cause_nothing() {
    let mut table = table();
    let mut out = Vec::new();
    assert_eq!(table.update(vec![topic_config("orders", &[("+message.type", "FIFO")])], WALL, &mut out), Ok(()));
    assert_eq!(out, [Effect::PersistTopics, Effect::Register]);
    let version = table.version();
    out.clear();
    assert_eq!(table.update(vec![topic_config("orders", &[])], WALL.plus(1), &mut out), Ok(()));
    assert_eq!((table.version(), out.len()), (version, 0), "its attributes stay, so nothing changed");
    assert_eq!(table.get("orders").unwrap().config().attributes["message.type"], "FIFO");
    for (config, code) in [
        (topic_config("TBW102", &[]), 29),
        (topic_config("broker-a", &[]), 29),
        (topic_config("a b", &[]), 29),
        (topic_config("t", &[("+foo", "1")]), 1),
        (TopicConfig { perm: 16, ..topic_config("t", &[]) }, 1),
        (TopicConfig { read_queue_nums: -1, ..topic_config("t", &[]) }, 1),
        (TopicConfig { write_queue_nums: QUEUES_MAX + 1, ..topic_config("t", &[]) }, 1),
    ] {
        let list = vec![topic_config("innocent", &[]), config];
        assert_eq!(table.update(list, WALL, &mut out).unwrap_err().code(), code);
        assert!(table.get("innocent").is_none(), "all or none");
    }
    let unknown = table.update(vec![topic_config("t", &[("+foo", "1")])], WALL, &mut out).unwrap_err();
    assert_eq!(unknown.to_string(), "unsupported key: foo");
}

/// Regression test: a topic was deleted and made again, its groups kept the old offsets.
#[test]
fn deleting_a_topic_has_its_offsets_and_queues_dropped() {
    let mut table = table();
    let mut out = Vec::new();
    table.update(vec![topic_config("orders", &[]), topic_config("%RETRY%g_orders", &[])], WALL, &mut out).unwrap();
    table.ensure("%RETRY%g+orders", 1, false, 0, WALL, &mut out).unwrap();
    out.clear();
    assert_eq!(table.delete("orders", WALL, &mut out), Ok(()));
    let drop = |topic: &str| Effect::DropQueues { topic: topic.into() };
    let forget = |topic: &str| Effect::ForgetTopicOffsets { topic: topic.into() };
    let retry = "%RETRY%g+orders";
    let topic = "orders";
    assert_eq!(out, [drop(topic), forget(topic), drop(retry), forget(retry), Effect::PersistTopics, Effect::Register]);
    assert!(table.get("orders").is_none() && table.directory().get("orders").is_none());
    assert!(table.get("%RETRY%g_orders").is_some(), "perhaps those of a group `g_orders`");
    assert_eq!(table.delete("TBW102", WALL, &mut out).unwrap_err().code(), 29);
    assert_eq!(table.delete("orders", WALL, &mut out), Ok(()), "it is deleted already");
}

#[test]
fn a_retry_topic_keeps_its_configuration_but_for_order() {
    let mut table = table();
    let mut out = Vec::new();
    table.ensure("%RETRY%g", 1, false, 2, WALL, &mut out).unwrap();
    out.clear();
    table.ensure("%RETRY%g", 8, false, 0, WALL, &mut out).unwrap();
    assert_eq!(out, []);
    let marked = table.ensure("%RETRY%g", 8, true, 0, WALL, &mut out).unwrap();
    assert_eq!(out, [Effect::PersistTopics, Effect::Register]);
    assert_eq!((marked.queues(), marked.is_order(), marked.config().topic_sys_flag), (1, true, 2));
    out.clear();
    assert!(table.ensure("%RETRY%g", 1, false, 0, WALL, &mut out).unwrap().is_order());
    assert_eq!(out, [], "members that subscribe to less do not take turns with it");
}

#[test]
fn the_file_of_an_apache_broker_is_read_and_kept() {
    let bytes = include_bytes!("../../../tests/vectors/store/captured/config/topics.json");
    let loaded = TopicConfigSerializeWrapper::parse(bytes).unwrap();
    let table = TopicTable::new(rules(), &boot(true), loaded.clone(), WALL, &mut Vec::new());
    let snapshot = table.snapshot();
    for (name, config) in &loaded.topic_config_table {
        assert_eq!(snapshot.topic_config_table.get(name), Some(config), "{name}");
    }
}

#[test]
fn what_changed_lately_is_told_by_itself() {
    let mut table = table();
    let names = |table: &TopicTable, seen| {
        let changed = table.changed_since(seen)?;
        assert_eq!(changed.data_version, table.version());
        Some(changed.topic_config_table.into_keys().collect::<Vec<_>>())
    };
    let start = table.changes();
    assert_eq!(names(&table, start), Some(vec![]));
    table.update(vec![topic_config("a", &[]), topic_config("b", &[])], WALL, &mut Vec::new()).unwrap();
    create(&mut table, first_send("c", 1)).unwrap();
    assert_eq!(names(&table, start), Some(vec!["a".into(), "b".into(), "c".into()]));
    assert_eq!(names(&table, start + 2), Some(vec!["c".into()]));
    table.update(vec![topic_config("a", &[])], WALL, &mut Vec::new()).unwrap();
    assert_eq!(names(&table, start + 3), Some(vec![]), "it is as it was");

    table.delete("b", WALL, &mut Vec::new()).unwrap();
    assert_eq!(names(&table, start), None, "only a whole table says that a topic is gone");
    let after = table.changes();
    for n in 0..RECENT_CHANGES_MIN {
        table.ensure(&format!("t{n}"), 1, false, 0, WALL, &mut Vec::new()).unwrap();
    }
    assert_eq!(names(&table, after).map(|names| names.len()), Some(RECENT_CHANGES_MIN));
    assert_eq!(names(&table, after - 1), None, "too long ago");
    assert_eq!(names(&table, table.changes() + 1), None, "a number of another life");
}

#[test]
fn a_topic_is_not_made_again_before_its_queues_are_gone() {
    let mut table = table();
    let mut out = Vec::new();
    let send = FirstSend { topic: "orders", default_topic: "TBW102", default_topic_queue_nums: 1, sys_flag: 0 };
    let refusal = Some(BrokerError::TopicBeingDeleted { topic: "orders".into() });
    (0..2).for_each(|_| table.delete("orders", WALL, &mut out).unwrap());
    for _ in 0..2 {
        assert_eq!(table.create_on_send(send, WALL, &mut out).unwrap_err().code(), 17);
        assert_eq!(table.update(vec![topic_config("orders", &[])], WALL, &mut out).err(), refusal);
        table.on_deleted("orders");
    }
    assert!(table.create_on_send(send, WALL, &mut out).is_ok());
}

#[test]
fn who_finds_a_topic_that_is_not_saved_has_it_saved() {
    let mut table = table();
    let mut out = Vec::new();
    let before = table.changes();
    table.ensure("%DLQ%g", 1, false, 0, WALL, &mut Vec::new()).unwrap();
    table.on_saved(before);
    table.ensure_saved(&mut out);
    assert_eq!(std::mem::take(&mut out), [Effect::PersistTopics]);
    table.on_saved(table.changes());
    table.ensure_saved(&mut out);
    assert_eq!(out, []);
}

#[test]
fn sends_wait_for_the_queues_that_a_crash_or_an_election_could_take() {
    let set_queues = |table: &mut TopicTable, queues: i32| {
        table.update(vec![TopicConfig::new("t", queues, 6)], WALL, &mut Vec::new()).unwrap();
    };
    let waiting = |table: &TopicTable| {
        let queues = 0..table.get("t").unwrap().queues();
        Vec::from_iter(queues.filter(|id| table.unconfirmed.any() && table.is_unconfirmed("t", *id)))
    };
    let mut table = table();
    let before = table.changes();
    set_queues(&mut table, 1);
    table.on_saved(before);
    assert_eq!(waiting(&table), [0], "that save began too early");
    table.on_saved(table.changes());
    set_queues(&mut table, 3);
    assert_eq!(waiting(&table), [1, 2]);

    table.delete("t", WALL, &mut Vec::new()).unwrap();
    table.on_deleted("t");
    set_queues(&mut table, 2);
    assert_eq!(waiting(&table), [0, 1], "the next topic of that name has no old queues");
    table.on_saved(table.changes());
    assert!(waiting(&table).is_empty());

    table.await_confirmations();
    table.on_saved(table.changes());
    assert_eq!(waiting(&table), [0, 1], "the in-sync set may lack any topic");
    table.on_confirmed(table.changes());
    set_queues(&mut table, 3);
    table.on_saved(table.changes());
    assert_eq!(waiting(&table), [2], "the own disk is not enough");
}

#[test]
fn inv_off_3_other_masters_are_asked_who_consumes_a_new_topic() {
    let mut table = table();
    for topic in ["orders", "%RETRY%g", "%DLQ%g", "rmq_sys_anything"] {
        table.ensure(topic, 1, false, 0, WALL, &mut Vec::new()).unwrap();
    }
    assert_eq!(Vec::from_iter(table.unseeded().iter().map(|topic| &**topic)), ["orders"]);
}

#[test]
fn a_large_table_tells_a_thousand_changes_by_themselves() {
    let mut table = table();
    table.set_rules(TopicRules { auto_create: true, validate_system: true, topics_max: 10_000 });
    let names = Vec::from_iter((0..4_000).map(|n| format!("t{n}")));
    table.update(names.iter().map(|name| topic_config(name, &[])).collect(), WALL, &mut Vec::new()).unwrap();
    for name in ["%RETRY%g+t7", "%RETRY%g+t3000", "%RETRY%g_t7"] {
        table.ensure(name, 1, false, 0, WALL, &mut Vec::new()).unwrap();
    }
    let before = table.changes();
    assert!(table.delete_all(&BTreeSet::from(["t7", "TBW102"]), WALL, &mut Vec::new()).is_err());
    assert_eq!(table.changes(), before, "all are deleted, or none");

    let mut effects = Vec::new();
    table.delete_all(&names[..1_000].iter().map(String::as_str).collect(), WALL, &mut effects).unwrap();
    assert_eq!(table.delta(before).unwrap().removed.len(), 1_001);
    assert_eq!(effects.iter().filter(|effect| **effect == Effect::PersistTopics).count(), 1);
    assert_eq!(["%RETRY%g+t7", "%RETRY%g+t3000", "%RETRY%g_t7"].map(|it| table.get(it).is_some()), [false, true, true]);
}

#[test]
fn a_padded_number_is_refused_and_one_that_is_stored_is_copied_in_pages() {
    let padded = "0".repeat(PAGE_BYTES);
    let mut table = table();
    assert!(table.update(vec![topic_config("t", &[("+reserve.time", &padded[..21])])], WALL, &mut Vec::new()).is_err());

    let before = table.changes();
    table.put(topic_config("t", &[("reserve.time", &padded)]));
    assert!(table.delta(before).is_none());
    let (page, next) = table.page(None, PAGE_BYTES);
    assert!(!page.topic_config_table.contains_key("t"));
    let (page, _) = table.page(next.as_deref(), PAGE_BYTES);
    assert_eq!(Vec::from_iter(page.topic_config_table.into_keys()), ["t"]);
}

#[test]
fn no_topic_gets_or_drops_the_folder_of_another_where_case_is_ignored() {
    let update = |table: &mut TopicTable, names: &[&str]| {
        let configs = names.iter().map(|name| topic_config(name, &[])).collect();
        table.update(configs, WALL, &mut Vec::new()).map_err(|error| error.code())
    };
    let mut table = table();
    assert_eq!(update(&mut table, &["Orders", "Both", "both"]), Ok(()));

    let mut table = table.with_case_ignored(true);
    assert_eq!(create(&mut table, first_send("orders", 4)), Err(29));
    assert_eq!(update(&mut table, &["orders"]), Err(29));
    assert_eq!(update(&mut table, &["Pay", "pay"]), Err(29));
    assert_eq!(update(&mut table, &["Pay", "Pay"]), Ok(()));
    assert_eq!(update(&mut table, &["both"]), Ok(()), "a stored topic can still be changed");

    let mut out = Vec::new();
    assert_eq!(table.delete("orders", WALL, &mut out), Ok(()));
    assert_eq!(out, [], "the queues of `Orders` stay");
}
