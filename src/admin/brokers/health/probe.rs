//! `metaq cluster health --probe`: sends a message to each replica group and reads it, at the address that clients use.

use futures::future::join_all;

use super::HealthCheck;
use super::findings::{Finding, State};
use crate::admin::Cluster;
use crate::admin::text::{Sentence, Value, sentence};
use crate::client::Error;
use crate::proto::body::peers::TEST_BYTES;
use crate::proto::remoting::{Reason, response};

/// One row for each replica group that is registered.
///
/// Health fails if `--probe` cannot send its message or read it back. The probe needs `Pub` and `Sub` on the system
/// topic that has the replica group's name, and `Sub` on the consumer group `TOOLS_CONSUMER`.
pub async fn probe(cluster: &Cluster) -> Vec<HealthCheck> {
    let brokers = cluster.admin.brokers().await.unwrap_or_default();
    join_all(brokers.iter().map(|broker| row(cluster, &broker.broker_name))).await
}

async fn row(cluster: &Cluster, broker: &str) -> HealthCheck {
    let address = match cluster.admin.address_for_clients(broker).await {
        Ok(address) => address,
        Err(error) => return failed_row(broker, "-", sentence!("clients get no route"), &error),
    };
    match round_trip(cluster, broker, &address).await {
        Ok(finding) => HealthCheck::new("probe", Some(broker), &address, finding),
        Err((what, error)) => failed_row(broker, &address, what, &error),
    }
}

/// Sends a message and reads it back. It uses the system topic that has the broker's name, so no other replica group
/// can take the message. The error names the step that failed.
async fn round_trip(cluster: &Cluster, topic: &str, address: &str) -> Result<Finding, (Sentence, Error)> {
    let clock = &cluster.env.clock;
    let label = format!("metaq cluster health --probe {:016x}", cluster.env.rng.next_u64());
    let mut body = format!("{label:TEST_BYTES$}");
    let began = clock.monotonic();
    let mut stored = cluster.admin.send_at(address, topic, body.as_bytes()).await;
    // Retry with a short body, since the broker's `maxMessageSize` may be below the test size.
    if stored.as_ref().is_err_and(|error| error.code() == Some(response::MESSAGE_ILLEGAL)) {
        body = label;
        stored = cluster.admin.send_at(address, topic, body.as_bytes()).await;
    }
    let offset = stored.map_err(|error| (sentence!("a send fails"), error))?;
    let sent = clock.monotonic();
    let read = cluster.admin.pull_at(address, topic, offset).await;
    let read = read.map_err(|error| (sentence!("the message was sent, but cannot be read"), error))?;
    if read != body.as_bytes() {
        return Ok((State::Failed, sentence!("another message is at offset {0} than the one that was sent", offset)));
    }
    let [send_ms, read_ms] = [sent - began, clock.monotonic() - sent].map(|time| time.as_secs_f64() * 1e3);
    Ok((State::Ok, sentence!("sent in {0} ms, read in {1} ms", Value::Rate(send_ms), Value::Rate(read_ms))))
}

fn failed_row(broker: &str, address: &str, what: Sentence, error: &Error) -> HealthCheck {
    let finding = (State::Failed, sentence!("{0}: {1}", what, Value::reported(error)));
    // A broker that refuses all sends has the same code, so only the reason shows a lack of rights.
    let denied = matches!(error.reason(), Some(Reason::LacksRight | Reason::NoRights | Reason::Unauthenticated));
    HealthCheck { denied, ..HealthCheck::new("probe", Some(broker), address, finding) }
}
