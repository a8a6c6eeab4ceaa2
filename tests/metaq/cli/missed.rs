//! `metaq group missed`: listing, redelivering and dismissing, and where else a miss shows.

use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use metaq::client::{Action, Client, ClientOptions, Credentials, PushConsumer, PushConsumerBuilder, Received};
use metaq::proto::body::{BrokerData, ClusterInfo, ConsumeType, ConsumerData, MessageModel, to_vec};
use metaq::proto::filter::{ExpressionType, SubscriptionData};
use metaq::proto::remoting::requests::{SendHeader, SendNames};
use metaq::proto::remoting::{Command, Response, own_request, request, response};
use serde_json::json;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use crate::support::{
    self, LIMIT, Question, ScriptedServer, Server, Tools, commit_offset, heartbeat_of, put, set_flags,
};

const ROW: &str = "{topic} {broker}/{queue} {from}..{to} {count} {cause}";

/// `Orders` gets one queue with the messages `0` to `3`, of which the odd ones have the tag `odd` and the property `n=1`.
fn fill(server: &Server) {
    server.done("topic create Orders -q 1");
    for number in 0..4 {
        server.done(&format!("send Orders {number} -t {} -p n={}", ["even", "odd"][number % 2], number % 2));
    }
}

fn member(group: &str, consume_type: ConsumeType, message_model: MessageModel, topics: &[&str]) -> Command {
    let subscription = |topic: &&str| SubscriptionData::new(topic, ExpressionType::Tag, "*", 1).unwrap();
    let subscription_data_set = topics.iter().map(subscription).collect();
    let member = ConsumerData {
        group_name: group.into(),
        consume_type,
        message_model,
        subscription_data_set,
        ..Default::default()
    };
    heartbeat_of("raw", member)
}

async fn leave(client: &support::Client, group: &str) {
    client.get(Command::request(request::UNREGISTER_CLIENT).with("clientID", "raw").with("consumerGroup", group)).await;
}

/// A new group's pull consumer jumps from the start of `Orders` to `end`, and leaves.
pub async fn seek(tools: &Tools, client: &support::Client, group: &str, end: i64) {
    tools.done(&format!("group create {group}"));
    client.get(commit_offset(group, 0)).await;
    jump(client, group, end).await;
}

/// A pull consumer jumps from the group's offset to `end`, and leaves.
pub async fn jump(client: &support::Client, group: &str, end: i64) {
    client.get(member(group, ConsumeType::ConsumeActively, MessageModel::Clustering, &["Orders"])).await;
    assert_eq!(client.pull(group, "Orders", end, Duration::ZERO).await.code, response::PULL_NOT_FOUND);
    client.get(commit_offset(group, end)).await;
    leave(client, group).await;
}

/// Joins the group as a push consumer, which reads its retries.
pub async fn listen(client: &support::Client, group: &str) {
    let topics = ["Orders", &format!("%RETRY%{group}")];
    client.get(member(group, ConsumeType::ConsumePassively, MessageModel::Clustering, &topics)).await;
}

/// The group `g` has missed all four messages.
async fn with_a_miss(server: Server) -> Server {
    fill(&server);
    seek(&server, &server.client().await, "g", 4).await;
    server
}

async fn listening(builder: PushConsumerBuilder) -> (PushConsumer, UnboundedReceiver<Arc<Received>>) {
    let (tell, told) = unbounded_channel();
    let listener = move |message| ready(tell.send(message).map_or(Action::Retry, |()| Action::Done));
    (builder.concurrently(listener).await.unwrap(), told)
}

/// The bodies of the next messages, sorted.
async fn next_bodies(told: &mut UnboundedReceiver<Arc<Received>>, count: usize) -> Vec<String> {
    let mut bodies = Vec::new();
    while bodies.len() < count {
        let message = tokio::time::timeout(LIMIT, told.recv()).await.unwrap().unwrap();
        assert_eq!(&*message.topic, "Orders");
        bodies.push(String::from_utf8_lossy(&message.body).into_owned());
    }
    bodies.sort();
    bodies
}

fn client_of(server: &Server) -> Client {
    Client::new(server.nameserver()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_miss_is_listed_explained_and_counted_until_it_is_dismissed() {
    let server = with_a_miss(Server::with_http(&[])).await;
    let http = server.http();
    assert_eq!(server.rows("group missed g", ROW), "Orders broker-a/0 0..4 4 seek");
    assert_eq!(server.rows("group missed g --topic Orders", ROW), "Orders broker-a/0 0..4 4 seek");
    assert_eq!(http.data("GET", "/groups/g/missed", ""), server.json("group missed g"));
    assert_eq!(server.json("group missed g --cause retention"), json!([]));
    server.fails("group missed g --topic Order", 1, &["topic `Order` not found"]);
    server.fails("group missed h", 1, &["group `h` not found"]);
    assert!(server.exits("group explain --check", 1, "").out.contains("g: The group has passed over 4 messages"));
    assert!(server.done("group explain g").contains("`metaq group missed g"));
    let is_counted = || {
        let labels =
            ["metaq_consumer_missed_messages{", r#"consumer_group="g""#, r#"topic="Orders""#, r#"cause="seek""#];
        let metrics = http.get("/metrics").body;
        metrics.lines().any(|line| labels.iter().all(|label| line.contains(label)) && line.ends_with(" 4"))
    };
    assert!(is_counted());

    server.fails("group missed g --dismiss", 2, &["dismiss 4 missed messages of group g"]);
    assert_eq!(http.data("POST", "/groups/g/missed/dismiss?dryRun", "")[0]["count"], 4);
    assert_eq!(server.json("group missed g --dismiss --cause retention --yes"), json!({ "dismissed": 0 }));
    assert_eq!(http.data("POST", "/groups/g/missed/dismiss", ""), json!({ "dismissed": 4 }));
    assert!(server.run("group missed g").says("no missed messages"));
    server.exits("group missed g --dismiss --yes", 0, "nothing to dismiss");
    assert_eq!(server.done("group explain"), "No group is in trouble.\n");
    assert!(!is_counted());
    assert!(server.done("cluster changes g").contains("missed.Orders.seek: 4 -> none"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_redelivery_sends_only_what_the_filter_matches_and_only_to_its_group() {
    let server = with_a_miss(Server::with(&set_flags(&["enablePropertyFilter=true"]))).await;
    seek(&server, &server.client().await, "sql", 4).await;
    let client = client_of(&server);
    let by_tag = client.push_consumer("g").subscribe("Orders", "odd");
    let by_sql = client.push_consumer("sql").subscribe_sql("Orders", "n = 0");
    for (group, builder, expected) in [("g", by_tag, ["1", "3"]), ("sql", by_sql, ["0", "2"])] {
        let (_member, mut told) = listening(builder).await;
        server.exits(&format!("group missed {group} --redeliver --dry-run"), 0, "send up to 4 missed messages");
        let done = server.json(&format!("group missed {group} --redeliver --yes"));
        assert_eq!(done, json!({ "redelivered": 2, "filteredOut": 2 }));
        assert_eq!(next_bodies(&mut told, 2).await, expected);
        server.exits(&format!("group missed {group} --redeliver --yes"), 0, "nothing to redeliver");
        assert_eq!(server.json(&format!("topic show %RETRY%{group}"))["messages"], 2);
    }
    assert_eq!(server.json("topic show Orders")["messages"], 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_that_receives_by_pop_gets_its_redelivery() {
    let server = with_a_miss(Server::with_http(&[])).await;
    let client = client_of(&server);
    let receiver = client.simple_consumer("g").subscribe("Orders", "even").start().await.unwrap();
    assert!(receiver.receive(Duration::from_millis(100)).await.unwrap().is_empty());
    assert_eq!(server.http().data("POST", "/groups/g/missed/redeliver", "")["redelivered"], 2);
    let mut bodies = Vec::new();
    while bodies.len() < 2 {
        let received = receiver.receive(LIMIT).await.unwrap();
        assert!(!received.is_empty());
        bodies.extend(received.iter().map(|message| message.body.clone()));
    }
    assert_eq!(bodies, ["0", "2"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn members_that_would_not_get_the_copies_keep_their_miss_and_are_told_the_reset() {
    use ConsumeType::{ConsumeActively, ConsumePassively};
    use MessageModel::{Broadcasting, Clustering};
    const RESET: &str = "group reset g Orders --queue broker-a/0 --to offset:0";

    let server = with_a_miss(Server::start()).await;
    let raw = server.client().await;
    let is_refused = |why| server.fails("group missed g --redeliver --yes", 1, &[why, RESET]);
    is_refused("no member is connected");
    for (consume_type, model, topics, why) in [
        (ConsumeActively, Clustering, &["Orders"][..], "pull consumers"),
        (ConsumePassively, Broadcasting, &["Orders"], "broadcast"),
        (ConsumePassively, Clustering, &["%RETRY%g"], "do not subscribe to topic `Orders`"),
    ] {
        raw.get(member("g", consume_type, model, topics)).await;
        is_refused(why);
        leave(&raw, "g").await;
    }
    raw.get(member("g", ConsumePassively, Clustering, &["Orders", "%RETRY%g"])).await;
    assert_eq!(raw.lock("raw", "g", "Orders", 0..1).await, 1);
    is_refused("consume in order");
    assert_eq!(server.json("group missed g")[0]["count"], 4);

    server.done(&format!("{RESET} --yes"));
    server.until("group lag g --format {lag}", |ran| ran.out.trim() != "0");
    assert_eq!(server.json("group missed g")[0]["count"], 4, "the group has yet to get them");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_messages_of_a_removed_queue_are_named_by_health_and_redelivered() {
    let server = Server::start();
    server.done("topic create Orders -q 2");
    server.done("group create g");
    server.done("group reset g Orders --to begin --yes");
    server.done("send Orders a b --queue 1");
    server.done("topic update Orders --queues 1 --force");
    let client = client_of(&server);
    let (_member, mut told) = listening(client.push_consumer("g").subscribe("Orders", "*")).await;
    server.until("cluster health", |ran| ran.says("metaq group missed g"));
    assert_eq!(server.rows("group missed g", ROW), "Orders broker-a/1 0..2 2 removedQueue");
    assert!(server.done("group explain g").contains("`metaq group missed g"));

    for action in ["--redeliver", "--dismiss"] {
        server.exits(
            &format!("group missed g {action} --dry-run"),
            0,
            "does not get them from there if the queues return",
        );
    }
    server.exits("group missed g --redeliver --yes", 0, "sent 2 missed messages to group g");
    assert_eq!(next_bodies(&mut told, 2).await, ["a", "b"]);
    server.until("group lag g", |ran| ran.says("total lag: 0"));
    assert!(!server.run("cluster health").says("group missed"));
    assert_eq!(server.json("group missed g"), json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_keeps_its_id_and_is_not_dropped_as_a_duplicate() {
    let server = Server::with(&set_flags(&["deduplicationWindowMs=600000"]));
    server.done("topic create Orders -q 1");
    server.done("send Orders a");
    let id = server.done("tail Orders --from begin --max 1 --format {id}");
    let raw = server.client().await;
    seek(&server, &raw, "g", 1).await;
    let client = client_of(&server);
    let (_member, mut told) = listening(client.push_consumer("g").subscribe("Orders", "*")).await;
    raw.send("%RETRY%g", "earlier", &[("UNIQ_KEY", id.trim()), ("RETRY_TOPIC", "Orders")]).await;
    assert_eq!(next_bodies(&mut told, 1).await, ["earlier"]);

    server.done("group missed g --redeliver --yes");
    let copy = tokio::time::timeout(LIMIT, told.recv()).await.unwrap().unwrap();
    assert_eq!(copy.body, "a");
    assert_eq!(copy.message_id(), id.trim());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_redelivery_sends_only_what_was_planned_and_is_still_missed() {
    let server = Server::start();
    server.done("group create g");
    for topic in ["Orders", "Other"] {
        server.done(&format!("topic create {topic} -q 3"));
        server.done(&format!("group reset g {topic} --to begin --yes"));
        server.done(&format!("send {topic} returned --queue 1"));
        server.done(&format!("send {topic} missed --queue 2"));
    }
    server.done("topic update Orders --queues 1 --force");
    let topics = ["Orders", "Other", "%RETRY%g"];
    let raw = server.client().await;
    raw.get(member("g", ConsumeType::ConsumePassively, MessageModel::Clustering, &topics)).await;

    let question = Question::of(server.command("group missed g --redeliver"), "CAUSE");
    server.done("topic update Orders --read-queues 2");
    server.done("topic update Other --queues 2 --force");
    let ran = question.confirm();
    assert!(ran.code == Some(0) && ran.says("sent 1 missed message"), "{ran:?}");
    assert_eq!(server.done("tail %RETRY%g --from begin --max 1 --format {body}").trim(), "missed");
    assert_eq!(server.rows("group missed g", ROW), "Other broker-a/2 0..1 1 removedQueue");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_redelivery_stops_in_a_removed_queue_at_a_damaged_body_and_repeats_nothing() {
    const RESTORE: &str = "topic update Orders --read-queues 2 -b broker-a";

    let server = Server::start();
    server.done("topic create Orders -q 3");
    server.done("group create g");
    server.done("group reset g Orders --to begin --yes");
    server.done("send Orders a --queue 1");
    let compressed = SendHeader {
        producer_group: "pg".into(),
        topic: "Orders".into(),
        queue_id: 1,
        sys_flag: 1,
        ..SendHeader::default()
    };
    let code = request::SEND_MESSAGE_V2;
    let damaged = Command::request(code).with_ext(&(SendNames::of(code), &compressed)).with_body("not zlib");
    server.client().await.get(damaged).await;
    server.done("send Orders b --queue 1");
    server.done("send Orders other --queue 2");
    server.done("topic update Orders --queues 1 --force");
    let client = client_of(&server);
    let (member, mut told) = listening(client.push_consumer("g").subscribe("Orders", "*")).await;

    for sent in ["sent 2 missed messages", "sent 0 missed messages"] {
        let ran = server.exits("group missed g --redeliver --yes", 1, RESTORE);
        assert!(ran.says(sent), "{ran:?}");
        assert_eq!(server.rows("group missed g", ROW), "Orders broker-a/1 1..3 2 removedQueue");
    }
    assert_eq!(next_bodies(&mut told, 2).await, ["a", "other"]);
    assert_eq!(server.json("topic show %RETRY%g")["messages"], 2);

    member.stop(Duration::ZERO).await.unwrap();
    server.done(RESTORE);
    assert_eq!(server.json("group missed g"), json!([]));
    server.until("group lag g --topic Orders", |ran| ran.says("total lag: 2"));
}

#[test]
fn the_hints_bring_removed_queues_back_at_each_broker_alone() {
    const AT_A: &str = "topic update Orders --read-queues 2 -b broker-a";
    const AT_B: &str = "topic update Orders --read-queues 4 -b broker-b";

    let server = Server::start();
    let _second = server.start_broker("b", &set_flags(&["brokerName=broker-b"]));
    server.until("cluster list", |ran| ran.out.contains("broker-b"));
    server.done("topic create Orders -q 2 -b broker-a");
    server.done("topic create Orders -q 4 -b broker-b");
    server.done("group create g");
    server.done("group reset g Orders --to begin --yes");
    server.done("send Orders a --queue broker-a/1");
    server.done("send Orders b --queue broker-b/3");
    server.done("topic update Orders --queues 1 --force -b broker-a");
    server.done("topic update Orders --queues 3 --force -b broker-b");

    for line in ["group missed g --redeliver --yes", "group explain g"] {
        let ran = server.run(line);
        assert!(ran.says(AT_A) && ran.says(AT_B), "{ran:?}");
        let ran = server.run(&format!("{line} -b broker-a"));
        assert!(ran.says("--read-queues 2 --broker broker-a") && !ran.says(" -b "), "{ran:?}");
    }
    server.done(AT_A);
    assert_eq!(server.rows("group missed g", ROW), "Orders broker-b/3 0..1 1 removedQueue");
    let shown = server.json("topic show Orders");
    assert_eq!([&shown["brokers"][0]["read"], &shown["brokers"][1]["read"]], [2, 3]);
}

#[tokio::test(flavor = "multi_thread")]
async fn copies_that_a_broker_refuses_stay_missed_and_the_same_line_finishes() {
    let server = Server::start();
    let large = "x".repeat(3000);
    server.done("topic create Orders -q 1");
    server.done(&format!("send Orders a {large} z"));
    seek(&server, &server.client().await, "g", 3).await;
    let client = client_of(&server);
    let (_member, mut told) = listening(client.push_consumer("g").subscribe("Orders", "*")).await;
    server.done("cluster config set broker-a maxMessageSize=2048");
    // The last two copies are in flight together.
    server.fails("group missed g --redeliver --yes", 1, &["stopped after 2 missed messages"]);
    assert_eq!(server.rows("group missed g", ROW), "Orders broker-a/0 1..2 1 seek");
    assert!(server.run("cluster health").says("group missed g --redeliver"));

    server.done("cluster config set broker-a maxMessageSize=1000000");
    assert_eq!(server.json("group missed g --redeliver --yes")["redelivered"], 1);
    assert_eq!(next_bodies(&mut told, 3).await, ["a", &large, "z"]);
    assert!(!server.run("cluster health").says("group missed"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_teams_user_needs_the_rights_of_a_reset_and_sends_nothing_without_them() {
    let admin = r#"initAuthenticationUser={"username":"admin","password":"secret"}"#;
    let secure = ["authenticationEnabled=true", "authorizationEnabled=true", "enablePropertyFilter=true", admin];
    let mut server = Server::with(&set_flags(&secure));
    let secret = put(server.directory(), "secret", "secret");
    let login = |user: &str| Vec::from(["--user", user, "--secret-file", &secret].map(String::from));
    server.tools.connection = login("admin");
    server.done(&format!("user create shop --new-secret-file {secret}"));
    server.done("acl grant shop Pub,Sub,Create Topic:Orders Group:g");
    server.done("topic create Orders -q 2");
    server.done("group create g");
    server.done("group reset g Orders --to begin --yes");
    server.done("send Orders a --queue 1 -p n=1");
    server.done("topic update Orders --queues 1 --force");
    let options = ClientOptions::new().credentials(Credentials::new("shop", "secret"));
    let client = Client::with_options(server.nameserver(), options).unwrap();
    let (_member, mut told) = listening(client.push_consumer("g").subscribe_sql("Orders", "n = 1")).await;

    let mut shop = Tools::new(server.nameserver());
    shop.connection = login("shop");
    shop.until("group missed g", |ran| ran.out.contains("removedQueue"));
    assert!(shop.exits("group missed g --redeliver --yes", 1, "lacks the right Update").says("nothing was sent"));
    shop.exits("group missed g --dismiss --yes", 1, "lacks the right Update");
    server.done("acl grant shop Update Group:g");
    assert_eq!(shop.json("group missed g --redeliver --yes")["redelivered"], 1);
    assert_eq!(next_bodies(&mut told, 1).await, ["a"]);
    assert_eq!(server.json("topic show %RETRY%g")["messages"], 1);
}

/// A NameServer with a master for each report, named `a`, `b` and so on. The key `ofTopic` has the report on one topic.
async fn cluster_reporting(reports: &[serde_json::Value]) -> Tools {
    let mut info = ClusterInfo::default();
    for (name, report) in ["a", "b"].into_iter().zip(reports) {
        let report = report.clone();
        let master = ScriptedServer::start(move |command| {
            Some(match command.code {
                own_request::GET_GROUP_REPORT => {
                    let report = if command.ext("topic").is_some() { &report["ofTopic"] } else { &report };
                    Response::success().with_body(report.to_string().into_bytes())
                }
                own_request::END_MISSES => Response::success(),
                code => Response::not_supported(code),
            })
        });
        let broker_addrs = [(0, master.await.address)].into();
        info.broker_addr_table
            .insert(name.into(), BrokerData { broker_name: name.into(), broker_addrs, ..Default::default() });
    }
    let nameserver = ScriptedServer::start(move |command| {
        Some(match command.code {
            request::GET_BROKER_CLUSTER_INFO => Response::success().with_body(to_vec(&info)),
            code => Response::not_supported(code),
        })
    });
    Tools::new(nameserver.await.address)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_master_without_a_record_never_reads_as_nothing_missed() {
    let tools =
        cluster_reporting(&[json!({ "knownTopics": ["T"], "missed": [] }), json!({ "knownTopics": ["T"] })]).await;
    for action in ["", "--redeliver --yes", "--dismiss --yes"] {
        tools.fails(format!("group missed g {action}").trim_end(), 1, &["no record of missed messages is kept at b"]);
    }
    let partial = tools.exits("group missed g --partial", 0, "warning: no record of missed messages is kept at b");
    assert!(partial.says("at the masters that were read"), "{partial:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_master_that_is_down_is_named() {
    let server = Server::start();
    let second = server.start_broker("b", &set_flags(&["brokerName=broker-b"]));
    server.until("cluster list", |ran| ran.out.contains("broker-b"));
    server.done("group create g");
    second.end(libc::SIGKILL);
    server.fails("group missed g", 3, &["broker-b"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_and_unlisted_messages_fail_the_command_that_cannot_take_them() {
    let miss = json!({ "from": 0, "to": 9, "count": 7, "cause": "retention", "time": 1 });
    let missed = json!([{ "topic": "T", "queue": 0, "misses": [miss] }]);
    let tools = cluster_reporting(&[json!({ "knownTopics": ["T"], "missed": missed, "missedUnlisted": 5 })]).await;
    tools.exits("group missed g", 0, "did not list 5 further missed messages");
    tools.fails("group missed g --cause seek", 1, &["did not list 5"]);
    tools.fails("group missed g --redeliver --yes", 1, &["retention has deleted 7 missed messages", "--dismiss"]);
    assert!(tools.exits("group missed g --dismiss --yes", 1, "did not list 5").says("dismissed 7 missed messages"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_topic_is_reached_although_the_ranges_of_others_fill_the_report() {
    let miss = json!({ "from": 0, "to": 5, "count": 5, "cause": "seek", "time": 1 });
    let missed = |topic| json!([{ "topic": topic, "queue": 0, "misses": [miss] }]);
    let of_topic = json!({ "missed": missed("U") });
    let report = json!({ "knownTopics": ["T", "U"], "missed": missed("T"), "missedUnlisted": 9, "ofTopic": of_topic });
    let tools = cluster_reporting(&[report]).await;
    assert_eq!(tools.rows("group missed g --topic U", ROW), "U a/0 0..5 5 seek");
    tools.exits("group missed g --topic U --dismiss --yes", 0, "dismissed 5 missed messages");
}

#[tokio::test(flavor = "multi_thread")]
async fn one_range_is_redelivered_or_dismissed_alone() {
    let server = Server::with_http(&[]);
    fill(&server);
    let client = server.client().await;
    seek(&server, &client, "g", 4).await;
    for end in [6, 8] {
        server.done("send Orders got");
        client.get(member("g", ConsumeType::ConsumeActively, MessageModel::Clustering, &["Orders"])).await;
        client.get(support::pull_command("g", "Orders", end - 2, Duration::ZERO)).await;
        client.get(commit_offset("g", end - 1)).await;
        server.done("send Orders jumped");
        jump(&client, "g", end).await;
    }
    let ranges = || server.rows("group missed g", "{from}..{to}");
    assert_eq!(ranges(), "0..4|5..6|7..8");
    assert_eq!(server.json("group missed g --topic Orders --queue 1"), json!([]));
    let second = r#"{"topic":"Orders","queue":"broker-a/0","offsets":"5..6"}"#;
    assert_eq!(server.http().data("POST", "/groups/g/missed/dismiss", second), json!({ "dismissed": 1 }));
    listen(&client, "g").await;
    let first = server.json("group missed g --topic Orders --queue 0 --offsets 0..4 --redeliver --yes");
    assert_eq!((&first["redelivered"], &*ranges()), (&json!(4), "7..8"));
}

#[tokio::test(flavor = "multi_thread")]
async fn no_dead_letter_is_redriven_to_members_that_read_no_retries() {
    let server = with_a_miss(Server::start()).await;
    server.done("send %DLQ%g failed --queue 0");
    server.exits("dlq redrive g --dry-run", 1, "are pull consumers");
    let client = server.client().await;
    for (consume_type, model, why) in [
        (ConsumeType::ConsumeActively, MessageModel::Clustering, "are pull consumers"),
        (ConsumeType::ConsumePassively, MessageModel::Broadcasting, "broadcast"),
    ] {
        client.get(member("g", consume_type, model, &["Orders"])).await;
        server.fails("dlq redrive g --yes", 1, &[why, "--to-own-topic"]);
        leave(&client, "g").await;
    }
    listen(&client, "g").await;
    assert_eq!(server.json("dlq redrive g --yes")["redriven"], 1);
}
