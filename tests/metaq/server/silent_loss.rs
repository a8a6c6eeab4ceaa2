//! What default clients and frameworks do, and the broker must not turn into a loss, a skip or a long wait.

use std::os::unix::fs::FileExt;
use std::sync::atomic::Ordering;
use std::time::Duration;

use metaq::proto::remoting::requests::PullHeader;
use metaq::proto::remoting::{Command, Language, request, response};
use serde_json::{Value, json};

use crate::store::support::failing_world;
use crate::support::{
    Broker, Client, Peer, bodies, commit_offset, create_group, create_topic, delete_topic, encoded, eventually,
    heartbeat, messages, next_offset, pull_command, send_command,
};

/// A pull of `Orders` by the Java push consumer of the group `cg`: it commits, and brings no expression.
fn member_pull(offset: i64) -> Command {
    let pull = pull_command("cg", "Orders", offset, Duration::ZERO);
    let ext = pull.ext_fields().unwrap();
    let header = PullHeader { sys_flag: 1, commit_offset: offset, ..PullHeader::decode(&ext).unwrap() };
    let mut command = Command::request(request::PULL_MESSAGE).with_ext(&header);
    command.language = Language::Java;
    command
}

async fn send_many(client: &Client, count: i64) {
    let mut last = 0;
    for number in 0..count {
        last = client.send("Orders", &number.to_string(), &[]).await.queue_offset;
    }
    client.wait_messages("audit", "Orders", last).await;
}

/// The member has consumed ten messages.
async fn broker_with_member() -> (Broker, Client) {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    send_many(&client, 10).await;
    client.join("a", "cg", "Orders", Language::Java).await;
    client.get(member_pull(0)).await;
    assert_eq!(client.ask(member_pull(10)).await.code, response::PULL_NOT_FOUND);
    (broker, client)
}

#[tokio::test]
async fn an_offset_from_a_deleted_topic_skips_nothing_however_long_the_new_one_is() {
    for count in [3, 10, 15] {
        let (_broker, client) = broker_with_member().await;
        client.get(delete_topic("Orders")).await;
        client.get(create_topic("Orders", 1, "")).await;
        send_many(&client, count).await;
        client.ask(commit_offset("cg", 10)).await;
        assert_eq!(messages(&client.get(member_pull(10)).await.body).len() as i64, count);
    }
}

#[tokio::test]
async fn a_pull_beyond_the_end_goes_on_at_its_groups_offset() {
    let (_broker, client) = broker_with_member().await;
    client.send("Orders", "unread", &[]).await;
    client.wait_messages("audit", "Orders", 10).await;
    assert_eq!(next_offset(&client.ask(member_pull(50)).await), 10);
    let mut with_commit_in_queue = member_pull(50);
    with_commit_in_queue.ext.set("commitOffset", "11");
    assert_eq!(next_offset(&client.ask(with_commit_in_queue).await), 10);
    let of_a_tool = client.pull("audit", "Orders", 50, Duration::ZERO).await;
    assert_eq!(next_offset(&of_a_tool), 11);
}

/// `group delete --idle` removes a group with its offsets, and an idle group does not outlive its topic.
#[tokio::test]
async fn a_group_is_no_longer_idle_once_it_is_used_in_any_way() {
    let receive = Command::request(request::POP_MESSAGE).with("consumerGroup", "receives").with("topic", "Orders");
    let uses = [
        ("pulls", pull_command("pulls", "Orders", 0, Duration::ZERO)),
        ("names", pull_command("names", "Chat", 0, Duration::ZERO).with("liteTopic", "a")),
        ("commits", commit_offset("commits", 0)),
        (
            "receives",
            receive.with("queueId", "-1").with("maxMsgNums", "1").with("invisibleTime", "60000").with("pollTime", "0"),
        ),
        ("joins", heartbeat("a", "joins", "Orders", ("*", 0))),
    ];
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.get(create_topic("Orders", 1, "")).await;
    client.get(create_topic("Chat", 1, "+message.type=LITE")).await;
    for (group, _) in &uses {
        client.get(create_group(json!({ "groupName": group }).to_string())).await;
    }
    let broker = broker
        .restarted_after(async |_, root| {
            let path = root.join("config/subscriptionGroup.json");
            let mut groups: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
            for (group, _) in &uses {
                groups["historyTable"][*group] = json!({ "idleSince": 1 });
            }
            std::fs::write(path, groups.to_string()).unwrap();
        })
        .await;

    let client = broker.client().await;
    let is_idle = async |group: &str| {
        let ask = Command::request(request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG).with("withHistory", "true");
        let groups: Value = serde_json::from_slice(&client.get(ask).await.body).unwrap();
        groups["historyTable"][group]["idleSince"].is_number()
    };
    for (group, command) in uses {
        assert!(is_idle(group).await, "{group}");
        client.ask(command).await;
        assert!(!is_idle(group).await, "{group}");
    }
}

#[tokio::test]
async fn after_a_restart_a_member_is_served_before_its_next_heartbeat() {
    let (broker, _) = broker_with_member().await;
    let broker = broker.restarted().await;
    let client = broker.client().await;
    client.send("Orders", "new", &[]).await;
    client.wait_messages("audit", "Orders", 10).await;
    assert_eq!(bodies(&messages(&client.get(member_pull(10)).await.body)), ["new"]);
}

#[tokio::test]
async fn wait_false_spares_a_send_no_wait_unless_the_operator_allows_it() {
    for is_allowed in [false, true] {
        // The first broker's fsync fails, and the second has no slave.
        for (role, syncs_fail) in [("", true), ("brokerRole=SYNC_MASTER", false)] {
            let (env, faults) = failing_world();
            let broker = Broker::start_in(env, &format!("allowUnconfirmedSends={is_allowed}\n{role}\n")).await;
            let client = broker.client().await;
            client.ask(send_command("Orders", "creates the topic", &[])).await;

            faults.syncs_fail.store(syncs_fail, Ordering::Relaxed);
            let answer = client.ask(send_command("Orders", "book", &[("WAIT", "false")])).await;
            assert_eq!(answer.code == response::SUCCESS, is_allowed, "{role}: {answer:?}");
            let half = send_command("Orders", "pen", &[("WAIT", "false"), ("TRAN_MSG", "true"), ("PGROUP", "pg")]);
            assert_ne!(client.ask(half).await.code, response::SUCCESS, "{role}");
        }
    }
}

#[tokio::test]
async fn a_body_that_is_too_large_is_refused_with_its_size_and_the_setting() {
    let broker = Broker::start("maxMessageSize=65536\n").await;
    let refused = broker.client().await.ask(send_command("Orders", &"x".repeat(70_000), &[])).await;
    let remark = refused.remark.unwrap();
    assert_eq!(refused.code, response::MESSAGE_ILLEGAL);
    assert!(remark.starts_with("the message is illegal, maybe msg body or properties length not matched."), "{remark}");
    assert!(remark.ends_with(" The body has 70000 bytes, and maxMessageSize is 65536."), "{remark}");
}

fn half_message(body: &str, group: &str, more: &[(&str, &str)]) -> Command {
    let marks = [("TRAN_MSG", "true"), ("PGROUP", "shop"), ("UNIQ_KEY", "REUSED")];
    let mut send = send_command("Orders", body, &[&marks[..], more].concat());
    send.ext.set("a", group);
    send
}

#[tokio::test]
async fn a_message_object_that_is_sent_again_with_another_body_is_another_transaction() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let mut halves = Vec::new();
    for body in ["one", "two", "two"] {
        halves.push(client.get(half_message(body, "shop", &[])).await);
    }
    for half in &halves[..2] {
        let position = i64::from_str_radix(&half.ext("msgId").unwrap()[16..], 16).unwrap();
        let commit = Command::request(request::END_TRANSACTION)
            .with("producerGroup", "shop")
            .with("tranStateTableOffset", half.ext("queueOffset").unwrap())
            .with("commitLogOffset", &position.to_string())
            .with("commitOrRollback", "8")
            .with("msgId", "REUSED");
        client.get(commit).await;
    }
    client.wait_messages("audit", "Orders", 1).await;
    assert_eq!(bodies(&client.wait_messages("audit", "Orders", 0).await), ["one", "two"]);
}

#[tokio::test]
async fn a_committed_message_that_a_consumer_sends_on_is_no_half_message() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.get(half_message("waits", "shop", &[("REAL_TOPIC", "Payments")])).await;
    client.get(half_message("sent on", "forwarder", &[("REAL_TOPIC", "Payments")])).await;
    assert_eq!(bodies(&client.wait_messages("audit", "Orders", 0).await), ["sent on"]);
}

#[tokio::test]
async fn health_names_the_producer_group_of_a_refused_one_way_send() {
    let broker = Broker::start("maxMessageSize=1024\n").await;
    let mut send = send_command("Orders", &"x".repeat(2_000), &[]).oneway();
    send.ext.set("a", "shop");
    let mut peer = Peer::connect(broker.address());
    peer.write(&encoded(&send));
    let client = broker.client().await;
    let warning = "one-way sends were refused, and are lost: 1, of the producer groups `shop`";
    eventually(async || client.runtime_info().await.values().any(|it| it.contains(warning))).await;
}

#[tokio::test]
async fn health_counts_a_corrupt_record_that_consumers_pass_over() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.send("Orders", "will rot", &[]).await;
    client.send("Orders", "whole", &[]).await;
    let rot = async |_: &_, root: &std::path::Path| {
        let segment = root.join("commitlog/00000000000000000000");
        let file = std::fs::File::options().read(true).write(true).open(segment).unwrap();
        let mut head = [0; 1024];
        file.read_exact_at(&mut head, 0).unwrap();
        file.write_all_at(b"W", head.windows(8).position(|it| it == b"will rot").unwrap() as u64).unwrap();
    };
    let broker = broker.restarted_after(rot).await;
    let client = broker.client().await;
    eventually(async || {
        client.pull("cg", "Orders", 0, Duration::ZERO).await;
        client.runtime_info().await.values().any(|it| it.contains("corrupt records that no other broker has: 1;"))
    })
    .await;
}
