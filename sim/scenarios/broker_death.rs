//! A broker is killed or loses power while producers send and a consumer group reads. No acknowledged message may be
//! lost.
//!
//! A scenario only drafts a plan: the machines, what the clients do, and the faults. Each seed draws other values from the
//! ranges below; `sim plan broker_death 0` prints the result. [`crate::stage::play`] runs the plan, heals all faults, and
//! [`crate::judge`] checks the history: every acknowledged message is still at its offset, and the group has consumed it.

use metaq::config::broker::FlushDiskType::SyncFlush;

use crate::scenarios::Scenario;
use crate::triggers::Moment;
use crate::well_known::GROUP;

pub const SCENARIO: Scenario = Scenario::new(
    "broker_death",
    "a broker is killed or loses power, also during an fsync or its recovery; no acknowledged message is lost",
    |d| {
        // SYNC_FLUSH promises that a message survives a power cut once its send is acknowledged.
        d.flush(&[SyncFlush]);
        // One to three producers send 80 to 160 messages in all, with pauses of up to 10, 50 or 200 ms.
        d.consumer(GROUP, 0).producers(1..=3, 80..=160, &[10, 50, 200]);
        // One or two faults at random times. A kill keeps the page cache; a power cut loses or tears unsynced writes.
        d.faults(1..=2, &["kill", "power_cut"]);
        // Random times seldom hit the critical moments, so events at the broker trigger these power cuts: a write that
        // is not fsynced yet, a roll to a new segment, and the start of recovery.
        d.before_sync(1..=2, &["power_cut"]);
        d.aimed(1..=2, &["power_cut"], &[Moment::SegmentRoll, Moment::Restart]);
    },
)
// The state that this scenario exists for. Its test fails if fewer than half of the runs get there.
.reaches("a broker died while a send was under way");
