//! `metaq group lag --watch`: shows whether a group is catching up.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use anyhow::Result;

use super::{WatchedLag, tell_expired};
use crate::admin::groups::lag::{Lag, LagArgs, QueueLag, lag_of};
use crate::admin::record::{Listing, Record};
use crate::admin::text::{count, span, words};
use crate::admin::{Cluster, Failure, record};
use crate::cli::support::output::{say, write_data};
use crate::cli::support::show::{ListArgs, Screen, Template, print_json};
use crate::env::{Millis, Retry};

/// The number of samples that rates are averaged over. Members commit only every 5 s.
const SAMPLES: usize = 11;

/// The end offsets and committed offsets at one moment, summed over all queues.
#[derive(Clone, Copy, Debug)]
struct Sample {
    at: Duration,
    end: i64,
    committed: i64,
}

fn sum(lag: &Lag, of: fn(&QueueLag) -> i64) -> i64 {
    lag.queues.iter().map(of).sum()
}

/// The messages produced and consumed per second; `None` until there are two samples.
fn rates(samples: &VecDeque<Sample>) -> Option<(f64, f64)> {
    let first = samples.front()?;
    let last = samples.back()?;
    let seconds = last.at.saturating_sub(first.at).as_secs_f64();
    // The sums can fall: a reset moves offsets back, and a deleted topic removes its queues.
    let rate = |from: i64, to: i64| (to - from).max(0) as f64 / seconds;
    (seconds > 0.0).then(|| (rate(first.end, last.end), rate(first.committed, last.committed)))
}

/// Counts the backlog on brokers where the group has no offset yet. Brokers report that backlog only if the request
/// names the topic.
async fn backlog_without_offsets(cluster: &Cluster, args: &LagArgs, lag: &Lag) -> Result<i64> {
    let mut waiting = 0;
    for topic in lag.queues.iter().map(|queue| queue.topic.as_str()).collect::<BTreeSet<_>>() {
        waiting += cluster.admin.lag(&args.group, Some(topic)).await?.total();
    }
    Ok(waiting)
}

record! {
    TotalLag, "";
    at: Millis, "TIME";
    lag: i64, "LAG";
    in_per_second: Option<f64>, "IN/S";
    out_per_second: Option<f64>, "OUT/S";
    done_in_ms: Option<i64>, "DONE IN";
}

/// Prints the group's total lag and rates every second.
pub(super) async fn watch(cluster: Cluster, watched: WatchedLag, list: ListArgs) -> Result<()> {
    let args = &watched.of;
    let screen = Screen::new();
    let mut first = Some(lag_of(&cluster, &args.group, args.topic.as_deref()).await?);
    let columns = Listing::from(Vec::<TotalLag>::new());
    let template = list.format.as_deref().map(|text| Template::parse(text, &columns)).transpose()?;
    let clock = &cluster.env.clock;
    let mut retry = Retry::every(clock, Duration::from_secs(1)).within(watched.timeout.unwrap_or(Duration::MAX));
    let mut samples = VecDeque::new();
    let mut brokers_seen = BTreeSet::new();
    if list.is_table() {
        say!("{:<23}  {:>10}  {:>9}  {:>9}  DONE IN", "TIME", "LAG", "IN/S", "OUT/S");
    }
    loop {
        let lag = match first.take() {
            Some(lag) => lag,
            None => lag_of(&cluster, &args.group, args.topic.as_deref()).await?,
        };
        samples.push_back(Sample {
            at: clock.monotonic(),
            end: sum(&lag, |it| it.end),
            committed: sum(&lag, |it| it.committed),
        });
        if samples.len() > SAMPLES {
            samples.pop_front();
        }
        let mut total = sum(&lag, |it| it.lag);
        let rates = rates(&samples);
        if total == 0 && args.topic.is_none() {
            total = backlog_without_offsets(&cluster, args, &lag).await?;
        }
        // A broker that has left the routes was not queried, so its lag is unknown.
        let registered = cluster.admin.clusters().await?.broker_addr_table;
        brokers_seen.extend(lag.queues.iter().map(|queue| queue.broker.clone()));
        let gone = brokers_seen.iter().find(|broker| !registered.contains_key(*broker));
        let done_in = rates
            .filter(|(in_rate, out_rate)| total > 0 && out_rate > in_rate)
            .map(|(in_rate, out_rate)| total as f64 / (out_rate - in_rate));
        let done_in_ms = done_in.map(|seconds| (seconds * 1000.0) as i64);
        let (in_per_second, out_per_second) = rates.unzip();
        let row = TotalLag { at: cluster.now(), lag: total, in_per_second, out_per_second, done_in_ms };
        let is_written = match &template {
            Some(template) => write_data(&template.fill(&row.into_cells(), &screen)),
            None if list.json.json => print_json(&row),
            None => {
                let cells = row.into_cells();
                let [at, lag, in_rate, out_rate] = [0, 1, 2, 3].map(|at| cells[at].human(screen.zone));
                let done_in = done_in_ms.map_or_else(|| "-".to_owned(), span);
                write_data(format!("{at:<23}  {lag:>10}  {in_rate:>9}  {out_rate:>9}  {done_in}").as_bytes())
            }
        };
        // A group that has consumed nothing yet is not done, although no broker reports a lag for it.
        let is_done = total == 0 && !lag.queues.is_empty() && gone.is_none();
        if !is_written || is_done && watched.exit_when_done {
            tell_expired(sum(&lag, |it| it.expired));
            return Ok(());
        }
        if retry.is_over() {
            if !watched.exit_when_done {
                return Ok(());
            }
            let failure = Failure::unreachable(match gone {
                Some(broker) => {
                    format!("broker {broker} is down, so the lag of group {} on it is unknown", args.group)
                }
                None if lag.is_broadcasting => format!("group {} broadcasts, so brokers know no lag", args.group),
                None if lag.queues.is_empty() => format!("group {} has consumed nothing yet", args.group),
                None => format!("group {} still has a lag of {}", args.group, count(total, "message")),
            });
            let show = cluster.command(&words!("group explain {}", args.group));
            return Err(failure.hint(format!("{show} says why")).into());
        }
        retry.pause().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_are_those_of_all_samples() {
        let sample = |second, end, committed| Sample { at: Duration::from_secs(second), end, committed };
        let mut samples = VecDeque::from([sample(1, 100, 0)]);
        assert_eq!(rates(&samples), None);
        samples.extend([sample(2, 110, 0), sample(5, 140, 80)]);
        assert_eq!(rates(&samples), Some((10.0, 20.0)));
        samples.push_back(sample(6, 0, 0));
        assert_eq!(rates(&samples), Some((0.0, 0.0)), "the topic is gone");
    }
}
