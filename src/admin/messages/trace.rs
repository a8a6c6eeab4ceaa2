//! `metaq message trace`: shows the message traces that clients have written.

use std::net::SocketAddr;

use anyhow::Result;
use clap::Args;

use super::bodies::unpacked;
use super::gaps;
use crate::admin::record::known_time;
use crate::admin::{Cluster, Failure, record};
use crate::client::{Error, Gaps, Received, Search, Trace, TraceKind};
use crate::env::Millis;
use crate::proto::message::system::TRACE_TOPIC;
use crate::proto::message::trace::RECORD_END;

record! {
    /// A send, a consumption, or the end of a transaction.
    TraceEvent, "";
    at: Option<Millis>, "TIME";
    what: &'static str, "EVENT";
    group: Option<String>, "GROUP";
    /// The client that the trace names, or else the address from which the trace came.
    client: Option<String>, "CLIENT";
    took_ms: Option<i64>, "MS";
    result: String, "RESULT";
    retries: Option<i64>, "RETRIES";
    topic: Option<String>, "TOPIC";
    broker: Option<String>, "";
    id: Option<String>, "";
    keys: Option<String>, "";
}

/// The approximate memory of a trace and its row, excluding their strings.
const ROW_BYTES: usize = 512;

#[derive(Debug, Args)]
pub struct TraceMessage {
    /// Unique message id (msgId), offset message id (offsetMsgId), or a key
    pub id: String,
    /// Topic that clients write traces to
    #[arg(long, value_name = "TOPIC", default_value = TRACE_TOPIC)]
    pub trace_topic: String,
}

pub async fn trace(cluster: Cluster, args: TraceMessage) -> Result<Vec<TraceEvent>> {
    if let Err(Error::NoRoute { .. }) = cluster.admin.route(&args.trace_topic).await {
        cluster.admin.brokers().await?;
        let failure = Failure::refused(format!("there is no trace topic `{}`", args.trace_topic));
        return Err(failure
            .hint("set `traceTopicEnable=true` in broker.conf and restart the broker to create it")
            .into());
    }
    let (traces, gaps) = read(&cluster, &args).await?;
    let failure = traces.is_empty().then(|| {
        let failure = Failure::refused(format!("no trace found for `{}`", args.id));
        let explain = cluster.command("message explain TOPIC --key KEY");
        failure
            .hint("clients need tracing enabled and write traces with a short delay; search by msgId")
            .hint(format!("gRPC clients write no traces; {explain} needs none"))
    });
    gaps::report(&cluster, gaps::describe(&cluster, gaps, "the oldest traces are left out"), failure)?;
    Ok(events(&traces))
}

/// Reads the message's traces, oldest first, each with the address from which it came.
async fn read(cluster: &Cluster, args: &TraceMessage) -> Result<(Vec<(Trace, SocketAddr)>, Gaps)> {
    let mut traces = Vec::new();
    let mut bytes = 0;
    let take = |message: Received| -> Result<()> {
        let sender = message.born_host;
        for line in unpacked(cluster, message)?.body.split_inclusive(|byte| char::from(*byte) == RECORD_END) {
            let line = String::from_utf8_lossy(line);
            for trace in Trace::decode_all(&line).filter(|trace| trace.is_about(&args.id)) {
                bytes += line.len() + ROW_BYTES;
                cluster.limits.check(bytes)?;
                traces.push((trace, sender));
            }
        }
        Ok(())
    };
    let gaps = cluster.admin.search(&args.trace_topic, Search::all_with(&args.id), take).await?;
    traces.sort_by_key(|(trace, _)| trace.order());
    Ok((traces, gaps))
}

/// Builds one row for each send and each consumption. The start and end of a consumption are separate traces, and are
/// joined here.
fn events(traces: &[(Trace, SocketAddr)]) -> Vec<TraceEvent> {
    let all = || traces.iter().map(|(trace, _)| trace);
    let mut events = Vec::new();
    for (trace, sender) in traces {
        let end_of = |request: &str| {
            let is_end = |end: &&Trace| {
                matches!(&end.kind, TraceKind::Consumed { request_id, .. } if request_id == request)
                    && end.message_id == trace.message_id
            };
            all().find(is_end)
        };
        let row = match &trace.kind {
            TraceKind::Sent { topic, store_host, took_ms, success, client_host, message_type, .. } => Row {
                what: match message_type {
                    1 => "half message sent",
                    3 => "sent delayed",
                    _ => "sent",
                },
                client: client_host,
                took_ms: Some(*took_ms),
                result: if *success { "stored" } else { "failed" },
                topic,
                broker: store_host,
                retries: None,
            },
            TraceKind::Consuming { request_id, retry_times, client_host, .. } => {
                let end = end_of(request_id).map(|end| &end.kind);
                let (took_ms, result) = match end {
                    Some(TraceKind::Consumed { took_ms, success, code, .. }) => {
                        (Some(*took_ms), outcome(*success, *code))
                    }
                    _ => (None, "not ended"),
                };
                let retries = Some(i64::from(*retry_times));
                Row { what: "consumed", client: client_host, took_ms, result, retries, ..Row::default() }
            }
            // The end of a consumption gets its own row only if the trace of its start is missing.
            TraceKind::Consumed { request_id, took_ms, success, code } => {
                let begins = |other: &Trace| {
                    matches!(&other.kind, TraceKind::Consuming { request_id: begun, .. } if begun == request_id)
                        && other.message_id == trace.message_id
                };
                if all().any(begins) {
                    continue;
                }
                let result = outcome(*success, *code);
                Row { what: "consumed", took_ms: Some(*took_ms), result, ..Row::default() }
            }
            TraceKind::EndTransaction { topic, state, checked } => {
                let what = if *checked { "transaction ended when asked" } else { "transaction ended" };
                Row { what, result: state, topic, ..Row::default() }
            }
        };
        events.push(row.event(trace, *sender));
    }
    events
}

fn outcome(success: bool, code: i32) -> &'static str {
    match (success, code) {
        (true, _) => "consumed",
        (false, 1) => "timed out",
        (false, _) => "failed",
    }
}

#[derive(Default)]
struct Row<'a> {
    what: &'static str,
    client: &'a str,
    took_ms: Option<i64>,
    result: &'a str,
    retries: Option<i64>,
    topic: &'a str,
    broker: &'a str,
}

impl Row<'_> {
    fn event(&self, trace: &Trace, sender: SocketAddr) -> TraceEvent {
        let known = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        TraceEvent {
            at: known_time(trace.at),
            what: self.what,
            group: known(&trace.group),
            client: known(self.client).or_else(|| Some(sender.to_string())),
            took_ms: self.took_ms,
            result: self.result.to_owned(),
            retries: self.retries,
            topic: known(self.topic),
            broker: known(self.broker),
            id: known(&trace.message_id),
            keys: known(&trace.keys),
        }
    }
}
