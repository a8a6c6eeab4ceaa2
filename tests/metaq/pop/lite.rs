//! Lite topics over remoting: their bounds, and a store that a release has written.

use serde_json::json;

use super::*;
use crate::released::unpack;
use crate::support::{
    Broker, Client, bodies, create_group, create_topic, eventually, lite, pull_command, send_command,
};

const FILES: &str =
    "mappedFileSizeCommitLog=16384\nmappedFileSizeConsumeQueue=400\nmaxHashSlotNum=64\nmaxIndexNum=64\n";

/// `tests/released/write_lite_store.py` says what the fixture holds.
#[tokio::test]
async fn a_store_of_version_7_opens_with_its_lite_topics_also_without_their_index() {
    for loses_index in [false, true] {
        let folder = unpack("7/lite.tar.gz");
        if loses_index {
            std::fs::remove_dir_all(folder.path().join("lite")).unwrap();
        }
        let broker = Broker::start_again(folder, &format!("{FILES}fileReservedTime=876000\n")).await;
        let client = broker.client().await;
        for (name, unread) in [("room-0", 40..40), ("room-1", 10..40), ("room-2", 0..32)] {
            client.get(lite::subscribe("web", "COMPLETE_ADD", &[name])).await;
            let received = messages(&client.ask(lite::receive("web", 32)).await.body);
            let expected = Vec::from_iter(unread.map(|number| number.to_string()));
            // A read ends with its run.
            assert_eq!(bodies(&received), expected[..received.len()], "{name}");
            assert_eq!(received.is_empty(), expected.is_empty(), "{name}");
        }
    }
}

/// With the parent `Chat`, its lite group `web`, and the ordinary topic `Plain` and group `plain`.
async fn start(settings: &str) -> (Broker, Client) {
    let broker = Broker::start(settings).await;
    let client = broker.client().await;
    client.get(create_topic("Chat", 2, "+message.type=LITE")).await;
    client.get(create_topic("Plain", 1, "")).await;
    client
        .get(create_group(json!({ "groupName": "web", "attributes": { "+lite.bind.topic": "Chat" } }).to_string()))
        .await;
    client.get(create_group(json!({ "groupName": "plain" }).to_string())).await;
    (broker, client)
}

#[tokio::test]
async fn bounds_and_bad_requests_have_their_remoting_codes() {
    let (_broker, client) = start("maxLmqConsumeQueueNum=1\nmaxLiteSubscriptionCount=2").await;
    let changed = |from: &str, to: &str| {
        let request = lite::subscribe("web", "PARTIAL_ADD", &["a"]);
        let body = String::from_utf8_lossy(&request.body).replace(from, to);
        request.with_body(body)
    };
    let both =
        json!({ "groupName": "web", "attributes": { "+lite.sub.wildcard": "true", "+lite.sub.model": "Exclusive" } });
    let ordinary = Command { code: request::POP_MESSAGE, ..lite::receive("web", 1) };
    let ordinary = ordinary
        .with("maxMsgNums", "1")
        .with("queueId", "-1")
        .with("pollTime", "0")
        .with("bornTime", "0")
        .with("initMode", "0");
    for (request, code, says) in [
        (lite::send("a", "first"), 0, ""),
        (lite::send("b", "x"), 2017, "maxLmqConsumeQueueNum"),
        (lite::send("a", "known"), 0, ""),
        (lite::send("a b", "x"), 13, "1 to 64"),
        (send_command("Chat", "x", &[]), 13, "needs the property"),
        (send_command("Plain", "x", &[("__LITE_TOPIC", "a")]), 13, "LITE"),
        (send_command("Chat", "x", &[("__LITE_TOPIC", "a"), ("DELAY", "1")]), 13, "delay"),
        (lite::subscribe("web", "PARTIAL_ADD", &["a", "b", "c"]), 2018, "maxLiteSubscriptionCount"),
        (lite::subscribe("plain", "PARTIAL_ADD", &["a"]), 29, "is not a lite group"),
        (ordinary, 29, "needs a lite consumer"),
        (changed("Chat", "Plain"), 29, "does not have the type LITE"),
        (lite::subscribe("web", "ADD_SOME", &["a"]), 29, "ADD_SOME"),
        (changed(r#""topic""#, r#""offsetOption":{"type":"OFFSET","value":-1},"topic""#), 29, "not negative"),
        (changed(r#""c""#, &format!("\"{}\"", "c".repeat(256))), 29, "at most 255 bytes"),
        (create_group(both.to_string()), 1, "cannot be Exclusive"),
        (create_group(json!({ "groupName": "off", "consumeEnable": false }).to_string()), 0, ""),
        (pull_command("off", "Chat", 0, Duration::ZERO).with("liteTopic", "a"), 16, "no permission"),
    ] {
        let answer = client.ask(request).await;
        assert!(
            answer.code == code && answer.remark.as_deref().unwrap_or("").contains(says),
            "{code} {says}? {answer:?}"
        );
    }
}

#[tokio::test]
async fn a_pull_by_name_counts_within_the_name_and_reads_only_queue_0() {
    let (_broker, client) = start("").await;
    for (name, body, queue) in [("a", "a0", "1"), ("b", "b0", "0"), ("a", "a1", "0")] {
        client.get(lite::send(name, body).with("e", queue)).await;
    }
    let pull = |from| pull_command("readers", "Chat", from, Duration::ZERO).with("liteTopic", "a");
    assert_eq!(bodies(&messages(&client.get(pull(0)).await.body)), ["a0", "a1"]);
    assert_eq!(client.get(pull(1)).await.ext("nextBeginOffset"), Some("2"));
    assert_eq!(client.ask(pull(0).with("queueId", "1")).await.code, response::PULL_NOT_FOUND);
}

#[tokio::test]
async fn a_search_by_time_and_name_counts_within_the_name() {
    let (_broker, client) = start("").await;
    for name in ["b", "b", "b", "a", "a"] {
        client.get(lite::send(name, "x")).await;
    }
    let search = |name: &str, queue: &str, time: i64, boundary: &str| {
        let request =
            Command::request(request::SEARCH_OFFSET_BY_TIMESTAMP).with("topic", "Chat").with("queueId", queue);
        request.with("liteTopic", name).with("timestamp", &time.to_string()).with("boundaryType", boundary)
    };
    for (name, queue, time, boundary, offset) in [
        ("a", "0", 0, "LOWER", "0"),
        ("a", "0", i64::MAX, "LOWER", "2"),
        ("a", "0", 0, "UPPER", "0"),
        ("a", "0", i64::MAX, "UPPER", "1"),
        ("a", "1", i64::MAX, "LOWER", "0"),
        ("unused", "0", i64::MAX, "LOWER", "0"),
    ] {
        let found = client.get(search(name, queue, time, boundary)).await;
        assert_eq!(found.ext("offset"), Some(offset), "{name} {queue} {time} {boundary}");
    }
    assert_eq!(client.ask(search("no name", "0", 0, "LOWER")).await.code, response::INVALID_PARAMETER);

    // Both boundaries include a message that was stored at exactly that time.
    let pull = pull_command("readers", "Chat", 0, Duration::ZERO).with("liteTopic", "a");
    let stored = messages(&client.get(pull).await.body);
    assert_eq!(client.get(search("a", "0", stored[0].stored.0, "LOWER")).await.ext("offset"), Some("0"));
    assert_eq!(client.get(search("a", "0", stored[1].stored.0, "UPPER")).await.ext("offset"), Some("1"));
}

#[tokio::test]
async fn the_bounds_of_pop_hold_back_further_names_until_there_is_room() {
    for (setting, says) in [("offsetsMax=1", "offsetsMax"), ("popOpenMax=10", "")] {
        let (broker, client) = start(setting).await;
        client.get(lite::subscribe("web", "PARTIAL_ADD", &["a", "b"])).await;
        client.get(lite::send("a", "a0")).await;
        let out = client.get(lite::receive("web", 32)).await;
        client.get(lite::send("b", "b0")).await;
        let held_back = client.ask(lite::receive("web", 32)).await;
        assert!(held_back.body.is_empty() && held_back.remark.as_deref().unwrap_or("").contains(says), "{held_back:?}");

        client.get(lite::ack("web", "a", 0, &out)).await;
        let broker = broker.restarted_with("offsetsMax=9").await;
        let client = broker.client().await;
        client.get(lite::subscribe("web", "PARTIAL_ADD", &["a", "b"])).await;
        assert_eq!(bodies(&messages(&client.get(lite::receive("web", 32)).await.body)), ["b0"]);
    }
}

#[tokio::test]
async fn a_batch_that_its_subscriber_has_left_does_not_keep_the_group_full() {
    let (_broker, client) = start("popOpenMax=10").await;
    let next = async || {
        bodies(&messages(&client.ask(lite::receive("web", 32).with("invisibleTime", "1")).await.body)).concat()
    };
    client.get(lite::send("a", "a0")).await;
    client.get(lite::send("b", "b0")).await;
    for (name, expected) in [("a", "a0"), ("b", "b0"), ("a", "a0")] {
        client.get(lite::subscribe("web", "COMPLETE_ADD", &[name])).await;
        eventually(async || next().await == expected).await;
    }
}

#[tokio::test]
async fn sends_are_refused_while_two_runs_wait_for_the_disk() {
    let (broker, client) = start(FILES).await;
    let body = "x".repeat(1_000);
    client.get(lite::send("a", &body)).await;
    let folder = broker.directory().join("lite");
    std::fs::create_dir_all(&folder).unwrap();
    let aside = broker.directory().join("aside");
    std::fs::rename(&folder, &aside).unwrap();
    std::fs::write(&folder, "no folder").unwrap();
    eventually(async || client.ask(lite::send("a", &body)).await.code == response::SYSTEM_BUSY).await;
    client.send("Plain", "goes on", &[]).await;

    std::fs::remove_file(&folder).unwrap();
    std::fs::rename(&aside, &folder).unwrap();
    eventually(async || client.ask(lite::send("a", &body)).await.code == response::SUCCESS).await;
}
