//! Tests of the [check](super::check): a table of its cases, and a seeded model of a group and its log.

mod jumps;
mod leading;
mod marks;

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::*;
use crate::env::ConnectionId;
use crate::proto::body::accounts::StoredOffsets;
use crate::proto::body::config_files::ConfigFile;
use crate::proto::body::misses::{Miss, MissCause};

const WALL: i64 = 1_800_000_000_000;
const QUEUE: (&str, i32) = ("t", 0);
const HOUR_MS: i64 = 3_600_000;
const DAY_MS: i64 = 24 * HOUR_MS;

/// A master with one queue, which the group `g` reads.
struct Master {
    table: OffsetTable,
    min: i64,
    end: i64,
    now: Millis,
    broadcasts: bool,
}

#[derive(Clone)]
struct Client {
    reader: Reader,
    id: Option<Arc<str>>,
    connection: ConnectionId,
    is_of_library: bool,
    drops_failures: bool,
}

fn client(reader: Reader, number: u64) -> Client {
    let id = (reader != Reader::Anonymous).then(|| format!("client-{number}").into());
    Client { reader, id, connection: ConnectionId(number), is_of_library: false, drops_failures: false }
}

fn key() -> QueueKey {
    QueueKey::new(QUEUE.0, QUEUE.1)
}

impl Master {
    fn with(first: Option<First>, end: i64) -> Master {
        let mut table = OffsetTable::new(1, 100);
        first.into_iter().for_each(|first| table.begin_at("g", &key(), first, &mut Vec::new()));
        Master { table, min: 0, end, now: Millis(1_000), broadcasts: false }
    }

    fn wall(&self) -> Millis {
        Millis(WALL + self.now.0)
    }

    fn wait(&mut self, ms: i64) {
        self.now = self.now.plus(ms);
    }

    fn visit<'a>(&self, client: &'a Client, finished: Option<i64>) -> Visit<'a> {
        let Master { min, end, now, .. } = *self;
        let Client { reader, connection, drops_failures, .. } = *client;
        Visit {
            reader,
            client: client.id.as_ref(),
            connection,
            is_of_library: client.is_of_library,
            drops_failures,
            finished,
            min,
            end,
            now,
            wall: self.wall(),
        }
    }

    /// Begins a pull, and reads nothing.
    fn arrive(&mut self, client: &Client, from: i64, finished: Option<i64>, may_begin: bool) -> Arrival {
        let topic = QUEUE.0.into();
        let by = client.id.as_ref().map_or(Who::Other, Who::Member);
        let commit = finished.filter(|offset| from.max(*offset) <= self.end);
        let step = PullStep { group: "g", topic: &topic, queue_id: 0, from, commit, by, holder: None };
        let visit = self.visit(client, finished);
        self.table.on_pull(step, Some(&visit), may_begin, self.now, &mut Vec::new())
    }

    /// Pulls up to ten messages, and returns their offsets.
    fn pull(&mut self, client: &Client, from: i64, finished: Option<i64>) -> Result<Range<i64>, Lead> {
        if let Some(lead) = self.arrive(client, from, finished, false).lead() {
            return Err(lead);
        }
        if from < self.min {
            return Err(Lead::Moved(self.min));
        }
        let read = from..self.end.min(from + 10);
        self.table.on_handed("g", QUEUE, read.clone(), (client.reader, client.connection));
        Ok(read)
    }

    fn commit(&mut self, client: &Client, offset: i64) -> Admission {
        let visit = self.visit(client, None);
        let admission = self.table.admit("g", QUEUE, offset, &visit, &mut Vec::new());
        if admission == Admission::Admitted {
            let by = client.id.as_ref().map_or(Who::Other, Who::Member);
            self.table.commit("g", QUEUE, offset, (by, None), self.now, &mut Vec::new());
        }
        admission
    }

    fn file(&mut self) -> Vec<u8> {
        self.table.page(None, usize::MAX, Millis(WALL), true).0.print()
    }

    /// Starts again from `file`, with a queue that ends at `end`.
    fn start(&mut self, file: &[u8], end: i64, may_reuse: bool) {
        let StoredOffsets { mut offsets, accounts, .. } = StoredOffsets::parse(file).unwrap();
        lower_to_ends(&mut offsets, |_, _| end);
        self.table = OffsetTable::load(offsets, 1, 100).with_accounts(accounts);
        self.table.expect_readers("g", QUEUE);
        self.end = end;
        let broadcasts = self.broadcasts;
        self.table.take_over(TakeOver {
            may_reuse,
            may_lack_retries: false,
            slaves_serve: false,
            is_log_empty: false,
            offsets_of: &|_, _| 0..end,
            broadcasts: &|_, _| broadcasts,
            now: self.now,
            wall: self.wall(),
        });
    }

    fn restart(&mut self, end: i64, may_reuse: bool) {
        let file = self.file();
        self.start(&file, end, may_reuse);
    }

    fn position(&self) -> Option<i64> {
        self.table.committed_offset("g", QUEUE.0, QUEUE.1)
    }

    fn missed(&self) -> Vec<(Range<i64>, MissCause)> {
        self.table.misses("g").flat_map(|queue| queue.misses).map(|miss| (miss.from..miss.to, miss.cause)).collect()
    }
}

/// A member has read and committed ten messages. A power cut has taken the last five, and ten more were sent.
fn after_a_lost_tail(reader: Reader) -> Master {
    let broadcasts = reader == Reader::Broadcasting;
    let mut master = Master { broadcasts, ..Master::with((!broadcasts).then_some(First::at(0)), 10) };
    let member = client(reader, 1);
    master.pull(&member, 0, None).unwrap();
    if !broadcasts {
        master.commit(&member, 10);
    }
    master.restart(5, true);
    master.end = 15;
    master
}

#[test]
fn inv_acc_2_an_offset_from_a_lost_tail_is_led_back_for_every_kind_of_consumer() {
    for (reader, finished, lead) in [
        (Reader::Push, Some(10), Lead::Moved(5)),
        (Reader::Push, Some(3), Lead::Moved(3)),
        (Reader::SeekingPush, Some(10), Lead::Moved(5)),
        (Reader::Pull, None, Lead::Moved(5)),
        (Reader::Anonymous, None, Lead::Moved(5)),
        (Reader::Broadcasting, None, Lead::Retry(5)),
    ] {
        for end in [8, 15] {
            let mut master = Master { end, ..after_a_lost_tail(reader) };
            let member = client(reader, 2);
            assert_eq!(master.pull(&member, 10, finished), Err(lead), "{reader:?}");
            assert_eq!(master.pull(&member, 5, None), Ok(5..end), "{reader:?}");
            assert_eq!((master.pull(&member, end, None), master.missed()), (Ok(end..end), vec![]), "{reader:?}");
        }
    }
}

#[test]
fn a_member_that_has_followed_may_commit_its_old_offset_at_once_only_if_it_is_of_the_library() {
    for (reader, id, admission) in [
        (Reader::SeekingPush, "host@0123456789abcdef", Admission::Admitted),
        (Reader::Push, "host@1234", Admission::Ignored),
    ] {
        let mut master = Master { end: 10, ..after_a_lost_tail(reader) };
        let member = Client { id: Some(id.into()), is_of_library: reader == Reader::SeekingPush, ..client(reader, 2) };
        assert_eq!(master.pull(&member, 10, None), Err(Lead::Moved(5)));
        assert_eq!(master.commit(&member, 10), Admission::Ignored, "{id}");
        assert_eq!(master.pull(&member, 5, None), Ok(5..10));
        assert_eq!(master.commit(&member, 10), admission, "{id}");
    }
}

#[test]
fn a_mark_outlasts_a_second_crash_and_another_members_progress() {
    let mut master = after_a_lost_tail(Reader::Pull);
    master.restart(15, true);
    assert_eq!(master.pull(&client(Reader::Pull, 2), 5, None), Ok(5..15));
    assert_eq!(master.pull(&client(Reader::Pull, 3), 10, None), Err(Lead::Moved(5)));
    master.now = master.now.plus(RESET_GUARD_MS as i64 + 1);
    assert_eq!(master.pull(&client(Reader::Pull, 4), 10, None), Ok(10..15));
}

#[test]
fn an_offset_that_this_log_has_given_is_served_also_over_a_new_connection() {
    let mut master = after_a_lost_tail(Reader::Pull);
    master.table.on_told(ConnectionId(2), QUEUE, 7);
    let member = client(Reader::Pull, 2);
    assert_eq!(master.pull(&member, 7, None), Ok(7..15));
    let reconnected = Client { connection: ConnectionId(3), ..member };
    assert_eq!(master.pull(&reconnected, 12, None), Ok(12..15));
}

#[test]
fn a_stale_commit_does_not_count_before_or_after_the_member_is_led_back() {
    let mut master = after_a_lost_tail(Reader::Pull);
    let member = client(Reader::Pull, 2);
    assert_eq!(master.commit(&client(Reader::Anonymous, 2), 10), Admission::Refused);
    assert_eq!(master.commit(&member, 10), Admission::Ignored);
    master.pull(&member, 10, None).unwrap_err();
    master.pull(&member, 5, None).unwrap();
    assert_eq!((master.commit(&member, 10), master.position()), (Admission::Ignored, Some(5)));
    assert_eq!((master.commit(&member, 15), master.position()), (Admission::Admitted, Some(15)));

    let mut master = after_a_lost_tail(Reader::Pull);
    master.now = master.now.plus(120_000);
    assert_eq!(master.commit(&client(Reader::Anonymous, 2), 10), Admission::Admitted, "a tool's");
}

#[test]
fn a_stopped_broadcasting_member_is_led_back_for_a_day_and_a_running_one_only_once() {
    let mut master = after_a_lost_tail(Reader::Broadcasting);
    let [running, stopped, late] = [2, 3, 4].map(|number| client(Reader::Broadcasting, number));
    master.pull(&running, 5, None).unwrap();
    for may_reuse in [false, true] {
        master.now = master.now.plus(3_600_000);
        master.restart(15, may_reuse);
        assert_eq!(master.pull(&running, 15, None), Ok(15..15));
    }
    master.now = master.now.plus(3_600_000);
    assert_eq!(master.pull(&stopped, 10, None), Err(Lead::Retry(5)));
    master.now = master.now.plus(86_400_000);
    assert_eq!(master.pull(&late, 10, None), Ok(10..15));
}

#[test]
fn a_broadcasting_member_that_restarts_under_a_new_id_gets_nothing_twice() {
    for (ids, is_of_library) in [
        (["10.0.0.1@00000000000000aa", "10.0.0.1@00000000000000bb"], true),
        (["71-10.0.0.1@DEFAULT", "72-10.0.0.1@DEFAULT"], false),
        (["10.0.0.1@71#DEFAULT", "10.0.0.1@72#DEFAULT"], false),
    ] {
        let mut master = after_a_lost_tail(Reader::Broadcasting);
        let named = |number: u64, id: &str| Client { id: Some(id.into()), ..client(Reader::Broadcasting, number) };
        master.pull(&Client { is_of_library, ..named(2, ids[0]) }, 5, None).unwrap();
        master.now = master.now.plus(3_600_000);
        assert_eq!(master.pull(&Client { is_of_library, ..named(3, ids[1]) }, 12, None), Ok(12..15), "{ids:?}");
        assert_eq!(master.pull(&named(4, "10.0.0.2@DEFAULT"), 12, None), Err(Lead::Retry(5)));
        assert_eq!(master.pull(&named(5, "10.0.0.1@OTHER"), 12, None), Err(Lead::Retry(5)));
    }
}

#[test]
fn a_stopped_broadcasting_member_that_pulls_before_its_heartbeat_is_led_back_after_it() {
    let mut master = after_a_lost_tail(Reader::Broadcasting);
    master.pull(&client(Reader::Broadcasting, 2), 5, None).unwrap();
    master.now = master.now.plus(3_600_000);
    assert_eq!(master.pull(&client(Reader::Anonymous, 3), 10, None), Ok(10..15));
    assert_eq!(master.pull(&client(Reader::Broadcasting, 3), 15, None), Err(Lead::Retry(5)));
    assert_eq!(master.pull(&client(Reader::Anonymous, 4), 50, None), Err(Lead::Retry(5)));

    master.table.on_told(ConnectionId(5), QUEUE, 12);
    master.pull(&client(Reader::Anonymous, 5), 12, None).unwrap();
    assert_eq!(master.pull(&client(Reader::Broadcasting, 5), 15, None), Ok(15..15), "a new member");
}

#[test]
fn a_pull_consumer_beyond_the_end_gets_code_21_and_goes_on_after_what_it_has_read() {
    for reader in [Reader::Pull, Reader::Anonymous] {
        let mut master = Master::with(Some(First::at(0)), 50);
        let consumer = client(reader, 1);
        master.commit(&consumer, 0);
        assert_eq!([0, 10].map(|from| master.pull(&consumer, from, None)), [Ok(0..10), Ok(10..20)]);
        assert_eq!(master.pull(&consumer, 1000, None), Err(Lead::Moved(20)), "{reader:?}");
    }
}

#[test]
fn a_client_that_follows_only_code_21_goes_back_to_the_groups_position() {
    let mut master = after_a_lost_tail(Reader::Pull);
    let member = client(Reader::Pull, 2);
    master.commit(&member, 3);
    assert_eq!([0, 0].map(|_| master.pull(&member, 10, None)), [Err(Lead::Retry(5)), Err(Lead::Moved(3))]);
}

#[test]
fn inv_acc_3_a_jump_is_led_back_or_recorded() {
    for (reader, outcome, missed) in [
        (Reader::Push, Err(Lead::Moved(10)), vec![]),
        (Reader::SeekingPush, Ok(30..40), vec![(0..30, MissCause::Seek)]),
        (Reader::Pull, Ok(30..40), vec![(0..30, MissCause::Seek)]),
        (Reader::Broadcasting, Ok(30..40), vec![]),
        (Reader::Anonymous, Ok(30..40), vec![]),
    ] {
        let mut master = Master::with(Some(First::at(0)), 50);
        master.pull(&client(Reader::Push, 1), 0, None).unwrap();
        let finished = (reader == Reader::Push).then_some(10);
        assert_eq!((master.pull(&client(reader, 2), 30, finished), master.missed()), (outcome, missed), "{reader:?}");
        if matches!(reader, Reader::Broadcasting | Reader::Anonymous) {
            assert!(master.pull(&client(Reader::Push, 1), 40, None).is_err(), "{reader:?} has moved the frontier");
        }
    }
}

#[test]
fn what_a_member_has_read_before_its_heartbeat_is_no_jump() {
    let mut master = Master::with(Some(First::at(0)), 50);
    master.pull(&client(Reader::Anonymous, 1), 0, None).unwrap();
    assert_eq!((master.pull(&client(Reader::Push, 1), 10, None), master.missed()), (Ok(10..20), vec![]));

    // Its connection may change on the way, as when the member that relays it stops.
    for (number, from) in [(2, 20), (3, 30)] {
        master.pull(&client(Reader::Anonymous, number), from, None).unwrap();
    }
    assert_eq!((master.pull(&client(Reader::Pull, 4), 40, None), master.missed()), (Ok(40..50), vec![]));
}

#[test]
fn a_client_that_follows_neither_code_is_served_after_a_minute_and_the_range_is_recorded() {
    let mut master = after_a_lost_tail(Reader::Push);
    let member = client(Reader::Push, 2);
    assert_eq!([0, 0].map(|_| master.pull(&member, 10, Some(10))), [Err(Lead::Moved(5)), Err(Lead::Retry(5))]);
    master.now = master.now.plus(RESET_GUARD_MS as i64 + 1);
    assert_eq!(master.pull(&member, 10, Some(10)), Ok(10..15));
    assert_eq!(master.missed(), [(5..10, MissCause::NotFollowed)]);

    master.restart(15, false);
    assert_eq!(master.missed(), [(5..10, MissCause::NotFollowed)]);
    master.table.reset("g", QUEUE, 7, &mut Vec::new());
    assert_eq!(master.missed(), [(5..10, MissCause::NotFollowed)], "the reset may be undone");
    assert_eq!(master.pull(&member, 7, None), Ok(7..15));
    assert_eq!(master.missed(), [(5..7, MissCause::NotFollowed)]);
}

#[test]
fn the_offset_from_before_a_reset_is_no_commit_until_the_group_has_got_there_again() {
    let mut master = Master::with(Some(First::at(30)), 30);
    let member = client(Reader::Pull, 1);
    master.pull(&member, 30, None).unwrap();
    master.table.reset("g", QUEUE, 0, &mut Vec::new());
    assert_eq!(master.pull(&member, 30, None), Err(Lead::Moved(0)));
    for from in [0, 10] {
        master.pull(&member, from, None).unwrap();
        master.wait(10 * RESET_GUARD_MS as i64);
        assert_eq!((master.commit(&member, 30), master.position()), (Admission::Ignored, Some(0)));
    }
    master.pull(&member, 20, None).unwrap();
    assert_eq!((master.commit(&member, 30), master.missed()), (Admission::Admitted, vec![]));
}

#[test]
fn the_offset_from_before_a_reset_to_the_end_is_no_commit_unless_the_member_pulls_there() {
    for resets in [1, 2] {
        let mut master = Master::with(Some(First::at(5)), 30);
        let member = client(Reader::Pull, 1);
        (0..resets).for_each(|_| master.table.reset("g", QUEUE, 30, &mut Vec::new()));
        assert_eq!(master.pull(&member, 5, None), Err(Lead::Moved(30)));
        master.pull(&member, 30, None).unwrap();
        master.wait(10 * RESET_GUARD_MS as i64);
        assert_eq!((master.commit(&member, 5), master.position()), (Admission::Ignored, Some(30)), "{resets} resets");
        master.pull(&member, 5, None).unwrap();
        assert_eq!((master.commit(&member, 5), master.position()), (Admission::Admitted, Some(5)));
    }
}

#[test]
fn a_broadcasting_member_that_ignores_a_reset_gets_the_other_code() {
    for from in [10, 12] {
        let mut master = Master::with(None, 10);
        let [first, second] = [1, 2].map(|number| client(Reader::Broadcasting, number));
        master.table.reset("g", QUEUE, 2, &mut Vec::new());
        for member in [first, second] {
            assert_eq!([0, 0].map(|_| master.pull(&member, from, None)), [Err(Lead::Moved(2)), Err(Lead::Retry(2))]);
            assert_eq!((master.pull(&member, 2, None), master.pull(&member, 10, None)), (Ok(2..10), Ok(10..10)));
        }
    }
}

#[test]
fn inv_acc_1_a_provisional_position_follows_pulls_until_the_group_commits() {
    let mut master = Master::with(Some(First::provisional_if(true, 20)), 50);
    let other = QueueKey::new("t", 1);
    master.table.begin_at("g", &other, First::provisional_if(true, 0), &mut Vec::new());
    let member = client(Reader::Pull, 1);
    master.restart(50, false);
    master.table.await_choice("g", &key());
    assert_eq!(master.pull(&member, 50, None), Err(Lead::Moved(20)));
    for from in [15, 25, 35] {
        master.pull(&member, from, None).unwrap();
        assert_eq!(master.position(), Some(from));
    }
    master.table.commit("g", ("t", 1), 1, (Who::Other, None), master.now, &mut Vec::new());
    assert_eq!((master.table.firm_offset("g", &key()), master.missed()), (Some(15), vec![]));
}

#[test]
fn inv_acc_3_what_a_provisional_position_has_followed_is_unfinished_after_a_commit_elsewhere() {
    let mut master = Master::with(Some(First::provisional_if(true, 0)), 20);
    master.table.begin_at("g", &QueueKey::new("t", 1), First::provisional_if(true, 0), &mut Vec::new());
    let member = client(Reader::Pull, 1);
    for from in [0, 10] {
        master.pull(&member, from, None).unwrap();
    }
    master.restart(20, false);
    master.table.commit("g", ("t", 1), 1, (Who::Other, None), master.now, &mut Vec::new());
    master.table.note_deleted(("g", &key()), 15, master.wall(), &mut Vec::new());
    assert_eq!(master.missed(), [(0..15, MissCause::Retention)]);
}

#[test]
fn an_offset_that_was_told_of_a_deleted_topic_is_led_back_in_the_new_one() {
    let mut master = after_a_lost_tail(Reader::Pull);
    let member = client(Reader::Pull, 2);
    master.table.on_told(member.connection, QUEUE, 7);
    master.table.remove_topic(QUEUE.0);
    master.table.begin_anew(("g", &key()), 0, false, master.now, master.wall());
    master.table.begin_at("g", &key(), First::at(0), &mut Vec::new());
    assert_eq!(master.pull(&member, 7, None), Err(Lead::Moved(0)));
}

#[test]
fn inv_acc_4_an_earlier_start_records_only_what_the_group_has_not_got() {
    for (position, began_after, now_at, missed) in
        [(6, true, 2, 0), (7, true, 7, 1), (7, false, 7, 0), (6, false, 6, 0), (1, true, 1, 0)]
    {
        let mut master = Master::with(Some(First::at(position)), 10);
        master.restart(10, false);
        master.table.begin_earlier(("g", &key()), 2..6, began_after, Millis(WALL), &mut Vec::new());
        assert_eq!((master.position(), master.missed().len()), (Some(now_at), missed), "at {position}");
    }
}

#[test]
fn inv_acc_2_a_first_pull_is_led_back_to_an_earlier_start_at_another_master() {
    for (first_pull, led) in [(6, Err(Lead::Moved(2))), (4, Err(Lead::Moved(2))), (2, Ok(10..10)), (7, Ok(10..10))] {
        let mut master = Master::with(Some(First::provisional_if(true, first_pull)), 10);
        let member = client(Reader::Pull, 1);
        master.pull(&member, first_pull, None).unwrap();
        master.table.begin_earlier(("g", &key()), 2..6, false, Millis(WALL), &mut Vec::new());
        assert_eq!(master.pull(&member, 10, None), led, "first pull at {first_pull}");
    }
}

#[test]
fn a_member_that_drops_failures_resumes_at_the_groups_position_on_a_new_connection() {
    let member = |number| Client { drops_failures: true, ..client(Reader::Push, number) };
    let mut master = Master::with(Some(First::at(0)), 30);
    assert_eq!(master.pull(&member(1), 0, None), Ok(0..10));
    assert_eq!(master.pull(&member(1), 10, Some(4)), Ok(10..20));

    assert_eq!(master.commit(&member(2), 20), Admission::Ignored);
    assert_eq!(master.pull(&member(2), 20, Some(20)), Err(Lead::Moved(4)));
    assert_eq!(master.pull(&member(2), 4, Some(4)), Ok(4..14));
    assert_eq!(master.commit(&member(2), 14), Admission::Admitted);
    assert_eq!(master.pull(&client(Reader::Push, 3), 20, None), Ok(20..30), "other clients keep their messages");
    assert_eq!(master.missed(), []);
}

#[test]
fn what_a_long_poll_from_before_the_groups_start_has_read_is_no_miss() {
    let mut master = Master::with(None, 0);
    assert_eq!(master.pull(&client(Reader::Anonymous, 1), 0, None), Ok(0..0));
    master.table.begin_at("g", &key(), First::provisional_if(true, 0), &mut Vec::new());
    master.end = 1;
    master.table.on_handed("g", QUEUE, 0..1, (Reader::Anonymous, ConnectionId(1)));
    assert_eq!(master.pull(&client(Reader::Pull, 1), 1, None), Ok(1..1));
    assert_eq!(master.missed(), []);
}

#[test]
fn a_broadcasting_member_without_a_heartbeat_is_led_from_beyond_the_end_to_the_beginning() {
    let member = Client { drops_failures: true, ..client(Reader::Anonymous, 1) };
    assert_eq!(Master::with(None, 3).pull(&member, 5, None), Err(Lead::Moved(0)));
}

#[test]
fn what_was_fetched_and_not_finished_is_missed_and_once_dismissed_is_not_recorded_again() {
    let out = &mut Vec::new();
    let mut master = Master::with(Some(First::at(0)), 50);
    master.pull(&client(Reader::Push, 1), 0, None).unwrap();
    master.commit(&client(Reader::Push, 1), 3);
    assert_eq!([0, 0].map(|_| master.table.note_deleted(("g", &key()), 20, Millis(WALL), out)), [17, 0]);
    master.table.note_stranded(("g", &key()), Some(20..50), Millis(WALL), out);
    assert_eq!(master.missed(), [(3..20, MissCause::Retention), (20..50, MissCause::RemovedQueue)]);
    assert_eq!(*out, [Effect::PersistOffsets]);

    master.table.end_miss("g", &key(), &Miss::new(3..20, MissCause::Retention, Millis(0)), out);
    master.restart(50, false);
    master.table.note_deleted(("g", &key()), 20, Millis(WALL), out);
    assert_eq!(master.missed(), [(20..50, MissCause::RemovedQueue)]);
    master.table.note_stranded(("g", &key()), None, Millis(WALL), out);
    assert_eq!((master.missed(), master.position()), (vec![], Some(20)), "the queue has returned");
}

#[test]
fn inv_acc_4_a_member_that_resumes_above_an_old_commit_has_missed_nothing_below() {
    let mut master = Master { min: 20, ..Master::with(Some(First::at(0)), 50) };
    master.restart(50, false);
    assert_eq!((master.pull(&client(Reader::Push, 1), 30, Some(20)), master.missed()), (Ok(30..40), vec![]));
}

#[test]
fn a_group_does_not_come_back_to_a_dismissed_seek() {
    let mut master = Master::with(Some(First::at(0)), 50);
    master.pull(&client(Reader::Pull, 1), 30, None).unwrap();
    master.table.end_miss("g", &key(), &Miss::new(0..30, MissCause::Seek, Millis(0)), &mut Vec::new());
    assert_eq!((master.position(), master.missed()), (Some(30), vec![]));
}

#[test]
fn a_slave_has_its_masters_accounts() {
    let mut master = after_a_lost_tail(Reader::Pull);
    master.table.add_miss("g", &key(), Miss::new(1..2, MissCause::Seek, Millis(WALL)), &mut Vec::new());
    let mut slave = Master::with(None, 15);
    for _ in 0..2 {
        let copied = StoredOffsets::parse(&master.file()).unwrap();
        slave.table.mirror(&copied.offsets, slave.now, &mut Vec::new());
        slave.table.follow_accounts(copied.accounts.clone(), slave.now);
        assert_eq!(StoredOffsets::parse(&slave.file()).unwrap().accounts, copied.accounts);
        assert_eq!(slave.table.miss_counts(), master.table.miss_counts());
        master.table.reset("g", QUEUE, 0, &mut Vec::new());
    }
}

/// One member at a time reads a queue while tails are lost, messages expire and the member is replaced. In the end,
/// exactly the messages that it never got are recorded as missed. A push consumer misses only expired ones.
#[test]
fn inv_acc_2_to_4_the_record_has_what_a_group_never_got_and_else_only_what_it_had_not_committed() {
    for seed in 0..2_000 {
        let random = &mut SmallRng::seed_from_u64(seed);
        let reader = [Reader::Push, Reader::Pull][seed as usize % 2];
        let mut master = Master::with(Some(First::at(0)), 0);
        let mut member = client(reader, 1);
        // Whether the group has got the message that is now at each offset.
        let mut got: Vec<bool> = Vec::new();
        // The offsets that were uncommitted when the member jumped.
        let mut dropped = Vec::new();
        let mut next = 0;
        // The offset that the member commits. After a lost tail, it keeps its old one until it gets a message.
        let mut finished = 0;
        // A `seek` that is a member's first pull after a start can go unseen.
        let mut has_pulled = false;
        for step in 0..80 {
            master.now = master.now.plus(random.random_range(0..20_000));
            match if step < 60 { random.random_range(0..12) } else { 0 } {
                0..=4 => match master.pull(&member, next, (reader == Reader::Push).then_some(finished)) {
                    Ok(read) => {
                        got[read.start as usize..read.end as usize].fill(true);
                        has_pulled = true;
                        next = read.end;
                        finished = if read.is_empty() { finished } else { read.end };
                    }
                    Err(Lead::Moved(to)) if reader == Reader::Push => (next, finished) = (to, to),
                    Err(Lead::Moved(to) | Lead::Retry(to)) => next = to,
                },
                5..=6 => {
                    master.end += random.random_range(1..6);
                    got.resize(master.end as usize, false);
                }
                7 if finished <= master.end => {
                    let frontier = master.table.frontier("g", &key()).unwrap();
                    dropped.extend((master.position().unwrap()..frontier).filter(|_| finished > frontier));
                    master.commit(&member, finished);
                }
                8 => {
                    let end = (master.end - random.random_range(0..6)).max(master.min);
                    got.truncate(end as usize);
                    master.restart(end, true);
                    member.connection = ConnectionId(step + 2);
                    has_pulled = false;
                }
                9 => {
                    member = client(reader, step + 2);
                    next = master.position().unwrap();
                    finished = next;
                    has_pulled = false;
                }
                // A later master knows only of commits, so retention waits until the group has committed what it got.
                10 if has_pulled && !got[master.position().unwrap() as usize..].contains(&true) => {
                    master.min = random.random_range(master.min..=master.end);
                    master.table.note_deleted(("g", &key()), master.min, Millis(WALL), &mut Vec::new());
                }
                11 if reader == Reader::Pull
                    && has_pulled
                    && got[master.min.min(next) as usize..next as usize].iter().all(|it| *it) =>
                {
                    let frontier = master.table.frontier("g", &key()).unwrap();
                    if next == frontier {
                        dropped.extend(master.position().unwrap()..next);
                        next = random.random_range(next..=master.end);
                        let read = master.pull(&member, next, None).unwrap();
                        got[read.start as usize..read.end as usize].fill(true);
                        (next, finished) = (read.end, read.end);
                    }
                }
                _ => {}
            }
        }
        let missed = master.missed();
        assert!(reader == Reader::Pull || missed.iter().all(|(_, cause)| *cause == MissCause::Retention), "{seed}");
        for (offset, has_got) in (0..).zip(got) {
            let is_recorded = missed.iter().any(|(offsets, _)| offsets.contains(&offset));
            assert!(
                has_got != is_recorded || has_got && dropped.contains(&offset),
                "seed {seed}, offset {offset}: {missed:?}"
            );
        }
    }
}
