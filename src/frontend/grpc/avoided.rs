//! Tracks unresponsive or refusing masters, so that sends avoid them for a while. An SDK cannot do that, since a gRPC
//! send names no queue.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use crate::env::Millis;

/// How long a master gets no sends of a topic after it has refused one.
const REFUSED_MS: u64 = 10_000;
/// How often an unresponsive master is probed.
const ASK_EVERY_MS: u64 = 2_000;
const ENTRIES_MAX: usize = 10_000;

/// A master's health, from best to worst. Sends go to the masters in the best state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Health {
    Well,
    Refuses,
    Silent,
}

#[derive(Default)]
pub(super) struct Avoided {
    /// The unresponsive masters by broker name, each with the time of its last failure or probe.
    silent: Mutex<BTreeMap<String, Millis>>,
    /// The time of the last refusal, by broker name and topic.
    refused: Mutex<BTreeMap<(String, String), Millis>>,
}

impl Avoided {
    pub(super) fn health(&self, broker_name: &str, topic: &str, now: Millis) -> Health {
        if self.silent.lock().contains_key(broker_name) {
            return Health::Silent;
        }
        let mut refused = self.refused.lock();
        if refused.is_empty() {
            return Health::Well;
        }
        let key = (broker_name.to_owned(), topic.to_owned());
        if refused.get(&key).is_some_and(|at| now.since(*at) < REFUSED_MS) {
            return Health::Refuses;
        }
        refused.remove(&key);
        Health::Well
    }

    /// Whether to probe an unresponsive master now. `true` for one caller every [`ASK_EVERY_MS`].
    pub(super) fn is_time_to_ask(&self, broker_name: &str, now: Millis) -> bool {
        let mut silent = self.silent.lock();
        silent.get_mut(broker_name).filter(|at| now.since(**at) >= ASK_EVERY_MS).map(|at| *at = now).is_some()
    }

    pub(super) fn on_silence(&self, broker_name: &str, now: Millis) {
        note(&self.silent, broker_name.to_owned(), now);
    }

    pub(super) fn on_life(&self, broker_name: &str) {
        self.silent.lock().remove(broker_name);
    }

    pub(super) fn on_refusal(&self, broker_name: &str, topic: &str, now: Millis) {
        note(&self.refused, (broker_name.to_owned(), topic.to_owned()), now);
    }
}

fn note<K: Ord>(all: &Mutex<BTreeMap<K, Millis>>, key: K, now: Millis) {
    let mut all = all.lock();
    if all.len() >= ENTRIES_MAX {
        all.clear();
    }
    all.insert(key, now);
}
