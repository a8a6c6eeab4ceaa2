//! Tests of the [accounts](super::accounts) and of [first positions](super::first): what is recorded as missed, what is
//! saved and copied to slaves, and where a group goes on.

use super::*;
use crate::env::ConnectionId;
use crate::proto::body::accounts::StoredOffsets;
use crate::proto::body::misses::MissCause::{self, RefusedSendBack, RemovedQueue, Retention, Seek};
use crate::proto::body::misses::{LITE_QUEUE, Miss, MissedLiteTopic};

const NOW: Millis = Millis(1_000);
const WALL: Millis = Millis(1_800_000_000_000);
const DAY_MS: i64 = 86_400_000;
const QUEUE: (&str, i32) = ("t", 0);
const SECOND_QUEUE: (&str, i32) = ("t", 1);
/// The end of each queue at the time of a pull.
const END: i64 = 50;

type Step = fn(&mut OffsetTable);

fn key((topic, queue_id): (&str, i32)) -> QueueKey {
    QueueKey::new(topic, queue_id)
}

fn provisional(offset: i64) -> First {
    First::provisional_if(true, offset)
}

/// A table in which the group `g` has these positions in the first queues of the topic `t`.
fn begun(firsts: &[First]) -> OffsetTable {
    let mut table = OffsetTable::new(1, 100);
    for (queue_id, first) in (0..).zip(firsts) {
        table.begin_at("g", &key(("t", queue_id)), *first, &mut Vec::new());
    }
    table
}

/// A start after a power cut that has left five messages in each queue.
fn after_a_crash() -> TakeOver<'static> {
    TakeOver {
        may_reuse: true,
        may_lack_retries: false,
        slaves_serve: false,
        is_log_empty: false,
        offsets_of: &|_, _| 0..5,
        broadcasts: &|_, _| false,
        now: NOW,
        wall: WALL,
    }
}

/// A visit over the connection 1.
fn by(reader: Reader) -> Visit<'static> {
    Visit {
        reader,
        client: None,
        connection: ConnectionId(1),
        is_of_library: false,
        drops_failures: false,
        finished: None,
        min: 0,
        end: END,
        now: NOW,
        wall: WALL,
    }
}

/// A member of `g` pulls up to ten messages. Returns the offset to which it is led, unless it is served.
fn pull(table: &mut OffsetTable, queue: (&str, i32), from: i64, visit: Visit<'_>) -> Option<i64> {
    let member: Arc<str> = "member".into();
    let topic: Arc<str> = queue.0.into();
    let visit = Visit { client: Some(&member), ..visit };
    let by = Who::Member(&member);
    let step =
        PullStep { group: "g", topic: &topic, queue_id: queue.1, from, commit: visit.finished, by, holder: None };
    let lead = table.on_pull(step, Some(&visit), false, NOW, &mut Vec::new()).lead();
    if let Some(Lead::Moved(to) | Lead::Retry(to)) = lead {
        return Some(to);
    }
    table.on_handed("g", queue, from..END.min(from + 10), (visit.reader, visit.connection));
    None
}

fn commit(table: &mut OffsetTable, queue: (&str, i32), offset: i64) {
    assert_eq!(table.commit("g", queue, offset, (Who::Other, None), NOW, &mut Vec::new()), Commit::Stored);
}

fn record(table: &mut OffsetTable, offsets: Range<i64>, cause: MissCause) {
    table.add_miss("g", &key(QUEUE), Miss::new(offsets, cause, WALL), &mut Vec::new());
}

fn dismiss(table: &mut OffsetTable, offsets: Range<i64>, cause: MissCause) {
    table.end_miss("g", &key(QUEUE), &Miss::new(offsets, cause, WALL), &mut Vec::new());
}

fn offset_of(table: &OffsetTable) -> Option<i64> {
    table.committed_offset("g", QUEUE.0, QUEUE.1)
}

fn missed(table: &OffsetTable) -> Vec<Range<i64>> {
    table.misses("g").flat_map(|queue| queue.misses).map(|miss| miss.from..miss.to).collect()
}

/// The offsets and accounts that are saved and copied, without the data version.
fn stored(table: &mut OffsetTable) -> StoredOffsets {
    let (mut page, _) = table.page(None, usize::MAX, WALL, true);
    page.offsets.data_version = None;
    page
}

#[test]
fn each_change_of_a_position_or_an_account_is_saved_and_copied_to_slaves() {
    let steps: &[(&str, Step)] = &[
        ("a first position", |table| table.begin_at("g", &key(QUEUE), provisional(20), &mut Vec::new())),
        ("a second one", |table| table.begin_at("g", &key(SECOND_QUEUE), provisional(20), &mut Vec::new())),
        ("a first pull", |table| _ = pull(table, QUEUE, 20, by(Reader::Pull))),
        ("a further pull", |table| _ = pull(table, QUEUE, 30, by(Reader::Pull))),
        ("a commit at the provisional position", |table| commit(table, QUEUE, 30)),
        ("a commit in a pull", |table| _ = pull(table, QUEUE, 40, Visit { finished: Some(40), ..by(Reader::Pull) })),
        ("a miss", |table| record(table, 0..20, Seek)),
        ("a pull of missed messages", |table| _ = pull(table, QUEUE, 0, by(Reader::Pull))),
        ("a dismissal", |table| dismiss(table, 10..20, Seek)),
        ("progress by POP", |table| table.follow_ledger("g", &key(QUEUE), 45, &mut Vec::new())),
        ("a mark of reused offsets", |table| table.begin_anew(("g", &key(("t", 2))), 0, false, NOW, WALL)),
        ("its end after a day", |table| table.on_scan(NOW.plus(DAY_MS), WALL.plus(DAY_MS))),
    ];
    let mut master = begun(&[]);
    let mut slave = begun(&[]).with_role(Role::slave(1));
    for (name, step) in steps {
        let before = stored(&mut master);
        let changes = master.changes();
        step(&mut master);
        let after = stored(&mut master);
        assert_ne!(after, before, "{name}");
        assert!(master.take_dirty() && master.changes() > changes, "{name}");

        slave.mirror(&after.offsets, NOW, &mut Vec::new());
        slave.follow_accounts(after.accounts.clone(), NOW);
        assert!(slave.take_dirty(), "{name}");
        assert_eq!(stored(&mut slave), after, "{name}");
    }
}

#[test]
fn a_commit_at_a_slave_is_firm_there_and_at_the_returning_master_but_a_copied_position_is_not() {
    fn follow(slave: &mut OffsetTable, master: &mut OffsetTable, teller: Teller) {
        let StoredOffsets { offsets, accounts, .. } = stored(master);
        slave.follow(offsets, teller, NOW, &mut Vec::new());
        slave.follow_accounts(accounts, NOW);
    }
    let mut slave = begun(&[]).with_role(Role::slave(1));
    follow(&mut slave, &mut begun(&[provisional(30); 2]), Teller::Unknown);
    commit(&mut slave, QUEUE, 40);

    let mut master = begun(&[provisional(20); 2]);
    follow(&mut slave, &mut master, Teller::Restarted);
    master.catch_up(&slave.kept(None, 1_000, NOW).0, |_, _| END, &mut Vec::new());
    for table in [slave, master] {
        assert_eq!([QUEUE, SECOND_QUEUE].map(|queue| table.firm_offset("g", &key(queue))), [Some(40), None]);
    }
}

#[test]
fn accounts_count_towards_the_size_of_a_page() {
    let mut table = begun(&[]);
    for group in ["g", "h"] {
        for from in (0..100).step_by(2) {
            table.add_miss(group, &key(QUEUE), Miss::new(from..from + 1, Seek, WALL), &mut Vec::new());
        }
    }
    let (page, next) = table.page(None, 1_000, WALL, true);
    assert_eq!((page.accounts.len(), next.as_deref()), (1, Some("t@g")));
}

#[test]
fn a_miss_is_listed_and_counted_until_its_messages_are_gone_or_can_be_read() {
    let steps: &[(&str, Step, i64)] = &[
        ("a scan", |table| table.on_scan(NOW, WALL), 9),
        ("another topic is deleted", |table| table.remove_topic("u"), 9),
        ("a power cut takes the last four", |table| _ = table.take_over(after_a_crash()), 5),
        ("POP reads a removed queue", |table| table.follow_ledger("g", &key(QUEUE), 3, &mut Vec::new()), 3),
        ("the topic is deleted", |table| table.remove_topic("t"), 0),
    ];
    for (name, step, count) in steps {
        let mut table = begun(&[First::at(3)]);
        record(&mut table, 0..3, Seek);
        record(&mut table, 3..9, RemovedQueue);
        step(&mut table);
        assert_eq!(Vec::from_iter(missed(&table).into_iter().flatten()), Vec::from_iter(0..*count), "{name}");
        assert_eq!(table.miss_counts().values().sum::<i64>(), *count, "{name}");
    }
}

#[test]
fn a_miss_in_a_lite_topic_outlasts_a_crash_and_the_dismissal_of_another() {
    let out = &mut Vec::new();
    let queue = key(("t", LITE_QUEUE));
    let [dismissed, kept] = [1, 2].map(|incarnation| Miss {
        lite: Some(MissedLiteTopic { name: "chat".into(), incarnation }),
        ..Miss::new(0..9, Retention, WALL)
    });
    let mut table = begun(&[]);
    assert_eq!([&dismissed, &kept].map(|miss| table.add_miss("g", &queue, miss.clone(), out)), [9, 9]);
    table.take_over(after_a_crash());
    table.end_miss("g", &queue, &dismissed, out);
    assert_eq!(Vec::from_iter(table.misses("g").flat_map(|queue| queue.misses)), [kept]);
}

#[test]
fn a_dismissal_ends_only_what_it_names_and_moves_the_group_past_nothing_else() {
    for (position, recorded, (offsets, cause), moved_to, left) in [
        (10, vec![(10..20, Seek)], (10..20, Retention), 10, Some(10..20)),
        (0, vec![(10..20, RemovedQueue)], (0..10, RemovedQueue), 0, Some(10..20)),
        (10, vec![(10..20, RemovedQueue), (30..40, Seek)], (10..50, RemovedQueue), 20, Some(30..40)),
        (10, vec![(10..30, RemovedQueue)], (20..30, RemovedQueue), 10, Some(10..20)),
        (10, vec![(10..30, RemovedQueue)], (10..20, RemovedQueue), 20, Some(20..30)),
        (10, vec![(0..5, Seek), (10..30, RemovedQueue)], (10..30, RemovedQueue), 30, Some(0..5)),
        (0, vec![(10..20, Seek)], (10..20, Seek), 0, None),
        (40, vec![(10..20, Seek)], (10..20, Seek), 40, None),
        (10, vec![(10..11, RefusedSendBack)], (10..11, RefusedSendBack), 10, None),
    ] {
        let case = format!("{offsets:?} of {recorded:?} at {position}");
        let mut table = begun(&[First::at(position)]);
        recorded.into_iter().for_each(|(offsets, cause)| record(&mut table, offsets, cause));
        dismiss(&mut table, offsets, cause);
        assert_eq!((offset_of(&table), missed(&table)), (Some(moved_to), Vec::from_iter(left)), "{case}");
    }
}

#[test]
fn a_dismissal_does_not_move_a_group_past_messages_that_it_was_reset_to() {
    let mut table = begun(&[First::at(30)]);
    record(&mut table, 10..20, Seek);
    table.reset("g", QUEUE, 10, &mut Vec::new());
    dismiss(&mut table, 10..20, Seek);
    assert_eq!((offset_of(&table), missed(&table)), (Some(10), vec![]));
}

#[test]
fn inv_acc_4_a_removed_queue_is_missed_only_where_it_has_unread_messages() {
    for (position, unread) in [(0, Some(20..50)), (30, Some(30..50)), (50, None)] {
        let mut table = begun(&[First::at(position)]);
        table.note_stranded(("g", &key(QUEUE)), Some(20..50), WALL, &mut Vec::new());
        assert_eq!(missed(&table), Vec::from_iter(unread), "at {position}");
    }
}

#[test]
fn inv_acc_4_what_a_group_was_handed_or_is_not_owed_is_no_miss() {
    let steps: &[(&str, Step)] = &[
        ("an empty range", |table| record(table, 9..9, Retention)),
        ("a commit from before a reset", |table| {
            table.reset("g", QUEUE, 0, &mut Vec::new());
            table.admit("g", QUEUE, 30, &by(Reader::Pull), &mut Vec::new());
        }),
        ("an earlier start that a reset has overridden", |table| {
            table.reset("g", QUEUE, 30, &mut Vec::new());
            table.begin_earlier(("g", &key(QUEUE)), 1..3, true, WALL, &mut Vec::new());
        }),
        ("a member returns from the slave that it was sent to", |table| {
            table.take_over(after_a_crash());
            table.allow("g", QUEUE, i64::MAX);
            assert_eq!(pull(table, QUEUE, 30, by(Reader::Pull)), None);
        }),
        ("a member has read at a slave while the master started", |table| {
            table.take_over(TakeOver { may_reuse: false, slaves_serve: true, ..after_a_crash() });
            assert_eq!(pull(table, QUEUE, 30, by(Reader::Pull)), None);
        }),
    ];
    for (name, step) in steps {
        let mut table = begun(&[First::at(3)]);
        step(&mut table);
        assert_eq!(table.misses("g").next(), None, "{name}");
    }
}

#[test]
fn the_broker_retries_by_itself_only_the_messages_whose_send_back_it_has_refused() {
    let mut table = begun(&[First::at(0)]);
    record(&mut table, 1..2, RefusedSendBack);
    record(&mut table, 5..9, Seek);
    let merged = Miss { count: 2, ..Miss::new(20..30, RefusedSendBack, WALL) };
    table.add_miss("g", &key(QUEUE), merged, &mut Vec::new());
    assert_eq!(table.refused_send_backs("g"), [(key(QUEUE), 1..2)]);
}

#[test]
fn inv_acc_2_a_reused_offset_is_served_only_if_this_master_has_lately_told_it_for_that_connection_and_queue() {
    /// The connection and the queue for which the offset is told, what happens then, and where the pull is led.
    type Case = (u64, (&'static str, i32), Step, Option<i64>);
    let cases: &[Case] = &[
        (1, QUEUE, |table| table.on_told(ConnectionId(1), SECOND_QUEUE, 9), None),
        (1, QUEUE, |table| table.on_scan(NOW, WALL), None),
        (1, QUEUE, |table| table.remove_topic("u"), None),
        (2, QUEUE, |_| {}, Some(5)),
        (1, SECOND_QUEUE, |_| {}, Some(5)),
        (1, ("u", 0), |_| {}, Some(5)),
        (1, QUEUE, |table| _ = table.take_over(after_a_crash()), Some(5)),
        (1, QUEUE, |table| (2..100_000).for_each(|other| table.on_told(ConnectionId(other), QUEUE, 7)), Some(5)),
    ];
    for (row, (connection, queue, then, led_to)) in cases.iter().enumerate() {
        let mut table = begun(&[First::at(0)]);
        table.take_over(after_a_crash());
        table.on_told(ConnectionId(*connection), *queue, 7);
        then(&mut table);
        assert_eq!(pull(&mut table, QUEUE, 7, by(Reader::Pull)), *led_to, "row {row}");
    }
}

#[test]
fn inv_sb_2_a_log_that_may_lack_retries_leads_members_back_to_the_groups_position() {
    for (may_lack_retries, led_to) in [(true, Some(2)), (false, None)] {
        let mut table = begun(&[First::at(2)]);
        table.take_over(TakeOver { may_lack_retries, ..after_a_crash() });
        assert_eq!(pull(&mut table, QUEUE, 5, by(Reader::Push)), led_to);
    }
}

#[test]
fn a_group_that_begins_hours_after_a_takeover_is_owed_all_since_only_if_messages_are_known_to_be_lost() {
    for may_lack_retries in [true, false] {
        let mut table = begun(&[]);
        table.take_over(TakeOver { may_lack_retries, ..after_a_crash() });
        assert_eq!(table.latest_start(WALL.plus(DAY_MS / 2)).is_some(), may_lack_retries);
    }
}

#[test]
fn inv_acc_4_a_position_from_a_deleted_topic_goes_on_at_the_new_queues_origin_and_has_missed_nothing() {
    for (first, position) in [(First::at(3), 10), (provisional(3), 10), (First::at(12), 12)] {
        let mut table = begun(&[first]);
        table.take_over(TakeOver { offsets_of: &|_, _| 10..15, ..after_a_crash() });
        assert_eq!(offset_of(&table), Some(position), "{first:?}");
        assert_eq!(pull(&mut table, QUEUE, position, Visit { min: 10, ..by(Reader::Push) }), None, "{first:?}");
        assert_eq!((offset_of(&table), missed(&table)), (Some(position), vec![]), "{first:?}");
    }
}

#[test]
fn a_master_knows_when_its_log_began_only_if_it_found_it_empty() {
    let mut table = begun(&[]);
    for (is_log_empty, began) in [(true, Some(WALL)), (false, None)] {
        table.take_over(TakeOver { is_log_empty, ..after_a_crash() });
        assert_eq!(table.log_began(), began);
    }
}

#[test]
fn a_group_that_tools_share_gets_no_account() {
    for (group, has_account) in [("g", true), ("TOOLS_CONSUMER", false), ("g@broadcast", false)] {
        let mut table = begun(&[]);
        table.commit(group, QUEUE, 3, (Who::Other, None), NOW, &mut Vec::new());
        table.take_over(after_a_crash());
        assert_eq!(stored(&mut table).accounts.len(), usize::from(has_account), "{group}");
    }
}

#[test]
fn marks_leave_half_of_the_table_to_commits() {
    let mut table = OffsetTable::new(1, 4);
    (0..4).for_each(|queue_id| table.begin_anew(("other", &key(("t", queue_id))), 0, true, NOW, WALL));
    commit(&mut table, QUEUE, 1);
    commit(&mut table, SECOND_QUEUE, 1);
}

#[test]
fn inv_acc_2_a_commit_that_would_skip_messages_does_not_count_in_a_pull_either() {
    let mut table = begun(&[First::at(0)]);
    pull(&mut table, QUEUE, 0, Visit { finished: Some(30), ..by(Reader::Push) });
    assert_eq!(offset_of(&table), Some(0));
}

#[test]
fn a_member_that_may_have_dropped_failures_is_led_back_on_its_old_connection_too() {
    let member = Visit { drops_failures: true, ..by(Reader::Push) };
    let mut table = begun(&[First::at(0)]);
    assert_eq!([0, 10].map(|from| pull(&mut table, QUEUE, from, member)), [None, None]);
    table.expect_drops("g");
    assert_eq!(pull(&mut table, QUEUE, 20, member), Some(0));
}

#[test]
fn a_reset_is_to_be_sent_to_the_queues_owner_until_a_pull_has_fetched_it() {
    let mut table = begun(&[First::at(10)]);
    table.reset("g", QUEUE, 11, &mut Vec::new());
    assert_eq!(table.untold_reset("g", QUEUE), Some(11));
    assert_eq!(pull(&mut table, QUEUE, 40, by(Reader::Push)), Some(11));
    assert_eq!(table.untold_reset("g", QUEUE), None);
}

#[test]
fn inv_acc_1_a_member_is_not_served_before_its_group_has_begun() {
    let topic: Arc<str> = QUEUE.0.into();
    let step = PullStep { group: "g", topic: &topic, queue_id: 0, from: 0, commit: None, by: Who::Other, holder: None };
    for (mut table, arrival) in [(begun(&[]), Arrival::NotBegun), (begun(&[First::at(0)]), Arrival::Served)] {
        assert_eq!(table.on_pull(step, Some(&by(Reader::Push)), true, NOW, &mut Vec::new()), arrival);
    }
}

#[test]
fn inv_acc_1_the_position_in_an_added_queue_is_saved_at_once() {
    let mut out = Vec::new();
    let mut table = begun(&[First::at(20)]);
    table.on_queues_added(&Arc::from("t"), &[(1, 0)], Vec::new(), &mut out);
    assert_eq!(table.firm_offset("g", &key(SECOND_QUEUE)), Some(0));
    assert_eq!(out, [Effect::PersistOffsets]);
}

#[test]
fn a_group_is_owed_all_of_its_own_retries_whatever_offset_a_member_brings() {
    let member = Visit { min: 2, ..by(Reader::SeekingPush) };
    for (topic, first) in [("%RETRY%g", Some(2)), ("%RETRY%other", None)] {
        let mut table = begun(&[]);
        table.begin_in_retries("g", &key((topic, 0)), 7, &member);
        assert_eq!(table.committed_offset("g", topic, 0), first, "{topic}");
        assert_eq!(pull(&mut table, (topic, 0), 7, member), first, "{topic}");
    }
}

#[test]
fn a_position_is_provisional_until_a_commit_is_stored() {
    let queue = key(QUEUE);
    let mut table = begun(&[provisional(20)]);
    table.expect_readers("g", SECOND_QUEUE);
    for (holder, firm) in [(Some("another member"), None), (None, Some(25))] {
        table.commit("g", QUEUE, 25, (Who::Other, holder), NOW, &mut Vec::new());
        assert_eq!(table.firm_offset("g", &queue), firm);
        assert_eq!(table.leaves_choice("g", &queue, 0), firm.is_none());
        assert_eq!(table.is_all_provisional("g", "t"), firm.is_none());
    }
}

#[test]
fn inv_acc_2_a_later_first_offset_in_a_further_queue_is_led_back_and_only_commits_move_a_group_that_commits() {
    for (has_committed, position) in [(false, 30), (true, 20)] {
        let mut table = begun(&[provisional(20); 2]);
        pull(&mut table, SECOND_QUEUE, 20, by(Reader::Pull));
        if has_committed {
            commit(&mut table, SECOND_QUEUE, 25);
        }
        assert_eq!([30, 20, 30].map(|from| pull(&mut table, QUEUE, from, by(Reader::Pull))), [Some(20), None, None]);
        assert_eq!(offset_of(&table), Some(position));
    }
}

#[test]
fn a_push_consumers_pull_does_not_move_a_provisional_position_past_unfinished_messages() {
    let mut table = begun(&[provisional(2)]);
    table.take_over(after_a_crash());
    assert_eq!(pull(&mut table, QUEUE, 5, by(Reader::Push)), None);
    assert_eq!(offset_of(&table), Some(2));
}

#[test]
fn inv_acc_2_a_member_cannot_choose_a_first_offset_above_the_end_that_a_lost_tail_has_left() {
    let mut table = begun(&[provisional(20)]);
    table.lower_to_ends(|_, _| 5);
    table.take_over(after_a_crash());
    table.await_choice("g", &key(QUEUE));
    table.on_told(ConnectionId(1), QUEUE, 15);
    assert_eq!(pull(&mut table, QUEUE, 15, by(Reader::Pull)), Some(5));
}

#[test]
fn a_member_may_seek_once_it_has_chosen_its_first_offset() {
    let choices: [Step; 2] = [|table| _ = pull(table, QUEUE, 20, by(Reader::Pull)), |table| commit(table, QUEUE, 30)];
    for (choose, unfinished) in choices.into_iter().zip([20, 30]) {
        let mut table = begun(&[provisional(20)]);
        table.await_choice("g", &key(QUEUE));
        choose(&mut table);
        assert_eq!(pull(&mut table, QUEUE, 45, by(Reader::Pull)), None);
        assert_eq!(missed(&table), [Range { start: unfinished, end: 45 }]);
    }
}

#[test]
fn an_earlier_start_is_saved_and_moves_a_group_that_has_not_committed_back_and_never_forward() {
    for (first, has_pulled, position) in [
        (provisional(6), false, 2),
        (provisional(6), true, 2),
        (First { offset: 0, choice: Some(6) }, false, 0),
        (First::at(6), false, 2),
    ] {
        let mut table = begun(&[first]);
        if has_pulled {
            pull(&mut table, QUEUE, 6, by(Reader::Pull));
        }
        table.take_dirty();
        table.begin_earlier(("g", &key(QUEUE)), 2..6, false, WALL, &mut Vec::new());
        assert!(table.take_dirty(), "{first:?}");
        assert_eq!(offset_of(&table), Some(position), "{first:?}");
        assert_eq!(pull(&mut table, QUEUE, 6, by(Reader::Push)), Some(2), "{first:?}");
    }

    let mut table = begun(&[First::at(2)]);
    let later_start = Range { start: 6, end: 2 };
    table.begin_earlier(("g", &key(QUEUE)), later_start, true, WALL, &mut Vec::new());
    assert_eq!(offset_of(&table), Some(2));
}
