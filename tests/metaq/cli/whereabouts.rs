//! `metaq message explain`, `message waiting`, and waiting messages in `message find`.

use std::future::{pending, ready};

use metaq::client::{Action, Client, ConsumeFrom};
use metaq::proto::remoting::{Command, request};
use serde_json::Value;

use crate::support::{LIMIT, Server, send_command, set_flags};

fn explained(server: &Server, key: &str) -> Value {
    server.json(&format!("message explain T --key {key}"))[0].clone()
}

#[track_caller]
fn wait_state(server: &Server, key: &str, group: &str, state: &str) -> Value {
    let of_group = |out: &str| {
        let all = serde_json::from_str::<Value>(out).ok()?;
        all[0]["groups"].as_array()?.iter().find(|it| it["group"] == group && it["state"] == state).cloned()
    };
    of_group(&server.until(&format!("message explain T --key {key} --json"), |ran| of_group(&ran.out).is_some()).out)
        .unwrap()
}

#[test]
fn a_waiting_message_is_found_and_listed_with_the_rights_of_its_topic() {
    let admin = r#"initAuthenticationUser={"username":"admin","password":"secret"}"#;
    let mut server = Server::with(&set_flags(&[
        "authenticationEnabled=true",
        "authorizationEnabled=true",
        "recallMessageEnable=true",
        admin,
    ]));
    let secret = crate::support::put(server.directory(), "secret", "secret");
    let log_in = |server: &mut Server, user: &str| {
        server.tools.connection = ["--user", user, "--secret-file", &secret].map(String::from).into()
    };
    log_in(&mut server, "admin");
    for line in ["topic create T", "topic create Other", "group create hidden", "group reset hidden T --to begin --yes"]
    {
        server.done(line);
    }
    server.done(&format!("user create team --new-secret-file {secret}"));
    server.done("acl grant team Sub Topic:T");
    for line in
        ["T level -k level --delay 1h", "T timed -k timed --delay 50m", "Other x -k timed --delay 50m", "T now -k now"]
    {
        server.done(&format!("send {line}"));
    }
    let recalled = server.json("send T x -k recalled --delay 40m");
    server.done(&format!("message recall {}", recalled["recallHandle"].as_str().unwrap()));
    assert!(server.run("topic delete T --dry-run").says("with 1 message and 2 waiting messages"));

    log_in(&mut server, "team");
    assert_eq!(server.rows("message waiting T", "{keys}"), "timed|level");
    for key in ["level", "timed"] {
        assert_eq!(
            server.rows(&format!("message find T --key {key}"), "{topic} {state} {body}"),
            format!("T waiting {key}")
        );
        let message = explained(&server, key);
        assert!(
            message["state"] == "waiting"
                && message["due"].as_i64() > message["stored"].as_i64().map(|at| at + 2_900_000)
        );
        assert_eq!(server.json(&format!("message show {} --topic T", message["id"].as_str().unwrap()))["topic"], "T");
    }
    assert_eq!(server.rows("message waiting T --max 1", "{keys}"), "level");
    assert_eq!(explained(&server, "recalled")["state"], "recalled");
    let stored = explained(&server, "now");
    assert!(stored["state"] == "stored" && stored["groups"] == serde_json::json!([]), "{stored}");
    for id in [&stored["id"], &stored["offsetId"]] {
        assert_eq!(server.json(&format!("message explain T --id {}", id.as_str().unwrap()))[0], stored);
    }
    server.fails("message explain Other --key timed", 1, &["lacks the right"]);
    server.fails("message explain T --key none", 1, &["has no message with key"]);

    log_in(&mut server, "admin");
    server.done("topic delete T --yes");
    server.done("topic create T");
    assert_eq!(server.rows("message waiting T", "{keys}"), "");
    server.fails("message explain T --key now", 1, &["has no message with key"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_is_open_rolled_back_given_up_or_stored() {
    let server =
        Server::with(&set_flags(&["transactionCheckInterval=500", "transactionTimeOut=100", "transactionCheckMax=1"]));
    server.done("topic create T");
    let client = server.client().await;
    let half = |key, more: (&'static str, &'static str)| {
        send_command("T", "half", &[("KEYS", key), ("UNIQ_KEY", key), ("TRAN_MSG", "true"), ("PGROUP", "p"), more])
    };
    for key in ["open", "rolled", "committed"] {
        client.get(half(key, ("CHECK_IMMUNITY_TIME_IN_SECONDS", "600"))).await;
    }
    server.done("txn rollback rolled --yes");
    server.done("txn commit committed --yes");
    let states = ["open", "rolled", "committed"].map(|key| explained(&server, key)["state"].clone());
    assert_eq!(states, ["openTransaction", "rolledBack", "stored"]);
    client.produce_as("silent", "p").await;
    client.get(half("undecided", ("note", "-"))).await;
    server.until("message explain T --id undecided", |ran| ran.out.contains("was given up"));
    assert_eq!(client.ask(Command::request(70_044).with("topic", "T").with("after", "x")).await.code, 1);
    assert!(!client.asked(request::CHECK_TRANSACTION_STATE).is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn each_group_has_its_own_state_and_a_passed_offset_is_not_called_consumed() {
    let server = Server::start();
    server.done("topic create T -q 2");
    for group in ["absent", "done", "hanging", "picky", "failing", "hopeless", "popping"] {
        server.done(&format!("group create {group} --retries {}", if group == "hopeless" { 0 } else { 5 }));
        server.done(&format!("group reset {group} T --to begin --yes"));
    }
    server.done("send T body -k k -t red");
    let client = Client::new(server.nameserver()).unwrap();
    let member = |group, tags| client.push_consumer(group).subscribe("T", tags).consume_from(ConsumeFrom::First);
    let _members = [
        member("done", "*").concurrently(|_| ready(Action::Done)).await.unwrap(),
        member("hanging", "*").concurrently(|_| pending()).await.unwrap(),
        member("picky", "blue").concurrently(|_| ready(Action::Done)).await.unwrap(),
        member("failing", "*").concurrently(|_| ready(Action::RetryAtLevel(10))).await.unwrap(),
        member("hopeless", "*").concurrently(|_| ready(Action::DeadLetter)).await.unwrap(),
    ];
    let popping = client.simple_consumer("popping").subscribe("T", "*").start().await.unwrap();
    let held = popping.receive(LIMIT).await.unwrap();
    for (group, state) in [
        ("absent", "notReached"),
        ("picky", "filteredOut"),
        ("hopeless", "deadLetter"),
        ("popping", "inFlight"),
        ("done", "passed"),
    ] {
        wait_state(&server, "k", group, state);
    }
    assert_eq!(wait_state(&server, "k", "hanging", "inFlight")["client"], client.id());
    assert!(
        wait_state(&server, "k", "failing", "waitsForRetry")["what"].as_str().unwrap().contains("retry 1 is due in 5m")
    );
    popping.ack(&held[0]).await.unwrap();
    wait_state(&server, "k", "popping", "passed");
    assert!(!server.done("message explain T --key k").contains("consumed"));
}
