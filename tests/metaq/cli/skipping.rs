//! `metaq group skip`, with each kind of consumer that can be stuck at a message.

use std::future::{pending, ready};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::join;
use metaq::client::{Action, Client, ClientOptions, Credentials, OrderlyAction, PushConsumerBuilder};
use metaq::proto::body::{ConsumerData, MessageModel};
use metaq::proto::filter::{ExpressionType, SubscriptionData};
use metaq::proto::remoting::{Command, own_request, request, response};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::Mutex;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::time::timeout;

use crate::store::support::failing_world;
use crate::support::{
    self, Broker, LIMIT, Peer, Question, Server, Tools, commit_offset, create_group, encoded, eventually, free_port,
    heartbeat, heartbeat_of, pull_command, put, set_flags, update_settings,
};

const POISON: &[u8] = b"poison";

/// The group `g` stands at the start of the new topic `Orders`.
fn prepare(server: &Server, queues: u32) {
    server.done(&format!("topic create Orders -q {queues}"));
    server.done("group create g");
    server.done("group reset g Orders --to begin --yes");
}

fn member(server: &Server, tags: &str) -> (Client, PushConsumerBuilder) {
    let client = Client::new(server.nameserver()).unwrap();
    let builder = client.push_consumer("g").subscribe("Orders", tags);
    (client, builder)
}

async fn next_body(told: &mut UnboundedReceiver<Vec<u8>>) -> String {
    String::from_utf8(timeout(LIMIT, told.recv()).await.unwrap().unwrap()).unwrap()
}

/// Passes over other frames, such as the broker's notices of a change of members.
fn next_with_code(peer: &mut Peer, code: i32) -> Command {
    std::iter::repeat_with(|| peer.read().unwrap()).find(|frame| frame.code == code).unwrap()
}

/// The request to skip a message in queue 0 of `Orders`.
fn skip(group: &str, offset: i64, position: i64) -> Command {
    let command = Command::request(own_request::SKIP_MESSAGE).with("group", group).with("topic", "Orders");
    command.with("queueId", "0").with("offset", &offset.to_string()).with("position", &position.to_string())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_orderly_consumer_goes_on_behind_a_skipped_message_and_a_repeat_skips_no_other() {
    let server = Server::with_http(&[]);
    prepare(&server, 1);
    // The group's offset stays below a message that its filter leaves out. The dead letter needs no retry queue.
    server.done("group update g --retry-queues 0");
    server.done("send Orders unwanted -t other");
    server.done("send Orders poison next last -t mine -k one --ordered");
    let (tell, mut told) = unbounded_channel();
    let (_client, builder) = member(&server, "mine");
    let listener = builder.orderly(move |message| {
        let is_done = message.body != POISON && tell.send(message.body.to_vec()).is_ok();
        ready(if is_done { OrderlyAction::Done } else { OrderlyAction::Suspend })
    });
    let _consumer = listener.await.unwrap();

    let line = "group skip g --topic Orders --queue broker-a/0 --offset 1";
    server.until("group explain g --patience 1s", |ran| ran.out.contains(&format!("`metaq {line}")));
    server.exits("group skip g --patience 1s", 2, "this would make a dead letter of the message at offset 1");
    let http = server.http();
    assert_eq!(http.data("POST", "/groups/g/skip?dryRun&patience=1s", "")[0]["body"], "poison");
    assert_eq!(server.json("dlq list").as_array().unwrap().len(), 0);

    let question = Question::of(server.command("group skip g --patience 1s"), "BODY");
    assert_eq!(http.data("POST", "/groups/g/skip?patience=1s", "")[0]["offset"], 1);
    assert!(question.confirm().says("is already past offset 1"));
    server.exits("group skip g --yes", 0, "is not stuck");
    server.exits(&format!("{line} --yes"), 0, "is already past offset 1");
    assert_eq!([next_body(&mut told).await, next_body(&mut told).await], ["next", "last"]);

    server.until("dlq show g --format {topic}:{body}", |ran| ran.out == "Orders:poison\n");
    assert_eq!(server.json("group missed g").as_array().unwrap().len(), 0);
    assert!(server.done("cluster changes g").contains("skipped offset 1 of Orders, queue 0"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_teams_user_chooses_among_hanging_messages_and_redrives_the_skipped_one() {
    let admin = r#"initAuthenticationUser={"username":"admin","password":"secret"}"#;
    let mut server = Server::with(&set_flags(&["authenticationEnabled=true", "authorizationEnabled=true", admin]));
    let secret = put(server.directory(), "secret", "secret");
    let tools_of = |user: &str| Tools {
        connection: Vec::from(["--user", user, "--secret-file", &secret].map(String::from)),
        ..Tools::new(server.nameserver())
    };
    let [admin, shop, watcher] = ["admin", "shop", "watcher"].map(tools_of);
    server.tools.connection = admin.connection;
    for user in ["shop", "watcher"] {
        server.done(&format!("user create {user} --new-secret-file {secret}"));
    }
    server.done("acl grant shop Pub,Sub,Create Topic:shop-* Group:shop-*");
    server.done("acl grant shop Pub,Sub Topic:%DLQ%shop-*");
    server.done("acl grant watcher Sub Topic:shop-*");
    server.done("acl grant watcher Get Group:shop-*");
    shop.done("topic create shop-orders -q 2");
    shop.done("group create shop-g --start begin");
    for queue in 0..2 {
        shop.done(&format!("send shop-orders poison --queue {queue}"));
    }
    let options = ClientOptions::new().credentials(Credentials::new("shop", "secret"));
    let client = Client::with_options(server.nameserver(), options).unwrap();
    let (tell, mut told) = unbounded_channel();
    let listener = client.push_consumer("shop-g").subscribe("shop-orders", "*").concurrently(move |message| {
        let is_redriven = message.queue.topic != "shop-orders" && tell.send(message.body.to_vec()).is_ok();
        async move {
            if !is_redriven {
                pending::<()>().await;
            }
            Action::Done
        }
    });
    let _consumer = listener.await.unwrap();

    let several = shop.until("group skip shop-g --patience 1s --dry-run", |ran| ran.says("in 2 queues; choose one"));
    assert!(
        several.code == Some(1) && several.says("--topic shop-orders --queue broker-a/1 --offset 0"),
        "{several:?}"
    );
    watcher.exits("group skip shop-g --queue 1 --patience 1s --yes", 1, "lacks the right");
    shop.exits("group skip shop-g --queue 1 --patience 1s --yes", 0, "has skipped offset 0 of shop-orders broker-a/1");
    let lags = shop.rows("group lag shop-g --topic shop-orders", "{queue}:{lag}");
    assert_eq!(lags, "0:1|1:0");

    shop.until("dlq show shop-g --format {body}", |ran| ran.out == "poison\n");
    shop.done("dlq redrive shop-g --yes");
    assert_eq!(next_body(&mut told).await, "poison");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_has_stopped_pulling_is_told_of_the_skip() {
    let server = Server::start();
    prepare(&server, 1);
    server.done("send Orders poison next -k one --ordered");
    let mut peer = Peer::connect(server.broker());
    peer.write(&encoded(&heartbeat("full", "g", "Orders", ("*", 1))));
    next_with_code(&mut peer, response::SUCCESS);
    for (from, code) in [(0, response::SUCCESS), (2, response::PULL_NOT_FOUND)] {
        peer.write(&encoded(&pull_command("g", "Orders", from, Duration::ZERO)));
        next_with_code(&mut peer, code);
    }
    server.until("group skip g --patience 1s --dry-run", |ran| ran.out.contains("poison"));
    server.exits("group skip g --patience 1s --yes", 0, "the group gets 1 message after it again");

    let reset = next_with_code(&mut peer, request::RESET_CONSUMER_CLIENT_OFFSET);
    assert!(String::from_utf8_lossy(&reset.body).ends_with(":1}}"), "{reset:?}");
    // Nobody has tried the next message, however long it has waited.
    server.exits("group skip g --patience 1s --yes", 0, "is not stuck");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_oldest_unfinished_message_of_a_group_that_shares_its_offsets_is_skipped() {
    let server = Server::start();
    prepare(&server, 1);
    server.done("send Orders a b c -k one --ordered");
    server.done("topic create Chat --type lite");
    server.done("group create web --lite Chat");
    server.done("group create all");
    let client = server.client().await;
    let broadcasting =
        ConsumerData { group_name: "all".into(), message_model: MessageModel::Broadcasting, ..Default::default() };
    client.get(heartbeat_of("raw", broadcasting)).await;
    for (line, code, says) in [
        ("g", 0, "group g is not stuck at a message"),
        ("g --queue 0 --offset 1", 1, "waits at offset 0 of Orders broker-a/0, not at 1"),
        ("g --queue 7", 1, "consumes no such queue"),
        ("g --offset 0", 2, "--queue"),
        ("nobody", 1, "nobody"),
        ("web", 1, "is a lite group"),
        ("all", 1, "group all broadcasts"),
    ] {
        server.exits(&format!("group skip {line} --yes"), code, says);
    }

    let messages = server.json("group skip g --queue 0 --offset 0 --dry-run");
    let first = i64::from_str_radix(&messages[0]["offsetId"].as_str().unwrap()[16..], 16).unwrap();
    let second = first + messages[0]["size"].as_i64().unwrap();
    let mut internal = skip("g", 0, first);
    internal.ext.set("topic", "SCHEDULE_TOPIC_XXXX");
    for (command, says) in [
        (skip("g", 0, second), "another message has that offset"),
        (skip("g", 1, second), "not the oldest"),
        (skip("g", 3, second), "deleted or corrupt"),
        (skip("g", -1, first), "not the oldest"),
        (skip("all", 0, first), "broadcasts"),
        (skip("web", 0, first), "lite group"),
        (internal, "does not exist"),
    ] {
        let refusal = client.ask(command).await;
        assert!(refusal.code != response::SUCCESS && refusal.remark.as_ref().unwrap().contains(says), "{refusal:?}");
    }

    client.pull("g", "Orders", 0, Duration::ZERO).await;
    client.get(commit_offset("g", 2)).await;
    assert_eq!(client.get(skip("g", 0, first)).await.ext("skipped"), Some("false"));
    assert_eq!(server.rows("group lag g", "{committed}"), "2");
    assert_eq!(server.json("dlq list").as_array().unwrap().len(), 0);
}

#[tokio::test]
async fn a_master_that_has_only_begun_to_watch_a_group_does_not_call_it_unstuck() {
    let server = Server::start();
    prepare(&server, 1);
    server.done("send Orders poison");
    server.until("group lag g --json", |ran| {
        serde_json::from_str::<serde_json::Value>(&ran.out).unwrap()[0]["behindMs"].as_i64() > Some(3_000)
    });
    let client = server.client().await;
    client.join("member", "g", "Orders", metaq::proto::remoting::Language::Java).await;
    client.wait_messages("g", "Orders", 0).await;
    let ran = server.run("group skip g --patience 3s");
    assert!(ran.says("has not watched it for long enough") || ran.says("this would make a dead letter"), "{ran:?}");
}

/// The group `g` stands at the first of three messages.
async fn with_three_messages(broker: &Broker) -> support::Client {
    let client = broker.client().await;
    client.get(create_group(r#"{"groupName":"g"}"#)).await;
    for body in ["a", "b", "c"] {
        client.send("Orders", body, &[]).await;
    }
    client.get(commit_offset("g", 0)).await;
    client
}

/// The request by which `g` skips the stored message at `offset`.
async fn skip_at(client: &support::Client, offset: i64) -> Command {
    skip("g", offset, client.wait_messages("TOOLS_CONSUMER", "Orders", offset).await[0].position)
}

/// The number of dead letters of `g`, including unconfirmed ones.
fn dead_letters(broker: &Broker) -> i64 {
    broker.backend().log.store.stored_end("%DLQ%g", 0)
}

/// Plays a slave of Apache's protocol, which acknowledges nothing while `hold` is locked.
async fn play_slave(mut master: TcpStream, hold: Arc<Mutex<()>>) -> std::io::Result<()> {
    let mut end = 0;
    loop {
        drop(hold.lock().await);
        master.write_u64(end).await?;
        let position = master.read_u64().await?;
        let mut records = vec![0; master.read_u32().await? as usize];
        master.read_exact(&mut records).await?;
        end = position + records.len() as u64;
    }
}

#[tokio::test]
async fn a_group_stays_at_a_message_whose_dead_letter_no_slave_has_acknowledged() {
    let broker = Broker::start("").await;
    let client = with_three_messages(&broker).await;
    let first = skip_at(&client, 0).await;
    client.get(update_settings("brokerRole=SYNC_MASTER")).await;

    let refusal = client.ask(first).await;
    assert!(refusal.remark.as_ref().is_some_and(|remark| remark.contains("too few slaves")), "{refusal:?}");
    assert_eq!(client.committed("g").await, 0);
}

#[tokio::test]
async fn a_skip_and_its_repeat_fail_until_the_dead_letter_topic_and_the_offset_are_saved() {
    let (env, faults) = failing_world();
    let broker = Broker::start_in(env, "").await;
    let client = with_three_messages(&broker).await;

    // The first skip creates the dead-letter topic. The second has only the offset to save.
    for (offset, stored_meanwhile) in [(0, 0), (1, 2)] {
        let request = skip_at(&client, offset).await;
        faults.quota_used_up.store(true, Ordering::Relaxed);
        for _ in 0..2 {
            assert_ne!(client.ask(request.clone()).await.code, response::SUCCESS, "offset {offset}");
            assert_eq!(dead_letters(&broker), stored_meanwhile, "offset {offset}");
        }

        faults.quota_used_up.store(false, Ordering::Relaxed);
        client.get(request).await;
        assert_eq!([client.committed("g").await, dead_letters(&broker)], [offset + 1; 2]);
    }
}

#[tokio::test]
async fn a_skip_leaves_a_group_alone_that_has_moved_while_the_dead_letter_was_stored() {
    for (moved_to, skipped) in [(0, None), (3, Some("false"))] {
        let broker = Broker::start(&format!("haListenPort={}\nslaveTimeout=600000\n", free_port())).await;
        let client = with_three_messages(&broker).await;
        client.get(commit_offset("g", 1)).await;
        let request = skip_at(&client, 1).await;

        let hold = Arc::new(Mutex::new(()));
        let stream = TcpStream::connect(broker.handle().ha_address().unwrap()).await.unwrap();
        tokio::spawn(play_slave(stream, Arc::clone(&hold)));
        broker.wait_in_sync(2).await;
        client.get(update_settings("brokerRole=SYNC_MASTER")).await;

        let held = hold.lock().await;
        let move_group = async {
            eventually(async || dead_letters(&broker) == 1).await;
            broker.client().await.get(commit_offset("g", moved_to)).await;
            drop(held);
        };
        let (answer, ()) = join(client.ask(request), move_group).await;
        assert_eq!((answer.ext("skipped"), client.committed("g").await), (skipped, moved_to), "{answer:?}");
    }
}

#[tokio::test]
async fn a_skip_passes_over_no_message_that_the_groups_filter_matches() {
    // A broker tests fewer messages than these against an SQL92 filter.
    const UNWANTED: i64 = 200;
    let broker = Broker::start("enablePropertyFilter=true\n").await;
    let tool = broker.client().await;
    tool.get(create_group(r#"{"groupName":"g"}"#)).await;
    for offset in 0..UNWANTED + 2 {
        tool.send("Orders", "x", &[("n", if offset < UNWANTED { "0" } else { "1" })]).await;
    }
    tool.get(commit_offset("g", 0)).await;
    let subscription_data_set = vec![SubscriptionData::new("Orders", ExpressionType::Sql92, "n = 1", 1).unwrap()];
    let filtering = ConsumerData { group_name: "g".into(), subscription_data_set, ..Default::default() };
    let consumer = broker.client().await;
    consumer.get(heartbeat_of("raw", filtering)).await;

    for committed in [0, UNWANTED - 1] {
        tool.get(commit_offset("g", committed)).await;
        let refusal = tool.ask(skip_at(&tool, UNWANTED + 1).await).await;
        assert!(refusal.remark.as_ref().is_some_and(|remark| remark.contains("not the oldest")), "{refusal:?}");
        assert_eq!(tool.committed("g").await, committed);
    }
    tool.get(skip_at(&tool, UNWANTED).await).await;
    assert_eq!([tool.committed("g").await, dead_letters(&broker)], [UNWANTED + 1, 1]);
}
