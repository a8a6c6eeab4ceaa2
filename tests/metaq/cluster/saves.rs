//! Config files: saved before the answer, together where that is possible, and no reason to refuse what needs none.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use metaq::proto::remoting::response;

use crate::store::support::{Faults, failing_world};
use crate::support::{Broker, Client, bodies, create_topic, eventually, messages, send_command};

/// A broker on a disk that counts and refuses.
async fn start() -> (Arc<Faults>, Broker, Client) {
    let (env, faults) = failing_world();
    let broker = Broker::start_in(env, "").await;
    let client = broker.client().await;
    (faults, broker, client)
}

fn holds(directory: &Path, file: &str, name: &str) -> bool {
    std::fs::read_to_string(directory.join("config").join(file)).is_ok_and(|text| text.contains(name))
}

#[tokio::test]
async fn topics_made_at_once_share_a_save_and_each_is_saved_when_it_is_answered() {
    let (faults, broker, client) = start().await;
    let before = faults.topics_saved.load(Ordering::Relaxed);
    let made = (0..50).map(|n| {
        let client = &client;
        let directory = broker.directory();
        async move {
            let topic = format!("Topic{n:02}");
            client.get(create_topic(&topic, 4, "")).await;
            assert!(holds(directory, "topics.json", &topic), "{topic} was answered but not saved");
        }
    });
    futures::future::join_all(made).await;
    let saves = faults.topics_saved.load(Ordering::Relaxed) - before;
    assert!((1..=10).contains(&saves), "{saves} saves for 50 topics");
}

/// A full disk did not take the new group, and so its first pull got an error instead of messages.
#[tokio::test]
async fn a_new_group_pulls_although_it_cannot_be_saved() {
    let (faults, broker, client) = start().await;
    client.send("Orders", "a", &[]).await;
    faults.writes_fail.store(true, Ordering::Relaxed);
    let answer = client.pull("cg", "Orders", 0, Duration::ZERO).await;
    assert_eq!(answer.code, response::SUCCESS, "{:?}", answer.remark);
    assert_eq!(bodies(&messages(&answer.body)), ["a"]);
    assert!(!holds(broker.directory(), "subscriptionGroup.json", "\"cg\""));
    faults.writes_fail.store(false, Ordering::Relaxed);
    eventually(async || holds(broker.directory(), "subscriptionGroup.json", "\"cg\"")).await;
}

#[tokio::test]
async fn a_first_send_is_not_acknowledged_if_its_topic_cannot_be_saved() {
    let (faults, broker, client) = start().await;
    faults.quota_used_up.store(true, Ordering::Relaxed);
    assert_ne!(client.ask(send_command("Orders", "a", &[])).await.code, response::SUCCESS);
    faults.quota_used_up.store(false, Ordering::Relaxed);
    client.send("Orders", "b", &[]).await;
    assert!(holds(broker.directory(), "topics.json", "Orders"));
}

/// The next send finds the topic, and is acknowledged without a save.
#[tokio::test]
async fn a_topic_is_saved_though_the_send_that_made_it_is_refused() {
    let (_, broker, client) = start().await;
    assert_eq!(client.ask(send_command("Orders", "", &[])).await.code, response::MESSAGE_ILLEGAL);
    assert!(holds(broker.directory(), "topics.json", "Orders"));
}
