//! [`Peers`]: what a voter has learned about the other voters' state, beyond what openraft tracks.
//!
//! Raft assumes that a voter keeps what it has stored. One whose folder returns from a snapshot does not.

use std::collections::{BTreeMap, BTreeSet};

use super::formats::{Ballot, Hello, Place, Roster};
use super::survey::Responses;

/// A controller that none of its addresses leads to stands for election only after this many surveys. It may be a clone
/// whose original is down, and nobody would reach it as the leader. Once another is elected, its log is too old.
const SURVEYS_BEFORE_STANDING: u32 = 10;

#[derive(Default)]
pub(super) struct Peers {
    /// Whether one of the controllers' addresses has led to this process.
    has_reached_itself: bool,
    surveys: u32,
    /// The last entry that any controller of this cluster has reported as committed.
    committed: Option<Place>,
    /// Whether another process with this voter's id responds at this voter's address.
    is_copy: bool,
    /// The ballot under which this voter leads, or last led. The next two fields hold for it.
    ballot: Option<Ballot>,
    /// The last entry that each follower has acknowledged.
    acknowledged: BTreeMap<u64, Place>,
    /// The followers that lack an entry which they have acknowledged. They get no request, and so count for no majority.
    reverted: BTreeSet<u64>,
    /// At the leader: each controller's last response to `Hello`, or the reason for its refusal.
    pub responses: BTreeMap<u64, Result<Hello, String>>,
    /// At the leader: the entry that each follower should have stored by now.
    pub due: Option<Place>,
}

impl Peers {
    /// Takes note of a survey by the controller `own`.
    pub(super) fn on_survey(&mut self, own: &Hello, responses: &Responses) {
        self.surveys = self.surveys.saturating_add(1);
        self.has_reached_itself |= responses.values().flatten().any(|hello| hello.run == own.run);
        let of_cluster = responses.values().flatten().filter(|hello| hello.cluster == own.cluster);
        self.committed = of_cluster.filter_map(|hello| hello.committed).max().max(self.committed);
        let at_home = own.roster.addresses.get(&own.voter).and_then(|home| responses.get(home)?.as_ref().ok());
        self.is_copy = at_home.map_or(self.is_copy, |hello| hello.voter == own.voter && hello.run != own.run);
    }

    /// Refuses the candidacy of this voter, whose log ends at `last`.
    pub(super) fn check_candidacy(&self, last: Option<Place>) -> Result<(), &'static str> {
        if !self.has_reached_itself && self.surveys < SURVEYS_BEFORE_STANDING {
            return Err("this controller's address has not led to it yet");
        }
        self.check_election(last)
    }

    /// Refuses an election that involves this voter, of a candidate whose log ends at `last`. Raft never elects one that
    /// lacks a committed entry, unless voters have lost entries.
    pub(super) fn check_election(&self, last: Option<Place>) -> Result<(), &'static str> {
        if self.is_copy {
            return Err(COPY);
        }
        if last < self.committed {
            return Err("the candidate lacks entries that are committed");
        }
        Ok(())
    }

    /// Prepares a request to the follower `id`, and returns the last entry that it has acknowledged under `ballot`.
    pub(super) fn before_request(&mut self, ballot: Ballot, id: u64) -> Result<Option<Place>, &'static str> {
        if self.is_copy {
            return Err(COPY);
        }
        if self.ballot.is_none_or(|known| (known.term, known.candidate) < (ballot.term, ballot.candidate)) {
            self.ballot = Some(ballot);
            self.keep(|_| false);
        }
        match self.has_reverted(id) {
            true => Err(REVERTED),
            false => Ok(self.acknowledged.get(&id).copied().filter(|_| self.ballot == Some(ballot))),
        }
    }

    pub(super) fn on_acknowledged(&mut self, ballot: Ballot, id: u64, last: Option<Place>) {
        if let Some(last) = last.filter(|_| self.ballot == Some(ballot)) {
            self.acknowledged.entry(id).and_modify(|known| *known = last.max(*known)).or_insert(last);
        }
    }

    pub(super) fn on_reverted(&mut self, id: u64) {
        self.reverted.insert(id);
    }

    pub(super) fn has_reverted(&self, id: u64) -> bool {
        self.reverted.contains(&id)
    }

    /// Lets Raft send the follower `id` what it has lost.
    pub(super) fn readmit(&mut self, id: u64) {
        self.keep(|other| other != id);
    }

    /// Forgets the controllers that have left the cluster.
    pub(super) fn keep_listed(&mut self, roster: &Roster) {
        self.keep(|id| roster.addresses.contains_key(&id));
    }

    fn keep(&mut self, stays: impl Fn(u64) -> bool) {
        self.acknowledged.retain(|id, _| stays(*id));
        self.reverted.retain(|id| stays(*id));
    }
}

const COPY: &str = "this controller runs on a copy of another one's folder";
pub(super) const REVERTED: &str = "it has lost entries that it had stored, as after a return from a snapshot";

#[cfg(test)]
mod tests {
    use super::*;

    fn place(index: u64) -> Option<Place> {
        Some(Place { term: 1, leader: 1, index })
    }

    fn hello(voter: u64, run: u64, cluster: u64, committed: Option<Place>) -> Hello {
        let roster = Roster { voters: vec![[1, 2].into()], addresses: [(1, "a".into()), (2, "b".into())].into() };
        let fields = serde_json::json!({
            "voter": voter, "run": run, "cluster": cluster, "peers": [], "roster": roster, "led": false,
            "committed": committed,
        });
        serde_json::from_value(fields).unwrap()
    }

    #[test]
    fn no_candidate_is_supported_that_lacks_what_this_cluster_has_committed() {
        let own = hello(1, 1, 7, place(3));
        let mut peers = Peers::default();
        peers.on_survey(&own, &[("b".into(), Ok(hello(2, 2, 8, place(9))))].into());
        assert!(peers.check_election(place(3)).is_ok(), "that is another cluster");
        peers.on_survey(&own, &[("b".into(), Ok(hello(2, 2, 7, place(5))))].into());
        peers.on_survey(&own, &[("b".into(), Err("down".into()))].into());
        assert_eq!([4, 5].map(|last| peers.check_election(place(last)).is_ok()), [false, true]);
    }

    #[test]
    fn a_controller_that_does_not_reach_itself_lets_the_others_stand_first() {
        let own = hello(1, 1, 7, None);
        let mut peers = Peers::default();
        for _ in 0..SURVEYS_BEFORE_STANDING {
            assert!(peers.check_candidacy(place(1)).is_err() && peers.check_election(place(1)).is_ok());
            peers.on_survey(&own, &[("a".into(), Err("down".into()))].into());
        }
        assert!(peers.check_candidacy(place(1)).is_ok());
    }

    #[test]
    fn a_clone_of_a_running_voter_takes_no_part_in_elections() {
        let own = hello(1, 1, 7, None);
        let mut peers = Peers::default();
        for (run_at_home, takes_part) in [(9, false), (1, true)] {
            peers.on_survey(&own, &[("a".into(), Ok(hello(1, run_at_home, 7, None)))].into());
            assert_eq!(peers.check_election(place(1)).is_ok(), takes_part);
        }
    }

    #[test]
    fn only_a_response_of_its_own_process_shows_that_a_controller_reaches_itself() {
        let own = hello(1, 1, 7, None);
        let mut peers = Peers::default();
        peers.on_survey(&own, &[("b".into(), Ok(hello(2, 2, 7, None)))].into());
        assert!(peers.check_candidacy(place(1)).is_err());
        peers.on_survey(&own, &[("a".into(), Ok(own.clone()))].into());
        assert!(peers.check_candidacy(place(1)).is_ok());
    }

    fn ballot(term: u64) -> Ballot {
        Ballot { term, candidate: 1, won: true }
    }

    #[test]
    fn a_leader_sends_no_request_while_another_process_has_its_id_at_its_address() {
        let own = hello(1, 1, 7, None);
        let mut peers = Peers::default();
        peers.on_survey(&own, &[("a".into(), Ok(hello(1, 9, 7, None)))].into());
        assert_eq!(peers.before_request(ballot(1), 2), Err(COPY));
        peers.on_survey(&own, &[("a".into(), Ok(hello(2, 9, 7, None)))].into());
        assert_eq!(peers.before_request(ballot(1), 2), Ok(None), "another voter there is no copy");
    }

    #[test]
    fn a_follower_is_held_to_the_last_entry_that_it_has_acknowledged_under_the_present_ballot() {
        let mut peers = Peers::default();
        assert_eq!(peers.before_request(ballot(2), 2), Ok(None));
        for index in [4, 5, 3] {
            peers.on_acknowledged(ballot(2), 2, place(index));
        }
        assert_eq!(peers.before_request(ballot(2), 2), Ok(place(5)));
        assert_eq!(peers.before_request(ballot(2), 3), Ok(None));

        // A request and a response from an earlier term change nothing.
        assert_eq!(peers.before_request(ballot(1), 2), Ok(None));
        peers.on_acknowledged(ballot(1), 2, place(9));
        assert_eq!(peers.before_request(ballot(2), 2), Ok(place(5)));

        assert_eq!(peers.before_request(ballot(3), 2), Ok(None), "another leader may have replaced those entries");
    }

    #[test]
    fn a_follower_that_has_lost_entries_gets_no_request_until_it_is_readmitted_or_removed() {
        let mut peers = Peers::default();
        for id in [2, 3, 4] {
            peers.before_request(ballot(1), id).unwrap();
            peers.on_acknowledged(ballot(1), id, place(5));
        }
        let requests = |peers: &mut Peers| [2, 3, 4].map(|id| peers.before_request(ballot(1), id));
        peers.on_reverted(2);
        peers.on_reverted(3);
        assert_eq!(requests(&mut peers), [Err(REVERTED), Err(REVERTED), Ok(place(5))]);
        peers.readmit(2);
        assert_eq!(requests(&mut peers), [Ok(None), Err(REVERTED), Ok(place(5))]);

        let listing = |ids: [u64; 2]| Roster { addresses: ids.map(|id| (id, id.to_string())).into(), voters: vec![] };
        peers.keep_listed(&listing([3, 4]));
        assert_eq!(requests(&mut peers), [Ok(None), Err(REVERTED), Ok(place(5))]);
        peers.keep_listed(&listing([2, 4]));
        assert_eq!(requests(&mut peers), [Ok(None), Ok(None), Ok(place(5))]);
    }
}
