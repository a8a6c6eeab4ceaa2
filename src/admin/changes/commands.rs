//! Merges the recorded requests of one command, and describes them in the words of the command line.
//!
//! Only a request that moves offsets names its command. The others are matched by caller, subject, values and time.

use std::collections::{BTreeMap, BTreeSet};

use super::{Change, row, summary};
use crate::admin::limits::rate_text;
use crate::admin::text::count;
use crate::admin::topics::perm_text;
use crate::proto::body::changes::{GROUP, OFFSETS, RecordedChange, SETTINGS, SKIPPED, TOPIC, USER, Values};
use crate::proto::body::permission::{WRITE, is_writable};

/// The longest time between two requests of a command, including the difference between the brokers' clocks.
const GAP_MAX_MILLIS: i64 = 5_000;
const PAUSE: &str = "attributes.key.pause";
/// A kind of change, a recorded field, and the flag that sets it.
const FLAGS: [(&str, &str, &str); 16] = [
    (TOPIC, "writeQueueNums", "queues"),
    (TOPIC, "readQueueNums", "read-queues"),
    (GROUP, "retryMaxTimes", "retries"),
    (GROUP, "retryQueueNums", "retry-queues"),
    (GROUP, "consumeEnable", "consume"),
    (GROUP, "consumeBroadcastEnable", "broadcast"),
    (GROUP, "consumeFromMinEnable", "from-min"),
    (GROUP, "consumeMessageOrderly", "orderly"),
    (GROUP, "notifyConsumerIdsChangedEnable", "notify"),
    (GROUP, "brokerId", "read-from"),
    (GROUP, "whichBrokerWhenConsumeSlowly", "read-slowly-from"),
    (USER, "userType", "type"),
    (USER, "userStatus", "status"),
    (USER, "limits.sendRate", "send-rate"),
    (USER, "limits.connections", "connections"),
    (USER, "limits.topics", "topics"),
];

/// A change, and the replica group that has recorded it.
type Request = (String, RecordedChange);

/// One row for each command and subject. Both lists are oldest first.
pub(super) fn rows(requests: Vec<Request>) -> Vec<Change> {
    let mut commands: Vec<Vec<Request>> = Vec::new();
    let mut recent: BTreeMap<[String; 8], Vec<usize>> = BTreeMap::new();
    for request in requests {
        let time = request.1.time.0;
        let candidates = recent.entry(identity(&request.1)).or_default();
        candidates.retain(|at| {
            commands[*at].last().is_some_and(|(_, last)| time.saturating_sub(last.time.0) <= GAP_MAX_MILLIS)
        });
        let found = candidates.iter().copied().find(|at| commands[*at].iter().all(|it| go_together(it, &request)));
        match found {
            Some(at) => commands[at].push(request),
            None => {
                candidates.push(commands.len());
                commands.push(vec![request]);
            }
        }
    }
    commands.into_iter().map(merged).collect()
}

/// The fields that all requests of one command share.
fn identity(change: &RecordedChange) -> [String; 8] {
    // Ignore the port, which differs for each connection. A relayed request has the caller's address last.
    let caller = change.address.rsplit(' ').next().unwrap_or_default();
    let host = caller.rsplit_once(':').map_or(caller, |(host, _)| host);
    // A change of settings has its broker as its name, which differs between the requests of one command.
    let name = if change.kind == SETTINGS { "" } else { change.name.as_str() };
    [
        change.user.as_deref().unwrap_or_default(),
        host,
        change.request.as_str(),
        change.command.as_deref().unwrap_or_default(),
        change.kind.as_str(),
        name,
        change.topic.as_deref().unwrap_or_default(),
        change.error.as_deref().unwrap_or_default(),
    ]
    .map(str::to_owned)
}

/// Whether two requests with the same [`identity`] can belong to one command.
fn go_together((broker, one): &Request, (other_broker, other): &Request) -> bool {
    let is_empty = |change: &RecordedChange| change.old.is_empty() && change.new.is_empty();
    if broker == other_broker {
        // A reset can take a request for each queue.
        return one.command.is_some() && !one.new.keys().any(|queue| other.new.contains_key(queue));
    }
    one.kind == OFFSETS || one.new == other.new || is_empty(one) || is_empty(other)
}

fn merged(requests: Vec<Request>) -> Change {
    let mut whole = requests[0].1.clone();
    let mut by_broker: BTreeMap<String, RecordedChange> = BTreeMap::new();
    for (broker, change) in requests {
        whole.lacks_values |= change.lacks_values;
        let sum = by_broker.entry(broker).or_insert_with(|| change.clone());
        sum.old.extend(change.old);
        sum.new.extend(change.new);
    }

    let what = if whole.kind == OFFSETS && !whole.lacks_values { moves(&by_broker) } else { effects(&by_broker) };
    let brokers = Vec::from_iter(by_broker.keys().cloned()).join(", ");
    if whole.kind == SETTINGS {
        whole.name.clone_from(&brokers);
    }

    let is_alike = by_broker.values().all(|it| it.old == whole.old && it.new == whole.new);
    if !is_alike {
        whole.old.clear();
        whole.new.clear();
        for (broker, change) in &by_broker {
            whole.old.extend(change.old.iter().map(|(key, value)| (format!("{broker} {key}"), value.clone())));
            whole.new.extend(change.new.iter().map(|(key, value)| (format!("{broker} {key}"), value.clone())));
        }
    }
    row(&brokers, whole, what)
}

/// Summarizes the offset changes at all brokers. `None` if no offset has moved.
fn moves(by_broker: &BTreeMap<String, RecordedChange>) -> Option<String> {
    let offset = |values: &Values, queue: &str| values.get(queue).and_then(|text| text.parse::<i64>().ok());
    let mut reset = 0_i64;
    let mut forgotten = 0_i64;
    let mut replayed = 0_i64;
    let mut skipped = 0_i64;
    for change in by_broker.values() {
        for queue in BTreeSet::from_iter(change.old.keys().chain(change.new.keys())) {
            match (offset(&change.old, queue.as_str()), offset(&change.new, queue.as_str())) {
                (old, new) if old == new => {}
                (_, None) => forgotten += 1,
                (old, Some(new)) => {
                    let old = old.unwrap_or(new);
                    reset += 1;
                    replayed = replayed.saturating_add(old.saturating_sub(new).max(0));
                    skipped = skipped.saturating_add(new.saturating_sub(old).max(0));
                }
            }
        }
    }

    let parts = [
        (reset > 0).then(|| format!("reset {}", count(reset, "queue"))),
        (forgotten > 0).then(|| format!("forgot {}", count(forgotten, "queue"))),
        (replayed > 0).then(|| format!("replays {replayed}")),
        (skipped > 0).then(|| format!("skips {skipped}")),
    ];
    Some(Vec::from_iter(parts.into_iter().flatten()).join(", ")).filter(|text| !text.is_empty())
}

/// Summarizes the changed fields, naming the brokers only if they differ. `None` if nothing has changed.
fn effects(by_broker: &BTreeMap<String, RecordedChange>) -> Option<String> {
    let mut brokers_by_effect: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (broker, change) in by_broker {
        if let Some(effect) = summary(change, fields_in_words) {
            brokers_by_effect.entry(effect).or_default().push(broker.as_str());
        }
    }

    let mut parts = Vec::new();
    for (effect, brokers) in brokers_by_effect {
        let is_everywhere = brokers.len() == by_broker.len();
        parts.push(if is_everywhere { effect } else { format!("{effect} at {}", brokers.join(", ")) });
    }
    (!parts.is_empty()).then(|| parts.join("; "))
}

/// Describes each changed field, using the command line's names and values.
fn fields_in_words(change: &RecordedChange) -> Vec<String> {
    let RecordedChange { kind, old, new, .. } = change;
    let mut keys = BTreeSet::from_iter(old.keys().chain(new.keys()).map(String::as_str));
    // `--queues` sets both.
    if [old, new].iter().all(|values| values.get("readQueueNums") == values.get("writeQueueNums")) {
        keys.remove("readQueueNums");
    }
    keys.into_iter().map(|key| in_words(kind, key, old.get(key), new.get(key))).collect()
}

fn in_words(kind: &str, key: &str, old: Option<&String>, new: Option<&String>) -> String {
    let bits = |value: Option<&String>| value.and_then(|text| text.parse::<i32>().ok());
    let is_drain = bits(old).zip(bits(new)).is_some_and(|(old, new)| (old ^ new) == WRITE);
    let shown = |value: Option<&String>| -> String {
        let Some(text) = value else { return "none".to_owned() };
        match (kind, key, text.parse::<i64>()) {
            (USER, "limits.sendRate", Ok(bytes)) => rate_text(bytes),
            (USER, "userType", _) => text.to_lowercase(),
            (TOPIC, "perm", Ok(perm @ (0 | 2 | 4 | 6))) => perm_text(perm as i32).to_owned(),
            _ => text.clone(),
        }
    };

    match (kind, key) {
        (USER, "secret") => "a new secret".to_owned(),
        (GROUP, SKIPPED) => format!("skipped {}", shown(new)),
        (TOPIC, PAUSE) if old.is_none() => "paused".to_owned(),
        (TOPIC, PAUSE) if new.is_none() => "pause ended".to_owned(),
        (SETTINGS, "brokerPermission") if is_drain && bits(new).is_some_and(is_writable) => "undrained".to_owned(),
        (SETTINGS, "brokerPermission") if is_drain => "drained".to_owned(),
        _ => {
            let flag = FLAGS.iter().find(|it| it.0 == kind && it.1 == key).map(|it| it.2);
            let name = flag.or(key.strip_prefix("attributes.")).unwrap_or(key);
            format!("{name}: {} -> {}", shown(old), shown(new))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::Millis;

    fn request(broker: &str, time: i64, kind: &str, (key, old, new): (&str, &str, &str)) -> Request {
        let values = |value: &str| Values::from_iter((!value.is_empty()).then(|| (key.to_owned(), value.to_owned())));
        let change = RecordedChange {
            time: Millis(time),
            address: format!("10.0.0.1:{time}"),
            command: (kind == OFFSETS).then(|| "client".to_owned()),
            kind: kind.to_owned(),
            name: "shop".to_owned(),
            old: values(old),
            new: values(new),
            ..RecordedChange::default()
        };
        (broker.to_owned(), change)
    }

    fn lines(requests: Vec<Request>) -> Vec<String> {
        rows(requests).into_iter().map(|it| format!("{}|{}", it.broker, it.what)).collect()
    }

    #[test]
    fn the_requests_of_a_command_are_one_row() {
        let rate = ("limits.sendRate", "", "10000000");
        let update = vec![request("b", 1, USER, rate), request("a", 2, USER, rate), request("c", 3, USER, rate)];
        assert_eq!(lines(update), ["a, b, c|send-rate: none -> 10MB"]);

        let undo = vec![
            request("a", 1, OFFSETS, ("0", "5", "2")),
            request("a", 2, OFFSETS, ("1", "4", "4")),
            request("b", 3, OFFSETS, ("0", "1", "0")),
            request("a", 4, OFFSETS, ("0", "2", "5")),
        ];
        assert_eq!(rows(undo.clone())[0].new.0[2], ("b 0".to_owned(), "0".to_owned()));
        assert_eq!(lines(undo), ["a, b|reset 2 queues, replays 4", "a|reset 1 queue, skips 3"]);
    }

    #[test]
    fn other_callers_values_outcomes_and_times_keep_their_rows() {
        let first = request("a", 1, TOPIC, ("perm", "6", "4"));
        let second = request("b", 2, TOPIC, ("perm", "6", "4")).1;
        for other in [
            RecordedChange { user: Some("other".to_owned()), ..second.clone() },
            RecordedChange { address: "10.0.0.2:2".to_owned(), ..second.clone() },
            RecordedChange { error: Some("refused".to_owned()), ..second.clone() },
            RecordedChange { time: Millis(60_000), ..second.clone() },
            request("b", 2, TOPIC, ("perm", "6", "2")).1,
        ] {
            assert_eq!(rows(vec![first.clone(), ("b".to_owned(), other)]).len(), 2);
        }
        assert_eq!(rows(vec![first.clone(), first.clone()]).len(), 2);

        let unchanged = request("b", 2, TOPIC, ("perm", "", ""));
        assert_eq!(lines(vec![first, unchanged]), ["a, b|perm: rw -> r at a"]);
    }

    #[test]
    fn values_are_in_the_words_of_the_command() {
        for (kind, field, expected) in [
            (SETTINGS, ("brokerPermission", "6", "4"), "a|drained"),
            (SETTINGS, ("brokerPermission", "4", "6"), "a|undrained"),
            (SETTINGS, ("brokerPermission", "6", "0"), "a|brokerPermission: 6 -> 0"),
            (TOPIC, (PAUSE, "", "1"), "a|paused"),
            (GROUP, ("consumeEnable", "true", "false"), "a|consume: true -> false"),
        ] {
            assert_eq!(lines(vec![request("a", 1, kind, field)]), [expected]);
        }
    }
}
