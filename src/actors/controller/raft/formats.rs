//! The controllers' file and wire formats. They use metaq's own types, so that an upgrade of openraft changes neither.

use std::collections::{BTreeMap, BTreeSet};

use openraft::{EntryPayload, LogId, Membership, StoredMembership};
use serde::{Deserialize, Serialize};

use super::Proposal;
use crate::actors::controller::relay::Relayed;
use crate::controller::{Change, Groups};
use crate::maps::CollectMap;

type LeaderId = openraft::impls::leader_id_adv::LeaderId<u64, u64>;
pub(super) type RaftVote = openraft::Vote<LeaderId>;
pub(super) type RaftLogId = LogId<LeaderId>;
type Members = Membership<u64, String>;
pub(super) type RaftEntry = openraft::Entry<LeaderId, EntryPayload<Proposal, Members>>;
pub(super) type RaftMembership = StoredMembership<LeaderId, Members>;
pub(super) type RaftMeta = openraft::SnapshotMeta<LeaderId, Members>;
pub(super) type RaftSnapshot = openraft::Snapshot<LeaderId, Members, Image>;

/// The version of the wire format between controllers: [`Envelope`] and everything in it.
pub(super) const WIRE_VERSION: u32 = 1;

/// Raft's vote. Ballots are ordered by term, then by candidate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Ballot {
    pub term: u64,
    pub candidate: u64,
    /// Whether a majority has granted this vote.
    pub won: bool,
}

impl From<RaftVote> for Ballot {
    fn from(vote: RaftVote) -> Ballot {
        Ballot { term: vote.leader_id.term, candidate: vote.leader_id.node_id, won: vote.committed }
    }
}

impl From<Ballot> for RaftVote {
    fn from(Ballot { term, candidate, won }: Ballot) -> Self {
        openraft::Vote { leader_id: LeaderId { term, node_id: candidate }, committed: won }
    }
}

/// Identifies an entry of the Raft log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Place {
    pub term: u64,
    pub leader: u64,
    pub index: u64,
}

impl Place {
    /// Whether a log with this entry cannot have the entry `committed`.
    pub(super) fn overrules(self, committed: Place) -> bool {
        self.index <= committed.index && self > committed
    }
}

impl From<RaftLogId> for Place {
    fn from(id: RaftLogId) -> Place {
        Place { term: id.leader_id.term, leader: id.leader_id.node_id, index: id.index }
    }
}

impl From<Place> for RaftLogId {
    fn from(Place { term, leader, index }: Place) -> Self {
        LogId::new(LeaderId { term, node_id: leader }, index)
    }
}

/// The membership of the Raft cluster: its voters and learners.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Roster {
    /// The set of voter ids, or the old and the new set during a membership change.
    pub voters: Vec<BTreeSet<u64>>,
    /// The addresses of all voters and learners, by id.
    pub addresses: BTreeMap<u64, String>,
}

impl From<&Membership<u64, String>> for Roster {
    fn from(membership: &Membership<u64, String>) -> Roster {
        let addresses = membership.nodes().map(|(id, address)| (*id, address.clone())).collect_map();
        Roster { voters: membership.get_joint_config().clone(), addresses }
    }
}

impl Roster {
    fn membership(&self) -> Membership<u64, String> {
        Membership::new(self.voters.clone(), self.addresses.clone()).unwrap_or_default()
    }

    pub(super) fn is_voter(&self, id: u64) -> bool {
        self.voters.iter().any(|voters| voters.contains(&id))
    }

    /// Whether the voters that `counts` accepts are a majority, also of both sets during a change.
    pub(super) fn has_majority(&self, counts: impl Fn(u64) -> bool) -> bool {
        self.voters.iter().all(|voters| 2 * voters.iter().filter(|id| counts(**id)).count() > voters.len())
    }

    /// The controllers' addresses, sorted and without duplicates.
    pub(super) fn listed(&self) -> Vec<String> {
        self.addresses.values().cloned().collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// The ids at `address`: two while a new voter replaces an old one.
    pub(super) fn at<'a>(&'a self, address: &'a str) -> impl Iterator<Item = u64> + 'a {
        self.addresses.iter().filter(move |(_, known)| *known == address).map(|(id, _)| *id)
    }
}

/// An entry of the Raft log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Record {
    pub place: Place,
    pub content: Content,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Content {
    /// The no-op entry with which a leader begins its term.
    Blank,
    Change(Change),
    Roster(Roster),
}

impl From<RaftEntry> for Record {
    fn from(entry: RaftEntry) -> Record {
        let content = match entry.payload {
            EntryPayload::Blank => Content::Blank,
            EntryPayload::Normal(Proposal(change)) => Content::Change(change),
            EntryPayload::Membership(membership) => Content::Roster(Roster::from(&membership)),
        };
        Record { place: entry.log_id.into(), content }
    }
}

impl From<Record> for RaftEntry {
    fn from(record: Record) -> Self {
        let payload = match record.content {
            Content::Blank => EntryPayload::Blank,
            Content::Change(change) => EntryPayload::Normal(Proposal(change)),
            Content::Roster(roster) => EntryPayload::Membership(roster.membership()),
        };
        openraft::Entry { log_id: record.place.into(), payload }
    }
}

/// Whether `records` follow `before` and each other without a gap.
pub(super) fn is_sequence(before: Option<Place>, records: &[Record]) -> bool {
    let mut last = before;
    records.iter().all(|Record { place, .. }| {
        let last = last.replace(*place);
        last.map_or(Some(0), |last| last.index.checked_add(1)) == Some(place.index) && last < Some(*place)
    })
}

/// The state machine after an entry. A copy of it is a snapshot.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Image {
    pub applied: Option<Place>,
    /// The Raft log entry that holds `roster`, the cluster's membership.
    pub roster_place: Option<Place>,
    pub roster: Roster,
    pub groups: Groups,
}

impl Image {
    pub(super) fn meta(&self) -> RaftMeta {
        let last_membership: RaftMembership =
            StoredMembership::new(self.roster_place.map(Into::into), self.roster.membership());
        openraft::SnapshotMeta { last_log_id: self.applied.map(Into::into), last_membership }
    }
}

/// The body of a request from one controller to another.
#[derive(Serialize, Deserialize)]
pub(super) struct Envelope {
    pub version: u32,
    pub call: Call,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Call {
    /// Requests the identity and state of the controller at this address.
    Hello,
    /// A Raft message. The receiver refuses it unless it is this `voter` of this `cluster`.
    To { cluster: u64, voter: u64, message: Message },
    /// A broker's request for the leader of `cluster`. The response is the broker's, not a [`Reply`].
    Relay { cluster: u64, request: Relayed },
}

/// The requests between controllers: Raft's log append, vote, snapshot and leadership transfer, and metaq's `Renew`.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Message {
    Append {
        ballot: Ballot,
        after: Option<Place>,
        records: Vec<Record>,
        committed: Option<Place>,
    },
    /// `trial` marks a pre-vote, and `invited` an election that the last leader asked for.
    Vote {
        ballot: Ballot,
        last: Option<Place>,
        trial: bool,
        invited: bool,
    },
    Snapshot {
        ballot: Ballot,
        image: Box<Image>,
    },
    HandOver {
        ballot: Ballot,
        successor: u64,
        last: Option<Place>,
    },
    /// Orders the controller process whose [`Hello::run`] is `run` to discard its Raft state and draw a new voter id.
    /// Sent if that state is a copy of another voter's, has lost entries, or belongs to a voter that is no longer in the cluster.
    Renew {
        run: u64,
    },
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Reply {
    Hello(Hello),
    Done,
    /// The receiver's log lacks the entry that the append was to follow.
    Conflict,
    /// The receiver's current vote: the reply to a snapshot, or to an append with a lower vote.
    Ballot(Ballot),
    Vote {
        ballot: Ballot,
        last: Option<Place>,
        granted: bool,
    },
}

/// A controller's identity and state, in response to [`Call::Hello`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Hello {
    pub voter: u64,
    /// A random id drawn when the process starts. If two addresses report the same voter id, it shows whether they lead
    /// to one process, or to two that run on copies of the same Raft state.
    pub run: u64,
    /// The id of the controller's Raft cluster. `None` while its log is empty.
    pub cluster: Option<u64>,
    /// The controller's setting `controllerPeers`, sorted.
    pub peers: Vec<String>,
    pub roster: Roster,
    /// Whether the controller is the leader or follows one.
    pub led: bool,
    /// The last entry that the controller knows to be committed.
    #[serde(default)]
    pub committed: Option<Place>,
    /// Why the last test of the controller's disk has failed.
    #[serde(default)]
    pub disk_trouble: Option<String>,
    /// Always true. A leader of 0.7.0 refuses pending changes without it.
    #[serde(default)]
    pub knows_marks: bool,
    /// Always true. A leader of 0.7.0 refuses `Step::MarkShared` without it.
    #[serde(default)]
    pub knows_shared_marks: bool,
    /// Whether the controller's node was recovered, and has still to found its replica groups.
    #[serde(default)]
    pub is_recovered: bool,
    /// Always true. A leader of 0.7.0 refuses `Step::Standby` without it.
    #[serde(default)]
    pub knows_standbys: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_is_more_than_half_of_each_set_of_voters() {
        let is_majority = |voters: &[BTreeSet<u64>], counted: &[u64]| {
            Roster { voters: voters.to_vec(), ..Roster::default() }.has_majority(|id| counted.contains(&id))
        };
        let four = [BTreeSet::from([1, 2, 3, 4])];
        assert!(is_majority(&four, &[1, 2, 3]));
        assert!(!is_majority(&four, &[1, 2, 5]), "half is not enough, and 5 is no voter");

        let changing = [BTreeSet::from([1, 2, 3]), BTreeSet::from([1, 2, 4])];
        assert!(is_majority(&changing, &[1, 2]));
        assert!(!is_majority(&changing, &[1, 3]));
        assert!(!is_majority(&changing, &[1, 4]));
    }

    #[test]
    fn a_later_leaders_entry_overrules_a_committed_one_unless_it_comes_after_it() {
        let committed = Place { term: 2, leader: 1, index: 5 };
        let overruling = |term| [4, 5, 6].map(|index| Place { term, leader: 1, index }.overrules(committed));
        assert_eq!(overruling(3), [true, true, false]);
        assert_eq!(overruling(2), [false; 3]);
    }
}
