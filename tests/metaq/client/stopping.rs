//! A consumer that stops commits what it has consumed, or says what it could not commit.

use std::collections::BTreeMap;
use std::future::ready;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use futures::future::{BoxFuture, join};
use metaq::client::{
    Client, ClientOptions, CommitError, ConsumeFrom, Error, MessageQueue, NextPull, OrderlyAction, PullConsumerBuilder,
    Received,
};
use metaq::env::{Clock, Env, Millis, real};
use metaq::proto::body::{LockBatchRequestBody, LockBatchResponseBody, from_slice, to_vec};
use metaq::proto::remoting::{Response, request, response};

use super::scripted::{broker, found};
use super::support::{Seen, pull, push};
use crate::store::support::failing_world;
use crate::support::{LIMIT, ScriptedServer, eventually, stored_record};

/// A client of a broker with one message, which refuses its first `refusals` commits with `code`.
async fn refusing_commits(refusals: usize, code: i32) -> (Client, ScriptedServer) {
    refusing_commits_in(&real::env(), refusals, code).await
}

/// The same for a client in another world.
async fn refusing_commits_in(env: &Env, refusals: usize, code: i32) -> (Client, ScriptedServer) {
    let commits = AtomicUsize::new(0);
    let (nameserver, broker) = broker(move |command| match command.code {
        request::QUERY_CONSUMER_OFFSET => Some(Response::success().with("offset", "0")),
        request::PULL_MESSAGE if command.ext("queueOffset") == Some("0") => Some(found(1, stored_record(b"m0", ""))),
        request::UPDATE_CONSUMER_OFFSET if commits.fetch_add(1, Ordering::SeqCst) < refusals => {
            Some(Response::error(code, "no"))
        }
        request::LOCK_BATCH_MQ => {
            let lock_ok_mq_set = from_slice::<LockBatchRequestBody>(&command.body).unwrap().mq_set;
            Some(Response::success().with_body(to_vec(&LockBatchResponseBody { lock_ok_mq_set })))
        }
        _ => None,
    })
    .await;
    (Client::with_options(&nameserver.address, ClientOptions::new().env(env)).unwrap(), broker)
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

#[tokio::test]
async fn a_stop_returns_the_local_offsets_that_it_could_not_save() {
    let (env, faults) = failing_world();
    let (client, _broker) = refusing_commits_in(&env, 0, response::SUCCESS).await;
    let directory = tempfile::tempdir().unwrap();
    let seen = Seen::default();
    let builder = push(&client).broadcasting().local_offsets(directory.path());
    let consumer = builder.concurrently(seen.listener()).await.unwrap();
    faults.writes_fail.store(true, Ordering::Relaxed);
    let queue = (*seen.wait(1).await[0].queue).clone();
    let error = consumer.stop(LIMIT).await.unwrap_err();
    assert_eq!(error.offsets, BTreeMap::from([(queue, 1)]));
    assert!(matches!(error.cause, Error::File(_)), "{error}");
}

/// The clock of a process, and the seconds for which that process was frozen.
struct Frozen(Arc<dyn Clock>, Arc<AtomicU64>);

impl Clock for Frozen {
    fn now(&self) -> Millis {
        self.0.now()
    }

    fn monotonic(&self) -> Duration {
        self.0.monotonic() + Duration::from_secs(self.1.load(Ordering::Relaxed))
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        self.0.sleep(duration)
    }
}

/// The commit would take the queue's next owner back.
#[tokio::test]
async fn a_stop_does_not_commit_a_queue_whose_lock_has_expired() {
    let mut env = real::env();
    let frozen_s = Arc::<AtomicU64>::default();
    env.clock = Arc::new(Frozen(env.clock, Arc::clone(&frozen_s)));
    let (client, _broker) = refusing_commits_in(&env, usize::MAX, response::NO_PERMISSION).await;
    let seen = Seen::default();
    let consumer = push(&client).orderly(seen.deciding(|_| OrderlyAction::Done)).await.unwrap();
    let queue = (*seen.wait(1).await[0].queue).clone();
    frozen_s.store(60, Ordering::Relaxed);
    let error = consumer.stop(Duration::ZERO).await.unwrap_err();
    assert_eq!(error.offsets, BTreeMap::from([(queue, 1)]));
    assert!(matches!(error.cause, Error::Invalid(_)), "the broker was asked: {error}");
}

/// Consumes up to the end of the queue, and stops while the call for the empty pull there blocks its thread.
async fn stop_while_blocked(builder: PullConsumerBuilder) -> Result<(), CommitError> {
    let (blocker, _unblocks_when_dropped) = std::sync::mpsc::sync_channel::<()>(0);
    let is_blocked = Arc::<AtomicBool>::default();
    let blocks = Arc::clone(&is_blocked);
    let task = move |_: MessageQueue, messages: Vec<Arc<Received>>| {
        if messages.is_empty() {
            blocks.store(true, Ordering::SeqCst);
            let _ = tokio::task::block_in_place(|| blocker.send(()));
        }
        ready(NextPull::After(Duration::ZERO))
    };
    let consumer = builder.scheduled(task).await.unwrap();
    eventually(async || is_blocked.load(Ordering::SeqCst)).await;
    consumer.stop(Duration::ZERO).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stop_returns_the_offset_of_a_queue_whose_call_blocks_unless_the_consumer_commits_nothing() {
    let (nameserver, _broker) = broker(|command| match (command.code, command.ext("queueOffset")) {
        (request::QUERY_CONSUMER_OFFSET, _) => Some(Response::success().with("offset", "0")),
        (request::PULL_MESSAGE, Some("0")) => Some(found(1, stored_record(b"m0", ""))),
        (request::PULL_MESSAGE, _) => Some(Response { code: response::PULL_NOT_FOUND, ..found(1, Vec::new()) }),
        // On a slow machine, a periodic commit comes first.
        (request::UPDATE_CONSUMER_OFFSET, _) => Some(Response::error(response::SYSTEM_BUSY, "no")),
        _ => None,
    })
    .await;
    let client = Client::new(&nameserver.address).unwrap();
    let queues = client.admin().queues("Orders").await.unwrap();
    let reader = client.reader().assign(queues.clone()).consume_from(ConsumeFrom::First);
    let (of_member, of_reader) = join(stop_while_blocked(pull(&client)), stop_while_blocked(reader)).await;
    assert_eq!(of_member.unwrap_err().offsets, BTreeMap::from([(queues[0].clone(), 1)]));
    assert_eq!(of_reader, Ok(()));
}
