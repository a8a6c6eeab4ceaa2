//! The requests behind `metaq tier`, which cost less than its processes.

use metaq::proto::remoting::{Command, own_request};
use serde_json::{Value, json};

use crate::support::{Client, eventually};

pub async fn status(client: &Client) -> Value {
    serde_json::from_slice(&client.get(Command::request(own_request::GET_TIER_STATUS)).await.body).unwrap()
}

/// Returns the status right after the order.
pub async fn order(client: &Client, order: Value) -> Value {
    let answer = client.get(Command::request(own_request::ORDER_TIER).with_body(order.to_string())).await;
    serde_json::from_slice(&answer.body).unwrap()
}

/// Waits for a status that is `so`, and returns it.
pub async fn wait_status(client: &Client, so: impl Fn(&Value) -> bool) -> Value {
    eventually(async || {
        let status = status(client).await;
        if so(&status) { Ok(status) } else { Err(status) }
    })
    .await
}

pub async fn wait_replaced(client: &Client, is_replaced: bool) {
    wait_status(client, |status| status["isReplaced"] == is_replaced).await;
}

pub async fn wait_error(client: &Client, says: &str) {
    wait_status(client, |status| status["errors"].to_string().contains(says)).await;
}

/// Waits for a new backup, and returns the status that shows it.
pub async fn flush(client: &Client) -> Value {
    let asked = order(client, json!({ "order": "flush" })).await;
    wait_status(client, |status| status["flushesDone"] == asked["flushesAsked"]).await
}

/// Returns the check's report.
pub async fn check_deleting_orphans(client: &Client) -> Value {
    order(client, json!({ "order": "check", "isDeep": false, "deletesOrphans": true })).await;
    wait_status(client, |status| status["check"]["isDone"] == true).await["check"].take()
}
