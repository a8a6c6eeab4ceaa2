//! INV-FO-9: what a controller reads from its files at a start covers all that it has answered under the same voter id.

use std::collections::BTreeMap;

use metaq::actors::controller::Observation;

use crate::stage::failover::steps;
use crate::world::NodeId;

/// A term and a candidate.
type Ballot = (u64, u64);

/// What one voter has answered.
#[derive(Clone, Copy, Default)]
struct Answered {
    /// The term and the candidate of its highest vote. Votes are ordered by both.
    voted: Option<(u64, u64)>,
    /// The leader's term and the index of the last entry that it has confirmed.
    stored: Option<(u64, u64)>,
}

/// All voters, by id.
#[derive(Default)]
pub struct Voters {
    machines: BTreeMap<u64, NodeId>,
    answered: BTreeMap<u64, Answered>,
    /// For each voter and ballot that it is asked for: the highest vote that it had granted by then.
    asked: BTreeMap<(u64, Ballot), Option<Ballot>>,
    last_candidate: Option<(u64, u64)>,
}

impl Voters {
    /// The machine of the candidate that got the vote with the highest term.
    pub fn leader(&self) -> Option<NodeId> {
        self.machines.get(&self.last_candidate?.1).copied()
    }

    /// Returns the step that the observation is, if faults can aim at it.
    pub(super) fn see(&mut self, node: NodeId, observation: &Observation) -> Result<Option<&'static str>, String> {
        match *observation {
            Observation::Started { voter, term, voted_for, last_index } => {
                self.machines.insert(voter, node);
                let answered = self.answered.get(&voter).copied().unwrap_or_default();
                answered.is_covered_by(term, voted_for, last_index).map(|()| None)
            }
            Observation::Asked { voter, term, candidate } => {
                self.asked.insert((voter, (term, candidate)), self.answered.entry(voter).or_default().voted);
                Ok(None)
            }
            Observation::Voted { voter, term, candidate } => {
                let voted = &mut self.answered.entry(voter).or_default().voted;
                let before = self.asked.get(&(voter, (term, candidate))).copied().unwrap_or(*voted);
                *voted = (*voted).max(Some((term, candidate)));
                self.last_candidate = self.last_candidate.max(Some((term, candidate)));
                match before.filter(|before| *before > (term, candidate)) {
                    Some(before) => Err(format!("it grants the vote {:?} after {before:?}", (term, candidate))),
                    None => Ok(Some(steps::VOTED)),
                }
            }
            Observation::Stored { voter, term, index } => {
                let stored = &mut self.answered.entry(voter).or_default().stored;
                let is_new = Some((term, index)) > *stored;
                *stored = (*stored).max(Some((term, index)));
                Ok(is_new.then_some(steps::STORED))
            }
            Observation::Applied { .. } => Ok(None),
        }
    }
}

impl Answered {
    /// A later leader may have cut the log, but only after the voter has saved that leader's term.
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
            |&(voted, stored, term, vote, last)| Answered { voted, stored }.is_covered_by(term, vote, last),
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
