//! `metaq audit run`: records a workload, reads back the stored messages, and checks the history.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Args;
use futures::future::{Either, join_all, select};
use parking_lot::Mutex;

use super::load::{Load, consume, produce};
use super::reading::{queues_used, read_topic, settle};
use super::verdict::{TermsArgs, read_all, verdict};
use crate::admin::Cluster;
use crate::admin::text::seconds_f64;
use crate::audit::file::EXTENSION;
use crate::cli::support::connect::ClusterArgs;
use crate::cli::support::output::tell;
use crate::cli::support::show::JsonArg;
use crate::cli::support::signals::stop_requested;
use crate::client::{Client, Error, MessageQueue, Recorder};

/// How long a stopping consumer waits for running listener calls.
const GRACE: Duration = Duration::from_secs(5);

/// Arguments of `metaq audit run`.
#[derive(Clone, Debug, Args)]
pub struct RunArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Topic; created if missing
    #[arg(long, value_name = "TOPIC")]
    topic: String,
    /// Directory for the history, created if missing. All histories in it are checked together
    #[arg(long, value_name = "DIR")]
    history: PathBuf,
    /// Number of producers; each has one send in flight
    #[arg(long, value_name = "N", default_value_t = 4)]
    producers: usize,
    /// Number of consumers, all in one group
    #[arg(long, value_name = "N", default_value_t = 2)]
    consumers: usize,
    /// How long to send
    #[arg(long, value_name = "DURATION", default_value_t = 10.0, value_parser = seconds_f64)]
    seconds: f64,
    /// Maximum sends per second for each producer; a batch counts as one
    #[arg(long, value_name = "N")]
    rate: Option<f64>,
    /// Maximum body size; each body has a random size from 1 byte up to this
    #[arg(long, value_name = "BYTES", default_value_t = 512)]
    size: usize,
    /// Queues per broker if the topic is created
    #[arg(long, value_name = "N", default_value_t = 4)]
    queues: i32,
    /// Consumer group
    #[arg(long, value_name = "GROUP", default_value = "metaq_audit")]
    group: String,
    /// Consume each queue in order
    #[arg(long)]
    orderly: bool,
    /// Fail the first delivery of N in 1,000 messages and send them back for retry; not with `--orderly`
    #[arg(long, value_name = "N", default_value_t = 0, conflicts_with = "orderly")]
    fail: u32,
    /// Producer retries per send. Retries can store a message twice, so duplicates are then not checked
    #[arg(long, value_name = "N", default_value_t = 0)]
    retries: u32,
    /// How long to wait for the group's lag to reach 0 after the last send
    #[arg(long, value_name = "DURATION", default_value_t = 60.0, value_parser = seconds_f64)]
    settle: f64,
    /// Only record the history; check it later with `metaq audit DIR`
    #[arg(long)]
    record_only: bool,
    #[command(flatten)]
    terms: TermsArgs,
    #[command(flatten)]
    json: JsonArg,
}

/// Runs `metaq audit run`.
pub fn run(args: RunArgs) -> Result<ExitCode> {
    args.cluster.clone().run(|cluster| audit(cluster, args))
}

async fn audit(cluster: Cluster, args: RunArgs) -> Result<ExitCode> {
    let sending = Duration::from_secs_f64(args.seconds);
    let settling = Duration::from_secs_f64(args.settle);
    let env = &cluster.env;
    env.disk.create_dir_all(&args.history).context("cannot create the history directory")?;
    let name = format!("run-{}-{:04x}", std::process::id(), env.rng.next_u64() as u16);
    let recorder = Recorder::create(args.history.join(format!("{name}.{EXTENSION}")))?;
    let works = args.producers + args.consumers > 0;
    let queues = if works { make_topic(&cluster, &args, settling).await? } else { BTreeSet::new() };

    let load = Arc::new(Load {
        topic: args.topic.clone(),
        group: args.group.clone(),
        size: args.size.max(1),
        pace: args.rate.map(|rate| Duration::from_secs_f64(1.0 / rate.max(0.001))),
        orderly: args.orderly,
        fail: args.fail,
        retries: args.retries,
        queues: Mutex::new(queues),
        stop: Default::default(),
        stored: Default::default(),
        failed: Default::default(),
        last_failure: Default::default(),
        troubled_at: Default::default(),
        waiting: Default::default(),
    });
    let client = || -> Result<Client> {
        let client = cluster.new_client()?;
        client.record(&recorder)?;
        Ok(client)
    };
    // Each consumer and producer has its own client, as if it ran in a separate process.
    let mut consumers = Vec::new();
    for _ in 0..args.consumers {
        let client = client()?;
        consumers.push((consume(&client, &load).await?, client));
    }
    tell!("{name}: started {} producers and {} consumers", args.producers, args.consumers);
    let producers =
        (0..args.producers).map(|_| Ok(produce(client()?, Arc::clone(&load)))).collect::<Result<Vec<_>>>()?;
    let ended = Box::pin(async {
        let stop = Box::pin(select(env.clock.sleep(sending), Box::pin(stop_requested())));
        if let Either::Left(_) = select(stop, Box::pin(std::future::pending::<()>())).await {
            load.stop();
        }
    });
    let (sent, ()) = futures::join!(join_all(producers), ended);
    sent.into_iter().collect::<Result<Vec<()>, Error>>()?;
    tell!("{}", load.story());

    if args.consumers > 0 && !settle(&cluster, &load, settling).await {
        tell!("warning: the group still has lag after {} s", args.settle);
    }
    for (consumer, client) in consumers {
        // The history has each failed commit, and the audit judges it.
        let _ = consumer.stop(GRACE).await;
        client.close().await;
    }
    if args.record_only {
        recorder.close()?;
        return Ok(ExitCode::SUCCESS);
    }
    recorder.flush()?;
    let used = queues_used(&read_all(env, std::slice::from_ref(&args.history))?, &args.topic);
    let read = read_topic(&cluster, &args.topic, &used, &recorder, settling).await;
    recorder.close()?;
    tell!("read {} messages back from {}", read?, args.topic);
    verdict(env, &[args.history], args.terms, args.json)
}

/// Creates the topic if it is missing, and returns its queues. Waits for servers that do not respond.
async fn make_topic(cluster: &Cluster, args: &RunArgs, limit: Duration) -> Result<BTreeSet<MessageQueue>> {
    let mut outcome = Err(Error::NoRoute { topic: args.topic.clone() });
    let known = async || {
        outcome = cluster.admin.queues(&args.topic).await;
        if let Err(Error::NoRoute { .. }) = &outcome {
            // The route reaches the NameServers shortly, so the next attempt finds the queues.
            outcome = match cluster.admin.create_topic(&args.topic, args.queues).await {
                Ok(()) | Err(Error::TopicExists { .. }) => Ok(Vec::new()),
                Err(error) => Err(error),
            };
        }
        match &outcome {
            Ok(queues) => !queues.is_empty(),
            Err(error) => !error.retryable(),
        }
    };
    cluster.until(limit, known).await;
    Ok(outcome?.into_iter().collect())
}
