//! `metaq txn`.

use metaq::client::{Client, LocalTransaction, Message};

use crate::cluster::transactions::{ROLLBACK, end, send_half};
use crate::support::Server;

#[tokio::test(flavor = "multi_thread")]
async fn transactions_are_listed_shown_and_decided() {
    let server = Server::start();
    assert_eq!(server.json(&["txn", "list"]), serde_json::json!([]));
    let client = Client::new(server.nameserver()).unwrap();
    let producer = client.producer("order-service").transactional(|_| async { LocalTransaction::Unknown }).unwrap();
    let mut ids = Vec::new();
    for body in ["a", "b", "c"] {
        let sent = producer.send(Message::new("Orders", body), |_| async { LocalTransaction::Unknown });
        ids.push(sent.await.unwrap().half.message_id);
    }
    producer.send(Message::new("Orders", "d"), |_| async { LocalTransaction::Rollback }).await.unwrap();
    let listed = server.json(&["txn", "list"]);
    let listed: Vec<_> = listed.as_array().unwrap().iter().map(|row| (&row["id"], &row["state"])).collect();
    assert_eq!(listed.len(), 3);
    assert!(ids.iter().zip(&listed).all(|(id, row)| row.0 == id && row.1 == "open"), "{listed:?}");
    assert_eq!(server.json(&["txn", "list", "-g", "other"]), serde_json::json!([]));
    assert_eq!(server.json(&["txn", "show", &ids[1]])["body"], "b");
    server.fails(&["txn", "commit", &ids[0]], 2, &["this would commit the transaction"]);
    server.done(&["txn", "commit", &ids[0], "--yes"]);
    server.done(&["txn", "rollback", &ids[1], "--yes"]);
    server.fails(&["txn", "rollback", &ids[0], "--yes"], 1, &["is open or given up", "metaq txn list"]);
    assert_eq!(server.json(&["txn", "list"])[0]["id"], ids[2]);
    server.until(&["tail", "Orders", "--format", "{body}"], |ran| ran.out == "a\n");
    client.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_that_was_given_up_can_still_be_committed() {
    let server = Server::with(&["--set", "transactionCheckInterval=100"]);
    server.done("cluster config set all transactionCheckMax=0 transactionTimeOut=0");
    let client = Client::new(server.nameserver()).unwrap();
    let producer = client.producer("order-service").transactional(|_| async { LocalTransaction::Unknown }).unwrap();
    let sent = producer.send(Message::new("Orders", "a"), |_| async { LocalTransaction::Unknown }).await.unwrap();
    let id = sent.half.message_id;
    server.until(&["txn", "list"], |ran| ran.out.contains("given up"));
    // Otherwise it is given up again within 100 ms, which on a busy machine is before the decision comes.
    server.done("cluster config set all transactionCheckMax=1000000");
    server.done(&["txn", "commit", &id, "--yes"]);
    server.until(&["tail", "Orders", "--format", "{body}"], |ran| ran.out == "a\n");
    client.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_half_message_of_a_deleted_topic_stays_out_of_a_new_one() {
    let server = Server::with(&["--set", "transactionCheckInterval=100"]);
    server.done("cluster config set all transactionTimeOut=600000");
    server.done("topic create Orders");
    let client = Client::new(server.nameserver()).unwrap();
    let producer = client.producer("order-service").transactional(|_| async { LocalTransaction::Commit }).unwrap();
    let sent = producer.send(Message::new("Orders", "old"), |_| async { LocalTransaction::Unknown }).await.unwrap();
    server.done("topic delete Orders --yes");
    server.done("topic create Orders");
    server.fails(&["txn", "commit", &sent.half.message_id, "--yes"], 1, &["TOPIC_NOT_EXIST"]);

    server.done("cluster config set all transactionTimeOut=0");
    server.until("txn list", |ran| ran.out.contains("given up"));
    producer.send(Message::new("Orders", "new"), |_| async { LocalTransaction::Commit }).await.unwrap();
    server.until("tail Orders --format {body}", |ran| ran.out == "new\n");
    client.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_send_that_a_rollback_has_left_open_is_listed() {
    let server = Server::start();
    server.done("topic create Orders -q 1");
    let client = server.client().await;
    let first = send_half(&client, "a", "K1").await;
    send_half(&client, "a", "K1").await;
    assert_eq!(end(&client, &first, ROLLBACK).await.0, 0);
    assert_eq!(server.json("txn list")[0]["id"], "K1");
    server.done("txn rollback K1 --yes");
    assert_eq!(server.json("txn list"), serde_json::json!([]));
}
