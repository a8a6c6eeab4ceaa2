//! Tests that two living processes never share an address or a store.

use std::net::IpAddr;

use super::*;
use crate::controller::twins::{HELD_BACK_MS, SHOWN_MS};

fn machine(number: u8) -> Option<IpAddr> {
    Some(IpAddr::from([192, 0, 2, number]))
}

impl Bench {
    /// A settled group whose member N runs on the machine N.
    fn on_machines() -> Bench {
        let mut bench = Bench::settled();
        for broker in &mut bench.brokers {
            broker.from = machine(broker.store as u8);
            broker.report.process = broker.start;
        }
        bench.pass(TICK_MS);
        bench
    }

    /// Starts a process with the address of member 3, and returns its start.
    fn start_as_third(&mut self, store: u64, on: u8) -> u64 {
        self.start(store).member.address = "m3:1".into();
        let broker = self.brokers.last_mut().unwrap();
        broker.from = machine(on);
        broker.report.process = broker.start;
        broker.start
    }

    fn is_admitted(&self, start: u64) -> bool {
        self.group().members.values().any(|member| member.start == start)
    }

    fn refusal_of_last(&self) -> Option<String> {
        self.judge.answer(&self.groups, self.brokers.last().unwrap(), true, self.now).refusal
    }

    fn end_last(&mut self) {
        let start = self.brokers.pop().unwrap().start;
        self.judge.on_closed(start);
    }
}

/// A clone of member 3's store, and an empty one.
const STORES: [u64; 2] = [3, 9];

#[test]
fn a_twin_is_refused_and_shown_for_a_while_after_it_has_exited() {
    for store in STORES {
        let mut bench = Bench::on_machines();
        let before = bench.group().clone();
        bench.start_as_third(store, 9);
        bench.pass(7_000);
        assert_names(bench.refusal_of_last(), "the same address m3:1 runs on the machine 192.0.2.3");
        assert_eq!(bench.group(), &before);
        bench.end_last();
        bench.pass(SHOWN_MS - 1_000);
        let twins = bench.shown().unwrap().twins;
        assert_eq!(Vec::from_iter(twins.iter().map(|it| (&*it.address, Some(it.from)))), [("m3:1", machine(9))]);
        bench.pass(2_000);
        assert_eq!(bench.shown().unwrap().twins, []);
    }
}

#[test]
fn a_restart_a_new_disk_and_a_new_ip_address_wait_one_time_out_at_most() {
    for (store, on) in [(3, 3), (9, 3), (3, 9), (9, 9)] {
        for has_lost_power in [false, true] {
            let mut bench = Bench::on_machines();
            if has_lost_power {
                bench.hang(3);
            } else {
                bench.kill(3);
            }
            let start = bench.start_as_third(store, on);
            assert_eq!(bench.seconds_until(|it| it.is_admitted(start)), if has_lost_power { 2 } else { 0 });
            assert_eq!(bench.shown().unwrap().twins, []);
        }
    }
}

#[test]
fn a_known_twin_stays_out_while_the_member_restarts_but_not_for_ever() {
    for store in STORES {
        let mut bench = Bench::on_machines();
        let twin = bench.start_as_third(store, 9);
        bench.pass(7_000);
        let stop = |bench: &mut Bench, start| {
            bench.brokers.retain(|broker| broker.start != start);
            bench.judge.on_closed(start);
        };
        stop(&mut bench, 3);
        bench.pass(60_000);
        let restarted = bench.start_as_third(3, 3);
        bench.pass(1_000);
        assert!(bench.is_admitted(restarted) && !bench.is_admitted(twin));

        stop(&mut bench, restarted);
        bench.pass(HELD_BACK_MS + 1_000);
        assert!(bench.is_admitted(twin));
    }
}

#[test]
fn a_member_that_opens_its_store_again_keeps_its_place_against_a_clone() {
    let mut bench = Bench::on_machines();
    let clone = bench.start_as_third(3, 9);
    bench.pass(1_000);
    let old = bench.brokers.remove(2);
    let reopened = Heartbeat { from: old.from, report: old.report, ..heartbeat(3, 50) };
    for _ in 0..2 {
        bench.judge.on_heartbeat(old.start, &reopened, bench.now.plus(TICK_MS as i64)).unwrap();
        bench.pass(TICK_MS);
    }
    assert!(bench.is_admitted(50) && !bench.is_admitted(clone));
}

#[test]
fn a_new_group_is_formed_without_a_twin() {
    let mut bench = Bench::empty();
    bench.start_all(1..=3);
    bench.start_as_third(9, 9);
    bench.pass(7_000);
    assert_eq!(bench.group().id_of(9), None);
    assert_names(bench.refusal_of_last(), "the same address m3:1");
}
