//! Finds the messages that lite groups wait for, so that retention keeps them (INV-RET-3).
//!
//! A search walks the lite topics that began below the segments in question. Its result is kept, and checked with one
//! lookup for each group. So a walk is needed before a deletion, and not while a segment is held or none is due.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::Tables;
use crate::broker::groups::GroupView;
use crate::broker::lite::LiteGroup;
use crate::proto::PhysicalOffset;
use crate::store::Store;
use crate::store::lite::IncarnationView;
use crate::store::retention::Hold;

/// The last search for each lite group.
#[derive(Default)]
pub(crate) struct UnreadLite(BTreeMap<Arc<str>, Search>);

struct Search {
    /// The position below which it looked.
    below: u64,
    found: Option<Unfinished>,
}

/// A group's first unfinished message in a lite topic.
struct Unfinished {
    topic: IncarnationView,
    offset: u64,
    position: u64,
    /// Whether the index could not be read, so that `position` is the start of the log.
    is_guess: bool,
}

impl UnreadLite {
    /// See [`Promises::unread_lite`](crate::store::holds::Promises::unread_lite).
    pub(crate) fn holds(&mut self, tables: &Tables, store: &Store, below: u64, is_decisive: bool) -> Vec<Hold> {
        let groups = Vec::from_iter(tables.groups().iter().filter(|it| LiteGroup::of(it.config()).is_some()).cloned());
        let hold = |group: &GroupView, position| {
            let parent = LiteGroup::of(group.config())?.parent.into();
            Some(Hold { is_lite: true, ..Hold::new(PhysicalOffset(position), parent, tables.waiter(group)) })
        };
        // Until the ledgers are loaded, any message may be unfinished.
        if tables.ledgers.read(|_| ()).is_none() {
            return groups.iter().filter_map(|group| hold(group, store.min().0)).collect();
        }
        let mut earlier = std::mem::take(&mut self.0);
        let mut outdated = Vec::new();
        for group in &groups {
            match earlier.remove(group.name()).filter(|it| it.stands(tables, store, group, below, is_decisive)) {
                Some(search) => drop(self.0.insert(Arc::clone(group.name()), search)),
                None => outdated.push((&**group, Search { below, found: None })),
            }
        }
        walk(tables, store, below, &mut outdated);
        self.0.extend(outdated.into_iter().map(|(group, search)| (Arc::clone(group.name()), search)));
        groups.iter().filter_map(|group| hold(group, self.0.get(group.name())?.found.as_ref()?.position)).collect()
    }
}

impl Search {
    /// Whether the result can be used again. A group may have gone back or subscribed since, so only a message in the
    /// oldest segment settles a deletion.
    fn stands(&self, tables: &Tables, store: &Store, group: &GroupView, below: u64, is_decisive: bool) -> bool {
        let Some(found) = &self.found else { return !is_decisive && below <= self.below };
        let topic = store.lite.incarnation(&found.topic.parent, &found.topic.name).filter(|it| it.id == found.topic.id);
        let is_unfinished = tables.unfinished(group, topic.iter()).iter().any(|(_, offset)| *offset == found.offset);
        is_unfinished && !found.is_guess && found.position >= store.min().0 && (!is_decisive || self.is_settled(store))
    }

    /// Whether it has found a message in the oldest segment.
    fn is_settled(&self, store: &Store) -> bool {
        self.found.as_ref().is_some_and(|found| found.position < store.min().0 + store.segment_size())
    }

    fn on_unfinished(&mut self, store: &Store, topic: &IncarnationView, offset: u64) {
        let min = store.min().0;
        let best = self.found.as_ref().map_or(self.below, |found| found.position);
        // An incarnation's id is the position of its first message.
        if self.is_settled(store) || topic.id >= best || topic.last.position < min {
            return;
        }
        let position = match offset == 0 && topic.id >= min {
            true => Ok(Some(topic.id)),
            false => store.first_lite_message(topic.id, offset).map(|(_, position)| position),
        };
        let is_guess = position.is_err();
        if let Some(position) = position.unwrap_or(Some(min)).filter(|position| *position < best) {
            self.found = Some(Unfinished { topic: topic.clone(), offset, position, is_guess });
        }
    }
}

/// Runs all `searches` in one walk over the lite topics that began below `below`.
fn walk(tables: &Tables, store: &Store, below: u64, searches: &mut [(&GroupView, Search)]) {
    let mut from = 0;
    while from < below && searches.iter().any(|(_, search)| !search.is_settled(store)) {
        let piece = store.lite.incarnations_from(from);
        let Some(last) = piece.last() else { return };
        from = last.id + 1;
        for (group, search) in searches.iter_mut().filter(|(_, search)| !search.is_settled(store)) {
            for (topic, offset) in tables.unfinished(group, piece.iter().take_while(|topic| topic.id < below)) {
                search.on_unfinished(store, topic, offset);
            }
        }
    }
}
