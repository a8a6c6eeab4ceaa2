//! Runs and measures one round of a workload: sends, pulls, both, or round trips.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, bail};

use super::client::{Client, Load};
use super::consume::{AtEnd, Consume, Mixed};
use super::frames::Template;
use super::measured::Measured;
use super::produce::Produce;
use super::roundtrip::Roundtrip;
use super::target::Target;
use crate::env::Clock;
use crate::env::real::poll::Poller;
use crate::env::real::process;

/// The benchmark's consumer group. Its committed offsets are never read.
pub const GROUP: &str = "metaq_bench_consumer";
/// The maximum number of requests in flight per connection at a fixed rate. Further ones wait to be sent.
const OPEN_LOOP_IN_FLIGHT: usize = 4096;

/// The length of a measurement. It ends after `span` or after `messages`, whichever comes first.
#[derive(Clone, Copy, Debug)]
pub struct Extent {
    /// The unmeasured time before the measurement.
    pub warmup: Duration,
    /// The maximum measuring time.
    pub span: Duration,
    /// The number of messages after which the measurement ends early.
    pub messages: Option<u64>,
}

impl Extent {
    /// A measurement without warm-up that ends after this number of `messages`, or after an hour.
    pub(crate) fn until(messages: u64) -> Extent {
        Extent { warmup: Duration::ZERO, span: Duration::from_secs(3600), messages: Some(messages) }
    }
}

/// The parameters of a send workload.
#[derive(Clone, Copy, Debug)]
pub struct Sends {
    /// The number of connections.
    pub connections: usize,
    /// The number of requests in flight per connection.
    pub in_flight: usize,
    /// The body size in bytes.
    pub size: usize,
    /// The number of messages per request.
    pub batch: u32,
    /// A fixed rate in messages per second; `None` sends as fast as responses arrive.
    pub rate: Option<f64>,
}

/// The parameters of a pull workload.
#[derive(Clone, Copy, Debug)]
pub struct Pulls {
    /// The number of connections, which are assigned to the groups round-robin.
    pub connections: usize,
    /// The number of pulls in flight per connection, one per queue.
    pub in_flight: usize,
    /// The number of consumer groups, each of which reads all messages.
    pub groups: usize,
    /// The maximum number of messages per pull.
    pub records: u32,
    /// What happens at the end of a queue.
    pub at_end: AtEnd,
}

/// The results of a round-trip measurement.
pub struct Delivered {
    /// The latency from send to delivery.
    pub delivery: Measured,
    /// The latency from send to acknowledgement.
    pub acknowledged: Measured,
    /// Messages that were not delivered within a second.
    pub missed: u64,
}

/// Runs and measures workloads against a [`Target`].
pub struct Bench {
    /// The clock that times are measured by.
    pub clock: Arc<dyn Clock>,
}

impl Bench {
    /// Measures sends.
    pub fn produce(&self, target: &Target, sends: Sends, extent: Extent) -> Result<Measured> {
        self.produce_timed(target, sends, None, extent)
    }

    /// Measures sends of messages that are delivered after `delay`.
    pub fn produce_timed(
        &self,
        target: &Target,
        sends: Sends,
        delay: Option<Duration>,
        extent: Extent,
    ) -> Result<Measured> {
        let mut client = Client::connect(&self.clock, target, sends.connections, in_flight(sends))?;
        let template = Template::send_timed(&target.topic, &target.broker, sends.size, sends.batch, delay);
        let mut load = Produce::new(vec![template], target.queues, sends.rate, extent.messages);
        let (elapsed, server_cpu, client_cpu) = self.measure(&mut client, &mut load, target, extent)?;
        Ok(Measured { elapsed, server_cpu, client_cpu, ..load.measured })
    }

    /// Measures pulls.
    pub fn consume(&self, target: &Target, pulls: Pulls, extent: Extent) -> Result<Measured> {
        let mut client = Client::connect(&self.clock, target, pulls.connections, pulls.in_flight)?;
        let mut load = consumer(target, pulls, vec![0; target.queues as usize], extent.messages);
        let (elapsed, server_cpu, client_cpu) = self.measure(&mut client, &mut load, target, extent)?;
        Ok(Measured { elapsed, server_cpu, client_cpu, ..load.measured })
    }

    /// Measures sends to `topics`, round-robin. `target` gives the server and the number of queues per topic.
    pub fn produce_to(&self, target: &Target, topics: &[String], sends: Sends, extent: Extent) -> Result<Measured> {
        let mut client = Client::connect(&self.clock, target, sends.connections, in_flight(sends))?;
        let template = |topic: &String| Template::send(topic, &target.broker, sends.size, sends.batch);
        let templates = topics.iter().map(template).collect();
        let mut load = Produce::new(templates, target.queues, sends.rate, extent.messages);
        let (elapsed, server_cpu, client_cpu) = self.measure(&mut client, &mut load, target, extent)?;
        Ok(Measured { elapsed, server_cpu, client_cpu, ..load.measured })
    }

    /// Measures pulls from the offsets `starts`, one for each queue. At its queue's end, a reader starts over from
    /// there.
    pub fn consume_from(&self, target: &Target, starts: Vec<u64>, extent: Extent) -> Result<Measured> {
        let mut client = Client::connect(&self.clock, target, 1, starts.len())?;
        let template = Template::pull(&target.topic, &target.broker, GROUP, 32, false);
        let mut load = Consume::new(vec![template], starts, AtEnd::Again, extent.messages);
        let (elapsed, server_cpu, client_cpu) = self.measure(&mut client, &mut load, target, extent)?;
        Ok(Measured { elapsed, server_cpu, client_cpu, ..load.measured })
    }

    /// Runs `load` until it is done or `span` has passed, and returns the elapsed time.
    pub fn run(&self, target: &Target, in_flight: usize, load: &mut dyn Load, span: Duration) -> Result<Duration> {
        let mut client = Client::connect(&self.clock, target, 1, in_flight)?;
        let start = client.now();
        client.run(load, span)?;
        let elapsed = Duration::from_nanos(client.now() - start);
        client.drain(load)?;
        Ok(elapsed)
    }

    /// Measures concurrent sends and pulls. Both results have the server's total CPU time. Only new messages are
    /// pulled.
    pub fn mixed(&self, target: &Target, sends: Sends, pulls: Pulls, extent: Extent) -> Result<(Measured, Measured)> {
        let in_flight = in_flight(sends).max(pulls.in_flight);
        let connections = sends.connections + pulls.connections;
        let mut client = Client::connect(&self.clock, target, connections, in_flight)?;
        let ends = target.ends(&self.clock)?;
        let mut produce = producer(target, sends, extent.messages);
        let mut consume = consumer(target, pulls, ends, None);
        let mut load = Mixed { produce: &mut produce, consume: &mut consume, producers: sends.connections };
        let (elapsed, server_cpu, client_cpu) = self.measure(&mut client, &mut load, target, extent)?;
        let counted = |measured| Measured { elapsed, server_cpu, client_cpu, ..measured };
        Ok((counted(produce.measured), counted(consume.measured)))
    }

    /// Measures the latency from a send to its delivery, at up to `rate` messages per second.
    pub fn roundtrip(&self, target: &Target, size: usize, rate: f64, extent: Extent) -> Result<Delivered> {
        if size < size_of::<u64>() {
            bail!("`bench roundtrip` needs a body of at least {} bytes", size_of::<u64>());
        }
        let mut client = Client::connect(&self.clock, target, 2, 4)?;
        let send = Template::send(&target.topic, &target.broker, size, 1);
        let pull = Template::pull(&target.topic, &target.broker, GROUP, 32, true);
        let mut load = Roundtrip::new(send, pull, rate, extent.messages);
        client.run(&mut load, extent.warmup)?;
        load.begin();
        let start = client.now();
        client.run(&mut load, extent.span)?;
        let elapsed = Duration::from_nanos(client.now() - start);
        let Roundtrip { delivery, acknowledged, missed, .. } = load;
        let spanned = |measured| Measured { elapsed, ..measured };
        Ok(Delivered { delivery: spanned(delivery), acknowledged: spanned(acknowledged), missed })
    }

    /// Warms up, measures, and waits for outstanding responses. Returns the elapsed time, and the CPU times of the
    /// server and the client.
    fn measure(
        &self,
        client: &mut Client,
        load: &mut dyn Load,
        target: &Target,
        extent: Extent,
    ) -> Result<(Duration, Option<Duration>, Duration)> {
        client.run(load, extent.warmup)?;
        let cpu = |process: Option<u32>| process.and_then(|process| process::cpu_time(process).ok());
        let server = cpu(target.process);
        let own = cpu(Some(std::process::id()));
        load.begin();
        let start = client.now();
        client.run(load, extent.span)?;
        let elapsed = Duration::from_nanos(client.now() - start);
        let used = |before: Option<Duration>, after: Option<Duration>| Some(after?.saturating_sub(before?));
        let server_cpu = used(server, cpu(target.process));
        let client_cpu = used(own, cpu(Some(std::process::id()))).unwrap_or_default();
        client.drain(load)?;
        Ok((elapsed, server_cpu, client_cpu))
    }
}

/// Sleeps for `time`. Fails if the process is interrupted.
pub(crate) fn wait(time: Duration) -> Result<()> {
    Poller::new()?.wait(Some(time), &mut Vec::new())?;
    anyhow::ensure!(!process::interrupted(), "interrupted");
    Ok(())
}

pub(crate) fn in_flight(sends: Sends) -> usize {
    if sends.rate.is_some() { OPEN_LOOP_IN_FLIGHT } else { sends.in_flight }
}

pub(crate) fn producer(target: &Target, sends: Sends, messages: Option<u64>) -> Produce {
    let template = Template::send(&target.topic, &target.broker, sends.size, sends.batch);
    Produce::new(vec![template], target.queues, sends.rate, messages)
}

fn consumer(target: &Target, pulls: Pulls, starts: Vec<u64>, messages: Option<u64>) -> Consume {
    let template = |group: usize| {
        let name = format!("{GROUP}_{group}");
        Template::pull(&target.topic, &target.broker, &name, pulls.records, pulls.at_end == AtEnd::Wait)
    };
    let groups = (0..pulls.groups.max(1)).map(template).collect();
    Consume::new(groups, starts, pulls.at_end, messages)
}
