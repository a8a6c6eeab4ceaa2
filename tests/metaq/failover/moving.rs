//! A running group moves to automatic failover and back, one restart at a time.

use std::collections::BTreeSet;

use crate::support::trio::{NAME, Trio};
use crate::support::{Process, eventually_blocking};

/// The master first.
const ROLES: [[&str; 2]; 3] = [["--set", "brokerRole=SYNC_MASTER"], ["--broker-id", "1"], ["--broker-id", "2"]];

/// Three NameServers and three brokers, each a process of its own.
struct Apart {
    trio: Trio,
    brokers: [Option<Process>; 3],
    sent: BTreeSet<String>,
}

fn stop(process: Option<Process>) {
    if let Some(process) = process {
        process.stop();
    }
}

fn ready(mut process: Process) -> Option<Process> {
    process.line("ready");
    Some(process)
}

impl Apart {
    fn restart_nameserver(&mut self, n: usize, more: &[&str]) {
        stop(self.trio.nodes[n].process.take());
        self.trio.nodes[n].process = ready(self.trio.nameserver(n, more));
    }

    fn restart_broker(&mut self, n: usize, more: &[&str]) {
        stop(self.brokers[n].take());
        self.brokers[n] = ready(self.trio.broker(n, more));
    }

    #[track_caller]
    fn send(&mut self, body: String) {
        self.trio.send(&body);
        self.sent.insert(body);
    }
}

#[test]
#[ignore = "long tier"]
fn a_running_group_moves_in_and_out_and_keeps_its_messages() {
    // Without failover, a restarted NameServer has no routes until the next period.
    let trio = Trio::new(&["registerNameServerPeriod=10000"]);
    let mut apart = Apart { trio, brokers: [None, None, None], sent: BTreeSet::new() };
    let peers = apart.trio.nameservers.clone();
    (0..3).for_each(|n| apart.restart_nameserver(n, &[]));
    (0..3).for_each(|n| apart.restart_broker(n, &ROLES[n]));
    apart.send("by hand".to_owned());

    (0..3).for_each(|n| apart.restart_nameserver(n, &["--peers", &peers]));
    for n in [2, 1, 0] {
        apart.restart_broker(n, &[&ROLES[n][..], &["--failover"]].concat());
        apart.send(format!("broker {n} has the flag"));
    }
    let group = apart.trio.whole();
    assert_eq!(apart.trio.master(), 0);
    assert!((1..3).all(|n| group.members[&(n as u64)].address == apart.trio.nodes[n].broker), "{group:?}");

    apart.brokers[0] = None;
    apart.send("after an election".to_owned());
    apart.restart_broker(0, &[&ROLES[0][..], &["--failover"]].concat());
    apart.trio.whole();

    let master = apart.trio.master();
    apart.trio.done(&["broker", "manual", NAME, "--yes"]);
    // Members learn of it with their next heartbeat.
    for node in &apart.trio.nodes {
        let saved = || std::fs::read_to_string(node.data.join("config/member.json")).ok();
        eventually_blocking(|| saved().filter(|saved| saved.contains("released")));
    }
    for n in [(master + 1) % 3, (master + 2) % 3, master] {
        apart.restart_broker(n, &[]);
        apart.send(format!("broker {n} has no flag"));
    }
    let listed = apart.trio.done(&["cluster", "list", "--format", "{id} {address}"]);
    assert!(listed.lines().any(|line| line == format!("0 {}", apart.trio.nodes[master].broker)), "{listed}");

    apart.brokers[master] = None;
    apart.trio.until(&["broker", "promote", NAME, "--yes"], |ran| ran.code == Some(0));
    apart.send("by hand again".to_owned());
    assert_eq!(apart.trio.bodies(), apart.sent);
}
