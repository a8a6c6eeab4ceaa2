//! `--ordered pause`: whom it waits for, and how an interrupted pause is finished or cancelled.

use metaq::proto::body::{HeartbeatData, MessageModel, from_slice, to_vec};
use metaq::proto::remoting::{Command, request};

use crate::support::{Process, Server, create_topic, heartbeat, lite, text};

const PAUSE: &str = "--ordered pause --settle 0";
const CANCEL: &str = "--ordered cancel --settle 0";

/// So many replica groups. Only broker-a has the topic `T`, in which group `g` has a lag.
fn with_lag(groups: usize, flags: &str) -> Server {
    let server = Server::with(&["--groups", &groups.to_string()]);
    server.done(&format!("topic create T -q 2 -b broker-a {flags}"));
    server.done("group create g");
    server.done("group reset g T --to begin --yes");
    server.done("send T unread --key k --ordered");
    server
}

/// Kills the command once it waits for group `g`.
fn interrupt(server: &Server, line: &str) {
    let mut pausing = Process::spawn(server.command(&format!("{line} {PAUSE}")));
    pausing.line_with("g in T at broker-a");
    pausing.end(libc::SIGKILL);
}

fn assert_health(server: &Server, code: i32, row: &str) {
    let health = server.run("cluster health");
    assert!(health.code == Some(code) && health.says(row), "{health:?}");
}

fn assert_open_with(server: &Server, list: &str) {
    assert_eq!(server.rows("topic order T", "{broker}:{queues}"), list);
    server.until("send T x --key k --ordered", |ran| ran.code == Some(0));
    let health = server.done("cluster health");
    assert!(!health.contains("--ordered") && !health.contains("unfinished"), "{health}");
}

#[test]
#[ignore = "long tier"]
fn the_pause_of_each_command_fails_health_and_is_cancelled_or_resumed() {
    for (groups, line, list) in [
        (1, "topic update T --queues 1", "broker-a:1"),
        (2, "broker init broker-b --from broker-a --yes", "broker-a:2|broker-b:2"),
        (2, "cluster apply DIR/cluster.yaml --yes", "broker-a:3|broker-b:3"),
        (2, "broker replace broker-a --with broker-b --plan DIR/plan --yes", "broker-b:2"),
    ] {
        let server = with_lag(groups, "--type fifo");
        std::fs::write(server.directory().join("cluster.yaml"), "topics: [{name: T, queues: 3, type: fifo}]").unwrap();
        let line = line.replace("DIR", text(server.directory()));
        interrupt(&server, &line);
        assert_health(&server, 1, "`metaq topic update T --ordered pause`");
        server.done(&format!("{line} {CANCEL}"));
        assert_open_with(&server, "broker-a:2");

        interrupt(&server, &line);
        server.done(&format!("{line} {PAUSE} --ignore-group g"));
        assert_open_with(&server, list);
    }
}

#[tokio::test]
async fn a_paused_topic_is_opened_only_by_finishing_its_pause() {
    let server = with_lag(1, "--type fifo");
    let definition = server.done("cluster export");
    interrupt(&server, "topic update T --queues 3");
    for line in [
        "topic update T --perm rw",
        "topic update T --queues 5 --ordered pause",
        "topic create T --replace",
        "topic order T --fix broker-a:1",
    ] {
        server.fails(line, 1, &["T --ordered pause", "--ordered cancel"]);
    }
    let refusal = server.client().await.ask(create_topic("T", 3, "")).await;
    assert!(refusal.remark.is_some_and(|remark| remark.contains("--ordered cancel")));
    assert_eq!(server.done("cluster export"), definition);

    server.done(&format!("topic update T {PAUSE} --ignore-group g"));
    assert_open_with(&server, "broker-a:3");
}

#[tokio::test]
async fn a_pause_that_has_opened_one_broker_can_only_be_finished() {
    let server = with_lag(2, "--type fifo");
    interrupt(&server, "broker init broker-b --from broker-a --yes");
    server.client().await.get(create_topic("T", 2, "-key.pause")).await;
    server.exits(&format!("topic update T {CANCEL}"), 1, "have moved already");
    server.done(&format!("topic update T {PAUSE}"));
    assert_open_with(&server, "broker-a:2|broker-b:2");
}

#[test]
fn a_pause_without_a_record_is_finished_with_the_permission() {
    let server = with_lag(1, "--type fifo");
    server.done("topic update T --queues 3 --perm r --ordered ignore");
    server.exits(&format!("topic update T {PAUSE}"), 0, "--perm rw --ordered pause");
    interrupt(&server, "topic update T --perm rw");
    server.done(&format!("topic update T --perm rw {PAUSE} --ignore-group g"));
    assert_open_with(&server, "broker-a:3");
}

#[test]
fn a_pause_passes_a_lost_nameserver() {
    let server = with_lag(1, "--order");
    let lost = Server::start_nameserver(&[]);
    let nameservers = format!("{};{}", server.nameserver(), lost.nameserver());
    lost.stop();
    let ran = crate::support::run(&format!("topic update T --queues 3 {PAUSE} --ignore-group g -n {nameservers}"));
    assert_eq!(ran.code, Some(0), "{ran:?}");
    assert_eq!(ran.lines_with("keeps the old key queues").count(), 1, "{ran:?}");
    assert_open_with(&server, "broker-a:3");
}

#[test]
fn a_replacement_leaves_the_keys_where_its_pause_has_put_them() {
    let server = with_lag(3, "--type fifo");
    server.done("broker init broker-b --from broker-a --yes");
    server.done("broker init broker-c --from broker-a --yes");
    let line = format!("broker replace broker-a --with broker-b --plan {}/plan", text(server.directory()));
    interrupt(&server, &format!("{line} --yes"));
    assert_health(&server, 1, &line);
    server.done(&format!("{line} --yes {PAUSE} --ignore-group g"));
    assert_open_with(&server, "broker-b:2");

    // The topic stays read-only at the old broker, which matters only once that takes sends again.
    let health = server.run("cluster health").out;
    assert!(!health.contains("topics differ"), "{health}");
    server.done("broker undrain broker-a");
    assert_health(&server, 0, "topics differ");
}

#[tokio::test]
async fn a_plain_topic_whose_queues_are_locked_is_paused() {
    let server = with_lag(2, "");
    let client = server.client().await;
    client.get(heartbeat("anna", "g", "T", ("*", 1))).await;
    client.lock("anna", "g", "T", 0..1).await;

    let init = "broker init broker-b --from broker-a";
    let replace = format!("broker replace broker-a --with broker-b --plan {}/plan", text(server.directory()));
    for line in [init, &replace] {
        server.exits(&format!("{line} --dry-run"), 1, "`--ordered pause`");
    }
    interrupt(&server, &format!("{init} --yes"));
    server.done(&format!("{init} --yes {PAUSE} --ignore-group g"));
    assert_open_with(&server, "broker-a:2|broker-b:2");
}

#[tokio::test]
async fn a_pause_names_broadcasting_groups_and_refuses() {
    let server = Server::start();
    server.done("topic create T -q 2 --type fifo");
    let mut data: HeartbeatData = from_slice(&heartbeat("anna", "all", "T", ("*", 1)).body).unwrap();
    data.consumer_data_set[0].message_model = MessageModel::Broadcasting;
    let client = server.client().await;
    client.get(Command::request(request::HEART_BEAT).with_body(to_vec(&data))).await;

    server.exits(&format!("topic update T -q 3 {PAUSE}"), 1, "broadcasting groups: all in T");
    assert_open_with(&server, "broker-a:2");
    server.done(&format!("topic update T -q 3 {PAUSE} --ignore-group all"));
}

#[test]
fn a_pause_is_refused_while_messages_wait_for_their_first_group() {
    let server = Server::with(&["--groups", "2"]);
    server.done("topic create T -q 2 --type fifo -b broker-a");
    server.done("send T placed --key k --ordered");
    let replace = format!("broker replace broker-a --with broker-b --plan {}/plan --yes", text(server.directory()));
    for line in ["topic update T -q 3", "broker init broker-b --from broker-a --yes", &replace] {
        server.fails(&format!("{line} {PAUSE}"), 1, &["no consumer group has begun in T", "--ordered ignore"]);
    }
    assert_eq!(server.rows("topic order T", "{broker}:{queues}"), "broker-a:2");

    server.done("group create g");
    server.done("group reset g T --to end --yes");
    server.done(&format!("topic update T -q 3 {PAUSE}"));
    assert_eq!(server.rows("topic order T", "{broker}:{queues}"), "broker-a:3");
}

#[tokio::test]
async fn queues_that_another_tool_has_added_get_keys() {
    let server = Server::start();
    server.done("topic create T -q 2 --type fifo");
    server.client().await.get(create_topic("T", 4, "")).await;
    assert_health(&server, 0, "topic T has write queues that get no keys");
    server.done(&format!("topic update T --queues 4 {PAUSE}"));
    assert_open_with(&server, "broker-a:4");
}

#[tokio::test]
async fn a_pause_waits_for_lite_topics_without_a_subscriber() {
    let server = Server::start();
    server.done("topic create Chat -q 1 --type lite");
    server.done("group create web --lite Chat");
    server.done("send Chat x --lite offline");
    let client = server.client().await;
    client.get(lite::subscribe("web", "PARTIAL_ADD", &["online"])).await;

    let mut pausing = Process::spawn(server.command(&format!("topic update Chat --queues 2 {PAUSE}")));
    pausing.line_with("web in Chat at broker-a (lite topics without a subscriber");
    client.get(lite::subscribe("web", "PARTIAL_ADD", &["offline"])).await;
    client.get(lite::ack("web", "offline", 0, &client.get(lite::receive("web", 1)).await)).await;
    assert_eq!(pausing.ended().code, Some(0));
}

#[test]
fn no_list_moves_the_keys_of_a_topic_with_messages_unless_that_is_asked_for() {
    let server = Server::start();
    server.done("topic create T -q 2 --order");
    server.done("topic order T --fix broker-a:1");
    server.done("send T --key k --ordered placed");
    for change in ["--fix broker-a:2", "--free"] {
        server.exits(&format!("topic order T {change}"), 1, "--ordered ignore");
        assert_eq!(server.rows("topic order T", "{queues}"), "1");
    }
    server.done("topic order T --fix broker-a:1");
    server.done("topic order T --fix broker-a:2 --ordered ignore");
    assert_eq!(server.rows("topic order T", "{queues}"), "2");
}

#[test]
fn key_queues_that_do_not_exist_get_a_warning() {
    let server = Server::start();
    server.done("topic create T -q 2");
    for (list, warning) in [
        ("Typo --fix broker-a:2", "no running broker broker-a has a topic Typo"),
        ("T --fix broker-z:2", "no running broker broker-z has a topic T"),
        ("T --fix broker-a:3", "broker-a has only 2 of these 3 queues"),
    ] {
        let ran = server.run(&format!("topic order {list}"));
        assert!(ran.says(warning), "{ran:?}");
    }
    assert!(!server.run("topic order T --fix broker-a:2").says("missing key queue"));
}
