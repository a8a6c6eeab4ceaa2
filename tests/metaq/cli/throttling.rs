//! `metaq group pause`, `resume` and `update --rate`.

use std::time::{Duration, Instant};

use futures::future::join;
use metaq::proto::remoting::{Command, Language, request, response};
use serde_json::json;

use crate::support::{
    Broker, LIMIT, Process, Server, bodies, commit_offset, create_group, create_topic, lite, messages, next_offset,
    pull_command,
};

/// The group `g` has a backlog of so many messages in the only queue of `Orders`.
fn with_backlog(count: usize) -> Server {
    let server = Server::with_http(&[]);
    server.done("topic create Orders -q 1");
    server.done("group create g --start begin");
    let lines = String::from_iter((0..count).map(|number| format!("{number}\n")));
    assert_eq!(server.run_with("send Orders", lines).code, Some(0));
    server
}

#[test]
fn a_pause_holds_at_a_master_that_is_added() {
    let server = with_backlog(1);
    server.done("group pause g");
    let _added = server.start_broker("new", &["--set", "brokerName=new"]);
    server.until("group list -b new --format {group}:{paused}", |ran| ran.out.contains("g:yes"));
}

#[test]
fn tail_says_that_it_waits_for_a_paused_group() {
    let server = with_backlog(1);
    server.done("group pause g");
    let tail = Process::spawn(server.command("tail Orders -g g --format {body}"));
    tail.wait_for("group g is paused, so it gets no messages until `metaq group resume g");
    server.done("group resume g");
    let ended = tail.ended();
    assert_eq!((ended.code, ended.out.trim()), (Some(0), "0"));
}

#[test]
fn a_paused_group_is_not_idle_and_has_a_series() {
    let server = with_backlog(1);
    server.done("group pause g");
    server.done("group update g --rate 7");
    server.until("group delete --idle 1ms --yes", |ran| ran.says("group g was passed over: it is paused"));
    let metrics = server.http().get("/metrics").body;
    for (name, value) in [("metaq_consumer_paused{", " 1"), ("metaq_consumer_rate_limit{", " 7")] {
        assert!(metrics.lines().any(|line| line.starts_with(name) && line.ends_with(value)), "{name} {metrics}");
    }
}

#[tokio::test]
async fn a_pause_holds_pulls_and_lets_work_in_hand_end() {
    let server = with_backlog(3);
    let client = server.client().await;
    let in_hand = client.wait_messages("g", "Orders", 0).await;
    server.done("send Orders 3");
    server.done("group pause g");
    assert!(server.done("group list").contains("paused"));
    assert_eq!(server.rows("group list", "{paused}"), "yes");
    assert_eq!(server.json("group explain g")["findings"][0]["cause"], "paused");

    let held = client.pull("g", "Orders", 3, Duration::from_millis(50)).await;
    assert_eq!((held.code, next_offset(&held)), (response::PULL_NOT_FOUND, 3));
    assert_eq!(client.send_back("g", &in_hand[2], 1, 16).await.code, response::SUCCESS);
    client.get(commit_offset("g", 3)).await;
    assert_eq!(client.committed("g").await, 3);
    assert_eq!(client.wait_messages("other", "Orders", 3).await.len(), 1);

    let waiting = client.pull("g", "Orders", 3, LIMIT);
    let (resumed, _) = join(waiting, async { server.http().data("POST", "/groups/g/resume", "") }).await;
    assert_eq!(bodies(&messages(&resumed.body)), ["3"]);
    assert!(!server.done("group list").contains("LIMIT"));

    server.done("group update g --consume false");
    server.done("group pause g");
    assert_eq!(client.pull("g", "Orders", 3, LIMIT).await.code, response::NO_PERMISSION);
    server.exits("group resume g", 0, "still do not allow it to consume");
    server.exits("group pause nobody", 1, "not found");
}

#[tokio::test]
async fn a_pause_and_a_rate_hold_for_lite_topics() {
    let server = Server::start();
    server.done("topic create Chat --type lite");
    server.done("group create web --lite Chat");
    let client = server.client().await;
    client.get(lite::subscribe("web", "COMPLETE_ADD", &["room"])).await;
    for body in ["a", "b"] {
        client.get(lite::send("room", body)).await;
    }
    let pull = pull_command("web", "Chat", 0, Duration::from_millis(20)).with("liteTopic", "room");
    let is_notified = async |poll_ms: &str| {
        let ask = Command::request(request::NOTIFICATION).with("consumerGroup", "web").with("topic", "Chat");
        let ask = ask.with("queueId", "-1").with("isLiteConsumer", "true").with("clientId", "c");
        client.get(ask.with("pollTime", poll_ms)).await.ext("hasMsg") == Some("true")
    };
    assert!(is_notified("15000").await);
    server.done("group pause web");
    assert!(!is_notified("20").await);
    assert_eq!(client.ask(lite::receive("web", 32)).await.code, response::POLLING_TIMEOUT);
    assert_eq!(client.ask(pull).await.code, response::PULL_NOT_FOUND);

    server.done("group update web --rate 1");
    server.done("group resume web");
    assert_eq!(bodies(&messages(&client.get(lite::receive("web", 32)).await.body)), ["a"]);
}

#[tokio::test]
async fn pulls_and_receives_of_lite_topics_use_up_their_groups_rate() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    client.get(create_topic("Chat", 1, "+message.type=LITE")).await;
    client.get(create_group(r#"{"groupName":"web","attributes":{"+lite.bind.topic":"Chat","+rate":"15"}}"#)).await;
    client.get(lite::subscribe("web", "COMPLETE_ADD", &["room"])).await;
    let sent = ["a", "b", "c", "d"];
    for body in sent {
        client.get(lite::send("room", body)).await;
    }

    let began = Instant::now();
    for (offset, body) in sent.into_iter().enumerate() {
        let pulled = client.get(pull_command("web", "Chat", offset as i64, LIMIT).with("liteTopic", "room")).await;
        assert_eq!(bodies(&messages(&pulled.body)), [body]);
        let received = client.get(lite::receive("web", 32).with("pollTime", "15000")).await;
        assert_eq!(bodies(&messages(&received.body)), [body]);
        client.get(lite::ack("web", "room", offset as u64, &received)).await;
    }
    // The group begins without credit, so seven of the eight deliveries wait for 1/15 s each.
    assert!(began.elapsed() >= Duration::from_millis(400), "{:?}", began.elapsed());
}

#[tokio::test]
async fn a_rate_holds_pulls_is_named_as_the_cause_and_ends_with_0() {
    let server = with_backlog(1_000);
    let client = server.client().await;
    server.exits("group reset g Orders --to end --yes", 0, "was reset");
    server.exits("group reset g Orders --to begin --dry-run", 0, "group update g --rate N");
    server.done("group update g --rate 1");
    server.exits("group reset g Orders --to begin --yes", 0, "limited to 1 message a second");
    assert_eq!(server.rows("group list", "{rate} {limit}"), "1 1/s");

    client.join("member", "g", "Orders", Language::Java).await;
    let mut next = 0;
    while next < 2 {
        let answer = client.pull("g", "Orders", next, LIMIT).await;
        assert!(messages(&answer.body).len() <= 1, "{answer:?}");
        next = next_offset(&answer);
    }
    client.get(commit_offset("g", next)).await;
    assert_eq!(server.json("group explain g --patience 1ms")["findings"][0]["cause"], "rateLimit");

    server.done("group update g --rate 0");
    assert_eq!(client.wait_messages("g", "Orders", next).await.len(), 32);
    assert_eq!(server.json("group show g")["rate"], json!(null));
    server.exits("group update g --rate -1", 2, "-1");
}

#[test]
fn a_limit_also_reaches_the_brokers_that_lack_the_group() {
    let server = Server::start();
    let _second = server.start_broker("b", &["--set", "brokerName=broker-b"]);
    server.until("cluster list", |ran| ran.out.contains("broker-b"));
    for (group, line, limit) in [("p", "group pause p", "paused"), ("r", "group update r --rate 7", "7/s")] {
        server.done(&format!("group create {group} -b broker-a --retries 3"));
        server.exits(&format!("group update {group} --retries 4"), 0, "on 1 broker");
        server.exits(line, 0, "on 2 brokers");
        assert!(server.rows("group list -b broker-b", "{group} {limit}").contains(&format!("{group} {limit}")));
    }
}

#[tokio::test]
async fn a_pause_is_not_taken_for_a_stuck_member_and_allows_a_skip_by_offset() {
    let server = with_backlog(3);
    let client = server.client().await;
    client.join("member", "g", "Orders", Language::Java).await;
    client.wait_messages("g", "Orders", 0).await;
    client.get(commit_offset("g", 1)).await;
    server.until("group explain g --patience 2s --json", |ran| ran.out.contains(r#""canSkip":true"#));

    server.done("group pause g");
    let line = "group skip g --topic Orders --queue broker-a/0 --offset 1";
    server.fails("group skip g --patience 2s --yes", 1, &["because it is paused", line]);
    server.exits(&format!("{line} --dry-run"), 0, "offset 1");

    client.pull("g", "Orders", 1, Duration::from_millis(1)).await;
    let began = Instant::now();
    server.done("group resume g");
    let ran = server.run("group skip g --patience 2s --dry-run");
    assert!(ran.says("is not stuck") || began.elapsed() > Duration::from_millis(1_900), "{ran:?}");
}

#[test]
fn a_definition_sets_a_rate_and_leaves_a_pause_alone() {
    let server = Server::start();
    let apply = |file: &str| server.run_with("cluster apply - --yes --prune", file);
    assert_eq!(apply("groups: [{name: g, rate: 100}]").code, Some(0));
    server.done("group pause g");
    assert!(server.done("cluster export").ends_with("groups:\n- name: g\n  rate: 100\n"));
    assert!(apply("groups: [{name: g, rate: 100}]").says("nothing to change"));
    assert!(apply("groups: [{name: g, rate: -1}]").says("at least 0"));

    assert_eq!(apply("groups: [{name: g}]").code, Some(0));
    assert_eq!(server.rows("group list", "{paused} {limit}"), "yes paused");
    assert_eq!(server.json("group show g")["rate"], json!(null));
}

#[tokio::test]
async fn a_dashboard_can_write_back_the_settings_that_it_has_read() {
    let server = Server::start();
    server.done("group create g --start end --rate 7");
    server.done("group pause g");
    let client = server.client().await;
    let read = client.get(Command::request(request::GET_SUBSCRIPTIONGROUP_CONFIG).with("group", "g")).await;
    let mut config: serde_json::Value = serde_json::from_slice(&read.body).unwrap();
    config["retryMaxTimes"] = json!(3);
    client.get(create_group(config.to_string())).await;

    let shown = server.json("group show g");
    assert_eq!(shown["retriesMax"], 3);
    assert_eq!(shown["attributes"], json!(["paused=true", "rate=7", "start=end"]));
}
