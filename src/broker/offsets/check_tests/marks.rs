//! Whom a [mark of reused offsets](crate::broker::offsets::reuse) leads back, and when it ends.

use super::Reader::{Anonymous, Broadcasting, Pull};
use super::*;

#[test]
fn a_mark_waits_a_day_for_a_stopped_group_even_if_a_tool_reads() {
    for (pause_ms, outcome) in [(HOUR_MS, Err(Lead::Moved(5))), (2 * DAY_MS, Ok(10..15))] {
        let mut master = after_a_lost_tail(Pull);
        master.pull(&client(Anonymous, 2), 5, None).unwrap();
        master.wait(pause_ms);
        assert_eq!(master.pull(&client(Pull, 3), 10, None), outcome);
    }
}

#[test]
fn a_mark_waits_for_a_group_however_long_its_master_was_stopped() {
    let mut master = after_a_lost_tail(Pull);
    let file = master.file();
    master.wait(2 * DAY_MS);
    master.start(&file, 15, false);
    assert_eq!(master.pull(&client(Pull, 2), 10, None), Err(Lead::Moved(5)));
}

#[test]
fn a_mark_ends_a_minute_after_a_clustering_groups_first_pull() {
    let mut master = Master { end: 50, ..after_a_lost_tail(Pull) };
    let member = client(Pull, 2);
    for from in [5, 15] {
        master.pull(&member, from, None).unwrap();
        master.wait(40_000);
    }
    assert_eq!(master.commit(&member, 40), Admission::Admitted);
}

#[test]
fn a_restart_does_not_prolong_a_mark_that_a_broadcasting_group_has_followed() {
    let mut master = after_a_lost_tail(Broadcasting);
    master.pull(&client(Broadcasting, 2), 5, None).unwrap();
    master.wait(20 * HOUR_MS);
    master.restart(15, false);
    master.wait(20 * HOUR_MS);
    assert_eq!(master.pull(&client(Broadcasting, 3), 10, None), Ok(10..15));
}

#[test]
fn inv_acc_2_a_broadcasting_member_that_has_followed_is_led_back_again_after_a_second_loss() {
    for (pause_ms, end) in [(0, 3), (0, 5), (2 * DAY_MS, 12)] {
        let mut master = after_a_lost_tail(Broadcasting);
        let [stopped, running] = [2, 3].map(|number| client(Broadcasting, number));
        master.pull(&stopped, 5, None).unwrap();
        master.wait(pause_ms);
        master.restart(end, true);
        master.end = 15;

        master.pull(&running, end, None).unwrap();
        master.wait(HOUR_MS);
        assert_eq!(master.pull(&stopped, 15, None), Err(Lead::Retry(end)));
    }
}

/// A foreign client keeps the higher offset in its file. metaq's library drops it.
#[test]
fn a_broadcasting_member_that_restarts_below_its_old_offset_is_led_back_again_unless_it_is_of_the_library() {
    let mut master = Master { end: 50, ..after_a_lost_tail(Broadcasting) };
    let [far, near] = [2, 3].map(|number| client(Broadcasting, number));
    let library = Client { is_of_library: true, ..client(Broadcasting, 4) };
    for (member, old) in [(&far, 40), (&near, 7), (&library, 40)] {
        assert_eq!(master.pull(member, old, None), Err(Lead::Retry(5)));
        assert_eq!(master.pull(member, 5, None), Ok(5..15));
        master.wait(HOUR_MS);
    }
    assert_eq!(master.pull(&far, 15, None), Ok(15..25));

    master.restart(50, false);
    assert_eq!(master.pull(&far, 40, None), Err(Lead::Retry(5)));
    assert_eq!(master.pull(&library, 15, None), Ok(15..25));
}

#[test]
fn a_new_member_may_begin_at_a_commit_above_the_mark_unless_the_group_broadcasts() {
    for (reader, outcome) in [(Pull, Ok(12..15)), (Broadcasting, Err(Lead::Retry(5)))] {
        let mut master = after_a_lost_tail(reader);
        let member = client(reader, 2);
        master.pull(&member, 5, None).unwrap();
        assert_eq!(master.commit(&member, 12), Admission::Admitted);
        assert_eq!(master.pull(&client(reader, 3), 12, None), outcome, "{reader:?}");
    }
}

#[test]
fn a_client_may_commit_up_to_where_it_was_served() {
    for reader in [Pull, Anonymous] {
        let mut master = Master { end: 30, ..after_a_lost_tail(reader) };
        let member = client(reader, 2);
        assert_eq!(master.pull(&member, 5, None), Ok(5..15));
        assert_eq!(master.commit(&member, 12), Admission::Admitted, "{reader:?}");
        assert_eq!(master.arrive(&member, 30, None, false), Arrival::Served);
        assert_eq!(master.commit(&member, 30), Admission::Admitted, "{reader:?}, after a seek to the end");
    }
}

#[test]
fn a_client_without_a_heartbeat_is_not_taken_for_the_member_that_was_given_its_offset() {
    for reader in [Pull, Broadcasting] {
        let mut master = Master { end: 50, ..after_a_lost_tail(reader) };
        for from in [5, 15] {
            master.pull(&client(reader, 2), from, None).unwrap();
        }
        for (connection, from) in [(3, 15), (4, 25)] {
            let outcome = master.pull(&client(Anonymous, connection), from, None);
            assert!(matches!(outcome, Err(Lead::Moved(5) | Lead::Retry(5))), "{reader:?}: {outcome:?}");
        }
    }
}

#[test]
fn a_late_broadcasting_member_that_reads_from_the_mark_before_its_heartbeat_gets_nothing_twice() {
    let mut master = after_a_lost_tail(Broadcasting);
    master.pull(&client(Broadcasting, 2), 5, None).unwrap();
    master.wait(HOUR_MS);
    assert_eq!(master.pull(&client(Anonymous, 3), 5, None), Ok(5..15));
    assert_eq!(master.pull(&client(Broadcasting, 3), 15, None), Ok(15..15));
}

#[test]
fn a_pull_is_saved_if_it_is_the_first_of_its_group_or_of_a_broadcasting_member() {
    for (reader, saves) in [(Pull, [true, false, false]), (Broadcasting, [true, false, true])] {
        let mut master = after_a_lost_tail(reader);
        master.table.take_dirty();
        let is_dirty = [2, 2, 3].map(|number| {
            master.pull(&client(reader, number), 5, None).unwrap();
            master.table.take_dirty()
        });
        assert_eq!(is_dirty, saves, "{reader:?}");
    }
}

#[test]
fn a_mark_ends_when_it_knows_too_many_connections() {
    let mut master = after_a_lost_tail(Pull);
    for number in 3..1_100 {
        master.pull(&client(Pull, number), 5, None).unwrap();
    }
    assert_eq!(master.pull(&client(Pull, 2), 10, None), Ok(10..15));
}

#[test]
fn a_mark_saves_a_bounded_number_of_broadcasting_members() {
    let mut master = after_a_lost_tail(Broadcasting);
    for numbers in [0..600, 600..1_200] {
        for number in numbers {
            master.pull(&client(Broadcasting, number), 5, None).unwrap();
        }
        master.restart(15, false);
    }
    let accounts = StoredOffsets::parse(&master.file()).unwrap().accounts;
    assert_eq!(accounts["t@g"].broadcast[&0].followers.len(), 1_024);
}
