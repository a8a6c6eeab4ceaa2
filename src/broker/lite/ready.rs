//! The lite topics that may have messages for one reader, now or at a later time. A false positive costs only a scan.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use crate::env::Millis;

#[derive(Debug, Default)]
pub(super) struct Ready {
    /// In the order of their turns; each name at most once.
    queue: VecDeque<Arc<str>>,
    queued: BTreeSet<Arc<str>>,
    /// When names join the queue, in monotonic time; each name at most once.
    timers: BTreeSet<(Millis, Arc<str>)>,
    timed: BTreeMap<Arc<str>, Millis>,
}

impl Ready {
    /// `false` if it was there.
    pub(super) fn push(&mut self, name: &Arc<str>) -> bool {
        let is_new = self.queued.insert(Arc::clone(name));
        if is_new {
            self.queue.push_back(Arc::clone(name));
        }
        is_new
    }

    /// For a name that was taken and has not had its turn.
    pub(super) fn push_front(&mut self, name: Arc<str>) {
        if self.queued.insert(Arc::clone(&name)) {
            self.queue.push_front(name);
        }
    }

    /// Of two times for a name the earlier counts: the scans that gave them may have ended in any order. `true` if no other
    /// timer comes sooner.
    pub(super) fn push_at(&mut self, name: Arc<str>, at: Millis) -> bool {
        if self.timed.get(&name).is_some_and(|earlier| *earlier <= at) {
            return false;
        }
        let is_first = self.next_timer().is_none_or(|next| at < next);
        self.cancel_timer(&name);
        self.timed.insert(Arc::clone(&name), at);
        self.timers.insert((at, name));
        is_first
    }

    pub(super) fn take(&mut self, count: usize, now: Millis) -> Vec<Arc<str>> {
        for _ in 0..count {
            let Some((_, name)) = self.timers.first().filter(|(at, _)| *at <= now).cloned() else { break };
            self.cancel_timer(&name);
            self.push(&name);
        }
        let taken = Vec::from_iter(self.queue.drain(..count.min(self.queue.len())));
        taken.iter().for_each(|name| _ = self.queued.remove(name));
        taken
    }

    pub(super) fn len(&self) -> usize {
        self.queue.len()
    }

    pub(super) fn next_timer(&self) -> Option<Millis> {
        self.timers.first().map(|(at, _)| *at)
    }

    pub(super) fn remove(&mut self, names: &BTreeSet<Arc<str>>) {
        for name in names {
            self.queued.remove(name);
            self.cancel_timer(name);
        }
        if self.queue.len() > self.queued.len() {
            self.queue.retain(|name| !names.contains(name));
        }
    }

    fn cancel_timer(&mut self, name: &Arc<str>) {
        if let Some(at) = self.timed.remove(name) {
            self.timers.remove(&(at, Arc::clone(name)));
        }
    }
}
