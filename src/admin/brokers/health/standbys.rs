//! Health findings about standbys, at their cluster and at their own site.

use std::collections::BTreeSet;

use super::HealthCheck;
use super::findings::{Finding, State};
use super::phrases::{named, reported};
use crate::admin::brokers::standbys::BEHIND_WARNS_MS;
use crate::admin::text::{Sentence, Value, sentence, words};
use crate::client::KnownGroups;
use crate::proto::standby::{StandbyLag, StandbyStatus};

pub const KIND: &str = "standby";

/// Findings about a cluster's standbys. They are warnings at worst, since a cluster serves clients without its standby.
///
/// Health warns if a standby is silent for 30 s, is a minute behind, has no whole copy, fails to copy, or has settings
/// that promise less.
pub fn of_cluster(known: &KnownGroups) -> Vec<HealthCheck> {
    let Some(all) = known.controllers.as_ref().filter(|all| all.have_majority()) else { return Vec::new() };
    let lags = &all.overview.standbys;
    let mut rows = Vec::new();
    for standby in BTreeSet::from_iter(lags.iter().map(|lag| lag.standby.as_str())) {
        let own = Vec::from_iter(lags.iter().filter(|lag| lag.standby == standby));
        if own[0].is_silent() {
            rows.push(HealthCheck::new(KIND, None, standby, (State::Warning, of_silent_standby(&own))));
            continue;
        }
        rows.extend(
            own.iter().map(|lag| HealthCheck::new(KIND, Some(&lag.broker), standby, of_copy(lag, State::Warning))),
        );
        for (name, _) in known.roster.iter().filter(|(_, listed)| listed.managed.is_none()) {
            let what = sentence!("the standby does not copy this replica group, because it has no automatic failover");
            rows.push(HealthCheck::new(KIND, Some(name), standby, (State::Warning, what)));
        }
    }
    rows
}

/// Findings at the standby's own site. Here a standby that does not copy is a failure, since copying is its only job.
///
/// Health fails if you ask a standby directly, and it does not hear its cluster or has no whole copy that it keeps
/// filling.
pub fn of_own_site(status: &StandbyStatus) -> Vec<HealthCheck> {
    let contact = match &status.trouble {
        Some(trouble) => (State::Failed, sentence!("the standby does not hear its cluster: {0}", reported(trouble))),
        None if status.lags.is_empty() => (State::Failed, sentence!("its cluster has no replica group to copy")),
        None => (State::Ok, sentence!("the standby hears its cluster")),
    };
    let copies = status
        .lags
        .iter()
        .map(|lag| HealthCheck::new(KIND, Some(&lag.broker), &status.name, of_copy(lag, State::Failed)));
    [HealthCheck::new(KIND, None, &status.name, contact)].into_iter().chain(copies).collect()
}

fn of_copy(lag: &StandbyLag, if_failing: State) -> Finding {
    let (state, what) = of_lag(lag, if_failing);
    match named(lag.weaker_settings.iter().map(String::as_str)) {
        Some(keys) => {
            let what =
                sentence!("{0}; its {1} promises less than the master's: give it the nodes' settings", what, keys);
            (state.max(State::Warning), what)
        }
        None => (state, what),
    }
}

fn of_lag(lag: &StandbyLag, if_failing: State) -> Finding {
    let behind = behind(lag.behind_ms, lag.bytes);
    match (&lag.trouble, lag.behind_ms) {
        (Some(trouble), _) => (if_failing, sentence!("{0}; {1}", behind, reported(trouble))),
        (None, Some(..BEHIND_WARNS_MS)) => (State::Ok, behind),
        (None, Some(_)) => (State::Warning, behind),
        (None, None) => (if_failing, behind),
    }
}

fn behind(ms: Option<u64>, bytes: Option<u64>) -> Sentence {
    match (ms.map(|ms| ms.div_ceil(1_000) as i64), bytes.map(|bytes| bytes as i64)) {
        (Some(seconds), Some(bytes)) => sentence!("the standby is {0} s and {1} bytes behind", seconds, bytes),
        (Some(seconds), None) => sentence!("the standby is {0} s behind", seconds),
        (None, Some(bytes)) => sentence!("the standby has no whole copy yet, and lacks {0} bytes", bytes),
        (None, None) => sentence!("the standby is not known to have a whole copy"),
    }
}

/// One finding for all copies of a silent standby.
fn of_silent_standby(lags: &[&StandbyLag]) -> Sentence {
    let ms = lags.iter().try_fold(0, |longest, lag| Some(lag.behind_ms?.max(longest)));
    let bytes = lags.iter().map(|lag| lag.bytes).sum();
    let forget = words!("`metaq standby forget {}`", lags[0].standby);
    sentence!(
        "{0}; it has been silent for {1} s: start it, check its network, or remove it with {2}",
        behind(ms, bytes),
        (lags[0].silent_ms / 1_000) as i64,
        Value::command(&forget)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_standby_is_healthy_only_with_a_recent_whole_copy() {
        for (behind_ms, trouble, expected) in [
            (Some(400), None, (State::Ok, "the standby is 1 s and 70 bytes behind")),
            (Some(60_000), None, (State::Warning, "the standby is 60 s and 70 bytes behind")),
            (None, None, (State::Failed, "the standby has no whole copy yet, and lacks 70 bytes")),
            (Some(20_000), Some("no space"), (State::Failed, "the standby is 20 s and 70 bytes behind; no space")),
        ] {
            let lag =
                StandbyLag { behind_ms, bytes: Some(70), trouble: trouble.map(str::to_owned), ..StandbyLag::default() };
            let (state, what) = of_copy(&lag, State::Failed);
            assert_eq!((state, &*what.to_string()), expected);
        }
    }
}
