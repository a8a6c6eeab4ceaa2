use super::*;
use crate::env::Space;
use crate::store::paths;
use crate::store::retention::{RetentionEffect, RetentionPolicy, RetentionSettings};
use crate::store::testing::{SEGMENT, SmallLog};
use crate::store::tier::Mode;

/// A broker whose transactions are all open, and whose group has read nothing of these topics.
struct Unconsumed(&'static [&'static str]);

impl Promises for Unconsumed {
    fn delay_progress(&self) -> Option<DelayProgress> {
        None
    }

    fn half_progress(&self) -> Option<QueueOffset> {
        Some(QueueOffset(0))
    }

    fn reserve_times(&self) -> Vec<(Arc<str>, i64)> {
        Vec::new()
    }

    fn unread(&self, store: &Store) -> Vec<Unread> {
        let whole = |queue| Unread { queue, from: QueueOffset(0), waiter: Waiter::Group("g".into()) };
        self.0.iter().flat_map(|topic| store.queues_of(topic)).map(whole).collect()
    }

    fn unread_lite(&self, _: &Store, _: PhysicalOffset, _: bool) -> Vec<Hold> {
        Vec::new()
    }

    fn parked(&self) -> Result<Parked, StoreError> {
        Ok(Parked::default())
    }

    fn on_pass(&self) {}

    fn on_deleted(&self, _: &Store) {}
}

fn log_of(topics: &[&str], unread: &'static [&'static str]) -> SmallLog {
    let log = SmallLog::of(topics);
    log.store.holds.set_promises(Box::new(Unconsumed(unread)));
    log
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Room {
    Plenty,
    Full,
    QuotaUsedUp,
}

/// How many segments a pass would delete once all have expired.
fn deletable(store: &Store, keeps_unread: bool, room: Room) -> usize {
    let mut policy = RetentionPolicy::new(&RetentionSettings::default(), &mut Vec::new());
    policy.keeps_unread = keeps_unread;
    let mut guard = DiskGuard::new(policy, "commitlog".into(), "consumequeue".into());
    let space = Some(Space { total: 100 * SEGMENT, available: if room == Room::Full { 0 } else { 50 * SEGMENT } });
    let segments = store.segment_facts().unwrap();
    let (now, no_space) = (Millis(i64::MAX / 2), room == Room::QuotaUsedUp);
    let seen = Observation { now, local_hour: 4, log: space, queues: space, no_space, segments: &segments };
    let mut effects = Vec::new();
    guard.on_pass(&seen, &mut effects);
    let Some(&RetentionEffect::DeleteSegments { reason, .. }) = effects.last() else { panic!("nothing is due") };
    store.deletable_count(&guard, &seen, Some(reason)).unwrap()
}

/// The numbers of the segments that readers hold.
fn held_by_readers(store: &Store) -> Vec<u64> {
    store.holds_of_readers(Millis(0), 0).unwrap().iter().map(|hold| hold.position.0 / SEGMENT).collect()
}

#[test]
fn waiting_messages_are_given_up_only_if_that_is_allowed_and_a_disk_without_room_cannot_move_them() {
    let log = log_of(&["T", TRANS_HALF_TOPIC, "T", "T"], &[]);
    for case @ (keeps_unread, moving_fails, room, count) in [
        (true, true, Room::Full, 1),
        (false, false, Room::Full, 1),
        (false, true, Room::Plenty, 1),
        (false, true, Room::Full, 3),
        (false, true, Room::QuotaUsedUp, 3),
    ] {
        log.store.holds.set_moving_fails(moving_fails);
        assert_eq!(deletable(&log.store, keeps_unread, room), count, "{case:?}");
    }
}

#[test]
fn an_unreadable_queue_of_waiting_messages_holds_the_whole_log_unless_they_may_be_given_up() {
    let log = log_of(&["T", TRANS_HALF_TOPIC, "T"], &[]);
    let store = &*log.store;
    let queue = store.queue(TRANS_HALF_TOPIC, 0).unwrap();
    queue.write_tail(&store.files, 0).unwrap();
    store.files.remove(&queue, 0).unwrap();
    let file = paths::queue_dir(store.root(), TRANS_HALF_TOPIC, 0).join(paths::file_name(0));
    store.env.disk.create_dir_all(&file).unwrap();

    assert_eq!([true, false].map(|keeps_unread| deletable(store, keeps_unread, Room::Full)), [0, 2]);
}

#[test]
fn an_unread_message_holds_the_oldest_segment_of_a_log_with_lite_topics() {
    let log = log_of(&["T", "Chat/a"], &["T"]);
    assert_eq!(deletable(&log.store, true, Room::Full), 0);
}

/// The lite topics are not searched anew while a pin holds the oldest segment, and the pin may move at any time.
#[test]
fn with_lite_topics_a_pinned_segment_is_asked_for_and_goes_only_in_a_later_pass() {
    let log = log_of(&["Chat/a", "T"], &[]);
    log.store.pin(Some(PhysicalOffset(0)));
    assert_eq!(deletable(&log.store, true, Room::Plenty), 0);
    assert_eq!(log.store.unwanted().0, SEGMENT);
    log.store.pin(None);
    assert_eq!(deletable(&log.store, true, Room::Plenty), 1);
}

#[test]
fn with_a_bucket_readers_hold_only_the_topics_that_are_read_from_the_local_log() {
    let log = log_of(&["T", TIMER_TOPIC, "Chat/a"], &["T", TIMER_TOPIC, "Chat"]);
    assert_eq!(held_by_readers(&log.store), [0, 1, 2]);
    log.store.tier.start(Mode::Bucket, 1 << 20);
    assert_eq!(held_by_readers(&log.store), [1, 2]);
}

#[test]
fn a_reader_whose_message_is_deleted_holds_nothing_before_its_next_one() {
    let mut log = log_of(&["T", "other", "T"], &["T"]);
    assert_eq!(held_by_readers(&log.store), [0]);
    log.delete_oldest();
    assert_eq!(held_by_readers(&log.store), [2]);
}

#[test]
fn room_for_copies_is_kept_while_the_log_has_a_dead_letter() {
    let mut log = SmallLog::of(&["%DLQ%g", "T"]);
    log.store.note_rollable();
    assert!(log.store.holds.may_roll());
    log.delete_oldest();
    log.store.note_rollable();
    assert!(!log.store.holds.may_roll());
}
