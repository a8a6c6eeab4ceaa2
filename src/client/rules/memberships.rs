//! The groups that a client belongs to. Brokers identify a member by client id and group, so a client has at most one
//! member in each group.

use std::collections::BTreeMap;

/// A token for one membership. Leaving requires it, so that a late leave cannot remove the member's successor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Membership(u64);

/// One client's members, by group.
#[derive(Debug)]
pub struct Memberships<T> {
    taken: BTreeMap<String, Taken<T>>,
    given: u64,
}

#[derive(Debug)]
struct Taken<T> {
    membership: Membership,
    /// The member. `None` while it is unregistering from the brokers.
    who: Option<T>,
}

impl<T> Default for Memberships<T> {
    fn default() -> Memberships<T> {
        Memberships { taken: BTreeMap::new(), given: 0 }
    }
}

impl<T> Memberships<T> {
    /// Adds `who` as the group's member. Returns `None` if the group has one, even one that is leaving.
    pub fn take(&mut self, group: &str, who: T) -> Option<Membership> {
        if self.taken.contains_key(group) {
            return None;
        }
        self.given += 1;
        let membership = Membership(self.given);
        self.taken.insert(group.to_owned(), Taken { membership, who: Some(who) });
        Some(membership)
    }

    /// Removes the member, but keeps the group reserved until [`Memberships::free`]. Returns false if the token is
    /// stale, or the member is already removed.
    pub fn vacate(&mut self, group: &str, membership: Membership) -> bool {
        let taken = self.taken.get_mut(group).filter(|taken| taken.membership == membership);
        taken.and_then(|taken| taken.who.take()).is_some()
    }

    /// Ends a membership, so that another member can join. Returns false if the token is stale.
    pub fn free(&mut self, group: &str, membership: Membership) -> bool {
        let own = self.taken.get(group).is_some_and(|taken| taken.membership == membership);
        own && self.taken.remove(group).is_some()
    }

    /// The group's member, unless it is leaving.
    pub fn get(&self, group: &str) -> Option<&T> {
        self.taken.get(group)?.who.as_ref()
    }

    /// All members that are not leaving, with their groups.
    pub fn iter(&self) -> impl Iterator<Item = (&String, &T)> {
        self.taken.iter().filter_map(|(group, taken)| Some((group, taken.who.as_ref()?)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A closed producer that is dropped later must not remove its successor from the group.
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
