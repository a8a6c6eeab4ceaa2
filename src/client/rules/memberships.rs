//! Who is in a group for this client: one at a time.

use std::collections::BTreeMap;

/// A place in a group. Whoever gives it up names it, for another one may have the group's place by then.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Membership(u64);

/// The places of one client.
#[derive(Debug)]
pub struct Memberships<T> {
    taken: BTreeMap<String, Taken<T>>,
    given: u64,
}

#[derive(Debug)]
struct Taken<T> {
    membership: Membership,
    /// `None`: it leaves, and its brokers are being told.
    who: Option<T>,
}

impl<T> Default for Memberships<T> {
    fn default() -> Memberships<T> {
        Memberships { taken: BTreeMap::new(), given: 0 }
    }
}

impl<T> Memberships<T> {
    /// Takes the place in a group; `None` if it is taken, if only by one that leaves.
    pub fn take(&mut self, group: &str, who: T) -> Option<Membership> {
        if self.taken.contains_key(group) {
            return None;
        }
        self.given += 1;
        let membership = Membership(self.given);
        self.taken.insert(group.to_owned(), Taken { membership, who: Some(who) });
        Some(membership)
    }

    /// Nobody is there any more, but nobody else may come yet; false if it was somebody else's place.
    pub fn vacate(&mut self, group: &str, membership: Membership) -> bool {
        let taken = self.taken.get_mut(group).filter(|taken| taken.membership == membership);
        taken.and_then(|taken| taken.who.take()).is_some()
    }

    /// Gives the place up; false if it was somebody else's.
    pub fn free(&mut self, group: &str, membership: Membership) -> bool {
        let own = self.taken.get(group).is_some_and(|taken| taken.membership == membership);
        own && self.taken.remove(group).is_some()
    }

    /// Who is in a group.
    pub fn get(&self, group: &str) -> Option<&T> {
        self.taken.get(group)?.who.as_ref()
    }

    /// Everybody, by group.
    pub fn iter(&self) -> impl Iterator<Item = (&String, &T)> {
        self.taken.iter().filter_map(|(group, taken)| Some((group, taken.who.as_ref()?)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A producer that was closed, and dropped later, took the group away from the next one.
    #[test]
    fn nobody_gives_up_the_place_of_another() {
        let mut memberships = Memberships::default();
        let first = memberships.take("g", 1).unwrap();
        assert_eq!(memberships.take("g", 2), None);
        assert!(memberships.free("g", first) && !memberships.free("g", first));
        let second = memberships.take("g", 2).unwrap();
        assert!(!memberships.free("g", first) && !memberships.vacate("g", first));
        assert_eq!(memberships.get("g"), Some(&2));
        assert!(memberships.vacate("g", second) && !memberships.vacate("g", second));
        assert_eq!((memberships.get("g"), memberships.iter().count()), (None, 0));
        assert_eq!(memberships.take("g", 3), None, "its brokers are not told yet");
        assert!(memberships.free("g", second) && memberships.take("g", 3).is_some());
    }
}
