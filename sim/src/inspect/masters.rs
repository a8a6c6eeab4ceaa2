//! Checks that a broker name has one master: once a promotion has succeeded, the former master acknowledges no new
//! send.

use crate::world::NodeId;

/// Tracks which machines may acknowledge the sends of one broker name, across promotions.
#[derive(Debug)]
pub struct Masters {
    /// The first master, then every machine that was sent a promotion request, in order.
    candidates: Vec<NodeId>,
    /// The index in `candidates` of the first master or of the last machine whose promotion succeeded.
    present: usize,
}

/// Identifies the last successful promotion at the time when a send began.
#[derive(Clone, Copy, Debug)]
pub struct Term(usize);

impl Masters {
    pub fn new(first: NodeId) -> Masters {
        Masters { candidates: vec![first], present: 0 }
    }

    /// Records that a machine is sent a promotion request. It may be the master from now on, whether or not its
    /// response comes.
    pub fn promoting(&mut self, node: NodeId) {
        self.candidates.push(node);
    }

    /// Records that the last promotion request has succeeded.
    pub fn promoted(&mut self) {
        self.present = self.candidates.len() - 1;
    }

    /// Identifies the last successful promotion so far. Call this when a send begins, and pass the result to
    /// [`Masters::may_acknowledge`].
    pub fn term(&self) -> Term {
        Term(self.present)
    }

    /// Whether `node` was allowed to acknowledge a send. `term` identifies the last promotion that had succeeded when
    /// the send began.
    pub fn may_acknowledge(&self, node: NodeId, term: Term) -> bool {
        self.candidates[term.0..].contains(&node)
    }
}

#[cfg(test)]
mod tests {
    use super::super::judges;
    use super::*;

    #[derive(Debug)]
    enum Step {
        Promoting(u32),
        Promoted,
        Send,
        /// This machine acknowledges the last send.
        Acknowledged(u32),
    }
    use Step::*;

    fn check(steps: &&[Step]) -> Result<(), ()> {
        let mut masters = Masters::new(NodeId(1));
        let mut term = masters.term();
        for step in *steps {
            match step {
                Promoting(node) => masters.promoting(NodeId(*node)),
                Promoted => masters.promoted(),
                Send => term = masters.term(),
                Acknowledged(node) if !masters.may_acknowledge(NodeId(*node), term) => return Err(()),
                Acknowledged(_) => {}
            }
        }
        Ok(())
    }

    #[test]
    fn a_broker_has_one_master() {
        judges(
            check,
            &[
                (&[Send, Acknowledged(2)], "a slave acknowledges"),
                (&[Promoting(2), Promoted, Send, Acknowledged(1)], "the old master goes on"),
                (&[Promoting(2), Send, Acknowledged(3)], "another slave than the one that is promoted"),
                (&[Promoting(2), Promoting(3), Promoted, Send, Acknowledged(2)], "one whose promotion was given up"),
                (&[Promoting(2), Promoted, Promoting(3), Promoted, Send, Acknowledged(2)], "the second of three"),
                (
                    &[Promoting(2), Promoted, Promoting(3), Send, Acknowledged(1)],
                    "the first, during the next promotion",
                ),
            ],
            &[
                (&[Send, Acknowledged(1)], "nothing has changed"),
                (&[Promoting(2), Send, Acknowledged(1), Send, Acknowledged(2)], "a promotion is under way"),
                (&[Send, Promoting(2), Promoted, Acknowledged(1)], "the old master's answer is late"),
                (&[Send, Promoting(2), Promoted, Acknowledged(2)], "the send is late"),
                (&[Promoting(2), Promoting(3), Send, Acknowledged(2)], "the answer to a promotion was lost"),
                (&[Promoting(2), Promoted, Promoting(1), Promoted, Send, Acknowledged(1)], "it is promoted again"),
            ],
        );
    }
}
