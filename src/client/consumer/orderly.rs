//! Orderly consumption: each queue has one worker, which makes one listener call at a time under the broker's queue
//! lock.
//!
//! The broker keeps a lock for 60 s. The client relies on it for 30 s from when it sent the request. A call that
//! outlives this lease is cancelled at its next await and its result is ignored, because another member may own the
//! queue by then.

use std::future::{Future, poll_fn};
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use futures::future::join_all;

use super::core::{Core, Handler};
use super::hand_back::{IN_FLIGHT, send_to_retry};
use super::listener::Verdict;
use super::owned::OwnedQueue;
use super::rebalance::RebalanceMessage;
use crate::client::message::Received;
use crate::client::trace::ConsumeCode;
use crate::env::Canary;

/// The bounds of the pause before a failed batch is retried.
pub(super) const SUSPEND_MIN: Duration = Duration::from_millis(10);
pub(super) const SUSPEND_MAX: Duration = Duration::from_secs(30);

/// What the worker does after a batch.
enum NextStep {
    /// Continue with the next batch.
    Next,
    /// Suspend the queue for this long, then retry the batch.
    Pause(Duration),
    /// Report that the queue's lock is lost, and end.
    Lost,
    /// End, because the queue was revoked or the consumer is stopping.
    End,
}

/// The worker of one queue. It runs until the queue is revoked, its lock is lost or the consumer stops.
pub(super) async fn run(core: Arc<Core>, owned: Arc<OwnedQueue>) {
    loop {
        while !owned.is_dropped() && !owned.process().has_more() {
            owned.arrived.notified().await;
        }
        match consume_next_batch(&core, &owned).await {
            NextStep::Next => {}
            NextStep::Pause(pause) => {
                core.client.env.clock.timeout(pause, revoked(&owned)).await;
            }
            NextStep::Lost => return core.tell(RebalanceMessage::LockLost { owned }),
            NextStep::End => return,
        }
    }
}

async fn revoked(owned: &OwnedQueue) {
    while !owned.is_dropped() {
        owned.arrived.notified().await;
    }
}

/// Consumes the next batch.
async fn consume_next_batch(core: &Core, owned: &OwnedQueue) -> NextStep {
    let Handler::Orderly(listener) = &core.handler else { return NextStep::End };
    let Some(_permit) = core.listener_calls.acquire_permit().await else { return NextStep::End };
    let taken = owned.take_unpacked(core.settings.consume_batch.max(1), &core.listener_calls.unpacked);
    let Some((batch, _room)) = core.listener_calls.unless_ended(taken).await else { return NextStep::End };
    // A release of the queue waits for this mutex before it commits the final offset.
    let _busy = owned.busy.lock().await;
    let _running = core.listener_calls.begin();
    if owned.is_dropped() || core.is_stopping() {
        return NextStep::End;
    }
    let began = core.now();
    if core.needs_locks() && !owned.is_locked(began) {
        return NextStep::Lost;
    }
    let Some(first) = batch.first() else { return NextStep::Next };
    let traced = core.client.trace_consuming(&core.group, &batch);
    let call = within_timeout(core, listener(batch.clone()));
    let verdict = match while_locked(core, owned, core.listener_calls.unless_ended(call)).await {
        Some(Some(verdict)) => verdict,
        Some(None) => return NextStep::End,
        None => return NextStep::Lost,
    };
    let now = core.now();
    let took = now.saturating_sub(began);
    if let Some(traced) = traced {
        core.client.trace_consumed(traced, ConsumeCode::of(verdict), took);
    }
    let verdict = verdict.unwrap_or(Verdict::Suspend(None));
    core.counters.consumed(&first.topic, verdict == Verdict::Done, batch.len(), took);
    if core.needs_locks() && !owned.is_locked(now) {
        return NextStep::Lost;
    }
    settle(core, owned, &batch, verdict).await
}

/// Runs a listener call. Cancels it and returns `None` if it exceeds the consumer's `consume_timeout`.
async fn within_timeout(core: &Core, call: impl Future<Output = Verdict>) -> Option<Verdict> {
    match core.settings.consume_timeout {
        Some(limit) => core.client.env.clock.timeout(limit, call).await,
        None => Some(call.await),
    }
}

/// Runs `call`. Cancels it and returns `None` if the queue's lock expires first.
async fn while_locked<T>(core: &Core, owned: &OwnedQueue, call: impl Future<Output = T>) -> Option<T> {
    let needs_lock = core.needs_locks() && !core.client.env.canary(Canary::ClientOutlivesLock);
    let mut call = pin!(call);
    let mut expiry = pin!(lock_expiry(core, owned));
    poll_fn(|cx| {
        // Check the lease first: a process that was paused beyond it must not resume the call.
        if needs_lock && !owned.is_locked(core.now()) {
            crate::sometimes!("an orderly listener was stopped at the end of its lock");
            return Poll::Ready(None);
        }
        match call.as_mut().poll(cx) {
            Poll::Ready(output) => Poll::Ready(Some(output)),
            Poll::Pending if needs_lock => expiry.as_mut().poll(cx).map(|()| None),
            Poll::Pending => Poll::Pending,
        }
    })
    .await
}

/// Completes once the lock has expired.
async fn lock_expiry(core: &Core, owned: &OwnedQueue) {
    while let Some(left) = owned.locked_until().and_then(|until| until.checked_sub(core.now())) {
        core.client.env.clock.timeout(left.max(Duration::from_millis(1)), owned.lost.notified()).await;
    }
}

async fn settle(core: &Core, owned: &OwnedQueue, batch: &[Arc<Received>], verdict: Verdict) -> NextStep {
    let failed_too_often = |message: &Arc<Received>| message.reconsume_times >= core.max_reconsume_times();
    let pause = match verdict {
        Verdict::Done => {
            if let Some(recorder) = core.recorder() {
                // Record the messages before their offsets can be committed.
                recorder.consumed(&core.group, batch);
            }
            owned.taken_done();
            return NextStep::Next;
        }
        Verdict::Suspend(pause) => pause.unwrap_or(core.settings.suspend),
        Verdict::Retry(_) | Verdict::DeadLetter => core.settings.suspend,
    };
    if core.broadcasting && (verdict == Verdict::DeadLetter || batch.iter().any(failed_too_often)) {
        tracing::warn!(
            queue = ?owned.queue,
            "skipping messages that the listener failed on; broadcasting groups have no dead-letter queue"
        );
        owned.taken_done();
        return NextStep::Next;
    }
    if verdict == Verdict::DeadLetter || batch.iter().any(failed_too_often) {
        match to_dead_letters(core, batch).await {
            Ok(()) => {
                owned.taken_done();
                return NextStep::Next;
            }
            Err(error) => tracing::warn!(queue = ?owned.queue, %error, "cannot send to the dead-letter queue"),
        }
    }
    owned.process().put_back();
    NextStep::Pause(pause.clamp(SUSPEND_MIN, SUSPEND_MAX))
}

async fn to_dead_letters(core: &Core, batch: &[Arc<Received>]) -> Result<(), crate::client::Error> {
    if batch.len() > 1 {
        // Sends that each fetch the route could overtake each other. They do without one if this fails.
        let _ = core.client.route(&core.retry_topic()).await;
    }
    for round in batch.chunks(IN_FLIGHT) {
        let sends = Vec::from_iter(round.iter().map(|message| to_dead_letter(core, message)));
        join_all(sends).await.into_iter().collect::<Result<(), _>>()?;
    }
    Ok(())
}

async fn to_dead_letter(core: &Core, message: &Arc<Received>) -> Result<(), crate::client::Error> {
    if let Some(recorder) = core.recorder() {
        recorder.handing_back(&core.group, message);
    }
    send_to_retry(core, message, true, None).await?;
    if let Some(recorder) = core.recorder() {
        recorder.handed_back(&core.group, message, true);
        // The offset will pass the dead letter, so the audit counts it as consumed.
        recorder.consumed(&core.group, [message]);
    }
    Ok(())
}
