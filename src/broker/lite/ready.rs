//! The lite topics that one consumer subscribes to, and which of them are *ready*: they may have messages, now or at a
//! later time. A false positive costs only a scan.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use crate::env::Millis;
use crate::maps::{NameMap, PackedMap};

/// The ready queue's capacity does not shrink below this.
const QUEUE_CAPACITY_MIN: usize = 64;

#[derive(Debug, Default)]
pub(super) struct Ready {
    is_wildcard: bool,
    /// The subscribed lite topics. For a wildcard group, only those that are in `queue` or `timers`.
    names: NameMap<State>,
    /// The lite topics that may have messages, in the order in which they are scanned; each at most once.
    queue: VecDeque<Arc<str>>,
    /// The monotonic times at which lite topics join `queue`; each lite topic at most once.
    timers: PackedMap<(Millis, Arc<str>), ()>,
}

#[derive(Debug, Default)]
struct State {
    is_queued: bool,
    is_timed: bool,
    /// When the lite topic joins the ready queue. Valid only if `is_timed`: an `Option` would take 8 bytes more.
    timer: Millis,
}

impl Ready {
    pub(super) fn new(is_wildcard: bool) -> Ready {
        Ready { is_wildcard, ..Ready::default() }
    }

    pub(super) fn wants(&self, name: &str) -> bool {
        self.is_wildcard || self.names.get(name).is_some()
    }

    /// The number of subscribed lite topics; 0 for a wildcard group.
    pub(super) fn set_len(&self) -> usize {
        match self.is_wildcard {
            true => 0,
            false => self.names.len(),
        }
    }

    pub(super) fn set(&self) -> impl Iterator<Item = &Arc<str>> {
        self.names.names().take(self.set_len())
    }

    /// Subscribes to a new lite topic, and queues it for a scan at once.
    pub(super) fn add(&mut self, name: Arc<str>) {
        let known = self.names.insert(Arc::clone(&name), State { is_queued: true, ..State::default() });
        debug_assert!(known.is_none(), "a name was added to a set twice");
        self.queue.push_back(name);
    }

    pub(super) fn remove(&mut self, names: &BTreeSet<Arc<str>>) {
        let mut is_any_queued = false;
        for name in names {
            let Some(state) = self.names.remove(name) else { continue };
            is_any_queued |= state.is_queued;
            if state.is_timed {
                self.timers.remove(&(state.timer, Arc::clone(name)));
            }
        }
        if is_any_queued {
            self.queue.retain(|name| !names.contains(name));
            self.shrink_queue();
        }
    }

    /// Queues a lite topic for a scan. Returns `false` if it is already queued, or not subscribed.
    pub(super) fn push(&mut self, name: &Arc<str>) -> bool {
        let is_new = self.mark_queued(name);
        if is_new {
            self.queue.push_back(Arc::clone(name));
        }
        is_new
    }

    /// Puts a lite topic that was taken but not scanned back at the front of the queue.
    pub(super) fn push_front(&mut self, name: Arc<str>) {
        if self.mark_queued(&name) {
            self.queue.push_front(name);
        }
    }

    /// Schedules a lite topic to join the queue at `at`. Of two times for it the earlier wins, because the scans that
    /// computed them may have ended in any order. Returns `true` if this is now the earliest of all timers.
    pub(super) fn push_at(&mut self, name: Arc<str>, at: Millis) -> bool {
        let is_first = self.next_timer().is_none_or(|next| at < next);
        let Some(state) = self.state(&name).filter(|state| !state.is_timed || at < state.timer) else { return false };
        let later = std::mem::replace(&mut state.timer, at);
        if std::mem::replace(&mut state.is_timed, true) {
            self.timers.remove(&(later, Arc::clone(&name)));
        }
        self.timers.insert((at, name), ());
        is_first
    }

    pub(super) fn take(&mut self, count: usize, now: Millis) -> Vec<Arc<str>> {
        for _ in 0..count {
            let Some(timer) = self.first_timer().filter(|(at, _)| *at <= now).cloned() else { break };
            self.timers.remove(&timer);
            let (_, name) = timer;
            self.names.get_mut(&name).expect("a timed name has a state").is_timed = false;
            self.push(&name);
        }

        let taken = Vec::from_iter(self.queue.drain(..count.min(self.queue.len())));
        for name in &taken {
            let state = self.names.get_mut(name).expect("a queued name has a state");
            state.is_queued = false;
            if self.is_wildcard && !state.is_timed {
                self.names.remove(name);
            }
        }
        self.shrink_queue();
        taken
    }

    /// The number of lite topics that are queued for a scan.
    pub(super) fn len(&self) -> usize {
        self.queue.len()
    }

    pub(super) fn next_timer(&self) -> Option<Millis> {
        self.first_timer().map(|(at, _)| *at)
    }

    fn first_timer(&self) -> Option<&(Millis, Arc<str>)> {
        self.timers.iter().next().map(|(timer, ())| timer)
    }

    /// The state of a lite topic; `None` if it is not subscribed.
    fn state(&mut self, name: &Arc<str>) -> Option<&mut State> {
        if self.is_wildcard && self.names.get(name).is_none() {
            self.names.insert(Arc::clone(name), State::default());
        }
        self.names.get_mut(name)
    }

    /// Marks a subscribed lite topic as queued. Returns `true` if the caller has to add it to the queue.
    fn mark_queued(&mut self, name: &Arc<str>) -> bool {
        self.state(name).is_some_and(|state| !std::mem::replace(&mut state.is_queued, true))
    }

    fn shrink_queue(&mut self) {
        if self.queue.len() < self.queue.capacity() / 4 {
            self.queue.shrink_to(QUEUE_CAPACITY_MIN.max(2 * self.queue.len()));
        }
    }
}
