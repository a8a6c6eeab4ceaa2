//! The failover state of a broker: its phase, and its view of the replica group.

use std::sync::Arc;

use crate::proto::controller::{Group, Member};

/// What a broker under automatic failover does at present.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Phase {
    /// The broker waits until the controllers have admitted it to its replica group.
    #[default]
    Joining,
    /// The broker replicates from the master, or waits for one to be elected.
    Slave,
    /// The broker was elected, and is running the steps of its promotion.
    Promoting,
    /// The broker is the master, and accepts sends.
    Master,
    /// The broker is the master, and lets requests in flight finish before another member is elected.
    HandingOver,
    /// The broker is closing its store, to reopen it or to stop.
    Reopening,
    /// The broker has the role that its settings give it, because its group is switching to or from automatic failover.
    Manual,
}

/// A broker's failover state: its phase, its member id, and its view of the replica group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Standing {
    /// The newest version of the replica group that the broker has received.
    pub group: Option<Arc<Group>>,
    /// The broker's member id, once the controllers have admitted this incarnation.
    pub id: Option<u64>,
    /// The random number that identifies this incarnation of the broker. It changes each time the store is opened.
    pub start: u64,
    /// The broker's current role, or its step between roles.
    pub phase: Phase,
    /// Whether the broker can neither serve nor reach a master, while other members may. It then directs its clients
    /// elsewhere.
    pub is_cut_off: bool,
}

impl Standing {
    /// Resets the state for a new incarnation of the broker, numbered `start`. The group is kept, unless this broker
    /// was its master, so that client sessions know where to relay requests.
    pub(crate) fn begin_run(&mut self, start: u64, is_member: bool) {
        let group = self.group.clone().filter(|_| !self.is_elected());
        let phase = if is_member { Phase::Joining } else { Phase::Manual };
        *self = Standing { group, start, phase, ..Standing::default() };
    }

    /// Records that the store is being closed, so that no [`Member`](super::Member) sets the phase any more.
    pub(crate) fn end_run(&mut self) {
        self.phase = Phase::Reopening;
    }

    /// The group's epoch; 0 while no group is known.
    pub fn epoch(&self) -> i32 {
        self.group.as_ref().map_or(0, |group| group.epoch)
    }

    /// Whether this incarnation of this broker is the group's master.
    pub fn is_elected(&self) -> bool {
        self.group.as_ref().and_then(|group| group.master_member()).is_some_and(|master| master.start == self.start)
    }

    /// The group's master, if there is one and it is another broker. It may still be in its promotion.
    pub fn other_master(&self) -> Option<&Member> {
        self.group.as_ref()?.master_member().filter(|master| master.start != self.start)
    }

    /// Returns the failover-related reason why the broker's `/readyz` check fails, if there is one.
    #[cfg(feature = "operations")]
    pub(crate) fn why_not_ready(&self) -> Option<&'static str> {
        Some(match (self.phase, self.group.as_deref().zip(self.id)) {
            _ if self.is_cut_off => "the broker is cut off from its group",
            (Phase::Manual | Phase::Master, _) => return None,
            (Phase::Promoting | Phase::HandingOver | Phase::Reopening, _) => "the broker is changing its role",
            (Phase::Joining, _) | (_, None) => "the broker waits to join its group",
            (_, Some((group, _))) if group.master.is_none() => "the group has no master",
            (_, Some((group, id))) if group.trusts(id) || group.members.get(&id).is_some_and(|own| own.learner) => {
                return None;
            }
            (_, Some((group, id))) if group.set.contains(&id) => "the broker is doubted until it has caught up",
            _ => "the broker is not in the in-sync set",
        })
    }
}

/// A snapshot of a broker's failover state and log positions, for the simulator's checks.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
#[cfg(feature = "internals")]
pub struct FailoverStatus {
    /// The broker's phase and its view of the replica group.
    pub standing: Standing,
    /// At a master: its epoch, and the members that must acknowledge a write, including itself.
    pub counted: Option<(i32, std::collections::BTreeSet<u64>)>,
    /// The epoch history of the broker's log.
    pub epochs: Arc<crate::store::epoch::Epochs>,
    /// The end of the broker's log.
    pub end: u64,
    /// The confirmed position (high watermark). Consumers may read up to it.
    pub confirmed: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slave_is_ready_only_if_it_could_take_over() {
        let members = (1..=5).map(|id| (id, Member { learner: id == 5, ..Member::default() })).collect();
        let group = Group { members, master: Some(1), set: [1, 2, 3].into(), doubted: [3].into(), ..Group::default() };
        let is_ready = |group: &Group, id, phase| {
            let group = Some(Arc::new(group.clone()));
            Standing { group, id: Some(id), phase, ..Standing::default() }.why_not_ready().is_none()
        };
        assert_eq!([2, 3, 4, 5].map(|id| is_ready(&group, id, Phase::Slave)), [true, false, false, true]);
        assert!(is_ready(&group, 1, Phase::Master) && !is_ready(&group, 2, Phase::Joining));
        assert!(!is_ready(&Group { master: None, ..group }, 2, Phase::Slave));
    }

    #[test]
    fn a_master_that_is_cut_off_or_closes_its_store_is_not_ready() {
        let mut master = Standing { phase: Phase::Master, ..Standing::default() };
        assert_eq!(master.why_not_ready(), None);
        assert!(Standing { is_cut_off: true, ..master.clone() }.why_not_ready().is_some());
        master.end_run();
        assert!(master.why_not_ready().is_some());
    }

    #[test]
    fn sessions_relay_to_another_master_also_in_the_next_run_but_never_to_their_own_broker() {
        let members = [1, 2].map(|id| (id, Member { start: 10 + id, ..Member::default() })).into();
        let group = Arc::new(Group { members, master: Some(1), ..Group::default() });
        for (start, relays_to) in [(11, None), (12, Some(11))] {
            let mut standing = Standing { group: Some(Arc::clone(&group)), start, ..Standing::default() };
            assert_eq!(standing.is_elected(), relays_to.is_none());
            assert_eq!(standing.other_master().map(|master| master.start), relays_to);
            standing.begin_run(99, true);
            assert_eq!(standing.other_master().map(|master| master.start), relays_to);
        }
    }
}
