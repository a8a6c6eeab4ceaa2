//! A topic's views say where its messages are that no queue shows.

use metaq::client::{Client, LocalTransaction, Message};
use serde_json::{Value, json};

use crate::support::Server;

#[test]
fn delayed_messages_are_counted_until_they_are_due_or_gone() {
    let server = Server::with_http(&[]);
    for topic in ["Timeouts", "Other", "Empty"] {
        server.done(&["topic", "create", topic]);
    }
    server.done("send Timeouts a b --delay 2h");
    server.done("send Other a --delay 3h");
    assert_eq!(server.rows("topic list", "{topic}:{waiting}"), "Empty:0|Other:1|Timeouts:2");
    server.done("send Timeouts c --delay 16");

    let first_due = server.json("message waiting Timeouts")[0]["due"].as_i64().unwrap();
    let http = server.http();
    let views = [&server.json("topic show Timeouts"), &http.data("GET", "/topics/Timeouts", "")];
    for view in views.into_iter().chain([&http.data("GET", "/topics", "")[2]]) {
        assert_eq!([&view["waiting"], &view["nextDue"]], [3, first_due / 1000 * 1000], "{view}");
    }
    let note = "delayed and not due yet: 3 messages; the next is due in 29m";
    let tail = server.exits("tail Timeouts --from begin", 0, note);
    assert!(tail.says("metaq message waiting Timeouts") && !tail.says("a first message"), "{tail:?}");
    for route in ["messages", "search?contains=a"] {
        assert!(http.get(&format!("/api/v1/topics/Timeouts/{route}")).body.contains(note), "{route}");
    }
    server.exits("tail Empty", 0, "a first message");

    server.done("topic delete Timeouts --yes");
    server.done("topic create Timeouts");
    server.done("send Empty soon --delay 1");
    server.until("topic list --format {waiting}", |ran| ran.out == "0\n1\n0\n");
    assert_eq!(server.json("topic show Timeouts")["nextDue"], Value::Null);
}

#[tokio::test(flavor = "multi_thread")]
async fn half_messages_are_counted_while_their_transaction_is_open() {
    let server = Server::start();
    let client = Client::new(server.nameserver()).unwrap();
    let producer = client.producer("shop").transactional(|_| async { LocalTransaction::Unknown }).unwrap();
    let mut ids = Vec::new();
    for topic in ["Orders", "Orders", "Refunds"] {
        let sent = producer.send(Message::new(topic, "a"), |_| async { LocalTransaction::Unknown });
        ids.push(sent.await.unwrap().half.message_id);
    }
    server.until("topic list --format {halfMessages}", |ran| ran.out == "2\n1\n");
    server.exits("tail Orders", 0, "in open transactions: 2 messages");

    server.done(&["txn", "rollback", &ids[0], "--yes"]);
    server.done(&["txn", "commit", &ids[2], "--yes"]);
    server.until("topic list --format {halfMessages}", |ran| ran.out == "1\n0\n");
    assert_eq!(server.json("topic show Orders")["halfMessages"], json!(1));
    client.close().await;
}
