//! The masters' samples of the last hour, added up for the console's charts.

use std::collections::BTreeMap;

use anyhow::Result;
use clap::Args;

use super::{record, Cluster};
use crate::env::Millis;
use crate::proto::body::reports::{MinuteSample, MINUTE_MS};

#[derive(Debug, Args)]
pub struct LastHourArgs {
    /// Only the lag of this consumer group
    #[arg(long)]
    group: Option<String>,
}

record! {
    /// One minute's sample, of the groups and topics that the user has a right to.
    Minute, "the masters have no samples";
    at: Millis, "TIME";
    /// Over the minute before; null for one group.
    in_per_second: Option<f64>, "IN/S";
    out_per_second: Option<f64>, "OUT/S";
    /// It includes the messages that a group's filter will leave out.
    lag: i64, "LAG";
}

/// Oldest first.
pub async fn samples(cluster: Cluster, args: LastHourArgs) -> Result<Vec<Minute>> {
    let brokers = cluster.admin.brokers().await?;
    let group = args.group.as_deref();
    let answers = cluster.ask_each(&brokers, |broker| cluster.admin.last_hour(broker, group)).await?;
    let parts = Vec::from_iter(answers.into_iter().map(|(_, samples)| samples));
    let per_second = |messages: i64| group.is_none().then_some(messages as f64 * 1000.0 / MINUTE_MS as f64);
    let row = |sum: MinuteSample| Minute {
        at: Millis(sum.at),
        in_per_second: per_second(sum.messages_in),
        out_per_second: per_second(sum.messages_out),
        lag: sum.lag,
    };
    Ok(add_up(&parts).into_iter().map(row).collect())
}

/// A minute that one replica group lacks is left out, since its sum would be too low.
fn add_up(parts: &[Vec<MinuteSample>]) -> Vec<MinuteSample> {
    let mut minutes = BTreeMap::<i64, (usize, MinuteSample)>::new();
    for sample in parts.iter().flatten() {
        let (count, sum) = minutes.entry(sample.at.div_euclid(MINUTE_MS)).or_default();
        *count += 1;
        sum.at = sum.at.max(sample.at);
        sum.lag = sum.lag.saturating_add(sample.lag);
        sum.messages_in = sum.messages_in.saturating_add(sample.messages_in);
        sum.messages_out = sum.messages_out.saturating_add(sample.messages_out);
    }
    minutes.into_values().filter(|(count, _)| *count == parts.len()).map(|(_, sum)| sum).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_minutes_that_every_replica_group_has_are_added_up() {
        let sample = |at: i64, lag: i64| MinuteSample { at, lag, messages_in: 2 * lag, messages_out: 3 * lag };
        let older = vec![sample(100, 1), sample(MINUTE_MS + 100, 2)];
        let elected = vec![sample(MINUTE_MS + 900, 5)];
        assert_eq!(add_up(&[older.clone(), elected]), [sample(MINUTE_MS + 900, 7)]);
        assert!(add_up(&[older, Vec::new()]).is_empty());
    }
}
