//! Tracks brokers that are missing from the routes: those that vanished, and those that still run although another
//! process has their name and id.
//!
//! `metaq cluster health` reads this. Of the routes, only that of the [template topic](super::template) depends on it.

use std::collections::BTreeMap;

use crate::env::Millis;
use crate::proto::body::unrouted::UnroutedBroker;

/// The most brokers that are remembered. The one noted longest ago makes room for a new one.
const BROKERS_MAX: usize = 1024;
/// How long a displaced or fenced broker is remembered. One that still runs is noted again at least once a minute.
const SILENT_MS_MAX: u64 = 300_000;

/// The brokers that are missing from the routes, by address, each with the time when it was last noted.
#[derive(Debug, Default)]
pub(super) struct Unrouted(BTreeMap<String, (UnroutedBroker, Millis)>);

impl Unrouted {
    pub fn note(&mut self, now: Millis, broker: UnroutedBroker) {
        self.0.insert(broker.address.clone(), (broker, now));
        if self.0.len() > BROKERS_MAX {
            let oldest = self.0.values().min_by_key(|(_, noted)| *noted).map(|(broker, _)| broker.address.clone());
            self.0.remove(&oldest.unwrap_or_default());
        }
    }

    /// Forgets the entry for a newly registered address, and any lost broker of that name and id, which has moved or
    /// was replaced.
    pub fn on_registered(&mut self, name: &str, id: i64, address: &str) {
        self.0.retain(|_, (broker, _)| {
            broker.address != address && !(broker.lost && broker.broker_name == name && broker.broker_id == id)
        });
    }

    pub fn on_unregistered(&mut self, address: &str) {
        self.0.remove(address);
    }

    /// Expires displaced and fenced brokers. Lost ones never expire, since their messages stay out of reach.
    pub fn on_tick(&mut self, now: Millis) {
        self.0.retain(|_, (broker, noted)| broker.lost || now.since(*noted) < SILENT_MS_MAX);
    }

    pub fn list(&self) -> Vec<&UnroutedBroker> {
        self.0.values().map(|(broker, _)| broker).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn broker(address: &str, lost: bool) -> UnroutedBroker {
        UnroutedBroker { address: address.into(), broker_name: "a".into(), lost, ..UnroutedBroker::default() }
    }

    #[test]
    fn a_lost_broker_is_remembered_until_its_place_is_filled() {
        let mut unrouted = Unrouted::default();
        unrouted.note(Millis(0), broker("lost:1", true));
        unrouted.note(Millis(0), broker("displaced:1", false));
        unrouted.on_registered("a", 1, "slave:1");
        unrouted.on_tick(Millis(299_999));
        assert_eq!(unrouted.list().len(), 2);
        unrouted.on_tick(Millis(86_400_000));
        assert_eq!(unrouted.list(), [&broker("lost:1", true)]);
        unrouted.on_registered("a", 0, "moved:1");
        assert!(unrouted.list().is_empty());
    }

    #[test]
    fn the_table_is_bounded() {
        let mut unrouted = Unrouted::default();
        (0..=BROKERS_MAX).for_each(|n| unrouted.note(Millis(n as i64), broker(&n.to_string(), true)));
        assert_eq!((unrouted.list().len(), unrouted.0.contains_key("0")), (BROKERS_MAX, false));
    }
}
