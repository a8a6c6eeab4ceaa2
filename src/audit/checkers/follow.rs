//! Replays a history on a model of each queue, and compares the offsets that clients saw with the model's.

use std::collections::{BTreeMap, BTreeSet};

use super::Violation;
use crate::audit::history::{Event, Message, Queue};

const NAME: &str = "the reference model explains the history";

/// Replays a history on a model of each queue, and checks every offset that a client saw against the model's state at that
/// event.
///
/// A send is applied to the model as late as possible: when a client first sees its offset, or a higher one in the same
/// queue. The send must have started by then, and must never be refused. The final read of a queue must find every
/// message that the model has, from the first message found onwards.
///
/// An [`Event::MayLose`] marks a fault that is allowed to lose earlier messages. For a message sent before one, only
/// two kinds of event are checked: an [`Event::Found`] after the last `MayLose`, and an acknowledgement with that same
/// queue and offset.
pub fn follow(history: &[Event]) -> Result<(), Violation> {
    let sends = Sends::of(history);
    let mut queues: BTreeMap<&Queue, QueueReplay> = BTreeMap::new();
    let observations = || {
        history.iter().enumerate().filter_map(|(index, event)| Some((index, event, sends.observation(index, event)?)))
    };
    for (_, _, (message, queue, offset)) in observations() {
        queues.entry(queue).or_default().waiting.entry(offset).or_insert(message);
    }
    for (index, event, (message, queue, offset)) in observations() {
        let replay = queues.get_mut(queue).expect("it was entered above");
        replay
            .send_up_to(offset, index, &sends)
            .and_then(|()| replay.compare(offset, message))
            .map_err(wrong(queue))?;
        if matches!(event, Event::Found(..)) {
            replay.found(offset);
        }
    }
    queues.into_iter().try_for_each(|(queue, replay)| replay.all_found().map_err(wrong(queue)))
}

fn wrong(queue: &Queue) -> impl Fn(String) -> Violation + '_ {
    move |finding| Violation::new(NAME, format!("{queue}: {finding}"))
}

/// The sends of a history. Points in time are indexes into the history.
#[derive(Default)]
struct Sends<'a> {
    began: BTreeMap<Message, usize>,
    /// The messages that were sent only once, and refused.
    refused: BTreeSet<Message>,
    last_loss: Option<usize>,
    /// The messages that a read of their queue found after the last fault that is allowed to lose messages
    /// ([`Event::MayLose`]). Empty if the history has no such fault.
    survivors: BTreeSet<Seen<'a>>,
}

/// A message at an offset of a queue.
type Seen<'a> = (Message, &'a Queue, u64);

impl<'a> Sends<'a> {
    fn of(history: &'a [Event]) -> Sends<'a> {
        let mut sends = Sends::default();
        let mut again = BTreeSet::new();
        for (index, event) in history.iter().enumerate() {
            match event {
                Event::Sending(message) if *sends.began.entry(*message).or_insert(index) < index => {
                    again.insert(*message);
                }
                Event::Refused(message) => drop(sends.refused.insert(*message)),
                Event::MayLose => (sends.last_loss, sends.survivors) = (Some(index), BTreeSet::new()),
                Event::Found(message, (queue, offset)) if sends.last_loss.is_some() => {
                    sends.survivors.insert((*message, queue, *offset));
                }
                _ => {}
            }
        }
        sends.refused.retain(|message| !again.contains(message));
        sends
    }

    /// Returns the message, queue and offset that an event reports. Returns `None` if it reports none, or if a
    /// permitted loss of data means that the model need not agree.
    fn observation(&self, index: usize, event: &'a Event) -> Option<Seen<'a>> {
        let (Event::Acknowledged(message, place) | Event::Consumed(_, message, place) | Event::Found(message, place)) =
            event
        else {
            return None;
        };
        let seen = (*message, &place.0, place.1);
        let Some(loss) = self.last_loss else { return Some(seen) };
        let applies = match event {
            _ if self.began.get(message).is_some_and(|began| *began > loss) => true,
            Event::Found(..) => index > loss,
            Event::Acknowledged(..) => self.survivors.contains(&seen),
            _ => false,
        };
        applies.then_some(seen)
    }
}

/// The replay state of one queue. Queues are independent, so each has a separate model.
#[derive(Default)]
struct QueueReplay {
    /// The model: the messages by offset. A gap stands for messages that no history recorded.
    stored: BTreeMap<u64, Message>,
    /// The messages not yet applied to the model, by offset. If several were seen at one offset, the first is kept.
    waiting: BTreeMap<u64, Message>,
    /// The offsets that the final read found, and the model's end offset when that read began.
    read: Option<(Vec<u64>, u64)>,
}

impl QueueReplay {
    /// The offset that the model's next message gets.
    fn end(&self) -> u64 {
        self.stored.last_key_value().map_or(0, |(offset, _)| offset + 1)
    }

    /// Applies every waiting send up to `offset` to the model. `now` is the index of the event that reported `offset`.
    fn send_up_to(&mut self, offset: u64, now: usize, sends: &Sends<'_>) -> Result<(), String> {
        while let Some(next) = self.waiting.first_entry().filter(|next| *next.key() <= offset) {
            let (at, message) = next.remove_entry();
            if sends.refused.contains(&message) {
                return Err(format!("{message} was refused but is stored at offset {at}"));
            }
            if sends.began.get(&message).is_some_and(|began| *began > now) {
                return Err(format!(
                    "{message} is stored at offset {at}, but offset {offset} was seen before it was sent"
                ));
            }
            if at < self.end() {
                return Err(format!("{message} is stored at offset {at}, the model expects {}", self.end()));
            }
            self.stored.insert(at, message);
        }
        Ok(())
    }

    fn compare(&self, offset: u64, message: Message) -> Result<(), String> {
        match self.stored.get(&offset).copied() {
            Some(held) if held == message => Ok(()),
            Some(held) => Err(format!("{message} was seen at {offset}, where the model has {held}")),
            None => Err(format!("{message} was seen at {offset}, where the model has nothing")),
        }
    }

    fn found(&mut self, offset: u64) {
        let end = self.end();
        self.read.get_or_insert_with(|| (Vec::new(), end)).0.push(offset);
    }

    /// Checks that the final read has no gap, and reaches the end offset that the model had when the read began.
    fn all_found(self) -> Result<(), String> {
        let Some((mut found, end)) = self.read else { return Ok(()) };
        found.sort_unstable();
        if let Some(gap) = found.windows(2).find(|pair| pair[1] > pair[0] + 1) {
            return Err(format!("no message was found between offsets {} and {}", gap[0], gap[1]));
        }
        match found.last().filter(|last| **last + 1 < end) {
            Some(last) => {
                Err(format!("the last message found is at offset {last}, but the model has one at {}", end - 1))
            }
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{accepts, rejects, untimed};
    use super::*;

    #[test]
    fn rejects_what_no_broker_could_have_shown() {
        rejects(
            untimed(follow),
            &[
                ("send 1, ack 1 q0:0, got g 2 q0:0", "two messages at one offset"),
                ("send 1, ack 1 q0:5, send 2, ack 2 q0:6, found 1 q0:5", "the last one is gone"),
                ("found 1 q0:0, found 3 q0:2", "one is missing"),
                ("got g 1 q0:0, refused 1", "refused and read"),
                ("send 1, refused 1, found 1 q0:0", "refused and kept"),
                ("send 1, ack 1 q0:1, send 2, ack 2 q0:0", "a later send lies before one that had ended"),
                ("got g 1 q0:0, send 1", "read before it was sent"),
                ("loss, send 1, ack 1 q0:0, send 2, ack 2 q0:0", "lost, and no loss came since it was sent"),
                (
                    "send 1, send 2, ack 1 q0:0, ack 2 q0:1, loss, send 3, found 3 q0:0, found 2 q0:1",
                    "more than an end was lost",
                ),
                ("send 1, ack 1 q0:0, loss, send 2, ack 2 q0:0, found 1 q0:0", "what was lost is back"),
            ],
        );
    }

    #[test]
    fn accepts_what_one_broker_explains() {
        accepts(
            untimed(follow),
            &[
                ("", "nothing happened"),
                ("send 1, send 2, ack 2 q0:0, ack 1 q0:1, got g 2 q0:0, found 2 q0:0, found 1 q0:1", "two at once"),
                ("send 1, send 2, ack 2 q0:1, ack 1 q0:0, found 1 q0:0, found 2 q0:1", "answers overtake each other"),
                ("send 1, unknown 1, got g 1 q0:0, found 1 q0:0", "stored, and nobody was told"),
                ("send 1, refused 1, send 2, ack 2 q0:0, found 2 q0:0", "refused"),
                ("send 1, refused 1, send 1, ack 1 q0:0, found 1 q0:0", "refused and sent again"),
                (
                    "send 1, ack 1 q0:7, send 2, ack 2 q0:9000000000, found 2 q0:9000000000",
                    "others send, old ones expire",
                ),
                ("send 1, ack 1 q0:0, got g 1 q0:0, got g 1 q0:0, found 1 q0:0, found 1 q0:0", "twice"),
                ("send 1, ack 1 q0:0, found 1 q0:0, send 2, ack 2 q0:1", "sent after the reading"),
                ("send 1, got g 1 q0:0, loss, send 2, ack 2 q0:0, ack 1 q0:0, found 2 q0:0", "lost, and told late"),
            ],
        );
    }
}
