//! Adds an admin request to the broker's change history, by comparing the affected settings before and after it
//! (INV-TEAM-3).

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::time::Duration;

use serde_json::Value;

use crate::access::{Caller, User};
use crate::actors::state::{Log, Node, Tables};
use crate::config::properties;
use crate::env::{Canary, Secret};
use crate::maps::CollectMap;
use crate::proto::body::MessageModel;
use crate::proto::body::changes::{self, RecordedChange, ReportedKind, Values};

/// How long a response waits for its change history entry to be stored. The change is already made, and the caller must
/// learn that before it times out.
const RECORD_LIMIT: Duration = Duration::from_secs(1);
/// The maximum recorded length of a name or an error, whose text the caller can influence.
const TEXT_CHARS_MAX: usize = 300;
const INTERRUPTED: &str = "the request was interrupted, and may take effect later";

/// An object that an admin request may change, and whose values the change history compares.
#[derive(Clone, Debug)]
pub(crate) enum Subject {
    Topic(String),
    Group(String),
    Mode {
        group: String,
        topic: String,
    },
    Offsets {
        group: String,
        topic: String,
    },
    Misses {
        group: String,
        topics: BTreeSet<String>,
    },
    User(String),
    Settings,
    /// What was changed at a slave or at the controllers, which cannot write to the log.
    Reported {
        kind: ReportedKind,
        old: Values,
    },
}

#[derive(Default)]
struct State {
    values: Values,
    /// A user's secrets. They are only compared, and never recorded.
    secrets: Vec<Secret>,
}

/// Captures the state before an admin request, to record the request in the change history. If dropped before
/// [`Recording::finish`], the request is recorded as interrupted.
pub(crate) struct Recording<'a> {
    node: &'a Node,
    log: &'a Log,
    tables: &'a Tables,
    caller: &'a Caller,
    /// The name of the request's code, such as `SEND_MESSAGE`.
    request: &'static str,
    pub command: Option<String>,
    /// The offsets that a reset has set, the message that was skipped, or the values that were reported. They are recorded instead of the current
    /// offsets, because consumers may already have moved on.
    pub targets: Option<Values>,
    /// For an offset reset, by topic: the group's previous position in the queues in which it had no committed offset.
    pub unstored: BTreeMap<String, Vec<(i32, i64)>>,
    before: Vec<(Subject, State)>,
}

impl<'a> Recording<'a> {
    pub(crate) fn begin(
        (node, log, tables): (&'a Node, &'a Log, &'a Tables),
        caller: &'a Caller,
        request: &'static str,
        subjects: Vec<Subject>,
    ) -> Recording<'a> {
        let before = subjects.into_iter().map(|subject| (subject.clone(), subject.state(node, tables))).collect();
        Recording {
            node,
            log,
            tables,
            caller,
            request,
            command: None,
            targets: None,
            unstored: BTreeMap::new(),
            before,
        }
    }

    /// Stores the request's entries in the change history. Returns `false` if that failed or timed out, so that the
    /// history may lack them.
    pub(crate) async fn finish(mut self, error: Option<&str>) -> bool {
        let stored = self.store(error);
        self.node.env.clock.timeout(RECORD_LIMIT, stored).await == Some(true)
    }

    fn store(&mut self, error: Option<&str>) -> impl Future<Output = bool> + use<> {
        let before = std::mem::take(&mut self.before);
        let mut changes = Vec::from_iter(before.into_iter().map(|(subject, old)| self.change(&subject, old, error)));
        changes.iter().for_each(|change| self.node.access.audit.changed(self.caller.source(), change));
        if self.request == "DELETE_TOPIC_IN_BROKER" && self.node.env.canary(Canary::ChangeNotRecorded) {
            changes.iter_mut().for_each(|change| change.name.clear());
        }
        // Record a request without effect only for a super user, so that an application that repeats one cannot fill
        // the history.
        changes.retain(|change| self.caller.is_super() || change.old != change.new);
        self.log.record_changes(changes, !self.caller.is_super())
    }

    fn change(&self, subject: &Subject, mut old: State, error: Option<&str>) -> RecordedChange {
        let mut new = subject.state(self.node, self.tables);
        match &self.targets {
            Some(targets) => {
                old.values.retain(|queue, _| targets.contains_key(queue));
                new.values.clone_from(targets);
            }
            None => {
                old.values.retain(|key, value| new.values.get(key) != Some(value) || new.values.remove(key).is_none())
            }
        }
        if let Subject::Offsets { topic, .. } = subject {
            let unstored = self.unstored.get(topic).into_iter().flatten();
            for (queue, offset) in unstored.filter(|(queue, _)| new.values.contains_key(&queue.to_string())) {
                old.values.entry(queue.to_string()).or_insert_with(|| offset.to_string());
            }
        }
        if old.secrets != new.secrets && !new.secrets.is_empty() {
            new.values.insert("secret".to_owned(), "changed".to_owned());
        }
        // Broadcasting members keep their own offsets, so the broker's old ones are no place to go back to.
        if matches!(subject, Subject::Offsets { group, .. } if !new.values.is_empty() && self.broadcasts(group)) {
            old.values.clear();
        }
        let broker_name = &self.node.settings().config.broker_name;
        let (kind, name, topic) = match subject {
            Subject::Topic(topic) => (changes::TOPIC, topic, None),
            Subject::Group(group) | Subject::Mode { group, .. } | Subject::Misses { group, .. } => {
                (changes::GROUP, group, None)
            }
            Subject::Offsets { group, topic } => (changes::OFFSETS, group, Some(topic)),
            Subject::User(user) => (changes::USER, user, None),
            Subject::Settings | Subject::Reported { kind: ReportedKind::Settings, .. } => {
                (changes::SETTINGS, broker_name, None)
            }
            Subject::Reported { kind: ReportedKind::Replicas, .. } => (changes::REPLICAS, broker_name, None),
        };
        let cut = |text: &str| text.chars().take(TEXT_CHARS_MAX).collect::<String>();
        let source = self.caller.source();
        RecordedChange {
            id: 0,
            time: self.node.wall(),
            user: self.caller.name().map(str::to_owned),
            address: source.claimed.map_or(source.peer.to_string(), |claimed| format!("{} for {claimed}", source.peer)),
            request: self.request.to_owned(),
            command: self.command.as_deref().map(cut),
            kind: kind.to_owned(),
            name: cut(name),
            topic: topic.map(|topic| cut(topic)),
            error: error.map(cut),
            old: old.values,
            new: new.values,
            lacks_values: false,
        }
    }

    fn broadcasts(&self, group: &str) -> bool {
        self.tables.clients().consumers.info(group).is_some_and(|info| info.message_model == MessageModel::Broadcasting)
    }
}

impl Drop for Recording<'_> {
    fn drop(&mut self) {
        if !self.before.is_empty() {
            drop(self.store(Some(INTERRUPTED)));
        }
    }
}

/// Records in the change history that a send has created `topic`. The send does not wait for the entry to be stored.
pub(crate) fn created_by_send(node: &Node, log: &Log, tables: &Tables, caller: &Caller, topic: &str) {
    if tables.topic_directory.get(topic).is_some() {
        let mut recording = Recording::begin((node, log, tables), caller, "SEND_MESSAGE", Vec::new());
        recording.before.push((Subject::Topic(topic.to_owned()), State::default()));
        drop(recording.store(None));
    }
}

impl Subject {
    fn state(&self, node: &Node, tables: &Tables) -> State {
        let values = match self {
            Subject::Topic(name) => tables.topic_directory.get(name).map(|topic| fields(topic.config())),
            Subject::Group(name) => tables.group_directory.get(name).map(|group| {
                let forbidden =
                    group.forbidden().iter().map(|(topic, bits)| (format!("forbidden.{topic}"), bits.to_string()));
                fields(group.config()).into_iter().chain(forbidden).collect_map()
            }),
            Subject::Mode { group, topic } => tables.modes().get(topic, group).map(|mode| {
                let mode =
                    [("mode", format!("{:?}", mode.request)), ("popShareQueueNum", mode.shared_with.to_string())];
                mode.into_iter().map(|(key, value)| (format!("{key}.{topic}"), value)).collect_map()
            }),
            Subject::Offsets { group, topic } => {
                let offsets = tables.offsets();
                Some(
                    offsets
                        .offsets(group, topic)
                        .map(|(queue, offset)| (queue.to_string(), offset.to_string()))
                        .collect_map(),
                )
            }
            Subject::Misses { group, topics } => {
                let mut counts = BTreeMap::<String, i64>::new();
                for queue in tables.offsets().misses(group).filter(|queue| topics.contains(&queue.topic)) {
                    for miss in &queue.misses {
                        *counts.entry(format!("missed.{}.{}", queue.topic, miss.cause.name())).or_default() +=
                            miss.count;
                    }
                }
                Some(counts.into_iter().map(|(key, count)| (key, count.to_string())).collect_map())
            }
            Subject::User(name) => {
                return node.access.table().users.get(name).map(|it| of_user(it)).unwrap_or_default();
            }
            Subject::Reported { old, .. } => Some(old.clone()),
            // `to_properties` hides the values of secret settings.
            Subject::Settings => Some(properties::parse(&node.settings().stored.to_properties()).collect_map()),
        };
        State { values: values.unwrap_or_default(), secrets: Vec::new() }
    }
}

fn of_user(user: &User) -> State {
    let mut values = fields(&user.info());
    for entry in user.policy.entries() {
        let of_resource = values.entry(entry.resource.to_string()).or_default();
        *of_resource = if of_resource.is_empty() { entry.to_string() } else { format!("{of_resource}; {entry}") };
    }
    State { values, secrets: user.secrets().cloned().collect() }
}

/// Flattens a row's JSON fields into key-value pairs, without the row's name. A nested object's keys become
/// `outer.inner`.
fn fields(row: &impl serde::Serialize) -> Values {
    let text = |value: Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let mut values = Values::new();
    let Ok(Value::Object(row)) = serde_json::to_value(row) else { return values };
    for (key, value) in row.into_iter().filter(|(key, _)| !["topicName", "groupName", "username"].contains(&&**key)) {
        match value {
            Value::Object(inner) => values.extend(inner.into_iter().map(|(at, it)| (format!("{key}.{at}"), text(it)))),
            Value::Null => {}
            value => drop(values.insert(key, text(value))),
        }
    }
    values
}
