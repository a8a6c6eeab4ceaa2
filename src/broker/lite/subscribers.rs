//! The members of one group that have subscribed to each lite topic.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::broker::pop::Holder;
use crate::maps::NameMap;

#[derive(Debug, Default)]
pub(super) struct Subscribers(NameMap<Members>);

#[derive(Debug)]
enum Members {
    One(Holder),
    #[allow(clippy::box_collection, reason = "the box halves the size of `One`, which most names have")]
    Several(Box<BTreeSet<Holder>>),
}

impl Subscribers {
    /// The subscribers of the lite topic `name`, in ascending order.
    pub(super) fn of(&self, name: &str) -> impl Iterator<Item = Holder> + '_ {
        self.0.get(name).into_iter().flat_map(Members::iter)
    }

    /// Like [`Subscribers::of`], but also replaces the stored key with `name`, so that both share one allocation.
    pub(super) fn of_shared(&mut self, name: &Arc<str>) -> impl Iterator<Item = Holder> + '_ {
        self.0.get_mut(name).into_iter().flat_map(|members| Members::iter(members))
    }

    pub(super) fn insert(&mut self, name: &Arc<str>, member: Holder) {
        let Some(members) = self.0.get_mut(name) else {
            self.0.insert(Arc::clone(name), Members::One(member));
            return;
        };
        match members {
            Members::One(first) => *members = Members::Several(Box::new([*first, member].into())),
            Members::Several(all) => _ = all.insert(member),
        }
    }

    pub(super) fn remove(&mut self, name: &Arc<str>, member: Holder) {
        let was_last = self.0.get_mut(name).is_some_and(|members| match members {
            Members::One(only) => *only == member,
            Members::Several(all) => all.remove(&member) && all.is_empty(),
        });
        if was_last {
            self.0.remove(name);
        }
    }
}

impl Members {
    fn iter(&self) -> impl Iterator<Item = Holder> + '_ {
        let (one, several) = match self {
            Members::One(only) => (Some(only), Default::default()),
            Members::Several(all) => (None, all.iter()),
        };
        one.into_iter().chain(several).copied()
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn the_subscribers_of_a_name_agree_with_a_set() {
        let mut rng = SmallRng::seed_from_u64(1);
        let name = "room".into();
        let mut subscribers = Subscribers::default();
        let mut model = BTreeSet::new();
        for _ in 0..500 {
            let member = Holder::of(["a", "b", "c"][rng.random_range(0..3)], None);
            if rng.random_bool(0.4) {
                subscribers.insert(&name, member);
                model.insert(member);
            } else {
                subscribers.remove(&name, member);
                model.remove(&member);
            }
            assert!(subscribers.of(&name).eq(model.iter().copied()));
            assert_eq!(subscribers.0.is_empty(), model.is_empty());
        }
    }
}
