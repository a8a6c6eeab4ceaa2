//! `metaq bench transactions`: sends a half message, runs an empty local transaction and commits, waiting for each
//! response.

use std::cell::RefCell;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Result;
use clap::Args;
use futures::future::join_all;
use serde_json::json;

use super::measured::Measured;
use crate::admin::Cluster;
use crate::admin::text::seconds_f64;
use crate::cli::support::connect::ClusterArgs;
use crate::cli::support::output::{say, tell};
use crate::client::{LocalTransaction, Message, TransactionProducer};

/// Arguments of `metaq bench transactions`.
#[derive(Debug, Args)]
pub struct TransactionsArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Topic; created by the first message if missing
    #[arg(long, default_value = "metaq_bench")]
    topic: String,
    /// Message body size
    #[arg(long, value_name = "BYTES", default_value_t = 1024)]
    size: usize,
    /// Transactions in flight
    #[arg(long, value_name = "N", default_value_t = 64)]
    in_flight: usize,
    /// How long to measure
    #[arg(long, value_name = "DURATION", default_value_t = 5.0, value_parser = seconds_f64)]
    seconds: f64,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// Runs `metaq bench transactions`.
pub fn run(args: TransactionsArgs) -> Result<ExitCode> {
    args.cluster.clone().run(|cluster| measure(cluster, args))
}

async fn measure(cluster: Cluster, args: TransactionsArgs) -> Result<ExitCode> {
    let producer = cluster.client.producer("metaq_bench_transactions");
    let producer = producer.transactional(|_| async { LocalTransaction::Commit })?;
    // One unmeasured transaction creates the topic and opens the connections.
    transact(&producer, &args).await?;
    let measured = RefCell::new(Measured::default());
    let clock = &cluster.env.clock;
    let began = clock.monotonic();
    let span = Duration::from_secs_f64(args.seconds.clamp(0.1, 1e6));
    let one_after_another = (0..args.in_flight.clamp(1, 1024)).map(|_| async {
        while clock.monotonic() < began + span {
            let since = clock.monotonic();
            let outcome = transact(&producer, &args).await;
            let nanos = (clock.monotonic() - since).as_nanos() as u64;
            let mut measured = measured.borrow_mut();
            match outcome {
                Ok(()) => {
                    measured.messages += 1;
                    measured.bytes += args.size as u64;
                    measured.latency.record(nanos, 1);
                }
                Err(error) => measured.error(-1, || error.to_string()),
            }
        }
    });
    join_all(one_after_another).await;
    let mut measured = measured.into_inner();
    measured.elapsed = clock.monotonic() - began;
    if args.json {
        say!("{}", json!({ "transactions": measured.to_json() }));
    } else {
        measured.print("transactions");
        tell!("note: each transaction is a half message and a commit, both acknowledged; the client uses one thread");
    }
    Ok(ExitCode::SUCCESS)
}

async fn transact(producer: &TransactionProducer, args: &TransactionsArgs) -> Result<()> {
    let message = Message::new(&args.topic, vec![b'x'; args.size.max(1)]);
    let done = producer.send(message, |_| async { LocalTransaction::Commit }).await?;
    Ok(done.told?)
}
