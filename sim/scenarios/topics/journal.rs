//! What the scenarios with large tables share: crashes that are aimed at the journal and at its folding into the file.

use crate::cluster::Cluster;
use crate::draft::Draft;
use crate::kit::draws::crash;
use crate::trace::What;
use crate::triggers::Moment;

/// The step after each change.
pub(super) const ACKNOWLEDGED: &str = "a change is acknowledged";
/// Changes of one run.
pub(super) const CHANGES: u64 = 30;

/// Crashes right after acknowledgements, and one while `file` is replaced.
pub(super) fn crashes(d: &mut Draft, file: &str) {
    d.aimed_fault(2..=3, "acknowledged", &[Moment::Step(ACKNOWLEDGED.to_owned())], crash);
    let mut random = d.random("when");
    d.each_fault(|timed| timed.after.iter_mut().for_each(|trigger| trigger.nth = random.between(1, CHANGES) as u32));
    d.aimed_fault(1..=1, "folded", &[Moment::Save(file.to_owned())], crash);
    // The journal is folded into the file after six saves of the offsets.
    d.draw("flushConsumerOffsetInterval", &[1_000, 5_000]).each_fault(|timed| timed.at_us = 0);
}

/// True if the broker has restarted since its `life` was last noted here.
pub(super) fn has_restarted(cluster: &Cluster, life: &mut u64) -> bool {
    std::mem::replace(life, cluster.world.incarnation(cluster.brokers[0])) != *life
}

/// Reaches the mark if the broker restarted between the creation of the journal of `file` and its removal.
pub(super) fn reach_mark(cluster: &Cluster, file: &str) {
    let journal = format!("{file}.changes");
    let mut exists = false;
    let restarts = cluster.world.noted(cluster.brokers[0], |noted| {
        if matches!(noted.what, What::DiskCreate | What::DiskRemove) && noted.words.ends_with(&journal) {
            exists = noted.what == What::DiskCreate;
        }
        (noted.what == What::Restarted && exists).then_some(())
    });
    crate::sometimes!(!restarts.is_empty(), "a broker restarted with changes in a journal");
}
