//! Adds a request to the record of changes, by comparing the affected table rows before and after it (INV-TEAM-3).

use std::collections::BTreeMap;
use std::future::Future;
use std::pin::pin;
use std::time::Duration;

use futures::future::{select, Either};
use serde_json::Value;

use crate::access::{Caller, User};
use crate::actors::state::{Log, Node, Tables};
use crate::config::properties;
use crate::env::{Canary, Secret};
use crate::proto::body::changes::{self, RecordedChange, Values};

/// How long a response waits for the record. The change is made by then, and the caller has to learn that in time.
const RECORD_LIMIT: Duration = Duration::from_secs(1);
/// Of a name or an error, which the caller can choose.
const TEXT_CHARS_MAX: usize = 300;
const INTERRUPTED: &str = "the request was interrupted, and may take effect later";

/// A row that a request may change.
#[derive(Clone, Debug)]
pub(crate) enum Subject {
    Topic(String),
    Group(String),
    Mode { group: String, topic: String },
    Offsets { group: String, topic: String },
    User(String),
    Settings,
}

#[derive(Default)]
struct State {
    values: Values,
    /// Only compared.
    secrets: Vec<Secret>,
}

/// A request under way. If it is dropped, it is recorded as interrupted.
pub(crate) struct Recording<'a> {
    node: &'a Node,
    log: &'a Log,
    tables: &'a Tables,
    caller: &'a Caller,
    /// Its name.
    request: &'static str,
    pub command: Option<String>,
    /// Where a reset has moved its group. Consumers may have gone on from there.
    pub targets: Option<Values>,
    /// By topic: where a group that is moved stood in the queues in which it had no offset.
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

    /// `false` if the record may lack it.
    pub(crate) async fn finish(mut self, error: Option<&str>) -> bool {
        let stored = self.store(error);
        matches!(select(pin!(stored), self.node.env.clock.sleep(RECORD_LIMIT)).await, Either::Left((true, _)))
    }

    fn store(&mut self, error: Option<&str>) -> impl Future<Output = bool> + use<> {
        let before = std::mem::take(&mut self.before);
        let mut changes = Vec::from_iter(before.into_iter().map(|(subject, old)| self.change(&subject, old, error)));
        changes.iter().for_each(|change| self.node.access.audit.changed(self.caller.source(), change));
        if self.request == "DELETE_TOPIC_IN_BROKER" && self.node.env.canary(Canary::ChangeNotRecorded) {
            changes.iter_mut().for_each(|change| change.name.clear());
        }
        // An application that repeats a request without effect must not fill the record.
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
        let broker_name = &self.node.settings().config.broker_name;
        let (kind, name, topic) = match subject {
            Subject::Topic(topic) => (changes::TOPIC, topic, None),
            Subject::Group(group) | Subject::Mode { group, .. } => (changes::GROUP, group, None),
            Subject::Offsets { group, topic } => (changes::OFFSETS, group, Some(topic)),
            Subject::User(user) => (changes::USER, user, None),
            Subject::Settings => (changes::SETTINGS, broker_name, None),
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
}

impl Drop for Recording<'_> {
    fn drop(&mut self) {
        if !self.before.is_empty() {
            drop(self.store(Some(INTERRUPTED)));
        }
    }
}

/// After a send to a topic that did not exist. Nobody waits for this record.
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
                fields(group.config()).into_iter().chain(forbidden).collect()
            }),
            Subject::Mode { group, topic } => tables.modes().get(topic, group).map(|mode| {
                let mode =
                    [("mode", format!("{:?}", mode.request)), ("popShareQueueNum", mode.shared_with.to_string())];
                mode.into_iter().map(|(key, value)| (format!("{key}.{topic}"), value)).collect()
            }),
            Subject::Offsets { group, topic } => {
                let offsets = tables.offsets();
                Some(
                    offsets
                        .offsets(group, topic)
                        .map(|(queue, offset)| (queue.to_string(), offset.to_string()))
                        .collect(),
                )
            }
            Subject::User(name) => {
                return node.access.table().users.get(name).map(|it| of_user(it)).unwrap_or_default()
            }
            // Secrets are hidden there.
            Subject::Settings => Some(properties::parse(&node.settings().stored.to_properties()).into_iter().collect()),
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

/// The keys of its JSON but for its name. Those of an inner object are joined to that object's key.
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
