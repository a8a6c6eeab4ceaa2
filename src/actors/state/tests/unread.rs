//! Who waits for which messages (INV-RET-3).

use super::{Master, WALL};
use crate::broker::QueueKey;
use crate::broker::clients::{Connection, Registration};
use crate::config::broker::BrokerConfig;
use crate::env::ConnectionId;
use crate::proto::body::misses::{Miss, MissCause};
use crate::proto::body::{ConsumerData, MessageModel};
use crate::proto::message::names::marks_topic;
use crate::proto::remoting::Language;
use crate::store::holds::Unread;
use crate::store::tier::Mode;

impl Master {
    /// Each as `topic:queue offset waiter`.
    fn unread(&self) -> Vec<String> {
        let line = |it: &Unread| format!("{}:{} {} {:?}", it.queue.topic(), it.queue.id(), it.from.0, it.waiter);
        self.tables.unread(&self.log.store).iter().map(|it| line(it).replace('"', "")).collect()
    }
}

#[test]
fn a_queue_is_held_for_the_group_that_is_furthest_behind_though_it_has_no_member_now() {
    let master = Master::of(&["T", "T"]);
    for (group, offset) in [("a", 1), ("b", 0), ("c", 1)] {
        master.put(group, ("T", 0), offset);
    }
    assert_eq!(master.unread(), ["T:0 0 Group(b)"]);
}

#[test]
fn an_idle_group_is_in_use_while_it_has_a_member_and_its_offsets_count_unless_that_broadcasts() {
    let master = Master::starting(BrokerConfig { file_reserved_time: 0, ..BrokerConfig::default() }, &["T"]);
    master.put("g", ("T", 0), 0);
    assert_eq!(master.unread(), ["T:0 0 Abandoned(g)"]);

    let peer = "127.0.0.1:5000".parse().unwrap();
    let connection = Connection { id: ConnectionId(1), peer, language: Language::Java, version: 479 };
    for (message_model, unread) in
        [(MessageModel::Clustering, "T:0 0 Group(g)"), (MessageModel::Broadcasting, "T:0 0 AnyReader")]
    {
        let data = &ConsumerData { group_name: "g".into(), message_model, ..ConsumerData::default() };
        let member =
            Registration { connection, client: "c", data, fingerprint: 0, without_subscriptions: false, notify: false };
        master.tables.clients().consumers.register(&member, WALL, &mut Vec::new());
        assert_eq!(master.unread(), [unread]);
    }
}

#[test]
fn offsets_that_no_member_moves_hold_no_topic_beyond_its_expiry() {
    let master = Master::of(&["Chat/a", "News"]);
    master.put("g", ("Chat", 0), 0);
    master.put("g", ("News", 0), 0);
    master.begin_broadcasting("g", "News");
    assert_eq!(master.unread(), ["Chat:0 0 AnyReader", "News:0 0 AnyReader"]);
}

#[test]
fn without_positions_retries_wait_for_their_group_and_the_brokers_own_topics_for_nobody() {
    let config = BrokerConfig { msg_trace_topic_name: "Traces".into(), ..BrokerConfig::default() };
    let master = Master::starting(config, &["%RETRY%g", "T", "Traces", "%DLQ%g", &marks_topic("g")]);
    master.add_group("g", &[]);
    assert_eq!(master.unread(), ["%RETRY%g:0 0 Group(g)", "T:0 0 AnyReader"]);
}

#[test]
fn a_removed_queue_is_held_as_a_miss_unless_its_group_consumes_by_pop() {
    for (received_from, waiter) in [(None, "Missing"), (Some(0), "Group"), (Some(1), "Group")] {
        let mut master = Master::of(&["T"]);
        master.log.send("T", 1, "");
        master.put("g", ("T", 1), 0);
        if let Some(id) = received_from {
            master.tables.ledgers.settle(|book| book.start(&"g".into(), &QueueKey::new("T", id), 0)).unwrap();
        }
        assert_eq!(master.unread(), [format!("T:1 0 {waiter}(g)")], "{received_from:?}");
    }
}

#[test]
fn a_refused_send_back_holds_its_queue_only_until_its_message_is_deleted() {
    let mut master = Master::of(&["T", "T"]);
    master.put("g", ("T", 0), 2);
    let miss = Miss::new(0..1, MissCause::RefusedSendBack, WALL);
    master.tables.offsets().add_miss("g", &QueueKey::new("T", 0), miss, &mut Vec::new());
    assert_eq!(master.unread(), ["T:0 0 Missing(g)"]);
    master.log.delete_oldest();
    assert_eq!(master.unread(), Vec::<String>::new());
}

#[test]
fn a_group_holds_the_bucket_only_for_messages_that_have_left_the_local_log() {
    let mut master = Master::of(&["T", "T"]);
    master.log.delete_oldest();
    master.log.store.tier.start(Mode::Bucket, 1 << 20);
    for (offset, held) in [(0, 1), (1, 0)] {
        master.put("g", ("T", 0), offset);
        assert_eq!(master.tables.unread_in_bucket(&master.log.store).len(), held, "at {offset}");
    }
}
