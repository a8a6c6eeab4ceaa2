//! One reader's lite topics, and which of them may have messages, now or at a later time. A false positive costs only a
//! scan.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use crate::env::Millis;
use crate::maps::{NameMap, PackedMap};

/// A queue does not shrink below this.
const QUEUE_CAPACITY_MIN: usize = 64;

#[derive(Debug, Default)]
pub(super) struct Ready {
    is_wildcard: bool,
    /// A member's set. A wildcard group has only the names that are queued or timed.
    names: NameMap<State>,
    /// In the order of their turns; each name at most once.
    queue: VecDeque<Arc<str>>,
    /// When names join the queue, in monotonic time; each name at most once.
    timers: PackedMap<(Millis, Arc<str>), ()>,
}

#[derive(Debug, Default)]
struct State {
    is_queued: bool,
    is_timed: bool,
    /// Only if `is_timed`. An `Option` would take 8 bytes more.
    timer: Millis,
}

impl Ready {
    pub(super) fn new(is_wildcard: bool) -> Ready {
        Ready { is_wildcard, ..Ready::default() }
    }

    pub(super) fn wants(&self, name: &str) -> bool {
        self.is_wildcard || self.names.get(name).is_some()
    }

    /// The size of its set. A wildcard group has no set.
    pub(super) fn set_len(&self) -> usize {
        match self.is_wildcard {
            true => 0,
            false => self.names.len(),
        }
    }

    pub(super) fn set(&self) -> impl Iterator<Item = &Arc<str>> {
        self.names.names().take(self.set_len())
    }

    /// Adds a name that the set lacks. It is ready at once.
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

    /// `false` if it was there, or is not wanted.
    pub(super) fn push(&mut self, name: &Arc<str>) -> bool {
        let is_new = self.mark_queued(name);
        if is_new {
            self.queue.push_back(Arc::clone(name));
        }
        is_new
    }

    /// For a name that was taken and has not had its turn.
    pub(super) fn push_front(&mut self, name: Arc<str>) {
        if self.mark_queued(&name) {
            self.queue.push_front(name);
        }
    }

    /// Of two times for a name the earlier counts: the scans that gave them may have ended in any order. `true` if the
    /// name is wanted, and no other timer comes sooner.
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

    /// How many names are ready.
    pub(super) fn len(&self) -> usize {
        self.queue.len()
    }

    pub(super) fn next_timer(&self) -> Option<Millis> {
        self.first_timer().map(|(at, _)| *at)
    }

    fn first_timer(&self) -> Option<&(Millis, Arc<str>)> {
        self.timers.iter().next().map(|(timer, ())| timer)
    }

    /// `None` if the name is not wanted.
    fn state(&mut self, name: &Arc<str>) -> Option<&mut State> {
        if self.is_wildcard && self.names.get(name).is_none() {
            self.names.insert(Arc::clone(name), State::default());
        }
        self.names.get_mut(name)
    }

    /// `true` if the caller has to put it into the queue.
    fn mark_queued(&mut self, name: &Arc<str>) -> bool {
        self.state(name).is_some_and(|state| !std::mem::replace(&mut state.is_queued, true))
    }

    fn shrink_queue(&mut self) {
        if self.queue.len() < self.queue.capacity() / 4 {
            self.queue.shrink_to(QUEUE_CAPACITY_MIN.max(2 * self.queue.len()));
        }
    }
}
