//! `metaq bench pop`: measures what a send, a POP receive and an ack cost the servers.

mod grpc;
mod remoting;

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::pin::pin;
use std::time::Duration;

use anyhow::{Result, ensure};
use clap::Args;
use futures::future::{Either, select, try_join, try_join_all};
use tokio::sync::Semaphore;

use super::Common;
use super::measured::Measured;
use super::target::resolve;
use super::work::{Bench, Extent};
use crate::client::Client;
use crate::env::real::process;
use crate::env::{Env, Retry};

const GROUP: &str = "metaq_bench_pop";
/// The maximum number of messages that are sent and not yet acknowledged. It keeps the rates of sends and acks equal.
const WINDOW: usize = 1024;
/// The length of the prefix of each body: the run's id and the send time.
const MARK_BYTES: usize = 16;
/// The shortest long poll that Apache's proxy takes.
const POLL: Duration = Duration::from_secs(5);
const INVISIBLE: Duration = Duration::from_secs(30);
/// A cold JVM needs seconds for its first responses.
const RESPONSE_LIMIT: Duration = Duration::from_secs(15);
/// How long to wait for the last messages. Any that are left are acknowledged by the next run, and not counted.
const DRAIN_LIMIT: Duration = Duration::from_secs(2);

/// Send, receive and acknowledge messages at the same time, by POP
///
/// It counts acknowledged messages; latency is from the send to the ack's
/// response. Server CPU time is that of the topic's masters and the gRPC server
/// together, and is shown if all of them run on this machine. It works against
/// RocketMQ 5 too.
///
///   metaq bench pop --start
///   metaq bench pop --grpc 127.0.0.1:8081
#[derive(Debug, Args)]
#[command(verbatim_doc_comment, mut_arg("topic", |topic| topic.default_value(GROUP)))]
pub(super) struct PopArgs {
    #[command(flatten)]
    common: Common,
    /// Sends in flight
    #[arg(long, value_name = "N", default_value_t = 64, value_parser = clap::value_parser!(u16).range(1..=512))]
    in_flight: u16,
    /// Receives in flight
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = clap::value_parser!(u16).range(1..=2048))]
    consumers: u16,
    /// Most messages per receive
    #[arg(long, value_name = "N", default_value_t = 32, value_parser = clap::value_parser!(u8).range(1..=32))]
    batch: u8,
    /// Acknowledge the messages of a receive with one request (default: one request each, as the SDKs do)
    #[arg(long)]
    batch_ack: bool,
    /// Use gRPC at this address of a broker or a proxy (default: the remoting protocol; with `--start`, both in turn)
    #[arg(long, value_name = "HOST:PORT", conflicts_with = "start")]
    grpc: Option<String>,
}

/// Send, receive and ack, implemented once for remoting and once for gRPC.
trait Protocol {
    type Message;

    async fn send(&self, body: Vec<u8>) -> Result<()>;
    async fn receive(&self) -> Result<Vec<Self::Message>>;
    async fn ack(&self, messages: &[Self::Message]) -> Result<()>;
    fn body(message: &Self::Message) -> &[u8];
}

pub(super) fn run(bench: &Bench, args: &PopArgs) -> Result<()> {
    let common = &args.common;
    ensure!(common.size >= MARK_BYTES, "`bench pop` needs a body of at least {MARK_BYTES} bytes");
    let ground = common.ground()?;
    let (target, broker) = common.target(bench, &ground, true)?;
    let (nameservers, grpc) = match &broker {
        Some(broker) => (broker.nameserver(), broker.grpc.clone()),
        None => (common.login.resolve()?.nameservers().to_owned(), args.grpc.clone()),
    };
    let env = &ground.env;
    let options = &target.wire.options;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let results = runtime.block_on(async {
        let client = Client::with_options(&nameservers, options.clone())?;
        let masters = client.admin().all_masters_of(&common.topic, None).await?;
        let addresses: Result<Vec<_>> = masters.iter().chain(&grpc).map(|address| resolve(address)).collect();
        let servers = processes(&addresses?);
        let mut results = Vec::new();
        if args.grpc.is_none() {
            let protocol = remoting::Remoting::start(&client, args).await?;
            results.push(("pop", Load::new(env, args, &protocol).measure(&servers).await?));
        }
        if let Some(address) = &grpc {
            let protocol = grpc::Grpc::start(env, options, address, args).await?;
            results.push(("grpc", Load::new(env, args, &protocol).measure(&servers).await?));
        }
        client.close().await;
        anyhow::Ok(results)
    })?;
    common.show(&results.iter().map(|(name, measured)| (*name, measured)).collect::<Vec<_>>())
}

/// The processes that listen on these addresses; none unless all are on this machine.
fn processes(addresses: &[SocketAddr]) -> BTreeSet<u32> {
    let process = |address: &SocketAddr| address.ip().is_loopback().then(|| process::listening_on(address.port()))?;
    addresses.iter().map(process).collect::<Option<_>>().unwrap_or_default()
}

fn cpu_time(processes: &BTreeSet<u32>) -> Option<Duration> {
    if processes.is_empty() {
        return None;
    }
    processes.iter().map(|id| process::cpu_time(*id).ok()).sum()
}

/// Senders and consumers on one thread.
struct Load<'a, P> {
    env: &'a Env,
    args: &'a PopArgs,
    protocol: &'a P,
    run: [u8; 8],
    window: Semaphore,
    is_sending: Cell<bool>,
    measured: RefCell<Measured>,
}

impl<'a, P: Protocol> Load<'a, P> {
    fn new(env: &'a Env, args: &'a PopArgs, protocol: &'a P) -> Self {
        let run = env.rng.next_u64().to_be_bytes();
        let window = Semaphore::new(WINDOW);
        Load { env, args, protocol, run, window, is_sending: Cell::new(true), measured: RefCell::default() }
    }

    async fn measure(&self, servers: &BTreeSet<u32>) -> Result<Measured> {
        let senders = try_join_all((0..self.args.in_flight).map(|_| self.send()));
        let consumers = try_join_all((0..self.args.consumers).map(|_| self.consume()));
        let watched = self.watch(servers, self.args.common.extent(5.0));
        match select(pin!(watched), try_join(senders, consumers)).await {
            Either::Left((measured, _)) => measured,
            Either::Right((failed, watched)) => {
                failed?;
                watched.await
            }
        }
    }

    /// Waits for the warm-up, measures, and then waits for the last messages.
    async fn watch(&self, servers: &BTreeSet<u32>, extent: Extent) -> Result<Measured> {
        let clock = &self.env.clock;
        let own = BTreeSet::from([std::process::id()]);
        self.wait(extent.warmup, || false).await?;
        self.measured.take();
        let began = clock.monotonic();
        let server_cpu = cpu_time(servers);
        let client_cpu = cpu_time(&own);
        self.wait(extent.span, || extent.messages.is_some_and(|max| self.measured.borrow().messages >= max)).await?;
        let used = |before: Option<Duration>, processes| Some(cpu_time(processes)?.saturating_sub(before?));
        let measured = Measured {
            elapsed: clock.monotonic() - began,
            server_cpu: used(server_cpu, servers),
            client_cpu: used(client_cpu, &own).unwrap_or_default(),
            ..self.measured.take()
        };
        self.is_sending.set(false);
        self.wait(DRAIN_LIMIT, || self.window.available_permits() >= WINDOW).await?;
        Ok(measured)
    }

    async fn wait(&self, limit: Duration, is_done: impl Fn() -> bool) -> Result<()> {
        let mut retry = Retry::every(&self.env.clock, Duration::from_millis(10)).within(limit);
        while !retry.is_over() && !is_done() {
            ensure!(!process::interrupted(), "interrupted");
            retry.pause().await;
        }
        Ok(())
    }

    fn nanos(&self) -> u64 {
        self.env.clock.monotonic().as_nanos() as u64
    }

    async fn send(&self) -> Result<()> {
        while self.is_sending.get() {
            self.window.acquire().await?.forget();
            let mut body = [self.run, self.nanos().to_be_bytes()].concat();
            body.resize(self.args.common.size, b'x');
            self.protocol.send(body).await?;
        }
        Ok(())
    }

    async fn consume(&self) -> Result<()> {
        loop {
            let messages = self.protocol.receive().await?;
            let together = if self.args.batch_ack { self.args.batch.into() } else { 1 };
            try_join_all(messages.chunks(together).map(|messages| self.protocol.ack(messages))).await?;
            let now = self.nanos();
            let mut measured = self.measured.borrow_mut();
            for body in messages.iter().map(P::body) {
                let Some(sent) = body.strip_prefix(&self.run).and_then(|rest| rest.first_chunk()) else { continue };
                measured.messages += 1;
                measured.bytes += body.len() as u64;
                measured.latency.record(now.saturating_sub(u64::from_be_bytes(*sent)), 1);
                self.window.add_permits(1);
            }
        }
    }
}
