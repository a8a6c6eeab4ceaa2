//! Detects members of one consumer group with different subscriptions. Messages of such a group wait: a member is
//! assigned queues of topics that it does not read, or stops before what only the others want.

use std::fmt;
use std::sync::Arc;

use super::Member;

/// Characters of one member's subscriptions that a report shows.
const SHOWN_CHARS_MAX: usize = 256;

/// Two members of a group and what they subscribe to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Conflict {
    pub group: Arc<str>,
    /// The client id of one member.
    pub first: Arc<str>,
    /// The subscriptions of `first`, as text.
    pub first_subscribes: Arc<str>,
    /// The client id of a member that subscribes differently.
    pub second: Arc<str>,
    /// The subscriptions of `second`, as text.
    pub second_subscribes: Arc<str>,
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Conflict { group, first, first_subscribes, second, second_subscribes } = self;
        let first_subscribes = shortened(first_subscribes);
        let second_subscribes = shortened(second_subscribes);
        write!(
            f,
            "members of group {group} have different subscriptions, so messages can wait: {first} to \
             {first_subscribes}, {second} to {second_subscribes}"
        )
    }
}

/// A member may have thousands of subscriptions. The log shows the first few.
fn shortened(subscriptions: &str) -> String {
    match subscriptions.char_indices().nth(SHOWN_CHARS_MAX) {
        Some((end, _)) => format!("{}… ({} more bytes)", &subscriptions[..end], subscriptions.len() - end),
        None => subscriptions.to_owned(),
    }
}

/// Returns one conflict for each distinct set of subscriptions that differs from the first member's.
pub(super) fn find<'a>(group: &Arc<str>, members: impl Iterator<Item = &'a Member>) -> Vec<Conflict> {
    // Skip members without known subscriptions, such as a gRPC consumer that sent its settings to another broker.
    let mut members = members.filter(|member| !member.signature.is_empty());
    let Some(first) = members.next() else { return Vec::new() };
    let mut conflicts: Vec<Conflict> = Vec::new();
    for member in members {
        // A client that has reconnected does not conflict with its own old connection.
        let known = member.signature == first.signature
            || member.client == first.client
            || conflicts.iter().any(|conflict| conflict.second_subscribes == member.signature);
        if !known {
            conflicts.push(Conflict {
                group: group.clone(),
                first: first.client.clone(),
                first_subscribes: first.signature.clone(),
                second: member.client.clone(),
                second_subscribes: member.signature.clone(),
            });
        }
    }
    conflicts
}
