//! Apache's timer checkpoint, `config/timercheck`. In a store taken over from an Apache broker, it shows which timed
//! messages were already delivered.

use std::convert::Infallible;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use crate::broker::timer::DueSecond;
use crate::env::{Clock, Millis, OpenMode};
use crate::files::config_file::ConfigFile;
use crate::net::ConnectionHandle;
use crate::proto::QueueOffset;
use crate::proto::body::{KvTable, from_slice};
use crate::proto::remoting::{Command, request, response};
use crate::store::Store;
use crate::store::timer::{Pending, PendingKind};

/// The length of `config/timercheck`. RocketMQ maps the whole file.
const FILE_BYTES: usize = 4096;
/// The length of the checkpoint in RocketMQ's response to GET_TIMER_CHECK_POINT.
const BODY_BYTES: usize = 56;

fn path(store: &Store) -> PathBuf {
    store.root().join("config").join("timercheck")
}

/// The timer checkpoint of an Apache broker, `config/timercheck`: which timed messages it has delivered. metaq writes
/// this file only as the slave of an Apache master ([`Progress`]).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Apache {
    /// `lastReadTimeMs`: messages due before this time were delivered, if their offset is below `next`.
    read_to: i64,
    /// `lastTimerQueueOffset`: the first offset of the timer topic that Apache had not indexed.
    next: QueueOffset,
}

impl Apache {
    /// Reads the checkpoint. A missing or short file gives the default, in which nothing was delivered.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub fn read(store: &Store) -> io::Result<Apache> {
        let path = path(store);
        if !store.env.disk.exists(&path) {
            return Ok(Apache::default());
        }
        let mut bytes = [0; 24];
        let read = store.env.disk.open(&path, OpenMode::Read)?.read_at(0, &mut bytes)?;
        let number = |at: usize| bytes[at..].first_chunk().map_or(0, |bytes| i64::from_be_bytes(*bytes));
        Ok(match read == bytes.len() {
            true => Apache { read_to: number(0), next: QueueOffset(number(16).max(0) as u64) },
            false => Apache::default(),
        })
    }

    /// Whether RocketMQ has run on this log after `time`.
    pub(crate) fn has_run_after(&self, time: Millis) -> bool {
        self.read_to > time.0
    }

    /// Whether RocketMQ has delivered this timed message. Deliveries in its last second may be missing from the
    /// checkpoint.
    pub fn has_delivered(&self, pending: &Pending) -> bool {
        let out_ms = DueSecond(pending.second).out_ms();
        pending.number < self.next && pending.kind != PendingKind::Roll && out_ms < self.read_to
    }
}

/// An Apache master's timer checkpoint, as fetched by its slave.
pub struct Progress {
    checkpoint: Vec<u8>,
    /// The end of the master's log after the checkpoint was fetched. All delivered copies are below it.
    end: u64,
}

impl Progress {
    /// Fetches the master's timer checkpoint. `None` if the master has no timer, or is too old to support the request.
    ///
    /// # Errors
    /// If a request times out, or its response cannot be parsed.
    pub async fn ask(
        connection: &ConnectionHandle,
        clock: &dyn Clock,
        limit: Duration,
    ) -> anyhow::Result<Option<Progress>> {
        let answer = connection.call(clock, Command::request(request::GET_TIMER_CHECK_POINT), limit).await?;
        let Some(checkpoint) = answer.body.get(..BODY_BYTES).filter(|_| answer.code == response::SUCCESS) else {
            return Ok(None);
        };
        let checkpoint = checkpoint.to_vec();
        let answer = connection.call(clock, Command::request(request::GET_BROKER_RUNTIME_INFO), limit).await?;
        let table = from_slice::<KvTable>(&answer.body)?.table;
        let end = table.get("commitLogMaxOffset").and_then(|end| end.parse().ok());
        Ok(end.map(|end| Progress { checkpoint, end }))
    }

    /// Whether the local log has the copies of all delivered messages, so that a promoted broker may skip them.
    pub fn is_covered(&self, store: &Store) -> bool {
        self.end <= store.end().0
    }

    /// Saves the checkpoint as `config/timercheck`. The timer reads it when this broker is promoted.
    ///
    /// # Errors
    /// If the file cannot be read or written.
    pub async fn keep(mut self, store: &Store) -> anyhow::Result<()> {
        self.checkpoint.resize(FILE_BYTES, 0);
        let parse = |bytes: &[u8]| Ok::<_, Infallible>(bytes.to_vec());
        let disk = Arc::clone(&store.env.disk);
        let (mut file, kept) = ConfigFile::open(disk, path(store), FILE_BYTES as u64, parse)?;
        match kept.into_value() {
            Some(kept) if kept == self.checkpoint => Ok(()),
            _ => Ok(file.save(&self.checkpoint).await?),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::PhysicalOffset;

    #[test]
    fn what_rocketmq_delivered_is_left_out() {
        let apache = Apache { read_to: 5_000, next: QueueOffset(10) };
        let pending = |second, number, kind| Pending {
            kind,
            second,
            previous: None,
            record: PhysicalOffset(0),
            size: 1,
            number: QueueOffset(number),
        };
        assert!(apache.has_delivered(&pending(5, 9, PendingKind::Deliver)), "its slot 4000 was read");
        assert!(!apache.has_delivered(&pending(6, 9, PendingKind::Deliver)), "its slot 5000 comes next");
        assert!(!apache.has_delivered(&pending(5, 10, PendingKind::Deliver)), "not taken in by then");
        assert!(!Apache::default().has_delivered(&pending(5, 0, PendingKind::Deliver)));
    }
}
