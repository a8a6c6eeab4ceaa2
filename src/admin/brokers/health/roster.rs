//! Health findings about replica groups that are missing from the cluster, or have missed changes.

use super::HealthCheck;
use super::findings::State;
use super::phrases::{any_of, named};
use crate::admin::text::{Value, sentence, words};
use crate::client::KnownGroups;

/// Reports replica groups that are down or have pending changes. A group whose loss is already in the `reported` rows
/// gets no second row for it.
///
/// Health fails if a replica group that is not retired has no registered broker.
///
/// Health warns if a replica group has missed a change, and has not caught up.
pub fn rows(known: &KnownGroups, reported: &[HealthCheck]) -> Vec<HealthCheck> {
    let mut rows = Vec::new();
    for (name, listed) in &known.roster {
        let has_failed = reported.iter().any(|row| row.name.as_ref() == Some(name) && row.state == State::Failed);
        let mut add = |state, what| rows.push(HealthCheck::new("replicas", Some(name), "-", (state, what)));
        if listed.routed.is_none() && !has_failed {
            crate::sometimes!("health failed for a replica group without members");
            let retire = words!("`metaq broker retire {}`", name);
            add(
                State::Failed,
                sentence!("no member is registered: start them, or remove the group with {0}", Value::command(&retire)),
            );
        }
        let missed = named(listed.pending_changes().iter().map(|pending| Value::Reported(pending.row.to_string())));
        if let (Some(first), Some(rows)) = (listed.pending_changes().first(), missed) {
            crate::sometimes!("health named a pending change");
            let holders = any_of(first.holders.iter().map(String::as_str));
            add(
                State::Warning,
                sentence!("has missed changes of {0}; it catches up once it and {1} have a master", rows, holders),
            );
        }
    }
    rows
}
