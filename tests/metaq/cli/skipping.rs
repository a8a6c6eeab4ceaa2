//! `metaq group skip`, with each kind of consumer that can be stuck at a message.

use std::future::{pending, ready};
use std::time::Duration;

use metaq::client::{Action, Client, ClientOptions, Credentials, OrderlyAction, PushConsumerBuilder};
use metaq::env::real;
use metaq::proto::body::{ConsumerData, MessageModel};
use metaq::proto::remoting::{own_request, request, response, Command};
use tokio::sync::mpsc::{unbounded_channel, UnboundedReceiver};
use tokio::time::timeout;

use crate::support::{
    commit_offset, encoded, heartbeat, heartbeat_of, pull_command, put, set_flags, Peer, Question, Server, Tools, LIMIT,
};

const POISON: &[u8] = b"poison";

/// The group `g` stands at the start of the new topic `Orders`.
fn prepare(server: &Server, queues: u32) {
    server.done(&format!("topic create Orders -q {queues}"));
    server.done("group create g");
    server.done("group reset g Orders --to begin --yes");
}

fn member(server: &Server, tags: &str) -> (Client, PushConsumerBuilder) {
    let client = Client::new(&real::env(), server.nameserver()).unwrap();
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
        let is_done = message.body != POISON && tell.send(message.body.clone()).is_ok();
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
    let client = Client::with_options(&real::env(), server.nameserver(), options).unwrap();
    let (tell, mut told) = unbounded_channel();
    let listener = client.push_consumer("shop-g").subscribe("shop-orders", "*").concurrently(move |message| {
        let is_redriven = message.queue.topic != "shop-orders" && tell.send(message.body.clone()).is_ok();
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
    let skip = |group: &str, offset: i64, position: i64| {
        let command = Command::request(own_request::SKIP_MESSAGE).with("group", group).with("topic", "Orders");
        command.with("queueId", "0").with("offset", &offset.to_string()).with("position", &position.to_string())
    };
    for (command, says) in [
        (skip("g", 0, second), "another message has that offset"),
        (skip("g", 1, second), "not the oldest"),
        (skip("g", 3, second), "deleted or corrupt"),
        (skip("g", -1, first), "not the oldest"),
        (skip("all", 0, first), "broadcasts"),
        (skip("web", 0, first), "lite group"),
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
