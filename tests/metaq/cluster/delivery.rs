//! Sending, pulling, waiting, and delays.

use std::collections::BTreeMap;
use std::pin::pin;
use std::time::{Duration, Instant};

use futures::future::{Either, join, select};
use metaq::actors::saved::Saved;
use metaq::proto::body::DelayOffsetSerializeWrapper;
use metaq::proto::remoting::requests::PullHeader;
use metaq::proto::remoting::{Command, request, response};

use crate::support::{
    Broker, LIMIT, bodies, create_group, eventually, heartbeat, messages, pull_command, update_settings,
};

#[tokio::test]
async fn a_message_is_sent_and_pulled_and_a_waiting_pull_is_woken() {
    let broker = Broker::start("").await;
    let producer = broker.client().await;
    let consumer = broker.client().await;
    assert_eq!(producer.send("Orders", "a", &[("TAGS", "T")]).await.queue_offset, 0);
    let first = consumer.wait_messages("cg", "Orders", 0).await;
    assert_eq!((bodies(&first), first[0].property("TAGS")), (vec!["a"], Some("T")));

    let (woken, sent) = join(consumer.wait_messages("cg", "Orders", 1), producer.send("Orders", "b", &[])).await;
    assert_eq!((bodies(&woken), sent.queue_offset), (vec!["b"], 1));
}

#[tokio::test]
async fn an_answer_holds_the_portion_of_the_settings() {
    let broker = Broker::start("maxTransferCountOnMessageInMemory=3\n").await;
    let client = broker.client().await;
    for body in ["a", "b", "c", "d"] {
        client.send("Orders", body, &[]).await;
    }
    assert_eq!(bodies(&client.wait_messages("cg", "Orders", 0).await), ["a", "b", "c"]);
    let change = "maxTransferCountOnMessageInMemory=32\nmaxTransferBytesOnMessageInMemory=300";
    client.get(update_settings(change)).await;
    assert_eq!(bodies(&client.wait_messages("cg", "Orders", 0).await), ["a"], "two records have more bytes");
}

#[tokio::test]
async fn a_delayed_message_comes_in_time_and_never_early() {
    let broker = Broker::start("messageDelayLevel=1s 2s\n").await;
    let client = broker.client().await;
    client.send("Orders", "two", &[("DELAY", "2")]).await;
    client.send("Orders", "one", &[("DELAY", "1"), ("TAGS", "T")]).await;
    let sent = broker.env.clock.now();
    let mut came = client.wait_messages("cg", "Orders", 0).await;
    assert!(broker.env.clock.now().since(sent) < 1_900, "late");
    came.extend(client.wait_messages("cg", "Orders", 1).await);
    assert_eq!(bodies(&came), ["one", "two"]);
    assert_eq!((came[0].property("REAL_TOPIC"), came[0].property("TAGS")), (Some("Orders"), Some("T")));
    for (message, delay_ms) in came.iter().zip([1_000, 2_000]) {
        // `sent` was taken after both were stored, at most a few milliseconds.
        assert!(message.stored.since(sent) + 50 >= delay_ms, "{} came early", message.body);
    }
}

/// Progress saved beyond the queue's end is corrected, and what is delayed next comes.
#[tokio::test]
async fn progress_beyond_the_queue_is_corrected() {
    let broker = Broker::start("messageDelayLevel=1s\n").await;
    let client = broker.client().await;
    client.send("Orders", "first", &[("DELAY", "1")]).await;
    client.wait_messages("cg", "Orders", 0).await;
    let broker = broker
        .restarted_after(async |env, directory| {
            let (mut file, mut progress) = Saved::open::<DelayOffsetSerializeWrapper>(env, directory).unwrap();
            assert_eq!(progress.offset_table, BTreeMap::from([(1, 1)]), "it was saved at the stop");
            progress.offset_table.insert(1, 77);
            file.save(&progress).await.unwrap();
        })
        .await;
    let client = broker.client().await;
    client.send("Orders", "second", &[("DELAY", "1")]).await;
    assert_eq!(bodies(&client.wait_messages("cg", "Orders", 1).await), ["second"]);
    client.wait_delivered(1, 2).await;
}

/// A restart neither hurries nor forgets nor repeats what waits.
#[tokio::test]
async fn a_restart_keeps_what_is_delayed() {
    let broker = Broker::start("messageDelayLevel=1s 2s\n").await;
    let client = broker.client().await;
    client.send("Orders", "done", &[("DELAY", "1")]).await;
    client.wait_messages("cg", "Orders", 0).await;
    client.send("Orders", "later", &[("DELAY", "2")]).await;
    let sent = broker.env.clock.now();

    let broker = broker.restarted().await;
    let client = broker.client().await;
    let came = client.wait_messages("cg", "Orders", 1).await;
    assert_eq!(bodies(&came), ["later"]);
    assert!(came[0].stored.since(sent) + 50 >= 2_000, "it came early");
    let end = client.pull("cg", "Orders", 2, Duration::ZERO).await;
    assert_eq!(end.code, 19, "nothing was repeated");
}

/// Levels that are added while the broker runs count from its next start on: nobody would deliver what waits there.
#[tokio::test]
async fn levels_added_by_request_keep_no_message_waiting() {
    let broker = Broker::start("messageDelayLevel=1s\n").await;
    let client = broker.client().await;
    client.get(update_settings("messageDelayLevel=1s 1h")).await;
    client.send("Orders", "a", &[("DELAY", "2")]).await;
    assert_eq!(bodies(&client.wait_messages("cg", "Orders", 0).await), ["a"]);
    client.wait_delivered(1, 1).await;
}

#[tokio::test]
async fn a_level_goes_on_behind_many_messages_that_have_expired() {
    let broker = Broker::start("messageDelayLevel=1h\n").await;
    let client = broker.client().await;
    for _ in 0..300 {
        client.send("Orders", "gone", &[("DELAY", "1")]).await;
    }
    for _ in 0..2 {
        client.send("Others", &"x".repeat(3 << 20), &[]).await;
    }
    let broker = broker.restarted().await;
    let store = &broker.backend().log.store;
    eventually(async || store.delete_oldest_segments(1).await.ok().filter(|min| min.0 > 0)).await;
    broker.client().await.wait_delivered(1, 300).await;
}

/// The pulls of Java's push consumer bring no expression.
#[tokio::test]
async fn a_waiting_pull_goes_by_the_latest_subscription() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.send("Orders", "first", &[]).await;
    client.get(heartbeat("a", "cg", "Orders", ("A", 1))).await;
    client.read_to("cg", 1).await;
    let pull = pull_command("cg", "Orders", 1, Duration::from_secs(15));
    let ext = pull.ext_fields().unwrap();
    let header = PullHeader { sys_flag: 2, ..PullHeader::decode(&ext).unwrap() };
    let (answer, ()) = join(client.get(Command::request(pull.code).with_ext(&header)), async {
        client.get(heartbeat("a", "cg", "Orders", ("A || B", 2))).await;
        client.send("Orders", "b", &[("TAGS", "B")]).await;
        client.send("Orders", "a", &[("TAGS", "A")]).await;
    })
    .await;
    assert_eq!(messages(&answer.body)[0].body, "b");
}

#[tokio::test]
async fn what_waits_in_a_level_that_was_removed_comes_at_its_time() {
    let broker = Broker::start("messageDelayLevel=1s 2s\n").await;
    let sent = broker.env.clock.now();
    broker.client().await.send("Orders", "later", &[("DELAY", "2")]).await;
    let broker = broker.restarted_with("messageDelayLevel=1s\n").await;
    let came = broker.client().await.wait_messages("cg", "Orders", 0).await;
    assert!(came[0].stored.since(sent) >= 2_000, "it came early");
}

/// The writer makes pages ahead of itself by writing zeros, and goes through the mapping or not by the size of a write.
#[tokio::test]
async fn small_and_large_messages_in_turn_stay_whole_over_segments_and_restarts() {
    let mut broker = Broker::start("mappedFileSizeCommitLog=1500000\nmaxMessageSize=400000\n").await;
    let sizes = [100, 30_000, 40_000, 7, 25_000, 300_000, 20_000].into_iter().cycle();
    let sent: Vec<String> = sizes.zip('A'..='z').map(|(size, letter)| letter.to_string().repeat(size)).collect();
    for part in sent.chunks(20) {
        let client = broker.client().await;
        for body in part {
            client.send("Orders", body, &[]).await;
        }
        broker = broker.restarted().await;
    }
    let client = broker.client().await;
    let mut came = Vec::new();
    while came.len() < sent.len() {
        came.extend(client.wait_messages("cg", "Orders", came.len() as i64).await);
    }
    assert!(bodies(&came) == sent, "the bodies differ");
}

#[tokio::test]
async fn a_pull_above_parked_pulls_max_does_not_wait_and_the_waiting_one_is_woken() {
    let broker = Broker::start("parkedPullsMax=1\n").await;
    let consumer = broker.client().await;
    let other = broker.client().await;
    other.send("Orders", "a", &[]).await;
    consumer.wait_messages("cg", "Orders", 0).await;
    let (woken, ()) = join(consumer.wait_messages("cg", "Orders", 1), async {
        eventually(async || {
            let info = other.get(Command::request(request::GET_BROKER_RUNTIME_INFO)).await;
            serde_json::from_slice::<serde_json::Value>(&info.body).unwrap()["table"]["parkedPulls"] == "1"
        })
        .await;
        assert_eq!(other.pull("cg", "Orders", 1, Duration::from_secs(3_600)).await.code, response::PULL_NOT_FOUND);
        other.send("Orders", "b", &[]).await;
    })
    .await;
    assert_eq!(bodies(&woken), ["b"]);
}

#[tokio::test]
async fn a_pull_that_a_pause_holds_is_parked_and_does_not_block_its_connection() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.get(create_group(r#"{"groupName":"cg","attributes":{"+paused":"true"}}"#)).await;
    client.send("Orders", "a", &[]).await;
    client.wait_messages("audit", "Orders", 0).await;
    let held = pin!(client.pull("cg", "Orders", 0, LIMIT));
    let parked = pin!(eventually(async || client.runtime_info().await["parkedPulls"] == "1"));
    let has_ended = matches!(select(held, parked).await, Either::Left(_));
    assert!(!has_ended, "the pull has ended before another request saw it parked");
}

/// An application may take an empty response for the end of the queue.
#[tokio::test]
async fn a_rate_holds_a_pull_without_long_polling_before_it_responds_with_nothing() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.get(create_group(r#"{"groupName":"cg","attributes":{"+rate":"1"}}"#)).await;
    for body in ["a", "b"] {
        client.send("Orders", body, &[]).await;
    }
    client.wait_messages("audit", "Orders", 1).await;
    assert_eq!(bodies(&client.wait_messages("cg", "Orders", 0).await), ["a"]);

    let mut pull = pull_command("cg", "Orders", 1, Duration::ZERO);
    pull.ext.set("sysFlag", "4");
    let began = Instant::now();
    let answer = client.ask(pull).await;
    assert!(answer.code == response::SUCCESS || began.elapsed() >= Duration::from_millis(400), "{answer:?}");
}
