//! Checks INV-FO-9: the Raft state that a controller loads at a start includes every vote and entry that it has
//! acknowledged under the same voter id.

use std::collections::BTreeMap;

use metaq::actors::controller::Observation;

use crate::stage::failover::steps;
use crate::world::NodeId;

/// A term and a candidate.
type Ballot = (u64, u64);

/// The highest vote and log entry that one Raft voter has acknowledged.
#[derive(Clone, Copy, Default)]
struct Acknowledged {
    /// The term and the candidate of the voter's highest vote. Votes are ordered by both.
    voted: Option<(u64, u64)>,
    /// The leader's term, and the index of the last entry that the voter has acknowledged.
    stored: Option<(u64, u64)>,
}

/// The checker's record of all Raft voters, by voter id.
#[derive(Default)]
pub struct Voters {
    machines: BTreeMap<u64, NodeId>,
    acknowledged: BTreeMap<u64, Acknowledged>,
    /// For each voter and ballot that it was asked to vote for, the highest vote that it had granted when the request
    /// arrived.
    vote_at_request: BTreeMap<(u64, Ballot), Option<Ballot>>,
    last_candidate: Option<(u64, u64)>,
    /// The last change that each machine has applied.
    applied: BTreeMap<NodeId, u64>,
}

impl Voters {
    /// The machine of the candidate that got the vote with the highest term.
    pub fn leader(&self) -> Option<NodeId> {
        self.machines.get(&self.last_candidate?.1).copied()
    }

    /// Whether all these controllers have applied the same changes.
    pub fn are_level(&self, controllers: &[NodeId]) -> bool {
        controllers.windows(2).all(|pair| self.applied.get(&pair[0]) == self.applied.get(&pair[1]))
    }

    /// Excuses what the voters of a machine forget by its return from a snapshot.
    pub fn on_restored(&mut self, node: NodeId) {
        self.acknowledged.retain(|voter, _| self.machines.get(voter) != Some(&node));
        self.applied.remove(&node);
    }

    /// Checks an event that a controller reports, such as a vote. If a fault can be triggered by this kind of event,
    /// returns the name under which triggers know it.
    pub(super) fn see(&mut self, node: NodeId, observation: &Observation) -> Result<Option<&'static str>, String> {
        match *observation {
            Observation::Started { voter, term, voted_for, last_index } => {
                self.machines.insert(voter, node);
                let acknowledged = self.acknowledged.get(&voter).copied().unwrap_or_default();
                acknowledged.is_covered_by(term, voted_for, last_index).map(|()| None)
            }
            Observation::Asked { voter, term, candidate } => {
                self.vote_at_request
                    .insert((voter, (term, candidate)), self.acknowledged.entry(voter).or_default().voted);
                Ok(None)
            }
            Observation::Voted { voter, term, candidate } => {
                let voted = &mut self.acknowledged.entry(voter).or_default().voted;
                let before = self.vote_at_request.get(&(voter, (term, candidate))).copied().unwrap_or(*voted);
                *voted = (*voted).max(Some((term, candidate)));
                self.last_candidate = self.last_candidate.max(Some((term, candidate)));
                match before.filter(|before| *before > (term, candidate)) {
                    Some(before) => Err(format!("it grants the vote {:?} after {before:?}", (term, candidate))),
                    None => Ok(Some(steps::VOTED)),
                }
            }
            Observation::Stored { voter, term, index } => {
                let stored = &mut self.acknowledged.entry(voter).or_default().stored;
                let is_new = Some((term, index)) > *stored;
                *stored = (*stored).max(Some((term, index)));
                Ok(is_new.then_some(steps::STORED))
            }
            Observation::Applied { index, .. } => {
                self.applied.insert(node, index);
                Ok(None)
            }
        }
    }
}

impl Acknowledged {
    /// Checks that the Raft state loaded at a start includes all that was acknowledged. A later leader may have
    /// truncated the log, but only after the voter has saved that leader's term.
    fn is_covered_by(self, term: u64, voted_for: Option<u64>, last_index: Option<u64>) -> Result<(), String> {
        if let Some(voted) = self.voted.filter(|(of, candidate)| (term, voted_for) < (*of, Some(*candidate))) {
            return Err(format!("it has granted the vote {voted:?}, but starts in term {term} with {voted_for:?}"));
        }
        match self.stored.filter(|(of, index)| (term, last_index) < (*of, Some(*index))) {
            Some((of, index)) => Err(format!(
                "it has confirmed entry {index} in term {of}, but starts in term {term} with {last_index:?}"
            )),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inspect::judges;

    #[test]
    fn a_start_covers_what_was_answered() {
        judges(
            |&(voted, stored, term, vote, last)| Acknowledged { voted, stored }.is_covered_by(term, vote, last),
            &[
                ((Some((3, 5)), None, 0, None, None), "the files are gone, but not the id"),
                ((Some((3, 5)), None, 2, Some(5), Some(9)), "the vote was not synced"),
                ((Some((3, 5)), None, 3, None, Some(9)), "only its term was"),
                ((None, Some((3, 9)), 3, Some(5), Some(8)), "an entry was not synced"),
                ((None, Some((3, 9)), 2, Some(5), Some(9)), "the leader's term was not synced"),
            ],
            &[
                ((None, None, 0, None, None), "it is new"),
                ((Some((3, 5)), Some((3, 9)), 3, Some(5), Some(9)), "all is there"),
                ((Some((3, 5)), Some((3, 9)), 3, Some(5), Some(10)), "it crashed before a response"),
                ((Some((3, 5)), None, 4, None, None), "it has seen a later term"),
                ((None, Some((3, 9)), 4, Some(5), Some(7)), "a later leader has cut its log"),
            ],
        );
    }
}
