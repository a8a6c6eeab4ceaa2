//! Records the unread messages that consumer groups lose when a lite topic expires (its incarnation ends), or when
//! retention deletes its oldest messages.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use super::Tables;
use super::accounts::{LOGGED_MAX, log_loss};
use super::lite::groups_of;
use crate::broker::QueueKey;
use crate::broker::groups::GroupView;
use crate::broker::lite::LiteGroup;
use crate::proto::body::misses::{LITE_QUEUE, Miss, MissCause, MissedLiteTopic};
use crate::store::Store;
use crate::store::lite::IncarnationView;

/// By a live lite topic's incarnation and by group: the offset after the last message that the group is known to have
/// lost there.
pub(super) type LostBelow = BTreeMap<u64, BTreeMap<Arc<str>, u64>>;

impl Tables {
    /// Counts the unread messages of expired lite topics as lost. Call it before the POP ledgers drop those topics.
    pub(super) fn note_ended_incarnations(&self, incarnations: &[IncarnationView]) {
        let mut logged = 0..LOGGED_MAX;
        for parent in BTreeSet::from_iter(incarnations.iter().map(|incarnation| &incarnation.parent)) {
            for group in groups_of(self, parent) {
                let unfinished = self.unfinished(&group, incarnations.iter()).into_iter();
                let messages: i64 = unfinished
                    .map(|(incarnation, from)| self.add_lite_loss(group.name(), incarnation, from..incarnation.next))
                    .sum();
                if messages > 0 && logged.next().is_some() {
                    log_loss(group.name(), parent, messages);
                }
            }
        }
        let mut lost_below = self.lost_below.lock();
        incarnations.iter().for_each(|incarnation| _ = lost_below.remove(&incarnation.id));
    }

    /// Counts the unread messages that retention has deleted from live lite topics. One without any message left is
    /// counted when it expires. Scans all lite topics and reads their index, so call it on a thread that may block.
    pub(super) fn note_cut_incarnations(&self, store: &Store) {
        if !store.lite.is_used() {
            return;
        }
        let exists = |group: &Arc<str>, _: &mut u64| self.group_directory.get(group).is_some();
        self.lost_below.lock().retain(|incarnation, groups| {
            groups.retain(exists);
            !groups.is_empty() && store.lite.next_offset(*incarnation).is_some()
        });
        let log_min = store.min().0;
        let is_cut = |incarnation: &&IncarnationView| incarnation.id < log_min && log_min <= incarnation.last.position;
        let groups = Vec::from_iter(self.groups().iter().filter(|it| LiteGroup::of(it.config()).is_some()).cloned());
        let mut lost = vec![0; groups.len()];
        store.lite.each_piece(|incarnations| {
            for (group, lost) in groups.iter().zip(&mut lost) {
                for (incarnation, from) in self.unfinished(group, incarnations.iter().filter(is_cut)) {
                    // If the index cannot be read, the loss is counted later, by the receive that skips the messages.
                    let first = store.first_lite_offset(incarnation.id, from).unwrap_or(from);
                    if first > from && store.lite.next_offset(incarnation.id).is_some() {
                        *lost += self.add_lite_loss(group.name(), incarnation, from..first);
                    }
                }
            }
        });
        for (group, messages) in groups.iter().zip(lost).filter(|(_, messages)| *messages > 0).take(LOGGED_MAX) {
            if let Some(lite) = LiteGroup::of(group.config()) {
                log_loss(group.name(), lite.parent, messages);
            }
        }
    }

    /// Records that `group` has lost these offsets of a lite topic. Returns how many of them were not counted before.
    pub(crate) fn add_lite_loss(&self, group: &Arc<str>, incarnation: &IncarnationView, offsets: Range<u64>) -> i64 {
        let mut lost_below = self.lost_below.lock();
        let counted_to = lost_below.entry(incarnation.id).or_default().entry(Arc::clone(group)).or_default();
        let new = offsets.start.max(*counted_to) as i64..offsets.end as i64;
        *counted_to = offsets.end.max(*counted_to);
        drop(lost_below);

        let lite = Some(MissedLiteTopic { name: incarnation.name.to_string(), incarnation: incarnation.id });
        let miss = Miss { lite, ..Miss::new(new, MissCause::Retention, self.node.wall()) };
        let mut effects = Vec::new();
        let queue = QueueKey::new(Arc::clone(&incarnation.parent), LITE_QUEUE);
        let added = self.offsets().add_miss(group, &queue, miss, &mut effects);
        self.submit(effects);
        added
    }

    /// For each of these lite topics, the offset after the last message that `group` is known to have lost.
    pub(crate) fn lost_below(&self, group: &str, incarnations: &[&IncarnationView]) -> Vec<u64> {
        let lost_below = self.lost_below.lock();
        let of = |incarnation: &&IncarnationView| lost_below.get(&incarnation.id)?.get(group).copied();
        incarnations.iter().map(|incarnation| of(incarnation).unwrap_or(0)).collect()
    }

    /// The lite topics in which `group` has unfinished messages, each with the first such offset. Ignores those that
    /// the group has neither received from nor subscribed to.
    pub(super) fn unfinished<'a>(
        &self,
        group: &GroupView,
        incarnations: impl Iterator<Item = &'a IncarnationView>,
    ) -> Vec<(&'a IncarnationView, u64)> {
        let Some(lite) = LiteGroup::of(group.config()) else { return Vec::new() };
        let unfinished = self.ledgers.read(|book| {
            let subscriptions = self.ledgers.subscriptions();
            let with_offset = |incarnation: &'a IncarnationView| {
                let is_subscribed_to = lite.is_wildcard
                    || subscriptions.is_subscribed(lite.parent, group.name(), &incarnation.name) == Some(true);
                let offset = book.oldest_in(group.name(), incarnation.id).or(is_subscribed_to.then_some(0))?;
                (offset < incarnation.next).then_some((incarnation, offset))
            };
            Vec::from_iter(
                incarnations.filter(|incarnation| *incarnation.parent == *lite.parent).filter_map(with_offset),
            )
        });
        unfinished.unwrap_or_default()
    }
}
