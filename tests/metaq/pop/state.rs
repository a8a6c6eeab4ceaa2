//! What else changes a group's ledgers: resets, deletions, pulls.

use super::*;
use crate::cluster::support::{until, Broker};

const HOUR: u64 = 3_600_000;

#[tokio::test]
async fn a_reset_ends_the_leases_and_stands_after_a_restart() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    send_many(&client, 4, &[]).await;
    let before = receive(&client, pop(4, HOUR, 0)).await;
    let reset = of_queue(request::INVOKE_BROKER_TO_RESET_OFFSET, 0).with("group", GROUP).with("offset", "2");
    client.get(reset.with("timestamp", "-1").with("isForce", "true")).await;
    let broker = broker.restarted().await;
    let client = broker.client().await;
    assert_eq!(offsets(&receive(&client, pop(4, HOUR, 0)).await), [2, 3]);
    ack(&client, &before[2]).await;
    assert_eq!(lag(&client).await, (2, 2));
}

#[tokio::test]
async fn a_topic_that_is_made_again_starts_anew() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    send_many(&client, 3, &[]).await;
    let before = receive(&client, pop(3, HOUR, 0)).await;
    client.get(of_queue(request::DELETE_TOPIC_IN_BROKER, 0)).await;
    send_many(&client, 2, &[]).await;
    assert_eq!(offsets(&receive(&client, pop(3, HOUR, 0)).await), [0, 1]);
    ack(&client, &before[0]).await;
    let broker = broker.restarted().await;
    assert_eq!(lag(&broker.client().await).await, (2, 2));
}

#[tokio::test]
async fn a_group_changes_between_pop_and_pull_without_a_gap() {
    let broker = Broker::start("").await;
    let client = broker.client().await;
    send_many(&client, 6, &[]).await;
    let batch = receive(&client, pop(4, HOUR, 0)).await;
    for at in [0, 1, 3] {
        ack(&client, &batch[at]).await;
    }
    until(&client.env, async || {
        pause(&client, 50).await;
        (field(&client.get(of_queue(request::QUERY_CONSUMER_OFFSET, 0)).await, "offset") == "2").then_some(())
    })
    .await;
    client.get(of_queue(request::UPDATE_CONSUMER_OFFSET, 0).with("commitOffset", "5")).await;
    let broker = broker.restarted().await;
    assert_eq!(offsets(&receive(&broker.client().await, pop(4, HOUR, 0)).await), [5]);
}
