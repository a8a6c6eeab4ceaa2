//! The pull workload: each request slot of a connection reads one queue from end to end.

use std::ops::Range;

use anyhow::{Context, Result, bail, ensure};

use super::client::{Link, Load};
use super::frames::{Answer, Numbers, Template};
use super::measured::Measured;
use crate::proto::message::{BodyCrc, record};
use crate::proto::remoting::response;

/// The error code recorded for a response that skips offsets. It does not end the run, since a compacted topic has
/// gaps.
const GAP: i32 = -1;

/// What a reader does at the end of its queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AtEnd {
    /// Start over, to keep measuring.
    Again,
    /// Wait for new messages by long polling.
    Wait,
    /// Stop reading.
    Stop,
}

/// The pull workload. There is a request template for each consumer group, and links are assigned to them round-robin.
pub struct Consume {
    groups: Vec<Template>,
    /// Where reading begins in each queue.
    starts: Vec<u64>,
    at_end: AtEnd,
    limit: u64,
    started: bool,
    stopped: bool,
    /// The next offset to pull, by link and slot.
    next_offsets: Vec<Vec<u64>>,
    /// The number of slots that are still reading.
    reading: usize,
    /// What has been measured so far.
    pub measured: Measured,
}

impl Consume {
    /// A workload that reads queue `i` from offset `starts[i]`, until `limit` messages have arrived.
    pub fn new(groups: Vec<Template>, starts: Vec<u64>, at_end: AtEnd, limit: Option<u64>) -> Consume {
        Consume {
            groups,
            starts,
            at_end,
            limit: limit.unwrap_or(u64::MAX),
            started: false,
            stopped: false,
            next_offsets: Vec::new(),
            reading: 0,
            measured: Measured::default(),
        }
    }

    /// The queue that a slot reads.
    fn queue(&self, slot: u32) -> u32 {
        slot % self.starts.len().max(1) as u32
    }

    fn start(&self, slot: u32) -> u64 {
        self.starts.get(self.queue(slot) as usize).copied().unwrap_or_default()
    }

    fn pull(&mut self, number: usize, link: &mut Link, now: u64) {
        let Some(slot) = link.take(now) else { return };
        let offset = self.next_offsets[number][slot as usize];
        let numbers = Numbers { slot, queue: self.queue(slot), key: 0, offset };
        self.groups[number % self.groups.len()].write(link.out(), numbers);
    }
}

impl Load for Consume {
    fn tick(&mut self, links: &mut [Link], now: u64) -> Option<u64> {
        if !std::mem::replace(&mut self.started, true) {
            for (number, link) in links.iter_mut().enumerate() {
                let slots = link.free();
                self.next_offsets.push((0..slots as u32).map(|slot| self.start(slot)).collect());
                self.reading += slots;
                for _ in 0..slots {
                    self.pull(number, link, now);
                }
            }
        }
        None
    }

    fn answered(
        &mut self,
        (number, link): (usize, &mut Link),
        answer: &Answer<'_>,
        since: u64,
        now: u64,
    ) -> Result<()> {
        let next = answer.field("nextBeginOffset").unwrap_or_default().max(0) as u64;
        let start = self.start(answer.slot);
        let queue = self.queue(answer.slot);
        let pull_offset = &mut self.next_offsets[number][answer.slot as usize];
        let mut records = 0;
        if answer.code == response::SUCCESS {
            records = count_records(answer.body, queue, *pull_offset..next)?;
            if *pull_offset + records != next {
                self.measured
                    .error(GAP, || format!("pulled {records} messages between offsets {pull_offset} and {next}"));
            }
        }
        match answer.code {
            response::SUCCESS | response::PULL_NOT_FOUND if self.stopped => {}
            response::SUCCESS => {
                *pull_offset = next;
                self.measured.messages += records;
                self.measured.bytes += answer.body.len() as u64;
                self.measured.latency.record(now.saturating_sub(since), records);
            }
            response::PULL_NOT_FOUND if self.at_end == AtEnd::Wait => {}
            response::PULL_NOT_FOUND if self.at_end == AtEnd::Again && *pull_offset > start => *pull_offset = start,
            response::PULL_RETRY_IMMEDIATELY | response::PULL_OFFSET_MOVED => *pull_offset = next,
            response::PULL_NOT_FOUND => {
                self.reading -= 1;
                if self.reading == 0 && self.measured.messages == 0 {
                    bail!("the topic holds no messages; `metaq bench produce` sends some");
                }
                return Ok(());
            }
            code => bail!("a pull was refused with code {code}: {}", answer.remark()),
        }
        if !self.stopped {
            self.pull(number, link, now);
        }
        Ok(())
    }

    fn begin(&mut self) {
        self.measured = Measured::default();
    }

    fn is_done(&self) -> bool {
        self.measured.messages >= self.limit || (self.started && self.reading == 0)
    }

    fn stop(&mut self) {
        self.stopped = true;
    }
}

/// Fails unless the records in `body` are intact, are of `queue`, and rise within `offsets`.
fn count_records(body: &[u8], queue: u32, mut offsets: Range<u64>) -> Result<u64> {
    let mut count = 0;
    for record in record::iterate(body, BodyCrc::Verify) {
        let record = record.context("a pulled message is corrupt")?;
        let offset = record.queue_offset().0;
        ensure!(record.queue_id() == queue as i32, "pulled from queue {}, not {queue}", record.queue_id());
        ensure!(offsets.contains(&offset), "pulled offset {offset}, not one of {offsets:?}");
        offsets.start = offset + 1;
        count += 1;
    }
    Ok(count)
}

/// A workload that sends over the first links and concurrently pulls over the others.
pub struct Mixed<'a> {
    /// The send workload.
    pub produce: &'a mut dyn Load,
    /// The pull workload.
    pub consume: &'a mut dyn Load,
    /// The number of links that send.
    pub producers: usize,
}

impl Load for Mixed<'_> {
    fn tick(&mut self, links: &mut [Link], now: u64) -> Option<u64> {
        let (producers, consumers) = links.split_at_mut(self.producers);
        let due = self.produce.tick(producers, now);
        self.consume.tick(consumers, now);
        due
    }

    fn answered(
        &mut self,
        (number, link): (usize, &mut Link),
        answer: &Answer<'_>,
        since: u64,
        now: u64,
    ) -> Result<()> {
        match number.checked_sub(self.producers) {
            Some(number) => self.consume.answered((number, link), answer, since, now),
            None => self.produce.answered((number, link), answer, since, now),
        }
    }

    fn begin(&mut self) {
        self.produce.begin();
        self.consume.begin();
    }

    fn is_done(&self) -> bool {
        self.produce.is_done()
    }

    fn stop(&mut self) {
        self.produce.stop();
        self.consume.stop();
    }
}
