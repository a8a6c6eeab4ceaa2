//! A broker has one master: once a promotion is answered, whoever was the master before acknowledges nothing that is sent.

use crate::world::NodeId;

/// Who may take the messages of one broker, told while it changes.
#[derive(Debug)]
pub struct Masters {
    /// The first master, then every machine that was asked to become it.
    asked: Vec<NodeId>,
    /// Where among them the last one stands that has said yes.
    present: usize,
}

/// How far promotions had come when a send began.
#[derive(Clone, Copy, Debug)]
pub struct Term(usize);

impl Masters {
    /// Of a broker that begins with this master.
    pub fn new(first: NodeId) -> Masters {
        Masters { asked: vec![first], present: 0 }
    }

    /// A machine is asked to become the master. It may be one from now on, whether or not its answer comes.
    pub fn promoting(&mut self, node: NodeId) {
        self.asked.push(node);
    }

    /// The machine that was asked last has said that it is the master.
    pub fn promoted(&mut self) {
        self.present = self.asked.len() - 1;
    }

    /// A send begins.
    pub fn term(&self) -> Term {
        Term(self.present)
    }

    /// Whether `node` had the right to acknowledge a send that began in `term`.
    pub fn may_acknowledge(&self, node: NodeId, term: Term) -> bool {
        self.asked[term.0..].contains(&node)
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
        /// Of the last send.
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
