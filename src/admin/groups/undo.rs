//! Finds a consumer group's offsets from before its last reset, in the record of changes, so that the reset can be
//! undone.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use anyhow::Result;

use crate::admin::messages::range::Range;
use crate::admin::text::words;
use crate::admin::{Cluster, Failure};
use crate::env::Millis;
use crate::proto::body::BrokerData;
use crate::proto::body::changes::{ChangeQuery, OFFSETS, RecordedChange, TOPIC};
use crate::proto::message::hash::java_hash;

/// The longest gap between two requests of one command.
const GAP_MS_MAX: u64 = 10_000;
/// A command line that is repeated within this time counts as one command, if its first run was interrupted.
const REPEAT_MS_MAX: u64 = 600_000;
/// The prefix of the name under which an undo is recorded.
const UNDO: &str = "undo-";

/// Labels this operation's requests with a hash of its command line, so that the brokers record which command moved the
/// offsets.
pub(super) fn label_requests(cluster: &mut Cluster, args: &impl Debug) {
    let line = format!("{args:?}{}", cluster.place());
    cluster.admin = cluster.admin.for_line(format!("{:x}", java_hash(&line)));
}

/// The last command that moved a group's offsets in a topic.
pub(super) struct LastMove {
    /// The time of the command's first request.
    pub time: Millis,
    /// The user who ran the command, or else the client's address.
    pub by: String,
    /// The name under which the command was recorded, if it was a completed undo.
    pub undo_name: Option<String>,
    /// The offsets before the command, by broker name and queue id. `None` where the group had no offset.
    pub before: BTreeMap<(String, i32), Option<i64>>,
    /// The queues of `before` that were not at their target already.
    moved: BTreeSet<(String, i32)>,
}

impl LastMove {
    /// The name under which an undo of this move is recorded.
    pub(super) fn undo_label(&self) -> String {
        format!("{UNDO}{}", self.time.0)
    }

    /// Whether any queue that the command moved is not yet back at its earlier offset.
    async fn is_in_force(&self, cluster: &Cluster, group: &str, full_ranges: &[Range]) -> Result<bool> {
        for Range { queue, from, to } in full_ranges {
            let key = (queue.broker_name.clone(), queue.queue_id);
            if !self.moved.contains(&key) {
                continue;
            }
            let Some(&Some(before)) = self.before.get(&key) else { continue };
            if cluster.admin.position(group, queue).await? != Some(before.clamp(*from, *to)) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Finds the last move. After an interrupted undo, it is the part of the earlier move that is not undone yet.
pub(super) async fn last_move(cluster: &Cluster, group: &str, topic: &str, full_ranges: &[Range]) -> Result<LastMove> {
    let query = ChangeQuery {
        kind: Some(OFFSETS.to_owned()),
        name: Some(group.to_owned()),
        limit: usize::MAX,
        ..Default::default()
    };
    let brokers = cluster.route(topic).await?.broker_datas;
    let lists = cluster.ask_masters(&brokers, async |master| cluster.admin.changes(master, &query).await).await?;
    let mut moves = Vec::new();
    for (broker, list) in lists {
        let is_of_it = |change: &RecordedChange| change.name == group && change.topic.as_deref() == Some(topic);
        moves.extend(list.changes.into_iter().filter(is_of_it).map(|it| (broker.clone(), it)));
    }
    moves.sort_by_key(|(_, change)| change.time);
    drop_finished_runs(&mut moves);
    moves.retain(|(_, change)| change.lacks_values || change.old != change.new);
    let listed = || format!("{} lists what is recorded", cluster.command(&words!("cluster changes {}", group)));
    let last = match left_by_undo(&moves) {
        Some(left) if left.is_in_force(cluster, group, full_ranges).await? => Some(left),
        _ => last_of(&moves),
    };
    match last {
        _ if moves.last().is_some_and(|(_, last)| last.lacks_values) => {
            Err(Failure::refused("the last reset had too many queues to be recorded").into())
        }
        Some(last) if was_deleted_since(cluster, &brokers, topic, last.time).await? => Err(Failure::refused(format!(
            "topic {topic} was deleted after that reset, so the old offsets name other messages"
        ))
        .into()),
        Some(last) => Ok(last),
        None => {
            Err(Failure::not_found(format!("no reset of group {group} in {topic} is recorded")).hint(listed()).into())
        }
    }
}

/// Drops the earlier runs of the last command line that were not interrupted: those that reached all the queues of its
/// last run that has moved anything.
fn drop_finished_runs(requests: &mut Vec<(String, RecordedChange)>) {
    let is_reset = |it: &RecordedChange| it.old != it.new && !it.line().is_some_and(|line| line.starts_with(UNDO));
    let last = requests.iter().map(|(_, it)| it).rfind(|it| is_reset(it)).cloned();
    let Some(last) = last.filter(|it| it.line().is_some()) else { return };
    let mut reached = BTreeMap::<_, (Vec<_>, BTreeSet<_>)>::new();
    for request @ (broker, change) in requests.iter().filter(|(_, it)| it.line() == last.line() && it.time <= last.time)
    {
        let (times, queues) = reached.entry(&change.command).or_default();
        times.push((change.time, broker.clone()));
        queues.extend(queues_of(request));
    }
    let of_last = requests.iter().filter(|(_, it)| it.command == last.command).flat_map(queues_of).collect();
    reached.remove(&last.command);
    let finished = reached.into_values().filter(|(_, queues)| queues.is_superset(&of_last));
    let times = BTreeSet::from_iter(finished.flat_map(|(times, _)| times));
    let Some(&(latest, _)) = times.last() else { return };
    // The brokers' clocks may differ, so each has an end of its own.
    let ended = |broker: &str| times.iter().rfind(|(_, at)| at == broker).map_or(latest, |(time, _)| *time);
    requests.retain(|(broker, it)| it.time > ended(broker) || it.command == last.command);
}

/// Whether the topic was deleted at or after `time`, as far as the caller may see its changes.
async fn was_deleted_since(cluster: &Cluster, brokers: &[BrokerData], topic: &str, time: Millis) -> Result<bool> {
    let query = ChangeQuery {
        kind: Some(TOPIC.to_owned()),
        name: Some(topic.to_owned()),
        limit: usize::MAX,
        ..Default::default()
    };
    let lists = cluster.ask_masters(brokers, async |master| cluster.admin.changes(master, &query).await).await?;
    let is_deletion = |it: &RecordedChange| it.name == topic && it.request.starts_with("DELETE_") && it.error.is_none();
    Ok(lists.iter().flat_map(|(_, list)| &list.changes).any(|it| is_deletion(it) && it.time >= time))
}

/// If the last command was an undo: the move that it undid, without the queues that it has put back.
fn left_by_undo(moves: &[(String, RecordedChange)]) -> Option<LastMove> {
    let line = moves.last()?.1.line()?;
    let (undoing, earlier): (Vec<_>, Vec<_>) = moves.iter().cloned().partition(|(_, it)| it.line() == Some(line));
    let mut undone = last_of(&earlier).filter(|undone| undone.undo_label() == line)?;
    let put_back = BTreeSet::from_iter(undoing.iter().flat_map(queues_of));
    undone.before.retain(|queue, _| !put_back.contains(queue));
    Some(LastMove { undo_name: None, ..undone })
}

fn last_of(moves: &[(String, RecordedChange)]) -> Option<LastMove> {
    let (_, last) = moves.last()?;
    let requests = match last.line() {
        Some(line) => requests_of_line(moves, last, line),
        None => requests_of_other_tool(moves, last),
    };
    let by = last.user.clone().unwrap_or_else(|| last.address.clone());
    let undo_name = last.line().filter(|line| line.starts_with(UNDO)).map(str::to_owned);
    let mut found = LastMove { time: last.time, by, undo_name, before: BTreeMap::new(), moved: BTreeSet::new() };
    for request in requests {
        let (_, change) = request;
        found.time = change.time;
        for queue in queues_of(request) {
            let id = queue.1.to_string();
            if change.old.get(&id) != change.new.get(&id) {
                found.moved.insert(queue.clone());
            }
            found.before.insert(queue, change.old.get(&id).and_then(|offset| offset.parse().ok()));
        }
    }
    Some(found)
}

/// The requests that are recorded under the label `line`, newest first. At each broker, the search stops at a request
/// of another command.
/// Repeated runs may have moved a queue several times.
fn requests_of_line<'a>(
    moves: &'a [(String, RecordedChange)],
    last: &RecordedChange,
    line: &str,
) -> Vec<&'a (String, RecordedChange)> {
    let mut ended = BTreeSet::new();
    let mut requests = Vec::new();
    for request in moves.iter().rev() {
        let (broker, change) = request;
        let is_in_time =
            change.command == last.command || line.starts_with(UNDO) || last.time.since(change.time) <= REPEAT_MS_MAX;
        if change.line() == Some(line) && is_in_time && !ended.contains(broker) {
            requests.push(request);
        } else {
            ended.insert(broker);
        }
    }
    requests
}

/// The requests of the last command of another tool, newest first. Such a command makes one request for each broker, or
/// for each queue, and moves no queue twice.
fn requests_of_other_tool<'a>(
    moves: &'a [(String, RecordedChange)],
    last: &RecordedChange,
) -> Vec<&'a (String, RecordedChange)> {
    let mut seen = BTreeSet::new();
    let mut later = BTreeMap::new();
    let mut requests = Vec::new();
    // Apache's tools do not name their commands.
    for request in moves.iter().rev().filter(|(_, it)| (&it.command, &it.user) == (&last.command, &last.user)) {
        let (broker, change) = request;
        let queues = queues_of(request);
        // The clocks of two brokers may differ, so for a named command, measure gaps only between requests at the same
        // broker.
        let next = later.insert(last.command.as_ref().map(|_| broker), change.time).unwrap_or(change.time);
        if next.since(change.time) > GAP_MS_MAX || !queues.is_disjoint(&seen) {
            break;
        }
        seen.extend(queues);
        requests.push(request);
    }
    requests
}

fn queues_of((broker, change): &(String, RecordedChange)) -> BTreeSet<(String, i32)> {
    change.old.keys().chain(change.new.keys()).filter_map(|id| Some((broker.clone(), id.parse().ok()?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::body::changes::LINE;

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

    #[test]
    fn a_finished_run_hides_no_later_request_at_a_broker_whose_clock_is_behind() {
        let moved = |(broker, run, time, old): (&str, u32, i64, i64)| {
            let [old, new] = [old, 0].map(|offset| [("0".to_owned(), offset.to_string())].into());
            let command = Some(format!("{LINE}reset {run}"));
            (broker.to_owned(), RecordedChange { command, time: Millis(time), old, new, ..Default::default() })
        };
        // Run 1 has finished. Run 2 was interrupted after the broker `slow`, and run 3 has completed it.
        let runs =
            [("slow", 1, 10, 1), ("slow", 2, 20, 3), ("slow", 3, 30, 0), ("fast", 1, 110, 2), ("fast", 3, 130, 4)];
        let mut moves = Vec::from(runs.map(moved));
        drop_finished_runs(&mut moves);
        let before = [(("slow".into(), 0), Some(3)), (("fast".into(), 0), Some(4))];
        assert_eq!(last_of(&moves).unwrap().before, before.into());
    }
}
