//! Random replication settings for the plans of scenarios.

use crate::draft::Draft;

/// Picks at random whether replication is throttled, and whether slaves serve pulls.
pub(crate) fn any_master(d: &mut Draft) {
    d.draw("slaveReadEnable", &[false, true]);
    // A throttled master sends a frame each millisecond, which makes a run expensive.
    if d.random("flow control").chance(150) {
        d.set("haFlowControlEnable", true).draw("maxHaTransferByteInSecond", &[100_000, 1_000_000]);
    }
}

/// Configures a SYNC_MASTER that waits for one slave. Some plans leave `inSyncReplicas` at its default.
pub(crate) fn sync_master(d: &mut Draft) {
    any_master(d);
    d.set("brokerRole", "SYNC_MASTER").draw("inSyncReplicas", &[0, 2]).draw("minInSyncReplicas", &[1, 1, 2]);
    d.draw("slaveTimeout", &[3_000, 3_000, 200, 1_000]).draw("haMaxGapNotInSync", &[256 << 20, 256 << 20, 8 << 10]);
}

/// Configures a SYNC_MASTER that waits for one slave or, in some plans, for all.
pub(crate) fn any_quorum(d: &mut Draft) {
    sync_master(d);
    if d.random("quorum").chance(400) {
        let all = d.plan().slaves + 1;
        d.set("inSyncReplicas", all);
    }
}
