//! The masters' samples of the last hour, added up for the console's charts.

use std::collections::BTreeMap;

use anyhow::Result;
use clap::Args;

use super::{Cluster, record};
use crate::env::Millis;
use crate::proto::body::reports::{MINUTE_MS, MinuteSample};

#[derive(Debug, Args)]
pub struct LastHourArgs {
    /// Only the lag of this consumer group
    #[arg(long)]
    group: Option<String>,
    /// Only the rates of this topic; the lag is then 0
    #[arg(long, conflicts_with = "group")]
    topic: Option<String>,
}

record! {
    /// One minute's sample, of the groups and topics that the user has a right to.
    Minute, "the masters have no samples";
    at: Millis, "TIME";
    /// Messages received per second, over the preceding minute; null if a consumer group was selected.
    in_per_second: Option<f64>, "IN/S";
    out_per_second: Option<f64>, "OUT/S";
    /// The consumer lag. It includes the messages that a group's filter will leave out.
    lag: i64, "LAG";
    /// Some replica group has no sample of this minute, as before its last election, so the sums are too low.
    is_partial: bool, "";
}

/// Returns the samples of the last hour, summed over the replica groups, oldest first.
pub async fn samples(cluster: Cluster, args: LastHourArgs) -> Result<Vec<Minute>> {
    let brokers = cluster.admin.brokers().await?;
    let group = args.group.as_deref();
    let topic = args.topic.as_deref();
    let answers = cluster.ask_each(&brokers, |broker| cluster.admin.last_hour(broker, group, topic)).await?;
    let parts = Vec::from_iter(answers.into_iter().map(|(_, samples)| samples));
    let per_second = |messages: i64| group.is_none().then_some(messages as f64 * 1000.0 / MINUTE_MS as f64);
    let row = |Total { sum, replica_groups }: Total| Minute {
        at: Millis(sum.at),
        in_per_second: per_second(sum.messages_in),
        out_per_second: per_second(sum.messages_out),
        lag: sum.lag,
        is_partial: replica_groups < brokers.len(),
    };
    Ok(add_up(&parts).into_iter().map(row).collect())
}

/// The samples of one minute, added up.
#[derive(Debug, Default, PartialEq)]
struct Total {
    sum: MinuteSample,
    /// The number of replica groups that have a sample of this minute.
    replica_groups: usize,
}

/// Sums the masters' samples by minute. The newest minute is left out until every master that keeps samples has one for
/// it.
fn add_up(parts: &[Vec<MinuteSample>]) -> Vec<Total> {
    let mut minutes = BTreeMap::<i64, Total>::new();
    for sample in parts.iter().flatten() {
        let Total { sum, replica_groups } = minutes.entry(sample.at.div_euclid(MINUTE_MS)).or_default();
        *replica_groups += 1;
        sum.at = sum.at.max(sample.at);
        sum.lag = sum.lag.saturating_add(sample.lag);
        sum.messages_in = sum.messages_in.saturating_add(sample.messages_in);
        sum.messages_out = sum.messages_out.saturating_add(sample.messages_out);
    }

    let mut totals = Vec::from_iter(minutes.into_values());
    let sampling = parts.iter().filter(|samples| !samples.is_empty()).count();
    totals.pop_if(|newest| newest.replica_groups < sampling);
    totals
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(at: i64, lag: i64) -> MinuteSample {
        MinuteSample { at, lag, messages_in: 2 * lag, messages_out: 3 * lag }
    }

    fn total(at: i64, lag: i64, replica_groups: usize) -> Total {
        Total { sum: sample(at, lag), replica_groups }
    }

    #[test]
    fn an_election_leaves_the_history_of_the_other_replica_groups() {
        let older = vec![sample(100, 1), sample(MINUTE_MS + 100, 2)];
        let elected = vec![sample(MINUTE_MS + 900, 5)];
        assert_eq!(add_up(&[older.clone(), Vec::new()]), [total(100, 1, 1), total(MINUTE_MS + 100, 2, 1)]);
        assert_eq!(add_up(&[older, elected]), [total(100, 1, 1), total(MINUTE_MS + 900, 7, 2)]);
    }

    #[test]
    fn the_newest_minute_waits_for_every_master() {
        let early = vec![sample(100, 1), sample(MINUTE_MS + 100, 2)];
        let late = vec![sample(900, 5)];
        assert_eq!(add_up(&[early, late]), [total(900, 6, 2)]);
    }
}
