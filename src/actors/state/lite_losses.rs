//! Counts the unread messages that lite groups lose when a life ends, or when retention deletes its first messages.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use super::lite::groups_of;
use super::losses::{log_loss, LOGGED_MAX};
use super::{lock, Tables};
use crate::broker::groups::GroupView;
use crate::broker::lite::LiteGroup;
use crate::broker::offsets::losses::Sequence;
use crate::store::lite::LifeView;
use crate::store::Store;

impl Tables {
    /// Whether it is a lite group of this parent, and that exists.
    pub(super) fn is_bound(&self, group: &str, parent: &str) -> bool {
        let group = self.group_directory.get(group).filter(|_| self.topic_directory.get(parent).is_some());
        group.is_some_and(|group| LiteGroup::of(group.config()).is_some_and(|lite| lite.parent == parent))
    }

    /// To be called before the book forgets them.
    pub(super) fn note_ended_lives(&self, lives: &[LifeView]) {
        let mut logged = 0..LOGGED_MAX;
        for parent in BTreeSet::from_iter(lives.iter().map(|life| &life.parent)) {
            for group in groups_of(self, parent) {
                let unfinished = self.unfinished(&group, lives.iter()).into_iter();
                let messages: i64 =
                    unfinished.map(|(life, from)| self.add_lite_loss(group.name(), life, from..life.next)).sum();
                let of = (Arc::clone(group.name()), Arc::clone(parent));
                lock(&self.losses).end_lives(&of, lives.iter().map(|life| life.id));
                if messages > 0 && logged.next().is_some() {
                    log_loss(group.name(), parent, messages);
                }
            }
        }
    }

    /// It walks all lives and reads runs, so it belongs on a thread that may block. A life without any message left is counted
    /// when it ends.
    pub(super) fn note_cut_lives(&self, store: &Store) {
        if !store.lite.is_used() {
            return;
        }
        let log_min = store.min().0;
        let is_cut = |life: &&LifeView| life.id < log_min && log_min <= life.last.position;
        let groups = Vec::from_iter(self.groups().iter().filter(|it| LiteGroup::of(it.config()).is_some()).cloned());
        let mut lost = vec![0; groups.len()];
        store.lite.each_piece(|lives| {
            for (group, lost) in groups.iter().zip(&mut lost) {
                for (life, from) in self.unfinished(group, lives.iter().filter(is_cut)) {
                    // If a run cannot be read, the receive that skips the messages counts them.
                    let first = store.first_lite_offset(life.id, from).unwrap_or(from);
                    if first > from && store.lite.next_offset(life.id).is_some() {
                        *lost += self.add_lite_loss(group.name(), life, from..first);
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

    /// Returns how many of these offsets were not counted yet.
    pub(crate) fn add_lite_loss(&self, group: &Arc<str>, life: &LifeView, offsets: Range<u64>) -> i64 {
        let of = (Arc::clone(group), Arc::clone(&life.parent));
        lock(&self.losses).add(of, Sequence::Life(life.id), offsets.start as i64..offsets.end as i64, self.node.now())
    }

    /// For each life of a parent, the offset behind the last message that the group is known to have lost.
    pub(crate) fn lost_below(&self, group: &str, parent: &str, lives: &[&LifeView]) -> Vec<u64> {
        let of = (group.into(), parent.into());
        let losses = lock(&self.losses);
        lives.iter().map(|life| losses.lost_below(&of, life.id)).collect()
    }

    /// The lives in which a group is behind, with its offsets. It is owed nothing of a name that it has neither received from nor
    /// subscribed to.
    fn unfinished<'a>(&self, group: &GroupView, lives: impl Iterator<Item = &'a LifeView>) -> Vec<(&'a LifeView, u64)> {
        let Some(lite) = LiteGroup::of(group.config()) else { return Vec::new() };
        let unfinished = self.ledgers.read(|book| {
            let subscriptions = self.ledgers.subscriptions();
            let with_offset = |life: &'a LifeView| {
                let is_wanted = lite.is_wildcard
                    || subscriptions.is_subscribed(lite.parent, group.name(), &life.name) == Some(true);
                let offset = book.oldest_in(group.name(), life.id).or(is_wanted.then_some(0))?;
                (offset < life.next).then_some((life, offset))
            };
            Vec::from_iter(lives.filter(|life| *life.parent == *lite.parent).filter_map(with_offset))
        });
        unfinished.unwrap_or_default()
    }
}
