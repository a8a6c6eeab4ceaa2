//! A client's batch is stored as a whole or not at all.

use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use crate::scenarios::Scenario;
use crate::well_known::GROUP;

pub const POWER_CUT: Scenario =
    Scenario::new("batch_power_cut", "the power goes while batches are written; consumers get none in part", |d| {
        d.flush(&[SyncFlush, SyncFlush, AsyncFlush]).consumer(GROUP, 0).producers(1..=2, 400..=400, &[200]);
        d.sizes(100..=500).batches(5).before_sync(8..=12, &["power_cut", "power_cut", "torn_log"]);
    })
    .reaches("recovery cut an incomplete batch");
