//! A noisy neighbour that queries messages by key, all over a backlog.

use anyhow::{Result, ensure};

use crate::cli::bench::client::{Link, Load};
use crate::cli::bench::frames::{Answer, Numbers, Template};
use crate::cli::bench::produce::Produce;
use crate::proto::remoting::response;

/// The step between queried messages. It is prime, so each message is visited once, far from the previous one.
const STRIDE: u128 = 2_654_435_761;

/// Queries by key each message of the first of several topics that one [`Produce`] has filled with single sends.
pub(super) struct Queries {
    template: Template,
    /// The number of messages in the queried topic.
    messages: u64,
    topics: u64,
    asked: u64,
    stopped: bool,
    /// Queries that returned their message.
    pub(super) found: u64,
}

impl Queries {
    pub(super) fn new(topic: &str, messages: u64, topics: u64) -> Queries {
        Queries { template: Template::query(topic), messages, topics, asked: 0, stopped: false, found: 0 }
    }
}

impl Load for Queries {
    fn tick(&mut self, links: &mut [Link], now: u64) -> Option<u64> {
        while self.asked < self.messages {
            let slot = links[0].take(now)?;
            let message = (u128::from(self.asked) * STRIDE % u128::from(self.messages)) as u64;
            let key = Produce::key_of(message * self.topics, 1);
            self.template.write(links[0].out(), Numbers { slot, key, ..Numbers::default() });
            self.asked += 1;
        }
        None
    }

    fn answered(&mut self, _: (usize, &mut Link), answer: &Answer<'_>, _: u64, _: u64) -> Result<()> {
        let is_found = answer.code == response::SUCCESS && answer.records().next().is_some();
        ensure!(is_found, "a query did not return its message: code {}, {}", answer.code, answer.remark());
        self.found += u64::from(!self.stopped);
        Ok(())
    }

    fn begin(&mut self) {
        self.found = 0;
    }

    fn is_done(&self) -> bool {
        self.found >= self.messages
    }

    fn stop(&mut self) {
        self.stopped = true;
    }
}
