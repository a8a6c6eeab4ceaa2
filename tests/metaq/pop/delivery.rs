//! What a receive gets, and what handles do.

use std::os::unix::fs::FileExt;

use futures::future::join;
use metaq::proto::body::{ConsumeType, ConsumerData};

use super::*;
use crate::support::{Broker, bodies, create_topic, eventually, send_command};

const HOUR: u64 = 3_600_000;
/// No message counts as recent, so a new group does not read a queue from its beginning unasked.
const OLD_LOG: &str = "accessMessageInMemoryMaxRatio=0\n";
/// The values of `initMode`.
const FROM_FIRST: &str = "0";
const FROM_END: &str = "1";

#[tokio::test]
async fn only_the_unacknowledged_return_also_after_a_restart() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    send_many(&client, 9, &[]).await;
    let batch = receive(&client, pop(8, HOUR, 0)).await;
    for at in [0, 2, 2, 2, 3, 5] {
        ack(&client, &batch[at]).await;
    }
    assert_eq!(lag(&client).await, (5, 4));

    let broker = broker.restarted().await;
    let client = broker.client().await;
    assert_eq!(
        client.get(of_queue(request::QUERY_CONSUMER_OFFSET, 0)).await.ext_fields().unwrap().str("offset").unwrap(),
        "1"
    );
    assert_eq!(offsets(&receive(&client, pop(8, HOUR, 0)).await), [8], "the others are still invisible");
    ack(&client, &batch[7]).await;
    for received in &batch {
        client.ask(change(received, 0)).await;
    }
    let again = receive(&client, pop(8, HOUR, 0)).await;
    assert_eq!((offsets(&again), again[0].message.reconsume_times), (vec![1, 4, 6], 1));
}

#[tokio::test]
async fn a_long_poll_gets_a_new_message_and_one_that_becomes_due() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    send_many(&client, 1, &[]).await;
    ack(&client, &receive(&client, pop(1, HOUR, 0)).await[0]).await;
    let send = async {
        eventually(async || field(&client.get(of_queue(request::POLLING_INFO, -1)).await, "pollingNum") == "1").await;
        client.send(TOPIC, "new", &[]).await
    };
    let (first, _) = join(receive(&client, pop(1, 100, 15_000)), send).await;
    let second = receive(&client, pop(1, HOUR, 15_000)).await;
    assert_eq!((offsets(&first), offsets(&second)), (vec![1], vec![1]));
    ack(&client, &first[0]).await;
    assert_eq!(client.ask(change(&first[0], 0)).await.code, response::NO_MESSAGE);
    assert_eq!(lag(&client).await, (1, 1), "the old handle has no effect");
    let (third, _) = join(receive(&client, pop(1, HOUR, 15_000)), client.get(change(&second[0], 50))).await;
    assert_eq!(third[0].message.reconsume_times, 2);
}

#[tokio::test]
async fn what_a_filter_passes_over_is_done() {
    let broker = Broker::start("enablePropertyFilter=true\n").await;
    let client = broker.client().await;
    // These two tags have one hash code.
    send_many(&client, 1000, &[("TAGS", "BB")]).await;
    client.send(TOPIC, "by tag", &[("TAGS", "Aa")]).await;
    let found = receive(&client, pop(32, HOUR, 5_000).with("exp", "Aa")).await;
    assert_eq!((offsets(&found), lag(&client).await), (vec![1000], (1, 1)));
    send_many(&client, 2, &[("n", "1")]).await;
    client.send(TOPIC, "by property", &[("n", "2")]).await;
    assert_eq!(
        offsets(&receive(&client, pop(32, HOUR, 0).with("expType", "SQL92").with("exp", "n > 1")).await),
        [1003]
    );
}

#[tokio::test]
async fn a_fifo_queue_has_one_batch_out_and_repeats_it_for_its_attempt_id() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let fifo = |attempt: &str| pop(2, HOUR, 0).with("order", "true").with("attemptId", attempt);
    send_many(&client, 4, &[]).await;
    let lost = receive(&client, fifo("a")).await;
    assert_eq!(offsets(&receive(&client, fifo("b")).await), [0; 0]);
    let again = receive(&client, fifo("a")).await;
    assert_eq!((offsets(&again), again[0].message.reconsume_times), (offsets(&lost), 0));
    ack(&client, &again[1]).await;
    assert_eq!(offsets(&receive(&client, fifo("b")).await), [0; 0]);
    ack(&client, &again[0]).await;
    assert_eq!(offsets(&receive(&client, fifo("b")).await), [2, 3]);
}

#[tokio::test]
async fn a_message_that_had_its_last_delivery_becomes_one_dead_letter() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    set_retries(&client, 1).await;
    client.send(TOPIC, "bad", &[("KEYS", "k")]).await;
    for times in 0..2 {
        assert_eq!(receive(&client, pop(1, 1, 5_000)).await[0].message.reconsume_times, times);
    }
    eventually(async || {
        assert!(receive(&client, pop(1, 1, 20)).await.is_empty());
        lag(&client).await == (0, 0)
    })
    .await;
    let broker = broker.restarted().await;
    let client = broker.client().await;
    assert!(receive(&client, pop(1, 1, 50)).await.is_empty());
    let dead = client.wait_messages("other", "%DLQ%cg", 0).await;
    assert_eq!((bodies(&dead), dead[0].reconsume_times), (vec!["bad"], 2));
    assert_eq!([dead[0].property("RETRY_TOPIC"), dead[0].property("KEYS")], [Some(TOPIC), Some("k")]);

    // As `metaq dlq redrive` does it.
    let redrive = client.send("%RETRY%cg", "again", &[("RETRY_TOPIC", TOPIC)]);
    let (again, _) = join(receive(&client, pop(1, HOUR, 15_000)), redrive).await;
    assert_eq!((&*again[0].message.body, &*again[0].message.topic), ("again", "%RETRY%cg+Orders"));
    ack(&client, &again[0]).await;
    assert_eq!(lag(&client).await, (0, 0));
    assert_eq!(client.ask(change(&again[0], 0)).await.code, response::NO_MESSAGE, "it is acknowledged");
}

#[tokio::test]
async fn batch_ack_peek_and_notification() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let has_messages =
        async || field(&client.get(of_queue(request::NOTIFICATION, -1).with("pollTime", "10")).await, "hasMsg");
    send_many(&client, 10, &[]).await;
    let peeked = client.get(of_queue(request::PEEK_MESSAGE, -1).with("maxMsgNums", "2")).await;
    assert_eq!((bodies(&messages(&peeked.body)), field(&peeked, "restNum")), (vec!["0", "1"], "8".to_owned()));
    assert_eq!(has_messages().await, "true");
    let answer = client.get(pop(32, HOUR, 0)).await;
    assert_eq!(
        [field(&answer, "startOffsetInfo"), field(&answer, "msgOffsetInfo")],
        ["0 0 0", "0 0 0,1,2,3,4,5,6,7,8,9"]
    );
    assert_eq!(has_messages().await, "false");
    assert_eq!(client.ask(of_queue(request::PEEK_MESSAGE, -1)).await.code, response::PULL_NOT_FOUND);
    let time = field(&answer, "popTime");
    let queue = field(&answer, "reviveQid");
    let body =
        format!(r#"{{"acks":[{{"b":"CQI=","c":"cg","pt":{time},"q":0,"r":"0","rq":{queue},"so":0,"t":"Orders"}}]}}"#);
    client.get(Command::request(request::BATCH_ACK_MESSAGE).with_body(body)).await;
    assert_eq!(lag(&client).await, (7, 7));
}

#[tokio::test]
async fn at_the_limit_of_open_messages_only_retries_are_served() {
    let broker = Broker::start("popOpenMax=30\n").await;
    let client = broker.client().await;
    send_many(&client, 5, &[]).await;
    let batch = receive(&client, pop(32, HOUR, 0)).await;
    client.get(change(&batch[1], 0)).await;
    assert_eq!((offsets(&batch), offsets(&receive(&client, pop(32, HOUR, 0)).await)), (vec![0, 1, 2], vec![1]));
    let (more, ()) = join(receive(&client, pop(32, HOUR, 15_000)), ack(&client, &batch[0])).await;
    assert_eq!(offsets(&more), [3]);
}

#[tokio::test]
async fn bad_requests_get_their_codes() {
    let broker = Broker::start("autoCreateSubscriptionGroup=false\n").await;
    let client = broker.client().await;
    set_retries(&client, 16).await;
    send_many(&client, 1, &[]).await;
    let received = receive(&client, pop(1, HOUR, 0)).await.remove(0);
    let but = |mut command: Command, name, value| {
        command.ext.set(name, value);
        command
    };
    for (command, code) in [
        (pop(33, HOUR, 0), 29),
        (pop(0, HOUR, 0), 29),
        (pop(1, 0, 0), 29),
        (pop(1, 13 * HOUR, 0), 29),
        (but(pop(1, HOUR, 0), "queueId", "7"), 29),
        (but(pop(1, HOUR, 0), "topic", "None"), 17),
        (but(pop(1, HOUR, 0), "topic", "SCHEDULE_TOPIC_XXXX"), 16),
        (but(pop(1, HOUR, 0), "consumerGroup", "none"), 26),
        (pop(1, HOUR, 0).with("exp", "||"), 23),
        (but(about(request::ACK_MESSAGE, &received), "offset", "1"), 208),
        (but(about(request::ACK_MESSAGE, &received), "queueId", "7"), 13),
        (but(about(request::ACK_MESSAGE, &received), "extraInfo", "x"), 13),
        (change(&received, -1), 29),
        (Command::request(request::BATCH_ACK_MESSAGE), 208),
    ] {
        assert_eq!(client.ask(command.clone()).await.code, code, "{command:?}");
    }
    assert_eq!(lag(&client).await, (1, 1));
}

#[tokio::test]
async fn a_long_poll_gets_a_message_of_a_queue_that_is_added_meanwhile() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.get(create_topic(TOPIC, 1, "")).await;
    assert!(receive(&client, pop(1, HOUR, 0)).await.is_empty());
    let grow = async {
        eventually(async || field(&client.get(of_queue(request::POLLING_INFO, -1)).await, "pollingNum") == "1").await;
        client.get(create_topic(TOPIC, 2, "")).await;
        let mut send = send_command(TOPIC, "new", &[]);
        send.ext.set("e", "1");
        client.get(send).await
    };
    // The poll is longer than the client waits for a response.
    let (received, _) = join(receive(&client, pop(1, HOUR, 120_000)), grow).await;
    assert_eq!(offsets(&received), [0]);
}

#[tokio::test]
async fn a_receive_above_parked_pulls_max_does_not_wait_and_the_waiting_one_is_woken() {
    let broker = Broker::start("parkedPullsMax=1\n").await;
    let client = broker.client().await;
    client.get(create_topic(TOPIC, 1, "")).await;
    assert!(receive(&client, pop(1, HOUR, 0)).await.is_empty());
    let one_too_many = async {
        eventually(async || field(&client.get(of_queue(request::POLLING_INFO, -1)).await, "pollingNum") == "1").await;
        assert_eq!(client.ask(pop(1, HOUR, 120_000)).await.code, response::POLLING_FULL);
        client.send(TOPIC, "new", &[]).await
    };
    let (received, _) = join(receive(&client, pop(1, HOUR, 120_000)), one_too_many).await;
    assert_eq!(offsets(&received), [0]);
}

#[tokio::test]
async fn a_new_group_begins_where_its_receive_asks_unless_it_has_a_start_attribute() {
    let broker = Broker::start(OLD_LOG).await;
    let client = broker.client().await;
    client.send(TOPIC, "old", &[]).await;
    client.wait_messages("TOOLS_CONSUMER", TOPIC, 0).await;
    client.get(create_group(r#"{"groupName":"told","attributes":{"+start":"end"}}"#)).await;
    // This heartbeat begins its group, and does not say where.
    let consume_type = ConsumeType::ConsumeActively;
    client.join_as(ConsumerData { group_name: "joined".into(), consume_type, ..Default::default() }, 1).await;
    client.get(create_group(r#"{"groupName":"retrying"}"#)).await;
    client.send("%RETRY%retrying", "retry", &[("RETRY_TOPIC", TOPIC)]).await;

    let peek = of_queue(request::PEEK_MESSAGE, -1).with("maxMsgNums", "1");
    for (group, mut command, expected) in [
        ("first", pop(32, HOUR, 0).with("initMode", FROM_FIRST), &["old"][..]),
        ("joined", pop(32, HOUR, 0).with("initMode", FROM_FIRST), &["old"]),
        ("told", pop(32, HOUR, 0).with("initMode", FROM_FIRST), &[]),
        ("last", pop(32, HOUR, 0).with("initMode", FROM_END), &[]),
        ("retrying", pop(32, HOUR, 15_000).with("initMode", FROM_END), &["retry"]),
        ("peeking", peek, &["old"]),
    ] {
        command.ext.set("consumerGroup", group);
        assert_eq!(bodies(&messages(&client.ask(command).await.body)), expected, "{group}");
    }
}

#[tokio::test]
async fn a_first_receive_from_one_queue_begins_the_group_in_the_others_too() {
    let broker = Broker::start(OLD_LOG).await;
    let client = broker.client().await;
    client.get(create_topic(TOPIC, 2, "")).await;
    let pop_from = |queue_id: &str, poll_ms| {
        let mut command = pop(32, HOUR, poll_ms).with("initMode", FROM_END);
        command.ext.set("queueId", queue_id);
        command
    };
    assert!(receive(&client, pop_from("0", 0)).await.is_empty());

    let mut send = send_command(TOPIC, "new", &[]);
    send.ext.set("e", "1");
    client.get(send).await;
    assert_eq!(offsets(&receive(&client, pop_from("1", 15_000)).await), [0]);
}

#[tokio::test]
async fn a_corrupt_retry_is_reported_as_lost_and_holds_up_no_other() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.get(create_topic(TOPIC, 1, "")).await;
    set_retries(&client, 16).await;
    for body in ["will rot", "whole"] {
        client.send("%RETRY%cg", body, &[("RETRY_TOPIC", TOPIC)]).await;
    }
    let segment = broker.directory().join("commitlog/00000000000000000000");
    let position = std::fs::read(&segment).unwrap().windows(8).position(|bytes| bytes == b"will rot").unwrap();
    std::fs::File::options().write(true).open(&segment).unwrap().write_all_at(b"#", position as u64).unwrap();

    assert_eq!(bodies(&messages(&client.get(pop(32, HOUR, 15_000)).await.body)), ["whole"]);
    let warning = "unacknowledged messages are lost: 1, of the consumer groups `cg`";
    eventually(async || client.runtime_info().await.values().any(|text| text.contains(warning))).await;
}
