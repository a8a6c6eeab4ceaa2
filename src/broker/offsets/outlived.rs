//! Members that still hold an offset from a deleted topic (INV-OFF-5).
//!
//! A client keeps its offsets in memory, and goes on with them when a topic of the same name is created. The offset may lie
//! within the new queue, so only the broker can tell that it is stale. This is kept in memory only.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{Effect, OffsetTable, PullStep, Who};
use crate::broker::QueueKey;
use crate::env::Canary;

/// By group and queue: the member that pulled the deleted queue last.
pub(super) type Outlived = BTreeMap<(Arc<str>, QueueKey), Arc<str>>;

impl OffsetTable {
    /// Call it before the positions in these topics are removed.
    pub(super) fn note_outlived(&mut self, deleted: &BTreeSet<&str>) {
        if !self.role.takes_writes() || self.canaries.has(Canary::StaleOffsetCounts) {
            return;
        }
        for (group, topics) in &self.groups {
            for (topic, queues) in topics.iter().filter(|(topic, _)| deleted.contains(&***topic)) {
                // Members of a broadcasting group commit nothing, and each has an offset of its own.
                for (queue_id, position) in queues.iter().filter(|(_, position)| position.committed().is_some()) {
                    let Some(activity) = position.activity().filter(|_| self.outlived.len() < self.limit) else {
                        continue;
                    };
                    let queue = QueueKey::new(Arc::clone(topic), *queue_id);
                    self.outlived.insert((Arc::clone(group), queue), Arc::clone(activity.member()));
                }
            }
        }
    }

    /// Forgets the members that have left, since their offsets went with them. A former master forgets all.
    pub(crate) fn retain_outlived(&mut self, is_member: impl Fn(&str, &str) -> bool) {
        self.outlived.retain(|(group, _), member| self.role.takes_writes() && is_member(group, member));
    }

    /// Whether `by` has pulled a deleted queue of this name, and not yet the new one.
    #[inline]
    pub(super) fn has_outlived(&self, group: &str, (topic, queue_id): (&str, i32), by: Who<'_>) -> bool {
        !self.outlived.is_empty()
            && self
                .outlived
                .get(&(group.into(), QueueKey::new(topic, queue_id)))
                .is_some_and(|it| by == Who::Member(it))
    }

    /// Such a member pulls the new queue for the first time. A reset moves it to where its group is there, and refuses its old
    /// commits until it has moved.
    #[cold]
    pub(super) fn move_outlived(&mut self, step: &PullStep<'_>, out: &mut Vec<Effect>) {
        self.outlived.remove(&(step.group.into(), QueueKey::new(Arc::clone(step.topic), step.queue_id)));
        let start = self.committed_offset(step.group, step.topic, step.queue_id).unwrap_or(0);
        if step.from != start {
            crate::sometimes!("a member pulled with the offset of a deleted topic");
            self.reset(step.group, (step.topic, step.queue_id), start, out);
        }
    }
}
