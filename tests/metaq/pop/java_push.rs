//! Java's remoting push consumer in POP mode, which acknowledges a message whose count has reached its own limit.

use metaq::proto::remoting::{Language, Response};
use serde_json::json;

use super::*;
use crate::support::{Broker, Server, bodies, eventually};

/// Makes the client tell this `maxReconsumeTimes`, in a body like Java's, whose table has objects as keys.
fn set_limit(client: &Client, limit: i32) {
    let queues = r#"{{"brokerName":"broker-a","queueId":-1,"topic":"Orders"}:{"waitAckCount":0}}"#;
    let body = format!(r#"{{"mqPopTable":{queues},"mqTable":{{}},"properties":{{"maxReconsumeTimes":"{limit}"}}}}"#);
    client.answers(request::GET_CONSUMER_RUNNING_INFO, Response::success().with_body(body.into_bytes()));
}

fn java_pop(poll_ms: u64) -> Command {
    pop(32, 60_000, poll_ms).with("bornTime", "1700000000000")
}

/// Fails the one message until it is a dead letter. Returns the counts with which it came.
async fn fail_always(client: &Client) -> Vec<i32> {
    let mut counts = Vec::new();
    while lag(client).await != (0, 0) || counts.is_empty() {
        for received in receive(client, java_pop(20)).await {
            counts.push(received.message.reconsume_times);
            client.get(change(&received, 0)).await;
        }
    }
    counts
}

#[tokio::test]
async fn a_failing_message_stays_below_the_clients_limit_and_becomes_a_dead_letter() {
    let by_default: Vec<i32> = (0..16).chain([15]).collect();
    for (limit, counts) in [(-1, by_default), (1, vec![0, 0]), (3, vec![0, 1, 2, 2]), (99, (0..17).collect())] {
        let broker = Broker::start("").await;
        let client = broker.client().await;
        set_limit(&client, limit);
        client.send(TOPIC, "bad", &[]).await;
        client.join("c", GROUP, TOPIC, Language::Java).await;
        assert_eq!(fail_always(&client).await, counts, "limit {limit}");
        assert_eq!(bodies(&client.wait_messages("other", "%DLQ%cg", 0).await), ["bad"]);
        assert_eq!(client.asked(request::GET_CONSUMER_RUNNING_INFO).len(), 1);
    }
}

#[tokio::test]
async fn a_receive_before_the_first_heartbeat_keeps_to_the_clients_limit() {
    let broker = Broker::start("").await;
    let simple = broker.client().await;
    simple.send(TOPIC, "bad", &[]).await;
    for count in 0..3 {
        let received = receive(&simple, java_pop(5_000)).await;
        assert_eq!(received[0].message.reconsume_times, count);
        simple.get(change(&received[0], 0)).await;
    }
    assert!(simple.asked(request::GET_CONSUMER_RUNNING_INFO).is_empty(), "other clients are not asked");
    let reconnected = broker.client().await;
    set_limit(&reconnected, 3);
    assert_eq!(receive(&reconnected, java_pop(15_000)).await[0].message.reconsume_times, 2);
}

#[tokio::test]
async fn a_watcher_of_dead_letters_counts_only_its_own_failures() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.send(TOPIC, "bad", &[]).await;
    fail_always(&client).await;
    let letter = client.wait_messages("puller", "%DLQ%cg", 0).await.remove(0);
    assert_eq!(letter.reconsume_times, 17);

    let mut watch = pop(1, 1, 5_000);
    watch.ext.set("consumerGroup", "receiver");
    watch.ext.set("topic", "%DLQ%cg");
    for count in 0..2 {
        assert_eq!(receive(&client, watch.clone()).await[0].message.reconsume_times, count);
    }
    assert_eq!(client.send_back("puller", &letter, 1, 16).await.code, response::SUCCESS);
    assert_eq!(client.wait_messages("puller", "%RETRY%puller", 0).await[0].reconsume_times, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn group_explain_warns_of_a_member_that_allows_no_retries() {
    let server = Server::start();
    server.done("topic create Orders -q 1");
    let client = Client::connect(server.broker()).await;
    set_limit(&client, 1);
    client.join("c", GROUP, TOPIC, Language::Java).await;
    client.send(TOPIC, "fine", &[]).await;
    ack(&client, &receive(&client, java_pop(5_000)).await[0]).await;
    assert_eq!(server.json("group explain cg")["findings"], json!([]));
    set_limit(&client, 0);
    let finding = eventually(async || {
        let explained: serde_json::Value = serde_json::from_str(&server.run("group explain cg --json").out).unwrap();
        explained["findings"].get(0).cloned()
    })
    .await;
    assert_eq!([&finding["cause"], &finding["client"]], ["noRetries", "c"]);
}
