//! Receives from several topics and brokers, without leasing messages that no caller waits for.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use tokio::sync::oneshot;

use super::sources::{LOOKUP_INTERVAL, Source};
use super::{Core, Leased, STORE_LIMIT};
use crate::client::consumer::matches_tags;
use crate::client::instance::refusal;
use crate::client::status::is_permanent;
use crate::client::timing::Deadline;
use crate::client::{ConsumeFrom, Error};
use crate::env::spawn;
use crate::proto::body::permission;
use crate::proto::remoting::requests::{NotificationOptions, NotificationResponse, OrderByGroup, PopMessage, PopQueue};
use crate::proto::remoting::{Command, request, response};

/// The longest long-polling timeout of a request.
const HOLD: Duration = Duration::from_secs(15);
/// The pause after an error.
const AFTER_ERROR: Duration = Duration::from_secs(1);
/// The pause after a notification that led to no message: another member was faster, or a filter skipped the message.
const AFTER_FALSE_ALARM: Duration = Duration::from_millis(20);

impl Core {
    pub(super) async fn receive(self: &Arc<Core>, timeout: Duration) -> Result<Vec<Leased>, Error> {
        let clock = &*self.client.env.clock;
        let deadline = Deadline::after(clock, timeout);
        let mut refused = None;
        let mut late_requests = 0;
        loop {
            if self.has_ended() {
                return Err(Error::Closed);
            }
            let changed = self.changed.notified();
            let left = deadline.left(clock);
            let (next, count) = self.next_source();
            self.review_status();
            // Even after the deadline, each source gets one POP request.
            let next = if late_requests < count { next } else { None };
            let Some(source) = next else {
                if refused.is_some() || left.is_zero() {
                    return refused.or_else(|| self.sources().failure()).map_or(Ok(Vec::new()), Err);
                }
                clock.timeout(left.min(LOOKUP_INTERVAL), changed).await;
                continue;
            };
            let hold = (count == 1).then(|| left.min(HOLD));
            match self.pop_in_task(source, hold).await {
                Ok(messages) if !messages.is_empty() => return Ok(messages),
                Err(error) if is_permanent(&error) => refused = Some(error),
                Ok(_) | Err(_) => {}
            }
            late_requests += usize::from(deadline.left(clock).is_zero());
        }
    }

    /// Returns the source for the next POP request, and the number of sources in the current routes.
    fn next_source(&self) -> (Option<Source>, usize) {
        let mut current = BTreeSet::new();
        let mut missing = Vec::new();
        for topic in self.subscriptions.keys() {
            let route = self.client.known_route(topic);
            let queues = route.iter().flat_map(|route| &route.data.queue_datas);
            let readable = queues.filter(|queues| permission::is_readable(queues.perm) && queues.read_queue_nums > 0);
            let before = current.len();
            current.extend(readable.map(|queues| Source { topic: topic.clone(), broker: queues.broker_name.clone() }));
            if current.len() == before {
                missing.push(topic);
            }
        }
        let mut sources = self.sources();
        sources.missing = missing.first().map(|topic| topic.to_string());
        if !missing.is_empty() && sources.may_look_up(self.client.env.clock.monotonic()) {
            for topic in missing {
                self.client.refresh_soon(topic);
            }
        }
        sources.set(current);
        (sources.next(), sources.len())
    }

    /// Runs a POP request in its own task. If the caller is cancelled, the task makes the leased messages visible
    /// again.
    async fn pop_in_task(self: &Arc<Core>, source: Source, hold: Option<Duration>) -> Result<Vec<Leased>, Error> {
        let core = Arc::clone(self);
        let (done, result) = oneshot::channel();
        spawn(async move {
            let popped = core.pop_and_note(&source, hold).await;
            core.review_status();
            if let Err(Ok(mut unwanted)) = done.send(popped) {
                crate::sometimes!(
                    !unwanted.is_empty(),
                    "a simple consumer gave back the messages of a cancelled receive"
                );
                // If this fails, the messages are redelivered after their invisible time.
                join_all(unwanted.iter_mut().map(|message| core.change_invisible(message, Duration::ZERO))).await;
            }
        });
        result.await.unwrap_or(Err(Error::Closed))
    }

    /// Sends a POP request, and updates the source's state. Starts a `watch` task if the request fails, or if it finds
    /// no messages and was no long poll (`hold` is `None`).
    async fn pop_and_note(self: &Arc<Core>, source: &Source, hold: Option<Duration>) -> Result<Vec<Leased>, Error> {
        let repeated = self.sources().state(source).and_then(|state| state.attempt_id.take());
        let fresh = || format!("{}-{:016x}", self.client.id, self.client.env.rng.next_u64());
        let attempt_id = self.settings.is_fifo.then(|| repeated.unwrap_or_else(fresh));
        // The request after a failure does not wait for messages, so that the status shows a recovery at once.
        let is_failing = self.sources().state(source).is_some_and(|state| state.failure.is_some());
        let wait = if is_failing { Duration::ZERO } else { hold.unwrap_or_default() };
        let result = self.pop(source, wait, attempt_id.as_deref()).await;

        let mut sources = self.sources();
        let Some(state) = sources.state(source) else { return result };
        let was_announced = std::mem::take(&mut state.was_announced);
        state.failure = result.as_ref().err().cloned();
        let pause = match &result {
            Ok(messages) if !messages.is_empty() || hold.is_some() => return result,
            Ok(_) if was_announced => AFTER_FALSE_ALARM,
            Ok(_) => Duration::ZERO,
            Err(error) => {
                tracing::debug!(group = self.group, source.topic, source.broker, %error, "a receive failed");
                state.attempt_id = attempt_id;
                self.pause_after(source, error)
            }
        };
        if !std::mem::replace(&mut state.is_watched, true) {
            spawn(Arc::clone(self).watch(source.clone(), pause));
        }
        result
    }

    fn pause_after(&self, source: &Source, error: &Error) -> Duration {
        match error.code() {
            None | Some(response::SYSTEM_ERROR | response::GO_AWAY) => {
                self.client.pause_after_error(&source.broker, AFTER_ERROR)
            }
            Some(_) => AFTER_ERROR,
        }
    }

    async fn pop(&self, source: &Source, hold: Duration, attempt_id: Option<&str>) -> Result<Vec<Leased>, Error> {
        let subscription = &self.subscriptions[&source.topic];
        let header = PopMessage {
            consumer_group: self.group.as_str().into(),
            topic: source.topic.as_str().into(),
            queue_id: -1,
            max_msg_nums: self.settings.batch_size as i32,
            invisible_time: self.settings.invisible.as_millis() as i64,
            // Round up, or the last fraction of a millisecond would be spent in a busy loop of requests.
            poll_time: hold.as_micros().div_ceil(1_000) as i64,
            born_time: self.client.env.clock.now().0,
            init_mode: i32::from(self.settings.consume_from != ConsumeFrom::First),
            exp_type: Some(subscription.expression_type.name().into()),
            exp: Some(subscription.sub_string.as_str().into()),
            order: self.settings.is_fifo,
            attempt_id: attempt_id.map(Into::into),
        };
        let address = self.client.master(&source.broker)?;
        let command = Command::request(request::POP_MESSAGE).with_ext(&header).with_ext(&OrderByGroup { is_set: true });
        let answer = self.client.connections.call(&address, command, hold + STORE_LIMIT).await?;
        let messages = match answer.code {
            response::SUCCESS => Leased::all_in(&self.group, source, &answer)?,
            response::POLLING_TIMEOUT | response::PULL_NOT_FOUND => return Ok(Vec::new()),
            _ => return Err(refusal(&address, answer)),
        };
        let (matching, filtered_out): (Vec<_>, Vec<_>) =
            messages.into_iter().partition(|message| matches_tags(subscription, message));
        // Acknowledge the messages that the tag filter rejects. If this fails, they are redelivered and skipped again.
        let _ = self.ack_all(&filtered_out).await;
        Ok(matching)
    }

    /// Waits for an empty or failing source in the background, then makes it available to receives again. A broker that
    /// does not respond thus blocks only this task.
    async fn watch(self: Arc<Core>, source: Source, mut pause: Duration) {
        let has_messages = loop {
            let is_failing = self.sources().state(&source).is_some_and(|state| state.failure.is_some());
            if is_failing {
                self.client.refresh_soon(&source.topic);
            }
            if !pause.is_zero() {
                self.client.env.clock.sleep(pause).await;
            }
            if self.has_ended() || self.sources().state(&source).is_none() {
                return;
            }
            let asked = if is_failing { self.probe(&source).await } else { self.notification(&source).await };
            match asked {
                Ok(has_messages) => break has_messages,
                Err(error) => {
                    let mut sources = self.sources();
                    if let Some(state) = sources.state(&source) {
                        state.failure = Some(error.clone());
                    }
                    pause = self.pause_after(&source, &error);
                }
            }
        };
        if let Some(state) = self.sources().state(&source) {
            state.is_watched = false;
            state.was_announced = has_messages;
        }
        self.changed.notify_waiters();
    }

    /// Long-polls with NOTIFICATION for up to [`HOLD`]. Returns whether the source has a message for the group.
    async fn notification(&self, source: &Source) -> Result<bool, Error> {
        let address = self.client.master(&source.broker)?;
        let answer =
            self.client.ask(&address, self.queue_request(request::NOTIFICATION, source), HOLD + STORE_LIMIT).await?;
        match NotificationResponse::of(&answer) {
            NotificationResponse { is_polling_full: Some(true), .. } => Err(Error::Busy { address }),
            NotificationResponse { has_messages, .. } => Ok(has_messages == Some(true)),
        }
    }

    /// Checks that a failing source's broker responds. Any response counts: the next receive shows whether it works
    /// again.
    async fn probe(&self, source: &Source) -> Result<bool, Error> {
        let address = self.client.master(&source.broker)?;
        self.client
            .connections
            .call(&address, self.queue_request(request::POLLING_INFO, source), STORE_LIMIT)
            .await
            .map(|_| false)
    }

    fn queue_request(&self, code: i32, source: &Source) -> Command {
        let header = PopQueue {
            consumer_group: self.group.as_str().into(),
            topic: source.topic.as_str().into(),
            queue_id: -1,
            max_msg_nums: 1,
            poll_time: HOLD.as_millis() as i64,
            order: self.settings.is_fifo,
            attempt_id: None,
        };
        let options = NotificationOptions { born_time: Some(self.client.env.clock.now().0), ..Default::default() };
        Command::request(code).with_ext(&header).with_ext(&options).with_ext(&OrderByGroup { is_set: true })
    }
}
