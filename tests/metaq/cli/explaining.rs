//! `metaq group explain`: each cause with a client that has it.

use std::collections::BTreeSet;
use std::future::{pending, ready};
use std::time::Duration;

use metaq::client::{
    Action, Allocation, Client, ClientOptions, ConsumeFrom, Credentials, OrderlyAction, PushConsumer,
    PushConsumerBuilder,
};
use metaq::proto::body::{ConsumerData, MessageModel};
use metaq::proto::remoting::{Command, Language};
use serde_json::Value;

use crate::support::{LIMIT, Server, commit_offset, heartbeat, heartbeat_of, pull_command, put, set_flags};

/// Each group has its name's topic.
fn prepare(server: &Server, group: &str, queues: u32) {
    server.done(&format!("topic create {group} -q {queues}"));
    server.done(&format!("group create {group}"));
    server.done(&format!("group reset {group} {group} --to begin --yes"));
}

fn fill(server: &Server, args: &str, messages: usize) {
    assert_eq!(server.run_with(&format!("send {args}"), "m\n".repeat(messages)).code, Some(0));
}

fn member(server: &Server, group: &str) -> (Client, PushConsumerBuilder) {
    let client = Client::new(server.nameserver()).unwrap();
    let builder = client.push_consumer(group).subscribe(group, "*").consume_from(ConsumeFrom::First);
    (client, builder)
}

/// One that takes 50 ms for a message.
async fn slow(server: &Server, group: &str) -> (Client, PushConsumer) {
    let (client, builder) = member(server, group);
    let work = async |_| {
        tokio::time::sleep(Duration::from_millis(50)).await;
        Action::Done
    };
    (client, builder.concurrency(1).concurrently(work).await.unwrap())
}

#[track_caller]
fn finding(server: &Server, group: &str, patience: &str, cause: &str) -> Value {
    let find = |out: &str| {
        serde_json::from_str::<Value>(out).ok()?["findings"].as_array()?.iter().find(|it| it["cause"] == cause).cloned()
    };
    find(
        &server
            .until(&format!("group explain {group} --patience {patience} --json"), |ran| find(&ran.out).is_some())
            .out,
    )
    .unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stuck_member_is_named_with_its_message_and_a_healthy_group_gets_no_diagnosis() {
    let server = Server::with_http(&[]);
    prepare(&server, "g", 2);
    fill(&server, "g", 20);
    assert!(finding(&server, "g", "30s", "noMember")["what"].as_str().unwrap().contains("20 messages"));
    let (_client, builder) = member(&server, "g");
    let healthy = builder.concurrently(|_| ready(Action::Done)).await.unwrap();
    server.until("group lag g --json", |ran| ran.out.matches(r#""lag":0"#).count() >= 2);
    assert_eq!(server.done("group explain g --patience 1s"), "Group g is not behind.\n");
    healthy.stop(LIMIT).await.unwrap();

    let (client, builder) = member(&server, "g");
    let _hanging = builder.concurrently(|_| pending()).await.unwrap();
    fill(&server, "g --queue 1", 3);
    let stuck = finding(&server, "g", "1s", "stuckMember");
    assert_eq!(
        (&stuck["client"], &stuck["queue"], &stuck["offset"]),
        (&client.id().into(), &"broker-a/1".into(), &10.into())
    );
    let rows = server.http().data("GET", "/groups/g/lag", "");
    let row = rows.as_array().unwrap().iter().find(|row| row["lag"] == 3).unwrap();
    assert!(row["client"] == client.id() && row["waitsAt"] == 10 && row["behindMs"].as_i64() >= Some(1_000), "{row}");
    assert_eq!(
        server.http().data("GET", "/groups/g/explanation?patience=1s", "")["findings"][0]["client"],
        client.id()
    );
    assert!(
        server
            .done("group explain g --patience 1s")
            .contains("Next: See the message with `metaq tail g --queue broker-a/1 --from offset:10")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn failures_wait_for_a_retry_or_hold_up_an_ordered_queue() {
    let server = Server::with_http(&[]);
    prepare(&server, "failing", 1);
    fill(&server, "failing", 5);
    let (_client, builder) = member(&server, "failing");
    let _failing = builder.concurrently(|_| ready(Action::RetryAtLevel(10))).await.unwrap();
    server.until("group show failing --json", |ran| ran.out.contains(r#""retriesWaiting":5,"failures":5"#));
    assert!(finding(&server, "failing", "30s", "retries")["what"].as_str().unwrap().contains("5 messages"));
    let metrics = server.http().get("/metrics").body;
    for name in ["metaq_consumer_failures_total", "metaq_consumer_retry_waiting_messages"] {
        assert!(
            metrics.lines().any(|line| line.starts_with(name) && line.contains("\"failing\"") && line.ends_with(" 5")),
            "{name}"
        );
    }

    prepare(&server, "ordered", 1);
    fill(&server, "ordered", 5);
    let (_client, builder) = member(&server, "ordered");
    let _ordered = builder
        .orderly(|message| ready(if message.offset == 2 { OrderlyAction::Suspend } else { OrderlyAction::Done }))
        .await
        .unwrap();
    server.until("group explain ordered --patience 1s", |ran| ran.out.contains("behind the message at offset 2"));

    prepare(&server, "popping", 1);
    fill(&server, "popping", 1);
    let client = Client::new(server.nameserver()).unwrap();
    let popping = client.simple_consumer("popping").subscribe("popping", "*").start().await.unwrap();
    assert_eq!(popping.receive(LIMIT).await.unwrap().len(), 1);
    assert_eq!(finding(&server, "popping", "1s", "stuckMember")["offset"], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn members_that_subscribe_differently_or_leave_queues_alone_are_found() {
    let server = Server::start();
    prepare(&server, "mixed", 2);
    let (_one, first) = member(&server, "mixed");
    let (_other, second) = member(&server, "mixed");
    let _first = first.concurrently(|_| ready(Action::Done)).await.unwrap();
    let _second = second.subscribe("Another", "paid").concurrently(|_| ready(Action::Done)).await.unwrap();
    assert!(finding(&server, "mixed", "30s", "subscriptions")["evidence"].to_string().contains("Another paid"));

    prepare(&server, "partial", 2);
    fill(&server, "partial", 4);
    let (client, builder) = member(&server, "partial");
    let first_only = Allocation::Config(client.admin().queues("partial").await.unwrap()[..1].to_vec());
    let _partial = builder.allocation(first_only).concurrently(|_| ready(Action::Done)).await.unwrap();
    server.until("group explain partial --patience 1s", |ran| {
        ran.out.contains("No member reads 1 queue") && ran.out.contains("broker-a/1")
    });

    server.done("group update partial --consume false");
    assert!(finding(&server, "partial", "1s", "switchedOff")["next"].as_str().unwrap().contains("--consume true"));
}

#[tokio::test(flavor = "multi_thread")]
async fn slow_consumers_idle_members_and_a_hot_queue_are_told_apart() {
    let server = Server::start();
    for (group, queues, send) in [("slow", 2, "slow"), ("hot", 4, "hot --queue 2"), ("idle", 1, "idle")] {
        prepare(&server, group, queues);
        fill(&server, send, 3_000);
    }
    let _members = (
        slow(&server, "slow").await,
        slow(&server, "hot").await,
        slow(&server, "idle").await,
        slow(&server, "idle").await,
    );
    // Members commit every 5 s.
    assert_eq!(finding(&server, "hot", "7s", "hotQueue")["queue"], "broker-a/2");
    assert!(
        finding(&server, "idle", "7s", "idleMembers")["what"]
            .as_str()
            .unwrap()
            .contains("2 members, but topic idle has only 1 queue")
    );
    assert!(
        finding(&server, "slow", "7s", "slowConsumers")["evidence"][0].as_str().unwrap().starts_with("Each second")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_team_sees_its_own_a_watcher_sees_no_body_and_a_missing_right_is_named() {
    let admin = r#"initAuthenticationUser={"username":"admin","password":"secret"}"#;
    let mut server = Server::with(&set_flags(&["authenticationEnabled=true", "authorizationEnabled=true", admin]));
    let secret = server.directory().join("secret").display().to_string();
    std::fs::write(&secret, "secret").unwrap();
    let log_in = |server: &mut Server, user: &str| {
        server.tools.connection = ["--user", user, "--secret-file", &secret].map(String::from).into()
    };
    log_in(&mut server, "admin");
    for group in ["billing", "other"] {
        prepare(&server, group, 1);
        server.done(&format!("send {group} private -k key"));
    }
    for user in ["team", "watcher"] {
        server.done(&format!("user create {user} --new-secret-file {secret}"));
    }
    server.done("acl grant team Sub Group:billing");
    server.done("acl grant watcher List Topic:* Group:*");
    let client =
        Client::with_options(server.nameserver(), ClientOptions::new().credentials(Credentials::new("team", "secret")))
            .unwrap();
    let refused = client.push_consumer("billing").subscribe("billing", "*").concurrently(|_| ready(Action::Done)).await;
    assert!(
        finding(&server, "billing", "1s", "missingRight")["next"]
            .as_str()
            .unwrap()
            .contains("acl grant team Sub Topic:billing")
    );
    drop(refused);
    client.close().await;
    server.done("acl grant team Sub Topic:billing");

    log_in(&mut server, "team");
    assert_eq!(
        (server.rows("group list", "{group}"), server.rows("topic list", "{topic}")),
        ("billing".into(), "billing".into())
    );
    assert_eq!(server.rows("topic stats", "{topic} {messages}"), "billing 1");
    for command in
        ["group lag billing", "group show billing", "group explain billing", "topic show billing", "dlq list"]
    {
        server.done(command);
    }
    server.fails("group lag other", 1, &["lacks the right"]);
    assert!(!server.run("group lag billing --topic other --json").out.contains("other"));

    log_in(&mut server, "watcher");
    assert_eq!(server.rows("group lag other", "{lag}"), "1");
    assert_eq!(server.rows("topic stats", "{topic}"), "billing|other");
    for command in ["tail other", "message find other -k key", "message search other --contains private"] {
        assert!(!server.exits(command, 1, "lacks the right").out.contains("private"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn trouble_without_a_lag_is_found_and_listed_for_scripts() {
    let server = Server::start();
    for group in ["dying", "moved", "mute", "twins", "well"] {
        prepare(&server, group, 1);
    }
    server.done("group explain --check");
    server.done("group forget mute mute --yes");
    for topic in ["dying", "moved", "mute"] {
        fill(&server, topic, 5);
    }
    let (_client, builder) = member(&server, "dying");
    let _dying = builder.concurrently(|_| ready(Action::DeadLetter)).await.unwrap();
    let (_client, builder) = member(&server, "well");
    let _well = builder.concurrently(|_| ready(Action::Done)).await.unwrap();
    let mut members = Vec::new();
    for (group, topic) in [("moved", "Stedy"), ("mute", "mute"), ("twins", "twins"), ("twins", "twins")] {
        members.push(server.client().await);
        members.last().unwrap().get(heartbeat("one-id", group, topic, ("*", 1))).await;
    }
    assert_eq!(finding(&server, "twins", "30s", "sameClientId")["evidence"].as_array().unwrap().len(), 2);
    server.process.wait_for("its own instance name");
    assert_eq!(finding(&server, "moved", "1s", "noTopic")["topic"], "Stedy");
    assert!(
        finding(&server, "moved", "1s", "leftTopic")["what"]
            .as_str()
            .unwrap()
            .ends_with("moved, which has 5 messages unread.")
    );
    finding(&server, "mute", "1s", "neverRead");
    finding(&server, "dying", "30s", "deadLetters");
    let listed = server.exits("group explain --patience 1s --check", 1, "").out;
    let groups = BTreeSet::from_iter(listed.lines().filter_map(|line| line.split(':').next()));
    assert_eq!(Vec::from_iter(groups), ["dying", "moved", "mute", "twins"]);
    server.done("group explain well --check");
    server.fails("group forget twins twins --yes", 1, &["would commit offsets again"]);
}

#[test]
fn health_compares_the_topics_behind_the_first_page() {
    let server = Server::start_nameserver(&[]);
    let _brokers = [("broker-a", 6), ("broker-b", 4)].map(|(name, last_perm)| {
        let topics = (0..3_000).map(|number| {
            let topic = format!("T{number:0100}");
            let perm = if number == 2_999 { last_perm } else { 6 };
            format!(r#""{topic}":{{"topicName":"{topic}","readQueueNums":1,"writeQueueNums":1,"perm":{perm}}}"#)
        });
        let table = format!(r#"{{"topicConfigTable":{{{}}}}}"#, Vec::from_iter(topics).join(","));
        put(server.directory().join(name), "config/topics.json", table);
        server.start_broker(name, &["--set", &format!("brokerName={name}")])
    });
    server.until("cluster health", |ran| ran.says("topics differ") && ran.says("02999`"));
}

#[test]
fn messages_in_write_queues_that_are_no_read_queues_are_reported() {
    let server = Server::start();
    server.exits("topic create g -q 4 --read-queues 2", 0, "consumers miss messages");
    server.done("group create g");
    server.done("group reset g g --to begin --yes");
    fill(&server, "g --queue 3", 5);
    let what = finding(&server, "g", "30s", "switchedOff")["what"].clone();
    assert!(what.as_str().unwrap().ends_with("no consumer can read 5 messages."), "{what}");
    server.until("cluster health", |ran| ran.says("no consumer can read"));

    server.done("topic update g --read-queues 8");
    server.until("cluster health", |ran| !ran.says("no consumer can read"));
}

#[test]
fn unread_messages_in_a_removed_queue_are_reported() {
    let server = Server::start();
    server.done("topic create g -q 4");
    server.done("group create g");
    server.done("group reset g g --to begin --yes");
    fill(&server, "g --queue 3", 5);
    server.done("topic update g --queues 2 --force");
    let found = finding(&server, "g", "30s", "switchedOff");
    assert!(found["what"].as_str().unwrap().contains("still hold 5 messages"), "{found}");
    assert!(found["next"].as_str().unwrap().contains("--read-queues 4"), "{found}");
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_filter_leaves_out_is_no_lag_and_a_misspelt_one_is_named() {
    let server = Server::with_http(&[]);
    let member = server.client().await;
    for (group, tags) in [("misspelt", "paid,open"), ("picky", "mine")] {
        prepare(&server, group, 2);
        fill(&server, &format!("{group} -t paid"), 200);
        member.get(heartbeat("a", group, group, (tags, 1))).await;
    }
    let named = finding(&server, "misspelt", "30s", "filterMatchesNothing");
    assert!(
        named["what"].as_str().unwrap().contains("paid,open has matched none of the last 200")
            && named["evidence"][0] == "Their tags include paid."
    );
    assert_eq!(server.json("group explain picky --patience 1s")["state"], "unknown");
    server.done("send picky x -t mine");
    assert_eq!(
        (server.json("group explain picky")["state"].clone(), server.rows("group list", "{lag}")),
        ("ok".into(), "0|1".into())
    );
    let metrics = server.http().get("/metrics").body;
    let is_lag = |line: &&str| line.starts_with("rocketmq_consumer_lag_messages") && line.contains(r#"topic="picky""#);
    assert!(metrics.lines().find(is_lag).unwrap().ends_with(" 1"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_listener_that_hangs_consumes_nothing() {
    let server = Server::start();
    prepare(&server, "g", 1);
    fill(&server, "g", 50);
    let (_client, builder) = member(&server, "g");
    let _hanging = builder.concurrently(|_| pending()).await.unwrap();
    let listed = server.until("group list --json", |ran| !ran.out.contains(r#""perSecond":0.0"#)).out;
    assert!(listed.contains(r#""consumedPerSecond":0.0"#), "{listed}");
    assert!(server.run("group lag g").says("consuming 0.0/s"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_consumer_is_named_with_the_reason() {
    let admin = r#"initAuthenticationUser={"username":"admin","password":"secret"}"#;
    let mut server = Server::with(&set_flags(&["authenticationEnabled=true", "authorizationEnabled=true", admin]));
    let secret = put(server.directory(), "secret", "secret");
    server.tools.connection = ["--user", "admin", "--secret-file", &secret].map(String::from).into();
    for (name, secret_in_use, change, cause, says) in [
        ("rotated", "old", "acl grant rotated Sub Topic:rotated", "loginRefused", "its secret is wrong"),
        ("disabled", "secret", "user update disabled --status disable", "loginRefused", "disabled is disabled"),
        ("denied", "secret", "acl grant denied Sub Topic:denied --deny", "missingRight", "Deny"),
        (
            "remote",
            "secret",
            "acl grant remote Sub Topic:remote --from 10.0.0.0/8",
            "missingRight",
            "does not cover the address 127.0.0.1",
        ),
    ] {
        prepare(&server, name, 1);
        fill(&server, name, 1);
        server.done(&format!("user create {name} --new-secret-file {secret}"));
        server.done(&format!("acl grant {name} Sub Group:{name}"));
        server.done(change);
        let options = ClientOptions::new().credentials(Credentials::new(name, secret_in_use));
        let client = Client::with_options(server.nameserver(), options).unwrap();
        let _refused = client.push_consumer(name).subscribe(name, "*").concurrently(|_| ready(Action::Done)).await;
        let found = finding(&server, name, "1s", cause).to_string();
        assert!(found.contains(says) && !found.contains("acl grant"), "{found}");
        client.close().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_redrive_reaches_its_group_or_is_refused() {
    let server = Server::start();
    prepare(&server, "g", 1);
    fill(&server, "g", 1);
    let (client, builder) = member(&server, "g");
    let dying = builder.concurrently(|_| ready(Action::DeadLetter)).await.unwrap();
    finding(&server, "g", "30s", "deadLetters");
    dying.stop(LIMIT).await.unwrap();
    let (_client, builder) = member(&server, "g");
    let orderly = builder.orderly(|_| ready(OrderlyAction::Done)).await.unwrap();
    server.until("dlq redrive g --dry-run", |ran| ran.says("consume in order"));
    server.done("dlq redrive g --to-own-topic --yes");
    server.until("group lag g --topic g --format {end},{lag}", |ran| ran.out == "2,0\n");
    orderly.stop(LIMIT).await.unwrap();

    // The group receives by POP when the letter is redriven, and pulls afterwards.
    let popping = client.simple_consumer("g").subscribe("g", "*").start().await.unwrap();
    assert!(popping.receive(Duration::from_millis(200)).await.unwrap().is_empty());
    drop(popping);
    client.close().await;
    server.done("dlq redrive g --again --yes");
    let (got, mut delivered) = tokio::sync::mpsc::unbounded_channel();
    let (_client, builder) = member(&server, "g");
    let _pulling =
        builder.concurrently(move |_| ready(got.send(()).map_or(Action::Retry, |()| Action::Done))).await.unwrap();
    tokio::time::timeout(Duration::from_secs(60), delivered.recv()).await.unwrap();
}

fn heartbeat_without_topics(client: &str, group: &str, message_model: MessageModel) -> Command {
    heartbeat_of(client, ConsumerData { group_name: group.into(), message_model, ..ConsumerData::default() })
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_of_a_command_or_a_definition_keeps_the_order_unless_it_declines() {
    let server = Server::start();
    server.done("topic create Steps -q 1 --type fifo");
    let apply = |flags: &str| {
        let file = "groups: [{name: made, start: begin}, {name: tool}, {name: listed}, {name: loose, orderly: false}]";
        assert_eq!(server.run_with(&format!("cluster apply - --yes {flags}"), file).code, Some(0));
    };
    server.done("group create made --start begin");
    server.done("mqadmin updateSubGroup -g tool");
    server.done("group create loose");
    apply("");
    server.done("group create loose --replace --retries 3");
    fill(&server, "Steps", 1);

    let groups = ["made", "tool", "listed", "loose"];
    let client = Client::new(server.nameserver()).unwrap();
    for group in groups {
        let builder = client.simple_consumer(group).subscribe("Steps", "*").consume_from(ConsumeFrom::First);
        assert_eq!(builder.start().await.unwrap().receive(LIMIT).await.unwrap().len(), 1);
    }
    apply("--prune");
    let is_orderly = |group| server.json(&format!("group show {group}"))["orderly"] == true;
    assert_eq!(groups.map(is_orderly), [true, true, true, false]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fifo_topic_is_received_in_order_and_a_group_that_opts_out_is_named() {
    let server = Server::start();
    server.done("topic create Steps -q 1 --type fifo");
    server.done("group create loose --orderly false");
    fill(&server, "Steps", 2);
    let client = Client::new(server.nameserver()).unwrap();
    let builder = |group: &str| client.simple_consumer(group).subscribe("Steps", "*").consume_from(ConsumeFrom::First);
    let consumers = [builder("loose").start().await.unwrap(), builder("strict").start().await.unwrap()];
    for consumer in &consumers {
        assert_eq!(consumer.receive(LIMIT).await.unwrap().len(), 2);
    }
    fill(&server, "Steps", 1);
    assert_eq!(consumers[0].receive(LIMIT).await.unwrap().len(), 1);
    let overtaking = consumers[1].receive(std::time::Duration::from_millis(200)).await.unwrap();
    assert!(overtaking.is_empty(), "a group that nobody has created keeps the order");
    assert_eq!(finding(&server, "loose", "30s", "unorderedFifo")["topic"], "Steps");
    assert_eq!(server.json("group explain strict")["state"], "ok");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_drops_failed_messages_is_named_and_its_group_stays_ok() {
    let server = Server::with_http(&[]);
    prepare(&server, "g", 1);
    let member = server.client().await;
    let pushed = ConsumerData { group_name: "g".into(), ..Default::default() };
    member.get(Command { language: Language::Cpp, version: 63, ..heartbeat_of("a", pushed) }).await;
    let explained = server.json("group explain g --check");
    assert_eq!([&explained["state"], &explained["findings"][0]["cause"]], ["ok", "dropsFailures"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_broadcasting_group_has_no_lag_and_its_refusal_is_named() {
    let server = Server::with_http(&[]);
    prepare(&server, "g", 1);
    fill(&server, "g", 7);
    let has_lag = || {
        let metrics = server.http().get("/metrics").body;
        metrics.lines().any(|line| line.starts_with("rocketmq_consumer_lag_messages") && line.contains("\"g\""))
    };
    assert!(has_lag());
    let member = server.client().await;
    member.get(heartbeat_without_topics("a", "g", MessageModel::Broadcasting)).await;
    assert!(!has_lag());
    assert_eq!(server.rows("group list", "{group} {lag}"), "g 0");
    assert!(server.run("group lag g --topic g").says("the group broadcasts"));
    server.exits("group lag g --watch --exit-when-done --timeout 1s", 3, "group g broadcasts");
    server.done("group explain --check");

    server.done("group update g --broadcast false");
    assert!(finding(&server, "g", "30s", "switchedOff")["next"].as_str().unwrap().contains("--broadcast true"));
    assert!(server.exits("group explain --check", 1, "").says("The members broadcast"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_topic_that_a_member_pulls_without_a_subscription_is_the_groups() {
    let server = Server::start();
    server.done("topic create Orders -q 1");
    server.done("topic create Other -q 1");
    fill(&server, "Orders", 5);
    let subscribing = server.client().await;
    subscribing.get(heartbeat("a", "g", "Other", ("*", 1))).await;
    let assigning = server.client().await;
    assigning.get(heartbeat_without_topics("b", "g", MessageModel::Clustering)).await;
    assigning.get(pull_command("g", "Orders", 0, Duration::ZERO)).await;
    assigning.get(commit_offset("g", 2)).await;
    assert!(server.rows("group lag g", "{topic} {lag} {client}").contains("Orders 3 b"));
    assert_eq!(finding(&server, "g", "1s", "stuckMember")["client"], "b");
    assert!(!server.run("group explain g --patience 1s").says("group forget"));
}

#[tokio::test(flavor = "multi_thread")]
async fn pulling_and_receiving_members_of_one_topic_are_named() {
    let server = Server::start();
    prepare(&server, "g", 2);
    let receiving = Client::new(server.nameserver()).unwrap();
    let _receiver = receiving.simple_consumer("g").subscribe("g", "*").start().await.unwrap();
    let (pulling, builder) = member(&server, "g");
    let puller = builder.concurrently(|_| ready(Action::Done)).await.unwrap();
    let named = [format!("Member {} pulls.", pulling.id()), format!("Member {} receives.", receiving.id())];
    assert_eq!(finding(&server, "g", "30s", "mixedMembers")["evidence"], Value::from_iter(named));
    puller.stop(LIMIT).await.unwrap();
    server.until("group explain g", |ran| ran.out == "Group g is not behind.\n");
}
