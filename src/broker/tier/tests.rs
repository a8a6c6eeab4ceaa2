use super::*;
use crate::proto::tier::{Added, Change, Dropped, Kept, KeptBackup, LogRange, Object, Pack, QueueName};

const SEGMENT: u64 = 1_000;

fn log(safe: u64, payload_end: u64) -> LogFacts {
    LogFacts { min: 0, safe, payload_end, segment_size: SEGMENT }
}

fn hours(count: i64) -> Millis {
    Millis(count * HOUR_MS)
}

fn queue(topic: &str) -> QueueName {
    (topic.into(), 0)
}

/// Builds a catalog of `ranges` uploaded log ranges. Range `n` was stored in hour `n`. It has ten messages of the topic
/// `brief` in its data object (pack) 0, and ten of the topic `long` in pack 1.
fn catalog(ranges: u64) -> Catalog {
    let mut catalog = Catalog::new(1, 0, Millis(0));
    for n in 0..ranges {
        let packs = (0..3).map(|number| Pack { number, len: 1, is_rest: number == 2 }).collect();
        let from = n * SEGMENT;
        let newest = hours(n as i64);
        let range = LogRange { from, to: from + SEGMENT, newest, packs, ..LogRange::default() };
        let kept = Kept { since: from, lowest: n * 10, next: n * 10 + 10 };
        let queues = vec![(queue("brief"), kept), (queue("long"), kept)];
        catalog.apply(Change::Add(Added { range, cut_at: newest, queues }), from + SEGMENT);
    }
    catalog
}

/// Runs all expiry that is due at hour 10, with catalog records that end at log position 9,000.
fn expire(catalog: &mut Catalog, left_to: u64, [brief, long]: [i64; 2]) {
    let retention = |topic: &str| HOUR_MS * if topic == "brief" { brief } else { long };
    while let Some(mut expiry) = Expiry::plan(catalog, left_to, hours(10), retention) {
        for range in std::mem::take(&mut expiry.ranges) {
            let next = range.to / SEGMENT * 10;
            expiry.on_index(
                &range,
                Some(&[(queue("brief"), (next, [0].into())), (queue("long"), (next, [1].into()))].into()),
            );
        }
        catalog.apply(Change::Drop(expiry.finish()), 9_000);
    }
}

fn back_up(catalog: &mut Catalog, time: Millis, end: u64) -> Name {
    let name = Name::Backup { epoch: 0, serial: catalog.next_serial, run: 0 };
    catalog.apply(Change::Backup(KeptBackup { object: Object { name, len: 1 }, time, end }), end);
    name
}

#[test]
fn a_range_ends_with_its_segment_or_after_an_hour_and_holds_only_what_is_safe() {
    let catalog = catalog(0);
    assert_eq!(range_to_cut(&catalog, &log(999, 1_500), Millis(1)), None);
    assert_eq!(range_to_cut(&catalog, &log(1_200, 1_500), Millis(1)), Some(0..1_000));
    assert_eq!(range_to_cut(&catalog, &log(300, 500), hours(1)), Some(0..300));
    assert_eq!(range_to_cut(&catalog, &log(300, 0), hours(1)), None, "the catalog's own records cause none");
}

#[test]
fn a_pack_goes_when_its_topics_have_expired_and_its_range_has_left_the_log() {
    let mut catalog = catalog(4);
    expire(&mut catalog, 2 * SEGMENT, [1, 100]);
    let packs = |catalog: &Catalog| Vec::from_iter(catalog.ranges.iter().map(|range| range.packs.len()));
    let lowest = |catalog: &Catalog| ["brief", "long"].map(|topic| catalog.queues[&queue(topic)].lowest);
    assert_eq!((packs(&catalog), lowest(&catalog)), (vec![1, 1, 3, 3], [20, 0]));
    expire(&mut catalog, 3 * SEGMENT, [1, 10]);
    assert_eq!((packs(&catalog), lowest(&catalog)), (vec![1, 1, 3], [30, 10]));
}

#[test]
fn nothing_expires_during_the_pause_after_a_restore() {
    let mut catalog = catalog(2);
    catalog.apply(Change::Restored { is_read_only: false, paused_until: hours(11) }, 0);
    assert!(Expiry::plan(&catalog, 2 * SEGMENT, hours(10), |_| 0).is_none());
}

#[test]
fn an_object_is_deleted_once_its_drop_is_safe_and_in_every_backup() {
    let mut catalog = catalog(1);
    let old = back_up(&mut catalog, hours(1), 8_000);
    expire(&mut catalog, SEGMENT, [1, 1]);
    back_up(&mut catalog, hours(10), 9_000);
    assert_eq!(deletable(&catalog, 9_000, hours(10)), []);
    catalog.apply(Change::Drop(Dropped { backups: vec![old], ..Dropped::default() }), 9_100);
    assert_eq!(deletable(&catalog, 9_000, hours(10)), []);
    let all = deletable(&catalog, 9_100, hours(10));
    assert_eq!((all[0], all.len()), (old, 5), "frequent backups do not hold up the other objects");
    catalog.apply(Change::Deleted(vec![old]), 9_200);
    assert_eq!(deletable(&catalog, 8_999, hours(10)), []);
    assert_eq!(deletable(&catalog, 9_000, hours(10)).len(), 4);
}

#[test]
fn a_backup_ages_from_when_it_was_replaced() {
    let mut catalog = catalog(0);
    let minutes = |hour, minute: i64| hours(hour).plus(minute * 60_000);
    let times = [hours(1), hours(48), minutes(48, 1), minutes(48, 2), minutes(48, 51)];
    let names = times.map(|at| back_up(&mut catalog, at, 0));
    assert_eq!(outdated_backups(&catalog, 24, minutes(48, 52)), []);
    assert_eq!(outdated_backups(&catalog, 24, hours(50)), names[1..3]);
    assert_eq!(outdated_backups(&catalog, 24, hours(73)), names[..4]);
    assert_eq!(outdated_backups(&catalog, 0, minutes(48, 52)), names[..4]);
}

#[test]
fn the_state_leaves_the_oldest_segment_once_that_is_packed() {
    let log = log(5 * SEGMENT, 5 * SEGMENT);
    assert!(!must_rewrite_state(&catalog(0), &log, 10, 0));
    assert!(must_rewrite_state(&catalog(1), &log, 10, 0));
    assert!(!must_rewrite_state(&catalog(3), &log, SEGMENT + 10, 0));
    assert!(must_rewrite_state(&catalog(3), &log, SEGMENT + 10, 2 * SEGMENT));
}

#[test]
fn the_state_lies_in_the_log_of_the_next_backup() {
    let expired = Catalog { whole_from: 3 * SEGMENT, ..catalog(4) };
    assert!(must_rewrite_state(&expired, &log(5 * SEGMENT, 5 * SEGMENT), 2 * SEGMENT + 10, 0));
    assert!(!must_rewrite_state(&expired, &log(5 * SEGMENT, 5 * SEGMENT), 3 * SEGMENT, 0));
}

#[test]
fn a_range_of_the_future_spoils_no_other() {
    let [now, year] = [Millis(100 * HOUR_MS), Millis(8_760 * HOUR_MS)];
    let mut catalog = Catalog::default();
    for (stored, cut_at) in [(Millis(1), Millis(2)), (year, year), (year, now), (year, now.plus(5))] {
        let newest = catalog.next_time(stored, cut_at);
        catalog.ranges.push_back(crate::proto::tier::LogRange { newest, ..Default::default() });
    }
    assert_eq!(catalog.times(now), [Millis(1), now, now, now.plus(5)]);
}
