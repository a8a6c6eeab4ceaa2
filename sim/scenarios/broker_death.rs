//! A broker dies while producers send and a group consumes.

use metaq::config::broker::FlushDiskType::SyncFlush;

use crate::cluster::GROUP;
use crate::scenarios::Scenario;
use crate::triggers::Moment;

pub const SCENARIO: Scenario = Scenario::new(
    "broker_death",
    "a broker is killed or loses power, also during an fsync or its recovery; no acknowledged message is lost",
    |d| {
        d.flush(&[SyncFlush]).consumer(GROUP, 0).producers(1..=3, 100..=200, &[10, 50, 200]);
        d.faults(1..=2, &["kill", "power_cut"]);
        d.aimed(1..=3, &["power_cut"], &[Moment::LogWrite, Moment::SegmentRoll, Moment::Restart]);
    },
)
.reaches("a message outlived its broker's process");
