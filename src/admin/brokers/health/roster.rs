//! Health findings about replica groups that are missing from the cluster, or have missed changes.

use super::findings::State;
use super::HealthCheck;
use crate::admin::moving::named;
use crate::admin::text::words;
use crate::client::KnownGroups;

/// `reported` are the other rows. A group whose loss one of them tells of gets no second one.
pub fn rows(known: &KnownGroups, reported: &[HealthCheck]) -> Vec<HealthCheck> {
    let mut rows = Vec::new();
    for (name, listed) in &known.roster {
        let has_failed = reported.iter().any(|row| row.name.as_ref() == Some(name) && row.state == State::Failed);
        let mut add = |state, what| rows.push(HealthCheck::new("replicas", Some(name), "-", (state, what)));
        if listed.routed.is_none() && !has_failed {
            let retire = words!("`metaq broker retire {}`", name);
            add(State::Failed, format!("no member is registered: start them, or remove the group with {retire}"));
        }
        if let Some(first) = listed.pending_changes().first() {
            let rows = named(listed.pending_changes().iter().map(|pending| pending.row.to_string()));
            let holders = Vec::from_iter(first.holders.iter().map(String::as_str)).join(" or ");
            add(
                State::Warning,
                format!("has missed changes of {rows}; it catches up once it and {holders} have a master"),
            );
        }
    }
    rows
}
