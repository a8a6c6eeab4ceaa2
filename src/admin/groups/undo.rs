//! Finds a consumer group's offsets from before its last reset, in the record of changes, so that the reset can be
//! undone.

use std::collections::BTreeMap;

use anyhow::Result;

use crate::admin::each_broker::only_master;
use crate::admin::text::words;
use crate::admin::{Cluster, Failure};
use crate::env::Millis;
use crate::proto::body::changes::{ChangeQuery, RecordedChange, OFFSETS, TOPIC};
use crate::proto::body::BrokerData;

/// The requests of one command lie so close together.
const GAP_MS_MAX: u64 = 10_000;

/// The last command that has moved a group in a topic.
pub(super) struct LastMove {
    pub time: Millis,
    /// Its user, or else its address.
    pub by: String,
    /// By broker name and queue id. `None` where the group had no offset.
    pub before: BTreeMap<(String, i32), Option<i64>>,
}

pub(super) async fn last_move(cluster: &Cluster, group: &str, topic: &str) -> Result<LastMove> {
    let query = ChangeQuery {
        kind: Some(OFFSETS.to_owned()),
        name: Some(group.to_owned()),
        limit: usize::MAX,
        ..Default::default()
    };
    let masters = Vec::from_iter(cluster.route(topic).await?.broker_datas.iter().map(only_master));
    let mut moves = Vec::new();
    for (broker, list) in cluster.ask_all(&masters, |master| cluster.admin.changes(master, &query)).await? {
        let is_of_it = |change: &RecordedChange| change.name == group && change.topic.as_deref() == Some(topic);
        let has_moved = |change: &RecordedChange| change.lacks_values || change.old != change.new;
        moves
            .extend(list.changes.into_iter().filter(|it| is_of_it(it) && has_moved(it)).map(|it| (broker.clone(), it)));
    }
    moves.sort_by_key(|(_, change)| change.time);
    let listed = || format!("{} lists what is recorded", cluster.command(&words!("cluster changes {}", group)));
    match last_of(&moves) {
        _ if moves.last().is_some_and(|(_, last)| last.lacks_values) => {
            Err(Failure::refused("the last reset had too many queues to be recorded").into())
        }
        Some(last) if was_deleted_since(cluster, &masters, topic, last.time).await? => Err(Failure::refused(format!(
            "topic {topic} was deleted after that reset, so the old offsets name other messages"
        ))
        .into()),
        Some(last) => Ok(last),
        None => {
            Err(Failure::not_found(format!("no reset of group {group} in {topic} is recorded")).hint(listed()).into())
        }
    }
}

/// As far as the caller may see the topic's changes.
async fn was_deleted_since(cluster: &Cluster, masters: &[BrokerData], topic: &str, time: Millis) -> Result<bool> {
    let query = ChangeQuery {
        kind: Some(TOPIC.to_owned()),
        name: Some(topic.to_owned()),
        limit: usize::MAX,
        ..Default::default()
    };
    let lists = cluster.ask_all(masters, |master| cluster.admin.changes(master, &query)).await?;
    let is_deletion = |it: &RecordedChange| it.name == topic && it.request.starts_with("DELETE_") && it.error.is_none();
    Ok(lists.iter().flat_map(|(_, list)| &list.changes).any(|it| is_deletion(it) && it.time >= time))
}

/// A command makes one request for each broker, or for each queue. It moves no queue twice.
fn last_of(moves: &[(String, RecordedChange)]) -> Option<LastMove> {
    let (_, last) = moves.last()?;
    let mut before = BTreeMap::new();
    let mut later = BTreeMap::new();
    // Other tools do not name their commands.
    for (broker, change) in moves.iter().rev().filter(|(_, it)| (&it.command, &it.user) == (&last.command, &last.user))
    {
        let queue =
            |id: &String| Some(((broker.clone(), id.parse().ok()?), change.old.get(id).and_then(|it| it.parse().ok())));
        let queues = BTreeMap::from_iter(change.old.keys().chain(change.new.keys()).filter_map(queue));
        // The clocks of two brokers may differ, so a named command has a gap only within one.
        let next = later.insert(last.command.as_ref().map(|_| broker), change.time).unwrap_or(change.time);
        if next.since(change.time) > GAP_MS_MAX || queues.keys().any(|queue| before.contains_key(queue)) {
            break;
        }
        before.extend(queues);
    }
    Some(LastMove { time: last.time, by: last.user.clone().unwrap_or_else(|| last.address.clone()), before })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_requests_of_the_last_command_are_undone() {
        let moved = |broker: &str, command: &str, queue: i32, old: i64| {
            let [old, new] = [old, 99].map(|offset| [(queue.to_string(), offset.to_string())].into());
            (broker.to_owned(), RecordedChange { command: Some(command.to_owned()), old, new, ..Default::default() })
        };
        let moves = [
            moved("b", "first", 0, 1),
            moved("a", "second", 0, 2),
            moved("a", "second", 1, 3),
            moved("a", "second", 0, 4),
        ];
        assert_eq!(last_of(&moves).unwrap().before, [(("a".into(), 0), Some(4)), (("a".into(), 1), Some(3))].into());
        assert_eq!(last_of(&moves[..2]).unwrap().before, [(("a".into(), 0), Some(2))].into());
    }
}
