//! Brokers with a bucket. These scenarios are only drafts: the workload `tier` has the checkers.

use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use super::{Scenario, Subject};
use crate::draft::Draft;
use crate::faults::bucket_kinds;
use crate::plan::{Tiering, Work};
use crate::triggers::Moment;
use crate::well_known::GROUP;

pub const SUBJECT: Subject = Subject {
    name: "tier",
    about: "Old messages and backups in a bucket",
    scenarios: &[(SINGLE, 40), (FAILOVER, 20), (UNREACHABLE, 10)],
};

const RESTORED: &str = "a restored broker read its backlog from the bucket";
const WITHOUT_BUCKET: &str = "brokers served without ever reaching their bucket";
/// A segment's deletion waits up to 10 s for the fsync of the consume queues.
const SECONDS: u64 = 33;

const SINGLE: Scenario =
    Scenario::new("tier", "hours pass while the bucket fails and the master crashes; then backups are restored", |d| {
        aging(d.slaves(0..=1), &["kill", "power_cut", "clean_stop", "crash_loop", "disk_fills"]);
    })
    .reaches(RESTORED);

const FAILOVER: Scenario = Scenario::new("tier_failover", "the same with elections and emptied disks", |d| {
    d.failover();
    aging(d, &["kill", "power_cut", "pause", "promote", "cut_from_servers", "disk_emptied"]);
})
.reaches(RESTORED);

/// INV-TIER-6. The checkers of every run see a start, a send or a read that waits.
const UNREACHABLE: Scenario =
    Scenario::new("tier_unreachable", "brokers start, elect and serve while the bucket never responds", |d| {
        if d.random("layout").chance(500) {
            d.failover();
        }
        d.lan().work(Work::Tier(Tiering::Unreachable)).producers(1..=1, 30..=30, &[500]).consumer(GROUP, 0);
        d.faults(1..=3, &["kill", "power_cut", "clean_stop", "restart"]);
    })
    .reaches(WITHOUT_BUCKET);

fn aging(d: &mut Draft, faults: &[&str]) {
    d.lan().flush(&[AsyncFlush, SyncFlush]).work(Work::Tier(Tiering::Aging));
    d.rest(SECONDS * 1_000).own_clients(&[], SECONDS).faults(1..=3, &bucket_kinds()).faults(0..=3, faults);
    let marks = ["objects were deleted", "the catalog's State was written again"].map(|it| Moment::Mark(it.into()));
    d.aimed(0..=2, &["kill", "power_cut"], &[&marks[..], &[Moment::Removal, Moment::SegmentRoll]].concat());
}
