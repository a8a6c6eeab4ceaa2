//! Tests when the controller starts an election by itself, and which member it elects.

use super::*;

impl Bench {
    fn seconds_until_election(&mut self) -> u64 {
        let epoch = self.group().epoch;
        self.seconds_until(|it| it.group().epoch > epoch)
    }

    fn crash_all(&mut self) {
        for store in 1..=3 {
            self.crash(store);
        }
    }

    /// Lets the current master add all members to its in-sync set, and then makes all report that no write gets
    /// confirmed.
    fn get_stuck(&mut self, promoting: bool) {
        self.alter(&[1, 2, 3]).unwrap();
        self.pass(TICK_MS);
        let master = self.group().master;
        for broker in &mut self.brokers {
            broker.report.promoting = promoting && master == Some(broker.store);
            broker.report.stuck_ms = 2 * TIMEOUT_MS + 1;
        }
    }
}

#[test]
fn a_master_is_replaced_only_if_a_slave_misses_it_too() {
    let mut bench = Bench::settled();
    let epoch = bench.group().epoch;
    bench.kill(1);
    bench.pass(5_000);
    assert_eq!(bench.group().master, Some(1));
    bench.report(3).misses_master = true;
    bench.pass(TICK_MS);
    assert_eq!((bench.group().master, &bench.group().set), (Some(2), &[2, 3].into()));
    assert_eq!(bench.group().epoch, (epoch / 1000 + 1) * 1000 + 2);
}

#[test]
fn a_master_that_a_slave_misses_stays_until_the_controller_has_listened_in_vain_for_a_time_out() {
    let events: [Setup; 3] =
        [|_| {}, |it| it.pause(10_000), |it| it.judge = Judge::new(TIMEOUT_MS, Canaries::default(), it.now)];
    for (row, event) in events.into_iter().enumerate() {
        let mut bench = Bench::settled();
        bench.report(2).misses_master = true;
        bench.pass(3_000);
        assert_eq!(bench.group().master, Some(1));
        bench.hang(1);
        event(&mut bench);
        bench.send_heartbeats();
        assert_eq!(bench.decide(NAME), None, "row {row}");
        assert_eq!(bench.seconds_until_election(), 2, "row {row}");
    }
}

#[test]
fn complaints_about_an_earlier_master_do_not_count_against_the_present_one() {
    let mut bench = Bench::settled();
    bench.without_responses.insert(3);
    bench.report(3).misses_master = true;
    bench.report(3).stuck_ms = 60_000;
    bench.elect(2);
    bench.pass(11_000);
    bench.kill(2);
    bench.pass(1_000);
    assert_eq!(bench.group().master, Some(2));
}

#[test]
fn a_master_is_replaced_when_nothing_was_confirmed_for_two_time_outs() {
    let mut bench = Bench::settled();
    bench.report(3).stuck_ms = 2 * TIMEOUT_MS - 1;
    bench.pass(11_000);
    assert_eq!(bench.group().master, Some(1));
    bench.report(3).stuck_ms += 2;
    bench.pass(TICK_MS);
    assert_eq!(bench.group().master, Some(2));
    bench.send_heartbeats();
    assert_eq!(bench.decide(NAME), None, "the new master gets its time, also before the next tick");
}

#[test]
fn a_stuck_master_gets_ten_seconds_which_double_while_promotions_are_interrupted() {
    let mut bench = Bench::settled();
    bench.elect(2);
    for (promoting, seconds) in [(true, 10), (true, 20), (false, 10), (true, 10)] {
        bench.get_stuck(promoting);
        assert_eq!(bench.seconds_until_election(), seconds);
    }
}

#[test]
fn the_time_for_a_promotion_stops_doubling() {
    let mut bench = Bench::settled();
    for id in [2, 3].repeat(10) {
        bench.elect(id);
        bench.get_stuck(true);
        bench.pass(TICK_MS);
    }
    bench.pause(3_600_000);
    assert_eq!(bench.seconds_until_election(), 2);
}

#[test]
fn an_unfit_member_is_elected_last_and_of_fit_ones_the_log_that_begins_first() {
    use Fitness::{Fit, Full, Refusing};
    for (second, third, elected) in [
        ((Fit, 0), (Fit, 0), 2),
        ((Full, 0), (Fit, 0), 3),
        ((Refusing, 0), (Full, 0), 3),
        ((Refusing, 0), (Refusing, 0), 2),
        ((Fit, 100), (Fit, 0), 3),
    ] {
        let mut bench = Bench::settled();
        bench.kill(1);
        for (broker, (fitness, begin)) in bench.brokers.iter_mut().zip([second, third]) {
            broker.report.fitness = fitness;
            broker.report.begin = begin;
            broker.report.misses_master = true;
        }
        bench.pass(TICK_MS);
        assert_eq!(bench.group().master, Some(elected), "{second:?} or {third:?}");
    }
}

#[test]
fn after_a_crash_of_all_the_whole_set_is_awaited_and_the_longest_log_wins() {
    let mut bench = Bench::settled();
    bench.crash_all();
    bench.kill(3);
    bench.report(2).end = 500;
    bench.pass(5_000);
    assert_eq!(bench.group().master, None);
    assert_eq!(bench.shown().unwrap().awaited.as_deref(), Some("member 3 at m3:1"));
    bench.start(3);
    bench.pass(1_000);
    assert_eq!(bench.group().master, Some(2));
}

#[test]
fn of_equal_logs_the_fittest_member_wins() {
    let mut bench = Bench::settled();
    bench.crash_all();
    bench.report(1).fitness = Fitness::Full;
    bench.report(3).fitness = Fitness::Tight;
    bench.pass(1_000);
    assert_eq!(bench.group().master, Some(2));
}

#[test]
fn a_log_counts_once_its_member_is_ready_and_has_learned_that_there_is_no_master() {
    let obstacles: [Setup; 2] = [|it| it.report(3).ready = false, |it| it.without_responses = [3].into()];
    for obstacle in obstacles {
        let mut bench = Bench::settled();
        bench.crash_all();
        (bench.report(2).end, bench.report(2).has_confirmed) = (500, true);
        obstacle(&mut bench);
        bench.pass(3_000);
        assert_eq!((bench.group().master, bench.shown().unwrap().awaited), (None, None));
        bench.report(3).ready = true;
        bench.without_responses.clear();
        assert_eq!(bench.seconds_until_election(), 0);
    }
}

#[test]
fn under_async_flush_two_crashed_slaves_wait_for_the_log_of_their_master() {
    let mut bench = Bench::settled();
    let epoch = bench.group().epoch;
    bench.crash_all();
    bench.kill(1);
    bench.report(2).misses_master = true;
    bench.pass(5_000);
    assert_eq!((bench.group().master, bench.group().epoch, &bench.group().doubted), (Some(1), epoch, &[2, 3].into()));
    bench.start(1);
    bench.report(1).end = 500;
    bench.pass(3_000);
    assert_eq!(bench.group().master, Some(1));
    assert!(bench.group().epoch > epoch);
}

#[test]
fn two_logs_suffice_if_the_whole_set_ran_under_sync_flush_when_it_crashed() {
    for (restarts_with_sync_flush, master) in [(&[][..], 3), (&[false], 1), (&[false, true], 3)] {
        let mut bench = Bench { sync_flush: true, ..Bench::empty() }.settle();
        for sync_flush in restarts_with_sync_flush {
            bench.restart(2).member.sync_flush = *sync_flush;
            bench.pass(TICK_MS);
        }
        bench.crash_all();
        bench.kill(1);
        bench.report(3).misses_master = true;
        bench.report(3).end = 500;
        bench.pass(1_000);
        assert_eq!(bench.group().master, Some(master), "{restarts_with_sync_flush:?}");
    }
}

#[test]
fn logs_that_crashed_under_async_flush_do_not_suffice_after_restarts_with_sync_flush() {
    let mut bench = Bench::settled();
    bench.sync_flush = true;
    // An upgrade has reached only member 3 when the power fails, and that member stays down.
    bench.restart(3);
    bench.pass(TICK_MS);
    bench.crash_all();
    bench.kill(3);
    bench.pass(1_000);
    for store in [1, 2] {
        bench.restart(store);
        bench.pass(1_000);
    }
    bench.pass(5_000);
    assert_eq!(bench.group().master, None);

    bench.start(3);
    bench.report(3).end = 500;
    bench.pass(3_000);
    assert_eq!(bench.group().master, Some(3));
}

#[test]
fn the_first_election_needs_all_logs_also_under_sync_flush() {
    let mut bench = Bench { sync_flush: true, ..Bench::empty() };
    for (store, end, ready) in [(1, 100, true), (2, 100, true), (3, 500, false)] {
        bench.start(store);
        (bench.report(store).end, bench.report(store).ready) = (end, ready);
    }
    bench.pass(5_000);
    assert_eq!(bench.group().master, None);
    bench.report(3).ready = true;
    bench.pass(TICK_MS);
    assert_eq!(bench.group().master, Some(3));
}

#[test]
fn a_trusted_member_that_is_starting_is_awaited_and_preferred_to_longer_logs() {
    let mut bench = Bench { sync_flush: true, ..Bench::empty() }.settle();
    bench.crash(2);
    bench.crash(3);
    bench.restart(1);
    bench.report(1).ready = false;
    bench.report(2).end = 500;
    bench.pass(3_000);
    assert_eq!(bench.group().master, None);
    bench.report(1).ready = true;
    bench.pass(TICK_MS);
    assert_eq!(bench.group().master, Some(1));
}

#[test]
fn absent_members_are_shown_as_awaited_only_if_no_other_can_be_the_master() {
    for (killed, awaited) in [(&[1][..], None), (&[2, 3], None), (&[1, 2], Some("member 1 at m1:1, member 2 at m2:1"))]
    {
        let mut bench = Bench::settled();
        bench.crash(3);
        bench.pass(TICK_MS);
        killed.iter().for_each(|store| bench.kill(*store));
        assert_eq!(bench.shown().unwrap().awaited.as_deref(), awaited, "{killed:?}");
    }
}
