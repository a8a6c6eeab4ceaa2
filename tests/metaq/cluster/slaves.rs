//! A master and a slave over real TCP: who is registered as what, who takes and gives what, and what the slave copies of
//! the master's tables. Names with REP, ROL and OTH are cases of field faults.

use std::collections::BTreeMap;
use std::time::Duration;

use metaq::broker::Effect;
use metaq::broker::offsets::Who;
use metaq::env::Millis;
use metaq::proto::body::{
    ConsumerOffsetSerializeWrapper, DelayOffsetSerializeWrapper, SubscriptionGroupConfig, TopicConfig,
    TopicConfigSerializeWrapper, to_vec,
};
use metaq::proto::remoting::frame::MAX_FRAME_LEN;
use metaq::proto::remoting::requests::{PromoteBroker, PullResponse, RegisterBrokerResponse};
use metaq::proto::remoting::{Command, Language, Response, own_request, request, response};

use super::transactions::{COMMIT, ROLLBACK, end, send_half};
use crate::cli::missed::seek;
use crate::support::{
    Broker, Client, ClientService, Cluster, Tools, bodies, commit_offset, create_group, delete_topic, eventually,
    messages, query_offset, send_command, update_settings,
};

pub(super) const SLAVE: &str = "brokerRole=SLAVE\nbrokerId=1\n";
/// For a master that takes sends without a slave, as its successor then does.
const ASYNC: &str = "brokerRole=ASYNC_MASTER\n";

/// Waits until a slave knows whether there is a master.
pub(super) async fn wait_master_registered(slave: &Broker, registered: bool) {
    let role = &slave.backend().node.role;
    eventually(async || role.master_is_registered() == registered).await;
}

/// A registered master with `settings`.
async fn with_master(settings: &str) -> (Cluster, Broker) {
    let cluster = Cluster::without_brokers().await;
    let master = cluster.start_broker(settings).await;
    cluster.wait_members(&[0]).await;
    (cluster, master)
}

/// A registered master with `settings`, and then a registered slave.
async fn master_and_slave(settings: &str) -> (Cluster, Broker, Broker) {
    let (cluster, master) = with_master(settings).await;
    let slave = cluster.start_broker(SLAVE).await;
    cluster.wait_members(&[0, 1]).await;
    (cluster, master, slave)
}

async fn committed(client: &Client, group: &str) -> Option<i64> {
    let answer = client.ask(query_offset(group, false)).await;
    answer.ext("offset").map(|offset| offset.parse().unwrap())
}

/// Code, next offset and suggested broker of a pull that may not wait.
async fn pull(client: &Client, offset: i64) -> (i32, i64, i64) {
    let answer = client.pull("cg", "Orders", offset, Duration::ZERO).await;
    let fields = answer.ext_fields().unwrap();
    let Ok(found) = PullResponse::decode(&fields) else { return (answer.code, -1, -1) };
    (answer.code, found.next_begin_offset, found.suggest_which_broker_id)
}

#[tokio::test]
async fn a_slave_registers_with_its_id_and_finds_its_master() {
    let cluster = Cluster::without_brokers().await;
    let slave = cluster.start_broker(&format!("{SLAVE}brokerIP2=127.0.0.2\n")).await;
    cluster.wait_members(&[1]).await;
    let master = cluster.start_broker("brokerIP2=127.0.0.3\nhaListenPort=4000\n").await;
    cluster.wait_members(&[0, 1]).await;
    slave.backend().tables.submit(vec![Effect::Register]);
    wait_master_registered(&slave, true).await;
    assert_eq!(slave.backend().node.ha_address.ip().to_string(), "127.0.0.2");
    assert_eq!(master.backend().node.ha_address.to_string(), "127.0.0.3:4000");
    master.stop().await;
    cluster.wait_members(&[1]).await;
    wait_master_registered(&slave, false).await;
}

/// Whatever stores a message, or would be lost when the slave next hears from its master, is refused.
#[tokio::test]
async fn a_slave_takes_nothing() {
    let cluster = Cluster::without_brokers().await;
    let slave = cluster.start_broker(SLAVE).await;
    let client = slave.client().await;
    let refused = client.ask(send_command("Orders", "a", &[])).await;
    let remark = "[REJECTREQUEST]system busy, start flow control for a while";
    assert_eq!((refused.code, refused.remark.as_deref()), (response::SYSTEM_BUSY, Some(remark)));
    let group = to_vec(&SubscriptionGroupConfig::new("cg"));
    for change in [create_group(group), delete_topic("Orders"), Command::request(request::CLEAN_UNUSED_TOPIC)] {
        let code = change.code;
        let refused = client.ask(change).await;
        assert_eq!(refused.code, response::SYSTEM_ERROR, "{code}");
        assert!(refused.remark.unwrap().starts_with("this broker is a slave"), "{code}");
    }
    let end = slave.backend().log.store.end();
    assert_eq!(end.0, 0, "nothing was stored");
}

/// Regression test: topics with attributes, and those after them, never came to the slave. Here all tables follow each change.
#[tokio::test]
async fn a_slave_follows_each_change_of_its_masters_tables() {
    let (cluster, master) = with_master("messageDelayLevel=1s\n").await;
    let slave = cluster.start_broker(SLAVE).await;
    let at_master = master.client().await;
    let at_slave = slave.client().await;
    let fifo = TopicConfig {
        attributes: BTreeMap::from([("+message.type".to_owned(), "FIFO".to_owned())]),
        ..TopicConfig::new("Fifo", 4, 6)
    };
    master.backend().tables.topics().update(vec![fifo], metaq::env::Millis(1), &mut Vec::new()).unwrap();
    at_master.join("c1", "cg", "Orders", Language::Java).await;
    at_master.send("Orders", "a", &[]).await;
    at_master.send("Orders", "b", &[("DELAY", "1")]).await;
    at_master.get(commit_offset("cg", 1)).await;
    let same = async || {
        let ours = (at_slave.topics().await, at_slave.groups().await, committed(&at_slave, "cg").await);
        ours == (at_master.topics().await, at_master.groups().await, committed(&at_master, "cg").await)
    };
    eventually(same).await;
    assert_eq!(at_slave.topics().await.topic_config_table["Fifo"].attributes["message.type"], "FIFO");
    at_slave.wait_delivered(1, 1).await;

    at_master.get(delete_topic("Fifo")).await;
    at_master.get(commit_offset("cg", 0)).await;
    eventually(same).await;
    assert!(!at_slave.topics().await.topic_config_table.contains_key("Fifo"));

    let slave = slave.restarted().await;
    let at_slave = slave.client().await;
    assert_eq!(at_slave.topics().await, at_master.topics().await, "all was saved");
}

/// Regression test: a topic made a moment before the master died was missing on its slave.
#[tokio::test]
async fn a_topic_is_at_the_slave_within_a_moment() {
    let (cluster, master) = with_master("").await;
    let slave = cluster.start_broker(SLAVE).await;
    let at_master = master.client().await;
    let at_slave = slave.client().await;
    let has = async |topic: &str| at_slave.topics().await.topic_config_table.contains_key(topic);
    at_master.send("First", "a", &[]).await;
    eventually(async || has("First").await).await;
    let begun = cluster.env.clock.monotonic();
    at_master.send("Second", "a", &[]).await;
    eventually(async || has("Second").await).await;
    let took = cluster.env.clock.monotonic() - begun;
    assert!(took < Duration::from_secs(5), "{took:?}: RocketMQ's slaves ask once a minute");
}

#[tokio::test]
async fn a_slave_serves_pulls_by_rocketmqs_rules() {
    let (cluster, master) = with_master("").await;
    let closed = cluster.start_broker(SLAVE).await;
    let open = format!("{SLAVE}slaveReadEnable=true\n");
    let open = cluster.start_broker(&open.replace("brokerId=1", "brokerId=2")).await;
    cluster.wait_members(&[0, 1, 2]).await;
    let at_master = master.client().await;
    at_master.join("c1", "cg", "Orders", Language::Java).await;
    at_master.send("Orders", "a", &[]).await;
    let at_closed = closed.client().await;
    let at_open = open.client().await;
    for (slave, client) in [(&closed, &at_closed), (&open, &at_open)] {
        wait_master_registered(slave, true).await;
        eventually(async || client.topics().await.topic_config_table.contains_key("Orders")).await;
        eventually(async || client.groups().await.subscription_group_table.contains_key("cg")).await;
    }
    assert_eq!(pull(&at_closed, 0).await.0, response::SYSTEM_BUSY, "slaveReadEnable is false");
    let retry = response::PULL_RETRY_IMMEDIATELY;
    assert_eq!(pull(&at_open, 1000).await, (retry, 1000, 0), "the master knows what is there");
    // Once the master has said that it is confirmed.
    eventually(async || pull(&at_open, 0).await == (response::SUCCESS, 1, 0)).await;
    assert_eq!(pull(&at_open, 1).await, (retry, 1, 0), "and holds who has caught up");

    drop(at_master);
    master.stop().await;
    for (slave, client) in [(&closed, &at_closed), (&open, &at_open)] {
        wait_master_registered(slave, false).await;
        // "offset illegal, next 0".
        assert_eq!(pull(client, 1000).await, (response::PULL_NOT_FOUND, 1000, 0), "without a master any slave serves");
    }
}

/// A master whose messages no longer fit the memory sends its consumers to a slave, if slaves serve.
#[tokio::test]
async fn a_master_suggests_a_slave_for_what_is_not_in_memory() {
    let master = Broker::start("slaveReadEnable=true\naccessMessageInMemoryMaxRatio=0\n").await;
    let client = master.client().await;
    client.join("c1", "cg", "Orders", Language::Java).await;
    client.send("Orders", "a", &[]).await;
    assert_eq!(pull(&client, 0).await, (response::SUCCESS, 1, 1));
    client.get(update_settings("accessMessageInMemoryMaxRatio=40")).await;
    assert_eq!(pull(&client, 0).await, (response::SUCCESS, 1, 0));
    client.get(update_settings("accessMessageInMemoryMaxRatio=0\nslaveReadEnable=false")).await;
    assert_eq!(pull(&client, 0).await, (response::SUCCESS, 1, 0));
}

/// A group goes on at the slave while the master is away, and goes on from there when the master is back.
#[tokio::test]
async fn offsets_committed_at_a_slave_are_not_lost_when_the_master_returns() {
    let (_cluster, master, slave) = master_and_slave("").await;
    let at_master = master.client().await;
    let at_slave = slave.client().await;
    at_master.join("c1", "cg", "Orders", Language::Java).await;
    for body in ["a", "b", "c"] {
        at_master.send("Orders", body, &[]).await;
    }
    at_master.read_to("cg", 1).await;
    at_master.get(commit_offset("cg", 1)).await;
    eventually(async || committed(&at_slave, "cg").await == Some(1)).await;
    drop(at_master);

    let master = master
        .restarted_after(async |_, _| {
            wait_master_registered(&slave, false).await;
            at_slave.get(commit_offset("cg", 3)).await;
        })
        .await;
    let at_master = master.client().await;
    assert_eq!(committed(&at_master, "cg").await, Some(3), "the master asked before it served");
    wait_master_registered(&slave, true).await;
    at_master.get(commit_offset("cg", 2)).await;
    eventually(async || committed(&at_slave, "cg").await == Some(3)).await;
}

/// "no offset" made clients begin at their start policy.
#[tokio::test]
async fn an_empty_slave_does_not_say_that_a_group_has_no_offset() {
    let slave = Broker::start(SLAVE).await;
    let answer = slave.client().await.ask(query_offset("cg", true)).await;
    assert_eq!(answer.code, response::SYSTEM_BUSY, "it can be asked again");
}

/// What an Apache master is asked, and that its tables are copied although it knows no waiting for changes.
#[tokio::test]
async fn a_slave_of_an_apache_master_copies_its_tables() {
    let (apache, address) = ClientService::listen().await;
    let address = address.to_string();
    let mut table = TopicConfigSerializeWrapper::default();
    table.data_version.counter = 100;
    table.topic_config_table.insert("Orders".into(), TopicConfig::new("Orders", 4, 6));
    let offsets = ConsumerOffsetSerializeWrapper {
        offset_table: [("Orders@cg".to_owned(), BTreeMap::from([(0, 7)]))].into(),
        ..ConsumerOffsetSerializeWrapper::default()
    };
    let delays = DelayOffsetSerializeWrapper { offset_table: BTreeMap::from([(3, 4)]), ..Default::default() };
    let named = RegisterBrokerResponse {
        ha_server_addr: Some(address.as_str().into()),
        master_addr: Some(address.as_str().into()),
        ..RegisterBrokerResponse::default()
    };
    for (code, answer) in [
        (request::REGISTER_BROKER, Response::success().with_ext(&named)),
        (own_request::WAIT_METADATA_CHANGE, Response::not_supported(own_request::WAIT_METADATA_CHANGE)),
        (request::GET_ALL_TOPIC_CONFIG, Response::success().with_body(to_vec(&table))),
        (request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG, Response::success().with_body("{broken")),
        (request::GET_ALL_CONSUMER_OFFSET, Response::success().with_body(to_vec(&offsets))),
        (request::GET_ALL_DELAY_OFFSET, Response::success().with_body(to_vec(&delays))),
    ] {
        apache.answers(code, Some(answer));
    }
    let slave = Broker::start(&format!("{SLAVE}namesrvAddr={address}\n")).await;
    let client = slave.client().await;
    client.wait_delivered(3, 4).await;
    assert!(client.topics().await.topic_config_table.contains_key("Orders"), "one bad table keeps no other away");
    assert_eq!(committed(&client, "cg").await, Some(7));
}

/// Frames end at 16 MiB, and RocketMQ hands the table over in one.
#[tokio::test]
#[ignore = "long tier"]
async fn a_table_of_offsets_larger_than_a_frame_is_copied() {
    let groups = 24_000;
    let (cluster, master) = with_master("").await;
    let topic = "t".repeat(100);
    let long = "g".repeat(240);
    {
        let backend = master.backend();
        let mut offsets = backend.tables.offsets();
        for number in 0..groups {
            let group = format!("{long}{number}");
            offsets.reset(&group, (&topic, 0), number as i64, &mut Vec::new());
            offsets.commit(&group, (&topic, 1), 7, (Who::Other, None), Millis(0), &mut Vec::new());
        }
        let whole = to_vec(&offsets.snapshot(Millis(0)));
        assert!(whole.len() > MAX_FRAME_LEN, "{} bytes", whole.len());
    }
    let slave = cluster.start_broker(SLAVE).await;
    let copied = async || slave.backend().tables.offsets().len() >= 2 * groups;
    eventually(copied).await;
    // The last page may still be on its way into the table.
    let of = |broker: &Broker| broker.backend().tables.offsets().snapshot(Millis(0));
    let at_master = of(&master);
    eventually(async || {
        let at_slave = of(&slave);
        at_master.offset_table == at_slave.offset_table && at_master.reset_table == at_slave.reset_table
    })
    .await;
}

/// Waits until a slave's log ends where its master's does.
async fn wait_copied(master: &Broker, slave: &Broker) {
    let end = master.backend().log.store.end();
    // What its master may still lose is there and not shown.
    eventually(async || slave.backend().log.store.confirmed() >= end).await;
}

async fn promote(client: &Client, despite_master: bool) -> Command {
    let header = PromoteBroker { despite_master, despite_others: false };
    client.ask(Command::request(own_request::PROMOTE_BROKER).with_ext(&header)).await
}

/// After a promotion by hand queue offsets did not go on where they had been. Messages got lost meanwhile.
#[tokio::test]
async fn a_promoted_slave_goes_on_where_its_master_was() {
    let (cluster, master) = with_master(&format!("{ASYNC}messageDelayLevel=1s 1h\n")).await;
    let slave = cluster.start_broker(&format!("{SLAVE}messageDelayLevel=1s 1h\n")).await;
    cluster.wait_members(&[0, 1]).await;
    let at_master = master.client().await;
    let at_slave = slave.client().await;
    for n in 0..100 {
        at_master.send("Orders", &n.to_string(), &[]).await;
    }
    at_master.join("c1", "cg", "Orders", Language::Java).await;
    at_master.read_to("cg", 90).await;
    at_master.get(commit_offset("cg", 90)).await;
    wait_copied(&master, &slave).await;
    wait_master_registered(&slave, true).await;
    eventually(async || committed(&at_slave, "cg").await == Some(90)).await;
    let refused = promote(&at_slave, false).await;
    assert_eq!(refused.code, response::SYSTEM_ERROR, "the master is there");
    assert!(refused.remark.unwrap().contains("the NameServers name a master"));

    drop(at_master);
    master.stop().await;
    wait_master_registered(&slave, false).await;
    let promoted = promote(&at_slave, false).await;
    assert_eq!(promoted.code, response::SUCCESS, "{:?}", promoted.remark);
    cluster.wait_members(&[0]).await;
    let again = promote(&at_slave, true).await;
    assert_eq!(again.remark.as_deref(), Some("this broker is the master"));
    for n in 100..105 {
        assert_eq!(at_slave.send("Orders", &n.to_string(), &[]).await.queue_offset, n);
    }
    let got = at_slave.wait_messages("cg", "Orders", 95).await;
    assert_eq!(bodies(&got), (95..105).map(|n| n.to_string()).collect::<Vec<_>>());
    assert_eq!(committed(&at_slave, "cg").await, Some(90));
    at_slave.send("Orders", "later", &[("DELAY", "1")]).await;
    at_slave.wait_messages("cg", "Orders", 105).await;

    let kept = std::fs::read_to_string(slave.directory().join("config/broker.properties")).unwrap();
    assert_eq!(kept, "brokerRole=ASYNC_MASTER\nbrokerId=0\n", "it is the master after a restart too");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_promoted_slave_knows_what_a_group_has_missed() {
    let (cluster, master) = with_master("").await;
    let slave = cluster.start_broker(&format!("{SLAVE}flushConsumerOffsetInterval=100\n")).await;
    cluster.wait_members(&[0, 1]).await;
    let tools = Tools::new(cluster.nameserver());
    let at_master = master.client().await;
    at_master.send("Orders", "passed over", &[]).await;
    seek(&tools, &at_master, "g", 1).await;
    wait_copied(&master, &slave).await;
    wait_master_registered(&slave, true).await;
    let offsets = slave.directory().join("config/consumerOffset.json");
    eventually(async || std::fs::read_to_string(&offsets).is_ok_and(|it| it.contains(r#""missed""#))).await;

    drop(at_master);
    master.stop().await;
    wait_master_registered(&slave, false).await;
    let promoted = promote(&slave.client().await, false).await;
    assert_eq!(promoted.code, response::SUCCESS, "{:?}", promoted.remark);
    tools.until("group missed g --format {from}..{to}:{cause}", |ran| ran.out.trim() == "0..1:seek");
}

/// What waits at the old master, for its producer's decision or for its time, goes on at the new one.
#[tokio::test]
async fn what_waits_is_decided_and_delivered_after_a_promotion() {
    let (_cluster, master, slave) = master_and_slave(ASYNC).await;
    let at_master = master.client().await;
    let at_slave = slave.client().await;
    let halves = [send_half(&at_master, "kept", "K1").await, send_half(&at_master, "dropped", "K2").await];
    let ended = send_half(&at_master, "ended", "K3").await;
    assert_eq!(end(&at_master, &ended, COMMIT).await.0, response::SUCCESS);
    at_master.send("Timed", "later", &[("TIMER_DELAY_SEC", "4")]).await;
    at_master.join("c1", "cg", "Orders", Language::Java).await;
    wait_copied(&master, &slave).await;
    eventually(async || at_slave.topics().await.topic_config_table.contains_key("Timed")).await;
    eventually(async || at_slave.groups().await.subscription_group_table.contains_key("cg")).await;
    drop(at_master);
    master.stop().await;
    wait_master_registered(&slave, false).await;
    assert_eq!(promote(&at_slave, false).await.code, response::SUCCESS);

    assert_eq!(end(&at_slave, &halves[0], COMMIT).await.0, response::SUCCESS);
    assert_eq!(end(&at_slave, &halves[1], ROLLBACK).await.0, response::SUCCESS);
    // Its master has decided: that stands, and nothing is committed twice.
    end(&at_slave, &ended, COMMIT).await;
    assert_eq!(bodies(&at_slave.wait_messages("cg", "Timed", 0).await), ["later"]);
    let answer = at_slave.pull("cg", "Orders", 0, Duration::ZERO).await;
    assert_eq!(bodies(&messages(&answer.body)), ["ended", "kept"]);
}

/// The old master comes back as a slave of the one that took its place.
#[tokio::test]
async fn an_old_master_comes_back_as_a_slave() {
    let (cluster, master, slave) = master_and_slave(ASYNC).await;
    let at_master = master.client().await;
    for n in 0..10 {
        at_master.send("Orders", &n.to_string(), &[]).await;
    }
    wait_copied(&master, &slave).await;
    drop(at_master);
    let at_slave = slave.client().await;
    let settings = cluster.settings("brokerRole=SLAVE\nbrokerId=2\n");
    let old = master
        .restarted_with_after(&settings, async |_, _| {
            wait_master_registered(&slave, false).await;
            assert_eq!(promote(&at_slave, false).await.code, response::SUCCESS);
            at_slave.send("Orders", "10", &[]).await;
        })
        .await;
    cluster.wait_members(&[0, 2]).await;
    wait_copied(&slave, &old).await;
    at_slave.send("Orders", "11", &[]).await;
    wait_copied(&slave, &old).await;
    assert!(slave.handle().ha_status().slaves.iter().any(|slave| slave.in_sync));
}

/// Each attempt at a promotion raises the state version of a slave's tables, also one that fails at a later step.
#[tokio::test]
async fn a_slave_whose_promotion_failed_takes_the_tables_of_the_one_promoted_instead() {
    let (cluster, master, failed) = master_and_slave("").await;
    let next = cluster.start_broker("brokerRole=SLAVE\nbrokerId=2\n").await;
    let at_master = master.client().await;
    at_master.send("Orders", "a", &[]).await;
    at_master.get(create_group(to_vec(&SubscriptionGroupConfig::new("cg")))).await;
    let tables = async |client: &Client| (client.topics().await, client.groups().await);
    for slave in [&failed, &next] {
        wait_copied(&master, slave).await;
        let at_slave = slave.client().await;
        eventually(async || tables(&at_slave).await == tables(&at_master).await).await;
    }
    drop(at_master);
    master.stop().await;
    wait_master_registered(&next, false).await;

    let backend = failed.backend();
    for _ in 0..2 {
        backend.tables.topics().promote();
        backend.tables.groups().promote();
    }
    backend.tables.apply(vec![Effect::PersistTopics, Effect::PersistGroups]).await.unwrap();
    let at_next = next.client().await;
    let failed = failed
        .restarted_after(async |_, _| {
            next.backend().promote(true, true).await.unwrap();
            at_next.get(delete_topic("Orders")).await;
            at_next.get(Command::request(request::DELETE_SUBSCRIPTIONGROUP).with("groupName", "cg")).await;
            cluster.wait_members(&[0]).await;
        })
        .await;
    let at_failed = failed.client().await;
    eventually(async || tables(&at_failed).await == tables(&at_next).await).await;
}

/// An old master that is started as one, by mistake, takes nothing that the new one would not have.
#[tokio::test]
async fn an_old_master_that_comes_back_as_one_is_fenced() {
    let (cluster, master, slave) = master_and_slave(ASYNC).await;
    let at_master = master.client().await;
    let at_slave = slave.client().await;
    at_master.send("Orders", "a", &[]).await;
    wait_copied(&master, &slave).await;
    drop(at_master);
    let old = master
        .restarted_after(async |_, _| {
            wait_master_registered(&slave, false).await;
            assert_eq!(promote(&at_slave, false).await.code, response::SUCCESS);
        })
        .await;
    let at_old = old.client().await;
    eventually(async || old.backend().node.role.is_slave()).await;
    assert_eq!(at_old.ask(send_command("Orders", "b", &[])).await.code, response::SYSTEM_BUSY);
    assert_eq!(at_slave.send("Orders", "b", &[]).await.queue_offset, 1);
    cluster.wait_members(&[0]).await;
}

/// A group of our own client library goes on at the slave while the master is away, and at the master when it is back.
#[tokio::test]
async fn consumers_go_on_at_a_slave_and_come_back() {
    let (cluster, master, slave) = master_and_slave(&format!("{ASYNC}defaultTopicQueueNums=1\n")).await;
    let at_master = master.client().await;
    for n in 0..5 {
        at_master.send("Orders", &n.to_string(), &[]).await;
    }
    wait_copied(&master, &slave).await;
    let client = cluster.client();
    let builder = client.pull_consumer("cg").subscribe("Orders", "*").poll_max(1);
    let mut consumer = builder.consume_from(metaq::client::ConsumeFrom::First).start().await.unwrap();
    let mut got = Vec::new();
    let mut poll = async |count: usize| {
        while got.len() < count {
            let messages = consumer.poll(Duration::from_secs(20)).await.unwrap();
            got.extend(messages.iter().map(|message| String::from_utf8_lossy(&message.body).into_owned()));
        }
        // Until the client hears of it, it goes to the broker that is gone.
        eventually(async || consumer.commit().await).await;
        got.clone()
    };
    assert_eq!(poll(2).await, ["0", "1"]);
    let at_slave = slave.client().await;
    eventually(async || at_slave.topics().await.topic_config_table.contains_key("Orders")).await;
    eventually(async || at_slave.groups().await.subscription_group_table.contains_key("cg")).await;
    drop(at_master);
    let master = master
        .restarted_after(async |_, _| {
            wait_master_registered(&slave, false).await;
            assert_eq!(poll(4).await, ["0", "1", "2", "3"], "from the slave");
            eventually(async || committed(&at_slave, "cg").await >= Some(3)).await;
        })
        .await;
    let at_master = master.client().await;
    assert!(committed(&at_master, "cg").await >= Some(3), "the master knows what was consumed at the slave");
    cluster.wait_members(&[0, 1]).await;
    at_master.send("Orders", "5", &[]).await;
    assert_eq!(poll(6).await, ["0", "1", "2", "3", "4", "5"]);
    consumer.close().await.unwrap();
    client.close().await;
}
