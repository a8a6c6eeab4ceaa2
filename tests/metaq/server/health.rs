//! `cluster health`, printed figures, escaping of clients' text, and the cost of many groups and members.

mod differences;
mod escaping;
mod figures;
mod groups;
mod states;
mod unanswered;

use metaq::env::Env;
use serde_json::Value;

use crate::store::support::failing_world;
use crate::support::{Broker, Server, Tools, eventually};

/// A broker in this process, on a disk that is half full.
async fn start_broker(nameserver: &Server, settings: &str) -> Broker {
    start_broker_in(&failing_world().0, nameserver, settings).await
}

async fn start_broker_in(env: &Env, nameserver: &Server, settings: &str) -> Broker {
    let broker = Broker::start_in(env.clone(), &format!("namesrvAddr={}\n{settings}", nameserver.nameserver())).await;
    broker.handle().registered().await;
    broker
}

/// What a command prints with `--json`, whatever its exit code.
async fn json_of(tools: &Tools, line: &str) -> Value {
    let ran = tools.run_async(&format!("{line} --json")).await;
    serde_json::from_str(&ran.out).unwrap_or_else(|error| panic!("{error}: {ran:?}"))
}

/// Waits until `cluster health` has a row for `address` that says this. Returns the row's state and the exit code.
async fn health_says(tools: &Tools, address: &str, what: &str) -> (String, Option<i32>) {
    eventually(async || {
        let ran = tools.run_async(&["cluster", "health", "--format", "{state} {address} {what}"]).await;
        let row = ran.out.lines().find(|row| row.split(' ').nth(1) == Some(address) && row.contains(what));
        row.map(|row| (row.split(' ').next().unwrap().to_owned(), ran.code)).ok_or(ran)
    })
    .await
}
