//! `metaq message` and `metaq dlq`.

use metaq::client::{Action, Client, ConsumeFrom};

use crate::support::{Ended, LIMIT, Server};

#[test]
fn messages_are_found_shown_and_sent_again() {
    let server = Server::start();
    let sent = server.json(&["send", "Orders", "a book", "-k", "order-1", "-t", "paid", "-p", "region=eu"]);
    let id = sent["id"].as_str().unwrap();
    let offset_id = sent["offsetId"].as_str().unwrap();
    server.until(&["message", "find", "Orders", "-k", "order-1"], |ran| ran.out.contains("a book"));
    let found = server.run(&["message", "find", "Orders", "-k", "order-1"]);
    assert!(
        found.err.contains(&format!("hint: see a message's details with `metaq message show {id} --topic Orders`")),
        "{found:?}"
    );
    assert_eq!(server.json(&["message", "find", "Orders", "-k", "order-1", "--from", "1h"])[0]["id"], id);
    server.fails(&["message", "find", "Orders", "-k", "none"], 1, &["no message with key `none`"]);
    for args in [["message", "show", offset_id].as_slice(), &["message", "show", id, "--topic", "Orders"]] {
        let shown = server.json(args);
        assert_eq!((&shown["body"], &shown["tag"]), (&"a book".into(), &"paid".into()), "{args:?}");
        let text = server.done(args);
        assert!(text.contains("region") && text.ends_with("\na book\n"), "{text}");
    }
    server.fails(&["message", "show", "nonsense"], 2, &["add `--topic TOPIC`"]);
    server.fails(&["message", "show", "nonsense", "--topic", "Orders"], 1, &["message `nonsense` not found"]);
    server.fails(&["message", "resend", offset_id], 2, &["send a copy of the message to topic Orders"]);
    let again = server.json(&["message", "resend", offset_id, "--yes"]);
    assert_ne!(again["id"], id);
    let shown = server.done(&["tail", "Orders", "--format", "{body} {key} {tag}"]);
    assert_eq!(shown, "a book order-1 paid\n".repeat(2));
    let nobody = ["message", "resend", offset_id, "--group", "TOOLS_CONSUMER", "--yes"];
    server.fails(&nobody, 1, &["group `TOOLS_CONSUMER` has no connected consumer"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn dead_letters_are_shown_and_consumed_again() {
    let server = Server::start();
    assert_eq!(server.json(&["dlq", "list"]), serde_json::json!([]));
    server.fails(&["dlq", "show", "billing"], 1, &["group `billing` has no dead letters", "metaq dlq list"]);
    for (body, tag) in [("bad 1", "a"), ("bad 2", "b"), ("bad 3", "a")] {
        server.done(&["send", "Orders", body, "-t", tag, "-k", "order-1"]);
    }
    let client = Client::new(server.nameserver()).unwrap();
    let start = async |action: Action| {
        let consumer = client.push_consumer("billing").subscribe("Orders", "*").consume_from(ConsumeFrom::First);
        let (heard, came) = tokio::sync::mpsc::unbounded_channel();
        let consumer = consumer.concurrently(move |message| {
            // Who does not want to know has dropped the other end.
            let _ = heard.send((message.topic.to_string(), String::from_utf8(message.body.to_vec()).unwrap()));
            async move { action }
        });
        (consumer.await.unwrap(), came)
    };
    let (gives_up, _) = start(Action::DeadLetter).await;
    let count = |ran: &Ended| ran.out.matches("bad ").count();
    server.until(&["dlq", "show", "billing"], |ran| count(ran) == 3);
    gives_up.stop(LIMIT).await.unwrap();
    assert_eq!(server.json(&["dlq", "list"])[0]["new"], 3);
    assert!(server.done(&["dlq", "show", "billing"]).starts_with("TOPIC   BROKER"));
    for (filter, found) in [
        (["--tag", "a"], 2),
        (["--contains", "bad 2"], 1),
        (["--key", "order-1"], 3),
        (["--topic", "Other"], 0),
        (["--from", "1h"], 3),
        (["--to", "1h"], 0),
    ] {
        let shown = server.json(&[&["dlq", "show", "billing"][..], &filter].concat());
        assert_eq!(shown.as_array().unwrap().len(), found, "{filter:?}");
    }
    server.exits("dlq redrive billing", 2, "error: this would send 3 dead letters to group billing");
    let dry = server.run(&["dlq", "redrive", "billing", "--dry-run"]);
    assert!(count(&dry) == 3 && dry.err.contains("nothing was changed"), "{dry:?}");

    let (consumes, mut came) = start(Action::Done).await;
    let one = server.json(&["dlq", "redrive", "billing", "--contains", "bad 2", "--yes"]);
    assert_eq!(one["redriven"], 1);
    assert_eq!(came.recv().await.unwrap(), ("Orders".to_owned(), "bad 2".to_owned()));
    assert_eq!(server.json(&["dlq", "redrive", "billing", "--yes"])["redriven"], 2);
    let mut all = Vec::new();
    for _ in 0..2 {
        all.push(came.recv().await.unwrap().1);
    }
    all.sort();
    assert_eq!(all, ["bad 1", "bad 3"]);
    consumes.stop(LIMIT).await.unwrap();
    assert_eq!(server.json(&["dlq", "list"])[0]["new"], 0);
    let rest = server.run(&["dlq", "redrive", "billing", "--yes"]);
    assert!(rest.err.contains("nothing to redrive") && rest.err.contains("--again"), "{rest:?}");
    assert_eq!(server.json(&["dlq", "redrive", "billing", "--again", "--to-topic", "Orders", "--yes"])["redriven"], 3);
    assert_eq!(server.json(&["topic", "show", "Orders"])["messages"], 6);
    client.close().await;
}

#[test]
fn a_redrive_makes_a_missing_retry_topic() {
    let server = Server::start();
    server.done("group create g");
    server.done("send %DLQ%g a b c d e f --queue 0");
    assert_eq!(server.json("dlq redrive g --yes")["redriven"], 6);
    server.until("tail %RETRY%g", |ran| ran.out.lines().count() == 6);
}

#[tokio::test(flavor = "multi_thread")]
async fn copies_go_to_the_queue_of_their_message_group_or_key() {
    let server = Server::start();
    let client = server.client().await;
    for (name, property) in [("grouped", "__SHARDINGKEY"), ("keyed", "KEYS")] {
        server.done(&format!("topic create {name} -q 8 --type fifo"));
        server.done(&format!("group create {name}"));
        for body in ["a", "b", "c"] {
            client.send(&format!("%DLQ%{name}"), body, &[(property, "order-1"), ("RETRY_TOPIC", name)]).await;
        }
        server.until(&format!("dlq show {name} --format {{body}}"), |ran| ran.out == "a\nb\nc\n");
        server.done(&format!("dlq redrive {name} --to-topic {name} --yes"));
        let first = server.rows(&format!("tail {name} --from begin --max 1"), "{offsetId}");
        server.done(&format!("message resend {first} --yes"));
        let copies = server.rows(&format!("tail {name} --from begin"), "{queue}{body}");
        let queue = match property {
            "KEYS" => server.json("send keyed x -k order-1 --ordered")["queue"].to_string(),
            // Where a gRPC send of this message group goes.
            _ => "3".to_owned(),
        };
        assert_eq!(copies, format!("{queue}a|{queue}b|{queue}c|{queue}a"));
    }
}

#[test]
fn a_redrive_takes_only_the_named_state_and_ends_the_finding() {
    let server = Server::start();
    server.done("group create g");
    server.done("send %DLQ%g a b c --queue 0");
    server.done("dlq redrive g --contains a --yes");
    assert!(server.done("group explain g").contains("include 2 messages that nobody has redriven"));
    assert_eq!(server.rows("dlq redrive g --state redriven --dry-run", "{body}"), "a");
    server.done("dlq discard g --contains b --yes");
    assert_eq!(server.json("dlq redrive g --state open --yes")["redriven"], 1);
    assert!(!server.done("group explain g").contains("dead letters"));
}

#[test]
fn with_a_broker_down_no_part_passes_for_all_letters_or_for_a_whole_pause() {
    let server = Server::with_http(&[]);
    let start = || {
        let broker = server.start_broker("b", &["--set", "brokerName=broker-b"]);
        server.until("cluster list", |ran| ran.out.contains("broker-b"));
        broker
    };
    let other = start();
    let http = server.http();
    for line in ["group create g", "user create shop", "topic create %DLQ%g -q 1", "send %DLQ%g a b"] {
        server.done(line);
    }
    assert_eq!(http.data("GET", "/dead-letters/g?complete", "").as_array().unwrap().len(), 2);
    other.end(libc::SIGKILL);
    server.until("group show g --json", |ran| ran.out.contains(r#""down":["broker-b"]"#));
    assert_eq!(http.get("/api/v1/dead-letters/g").status, 200);
    for request in ["GET /api/v1/dead-letters/g?complete", "PATCH /api/v1/users/shop?resetSecret"] {
        assert!(http.ask(request, &[], "").body.contains("broker-b is down, so the result would be incomplete"));
    }

    server.exits("group pause g", 3, "but not at broker-b");
    let _other = start();
    server.until("group show g --json", |ran| ran.out.contains(r#""notPausedAt":["broker-b"]"#));
    assert!(server.done("group explain g").contains("paused only in part"));
    server.done("group pause g");
    assert_eq!(server.json("group show g")["notPausedAt"].as_array().unwrap().len(), 0);
}

#[test]
fn a_name_that_clients_or_urls_cannot_use_is_refused() {
    let server = Server::start();
    server.done(&format!("group create {}", "g".repeat(120)));
    server.exits(&format!("group create {}", "g".repeat(121)), 2, "at most 120 characters");
    for name in [".", ".."] {
        server.exits(&format!("user create {name}"), 2, "cannot be named");
    }
}
