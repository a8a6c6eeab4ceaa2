//! Searches all masters of a topic for messages. An SDK's simple consumer names one broker and waits there, while
//! messages may come at any.
//!
//! A long poll at every master would lease messages at several. So each round polls, without waiting, the masters that
//! may have messages, and [watches](super::sources) the others.

use std::collections::VecDeque;
use std::time::Duration;

use super::sources::{RETRY_AFTER, Sources};
use super::{Source, is_failure, no_message};
use crate::env::Millis;
use crate::frontend::grpc::places::{ConsumeKind, Place};
use crate::proto::grpc::{Status, code};

/// A source, and where its master is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Target {
    pub source: Source,
    pub place: Place,
}

#[derive(Clone, Debug)]
pub(crate) enum Event {
    Began,
    /// `brokers` have readable queues of the topic, and `masters` lists those that have a master.
    RouteRead {
        masters: Vec<Target>,
        brokers: usize,
    },
    /// A [`Command::Poll`] has delivered messages, or has ended with this status.
    Polled(Result<(), Status>),
    /// A [`Command::Wait`] has ended.
    Woken,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Command {
    ReadRoute,
    /// Receive at this master without waiting.
    Poll(Target),
    /// Wait for a notification, at most this long.
    Wait(Duration),
    /// Finish with a long poll at the topic's only broker.
    LongPoll {
        target: Target,
        wait_ms: u64,
    },
    Finish(Result<(), Status>),
}

/// What a search does after an event.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Step {
    /// The masters to watch first, unless they are watched already.
    pub watch: Vec<Target>,
    pub command: Command,
}

/// The state machine of one receive at all masters.
pub(crate) struct Search {
    /// The source at the broker that the request names.
    named: Source,
    kind: ConsumeKind,
    /// When the receive ends without messages.
    deadline: Millis,
    /// A receive without a poll time cannot wait for notifications, so it polls the quiet masters too.
    has_poll_time: bool,
    /// The masters that this round has yet to poll.
    remaining: VecDeque<Target>,
    polling: Option<Target>,
}

impl Search {
    /// `now` is monotonic time, here and in [`Search::on`].
    pub(crate) fn new(named: Source, kind: ConsumeKind, wait_ms: u64, now: Duration) -> Search {
        let deadline = millis(now).plus(wait_ms as i64);
        Search { named, kind, deadline, has_poll_time: wait_ms > 0, remaining: VecDeque::new(), polling: None }
    }

    /// `sources` is shared by all receives of the client.
    pub(crate) fn on(&mut self, event: Event, sources: &mut Sources, now: Duration) -> Step {
        let mut watch = Vec::new();
        let command = match event {
            Event::Began => {
                sources.make_room(&self.named);
                if self.kind != ConsumeKind::Lite {
                    sources.retry_if_failed(&self.named);
                }
                Command::ReadRoute
            }
            Event::RouteRead { brokers: 0, .. } => {
                let why = format!("topic `{}` has no readable queue", self.named.topic);
                Command::Finish(Err(Status::refusal(code::FORBIDDEN, why)))
            }
            Event::RouteRead { mut masters, brokers: 1 } if masters.len() == 1 => {
                Command::LongPoll { target: masters.remove(0), wait_ms: self.left_ms(now) }
            }
            Event::RouteRead { mut masters, .. } => {
                masters.sort_by_cached_key(|it| (sources.served_at(&it.source), it.source != self.named));
                // The notifications start first, so that a busy broker cannot keep the idle ones unwatched.
                watch.extend(masters.iter().filter(|it| sources.is_quiet(&it.source)).cloned());
                self.remaining = masters.into();
                self.next(sources, now)
            }
            Event::Polled(result) => {
                let target = self.polling.take().expect("`Polled` follows a `Poll`");
                match self.on_polled(&target.source, result, sources, now) {
                    Some(result) => Command::Finish(result),
                    None => {
                        watch.push(target);
                        self.next(sources, now)
                    }
                }
            }
            Event::Woken => Command::ReadRoute,
        };
        Step { watch, command }
    }

    /// Records the result of a poll, and returns it if it ends the receive.
    ///
    /// A master's error reaches the consumer only if the request names that broker, so that one failing master does not
    /// end every poll. A lite consumer always names the same broker, and gets all errors.
    fn on_polled(
        &self,
        source: &Source,
        result: Result<(), Status>,
        sources: &mut Sources,
        now: Duration,
    ) -> Option<Result<(), Status>> {
        match &result {
            Ok(()) => {
                sources.on_delivery(source, now);
                Some(result)
            }
            Err(status) if is_failure(status) => {
                sources.on_failure(source);
                (*source == self.named || self.kind == ConsumeKind::Lite).then_some(result)
            }
            Err(_) => {
                sources.on_no_message(source);
                None
            }
        }
    }

    fn next(&mut self, sources: &Sources, now: Duration) -> Command {
        while let Some(target) = self.remaining.pop_front() {
            if !self.has_poll_time || !sources.is_quiet(&target.source) {
                self.polling = Some(target.clone());
                return Command::Poll(target);
            }
        }
        match self.left_ms(now) {
            0 => Command::Finish(Err(no_message())),
            left_ms => Command::Wait(Duration::from_millis(left_ms).min(RETRY_AFTER)),
        }
    }

    fn left_ms(&self, now: Duration) -> u64 {
        self.deadline.since(millis(now))
    }
}

fn millis(time: Duration) -> Millis {
    Millis(time.as_millis() as i64)
}
