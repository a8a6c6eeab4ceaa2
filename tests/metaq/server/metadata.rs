//! What is known of topics, groups and routes.

use std::path::Path;

use metaq::actors::nameserver::{Beside, NameServerHandle};
use metaq::config::nameserver::NameServerSettings;
use metaq::config::security::SecurityConfig;
use metaq::env::real;
use metaq::proto::remoting::requests::{GetKvConfig, PutKvConfig};
use metaq::proto::remoting::{Command, Language, request};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::{Broker, Client, Cluster, any_port, bodies, eventually};

const TEXT: &str = "Bestellungen für 订单 🚀 \u{7f} \"'\\";

async fn nameserver(directory: &Path) -> NameServerHandle {
    NameServerHandle::start(
        &real::env(),
        NameServerSettings::default(),
        &SecurityConfig::default(),
        any_port(),
        directory,
        Beside::default(),
    )
    .await
    .unwrap()
}

fn read(path: &Path) -> Value {
    serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap()
}

/// Names with non-ASCII characters were damaged when a file was read back.
#[tokio::test]
async fn text_in_any_script_survives_load_change_and_save() {
    // The file, its table, what is in it at first, and what is added later.
    const FILES: [[&str; 4]; 2] = [
        ["topics.json", "topicConfigTable", "Orders", "Others"],
        ["subscriptionGroup.json", "subscriptionGroupTable", "cg", "others"],
    ];
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.send("Orders", "a", &[]).await;
    client.join("c", "cg", "Orders", Language::Java).await;
    let attributes = json!({ "note": TEXT, TEXT: "note" });
    let edit = async |_: &_, directory: &Path| {
        for [file, table, name, _] in FILES {
            let path = directory.join("config").join(file);
            let mut content = read(&path);
            content[table][name]["attributes"] = attributes.clone();
            std::fs::write(&path, content.to_string()).unwrap();
        }
    };
    let broker = broker.restarted_after(edit).await;
    let client = broker.client().await;
    client.send("Others", "a", &[]).await;
    client.join("c", "others", "Others", Language::Java).await;
    let compare = async |_: &_, directory: &Path| {
        for [file, table, name, added] in FILES {
            let content = read(&directory.join("config").join(file));
            assert!(content[table][added].is_object(), "{file} was not saved again");
            assert_eq!(content[table][name]["attributes"], attributes, "{file}");
        }
    };
    broker.restarted_after(compare).await.stop().await;
}

/// Non-ASCII text in the NameServer's key-value config outlasts a restart.
#[tokio::test]
async fn a_nameserver_keeps_text_in_any_script() {
    let directory = TempDir::new().unwrap();
    let put = PutKvConfig { namespace: Some("名".into()), key: Some("schlüssel".into()), value: TEXT.into() };
    let first = nameserver(directory.path()).await;
    let client = Client::connect(first.address()).await;
    client.get(Command::request(request::PUT_KV_CONFIG).with_ext(&put)).await;
    first.stop().await;

    let second = nameserver(directory.path()).await;
    let client = Client::connect(second.address()).await;
    let get = GetKvConfig { namespace: "名".into(), key: "schlüssel".into() };
    let answer = client.get(Command::request(request::GET_KV_CONFIG).with_ext(&get)).await;
    assert_eq!(answer.ext("value"), Some(TEXT));
    second.stop().await;
}

/// Regression test: a topic made by a first send was on one broker only; when that one left, sends failed for ever. A client then
/// asks for the template's route again, which leads to the broker that is left.
#[tokio::test]
async fn a_topic_is_made_again_when_its_only_broker_leaves() {
    let cluster = Cluster::without_brokers().await;
    let leaves = cluster.start_broker("brokerName=leaves").await;
    let stays = cluster.start_broker("brokerName=stays").await;
    cluster.wait_route("TBW102", &["leaves", "stays"]).await;
    leaves.client().await.send("Orders", "first", &[]).await;
    cluster.wait_route("Orders", &["leaves"]).await;
    leaves.stop().await;
    cluster.wait_route("Orders", &[]).await;
    cluster.wait_route("TBW102", &["stays"]).await;
    let client = stays.client().await;
    client.send("Orders", "second", &[]).await;
    cluster.wait_route("Orders", &["stays"]).await;
    assert_eq!(bodies(&client.wait_messages("cg", "Orders", 0).await), ["second"]);
    stays.stop().await;
    cluster.stop_nameserver().await;
}

/// `group delete --idle` would take a group that stays idle, and the table would grow with each deleted topic.
#[tokio::test]
async fn a_pull_ends_a_saved_idle_time_and_the_start_in_a_long_deleted_topic_is_forgotten() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.send("Orders", "a", &[]).await;
    client.join("c", "cg", "Orders", Language::Java).await;
    let edit = async |_: &_, directory: &Path| {
        let path = directory.join("config/subscriptionGroup.json");
        let mut content = read(&path);
        content["historyTable"]["cg"] = json!({ "idleSince": 1, "starts": { "Gone": { "deletion": { "time": 1 } } } });
        std::fs::write(&path, content.to_string()).unwrap();
    };
    let broker = broker.restarted_after(edit).await;
    let client = broker.client().await;
    let history = async || {
        let asked = Command::request(request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG).with("withHistory", "true");
        let groups: Value = serde_json::from_slice(&client.get(asked).await.body).unwrap();
        groups["historyTable"]["cg"].clone()
    };
    assert_eq!(history().await["idleSince"], 1);

    // The consumer sends no heartbeat.
    client.wait_messages("cg", "Orders", 0).await;
    assert_eq!(history().await["idleSince"], Value::Null);
    eventually(async || history().await["starts"]["Gone"].is_null()).await;
}
