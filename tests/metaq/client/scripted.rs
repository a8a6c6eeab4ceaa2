//! Consumers of a broker that says what a test wants.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use metaq::client::{Action, Client};
use metaq::proto::body::{HeartbeatData, from_slice};
use metaq::proto::remoting::{Command, Response, request, response};
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::polling::poll;
use super::support::{Seen, push};
use crate::support::{LIMIT, ScriptedServer, eventually, stored_record};

/// A group's broker with one queue; its only member is whoever sends heartbeats. `script` answers first.
pub async fn broker(
    script: impl Fn(&Command) -> Option<Response> + Send + Sync + 'static,
) -> (ScriptedServer, ScriptedServer) {
    let member = Arc::new(Mutex::new(String::new()));
    let broker = ScriptedServer::start(move |command| {
        if let Some(answer) = script(command) {
            return Some(answer);
        }
        match command.code {
            request::HEART_BEAT => {
                *member.lock() = from_slice::<HeartbeatData>(&command.body).unwrap().client_id;
                Some(Response::success())
            }
            request::GET_CONSUMER_LIST_BY_GROUP => {
                let body = format!("{{\"consumerIdList\":[\"{}\"]}}", member.lock());
                Some(Response::success().with_body(body))
            }
            // Held until something comes, which is never.
            request::PULL_MESSAGE => None,
            _ => Some(Response::success()),
        }
    })
    .await;
    let nameserver = ScriptedServer::nameserver("Orders", &[("a", &broker.address)]).await;
    (nameserver, broker)
}

pub fn found(next: i64, record: Vec<u8>) -> Response {
    let fields = [("suggestWhichBrokerId", 0), ("nextBeginOffset", next), ("minOffset", 0), ("maxOffset", next)];
    fields
        .iter()
        .fold(Response::success(), |answer, (name, value)| answer.with(name, value.to_string()))
        .with_body(record)
}

/// Without an answer to where the group is, the client took the beginning.
#[tokio::test]
async fn nothing_begins_before_its_start_is_known() {
    let asked = Arc::new(AtomicUsize::new(0));
    let (nameserver, broker) = broker(move |command| {
        let answers = command.code == request::QUERY_CONSUMER_OFFSET;
        answers.then(|| match asked.fetch_add(1, Ordering::SeqCst) {
            0 => Response::error(response::SYSTEM_ERROR, "starting"),
            1 => Response::error(response::SYSTEM_BUSY, "busy"),
            _ => Response::success().with("offset", "5000"),
        })
    })
    .await;
    let client = Client::new(&nameserver.address).unwrap();
    let _consumer = push(&client).concurrently(|_| async { Action::Done }).await.unwrap();
    let pull = eventually(async || broker.asked(request::PULL_MESSAGE).pop()).await;
    assert_eq!(pull.ext("queueOffset"), Some("5000"));
    assert_eq!(broker.asked(request::QUERY_CONSUMER_OFFSET).len(), 3);
    assert_eq!(broker.asked(request::PULL_MESSAGE).len(), 1);
}

/// Otherwise a restart before the first periodic commit would skip the messages that have arrived meanwhile.
#[tokio::test]
async fn a_start_at_the_end_is_committed_before_the_first_pull() {
    let (nameserver, broker) = broker(|command| match command.code {
        request::QUERY_CONSUMER_OFFSET => Some(Response::error(response::QUERY_NOT_FOUND, "no offset")),
        request::GET_MAX_OFFSET => Some(Response::success().with("offset", "7")),
        _ => None,
    })
    .await;
    let client = Client::new(&nameserver.address).unwrap();
    let _consumer = client.pull_consumer("cg").subscribe("Orders", "*").start().await.unwrap();
    eventually(async || broker.asked(request::PULL_MESSAGE).pop()).await;
    let commits = broker.asked(request::UPDATE_CONSUMER_OFFSET);
    assert_eq!(commits.first().and_then(|commit| commit.ext("commitOffset")), Some("7"));
}

#[tokio::test]
async fn a_reader_that_commits_nothing_goes_on_where_the_broker_has_moved_it() {
    let (nameserver, _broker) = broker(|command| match (command.code, command.ext("queueOffset")) {
        (request::GET_MAX_OFFSET, _) => Some(Response::success().with("offset", "7")),
        (request::PULL_MESSAGE, Some("7")) => {
            Some(Response { code: response::PULL_OFFSET_MOVED, ..found(0, Vec::new()) })
        }
        (request::PULL_MESSAGE, Some("0")) => Some(found(1, stored_record(b"m0", ""))),
        _ => None,
    })
    .await;
    let client = Client::new(&nameserver.address).unwrap();
    let queues = client.admin().queues("Orders").await.unwrap();
    let mut reader = client.reader().assign(queues).start().await.unwrap();
    assert_eq!(poll(&mut reader, 1).await, ["m0"]);
}

/// Another member may have had the queue in between, and what it has consumed must not come again.
#[tokio::test]
async fn a_member_with_auto_commit_commits_a_moved_offset_and_goes_on_at_its_groups_offset() {
    let is_committed = AtomicBool::new(false);
    let (nameserver, broker) = broker(move |command| match (command.code, command.ext("queueOffset")) {
        (request::QUERY_CONSUMER_OFFSET, _) => {
            Some(Response::success().with("offset", if is_committed.load(Ordering::SeqCst) { "4" } else { "7" }))
        }
        (request::PULL_MESSAGE, Some("7")) => {
            Some(Response { code: response::PULL_OFFSET_MOVED, ..found(2, Vec::new()) })
        }
        (request::UPDATE_CONSUMER_OFFSET, _) => {
            is_committed.store(true, Ordering::SeqCst);
            None
        }
        _ => None,
    })
    .await;
    let client = Client::new(&nameserver.address).unwrap();
    let _consumer = client.pull_consumer("cg").subscribe("Orders", "*").start().await.unwrap();
    let is_moved = |pull: &Command| pull.ext("queueOffset") != Some("7");
    let pull = eventually(async || broker.asked(request::PULL_MESSAGE).into_iter().find(is_moved)).await;
    assert_eq!(broker.asked(request::UPDATE_CONSUMER_OFFSET)[0].ext("commitOffset"), Some("2"));
    assert_eq!(pull.ext("queueOffset"), Some("4"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_queue_stays_paused_when_the_broker_moves_its_offset() {
    let pulled = Arc::new(Notify::new());
    let is_paused = Arc::new(OnceLock::new());
    let (pull, pause) = (Arc::clone(&pulled), Arc::clone(&is_paused));
    let (nameserver, _broker) = broker(move |command| match (command.code, command.ext("queueOffset")) {
        (request::QUERY_CONSUMER_OFFSET, _) => {
            Some(Response::success().with("offset", if pause.get().is_some() { "0" } else { "7" }))
        }
        (request::PULL_MESSAGE, Some("7")) => {
            pull.notify_one();
            tokio::task::block_in_place(|| pause.wait());
            Some(Response { code: response::PULL_OFFSET_MOVED, ..found(0, Vec::new()) })
        }
        (request::PULL_MESSAGE, Some("0")) => Some(found(1, stored_record(b"m0", ""))),
        _ => None,
    })
    .await;
    let client = Client::new(&nameserver.address).unwrap();
    let queues = client.admin().queues("Orders").await.unwrap();
    let mut consumer = client.pull_consumer("cg").subscribe("Orders", "*").start().await.unwrap();
    pulled.notified().await;
    consumer.pause(&queues);
    is_paused.set(()).unwrap();
    eventually(async || (consumer.positions() == [(queues[0].clone(), 0)]).then_some(())).await;
    assert!(consumer.poll(Duration::from_millis(200)).await.unwrap().is_empty());
    consumer.resume(&queues);
    assert_eq!(poll(&mut consumer, 1).await, ["m0"]);
}

/// Regression test: the broker refused the hand-back, and the message was lost.
#[tokio::test]
async fn a_message_that_nobody_takes_back_is_tried_again_here() {
    let (nameserver, broker) = broker(|command| match command.code {
        request::QUERY_CONSUMER_OFFSET => Some(Response::success().with("offset", "0")),
        request::PULL_MESSAGE if command.ext("queueOffset") == Some("0") => Some(found(1, stored_record(b"m0", ""))),
        request::CONSUMER_SEND_MSG_BACK | request::SEND_MESSAGE_V2 => {
            Some(Response::error(response::SYSTEM_ERROR, "the disk is on fire"))
        }
        _ => None,
    })
    .await;
    let client = Client::new(&nameserver.address).unwrap();
    let seen = Seen::default();
    let heard = seen.clone();
    let server = broker.clone();
    let consumer = client.push_consumer("cg").subscribe("Orders", "*");
    let consumer = consumer
        .concurrently(move |message| {
            // Here and not afterwards: the periodic commit falls due together with the second try.
            assert_eq!(server.asked(request::UPDATE_CONSUMER_OFFSET).len(), 0, "while it fails nothing is committed");
            heard.add(&message);
            async move { if message.reconsume_times == 0 { Action::Retry } else { Action::Done } }
        })
        .await
        .unwrap();
    eventually(async || seen.all().len() == 2).await;
    assert_eq!(seen.all()[1].reconsume_times, 1);
    assert_eq!(broker.asked(request::CONSUMER_SEND_MSG_BACK).len(), 1);
    assert_eq!(broker.asked(request::SEND_MESSAGE_V2)[0].ext("b"), Some("%RETRY%cg"), "then as a message of its own");
    let commits = || broker.asked(request::UPDATE_CONSUMER_OFFSET);
    consumer.stop(LIMIT).await.unwrap();
    assert_eq!(commits()[0].ext("commitOffset"), Some("1"));
    let goodbye = broker.asked(request::UNREGISTER_CLIENT);
    assert_eq!(goodbye[0].ext("consumerGroup"), Some("cg"));
}
