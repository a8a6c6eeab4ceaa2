//! Messages that another group has failed: retries that a listener sends on, and dead letters that a group watches.

use super::*;
use crate::support::{Server, eventually, send_command};

fn pop_from(topic: &str, invisible_ms: u64, poll_ms: u64) -> Command {
    let mut command = pop(1, invisible_ms, poll_ms);
    command.ext.set("topic", topic);
    command
}

/// Lets the topic's one message become a dead letter of the group, redrives it, and returns what the group then gets.
async fn fail_and_redrive(server: &Server, client: &Client, topic: &str) -> Message {
    set_retries(client, 0).await;
    assert_eq!(receive(client, pop_from(topic, 1, 5_000)).await.len(), 1);
    eventually(async || {
        receive(client, pop_from(topic, 1, 20)).await;
        server.run("dlq show cg").out.contains("bad")
    })
    .await;
    assert_eq!(server.json("dlq show cg")[0]["topic"], topic);
    server.done("dlq redrive cg --yes");
    receive(client, pop_from(topic, 60_000, 5_000)).await.remove(0).message
}

#[tokio::test(flavor = "multi_thread")]
async fn a_retry_that_is_sent_on_belongs_to_its_new_topic() {
    let server = Server::start();
    server.done("topic create Orders -q 1");
    let client = Client::connect(server.broker()).await;
    let of_retry = [("RETRY_TOPIC", "Earlier"), ("ORIGIN_MESSAGE_ID", "1"), ("RECONSUME_TIME", "3")];
    client.send(TOPIC, "bad", &of_retry).await;
    let stored = client.wait_messages("puller", TOPIC, 0).await.remove(0);
    assert_eq!(of_retry.map(|(name, _)| stored.property(name)), [None; 3]);
    let again = fail_and_redrive(&server, &client, TOPIC).await;
    assert_eq!((&*again.body, again.property("RETRY_TOPIC")), ("bad", Some(TOPIC)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_watchers_retry_and_redrive_name_the_watched_dead_letters() {
    const WATCHED: &str = "%DLQ%other";
    let server = Server::start();
    server.done("topic create Orders -q 1");
    server.done("topic create %DLQ%other -q 1");
    let client = Client::connect(server.broker()).await;
    client.send(WATCHED, "bad", &[("RETRY_TOPIC", TOPIC)]).await;
    let letter = client.wait_messages("puller", WATCHED, 0).await.remove(0);
    assert_eq!(letter.property("RETRY_TOPIC"), Some(TOPIC));

    client.send_back("puller", &letter, 1, 1).await;
    let retry = client.wait_messages("puller", "%RETRY%puller", 0).await.remove(0);
    client.send_back("puller", &retry, 1, 1).await;
    let dead = client.wait_messages("puller", "%DLQ%puller", 0).await.remove(0);
    assert_eq!([&retry, &dead].map(|copy| copy.property("RETRY_TOPIC")), [Some(WATCHED); 2]);

    let again = fail_and_redrive(&server, &client, WATCHED).await;
    assert_eq!((&*again.body, again.property("RETRY_TOPIC")), ("bad", Some(WATCHED)));

    // A retry from the time when the group pulled follows it too.
    let mut pulled_retry = send_command("%RETRY%cg", "earlier", &[("RETRY_TOPIC", WATCHED)]);
    pulled_retry.ext.set("j", "1");
    set_retries(&client, 5).await;
    client.get(pulled_retry).await;
    assert_eq!(receive(&client, pop_from(WATCHED, 60_000, 5_000)).await[0].message.body, "earlier");
}
