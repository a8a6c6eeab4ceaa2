//! A consumer that stops commits what it has consumed, or says what it could not commit.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use metaq::client::Client;
use metaq::proto::remoting::{Response, request, response};

use super::scripted::{broker, found};
use super::support::{Seen, pull, push};
use crate::support::{LIMIT, ScriptedServer, stored_record};

/// A client of a broker with one message, which refuses its first `refusals` commits with `code`.
async fn refusing_commits(refusals: usize, code: i32) -> (Client, ScriptedServer) {
    let commits = AtomicUsize::new(0);
    let (nameserver, broker) = broker(move |command| match command.code {
        request::QUERY_CONSUMER_OFFSET => Some(Response::success().with("offset", "0")),
        request::PULL_MESSAGE if command.ext("queueOffset") == Some("0") => Some(found(1, stored_record(b"m0", ""))),
        request::UPDATE_CONSUMER_OFFSET if commits.fetch_add(1, Ordering::SeqCst) < refusals => {
            Some(Response::error(code, "no"))
        }
        _ => None,
    })
    .await;
    (Client::new(&nameserver.address).unwrap(), broker)
}

#[tokio::test]
async fn a_stop_repeats_a_failed_commit() {
    let (client, broker) = refusing_commits(2, response::SYSTEM_BUSY).await;
    let seen = Seen::default();
    let consumer = push(&client).concurrently(seen.listener()).await.unwrap();
    seen.wait(1).await;
    assert_eq!(consumer.stop(LIMIT).await, Ok(()));
    let commits = broker.asked(request::UPDATE_CONSUMER_OFFSET);
    assert_eq!(Vec::from_iter(commits.iter().map(|commit| commit.ext("commitOffset"))), [Some("1"); 3]);
}

#[tokio::test]
async fn a_stop_returns_what_it_could_not_commit_within_its_grace() {
    let (client, _broker) = refusing_commits(usize::MAX, response::SYSTEM_BUSY).await;
    let seen = Seen::default();
    let consumer = push(&client).concurrently(seen.listener()).await.unwrap();
    let queue = (*seen.wait(1).await[0].queue).clone();
    let error = consumer.stop(Duration::from_millis(100)).await.unwrap_err();
    assert_eq!(error.offsets, BTreeMap::from([(queue, 1)]));
    assert_eq!(error.cause.code(), Some(response::SYSTEM_BUSY));
}

#[tokio::test]
async fn a_close_returns_a_refused_commit_at_once() {
    let (client, broker) = refusing_commits(usize::MAX, response::NO_PERMISSION).await;
    let mut consumer = pull(&client).start().await.unwrap();
    let queue = (*consumer.poll(LIMIT).await.unwrap()[0].queue).clone();
    assert_eq!(consumer.close().await.unwrap_err().offsets, BTreeMap::from([(queue, 1)]));
    assert_eq!(broker.asked(request::UPDATE_CONSUMER_OFFSET).len(), 1);
}

#[tokio::test]
async fn a_close_with_nothing_new_to_commit_needs_no_broker() {
    let (client, _broker) = refusing_commits(usize::MAX, response::SYSTEM_BUSY).await;
    let consumer = pull(&client).start().await.unwrap();
    client.close().await;
    assert_eq!(consumer.close().await, Ok(()));
}
