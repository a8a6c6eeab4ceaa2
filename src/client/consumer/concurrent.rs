//! Concurrent consumption: listener calls run in parallel, in no particular order.
//!
//! Batches of all queues wait in one pending queue, served by up to `concurrency` worker tasks. A worker that takes a
//! batch starts another worker if more are waiting. So a listener that blocks its thread does not stall other threads,
//! and a fast listener does not cost a task per message.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use futures::future::join_all;
use parking_lot::Mutex;

use super::core::{Core, Handler};
use super::hand_back;
use super::listener::Verdict;
use super::listener_calls::Running;
use super::owned::OwnedQueue;
use crate::client::message::Received;
use crate::client::trace::ConsumeCode;
use crate::env::{Canary, spawn};

/// The pause before a local retry of a message whose listener call and send-back both failed.
const TRY_AGAIN_AFTER: Duration = Duration::from_secs(5);
/// The default limit of a listener call.
const CONSUME_TIMEOUT: Duration = Duration::from_secs(15 * 60);
/// The delay level of a message whose listener took too long: 10 s.
const LEVEL_AFTER_TIMEOUT: i32 = 3;
/// A worker yields to other tasks after this many calls, or after a call longer than [`LONG_CALL`].
const CALLS_IN_A_ROW: usize = 32;
const LONG_CALL: Duration = Duration::from_millis(1);

/// The pending queue of batches for a concurrent listener, and the count of its workers.
#[derive(Default)]
pub(super) struct PendingBatches(Mutex<State>);

#[derive(Default)]
struct State {
    waiting: VecDeque<Batch>,
    /// The number of workers that take batches or call the listener.
    workers: usize,
    /// Whether a worker was spawned and has not run yet.
    is_worker_starting: bool,
}

/// The messages of one listener call, and their queue.
struct Batch {
    owned: Arc<OwnedQueue>,
    messages: Vec<Arc<Received>>,
}

/// Splits pulled messages into batches, and queues them for the workers.
pub(super) fn dispatch(core: &Arc<Core>, owned: &Arc<OwnedQueue>, messages: Vec<Arc<Received>>) {
    let batches = messages.chunks(core.settings.consume_batch.max(1));
    let batches = batches.map(|messages| Batch { owned: Arc::clone(owned), messages: messages.to_vec() });
    change(core, |pending| pending.waiting.extend(batches));
}

/// Applies `change` to the pending queue, then spawns a worker if batches wait and the concurrency allows it.
fn change<T>(core: &Arc<Core>, change: impl FnOnce(&mut State) -> T) -> T {
    let mut pending = core.pending_batches.0.lock();
    let changed = change(&mut pending);
    let workers_max =
        if core.client.env.canary(Canary::ClientCallsOneByOne) { 1 } else { core.settings.concurrency.max(1) };
    if !pending.is_worker_starting && !pending.waiting.is_empty() && pending.workers < workers_max {
        pending.is_worker_starting = true;
        pending.workers += 1;
        drop(pending);
        spawn(work(Arc::clone(core)));
    }
    changed
}

/// A worker: consumes batches until none is pending or one fails.
async fn work(core: Arc<Core>) {
    change(&core, |pending| pending.is_worker_starting = false);
    let mut calls = 0;
    while let Some(Batch { owned, mut messages }) = next(&core) {
        if owned.is_dropped() || core.is_stopping() {
            continue;
        }
        let mut packed =
            if messages.iter().any(|message| message.is_deferred()) { messages.clone() } else { Vec::new() };
        let room = core.listener_calls.unpacked.unpack(&mut messages).await;
        if messages.len() < packed.len() {
            let rest = Batch { owned: Arc::clone(&owned), messages: packed.split_off(messages.len()) };
            change(&core, |pending| pending.waiting.push_front(rest));
        }
        let Some(Called { verdict, took, running }) = call(&core, &owned, &messages).await else { continue };
        if verdict != Verdict::Done {
            // A send-back can take long, so let another worker replace this one.
            change(&core, |pending| pending.workers -= 1);
            // Messages stay compressed while they wait for a local retry.
            let mut again = if packed.is_empty() { messages.clone() } else { packed };
            let failed = settle(&core, &owned, messages, verdict).await;
            again.retain(|message| failed.contains(&message.offset));
            drop((running, room));
            return try_again(&core, &owned, again).await;
        }
        if let Some(recorder) = core.recorder() {
            // Record the messages before their offsets can be committed.
            recorder.consumed(&core.group, &messages);
        }
        owned.done(messages.iter().map(|message| message.offset));
        calls += 1;
        if calls % CALLS_IN_A_ROW == 0 || took > LONG_CALL {
            drop((running, messages, room));
            yield_to_other_tasks().await;
        }
    }
}

/// Takes the next batch. If there is none, the calling worker is no longer counted, and must end.
fn next(core: &Arc<Core>) -> Option<Batch> {
    change(core, |pending| {
        let batch = pending.waiting.pop_front();
        pending.workers -= usize::from(batch.is_none());
        batch
    })
}

/// Lets tasks that are ready run.
async fn yield_to_other_tasks() {
    let mut again = false;
    poll_fn(|cx| {
        if std::mem::replace(&mut again, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

/// The result of a listener call. A shutdown waits for the call until `running` is dropped.
struct Called<'a> {
    verdict: Verdict,
    took: Duration,
    running: Running<'a>,
}

/// Calls the listener. Returns `None` if the queue was revoked, or a shutdown prevented or cancelled the call.
async fn call<'a>(core: &'a Core, owned: &OwnedQueue, batch: &[Arc<Received>]) -> Option<Called<'a>> {
    let Handler::Concurrent(listener) = &core.handler else { return None };
    let running = core.listener_calls.begin();
    if owned.is_dropped() || core.is_stopping() {
        return None;
    }
    let clock = &*core.client.env.clock;
    let began = core.now();
    let traced = core.client.trace_consuming(&core.group, batch);
    // A call that times out is cancelled at its next await, so it cannot overlap with its retry. The timeout excludes
    // the time in the pending queue.
    let call = clock.timeout(core.settings.consume_timeout.unwrap_or(CONSUME_TIMEOUT), listener(batch.to_vec()));
    let verdict = core.listener_calls.unless_ended(call).await?;
    let took = core.now().saturating_sub(began);
    if let Some(traced) = traced {
        core.client.trace_consumed(traced, ConsumeCode::of(verdict), took);
    }
    let verdict = verdict.unwrap_or(Verdict::Retry(LEVEL_AFTER_TIMEOUT));
    core.counters.consumed(&batch[0].topic, verdict == Verdict::Done, batch.len(), took);
    // Ignore the result if the queue was revoked: its new owner consumes these messages again.
    (!owned.is_dropped()).then_some(Called { verdict, took, running })
}

/// Queues messages whose send-back failed for the listener again, after [`TRY_AGAIN_AFTER`].
async fn try_again(core: &Arc<Core>, owned: &Arc<OwnedQueue>, mut failed: Vec<Arc<Received>>) {
    if failed.is_empty() {
        return;
    }
    core.sleep(TRY_AGAIN_AFTER).await;
    for message in &mut failed {
        Arc::make_mut(message).reconsume_times += 1;
    }
    let batch = Batch { owned: Arc::clone(owned), messages: failed };
    change(core, |pending| pending.waiting.push_back(batch));
}

/// Sends a failed batch back to the broker, for a retry or as dead letters; a broadcasting consumer drops it. Returns
/// the offsets of the messages whose send-back failed.
async fn settle(core: &Core, owned: &OwnedQueue, batch: Vec<Arc<Received>>, verdict: Verdict) -> Vec<i64> {
    let level = match verdict {
        Verdict::Retry(level) => level,
        Verdict::Done | Verdict::Suspend(_) => 0,
        Verdict::DeadLetter => hand_back::TO_DEAD_LETTERS,
    };
    if core.broadcasting {
        for message in batch {
            crate::sometimes!("a broadcasting member dropped a failed message");
            tracing::warn!(message = message.message_id(), "a listener failed; broadcasting groups do not retry");
            owned.done([message.offset]);
        }
        return Vec::new();
    }
    let mut failed = Vec::new();
    for round in batch.chunks(hand_back::IN_FLIGHT) {
        let send_backs = Vec::from_iter(round.iter().map(|message| settle_one(core, owned, message, level)));
        failed.extend(join_all(send_backs).await.into_iter().flatten());
    }
    failed
}

/// Sends one message back. Returns its offset if that has failed.
async fn settle_one(core: &Core, owned: &OwnedQueue, message: &Received, level: i32) -> Option<i64> {
    match hand_back::hand_back(core, message, level).await {
        Ok(()) => {}
        Err(_) if core.client.env.canary(Canary::ClientForgetsFailures) => {}
        Err(error) => {
            crate::sometimes!("a message could not be handed back");
            tracing::warn!(message = message.message_id(), %error, "cannot send a message back for retry");
            return Some(message.offset);
        }
    }
    owned.done([message.offset]);
    None
}
