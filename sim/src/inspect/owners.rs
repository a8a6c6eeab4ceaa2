//! Checks orderly consumers: only one member consumes a queue at a time, and no message is skipped.

use std::collections::BTreeMap;

use crate::checkers::Violation;
use crate::history::{Place, Queue};
use crate::world::NodeId;

/// Checks the listener calls of an orderly consumer group as they begin and end.
#[derive(Default)]
pub struct Ownership {
    queues: BTreeMap<Queue, Owned>,
    calls: u64,
}

#[derive(Default)]
struct Owned {
    /// All offsets of the queue below this one are consumed.
    done: u64,
    /// The listener call in progress: its member and its number.
    call: Option<(NodeId, u64)>,
}

impl Ownership {
    /// Records that a listener call of `member` begins, and returns the call's number. `is_away` says whether a
    /// member's process is dead or paused, so that its call only seems to be in progress.
    ///
    /// # Errors
    /// If a call of another member runs, or a message before this one is not consumed (INV-CLI-2).
    pub fn begin(&mut self, member: NodeId, place: &Place, is_away: impl Fn(NodeId) -> bool) -> Result<u64, Violation> {
        let (queue, offset) = place;
        let owned = self.queues.entry(queue.clone()).or_default();
        if let Some((other, _)) = owned.call.filter(|(other, _)| *other != member && !is_away(*other)) {
            let finding = format!("{queue}: {member:?} begins at {offset} while a call of {other:?} runs");
            return Err(Violation::new("a queue has one owner", finding));
        }
        if *offset > owned.done {
            let finding = format!("{queue}: {offset} comes while only those before {} are consumed", owned.done);
            return Err(Violation::new("queues are consumed in order", finding));
        }
        self.calls += 1;
        owned.call = Some((member, self.calls));
        Ok(self.calls)
    }

    /// Records that the message at this queue and offset is consumed.
    pub fn done(&mut self, (queue, offset): &Place) {
        if let Some(owned) = self.queues.get_mut(queue) {
            owned.done = owned.done.max(offset + 1);
        }
    }

    /// Records that the listener call of this number has ended, with any result.
    pub fn end(&mut self, call: u64) {
        self.queues.values_mut().for_each(|owned| owned.call = owned.call.filter(|(_, running)| *running != call));
    }
}

#[cfg(test)]
mod tests {
    use super::super::judges;
    use super::*;

    /// Plays the steps `begin MEMBER QUEUE OFFSET`, `done CALL` and `fail CALL`. Calls are numbered from 1, and member
    /// 9 is dead or paused.
    fn check(story: &&str) -> Result<(), Violation> {
        let mut ownership = Ownership::default();
        let mut places = Vec::new();
        for (word, numbers) in story.split(", ").filter_map(|step| step.split_once(' ')) {
            let numbers: Vec<u32> = numbers.split(' ').map(|number| number.parse().unwrap()).collect();
            if let [member, queue, offset] = numbers[..] {
                places.push((Queue::new("b", "t", queue), u64::from(offset)));
                ownership.begin(NodeId(member), &places[places.len() - 1], |other| other.0 == 9)?;
                continue;
            }
            if word == "done" {
                ownership.done(&places[numbers[0] as usize - 1]);
            }
            ownership.end(u64::from(numbers[0]));
        }
        Ok(())
    }

    #[test]
    fn a_queue_has_one_owner_who_skips_nothing() {
        judges(
            check,
            &[
                ("begin 1 0 0, begin 2 0 0", "two work on one message"),
                ("begin 1 0 0, done 1, begin 1 0 1, begin 2 0 0", "the new owner begins before the old one has ended"),
                ("begin 9 0 0, begin 1 0 0, fail 1, begin 2 0 0", "the end of an old call hides one that runs"),
                ("begin 1 0 1", "the first message is left out"),
                ("begin 1 0 0, fail 1, begin 1 0 1", "a failed one is passed"),
            ],
            &[
                ("begin 1 0 0, begin 2 1 0, done 2, done 1", "the queues differ"),
                ("begin 1 0 0, done 1, begin 2 0 1", "it is handed over"),
                ("begin 1 0 0, done 1, begin 2 0 0, done 2, begin 2 0 1", "the new owner begins at an older offset"),
                ("begin 9 0 0, begin 2 0 0", "the old owner is dead"),
                ("begin 1 0 0, fail 1, begin 1 0 0", "a failed one comes again"),
            ],
        );
    }
}
