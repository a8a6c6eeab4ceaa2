use super::*;
use crate::proto::controller::Member;

const LAG_MS_MAX: i64 = 2_000;
const LOG: MasterLog = MasterLog { min: 0, confirmed: 100, flushed: 100, end: 100, min_in_sync: 2 };

/// Returns a group in which member 1 is the master of epoch 5. Each member's start number is ten times its id.
fn group(version: u64, set: &[u64]) -> Group {
    let members = (1..=3).map(|id| (id, Member { start: 10 * id, ..Member::default() })).collect();
    let set = set.iter().copied().collect();
    Group { version, epoch: 5, master: Some(1), members, set, min_in_sync: 2, ..Group::default() }
}

fn master_of(set: &[u64]) -> InSyncSet {
    InSyncSet::new(1, Arc::new(group(1, set)), 50, LAG_MS_MAX as u64, Canaries::default())
}

fn hello(id: u64) -> Hello {
    Hello { epoch: 5, id, start: 10 * id, lost_before: 0 }
}

/// Reports that slave `id` has the log up to `acked`, and all metadata tables. The connection number is the slave's id.
fn report(set: &mut InSyncSet, id: u64, acked: u64) {
    set.on_acked(&hello(id), id, acked);
    set.on_tables_saved(id, 10 * id, 5, set.stamp());
}

/// Returns a master whose two slaves have all of [`LOG`] and all metadata tables.
fn level(members: &[u64]) -> InSyncSet {
    let mut set = master_of(members);
    report(&mut set, 2, 100);
    report(&mut set, 3, 100);
    set
}

/// Tells the master, by version `version` of the replica group, that member `id` has restarted.
fn restart(set: &mut InSyncSet, version: u64, id: u64) {
    let mut group = Group { version, ..set.group().clone() };
    group.members.get_mut(&id).unwrap().start += 1;
    set.on_group(Arc::new(group));
}

/// A test case: its name, and what happens to the master's in-sync set.
type Case = (&'static str, fn(&mut InSyncSet));

fn desired_set(set: &mut InSyncSet, now: i64) -> Option<Vec<u64>> {
    set.on_tick(LOG, Millis(now));
    set.desired_change(LOG, Millis(now)).map(|alter| alter.set.iter().copied().collect())
}

#[test]
fn a_master_that_serves_alone_asks_for_its_usual_minimum_once_a_slave_has_caught_up() {
    let alone = Group { min_in_sync: 1, serves_alone: true, ..group(1, &[1]) };
    let mut set = InSyncSet::new(1, Arc::new(alone), 50, LAG_MS_MAX as u64, Canaries::default());
    assert_eq!((desired_set(&mut set, 0), set.replicated(100)), (None, 100));
    report(&mut set, 2, 100);
    assert_eq!(set.desired_change(LOG, Millis(0)).map(|alter| alter.min_in_sync), Some(2));
}

#[test]
fn the_minimum_waits_for_the_set_only_while_a_group_serves_alone_and_never_falls_with_it() {
    for (serves_alone, doubted, asked) in [(false, None, Some(3)), (true, None, None), (true, Some(2), None)] {
        let mut set = master_of(&[1, 2]);
        set.on_group(Arc::new(Group { serves_alone, doubted: doubted.into_iter().collect(), ..group(2, &[1, 2]) }));
        let desired = set.desired_change(MasterLog { min_in_sync: 3, ..LOG }, Millis(0));
        assert_eq!(desired.map(|alter| alter.min_in_sync), asked, "{serves_alone} {doubted:?}");
    }
}

#[test]
fn a_masters_disk_is_slow_only_if_enough_slaves_have_fsynced_what_it_has_not() {
    for (what, async_flush, acked, closed, expected) in [
        ("both slaves are ahead", None, [120, 120], None, true),
        ("one slave is too few", None, [120, 100], None, false),
        ("the other slave is too few", None, [100, 120], None, false),
        ("all disks are slow", None, [100, 100], None, false),
        ("no send waits for the master's fsync", Some(1), [120, 120], None, false),
        ("a slave acknowledges without an fsync", Some(3), [120, 120], None, false),
        ("a slave is gone", None, [120, 120], Some(3), false),
    ] {
        let mut set = master_of(&[1, 2, 3]);
        let mut group = group(2, &[1, 2, 3]);
        group.members.iter_mut().for_each(|(id, member)| member.sync_flush = async_flush != Some(*id));
        set.on_group(Arc::new(group));
        (2..).zip(acked).for_each(|(id, acked)| report(&mut set, id, acked));
        if let Some(connection) = closed {
            set.on_closed(connection);
        }
        set.on_tick(MasterLog { end: 120, ..LOG }, Millis(0));
        assert!(!set.is_own_disk_slow(Millis(1_500)), "{what}, but the master has stood still");
        set.on_tick(MasterLog { end: 120, ..LOG }, Millis(1_250));
        assert_eq!([1_499, 1_500].map(|now| set.is_own_disk_slow(Millis(now))), [false, expected], "{what}");
        set.on_tick(MasterLog { end: 120, ..LOG }, Millis(3_000));
        assert!(!set.is_own_disk_slow(Millis(3_250)), "{what}, and the master has stood still again");
    }
}

#[test]
fn a_steady_stream_of_commits_keeps_no_slave_out_of_the_set() {
    let behind = || {
        let mut set = level(&[1, 2]);
        for expected in [2, 2] {
            set.on_tables_changed();
            report(&mut set, 2, 100);
            assert_eq!((set.tables_replicated(), desired_set(&mut set, 0)), (expected, None));
        }
        set
    };
    let mut set = behind();
    set.on_tables_saved(3, 30, 5, 2);
    assert_eq!(desired_set(&mut set, 10), Some(vec![1, 2, 3]));

    let mut set = behind();
    assert_eq!((desired_set(&mut set, LAG_MS_MAX), set.tables_replicated()), (None, 3), "a slave that hangs");
}

#[test]
fn a_change_of_tables_waits_for_a_slave_outside_the_set_only_while_it_is_about_to_join() {
    fn catch_up(set: &mut InSyncSet) {
        report(set, 3, 100);
        set.on_tick(LOG, Millis(0));
    }
    let waiting: [Case; 2] = [
        ("it has caught up", catch_up),
        ("it has caught up, and lacks the newest send", |set| {
            catch_up(set);
            report(set, 2, 120);
            assert_eq!(set.replicated(120), 120);
        }),
    ];
    let not_waiting: [Case; 5] = [
        ("it has never caught up", |set| report(set, 3, 99)),
        ("it has no copy of the tables yet", |set| set.on_acked(&hello(3), 3, 100)),
        ("its connection has ended", |set| {
            catch_up(set);
            set.on_closed(3);
        }),
        ("the group is back to manual promotion", |set| {
            catch_up(set);
            set.on_group(Arc::new(Group { manual: true, ..group(2, &[1, 2]) }));
        }),
        ("it has left the set, and has not caught up since", |set| {
            set.on_group(Arc::new(group(2, &[1, 2, 3])));
            catch_up(set);
            set.on_group(Arc::new(group(3, &[1, 2])));
            report(set, 2, 120);
            assert_eq!(set.replicated(120), 120);
        }),
    ];
    for (cases, waits) in [(&waiting[..], true), (&not_waiting[..], false)] {
        for (case, happen) in cases {
            let mut set = master_of(&[1, 2]);
            report(&mut set, 2, 100);
            happen(&mut set);
            set.on_tick(LOG, Millis(10));
            let stamp = set.on_tables_changed();
            set.on_tables_saved(2, 20, 5, stamp);
            assert_eq!(set.tables_replicated() < stamp, waits, "{case}");
        }
    }
}

#[test]
fn a_slave_that_was_slow_twice_in_a_row_stays_out_for_a_while_unless_the_set_needs_it() {
    let after_slow_rounds = || {
        let mut set = master_of(&[1, 2]);
        for (now, acked, end) in [(0, 60, 80), (1_200, 80, 100), (2_400, 100, 100)] {
            report(&mut set, 2, end);
            report(&mut set, 3, acked);
            set.on_tick(MasterLog { confirmed: end, flushed: end, end, ..LOG }, Millis(now));
        }
        set
    };
    let mut set = after_slow_rounds();
    let until = 2_400 + SLOW_STAYS_OUT_FACTOR as i64 * LAG_MS_MAX;
    let desired = [2_400, until - 1, until + 1].map(|now| desired_set(&mut set, now));
    assert_eq!(desired, [None, None, Some(vec![1, 2, 3])]);

    let mut set = after_slow_rounds();
    set.on_closed(2);
    assert_eq!(desired_set(&mut set, 2_400), Some(vec![1, 3]), "the other slave is gone");

    let mut set = after_slow_rounds();
    set.on_tables_changed();
    report(&mut set, 3, 100);
    let desired = [2_400, 2_401 + LAG_MS_MAX].map(|now| desired_set(&mut set, now));
    assert_eq!(desired, [None, Some(vec![1, 3])], "the other slave lags");
}

#[test]
fn the_slowest_member_of_the_set_decides_what_is_replicated() {
    let mut set = master_of(&[1, 2, 3]);
    report(&mut set, 2, 100);
    assert_eq!(set.replicated(100), 0, "member 3 has not reported");
    report(&mut set, 3, 70);
    assert_eq!((set.replicated(100), set.tables_replicated()), (70, 1));
    assert_eq!((set.on_tables_changed(), set.tables_replicated()), (2, 1));
}

#[test]
fn a_set_below_min_in_sync_confirms_nothing() {
    let mut set = master_of(&[1]);
    assert_eq!((set.replicated(100), desired_set(&mut set, 0)), (0, None));
    assert_eq!(set.stuck_ms(Millis(700)), 700);
}

#[test]
fn a_slave_joins_with_all_that_is_confirmed_and_counts_from_the_request_on() {
    let mut set = master_of(&[1, 2]);
    report(&mut set, 2, 100);
    report(&mut set, 3, 99);
    assert_eq!(desired_set(&mut set, 0), None);
    report(&mut set, 3, 100);
    assert_eq!([2, 3].map(|id| set.is_outside(id)), [false, true]);
    assert_eq!(desired_set(&mut set, 0), Some(vec![1, 2, 3]));
    assert!(!set.is_outside(3), "no report changes a request that is open");
    report(&mut set, 2, 200);
    assert_eq!(set.replicated(200), 100, "the controllers may have committed member 3 already");
}

#[test]
fn a_slave_with_lost_segments_or_of_another_epoch_or_start_does_not_join() {
    let hello = hello(3);
    for hello in [Hello { lost_before: 10, ..hello }, Hello { epoch: 4, ..hello }, Hello { start: 31, ..hello }] {
        let mut set = master_of(&[1, 2]);
        report(&mut set, 2, 100);
        set.on_acked(&hello, 3, 100);
        set.on_tables_saved(3, 30, 5, 1);
        assert_eq!(desired_set(&mut set, 0), None, "{hello:?}");
    }
}

#[test]
fn a_slave_that_lags_counts_until_the_controllers_have_removed_it() {
    let mut set = master_of(&[1, 2, 3]);
    report(&mut set, 2, 100);
    report(&mut set, 3, 60);
    assert_eq!([0, LAG_MS_MAX - 1].map(|now| desired_set(&mut set, now)), [None, None]);
    assert_eq!((desired_set(&mut set, LAG_MS_MAX), set.replicated(100)), (Some(vec![1, 2]), 60));
    set.on_group(Arc::new(group(2, &[1, 2])));
    assert_eq!(set.replicated(100), 100);
}

#[test]
fn the_set_never_shrinks_below_min_in_sync() {
    let mut set = master_of(&[1, 2, 3]);
    for id in [2, 3] {
        report(&mut set, id, 100);
        set.on_closed(id);
    }
    assert_eq!(desired_set(&mut set, 0), Some(vec![1, 3]));
}

#[test]
fn reports_of_a_slave_s_earlier_start_do_not_count() {
    let mut set = master_of(&[1, 2]);
    report(&mut set, 2, 100);
    restart(&mut set, 2, 2);
    assert_eq!(set.replicated(100), 0);
}

#[test]
fn a_deposed_master_keeps_counting_its_old_set() {
    let mut set = master_of(&[1, 2, 3]);
    set.on_group(Arc::new(Group { epoch: 6, master: Some(2), ..group(2, &[2]) }));
    assert_eq!(set.counted().collect::<Vec<_>>(), [1, 2, 3]);
}

#[test]
fn a_learner_that_has_caught_up_neither_joins_nor_holds_up_sends() {
    let mut set = master_of(&[1, 2]);
    let mut with_learner = group(2, &[1, 2]);
    with_learner.members.get_mut(&3).unwrap().learner = true;
    set.on_group(Arc::new(with_learner));
    report(&mut set, 2, 100);
    report(&mut set, 3, 100);
    assert_eq!(desired_set(&mut set, 0), None);
    report(&mut set, 2, 200);
    assert_eq!(set.replicated(200), 200);
}

#[test]
fn a_lag_counts_from_the_oldest_byte_that_is_still_lacking() {
    let mut lag = LagTimer::default();
    for (now, has, required, age) in [(0, 0, 10, 0), (100, 9, 20, 100), (200, 10, 30, 0), (300, 29, 30, 100)] {
        lag.note(has, required, Millis(now));
        assert_eq!(lag.age(Millis(now)), age, "at {now}");
    }
    lag.note(30, 30, Millis(400));
    assert_eq!(lag.age(Millis(9_000)), 0);
}

#[test]
fn a_set_that_has_everything_stays_and_is_not_stuck() {
    let cases: [Case; 4] = [
        ("nothing happens", |_| {}),
        ("another connection ends", |set| set.on_closed(9)),
        ("a replaced connection reports and ends", |set| {
            set.on_acked(&hello(3), 9, 100);
            set.on_acked(&hello(3), 3, 60);
            set.on_closed(3);
        }),
        ("a peer gives the master's id", |set| {
            report(set, 1, 0);
            set.on_closed(1);
        }),
    ];
    for (case, happen) in cases {
        let mut set = level(&[1, 2, 3]);
        happen(&mut set);
        assert_eq!([0, 9 * LAG_MS_MAX].map(|now| desired_set(&mut set, now)), [None, None], "{case}");
        assert_eq!((set.replicated(100), set.stuck_ms(Millis(10 * LAG_MS_MAX))), (100, 0), "{case}");
    }
}

#[test]
fn a_slave_leaves_once_it_has_lacked_anything_for_too_long() {
    let cases: [Case; 4] = [
        ("it never connects", |_| {}),
        ("it reports only tables", |set| set.on_tables_saved(3, 30, 5, 1)),
        ("it lacks one byte", |set| report(set, 3, 99)),
        ("it lacks a change of a table", |set| {
            report(set, 3, 100);
            set.on_tables_changed();
        }),
    ];
    for (case, happen) in cases {
        let mut set = master_of(&[1, 2, 3]);
        happen(&mut set);
        report(&mut set, 2, 100);
        let desired = [0, LAG_MS_MAX - 1, LAG_MS_MAX + 1].map(|now| desired_set(&mut set, now));
        assert_eq!(desired, [None, None, Some(vec![1, 2])], "{case}");
    }
}

#[test]
fn a_master_is_stuck_while_a_member_is_gone_or_a_byte_is_unconfirmed() {
    let stuck_ms = |set: &mut InSyncSet, log, now| {
        set.on_tick(log, Millis(now));
        set.stuck_ms(Millis(now))
    };
    let mut closed = level(&[1, 2]);
    closed.on_closed(2);
    assert_eq!([0, 700].map(|now| stuck_ms(&mut closed, LOG, now)), [0, 700]);
    report(&mut closed, 2, 100);
    assert_eq!(stuck_ms(&mut closed, LOG, 800), 0, "the member is back");

    let mut lagging = level(&[1, 2]);
    lagging.on_tables_changed();
    assert_eq!([0, 3_000, 3_700].map(|now| stuck_ms(&mut lagging, LOG, now)), [0, 0, 700]);

    let mut unconfirmed = level(&[1, 2]);
    assert_eq!([0, 700].map(|now| stuck_ms(&mut unconfirmed, MasterLog { end: 101, ..LOG }, now)), [0, 700]);
}

#[test]
fn a_slave_does_not_join_without_all_that_a_master_may_have_confirmed() {
    let cases: [Case; 3] = [
        ("its connection has ended", |set| set.on_closed(3)),
        ("it lacks bytes that the log writer is about to confirm", |set| {
            report(set, 2, 120);
            assert_eq!(set.replicated(120), 120);
        }),
        ("it lacks a confirmed change of a table", |set| {
            let stamp = set.on_tables_changed();
            report(set, 2, 100);
            assert_eq!(set.tables_replicated(), stamp);
        }),
    ];
    for (case, happen) in cases {
        let mut set = level(&[1, 2]);
        happen(&mut set);
        assert_eq!(desired_set(&mut set, 0), None, "{case}");
        restart(&mut set, 2, 2);
        assert_eq!((set.replicated(120), set.tables_replicated()), (0, 0));
        assert_eq!(desired_set(&mut set, 0), None, "{case}, and the other slave has restarted");
    }

    for (acked, joins) in [(49, false), (50, true)] {
        let mut set = master_of(&[1]);
        report(&mut set, 2, acked);
        let desired = set.desired_change(MasterLog { confirmed: 0, ..LOG }, Millis(0));
        assert_eq!(desired.is_some(), joins, "an earlier master may have confirmed up to the epoch's start");
    }
}

#[test]
fn a_slave_that_would_have_to_leave_for_its_lag_does_not_join() {
    let log = MasterLog { end: 120, ..LOG };
    let mut set = master_of(&[1]);
    set.on_acked(&hello(2), 2, 100);
    set.on_tick(log, Millis(0));
    report(&mut set, 2, 100);
    set.on_tick(log, Millis(3_000));
    assert_eq!(set.desired_change(log, Millis(3_000)), None);
}

#[test]
fn a_doubted_slave_is_trusted_if_it_has_caught_up_and_else_leaves_at_once() {
    for (acked, members) in [(100, vec![1, 2, 3]), (99, vec![1, 2])] {
        let mut set = master_of(&[1, 2, 3]);
        set.on_group(Arc::new(Group { doubted: [3].into(), ..group(2, &[1, 2, 3]) }));
        report(&mut set, 2, 100);
        report(&mut set, 3, acked);
        let expected = Alter { version: 2, set: members.into_iter().collect(), doubted: [].into(), min_in_sync: 2 };
        assert_eq!(set.desired_change(LOG, Millis(0)), Some(&expected));
    }
}

#[test]
fn a_request_is_repeated_until_a_higher_version_comes() {
    let mut set = level(&[1, 2]);
    assert_eq!(desired_set(&mut set, 0), Some(vec![1, 2, 3]));
    set.on_closed(3);
    for version in [1, 0] {
        set.on_group(Arc::new(group(version, &[1, 2])));
        assert_eq!(desired_set(&mut set, 0), Some(vec![1, 2, 3]), "the controllers may yet commit it");
    }
    set.on_group(Arc::new(group(2, &[1, 2])));
    assert_eq!((desired_set(&mut set, 0), set.replicated(100)), (None, 100));
}

#[test]
fn the_controllers_learn_of_a_new_min_in_sync_which_is_at_least_one() {
    for (min_in_sync, asked) in [(0, Some(1)), (2, None), (3, Some(3))] {
        let mut set = level(&[1, 2, 3]);
        let desired = set.desired_change(MasterLog { min_in_sync, ..LOG }, Millis(0));
        assert_eq!(desired.map(|alter| alter.min_in_sync), asked);
    }
}

#[test]
fn a_group_that_is_back_to_manual_promotion_keeps_its_set() {
    let mut set = level(&[1, 2]);
    set.on_group(Arc::new(Group { manual: true, ..group(2, &[1, 2]) }));
    assert_eq!(desired_set(&mut set, 0), None);
}

#[test]
fn the_master_s_copy_is_enough_only_if_it_counts_and_needs_no_other() {
    for (members, min_in_sync, is_alone) in [(&[1][..], 1, true), (&[1], 2, false), (&[1, 2], 1, false)] {
        let mut set = master_of(members);
        set.on_group(Arc::new(Group { min_in_sync, ..group(2, members) }));
        assert_eq!(set.is_alone(), is_alone, "{members:?}, of which {min_in_sync} are needed");
    }
}

#[test]
fn no_slave_is_believed_beyond_what_the_master_has() {
    let mut set = level(&[1, 2]);
    assert_eq!(set.replicated(80), 80);
    set.on_tables_saved(2, 20, 5, 9);
    assert_eq!((set.on_tables_changed(), set.tables_replicated()), (2, 1));
}

#[test]
fn reports_of_a_start_count_once_it_is_committed() {
    let mut set = master_of(&[1, 2]);
    set.on_tables_saved(2, 21, 5, 1);
    set.on_acked(&Hello { start: 21, ..hello(2) }, 2, 100);
    set.on_group(Arc::new(group(2, &[1, 2])));
    assert_eq!((set.replicated(100), set.tables_replicated()), (0, 0));
    restart(&mut set, 3, 2);
    assert_eq!((set.replicated(100), set.tables_replicated()), (100, 1));
}

#[test]
fn unknown_starts_neither_pile_up_nor_displace_a_member_or_a_connected_slave() {
    let mut set = level(&[1, 2, 3]);
    set.on_closed(2);
    set.on_acked(&Hello { start: 31, ..hello(3) }, 9, 100);
    for start in 1_000..1_300 {
        set.on_tables_saved(3, start, 5, 1);
    }
    assert!(set.slaves.len() < 100);
    restart(&mut set, 2, 3);
    assert_eq!(set.replicated(100), 100);
}

#[test]
fn a_slave_that_has_not_reported_lacks_even_an_empty_log() {
    let empty = MasterLog { confirmed: 0, end: 0, ..LOG };
    let mut set = master_of(&[1, 2, 3]);
    report(&mut set, 2, 0);
    set.on_tables_saved(3, 30, 5, 1);
    set.on_tick(empty, Millis(0));
    let desired = set.desired_change(empty, Millis(2 * LAG_MS_MAX));
    assert_eq!(desired.map(|alter| alter.set.clone()), Some([1, 2].into()));
}
