//! Tests that two living processes never share an address or a store.

use std::net::IpAddr;

use super::*;
use crate::controller::contacts::Contacts;
use crate::controller::twins::{HELD_BACK_MS, Rival, SHOWN_MS, Twins};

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
        // The twin gets its refusal between two ticks, and exits before the second.
        bench.pass(3 * TIMEOUT_MS);
        bench.pause(TICK_MS + 1);
        assert_names(bench.refusal_of_last(), "the same address m3:1 runs on the machine 192.0.2.3");
        assert_eq!(bench.refusal_of_last().unwrap().contains("a copy"), store == 3);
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
        assert_eq!(bench.shown().unwrap().twins.len(), 1);
        assert_names(bench.answer(store).awaited, "the member m3:1");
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
    for start in [50, 51] {
        let reopened = Heartbeat { from: old.from, report: old.report.clone(), ..heartbeat(3, start) };
        for _ in 0..2 {
            bench.judge.on_heartbeat(old.start, &reopened, bench.now.plus(TICK_MS as i64)).unwrap();
            bench.pass(TICK_MS);
        }
        assert!(bench.is_admitted(start) && !bench.is_admitted(clone), "start {start}");
    }
}

#[test]
fn a_member_that_opens_its_store_again_under_another_address_is_not_its_own_twin() {
    let mut bench = Bench::on_machines();
    let connection = bench.hang(3).start;
    let mut reopened = heartbeat(3, 50);
    reopened.application.as_mut().unwrap().member.address = "m9:1".into();
    bench.judge.on_heartbeat(connection, &reopened, bench.now).unwrap();
    bench.pass(TICK_MS);
    assert!(bench.is_admitted(50));
}

#[test]
fn a_member_is_not_taken_for_a_former_twin_that_had_its_store_and_its_ip_address() {
    let mut bench = Bench::on_machines();
    bench.start_as_third(3, 3);
    bench.pass(7_000);
    bench.end_last();
    bench.pass(SHOWN_MS + 1_000);
    bench.kill(3);
    let restarted = bench.start_as_third(3, 3);
    bench.pass(TICK_MS);
    assert!(bench.is_admitted(restarted));
    assert_eq!(bench.shown().unwrap().twins, []);
}

#[test]
fn a_twin_is_admitted_once_it_or_the_member_has_another_address() {
    let moves: [Setup; 2] = [
        |it| it.broker(9).application.as_mut().unwrap().member.address = "m9:1".into(),
        |it| it.restart(3).member.address = "m4:1".into(),
    ];
    for (row, change_address) in moves.into_iter().enumerate() {
        let mut bench = Bench::on_machines();
        let twin = bench.start_as_third(9, 9);
        bench.pass(7_000);
        change_address(&mut bench);
        bench.pass(1_000);
        assert!(bench.is_admitted(twin), "row {row}");
    }
}

#[test]
fn only_a_process_with_a_members_address_is_shown_and_only_with_its_own_group() {
    let mut bench = Bench::on_machines();
    bench.add_other_group(1);
    bench.start_as_third(9, 9);
    bench.start(3).member.address = "m8:1".into();
    bench.brokers.last_mut().unwrap().from = machine(8);
    bench.pass(7_000);
    let reports = bench.judge.reports(&bench.groups, bench.now);
    assert_eq!([NAME, OTHER].map(|name| reports[name].twins.len()), [1, 0]);
}

#[test]
fn twins_neither_pile_up_nor_displace_a_known_one() {
    let bench = Bench::on_machines();
    let mut contacts = Contacts::new(TIMEOUT_MS);
    contacts.on_heartbeat(3, &bench.brokers[2], bench.now).unwrap();
    let note = |twins: &mut Twins, store: u64, at: Millis| {
        let mut twin = Heartbeat { from: machine(9), ..heartbeat(store, store) };
        twin.application.as_mut().unwrap().member.address = "m3:1".into();
        twins.note(&twin, Rival::of(&twin, bench.group(), &contacts, bench.now), at);
        twin
    };
    let mut twins = Twins::default();
    for store in 10..1_000 {
        note(&mut twins, store, Millis(0));
    }
    assert!(twins.shown(NAME, Millis(0)).len() < 500);

    let first = note(&mut twins, 10, Millis(2_000));
    twins.sweep(Millis(HELD_BACK_MS as i64 + 1_000));
    assert!(twins.holds_back(&first, bench.group()));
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
