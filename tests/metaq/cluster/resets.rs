//! Offsets moved by tools.

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::{join, join_all, join3};
use metaq::proto::body::{GetConsumerStatusBody, MessageQueue, ResetOffsetBody, ResetOffsetBodyForC, from_slice};
use metaq::proto::remoting::requests::{GetConsumerStatus, ResetOffset, UpdateConsumerOffset};
use metaq::proto::remoting::{Command, Language, Response, own_request, request, response};

use super::locks::with_messages;
use crate::support::{
    Broker, Client, bodies, commit_offset, delete_topic, eventually, heartbeat, messages, next_offset, pull_command,
    query_offset, send_command, update_settings,
};

const RESET: i32 = 21;

fn reset(offset: Option<i64>, timestamp: i64) -> Command {
    Command::request(request::INVOKE_BROKER_TO_RESET_OFFSET).with_ext(&ResetOffset {
        topic: "Orders".into(),
        group: "cg".into(),
        timestamp,
        is_force: true,
        queue_id: -1,
        offset,
    })
}

async fn commit(client: &Client, offset: i64) -> Command {
    client.get(commit_offset("cg", offset)).await
}

/// A broker with ten messages and a member that has consumed them all.
async fn consumed(settings: &str) -> (Broker, Client) {
    let (broker, client) = with_messages(settings).await;
    client.pull("cg", "Orders", 0, Duration::ZERO).await;
    commit(&client, 10).await;
    (broker, client)
}

/// The consumer that fetched the reset crashes; another starts where the reset said, and a restart keeps it.
#[tokio::test]
async fn a_reset_survives_the_consumer_that_fetched_it() {
    let (broker, a) = consumed("").await;
    let tool = broker.client().await;
    let answer = tool.get(reset(Some(4), 0)).await;
    let targets: ResetOffsetBody = from_slice(&answer.body).unwrap();
    assert_eq!(targets.offset_table.values().collect::<Vec<_>>(), [&4]);
    let moved = a.pull("cg", "Orders", 10, Duration::ZERO).await;
    assert_eq!((moved.code, next_offset(&moved)), (RESET, 4));
    a.handle.close();

    let b = broker.client().await;
    b.join("b", "cg", "Orders", Language::Java).await;
    assert_eq!(b.committed("cg").await, 4);
    let pulled = b.wait_messages("cg", "Orders", 4).await;
    assert_eq!(bodies(&pulled), ["4", "5", "6", "7", "8", "9"]);
    commit(&b, 5).await;

    let broker = broker.restarted().await;
    assert_eq!(broker.client().await.committed("cg").await, 5);
}

/// A SYNC_MASTER without a slave stores messages, and does not confirm them.
#[tokio::test]
async fn a_reset_does_not_stop_short_of_unconfirmed_messages() {
    let (_broker, client) = consumed("").await;
    client.get(update_settings("brokerRole=SYNC_MASTER")).await;
    for _ in 0..5 {
        assert_eq!(client.ask(send_command("Orders", "a", &[])).await.code, response::SLAVE_NOT_AVAILABLE);
    }
    let beyond = [reset(Some(11), 0), reset(Some(13), 0), reset(None, -1), reset(None, i64::MAX)];
    for answer in join_all(beyond.map(|request| client.ask(request))).await {
        assert_eq!(answer.code, response::SYSTEM_BUSY, "{answer:?}");
    }
    assert_eq!(client.committed("cg").await, 10);
    client.get(reset(Some(4), 0)).await;
    assert_eq!(client.committed("cg").await, 4);

    join(client.get(reset(None, -1)), client.get(update_settings("inSyncReplicas=1"))).await;
    assert_eq!(client.committed("cg").await, 15);
}

/// A reset to "now" leaves no lag; one to a time in the future is the same.
#[tokio::test]
async fn a_reset_to_now_leaves_no_lag() {
    let (broker, _a) = consumed("").await;
    let tool = broker.client().await;
    for timestamp in [-1, i64::MAX] {
        tool.get(reset(Some(3), 0)).await;
        tool.get(reset(None, timestamp)).await;
        assert_eq!(tool.committed("cg").await, 10);
    }
    tool.get(reset(None, 0)).await;
    assert_eq!(tool.committed("cg").await, 0, "the beginning of time is the queue's beginning");
    let refused = tool.ask(reset(Some(12), 0)).await;
    let remark = "Target offset 12 not in consume queue range [0-10]".to_owned();
    assert_eq!((refused.code, refused.remark), (1, Some(remark)));
    assert_eq!(tool.committed("cg").await, 0, "a refused reset moves nothing");
}

/// The running consumer's next commits do not undo the reset.
#[tokio::test]
async fn a_running_consumer_does_not_undo_a_reset() {
    let (broker, a) = consumed("").await;
    let tool = broker.client().await;
    tool.get(reset(Some(2), 0)).await;
    let ignored = commit(&a, 10).await;
    assert_eq!(ignored.remark.as_deref(), Some("Offset has been previously reset"));
    let moved = a.pull("cg", "Orders", 10, Duration::ZERO).await;
    assert_eq!((moved.code, next_offset(&moved)), (RESET, 2));
    commit(&a, 10).await;
    assert_eq!(a.committed("cg").await, 2, "an old Java client commits once more before it obeys");
    let pulled = a.pull("cg", "Orders", 2, Duration::ZERO).await;
    assert_eq!(messages(&pulled.body).len(), 8);
    commit(&a, 3).await;
    assert_eq!(a.committed("cg").await, 3);
}

#[tokio::test]
async fn what_is_unknown_cannot_be_reset() {
    let (broker, _a) = consumed("").await;
    let tool = broker.client().await;
    for (topic, group, code, remark) in [
        ("Unknown", "cg", 17, "Topic Unknown does not exist"),
        ("Orders", "unknown", 26, "Group unknown does not exist"),
    ] {
        let mut command = reset(None, -1);
        command.ext.set("topic", topic);
        command.ext.set("group", group);
        let refused = tool.ask(command).await;
        assert_eq!((refused.code, refused.remark.as_deref()), (code, Some(remark)));
    }
}

/// Members are told in the form that each can read.
#[tokio::test]
async fn without_server_side_resets_the_members_are_told() {
    let (broker, java) = consumed("useServerSideResetOffset=false\n").await;
    let cpp = broker.client().await;
    cpp.join("b", "cg", "Orders", Language::Cpp).await;
    let tool = broker.client().await;
    tool.get(reset(None, 0)).await;
    let queue = MessageQueue { broker_name: "broker-a".into(), queue_id: 0, topic: "Orders".into() };
    let told = java.wait_asked(request::RESET_CONSUMER_CLIENT_OFFSET).await;
    assert!(told.is_oneway() && told.ext("isForce") == Some("false") && told.ext("group") == Some("cg"));
    let object: ResetOffsetBody = from_slice(&told.body).unwrap();
    assert_eq!(object.offset_table.get(&queue), Some(&0));
    assert!(told.body.starts_with(b"{\"offsetTable\":{{"));
    let told = cpp.wait_asked(request::RESET_CONSUMER_CLIENT_OFFSET).await;
    let list: ResetOffsetBodyForC = from_slice(&told.body).unwrap();
    assert_eq!((list.offset_table.len(), list.offset_table[0].offset), (1, 0));
    assert!(told.body.starts_with(b"{\"offsetTable\":[{"));
    assert_eq!(tool.committed("cg").await, 10, "the members bring the new offset themselves");
}

/// Like [`consumed`], with five more messages that the member has not pulled.
async fn five_behind(settings: &str) -> (Broker, Client) {
    let (broker, member) = consumed(settings).await;
    for _ in 0..5 {
        member.send("Orders", "unread", &[]).await;
    }
    (broker, member)
}

#[tokio::test]
async fn a_member_that_carries_out_a_forward_reset_is_not_led_back() {
    let (broker, member) = five_behind("useServerSideResetOffset=false\n").await;
    broker.client().await.get(reset(None, -1)).await;
    commit(&member, 15).await;
    let pulled = member.pull("cg", "Orders", 15, Duration::ZERO).await;
    assert_eq!((pulled.code, member.committed("cg").await), (response::PULL_NOT_FOUND, 15));
}

/// A tool waits for the response to its commit. A one-way commit is that of a consumer before its heartbeat.
#[tokio::test]
async fn a_commit_past_unread_messages_is_a_miss_unless_a_tool_sends_it() {
    for (is_tool, missed) in [(true, None), (false, Some(5))] {
        let (broker, _member) = five_behind("").await;
        let other = broker.client().await;
        if is_tool {
            commit(&other, 15).await;
        } else {
            other.tell(commit_offset("cg", 15));
        }
        eventually(async || other.committed("cg").await == 15).await;

        let report = other.get(Command::request(own_request::GET_GROUP_REPORT).with("group", "cg")).await;
        let report: serde_json::Value = serde_json::from_slice(&report.body).unwrap();
        assert_eq!(report["missed"][0]["misses"][0]["count"].as_i64(), missed, "{report}");
    }
}

#[tokio::test]
async fn members_tell_where_they_are() {
    let (broker, a) = consumed("").await;
    let queue = MessageQueue { broker_name: "broker-a".into(), queue_id: 0, topic: "Orders".into() };
    let body = br#"{"messageQueueTable":{{"brokerName":"broker-a","queueId":0,"topic":"Orders"}:7}}"#;
    a.answers(request::GET_CONSUMER_STATUS_FROM_CLIENT, Response::success().with_body(body.as_slice()));
    let header = GetConsumerStatus { topic: "Orders".into(), group: "cg".into(), client_addr: None };
    let ask = |header: &GetConsumerStatus<'_>| {
        Command::request(request::INVOKE_BROKER_TO_GET_CONSUMER_STATUS).with_ext(header)
    };
    let tool = broker.client().await;
    let answer = tool.get(ask(&header)).await;
    let status: GetConsumerStatusBody = from_slice(&answer.body).unwrap();
    assert_eq!(status.consumer_table["a"][&queue], 7);
    let absent = GetConsumerStatus { client_addr: Some("b".into()), ..header };
    assert_eq!(tool.ask(ask(&absent)).await.code, 206);
}

/// A member that waits for messages hears of a reset at once, also when the queue has never held any.
#[tokio::test]
async fn a_waiting_pull_is_woken_by_a_reset() {
    let (broker, a) = consumed("").await;
    let tool = broker.client().await;
    let other = broker.client().await;
    let backend = &broker.backend();
    let parked = |count| eventually(async move || backend.long_polls.waiting() == count);
    let waiting = a.pull("cg", "Orders", 10, Duration::from_secs(15));
    let (moved, _, _) = join3(waiting, other.pull("other", "Orders", 10, Duration::from_secs(2)), async {
        parked(2).await;
        tool.get(reset(Some(4), 0)).await;
        parked(1).await;
    })
    .await;
    assert_eq!((moved.code, next_offset(&moved)), (RESET, 4), "it did not wait for its 15 s");
    assert_eq!(messages(&a.pull("cg", "Orders", 4, Duration::ZERO).await.body).len(), 6);
}

/// A topic that is deleted has nothing left to wait for, and does not come back by those who waited.
#[tokio::test]
async fn a_waiting_pull_is_told_that_its_topic_was_deleted() {
    let (broker, a) = consumed("").await;
    let tool = broker.client().await;
    let backend = broker.backend();
    let (told, ()) = join(a.pull("cg", "Orders", 10, Duration::from_secs(15)), async {
        eventually(async || backend.long_polls.waiting() == 1).await;
        tool.get(delete_topic("Orders")).await;
    })
    .await;
    assert_eq!(told.code, 17, "{:?}", told.remark);
    assert!(backend.log.store.queues_of("Orders").is_empty(), "the queue is gone");
}

/// An offset beyond the queue's end would have the group miss what comes; a queue that is none has none.
#[tokio::test]
async fn offsets_and_queues_that_do_not_exist_are_not_committed() {
    let (broker, client) = consumed("").await;
    let ask = async |queue_id: i32, offset: i64| {
        let header = UpdateConsumerOffset {
            consumer_group: "cg".into(),
            topic: "Orders".into(),
            queue_id: Some(queue_id),
            commit_offset: Some(offset),
        };
        client.ask(Command::request(request::UPDATE_CONSUMER_OFFSET).with_ext(&header)).await
    };
    for (queue_id, offset) in [(0, 11), (0, i64::MAX), (0, -2), (0, i64::MIN), (-1, 0), (1, 0), (i32::MAX, 0)] {
        let refused = ask(queue_id, offset).await;
        let remark = refused.remark.unwrap_or_default();
        assert!(refused.code == 29 && remark.contains("is illegal"), "{queue_id} {offset}: {remark}");
    }
    assert_eq!(client.committed("cg").await, 10);
    let mut pull = pull_command("cg", "Orders", 10, Duration::ZERO);
    pull.ext.set("commitOffset", "99");
    pull.ext.set("sysFlag", "5");
    assert_eq!(client.ask(pull).await.code, 19);
    assert_eq!(client.committed("cg").await, 10, "nor with a pull");
    assert_eq!(ask(0, -1).await.code, 0);
    assert_eq!(broker.client().await.ask(query_offset("cg", false)).await.code, 22, "-1 stands for no offset");
    let mut query = Command::request(request::QUERY_CONSUMER_OFFSET);
    for (name, value) in [("consumerGroup", "cg"), ("topic", "Orders"), ("queueId", "7"), ("setZeroIfNotFound", "true")]
    {
        query.ext.push(name, value);
    }
    assert_eq!(broker.client().await.ask(query).await.code, 22, "a queue the topic has not got has no offset");
}

/// Sends that meet the deletion of their topic are stored, or told that it is gone: clients then ask for the route.
#[tokio::test]
async fn sends_during_a_deletion_are_stored_or_told_that_the_topic_is_gone() {
    let broker = Broker::start("autoCreateTopicEnable=true\n").await;
    let producer = broker.client().await;
    let tool = broker.client().await;
    for round in 0..20 {
        producer.send("Orders", "a", &[]).await;
        let sends = join_all((0..200).map(|_| producer.ask(send_command("Orders", "b", &[]))));
        let deleted = tool.get(delete_topic("Orders"));
        let (answers, _) = join(sends, deleted).await;
        let odd: Vec<_> = answers.iter().filter(|answer| !matches!(answer.code, 0 | 17)).collect();
        assert!(odd.is_empty(), "round {round}: {:?}", odd[0]);
    }
}

/// It pulls just where the reset leads, but holds messages from before and would commit those.
#[tokio::test]
async fn a_member_that_has_fetched_everything_is_told_of_a_reset_to_the_end() {
    let (broker, a) = consumed("").await;
    commit(&a, 2).await;
    broker.client().await.get(reset(Some(10), 0)).await;
    assert_eq!(a.pull("cg", "Orders", 10, Duration::ZERO).await.code, RESET);
    commit(&a, 2).await;
    assert_eq!(a.committed("cg").await, 10);
    assert_ne!(a.pull("cg", "Orders", 10, Duration::ZERO).await.code, RESET, "once is enough");
}

#[tokio::test]
async fn a_reset_of_another_group_does_not_bring_a_former_owner_back() {
    let (broker, a) = consumed("").await;
    let b = broker.client().await;
    let backend = broker.backend();
    b.join("b", "cg", "Orders", Language::Java).await;
    join(a.wait_messages("cg", "Orders", 10), async {
        eventually(async || backend.long_polls.waiting() == 1).await;
        backend.long_polls.resets.fetch_add(1, Ordering::SeqCst);
        b.pull("cg", "Orders", 10, Duration::ZERO).await;
        b.send("Orders", "10", &[]).await;
    })
    .await;
    commit(&a, 3).await;
    assert_eq!(a.committed("cg").await, 10);
}

#[tokio::test]
async fn what_a_full_table_does_not_take_is_not_called_a_success() {
    let (broker, a) = consumed("offsetsMax=1\nclientsMax=1\n").await;
    a.send("Other", "x", &[]).await;
    let consumer_group = "cg".into();
    let topic = "Other".into();
    let header = UpdateConsumerOffset { consumer_group, topic, queue_id: Some(0), commit_offset: Some(1) };
    let refused = a.ask(Command::request(request::UPDATE_CONSUMER_OFFSET).with_ext(&header)).await;
    assert_eq!(refused.code, response::SYSTEM_BUSY);
    assert!(refused.remark.unwrap().contains("offsetsMax is 1"));
    let group = "cg".into();
    let topic = "Other".into();
    let header = ResetOffset { topic, group, timestamp: 0, is_force: true, queue_id: -1, offset: None };
    assert_eq!(
        a.ask(Command::request(request::INVOKE_BROKER_TO_RESET_OFFSET).with_ext(&header)).await.code,
        response::SYSTEM_BUSY
    );
    assert_eq!(broker.client().await.ask(heartbeat("b", "cg", "Orders", ("*", 0))).await.code, response::SYSTEM_BUSY);
}
