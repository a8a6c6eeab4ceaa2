//! What the command line knows of lite topics.

use metaq::proto::remoting::{Command, Response, request, response};
use serde_json::{Value, json};

use crate::support::{ScriptedServer, Server, Tools, bodies, eventually, lite, messages, route, set_flags};

const FILE: &str = "\
topics:
- name: Chat
  queues: 2
  type: lite
  attributes:
    lite.topic.expiration: \"60\"
groups:
- name: web
  orderly: true
  attributes:
    lite.bind.topic: Chat
    lite.sub.model: Exclusive
";

fn columns(rows: &Value, keys: &[&str]) -> Value {
    rows.as_array().unwrap().iter().map(|row| Value::from_iter(keys.iter().map(|key| row[key].clone()))).collect()
}

#[test]
fn a_definition_file_has_parents_and_lite_groups() {
    let first = Server::start();
    first.done("topic create Chat -q 2 --type lite --attribute lite.topic.expiration=60");
    first.done("group create web --lite Chat --exclusive");
    assert_eq!(first.done("cluster export"), format!("exportedFrom:\n- broker-a\n{FILE}"));

    let second = Server::start();
    assert_eq!(second.run_with("cluster apply - --yes", FILE).code, Some(0));
    assert!(second.run_with("cluster apply -", FILE).says("nothing to change"));
    second.done("send Chat hello --lite a");
    assert_eq!(second.json("topic lite Chat")["groups"][0]["group"], "web");
    second.done("group create web --lite Chat --wildcard --replace");
    assert!(second.done("cluster export").ends_with("Chat\n    lite.sub.wildcard: \"true\"\n"));
}

#[tokio::test]
async fn lags_and_explanations_count_within_the_names() {
    let server = Server::with_http(&[]);
    server.done("topic create Chat -q 1 --type lite");
    server.done("group create web --lite Chat");
    server.done("topic create Plain");
    for (name, key) in [("a", "done"), ("a", "out"), ("a", "unread"), ("b", "waits"), ("c", "unwanted")] {
        server.done(&format!("send Chat x --lite {name} --key {key}"));
    }
    let client = server.client().await;
    client.get(lite::subscribe("web", "PARTIAL_ADD", &["a", "b"])).await;
    let received = client.get(lite::receive("web", 2)).await;
    client.get(lite::ack("web", "a", 0, &received)).await;

    let all = server.json("topic lite Chat");
    assert_eq!([&all["names"], &all["unsubscribed"]], [3, 1]);
    assert_eq!(all["groups"], json!([{ "group": "web", "names": 2, "lag": 3, "inFlight": 1 }]));
    let lags = columns(&all["lags"], &["name", "end", "offset", "lag", "subscribers"]);
    assert_eq!(lags, json!([["a", 3, 1, 2, ["c"]], ["b", 1, 0, 1, ["c"]], ["c", 1, null, null, []]]));
    assert_eq!(server.http().data("GET", "/topics/Chat/lite", ""), all);
    assert_eq!(columns(&server.json("topic lite Chat b --group web")["lags"], &["name"]), json!([["b"]]));
    server.fails("topic lite Chat nobody", 1, &["has no lite topic nobody"]);
    server.fails("topic lite Chat --group other", 1, &["has no lite group other"]);
    server.fails("topic lite Plain", 1, &["does not have the type LITE"]);

    assert_eq!(server.json("topic show Chat")["groups"], json!(["web"]));
    assert_eq!(server.rows("group lag web", "{topic} {lag} {inFlight}"), "Chat 3 1");
    let explained = server.run("group explain web");
    assert!(explained.says("the lag is 3 messages"), "{explained:?}");
    for (key, state) in [("done", "passed"), ("out", "inFlight"), ("unread", "notReached"), ("unwanted", "filteredOut")]
    {
        let groups = &server.json(&format!("message explain Chat --key {key}"))[0]["groups"];
        assert_eq!(columns(groups, &["group", "state"]), json!([["web", state]]), "{key}");
    }
}

#[test]
fn tail_prints_all_of_a_name_wherever_its_messages_lie() {
    let server = Server::start();
    server.done("topic create Chat -q 1 --type lite");
    for (name, body) in [("a", "one"), ("a", "two"), ("b", "other"), ("c", "last")] {
        server.done(&format!("send Chat {body} --lite {name}"));
    }
    for from in ["", "--from begin", "--from 1h"] {
        assert_eq!(server.done(&format!("tail Chat --lite a --format {{body}} {from}")), "one\ntwo\n", "{from}");
    }
}

#[test]
fn mistakes_are_named() {
    let server = Server::start();
    assert!(server.run("topic create Chat --type lite").says("'a first message' --lite NAME"));
    server.done("topic create Plain");
    assert!(!server.run("group create web --lite Chat").says("warning"));
    assert_eq!(server.json("group show web")["topics"], json!(["Chat"]));
    for (group, topic) in [("g1", "Plain"), ("g2", "Nowhere")] {
        let created = server.run(&format!("group create {group} --lite {topic}"));
        assert!(created.says(&format!("there is no topic {topic} of the type lite")), "{created:?}");
    }
    server.fails("group create g1 --lite Chat", 1, &["--lite Chat --replace"]);
    server.fails("group clone web g3 --yes", 1, &["is a lite group"]);
    server.fails("tail Chat --group web", 1, &["is a lite group"]);
    server.fails("tail Chat --lite a.b", 2, &["1 to 64"]);
    server.fails("send Chat x", 1, &["--lite NAME"]);
    server.fails("send Chat x --lite a -b broker-a", 2, &["its name chooses"]);
    server.fails("send Chat x -p __LITE_TOPIC=a --queue 0", 2, &["its name chooses"]);
    server.fails("send Nowhere x --lite a", 1, &["Nowhere"]);
    server.fails("topic show Nowhere", 1, &["Nowhere"]);
    server.fails("topic create Brief -a lite.topic.expiration=5", 2, &["--type lite"]);
    server.fails("topic update Chat -a lite.topic.expiration=99999", 2, &["up to 43200 minutes"]);
    assert!(server.run("topic update Chat --type fifo").says("the lite groups of Chat get no messages"));
}

#[tokio::test]
async fn a_lite_group_has_the_rate_of_its_acks() {
    let server = Server::start();
    server.done("topic create Chat -q 2 --type lite");
    server.done("group create web --lite Chat --wildcard");
    let client = server.client().await;
    client.get(lite::subscribe("web", "COMPLETE_ADD", &[])).await;
    server.done("send Chat x x x --lite a");
    let received = client.get(lite::receive("web", 2)).await;
    client.get(lite::ack("web", "a", 0, &received)).await;
    // A rate needs two seconds between its ends.
    tokio::time::sleep(std::time::Duration::from_millis(2_100)).await;
    client.get(lite::ack("web", "a", 1, &received)).await;
    assert!(server.json("group show web")["consumedPerSecond"].as_f64().unwrap() > 0.0);
}

#[test]
fn update_sub_group_keeps_the_attributes_that_it_does_not_name_and_sets_a_retry_policy() {
    let server = Server::start();
    let update = |options: &str| format!("mqadmin updateSubGroup -c DefaultCluster -g web {options}");
    let attributes = || server.done("cluster export").split_once("attributes:\n").map(|(_, it)| it.replace(' ', ""));
    server.done(&update("--attributes +lite.bind.topic=Chat,+lite.sub.model=Exclusive"));
    server.done(&update("-o true -r 5"));
    assert_eq!(attributes().unwrap(), "lite.bind.topic:Chat\nlite.sub.model:Exclusive\n");
    server.done("group update web --attribute lite.sub.client.quota=9");
    server.done(&update("--attributes -lite.sub.model"));
    assert_eq!(server.json("group show web")["orderly"], true, "only `-o` changes that");
    assert_eq!(attributes().unwrap(), "lite.bind.topic:Chat\nlite.sub.client.quota:\"9\"\n");
    server.fails("group update web --attribute lite.sub.client.quota=0", 2, &["a whole number from 1"]);
    server.done("group create web --replace --attribute=-lite.sub.client.quota");
    assert_eq!(attributes(), None);

    server.done(&update(r#"-p {"type":"EXPONENTIAL","exponentialRetryPolicy":{"initial":700}}"#));
    assert!(server.done("cluster export").contains("initialMs: 700"));
    server.exits(&update(r#"-p {"type":"LINEAR"}"#), 2, "EXPONENTIAL");
    server.exits(&update(r#"-p {"customizedRetryPolicy":{"next":[-1]}}"#), 2, "negative");
    server.exits(&update(r#"-p {"exponentialRetryPolicy":{"initial":700}}"#), 2, "these waits need");
    server.exits(&update(r#"-p {"type":"EXPONENTIAL","customizedRetryPolicy":{"next":[1]}}"#), 2, "these waits need");
}

#[tokio::test]
async fn unread_messages_of_names_that_end_or_are_cut_are_reported() {
    let server =
        Server::with(&set_flags(&["mappedFileSizeCommitLog=65536", "fileReservedTime=0", "keepUnreadMessages=false"]));
    server.done("topic create Chat -q 1 --type lite");
    for group in ["web", "idle", "all --wildcard"] {
        server.done(&format!("group create {group} --lite Chat"));
    }
    let client = server.client().await;
    client.get(lite::subscribe("web", "PARTIAL_ADD", &["ends", "cut"])).await;
    for name in [["ends"; 6], ["cut"; 6], ["unwanted"; 6]].concat() {
        client.get(lite::send(name, "old")).await;
    }
    let received = client.get(lite::receive("web", 1)).await;
    client.get(lite::ack("web", "cut", 0, &received)).await;
    for _ in 0..2 {
        client.send("Filler", &"x".repeat(40_000), &[]).await;
    }
    client.get(lite::send("cut", "kept")).await;
    let has_deleted = async || {
        client.get(Command::request(request::DELETE_EXPIRED_COMMITLOG)).await;
        server.process.log().contains("deleted segments")
    };
    eventually(has_deleted).await;

    server.until("cluster health", |ran| ran.says("messages: 18 of Chat for group all, 11 of Chat for group web;"));
    server.process.wait_for("retention has deleted unread messages messages=5");
    assert_eq!(server.json("topic lite Chat --group web")["groups"][0]["lag"], 1);
    assert_eq!(bodies(&messages(&client.get(lite::receive("web", 32)).await.body)), ["kept"]);
    let explained = server.run("group explain web");
    assert!(explained.says("already deleted 11 messages unread"), "{explained:?}");
}

#[tokio::test]
async fn reports_show_names_without_a_subscriber() {
    let server = Server::start();
    server.done("topic create Chat -q 1 --type lite");
    server.done("group create web --lite Chat");
    server.done("group create app --lite Chat");
    let client = server.client().await;
    client.get(lite::subscribe("web", "COMPLETE_ADD", &["left"])).await;
    client.get(lite::subscribe("app", "COMPLETE_ADD", &["of-app"])).await;
    for name in ["left", "left", "left", "new", "of-app"] {
        client.get(lite::send(name, "x")).await;
    }
    let received = client.get(lite::receive("web", 1)).await;
    client.get(lite::ack("web", "left", 0, &received)).await;
    client.get(lite::subscribe("web", "COMPLETE_ADD", &["stays"])).await;

    let explained = server.done("group explain web --check");
    assert!(explained.contains("of Chat have 3 messages and no subscriber"), "{explained}");
    let rows = columns(&server.json("topic lite Chat left")["lags"], &["group", "offset", "lag"]);
    assert_eq!(rows, json!([["app", 0, 3], ["web", 1, 2]]));
    assert_eq!(server.json("group show web")["liteParent"], "Chat");
    assert!(server.run("group forget web Chat --dry-run").says("cannot be undone"));
    assert!(!server.exits("group forget web Chat --yes", 0, "dropped").says("--undo"));
}

#[tokio::test]
async fn a_replica_group_without_a_master_is_unreachable() {
    let slave = ScriptedServer::start(|_| Some(Response::error(response::SLAVE_NOT_AVAILABLE, "not the master"))).await;
    let routed = route([("broker-a", 1, slave.address.as_str())].into_iter());
    let nameserver = ScriptedServer::nameserver_saying("Chat", move |_| routed.clone()).await;
    let ran = Tools::new(&nameserver.address).run_async("topic lite Chat").await;
    assert!(ran.code == Some(3) && ran.says("broker-a"), "{ran:?}");
}
