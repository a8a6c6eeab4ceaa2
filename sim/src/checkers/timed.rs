//! Checks that timed messages are delivered once, neither early nor late, unless they were recalled.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::Violation;
use metaq::audit::history::{Event, Timed};
use metaq::proto::message::names;

/// The name under which a lost timed message is reported. Under ASYNC_FLUSH, a crash may lose a send or a recall that
/// was not fsynced, which is no violation. If it loses only the copy that the timer wrote to the destination queue, the
/// broker must write that copy again.
const KEPT: &str = "timed messages are kept";
const ONCE: &str = "timed messages come once";
const EARLY: &str = "timed messages are not early";
const LATE: &str = "timed messages come in time";
const RECALLED: &str = "what is taken back does not come";
/// The tolerance for an early delivery: brokers measure time in whole milliseconds.
const PRECISION: Duration = Duration::from_millis(1);

/// The events of a history that concern timed messages, indexed by message.
#[derive(Default)]
struct TimedFacts {
    /// For each acknowledged message: the time of the acknowledgement, and the delay.
    accepted: BTreeMap<u64, (Duration, Duration)>,
    sent: BTreeMap<u64, Duration>,
    consumed: BTreeMap<u64, Duration>,
    found: BTreeMap<u64, usize>,
    recalling: BTreeSet<u64>,
    recalled: BTreeSet<u64>,
    downs: Vec<Duration>,
}

fn read(history: &[Timed]) -> TimedFacts {
    let mut facts = TimedFacts::default();
    if !history.iter().any(|(_, event)| matches!(event, Event::TimedFor(..))) {
        return facts;
    }
    for (at, event) in history {
        match event {
            Event::Sending(message) => drop(facts.sent.insert(*message, *at)),
            Event::TimedFor(message, delay) => drop(facts.accepted.insert(*message, (*at, *delay))),
            Event::Recalling(message) => drop(facts.recalling.insert(*message)),
            Event::Recalled(message) => drop(facts.recalled.insert(*message)),
            Event::Consumed(_, message, _) => drop(facts.consumed.entry(*message).or_insert(*at)),
            // A copy in a retry topic is no duplicate: a consumer sent the message back.
            Event::Found(_, (queue, _)) if names::is_retry_topic(&queue.topic) => {}
            Event::Found(message, _) => *facts.found.entry(*message).or_default() += 1,
            Event::Down(_) => facts.downs.push(*at),
            _ => {}
        }
    }
    facts
}

/// Checks that every acknowledged timed message is in its queue exactly once at the end of the run, and that a recalled
/// one is not. If a broker went down between a send and `unsafe_for` after its acknowledgement, the message may be
/// missing. Recalls are checked only if `unsafe_for` is zero.
pub fn timed_kept(history: &[Timed], unsafe_for: Duration) -> Result<(), Violation> {
    let facts = read(history);
    for (message, (accepted, _)) in &facts.accepted {
        let found = facts.found.get(message).copied().unwrap_or_default();
        if found > 1 {
            return Err(Violation::new(ONCE, format!("{message} is stored {found} times")));
        }
        // The window for a crash opens at the send, since the acknowledgement may arrive after the broker went down.
        let sent = facts.sent.get(message).copied().unwrap_or_default();
        let may_have_lost_it = |down: &Duration| *down >= sent && *down < *accepted + unsafe_for;
        let is_safe = unsafe_for == Duration::ZERO || !facts.downs.iter().any(may_have_lost_it);
        if found == 0 && !facts.recalling.contains(message) && is_safe {
            return Err(Violation::new(KEPT, format!("{message} was acknowledged and is lost")));
        }
        if found > 0 && facts.recalled.contains(message) && unsafe_for == Duration::ZERO {
            return Err(Violation::new(RECALLED, format!("{message} was recalled but delivered")));
        }
    }
    Ok(())
}

/// Checks that no timed message is consumed before its delay has passed, measured from the start of its send. With a
/// `bound`, also checks that none is more than `bound` late, measured from its acknowledgement.
pub fn timed_on_time(history: &[Timed], bound: Option<Duration>) -> Result<(), Violation> {
    let facts = read(history);
    for (message, (accepted, delay)) in &facts.accepted {
        let due = facts.sent.get(message).copied().unwrap_or_default() + *delay;
        let Some(at) = facts.consumed.get(message) else { continue };
        if *at + PRECISION <= due {
            let at = at.as_secs_f64();
            let due = due.as_secs_f64();
            return Err(Violation::new(EARLY, format!("{message} was delivered at {at:.3} s, due at {due:.3} s")));
        }
        if bound.is_some_and(|bound| *at > *accepted + *delay + bound) {
            let at = at.as_secs_f64();
            let due = (*accepted + *delay).as_secs_f64();
            return Err(Violation::new(LATE, format!("{message} was delivered at {at:.3} s, due at {due:.3} s")));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::testing::{accepts, rejects};
    use super::*;

    #[test]
    fn rejects_what_is_lost_twice_or_taken_back() {
        rejects(
            |history| timed_kept(history, Duration::ZERO),
            &[
                ("send 1, timed 1 5", "lost"),
                ("send 1, timed 1 5, found 1 q0:0, found 1 q0:1", "twice in a queue"),
                ("send 1, timed 1 5, found 1 q0:0, found 1 q1:0", "twice in two queues"),
                ("send 1, send 2, timed 1 5, timed 2 5, found 1 q0:0", "the second is lost"),
                ("send 1, timed 1 5, recalling 1, recalled 1, found 1 q0:0", "it was taken back"),
                ("send 1, timed 1 5, at 9, down b, found 2 q0:0", "lost in a crash"),
            ],
        );
        rejects(
            |history| timed_kept(history, Duration::from_secs(6)),
            &[
                ("send 1, timed 1 50, at 7, down b", "safe by then"),
                ("at 3, down b, at 4, send 1, timed 1 5", "the crash came before"),
                ("send 1, timed 1 5, found 1 q0:0, found 1 q0:1", "twice"),
                ("send 1, timed 1 5, at 1, down b, found 1 q0:0, found 1 q0:1", "twice after a crash"),
                ("send 1, timed 1 50", "no crash at all"),
            ],
        );
    }

    #[test]
    fn accepts_what_is_kept() {
        accepts(
            |history| timed_kept(history, Duration::ZERO),
            &[
                ("", "nothing happened"),
                ("send 1, timed 1 5, found 1 q0:0", "once"),
                ("send 1, timed 1 5, found 1 q0:0, back g 1, found 1 r0:0", "and once among the retries"),
                ("send 1, timed 1 5, recalling 1, recalled 1", "taken back"),
                ("send 1, timed 1 5, recalling 1", "nobody knows whether it is taken back"),
                ("send 1, timed 1 5, recalling 1, found 1 q0:0", "nor here"),
                ("send 1, unknown 1, found 1 q0:0, found 1 q0:1", "no timed message"),
            ],
        );
        accepts(
            |history| timed_kept(history, Duration::from_secs(6)),
            &[
                ("send 1, timed 1 5, at 3, down b", "a power cut took it"),
                ("send 1, timed 1 5, at 3, down b, found 1 q0:0", "or did not"),
                ("send 1, timed 1 5, at 9, down b, found 1 q0:0", "kept"),
                ("send 1, timed 1 5, recalling 1, recalled 1, at 3, down b, found 1 q0:0", "what took it back is lost"),
                ("send 1, refused 1", "refused"),
            ],
        );
    }

    #[test]
    fn rejects_early_and_late_messages() {
        rejects(
            |history| timed_on_time(history, Some(Duration::from_secs(2))),
            &[
                ("send 1, timed 1 5, at 4, got g 1 q0:0", "a second early"),
                ("at 10, send 1, timed 1 5, at 14, got g 1 q0:0", "early, sent later"),
                ("send 1, timed 1 5, at 8, got g 1 q0:0", "late"),
                ("send 1, timed 1 5, at 1, got h 1 q0:0, at 6, got g 1 q0:0", "early for one group"),
                ("at 3, send 1, at 4, timed 1 5, at 12, got g 1 q0:0", "late, counted from the answer"),
            ],
        );
    }

    #[test]
    fn accepts_messages_on_time() {
        accepts(
            |history| timed_on_time(history, Some(Duration::from_secs(2))),
            &[
                ("", "nothing happened"),
                ("send 1, timed 1 5, at 5, got g 1 q0:0", "to the second"),
                ("send 1, timed 1 5, at 7, got g 1 q0:0", "within the bound"),
                ("send 1, timed 1 5, at 6, got g 1 q0:0, at 60, got h 1 q0:0", "again, for another group"),
                ("send 1, unknown 1, at 1, got g 1 q0:0", "not known to be timed"),
                ("send 1, timed 1 5", "not consumed"),
            ],
        );
    }
}
