//! What default clients and frameworks do, and the broker must not turn into a loss, a skip or a long wait.

use std::time::Duration;

use metaq::proto::remoting::requests::PullHeader;
use metaq::proto::remoting::{request, response, Command, Language};

use crate::support::{
    bodies, commit_offset, create_topic, delete_topic, messages, next_offset, pull_command, send_command,
    update_settings, Broker, Client,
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
    for number in 0..count {
        client.send("Orders", &number.to_string(), &[]).await;
    }
    client.wait_messages("audit", "Orders", count - 1).await;
}

/// The member has consumed ten messages.
async fn broker_with_member() -> (Broker, Client) {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    send_many(&client, 10).await;
    client.join("a", "cg", "Orders", Language::Java).await;
    assert_eq!(client.ask(member_pull(10)).await.code, response::PULL_NOT_FOUND);
    (broker, client)
}

#[tokio::test]
async fn yr_2_an_offset_from_a_deleted_topic_skips_nothing_wherever_it_lies_in_the_new_one() {
    for count in [3, 10, 15] {
        let (_broker, client) = broker_with_member().await;
        client.get(delete_topic("Orders")).await;
        client.get(create_topic("Orders", 1, "")).await;
        send_many(&client, count).await;
        client.ask(commit_offset("cg", 10)).await;
        let moved = client.ask(member_pull(10)).await;
        assert_eq!((moved.code, next_offset(&moved)), (response::PULL_OFFSET_MOVED, 0), "{count}");
        assert_eq!(messages(&client.get(member_pull(0)).await.body).len() as i64, count);
    }
}

#[tokio::test]
async fn yr_2_a_pull_beyond_the_end_goes_on_at_its_groups_offset() {
    let (_broker, client) = broker_with_member().await;
    client.send("Orders", "unread", &[]).await;
    client.wait_messages("audit", "Orders", 10).await;
    assert_eq!(next_offset(&client.ask(member_pull(50)).await), 10);
    let of_a_tool = client.pull("audit", "Orders", 50, Duration::ZERO).await;
    assert_eq!(next_offset(&of_a_tool), 11);
}

#[tokio::test]
async fn yr_4_after_a_restart_a_member_is_served_before_its_next_heartbeat() {
    let (broker, _) = broker_with_member().await;
    let broker = broker.restarted().await;
    let client = broker.client().await;
    client.send("Orders", "new", &[]).await;
    client.wait_messages("audit", "Orders", 10).await;
    assert_eq!(bodies(&messages(&client.get(member_pull(10)).await.body)), ["new"]);
}

#[tokio::test]
async fn yr_1_health_names_the_producer_groups_that_do_not_wait_for_the_fsync() {
    for (flush, is_named) in [("SYNC_FLUSH", true), ("ASYNC_FLUSH", false)] {
        let broker = Broker::start(&format!("flushDiskType={flush}\n")).await;
        let client = broker.client().await;
        let warns = async || client.runtime_info().await.values().any(|it| it.contains("producer groups `shop`"));
        client.send("Orders", "waits", &[]).await;
        let mut send = send_command("Orders", "does not", &[("WAIT", "false")]);
        send.ext.set("a", "shop");
        client.get(send).await;
        assert_eq!(warns().await, is_named, "{flush}");
        client.get(update_settings("allowUnconfirmedSends=true")).await;
        assert!(!warns().await);
    }
}

#[tokio::test]
async fn yr_7_a_body_that_is_too_large_is_refused_with_its_size_and_the_setting() {
    let broker = Broker::start("maxMessageSize=65536\n").await;
    let refused = broker.client().await.ask(send_command("Orders", &"x".repeat(70_000), &[])).await;
    let remark = refused.remark.unwrap();
    assert_eq!(refused.code, response::MESSAGE_ILLEGAL);
    assert!(remark.starts_with("the message is illegal, maybe msg body or properties length not matched."), "{remark}");
    assert!(remark.ends_with(" The body has 70000 bytes, and maxMessageSize is 65536."), "{remark}");
}
