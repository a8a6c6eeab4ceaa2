//! The rules of a standby, which copies every replica group of a cluster at a second site.
//! docs/internals/replication.md is the guide.

pub(crate) mod freshness;
pub(crate) mod held_offsets;
pub(crate) mod known;
pub(crate) mod pin;

use crate::proto::controller::{Group, Member};

/// The group as a standby's own [`Member`](super::member::Member) sees it: with the standby as a learner.
pub(crate) fn with_learner(group: &Group, id: u64, store: u64, start: u64) -> Group {
    let mut group = group.clone();
    group.members.insert(id, Member { store, start, learner: true, ..Member::default() });
    group
}
