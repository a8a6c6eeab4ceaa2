//! What a broker accepts, it serves.

mod attributes;
mod states;
mod waiting;

use std::path::Path;
use std::time::Duration;

use metaq::client::Message as Outgoing;
use metaq::env::Millis;
use metaq::proto::message::batch::{Item, push_item};
use metaq::proto::remoting::requests::{PullHeader, QueryMessage};
use metaq::proto::remoting::{Command, request, response};
use serde_json::{Value, json};

use crate::support::{
    Broker, Client, Cluster, Server, Tools, bodies, commit_offset, delete_topic, eventually, heartbeat, messages,
    pull_command, send_command,
};

/// Adds a topic to the `topics.json` of a stopped broker, as another broker would have stored it.
fn store_topic(store: &Path, topic: &str, attributes: &Value) {
    let path = store.join("config/topics.json");
    let mut file: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    file["topicConfigTable"][topic] =
        json!({"topicName": topic, "readQueueNums": 1, "writeQueueNums": 1, "perm": 6, "attributes": attributes});
    std::fs::write(path, file.to_string()).unwrap();
}

fn batch(properties: &str, change: impl Fn(&mut [u8])) -> Command {
    let mut body = Vec::new();
    for text in ["one", "two"] {
        let start = body.len();
        push_item(&mut body, &Item { flag: 0, body: text.as_bytes(), properties }).unwrap();
        change(&mut body[start..]);
    }
    let mut command = send_command("Orders", "", &[]).with_body(body);
    command.code = request::SEND_BATCH_MESSAGE;
    command.ext.set("m", "true");
    command
}

async fn ask_json(client: &Client, command: Command) -> Value {
    serde_json::from_slice(&client.get(command).await.body).unwrap()
}

#[tokio::test]
async fn a_batch_is_refused_if_an_items_properties_leave_no_room_for_the_brokers() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let with_properties_of = |bytes: usize| batch(&format!("long\u{1}{}\u{2}", "v".repeat(bytes - 6)), |_| ());
    client.get(with_properties_of(32_000)).await;
    assert_eq!(client.ask(with_properties_of(32_767)).await.code, response::MESSAGE_ILLEGAL);
    let mut stored = 2;
    for bytes in (32_600..32_767).step_by(8) {
        let code = client.ask(with_properties_of(bytes)).await.code;
        assert!([response::SUCCESS, response::MESSAGE_ILLEGAL].contains(&code), "{bytes}: {code}");
        stored += if code == response::SUCCESS { 2 } else { 0 };
    }
    assert_eq!(broker.backend().log.store.stored_end("Orders", 0), stored);
}

#[tokio::test]
async fn the_latest_heartbeat_counts_whatever_its_version() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    for tag in ["A", "B", "C"] {
        client.send("Orders", tag, &[("TAGS", tag)]).await;
    }
    for (tags, version, expected) in [("A", 7, &["A"][..]), ("A || B", 7, &["A", "B"]), ("C", 3, &["C"])] {
        client.get(heartbeat("a", "cg", "Orders", (tags, version))).await;
        let pull = pull_command("cg", "Orders", 0, Duration::ZERO);
        let ext = pull.ext_fields().unwrap();
        let header = PullHeader { sys_flag: 0, sub_version: version, ..PullHeader::decode(&ext).unwrap() };
        let answer = client.get(Command::request(pull.code).with_ext(&header)).await;
        assert_eq!(bodies(&messages(&answer.body)), expected, "{tags}");
    }
}

#[tokio::test]
async fn a_topic_with_an_old_kind_of_name_is_shown_changed_read_and_deleted() {
    let mut cluster = Cluster::start(1, "").await;
    let broker = cluster.brokers[0].take().unwrap();
    let broker = broker.restarted_after(async |_, store| store_topic(store, "shop.orders", &json!({}))).await;
    broker.handle().registered().await;
    let library = cluster.client();
    let admin = library.admin();
    admin.put_topic(&metaq::client::TopicConfig::new("shop.orders", 2, 6)).await.unwrap();
    assert_eq!(admin.topic_stats("shop.orders").await.unwrap().offset_table.len(), 2);
    assert_eq!(admin.create_topic("shop.new", 1).await.unwrap_err().code(), Some(29));

    let commands: [&[&str]; 3] = [
        &["topic", "show", "shop.orders"],
        &["tail", "shop.orders", "--from", "begin"],
        &["topic", "delete", "shop.orders", "--yes"],
    ];
    for args in commands {
        let ran = Tools::new(cluster.nameserver()).run_async(args).await;
        assert_eq!(ran.code, Some(0), "{args:?}: {ran:?}");
    }
    assert!(broker.backend().tables.topic_directory.get("shop.orders").is_none());
    eventually(async || admin.route("shop.orders").await.err()).await;
    let producer = library.producer("pg").start().unwrap();
    assert!(producer.send(Outgoing::new("shop.orders", "makes no topic")).await.is_err());
}

#[tokio::test]
async fn a_name_to_delete_is_never_a_path() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.send("Orders", "kept", &[]).await;
    for topic in ["..", ".", "../config", "Orders/0", " "] {
        assert_eq!(client.ask(delete_topic(topic)).await.code, response::INVALID_PARAMETER, "{topic}");
    }
    let broker = broker.restarted().await;
    assert_eq!(bodies(&broker.client().await.wait_messages("cg", "Orders", 0).await), ["kept"]);
}

#[tokio::test]
async fn a_query_by_key_keeps_to_its_times() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    let mut stored = Vec::new();
    for number in 0..5 {
        client.send("Orders", &number.to_string(), &[("KEYS", "k"), ("UNIQ_KEY", "same")]).await;
        stored.push(client.wait_messages("cg", "Orders", number).await[0].stored);
        broker.env.clock.sleep(Duration::from_millis(5)).await;
    }
    let found = async |key: &str, (begin, end): (Millis, Millis), max_num| {
        let begin_timestamp = begin.0;
        let end_timestamp = end.0;
        let unique_key_query = key == "same";
        let topic = "Orders".into();
        let key = key.into();
        let header = QueryMessage { topic, key, max_num, begin_timestamp, end_timestamp, unique_key_query };
        let answer = client.ask(Command::request(request::QUERY_MESSAGE).with_ext(&header)).await;
        bodies(&messages(&answer.body)).concat()
    };
    eventually(async || found("k", (stored[0], stored[4]), 9).await == "01234").await;
    assert_eq!(found("k", (stored[2], stored[2]), 9).await, "2");
    assert_eq!(found("k", (stored[1], stored[2]), 1).await, "2", "newer ones take no place");
    assert_eq!(found("k", (stored[2].plus(1), stored[3].plus(-1)), 9).await, "");
    assert!(
        found("same", (stored[2].plus(1), stored[3].plus(-1)), 9).await.contains("23"),
        "by id the times stay wide"
    );
}

#[tokio::test]
async fn the_total_size_of_a_batch_item_is_not_read() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.get(batch("", |item| item[3] -= 2)).await;
    assert_eq!(bodies(&client.wait_messages("cg", "Orders", 0).await), ["one", "two"]);
    let longer_body = client.ask(batch("", |item| item[19] += 100)).await;
    assert_eq!(longer_body.code, response::MESSAGE_ILLEGAL);
}

#[tokio::test]
async fn a_pull_without_a_commit_shows_in_no_lag() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.send("Orders", "a", &[]).await;
    client.wait_messages("looker", "Orders", 0).await;
    let shown = async || {
        let lag = client.get(Command::request(request::GET_CONSUME_STATS).with("consumerGroup", "looker")).await;
        let groups = Command::request(request::QUERY_TOPIC_CONSUME_BY_WHO).with("topic", "Orders");
        let topics = Command::request(request::QUERY_TOPICS_BY_CONSUMER).with("group", "looker");
        (
            String::from_utf8_lossy(&lag.body).contains("Orders"),
            ask_json(&client, groups).await["groupList"].clone(),
            ask_json(&client, topics).await["topicList"].clone(),
        )
    };
    assert_eq!(shown().await, (false, json!([]), json!([])));
    client.get(commit_offset("looker", 0)).await;
    assert_eq!(shown().await, (true, json!(["looker"]), json!(["Orders"])));
}

#[test]
fn command_line_and_broker_have_one_limit_of_queues() {
    let server = Server::start();
    server.done(&["topic", "create", "Wide", "-q", "16384"]);
    server.fails(&["topic", "create", "Wider", "-q", "16385"], 2, &["16384"]);
    server.fails(&["topic", "update", "Wide", "--read-queues", "16385"], 2, &["16384"]);
    server.fails(&["topic", "order", "Wide", "--fix", "broker-a:16385"], 2, &["16384"]);
}
