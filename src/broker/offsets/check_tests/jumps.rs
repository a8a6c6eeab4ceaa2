//! Which pulls and commits are jumps, and what is recorded as missed.

use super::Reader::{Anonymous, Broadcasting, Pull, Push, SeekingPush};
use super::*;

#[test]
fn inv_acc_3_a_commit_above_the_frontier_is_ignored_or_recorded() {
    for (reader, admission, missed) in [
        (Push, Admission::Ignored, vec![]),
        (SeekingPush, Admission::Admitted, vec![(0..30, MissCause::Seek)]),
        (Pull, Admission::Admitted, vec![(0..30, MissCause::Seek)]),
        (Broadcasting, Admission::Admitted, vec![]),
        (Anonymous, Admission::Admitted, vec![]),
    ] {
        let mut master = Master::with(Some(First::at(0)), 50);
        master.pull(&client(Push, 1), 0, None).unwrap();
        assert_eq!((master.commit(&client(reader, 2), 30), master.missed()), (admission, missed), "{reader:?}");
    }
}

#[test]
fn inv_acc_2_a_pull_at_the_frontier_cannot_commit_above_it() {
    let mut master = Master::with(Some(First::at(0)), 50);
    let member = client(Push, 1);
    master.pull(&member, 0, None).unwrap();
    assert_eq!((master.pull(&member, 10, Some(30)), master.position()), (Ok(10..20), Some(0)));
}

#[test]
fn a_new_miss_is_saved() {
    let mut master = Master::with(Some(First::at(0)), 50);
    master.table.take_dirty();
    master.pull(&client(Pull, 1), 30, None).unwrap();
    assert!(master.table.take_dirty());
}

#[test]
fn an_offset_from_a_tool_or_a_slave_is_no_jump_and_the_next_jump_is_seen() {
    for allowed in [30, i64::MAX] {
        let mut master = Master::with(Some(First::at(0)), 100);
        let member = client(Push, 1);
        master.pull(&member, 0, None).unwrap();
        master.table.allow("g", QUEUE, allowed);
        assert_eq!((master.pull(&member, 30, Some(30)), master.missed()), (Ok(30..40), vec![]), "{allowed}");
        assert_eq!(master.pull(&member, 60, Some(40)), Err(Lead::Moved(40)), "{allowed}");
    }
}

#[test]
fn a_read_counts_only_for_the_member_that_goes_on_from_it() {
    // Each pull is a kind of client, its connection and its offset.
    for (pulls, skipped) in [
        (vec![(Anonymous, 1, 0), (Anonymous, 1, 10), (Pull, 2, 0), (Pull, 1, 20)], None),
        (vec![(Anonymous, 1, 30), (Broadcasting, 1, 40)], None),
        (vec![(Anonymous, 1, 30), (Pull, 1, 40)], Some(0..30)),
        (vec![(Anonymous, 2, 0), (Anonymous, 1, 30), (Pull, 1, 40)], Some(0..30)),
        (vec![(Anonymous, 2, 0), (Anonymous, 2, 10), (Pull, 1, 0), (Pull, 1, 25)], Some(0..25)),
        (vec![(Broadcasting, 2, 30), (Pull, 1, 30)], Some(0..30)),
    ] {
        let mut master = Master::with(Some(First::at(0)), 50);
        for &(reader, number, from) in &pulls {
            master.pull(&client(reader, number), from, None).unwrap();
        }
        assert_eq!(master.missed(), Vec::from_iter(skipped.map(|offsets| (offsets, MissCause::Seek))), "{pulls:?}");
    }
}

#[test]
fn a_member_may_commit_what_it_has_read_before_its_heartbeat() {
    for reader in [Push, Pull] {
        let mut master = Master::with(Some(First::at(0)), 50);
        master.pull(&client(Anonymous, 1), 0, None).unwrap();
        let admission = master.commit(&client(reader, 1), 10);
        assert_eq!((admission, master.missed()), (Admission::Admitted, vec![]), "{reader:?}");
    }
}

#[test]
fn a_read_without_a_heartbeat_is_forgotten_after_a_day() {
    for (pause_ms, missed) in [(HOUR_MS, vec![]), (2 * DAY_MS, vec![(0..10, MissCause::Seek)])] {
        let mut master = Master::with(Some(First::at(0)), 50);
        master.pull(&client(Anonymous, 1), 0, None).unwrap();
        master.wait(pause_ms);
        assert_eq!((master.pull(&client(Pull, 2), 10, None), master.missed()), (Ok(10..20), missed));
    }
}

#[test]
fn a_tools_long_poll_hides_no_jump() {
    let mut master = Master::with(Some(First::at(0)), 50);
    let tool = client(Anonymous, 2);
    master.arrive(&tool, 30, None, false);
    master.pull(&client(Anonymous, 1), 0, None).unwrap();
    master.table.on_handed("g", QUEUE, 30..40, (tool.reader, tool.connection));
    assert_eq!(master.pull(&client(Push, 1), 40, Some(10)), Err(Lead::Moved(10)));
}

#[test]
fn a_pull_that_a_reset_has_overtaken_is_no_jump() {
    let mut master = Master::with(Some(First::at(30)), 50);
    let member = client(Push, 1);
    master.arrive(&member, 30, None, false);
    master.table.reset("g", QUEUE, 5, &mut Vec::new());
    master.table.on_handed("g", QUEUE, 30..40, (member.reader, member.connection));
    assert_eq!((master.pull(&member, 5, None), master.missed()), (Ok(5..15), vec![]));
}

#[test]
fn inv_acc_3_a_pull_records_what_retention_has_deleted_unless_it_commits_that_after_a_restart() {
    for (restarts, from, finished, is_missed) in [
        (false, 0, None, true),
        (false, 20, Some(20), true),
        (true, 0, None, true),
        (true, 50, None, true),
        (true, 50, Some(19), true),
        (true, 50, Some(20), false),
    ] {
        let mut master = Master { min: 20, ..Master::with(Some(First::at(0)), 50) };
        if restarts {
            master.restart(50, false);
        }
        master.arrive(&client(Push, 1), from, finished, false);
        let missed = Vec::from_iter(is_missed.then_some((0..20, MissCause::Retention)));
        assert_eq!(master.missed(), missed, "at {from}, restarts: {restarts}");
    }
}

#[test]
fn a_broadcasting_group_misses_only_what_retention_has_deleted_before_any_member_got_it() {
    for (first, pulls, missed) in [
        (None, vec![0], vec![(10..20, MissCause::Retention)]),
        (None, vec![0, 10], vec![]),
        (Some(First::at(0)), vec![0, 10], vec![]),
    ] {
        let mut master = Master::with(first, 50);
        for from in pulls {
            master.pull(&client(Broadcasting, 1), from, None).unwrap();
        }
        master.min = 20;
        master.arrive(&client(Broadcasting, 2), 10, None, false);
        assert_eq!(master.missed(), missed, "{first:?}");
    }
}

#[test]
fn inv_acc_4_a_member_that_chooses_deleted_messages_has_not_missed_them() {
    let mut master = Master { min: 20, ..Master::with(Some(First::provisional_if(true, 30)), 50) };
    let member = client(Pull, 1);
    assert_eq!([0, 20].map(|from| master.pull(&member, from, None)), [Err(Lead::Moved(20)), Ok(20..30)]);
    assert_eq!(master.missed(), []);
}

#[test]
fn a_member_may_choose_any_first_offset_up_to_what_its_group_is_owed() {
    for reader in [Push, Pull, Anonymous] {
        let mut master = Master::with(Some(First { offset: 0, choice: Some(20) }), 50);
        let member = client(reader, 1);
        master.table.await_choice("g", &key());
        let outcomes = [21, 20, 30].map(|from| master.pull(&member, from, None));
        assert_eq!(outcomes, [Err(Lead::Retry(20)), Ok(20..30), Ok(30..40)], "{reader:?}");
        assert_eq!(master.missed(), [], "{reader:?}");
    }
}

/// The group has a provisional position at 20. With `has_committed`, it has a firm one in another queue.
fn provisional_at_20(has_committed: bool) -> Master {
    let mut master = Master::with(Some(First::provisional_if(true, 20)), 50);
    master.table.begin_at("g", &QueueKey::new("t", 1), First::provisional_if(!has_committed, 0), &mut Vec::new());
    master
}

#[test]
fn a_first_pull_above_a_provisional_position_is_led_back_once_the_group_has_read_the_topic() {
    for reader in [Pull, SeekingPush] {
        for (has_committed, outcome) in [(true, Err(Lead::Moved(20))), (false, Ok(30..40))] {
            assert_eq!(provisional_at_20(has_committed).pull(&client(reader, 1), 30, None), outcome, "{reader:?}");
        }
    }
}

#[test]
fn a_position_does_not_follow_the_pulls_of_a_member_that_will_commit() {
    for (reader, has_committed, position) in [(Push, false, 20), (Pull, true, 20), (Pull, false, 30)] {
        let mut master = provisional_at_20(has_committed);
        for from in [20, 30] {
            master.pull(&client(reader, 1), from, None).unwrap();
        }
        assert_eq!(master.position(), Some(position), "{reader:?}, has committed: {has_committed}");
    }
}

#[test]
fn a_broadcasting_members_first_pull_begins_its_group_even_at_a_provisional_position() {
    for first in [None, Some(First::provisional_if(true, 0))] {
        assert_eq!(Master::with(first, 50).arrive(&client(Broadcasting, 1), 0, None, true), Arrival::NotBegun);
    }
}
