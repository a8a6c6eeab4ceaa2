//! Tests of what the exemptions of the ledger's checkers cover, and what they do not.

use metaq::env::{Metadata, OpenMode, Space};

use super::*;
use crate::testing::simulate;

const SEGMENT: &str = "/segment";

/// A machine that wrote the records `a`, `b` and `c`, and whose device holds `content`.
async fn machine(world: &World, name: &str, content: &[u8]) -> NodeId {
    let node = world.add_node(name);
    let path = Path::new(SEGMENT);
    let disk = world.env(node).disk;
    let drive = world.disk(node);
    let file = disk.open(path, OpenMode::CreateOrOpen).unwrap();
    file.write_at(0, content).unwrap();
    file.sync().await.unwrap();
    disk.sync_dir(Path::new("/")).await.unwrap();
    for (position, byte) in (0..).zip(*b"abc") {
        let record = Record { position, bytes: vec![byte], segment: Some((path.into(), 0)), ..Record::default() };
        drive.ledger().enter(record, None);
    }
    drive.ledger().synced(&drive, world.now());
    node
}

#[test]
fn only_records_behind_a_hole_may_miss_the_quarantine() {
    simulate(0, |world| async move {
        for (content, excused) in [("abc", [false; 3]), ("ab-", [false; 3]), ("a-c", [false, false, true])] {
            let drive = world.disk(machine(&world, content, content.as_bytes()).await);
            assert_eq!([0, 1, 2].map(|at| drive.ledger().is_behind_hole(at, &drive)), excused, "{content}");
        }
    });
}

#[test]
fn a_start_that_dies_before_its_recovery_leaves_the_hole() {
    simulate(0, |world| async move {
        for (content, excused) in [("abc", [false, false]), ("a-c", [false, true])] {
            let drive = world.disk(machine(&world, content, content.as_bytes()).await);
            drive.ledger().forget_lost(&drive);
            assert_eq!([0, 2].map(|at| drive.ledger().is_behind_hole(at, &drive)), excused, "{content}");
        }
    });
}

#[test]
fn a_corrupt_record_needs_its_queue_entry_and_one_of_a_lost_segment_does_not() {
    simulate(0, |world| async move {
        let drive = world.disk(machine(&world, "broker", b"a-c").await);
        let excused = || [0, 1, 2].map(|index| drive.ledger().records[index].is_lost_with_segment(&drive));
        drive.report_lost(Path::new("/another"));
        assert_eq!(excused(), [false; 3]);
        drive.lose_file(Path::new(SEGMENT)).unwrap();
        assert_eq!(excused(), [true; 3]);
    });
}

#[test]
fn a_delayed_message_may_be_deleted_only_if_the_disk_has_no_room_for_a_segment() {
    simulate(0, |world| async move {
        let node = machine(&world, "broker", b"abc").await;
        let config = Arc::new(BrokerConfig::default());
        let size = config.mapped_file_size_commit_log;
        let tap = tap::Tap {
            drive: world.disk(node),
            clock: world.oscillator(node),
            disk: world.env(node).disk,
            root: "/".into(),
            process: 0,
            world,
            node,
            config,
        };
        let mut ledger = tap.drive.ledger();
        ledger.processes.push(Process::default());
        ledger.records[0].topic = SCHEDULE_TOPIC.into();
        let violations = [size, size - 1, size].map(|available| {
            ledger.on_space(&tap, Space { total: size * 100, available });
            let segment = Metadata { len: 1, modified: Millis(0), is_dir: false };
            ledger.on_segment_removed(&tap, Path::new("/removed"), 0, segment).err().map(|it| it.checker)
        });
        assert_eq!(violations, [Some(OWED), None, Some(OWED)]);
    });
}

#[test]
fn only_a_record_beyond_the_reserved_time_may_be_missing() {
    let record = Record { wall: Millis(1_000), ..Record::default() };
    let has_expired = |now| record.has_expired(Millis(now), &BrokerConfig::default());
    assert_eq!([0, 1_000, 259_201_000, 259_201_001].map(has_expired), [false, false, false, true]);
}
