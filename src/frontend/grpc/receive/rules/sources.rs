//! What one client knows of the masters of its topics: which may have messages, and which are watched.
//!
//! To *watch* a master is to keep a NOTIFICATION long poll there, which leases nothing and outlasts the receive.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Source;
use super::request::POLL_MS_MAX;
use crate::frontend::grpc::places::ConsumeKind;
use crate::proto::remoting::requests::NotificationResponse;
use crate::proto::remoting::{Command, response};

/// How soon a master that has failed is asked again, and how often a waiting receive rechecks the route.
pub(crate) const RETRY_AFTER: Duration = Duration::from_secs(1);
/// The pause after a notification that led to no message: another member was faster, or the filter skipped it.
pub(super) const AFTER_FALSE_ALARM: Duration = Duration::from_millis(20);
/// Above this number of sources, a client forgets those that it does not watch.
pub(super) const SOURCES_MAX: usize = 256;

#[derive(Default)]
pub(crate) struct Sources(BTreeMap<Source, State>);

#[derive(Default)]
struct State {
    /// The last receive at this master returned nothing, and no notification has reported messages since.
    is_quiet: bool,
    is_watched: bool,
    /// The delay before the next notification request.
    pause: Duration,
    /// The last receive at this master failed.
    has_failed: bool,
    /// A receive at this master has succeeded, so the group has its start position there.
    has_begun: bool,
    /// When this master last delivered messages, by the monotonic clock.
    served_at: Duration,
}

/// How a notification ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Notification {
    Messages,
    Nothing,
    /// The master refused. A receive follows, which reports the reason to the consumer.
    Refused,
    /// The master did not respond. No receive follows, so that none blocks on it.
    Unanswered,
}

impl Notification {
    pub(crate) fn of(has_messages: bool) -> Notification {
        if has_messages { Notification::Messages } else { Notification::Nothing }
    }

    /// Reads another master's response to NOTIFICATION.
    pub(crate) fn of_response(answer: &Command) -> Notification {
        let header = NotificationResponse::of(answer);
        match answer.code {
            // The receive that follows sends the client's lite subscriptions again.
            response::SUBSCRIPTION_NOT_EXIST => Notification::Messages,
            response::SUCCESS if header.is_polling_full != Some(true) => {
                Notification::of(header.has_messages == Some(true))
            }
            _ => Notification::Refused,
        }
    }
}

/// How a watch finds out whether a master has messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Probe {
    LongPoll,
    /// Only check that the master responds, and then receive. What a lost attempt has leased is invisible, so no
    /// notification would report it.
    Ping,
    /// Receive without asking: Apache's broker begins a group only at its first receive, and may then skip the messages
    /// that a notification has waited for.
    Skip,
}

impl Probe {
    /// The poll time of the notification request; `None` if there is no request.
    pub(crate) fn wait_ms(self) -> Option<u64> {
        match self {
            Probe::LongPoll => Some(POLL_MS_MAX as u64),
            Probe::Ping => Some(0),
            Probe::Skip => None,
        }
    }

    pub(crate) fn conclude(self, answer: Notification) -> Notification {
        match (self, answer) {
            (Probe::Ping, Notification::Nothing) => Notification::Messages,
            _ => answer,
        }
    }
}

impl Sources {
    fn state(&mut self, source: &Source) -> &mut State {
        self.0.entry(source.clone()).or_default()
    }

    pub(super) fn is_quiet(&self, source: &Source) -> bool {
        self.0.get(source).is_some_and(|state| state.is_quiet)
    }

    pub(super) fn has_begun(&self, source: &Source) -> bool {
        self.0.get(source).is_some_and(|state| state.has_begun)
    }

    pub(super) fn served_at(&self, source: &Source) -> Duration {
        self.0.get(source).map_or(Duration::ZERO, |state| state.served_at)
    }

    /// Keeps the number of sources bounded. Those of the group and topic of `kept` stay.
    pub(super) fn make_room(&mut self, kept: &Source) {
        if self.0.len() > SOURCES_MAX {
            self.0
                .retain(|source, state| state.is_watched || (source.group == kept.group && source.topic == kept.topic));
        }
    }

    /// Has the next receive poll `source` if its last one has failed, so that the consumer gets the error again.
    pub(super) fn retry_if_failed(&mut self, source: &Source) {
        let state = self.state(source);
        state.is_quiet &= !state.has_failed;
    }

    pub(super) fn on_delivery(&mut self, source: &Source, now: Duration) {
        let state = self.state(source);
        *state = State { served_at: now, has_begun: true, is_watched: state.is_watched, ..State::default() };
    }

    pub(super) fn on_no_message(&mut self, source: &Source) {
        let state = self.state(source);
        state.is_quiet = true;
        state.has_failed = false;
        state.has_begun = true;
    }

    pub(super) fn on_failure(&mut self, source: &Source) {
        let state = self.state(source);
        state.is_quiet = true;
        state.has_failed = true;
        state.pause = RETRY_AFTER;
    }

    /// Marks a quiet source as watched, and returns the pause before its notification request. `None` if the source is
    /// not quiet, or is watched already.
    pub(crate) fn begin_watch(&mut self, source: &Source) -> Option<Duration> {
        let state = self.0.get_mut(source).filter(|state| state.is_quiet && !state.is_watched)?;
        state.is_watched = true;
        Some(std::mem::take(&mut state.pause))
    }

    /// `has_lost` says whether the client has lost attempts at `source`.
    pub(crate) fn probe(&self, source: &Source, kind: ConsumeKind, has_lost: bool) -> Probe {
        if kind != ConsumeKind::Lite && !self.has_begun(source) {
            Probe::Skip
        } else if has_lost {
            Probe::Ping
        } else {
            Probe::LongPoll
        }
    }

    pub(crate) fn on_notification(&mut self, source: &Source, notification: Notification) {
        let state = self.state(source);
        state.is_watched = false;
        state.is_quiet &= matches!(notification, Notification::Nothing | Notification::Unanswered);
        state.pause = if notification == Notification::Messages { AFTER_FALSE_ALARM } else { Duration::ZERO };
    }
}
