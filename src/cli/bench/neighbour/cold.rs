//! Noisy neighbours that read a backlog which is not in the page cache.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::queries::Queries;
use super::{Measurement, Neighbour, NeighbourThroughput, Setup};
use crate::cli::bench::consume::{AtEnd, Consume};
use crate::cli::bench::frames::Template;
use crate::cli::bench::local::{DataFolder, PrivateBroker};
use crate::cli::bench::measured::grouped;
use crate::cli::bench::target::Target;
use crate::cli::bench::work::{Extent, GROUP, Sends};
use crate::cli::support::output::tell;
use crate::env::real::process::files;

/// The backlog's topics, whose messages are interleaved in the log. Neighbours read the first.
const TOPICS: [&str; 4] = ["metaq_backlog_0", "metaq_backlog_1", "metaq_backlog_2", "metaq_backlog_3"];
/// The number of messages per pull, and of queries in flight, so that both request the same number of records at once.
const AT_ONCE: u32 = 32;
/// The share of the backlog that may be cached when a measurement begins. A starting broker reads a little of the log.
const CACHED_PERCENT_MAX: u64 = 25;

/// A store with a backlog. Its broker is stopped between measurements, so that the store can be evicted from the page
/// cache.
pub(super) struct ColdStore {
    folder: Arc<DataFolder>,
    messages: u64,
}

impl ColdStore {
    pub(super) fn fill(setup: &Setup<'_>, messages: u64) -> Result<ColdStore> {
        tell!("storing a backlog of {} messages", grouped(messages));
        let folder = DataFolder::temporary(&setup.ground, "backlog")?;
        let broker = PrivateBroker::start_in(&setup.ground, &folder, &[])?;
        let targets =
            TOPICS.iter().map(|topic| broker.target(&setup.bench.clock, topic)).collect::<Result<Vec<_>>>()?;
        let sends = Sends { connections: 1, in_flight: 64, size: setup.size, batch: 1, rate: None };
        let sent = setup.bench.produce_to(&targets[0], &TOPICS.map(str::to_owned), sends, Extent::until(messages))?;
        sent.refuse_errors()?;
        Ok(ColdStore { folder, messages })
    }

    /// Evicts the store, starts a broker on it, and runs `neighbour` beside the producer.
    pub(super) fn measure(
        &self,
        setup: &Setup<'_>,
        neighbour: Neighbour,
        control: Option<&PrivateBroker>,
    ) -> Result<Measurement> {
        // Evict while the broker is stopped: the kernel keeps the pages that a running broker has mapped.
        self.folder.evict()?;
        let broker = PrivateBroker::start_in(&setup.ground, &self.folder, &[])?;
        let backlog = broker.target(&setup.bench.clock, TOPICS[0])?;
        let producer = setup.warm_up(control.unwrap_or(&broker))?;
        self.check_cold(setup, &broker)?;
        let reads = || files::device_reads(broker.process()).context("cannot read the broker's I/O counters");
        setup.beside(&producer, || {
            let before = reads()?;
            let (count, elapsed) = match neighbour {
                Neighbour::Query => self.query(setup, &backlog)?,
                _ => consume(setup, &backlog)?,
            };
            let read = reads()? - before;
            let name = neighbour.name();
            ensure!(count > 0, "the neighbour `{name}` received no message in {:.1} s", elapsed.as_secs_f64());
            ensure!(read > 0, "the data was not cold: the broker read nothing from the disk for `{name}`");
            let per_second = |amount: u64| amount as f64 / elapsed.as_secs_f64();
            Ok(NeighbourThroughput { rate: per_second(count), read_bytes_per_second: per_second(read) })
        })
    }

    fn check_cold(&self, setup: &Setup<'_>, broker: &PrivateBroker) -> Result<()> {
        // Records are longer than their bodies, so this much of the log is backlog for certain.
        let bytes = self.messages * setup.size as u64;
        let mut left = bytes;
        let mut cached = 0;
        for (path, len) in broker.segments()? {
            let len = len.min(left);
            if len > 0 {
                cached += files::cached_bytes(&path, len).context("cannot inspect the page cache")?;
                left -= len;
            }
        }
        let percent = cached * 100 / bytes;
        ensure!(
            percent <= CACHED_PERCENT_MAX,
            "the data is not cold: {percent} % of the backlog is in the page cache; use --data on a disk, or more --messages"
        );
        Ok(())
    }

    fn query(&self, setup: &Setup<'_>, target: &Target) -> Result<(u64, Duration)> {
        let topics = TOPICS.len() as u64;
        let mut load = Queries::new(&target.topic, self.messages / topics, topics);
        let elapsed = setup.bench.run(target, AT_ONCE as usize, &mut load, setup.span)?;
        Ok((load.found, elapsed))
    }
}

/// Reads each queue once from its beginning. A second pass would be served from the page cache.
fn consume(setup: &Setup<'_>, target: &Target) -> Result<(u64, Duration)> {
    let pull = Template::pull(&target.topic, &target.broker, GROUP, AT_ONCE, false);
    let queues = target.queues as usize;
    let mut load = Consume::new(vec![pull], vec![0; queues], AtEnd::Stop, None);
    let elapsed = setup.bench.run(target, queues, &mut load, setup.span)?;
    Ok((load.measured.messages, elapsed))
}
