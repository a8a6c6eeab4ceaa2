//! Derives coverage marks (rare states that a run went through) from the run's events, after it has ended.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::faults::Fault;
use crate::trace::{Noted, Recording, What};
use crate::world::NodeId;
use crate::{marks, sometimes};

/// The state that is tracked while scanning a run's events.
#[derive(Default)]
struct Reader<'a> {
    names: &'a [String],
    down: BTreeSet<NodeId>,
    /// Servers that were started and do not serve yet.
    starting: BTreeSet<NodeId>,
    served: BTreeSet<NodeId>,
    /// Producers and consumers that have opened a connection.
    connected: BTreeSet<NodeId>,
    /// Whether the faults have ended. A scenario may still restart brokers afterwards, to check their stores.
    is_healed: bool,
    /// When the last of the faults so far ends.
    faults_until: Duration,
    /// The sends in flight, each with the number of broker deaths before it and its start time.
    sending: BTreeMap<u64, (usize, Duration)>,
    stored: BTreeMap<u64, usize>,
    scheduled: BTreeMap<u64, usize>,
    unclear: BTreeSet<u64>,
    handed_back: BTreeSet<u64>,
    consumed: BTreeSet<(NodeId, u64)>,
    seen: BTreeSet<u64>,
    /// The number of broker deaths so far.
    deaths: usize,
    restarts: usize,
}

/// Scans a run's events, and records the coverage marks that they show.
pub fn reach(recording: &Recording) {
    let mut reader = Reader { names: &recording.names, ..Reader::default() };
    reader.starting =
        (0..recording.names.len() as u32).map(NodeId).filter(|node| reader.is(*node, "broker-")).collect();
    for event in &recording.events {
        reader.machine(event);
        reader.world(event);
        reader.client(event);
    }
    sometimes!(marks::all_mattered().contains_key("clog"), "a clogged link held bytes back");
    let lost = reader.unclear.len();
    sometimes!(
        lost > 0 && recording.events.iter().any(|event| event.what == What::Found),
        "an unclear send was not stored"
    );
}

impl Reader<'_> {
    fn is(&self, node: NodeId, role: &str) -> bool {
        self.names.get(node.0 as usize).is_some_and(|name| name.starts_with(role))
    }

    fn count(&self, nodes: &BTreeSet<NodeId>, role: &str) -> usize {
        nodes.iter().filter(|node| self.is(**node, role)).count()
    }

    fn all(&self, role: &str) -> usize {
        self.names.iter().filter(|name| name.starts_with(role)).count()
    }

    /// Handles the events of machines: crashes, restarts and connects.
    fn machine(&mut self, event: &Noted) {
        let node = event.node;
        let is_broker = self.is(event.node, "broker-");
        sometimes!(
            matches!(event.what, What::Killed | What::PowerCut | What::Paused) && self.connected.contains(&node),
            "a connected client died or stood still"
        );
        match event.what {
            What::Healing => self.is_healed = true,
            What::NetConnect if self.is(node, "producer") || self.is(node, "consumer") => {
                _ = self.connected.insert(node)
            }
            What::Killed | What::PowerCut | What::OsCrash => {
                sometimes!(is_broker && self.starting.contains(&node), "a broker died before it served");
                self.down.insert(node);
                self.starting.remove(&node);
                self.deaths += usize::from(is_broker);
                sometimes!(!self.is_healed && self.count(&self.down, "broker-") > 1, "two brokers were down at once");
                let nameservers = self.all("ns-");
                sometimes!(
                    nameservers > 0 && self.count(&self.down, "ns-") == nameservers,
                    "all NameServers were down at once"
                );
            }
            What::Restarted => {
                self.down.remove(&node);
                if is_broker {
                    self.starting.insert(node);
                    self.restarts += 1;
                }
            }
            What::BrokerServes => {
                self.starting.remove(&node);
                sometimes!(!self.served.insert(node), "a broker served again");
            }
            _ => {}
        }
    }

    /// Handles the events of faults, the network and disks.
    fn world(&mut self, event: &Noted) {
        match event.what {
            What::Fault => {
                sometimes!(event.at < self.faults_until, "a fault struck while another was on");
                if let Ok(fault) = serde_json::from_str::<Fault>(&event.words) {
                    self.faults_until = self.faults_until.max(event.at + fault.lasts());
                }
            }
            What::NetGaveUp => sometimes!("a connection was given up"),
            What::NetReset => sometimes!("a connection was reset"),
            What::NetUnwanted => sometimes!("bytes came for a connection that nobody holds"),
            What::DiskSyncFailed => sometimes!("a sync failed"),
            What::DiskFull => sometimes!("a write found the disk full"),
            What::DiskCreate => {
                let later = event.words.rsplit('/').next().is_some_and(|name| name.bytes().any(|byte| byte != b'0'));
                sometimes!(later && event.words.contains("/commitlog/"), "the log got another segment");
                sometimes!(later && event.words.contains("/consumequeue/"), "a queue got another file");
            }
            _ => {}
        }
    }

    /// Handles the events of clients, which show the outcome of each message.
    fn client(&mut self, event: &Noted) {
        let Some(message) = event.numbers.first().copied() else { return };
        match event.what {
            What::Sending => {
                self.sending.insert(message, (self.deaths, event.at));
            }
            What::Acknowledged | What::Scheduled | What::Unknown | What::Refused => {
                let began = self.sending.remove(&message);
                sometimes!(
                    began.is_some_and(|(deaths, _)| deaths < self.deaths),
                    "a broker died while a send was under way"
                );
                match event.what {
                    What::Acknowledged => {
                        let nameserver_down = self.count(&self.down, "ns-") > 0;
                        sometimes!(nameserver_down, "a send was acknowledged while a NameServer was down");
                        sometimes!(self.seen.contains(&message), "a consumer got a message before its sender heard");
                        self.stored.insert(message, self.restarts);
                    }
                    What::Scheduled => drop(self.scheduled.insert(message, self.restarts)),
                    What::Unknown => {
                        // A one-way send has an unknown outcome at once, which is not a timeout.
                        let has_waited = began.is_some_and(|(_, at)| event.at >= at + Duration::from_secs(1));
                        sometimes!(has_waited && event.at < self.faults_until, "a send timed out while a fault was on");
                        self.unclear.insert(message);
                    }
                    _ => {}
                }
            }
            What::HandedBack => drop(self.handed_back.insert(message)),
            What::Consumed => self.consumed(event.node, message),
            What::Found => sometimes!(self.unclear.remove(&message), "an unclear send was stored"),
            _ => {}
        }
    }

    fn consumed(&mut self, node: NodeId, message: u64) {
        let again = !self.consumed.insert((node, message));
        self.seen.insert(message);
        let restarted = |since: Option<&usize>| since.is_some_and(|restarts| *restarts < self.restarts);
        sometimes!(again, "a consumer got a message twice");
        sometimes!(again && self.handed_back.contains(&message), "a handed back message came again");
        sometimes!(restarted(self.stored.get(&message)), "a message outlived its broker's process");
        sometimes!(restarted(self.scheduled.get(&message)), "a delayed message outlived its broker's process");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reached(events: &[(u64, u32, What, &[u64], &str)]) -> BTreeSet<&'static str> {
        let noted = |(at, node, what, numbers, words): &(u64, u32, What, &[u64], &str)| Noted {
            at: Duration::from_millis(*at),
            node: NodeId(*node),
            what: *what,
            numbers: (*numbers).into(),
            words: (*words).into(),
        };
        let names = ["world", "ns-0", "broker-0", "producer-0", "consumer"].map(str::to_owned).to_vec();
        reach(&Recording { names, events: events.iter().map(noted).collect() });
        marks::reached().into_keys().collect()
    }

    #[test]
    fn states_are_read_from_events() {
        let marks = reached(&[
            (1, 3, What::Sending, &[10_000], ""),
            (2, 0, What::Fault, &[], r#"{"power_cut":{"machine":"broker-0","down_us":5000}}"#),
            (2, 2, What::PowerCut, &[], ""),
            (3, 0, What::Fault, &[], r#"{"kill":{"machine":"ns-0","down_us":5000}}"#),
            (3, 1, What::Killed, &[], ""),
            (4, 3, What::Unknown, &[10_000], ""),
            (7, 2, What::Restarted, &[], ""),
            (7, 2, What::DiskCreate, &[7], "/data/store/commitlog/00000000000000032768"),
            (8, 2, What::BrokerServes, &[], ""),
            (9, 4, What::Found, &[10_000, 0], "broker-0/orders/0"),
        ]);
        for mark in [
            "a broker died before it served",
            "a broker died while a send was under way",
            "all NameServers were down at once",
            "a fault struck while another was on",
            "an unclear send was stored",
            "the log got another segment",
        ] {
            assert!(marks.contains(mark), "{mark} is not in {marks:?}");
        }
    }
}
