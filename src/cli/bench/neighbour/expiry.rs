//! Retention as the noisy neighbour: a full segment is deleted while the producer sends.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::{Measurement, NeighbourThroughput, Setup};
use crate::cli::bench::local::PrivateBroker;
use crate::cli::bench::target::call;
use crate::cli::bench::wire::Wire;
use crate::cli::bench::work::{Extent, Sends, wait};
use crate::env::real::process::files;
use crate::proto::remoting::{Command, request, response};

const TOPIC: &str = "metaq_expiring";
/// How far the segment's modification time is set back: more than any retention time.
const AGE: Duration = Duration::from_secs(10 * 365 * 24 * 3600);
/// How long a deletion may take.
const LIMIT: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(5);
/// The extra measuring time per GiB of the segment. The kernel frees a deleted file's pages and blocks after it is
/// closed, and does not show when it is done.
const FREEING_TIME_PER_GIB: Duration = Duration::from_secs(1);
/// The maximum total size of the bodies in one batch while the segment is filled.
const BATCH_BYTES: usize = 32 << 10;

/// A broker whose oldest segment is full. It was just written, so deleting it also has to free its cached pages.
pub(super) struct FullSegment {
    broker: PrivateBroker,
    path: PathBuf,
    bytes: u64,
}

impl FullSegment {
    pub(super) fn fill(setup: &Setup<'_>) -> Result<FullSegment> {
        let broker = PrivateBroker::start(&setup.ground, &[])?;
        let target = broker.target(&setup.bench.clock, TOPIC)?;
        let (path, bytes) = broker.segments()?.into_iter().next().context("the broker has no segment")?;
        let batch = (BATCH_BYTES / setup.size).clamp(1, 32) as u32;
        let sends = Sends { connections: 1, in_flight: 8, size: setup.size, batch, rate: None };
        setup.bench.produce(&target, sends, Extent::until(bytes / setup.size as u64 + 1))?.refuse_errors()?;
        // A stop fsyncs the consume queues, which retention would otherwise wait for.
        let broker = broker.restart(&setup.ground, &[])?;
        Ok(FullSegment { broker, path: setup.ground.env.disk.resolve(&path)?, bytes })
    }

    /// Makes the broker delete the segment while the producer is measured.
    pub(super) fn measure(&self, setup: &Setup<'_>, control: Option<&PrivateBroker>) -> Result<Measurement> {
        let producer = setup.warm_up(control.unwrap_or(&self.broker))?;
        let clock = &setup.bench.clock;
        let disk = &setup.ground.env.disk;
        let reads = || files::device_reads(self.broker.process()).context("cannot read the broker's I/O counters");
        setup.beside(&producer, || {
            files::backdate(&self.path, AGE).context("the segment was deleted too early; is the disk nearly full?")?;
            let start = clock.monotonic();
            let before = reads()?;
            let answer = call(
                clock,
                &Wire::default(),
                &self.broker.address().to_string(),
                &Command::request(request::DELETE_EXPIRED_COMMITLOG),
            )?;
            ensure!(answer.code == response::SUCCESS, "the deletion was refused with code {}", answer.code);
            while disk.exists(&self.path) || files::holds_deleted(self.broker.process(), &self.path)? {
                let is_early = clock.monotonic() - start < LIMIT;
                ensure!(is_early, "the broker did not free the expired segment within {} s", LIMIT.as_secs());
                wait(POLL)?;
            }
            wait(FREEING_TIME_PER_GIB.mul_f64(self.bytes as f64 / f64::from(1 << 30)))?;
            let seconds = (clock.monotonic() - start).as_secs_f64();
            let read = reads()? - before;
            Ok(NeighbourThroughput {
                rate: self.bytes as f64 / 1e6 / seconds,
                read_bytes_per_second: read as f64 / seconds,
            })
        })
    }
}
