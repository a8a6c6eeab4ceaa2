//! Checks when and how often a broker delivers delayed and timed messages, that is, writes them to their real topic
//! once they are due. The times come from the [ledger](crate::ledger) of disk writes, so they include no delays of the
//! network or of consumers.

use std::collections::BTreeMap;
use std::time::Duration;

use metaq::config::broker::BrokerConfig;
use metaq::proto::message::properties::{TIMER_DELAY_MS, TIMER_OUT_MS};
use metaq::proto::message::system::{SCHEDULE_TOPIC, TIMER_TOPIC};

use crate::checkers::Violation;
use crate::disk::DriveSettings;
use crate::ledger::{Process, Record};
use crate::sometimes;
use crate::trace::What;
use crate::world::{NodeId, Verdict, World};

/// The checker that delayed and timed messages are written to their real topic neither early nor late. A clock fault
/// while a message waits excuses an early delivery. A late one is excused by any earlier clock fault, disk waits and
/// errors, pauses, a full disk, and retention having moved delayed messages to the timer topic. Clusters with slaves
/// are exempt from all checkers of this file.
pub(crate) const PUNCTUAL: &str = "due messages are written on time";
/// The checker that delayed and timed messages that are due are written to their real topic in order. Disk errors and a
/// full disk excuse a wrong order.
pub(crate) const IN_ORDER: &str = "due messages keep their order";
/// The checker of INV-DLY-2 and INV-TMR-1: a delayed or timed message is delivered again only if its first copy never
/// became durable.
pub(crate) const REPEATED: &str = "a durable delivery is not repeated";

/// How long after it is due a delayed or timed message may be written to its real topic. This allows for the task of a
/// delay level, which sleeps for 100 ms when it has nothing to deliver.
const LATE_MAX: Duration = Duration::from_millis(200);

/// The commit log records of a master without slaves, and the restarts and faults of its machine.
#[derive(Debug, Default)]
pub(crate) struct Machine<'a> {
    records: &'a [Record],
    processes: &'a [Process],
    /// When processes began to serve.
    starts: Vec<Duration>,
    /// The periods in which the clock was set or wrong.
    clock_faults: Vec<(Duration, Duration)>,
    /// The time at which a fault first shrank the disk. From then on, writing a due message to its real topic may have
    /// failed for lack of space.
    small_disk_from: Option<Duration>,
}

/// A predicate: whether a pause or a disk error delayed a process between two moments.
type Hindered<'a> = &'a dyn Fn(&Process, Duration, Duration) -> bool;

/// Checks the deliveries of delayed and timed messages at a master that has no slaves.
pub(super) fn check(world: &World, node: NodeId) -> Verdict {
    let drive = world.disk(node);
    let ledger = drive.ledger();
    if ledger.records.iter().all(|record| record.origin.is_none()) {
        return Ok(());
    }
    let mut machine = Machine { records: &ledger.records, processes: &ledger.processes, ..Machine::default() };
    world.noted(node, |noted| {
        match noted.what {
            What::BrokerServes => machine.starts.push(noted.at),
            What::ClockShifted | What::ClockStepped => machine.clock_faults.push((noted.at, noted.at)),
            What::ClockDisturbed => {
                machine.clock_faults.push((noted.at, noted.at + Duration::from_micros(noted.numbers[0])))
            }
            What::DiskCapacity if noted.numbers[0] < DriveSettings::SSD.capacity => {
                machine.small_disk_from.get_or_insert(noted.at);
            }
            _ => {}
        }
        None::<()>
    });
    let verdict = machine.check(&|process, from, to| process.was_hindered(world, node, from..=to));
    verdict.map_err(|found| Violation::new(found.checker, format!("{}: {}", world.name(node), found.finding)))
}

impl Machine<'_> {
    fn check(&self, hindered: Hindered<'_>) -> Verdict {
        // Before retention deletes a segment, it moves the delayed messages that still wait there to the timer topic.
        // That holds up later deliveries, so it excuses lateness.
        let has_moves = self.records.iter().any(|record| record.origin.is_some() && record.topic == TIMER_TOPIC);
        let mut last_copies = BTreeMap::new();
        let mut last_of_series = BTreeMap::new();
        for copy in self.records.iter().filter(|record| record.topic != TIMER_TOPIC) {
            let (Some(index), process) = (copy.origin, &self.processes[copy.process]) else { continue };
            let (origin, Some(config)) = (&self.records[index], &process.config) else { continue };
            sometimes!(origin.process < copy.process, "a message that waited through a restart was delivered");
            sometimes!(copy.durable_at.is_none(), "a crash took a delivery that was not synced");
            let is_hindered = |from| {
                self.small_disk_from.is_some_and(|small| small <= copy.written_at)
                    || hindered(process, from, copy.written_at)
            };
            self.is_punctual(origin, copy, config, &|from| has_moves || is_hindered(from))?;
            if let Some(first) = last_copies.insert(index, copy).filter(|first| first.durable_at.is_some()) {
                let [first_at, second_at] = [first.written_at, copy.written_at];
                let finding = format!("{first} was written at {first_at:.3?} and again at {second_at:.3?}");
                return Err(Violation::new(REPEATED, finding));
            }
            // Order is required within a series: one delay level, or one second of the timer.
            let series = (copy.process, &origin.topic, origin.queue_id, timer_second(origin));
            let before = last_of_series.insert(series, origin).filter(|before| before.offset > origin.offset);
            if let Some(before) = before.filter(|_| !is_hindered(copy.written_at)) {
                return Err(Violation::new(IN_ORDER, format!("{origin} was delivered after {before}")));
            }
        }
        Ok(())
    }

    fn is_punctual(
        &self,
        origin: &Record,
        copy: &Record,
        config: &BrokerConfig,
        excused: &dyn Fn(Duration) -> bool,
    ) -> Verdict {
        let level_ms = || config.delay_levels().delay_ms(origin.queue_id as i32 + 1);
        // A store time that is ahead of the clock stems from before the clock was set back. The broker then measures
        // the delay by the monotonic clock, whose milliseconds begin at other moments, so 1 ms less is allowed.
        let due = timer_second(origin).or_else(|| {
            Some(origin.store_time.0.min(origin.wall.0 - i64::from(origin.store_time > origin.wall)) + level_ms()?)
        });
        let Some(due) = due else { return Ok(()) };
        let clock_moved = |from| self.clock_faults.iter().any(|(begin, end)| *begin <= copy.written_at && *end >= from);
        if copy.wall.0 < due && !clock_moved(origin.written_at) {
            let finding = format!("{copy} was written {} ms before it was due", due - copy.wall.0);
            return Err(Violation::new(PUNCTUAL, finding));
        }
        let asked = origin.number(TIMER_DELAY_MS).filter(|_| origin.topic == TIMER_TOPIC && origin.origin.is_none());
        let due = asked.map_or(due, |delay_ms| due.min(origin.wall.0 + delay_ms + 1_000));
        let process = &self.processes[copy.process];
        let serves_at = self.starts.iter().copied().find(|at| *at >= process.started_at).unwrap_or(copy.written_at);
        let due_at = origin.written_at + Duration::from_millis((due - origin.wall.0).max(0) as u64);
        let from = due_at.max(serves_at);
        let late = process.activity.idle(from, copy.written_at);
        if late <= LATE_MAX || clock_moved(Duration::ZERO) || excused(from) {
            return Ok(());
        }
        Err(Violation::new(PUNCTUAL, format!("{copy} was due at {due_at:.3?} and written at {:.3?}", copy.written_at)))
    }
}

/// The time at which a record of the timer topic is due: the end of the second that it names.
fn timer_second(origin: &Record) -> Option<i64> {
    (origin.topic != SCHEDULE_TOPIC).then(|| origin.number(TIMER_OUT_MS)).flatten().map(|out_ms| out_ms + 1_000)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use metaq::env::Millis;

    use super::*;
    use crate::inspect::judges;

    /// A test case with two messages of the level `1s` that were stored at 0 ms. Each delivery is (message, time in ms,
    /// process). The last number is the time at which the first process ends.
    type Sight = (&'static [(usize, u64, usize)], u64);

    fn check((copies, end_ms): &Sight) -> Verdict {
        let ms = Duration::from_millis;
        let mut records = vec![Record::default(); 2 + copies.len()];
        for (offset, origin) in records[..2].iter_mut().enumerate() {
            origin.topic = SCHEDULE_TOPIC.to_owned();
            origin.offset = offset as u64;
        }
        for (copy, (origin, at_ms, process)) in records[2..].iter_mut().zip(*copies) {
            copy.topic = "orders".to_owned();
            copy.origin = Some(*origin);
            copy.process = *process;
            copy.written_at = ms(*at_ms);
            copy.wall = Millis(*at_ms as i64);
            copy.durable_at = Some(ms(*at_ms));
        }
        let config = Some(Arc::new(BrokerConfig::default()));
        let starts = vec![ms(0), ms(end_ms + 1)];
        let processes =
            [0, 1].map(|index| Process { started_at: starts[index], config: config.clone(), ..Process::default() });
        let machine = Machine { records: &records, processes: &processes, starts, ..Machine::default() };
        machine.check(&|_, _, _| false)
    }

    #[test]
    fn deliveries_are_punctual_ordered_and_never_repeated() {
        judges::<Sight, _>(
            check,
            &[
                ((&[(0, 999, 0)], 60_000), "it is a millisecond early"),
                ((&[(0, 1_300, 0)], 60_000), "it is late"),
                ((&[(1, 1_000, 0), (0, 1_000, 0)], 60_000), "the second overtakes the first"),
                ((&[(0, 1_000, 0), (0, 1_100, 0)], 60_000), "one process delivers it twice"),
                ((&[(0, 1_000, 0), (1, 1_000, 0), (0, 5_010, 1)], 5_000), "the log shows the first delivery"),
            ],
            &[
                ((&[(0, 1_000, 0)], 60_000), "it is on time"),
                ((&[(0, 1_100, 0)], 60_000), "the level slept"),
                ((&[(0, 1_000, 0), (1, 1_000, 0)], 60_000), "they are in order"),
                ((&[(0, 1_000, 0), (1, 1_100, 1)], 1_050), "the next process goes on behind the first"),
                ((&[(0, 1_000, 1)], 500), "the next process delivers it"),
            ],
        );
    }
}
