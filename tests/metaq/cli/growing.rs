//! Several masters without failover as one cluster. `failover/groups.rs` has those with failover.

use crate::support::{Process, Server, serve, set_flags, text};

/// No queue with a message counts as young, so a new group starts at its end.
const OLD_LOG: &str = "accessMessageInMemoryMaxRatio=0";

fn start_second(server: &Server, settings: &[&str]) -> Server {
    let second = server.start_broker("b", &set_flags(&[settings, &["brokerName=broker-b", OLD_LOG]].concat()));
    server.until("cluster groups --format {broker}:{state}", |ran| ran.out.contains("broker-b:up"));
    second
}

fn stop_second(server: &Server, second: Server) {
    second.stop();
    server.until("cluster groups --format {broker}:{state}", |ran| ran.out.contains("broker-b:down"));
}

fn write(server: &Server, definition: &str) -> String {
    let file = server.directory().join("cluster.yaml");
    std::fs::write(&file, definition).unwrap();
    text(&file).to_owned()
}

fn key_queues(server: &Server, topic: &str) -> String {
    server.rows(&format!("topic order {topic}"), "{broker}:{queues}")
}

#[test]
fn each_command_that_changes_the_queues_of_keys_refuses_or_pauses() {
    let server = Server::start();
    server.done("topic create Fifo -q 2 --type fifo");
    let _second = start_second(&server, &[]);
    server.exits("broker init broker-b --from broker-a --yes", 0, "the keys of Fifo stay in their queues");
    assert_eq!(key_queues(&server, "Fifo"), "broker-a:2");
    server.done("topic update Fifo --queues 3");
    assert_eq!(key_queues(&server, "Fifo"), "broker-a:3");

    server.done("group create g");
    server.done("group reset g Fifo --to begin --yes");
    server.done("send Fifo unread --key k --ordered");
    server.exits("topic update Fifo --queues 4", 1, "the keys of Fifo would move to other queues");
    let mut pausing = Process::spawn(server.command("topic update Fifo --perm rw --ordered pause --settle 0.2"));
    pausing.line_with("g in Fifo at broker-a");
    assert_eq!(server.run("send Fifo early --key k --ordered").code, Some(1));
    server.done("group reset g Fifo --to end --yes");
    assert_eq!(pausing.ended().code, Some(0));
    assert_eq!(key_queues(&server, "Fifo"), "broker-a:3|broker-b:3");
    server.until("send Fifo late --key k --ordered", |ran| ran.code == Some(0));
}

#[tokio::test]
async fn a_start_script_with_apaches_tool_moves_no_key() {
    let script = || crate::support::create_topic("T", 4, "+message.type=FIFO");
    let server = Server::start();
    server.client().await.get(script()).await;
    let send = || ["a", "d", "f", "g"].map(|key| server.done(&format!("send T x --key {key} --ordered")));
    send();
    let second = start_second(&server, &[]);
    for master in [&server, &second] {
        master.client().await.get(script()).await;
    }
    assert_eq!(key_queues(&server, "T"), "broker-a:4");
    assert!(send().iter().all(|sent| sent.starts_with("broker-a")));
}

#[test]
fn a_key_waits_for_its_broker() {
    let server = Server::start();
    let second = start_second(&server, &[]);
    server.done("topic create Fifo -q 1 --type fifo");
    let home = |key: &str| server.run(&format!("send Fifo x --key {key} --ordered")).out.get(..8).map(str::to_owned);
    assert_eq!(["a", "b"].map(home).map(Option::unwrap), ["broker-b", "broker-a"]);
    stop_second(&server, second);
    assert_eq!(["a", "b"].map(home), [None, Some("broker-a".to_owned())]);
}

#[test]
fn a_lite_topic_waits_for_its_broker() {
    let server = Server::start();
    let second = start_second(&server, &[]);
    server.done("topic create Chat -q 1 --type lite");
    let names = ["a", "b", "c", "d", "e", "f"];
    let home = |name: &str| server.run(&format!("send Chat x --lite {name}")).out.get(..8).map(str::to_owned);
    let homes = names.map(home);
    assert!(homes.contains(&Some("broker-b".to_owned())) && !homes.contains(&None), "{homes:?}");

    // Each way to send a name again finds its broker.
    let saved = server.done("tail Chat --from begin --json");
    assert_eq!(server.run_with("send Chat --input json", &saved).code, Some(0));
    for (line, name) in saved.lines().zip(names) {
        let id = serde_json::from_str::<serde_json::Value>(line).unwrap()["offsetId"].take();
        server.done(&format!("message resend {} --yes", id.as_str().unwrap()));
        server.done(&format!("send Chat x --property __LITE_TOPIC={name}"));
    }
    assert_eq!(server.json("topic lite Chat")["names"], names.len());

    stop_second(&server, second);
    assert_eq!(names.map(home), homes.map(|home| home.filter(|home| home == "broker-a")));
}

#[tokio::test]
async fn a_pause_and_a_retirement_wait_for_lite_groups() {
    use crate::support::lite;
    let server = Server::start();
    server.done("topic create Chat -q 1 --type lite");
    server.done("group create web --lite Chat");
    server.done("send Chat x --lite a");
    server.done("send Chat x --lite b");
    let client = server.client().await;
    client.get(lite::subscribe("web", "PARTIAL_ADD", &["a"])).await;
    let left = || server.run("broker remaining broker-a --format {kind}:{messages}").out;
    assert!(left().contains("lag:1\n") && left().contains("unread:1\n"), "{}", left());

    let mut pausing = Process::spawn(server.command("topic update Chat --queues 2 --ordered pause --settle 0.2"));
    pausing.line_with("web in Chat at broker-a");
    for name in ["a", "b"] {
        client.get(lite::subscribe("web", "PARTIAL_ADD", &[name])).await;
        client.get(lite::ack("web", name, 0, &client.get(lite::receive("web", 1)).await)).await;
    }
    assert_eq!(pausing.ended().code, Some(0));
    assert!(!left().contains("lag:") && !left().contains("unread:"), "{}", left());
}

#[test]
fn a_group_skips_nothing_at_a_broker_that_gets_its_topic_later() {
    let server = Server::with(&set_flags(&[OLD_LOG]));
    let _second = start_second(&server, &[]);
    let file = write(&server, "topics: [{name: Applied, queues: 1}]");
    for (topic, command) in [
        ("Applied", format!("cluster apply {file} --yes")),
        ("Created", "topic create Created -q 1 --broker broker-b".to_owned()),
        ("ByTool", "mqadmin updateTopic -t ByTool -r 1 -w 1 -b broker-b".to_owned()),
    ] {
        server.done(&format!("topic create {topic} -q 1 --broker broker-a"));
        server.done(&format!("send {topic} read"));
        assert_eq!(server.done(&format!("tail {topic} --group g --from begin --format {{body}}")), "read\n");
        server.done(&command);
        server.until(&format!("send {topic} late --queue broker-b/0"), |ran| ran.code == Some(0));
        server.until("group lag g --format {topic}:{broker}:{lag}", |ran| {
            ran.out.contains(&format!("{topic}:broker-b:1"))
        });
        assert_eq!(server.done(&format!("tail {topic} --group g --from end --format {{body}}")), "late\n");
    }
}

#[test]
fn the_lag_counts_a_broker_that_no_member_has_reached() {
    let server = Server::start();
    let _second = start_second(&server, &[]);
    server.done("topic create T -q 1");
    server.done("group create g");
    server.done("group reset g T --to begin --yes -b broker-a");
    server.done("send T 1 2 3 --queue broker-b/0");
    assert_eq!(server.rows("group lag g", "{broker}:{lag}"), "broker-a:0|broker-b:3");
    assert_eq!(server.rows("group list", "{group}:{lag}"), "g:3");
    assert!(!server.done("group explain g").contains("is not behind"));
}

#[test]
fn a_result_without_one_group_is_a_failure() {
    let server = Server::start();
    let second = start_second(&server, &[]);
    server.done("topic create T -q 1");
    server.done("topic create OnlyB -b broker-b");
    server.done("group create g");
    server.done("topic create %DLQ%g -q 1");
    let whole = write(&server, &server.done("cluster export"));
    stop_second(&server, second);
    for command in [
        "cluster export",
        &format!("cluster apply {whole} --yes"),
        "tail T --from begin --json",
        "dlq export g",
        "group reset g T --to end --yes",
        "cluster config set all fileReservedTime=80",
        "topic delete T --yes",
    ] {
        server.exits(command, 3, "broker-b");
    }
    server.exits("topic create OnlyB --type fifo", 3, "broker-b is down");
    server.exits("topic create New", 3, "made at broker-a, but not at broker-b");
    server.done("cluster export -b broker-a");

    let partial = write(&server, &server.exits("cluster export --partial", 0, "broker-b is down").out);
    let _second = start_second(&server, &[]);
    server.exits(&format!("cluster apply {partial} --prune --yes"), 1, "was not exported from broker-b");
    assert!(server.done("topic list").contains("OnlyB"));
    let narrowed = write(&server, "topics: [{name: T, queues: 1, brokers: [broker-a]}]");
    server.exits(&format!("cluster apply {narrowed} --yes"), 0, "broker-b has what the file lists only for other");
}

#[test]
fn the_trace_topic_and_those_of_the_proxy_are_neither_exported_nor_pruned() {
    let server = Server::with(&set_flags(&["traceTopicEnable=true", "msgTraceTopicName=Traces"]));
    server.done("topic create DefaultHeartBeatSyncerTopic");
    server.done("group create CID_DefaultHeartBeatSyncerTopic");
    let exported = server.done("cluster export");
    assert!(!exported.contains("Traces") && !exported.contains("HeartBeat"), "{exported}");
    let file = write(&server, "topics: []\ngroups: []");
    server.exits(&format!("cluster apply {file} --prune --yes"), 0, "nothing to change");
}

#[test]
fn a_replacement_that_keeps_less_has_to_be_accepted() {
    let bucket = tempfile::TempDir::new().unwrap();
    let url = format!("tieredStoreUrl=file://{}", text(bucket.path()));
    let server = Server::with(&set_flags(&["fileReservedTime=720", "timerMaxDelaySec=2592000", &url]));
    let _second = start_second(&server, &[]);
    let replace = format!("broker replace broker-a --with broker-b --dry-run --plan {}/plan", text(server.directory()));
    let keys = ["fileReservedTime", "timerMaxDelaySec"];
    server.fails(&replace, 1, &keys);
    server.exits(&format!("{replace} --accept {}", keys.join(" --accept ")), 0, "broker-b has no bucket");
    server.until("broker remaining broker-a --settle 0 --format {kind}", |ran| ran.out.contains("bucket"));
}

#[test]
fn a_name_that_has_stopped_is_missed_until_it_is_retired() {
    let server = Server::start();
    let second = start_second(&server, &[]);
    stop_second(&server, second);
    let health = server.exits("cluster health", 1, "NOT HEALTHY");
    assert!(health.says("`metaq broker retire broker-b`"), "{health:?}");
    server.exits("broker retire broker-b --yes", 0, "broker-b is retired");
    server.done("cluster health");
    server.done("cluster export");

    let returned = server.start_broker("b", &set_flags(&["brokerName=broker-b"]));
    returned.process.wait_for("metaq broker retire broker-b --undo");
    assert_eq!(server.rows("cluster groups", "{broker}"), "broker-a");
    returned.stop();
    server.done("broker retire broker-b --undo --yes");
    start_second(&server, &[]);
}

#[test]
fn one_process_runs_several_groups_and_keeps_their_number() {
    let data = tempfile::TempDir::new().unwrap();
    let server = Server::in_directory(data.path(), &["--groups", "3", "--http", "127.0.0.1:0"]);
    server.done("topic create T -q 1");
    server.done("send T 1 2 3");
    let stored = |server: &Server| server.done("tail T --from begin --format {broker}").len() / "broker-a\n".len();
    assert_eq!(server.rows("cluster groups", "{broker}:{state}"), "broker-a:up|broker-b:up|broker-c:up");
    assert_eq!(server.http().data("GET", "/replica-groups", "")[2]["hosts"][0], "127.0.0.1");
    assert_eq!(
        ["broker-c", "broker-d"].map(|name| server.http().get(&format!("/masterz?broker={name}")).status),
        [200, 503]
    );
    assert_eq!(server.http().get("/masterz?any").status, 200);
    assert!(server.stop().says("group{name=broker-c}"));

    let refused = Process::spawn(serve::up(data.path(), &["--groups", "2"])).ended();
    assert!(refused.code == Some(2) && refused.says("a store of broker-c, which is not retired"), "{refused:?}");
    let server = Server::in_directory(data.path(), &["--groups", "3"]);
    assert_eq!(stored(&server), 3);
    server.exits("broker retire broker-c --yes", 1, "broker-c is not empty");
    server.done("broker retire broker-c --force --yes");
    server.stop();
    assert_eq!(stored(&Server::in_directory(data.path(), &["--groups", "2"])), 2);
}
