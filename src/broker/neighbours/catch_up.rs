//! How a master applies the changes that its replica group has missed (INV-CL-1).
//!
//! The controllers keep a *pending change* for each topic, consumer group or user concerned. It has up to two steps: a
//! deletion, and a copy from a *holder*, which is a replica group that has the change. No command writes to a topic,
//! group or user while it has a pending change here, so a copy overwrites nothing newer.
//!
//! A copy keeps queues readable that hold messages. It also keeps the permission and the numbers of queues, unless a
//! missed update has named them. Consumer groups are copied before topics, because a topic's route brings consumers.

use std::collections::{BTreeMap, BTreeSet};

use crate::broker::attributes;
use crate::proto::body::{SubscriptionGroupConfig, TopicConfig, permission};
use crate::proto::marks::{PendingChange, Row, Served};
use crate::proto::roster::Listed;
use crate::proto::{key_pause, key_queues};

/// A master's progress on its pending changes: the changes of topics, groups and users that its replica group has
/// missed.
#[derive(Default)]
pub(crate) struct CatchUp {
    /// The deletions and copies that this master has finished, but that the controllers last listed as pending. None is
    /// repeated: the controllers may have cleared it without their response arriving, and a repeat could then overwrite
    /// a newer change of the same topic, group or user.
    done: BTreeSet<Served>,
    /// The topics whose creation this replica group has missed and not yet applied.
    coming_topics: BTreeSet<String>,
}

/// The missed changes to apply in one round: first the deletions, then the copies from other replica groups.
pub(crate) struct Steps {
    pub deletions: Vec<PendingChange>,
    pub copies: Vec<PendingChange>,
}

impl CatchUp {
    /// Takes the controllers' list of missed changes, and returns the steps that are not done yet. Forgets finished
    /// steps that have left the list.
    pub(crate) fn on_round(&mut self, pending_changes: Vec<PendingChange>) -> Steps {
        let listed = BTreeSet::from_iter(pending_changes.iter().map(Served::next_step_of));
        self.done.retain(|step| listed.contains(step));
        let coming = pending_changes.iter().filter_map(|pending| match &pending.row {
            Row::Topic(topic) if pending.creates && (pending.deletion.is_some() || !self.is_done(pending)) => {
                Some(topic.clone())
            }
            _ => None,
        });
        self.coming_topics = coming.collect();

        let open = pending_changes.into_iter().filter(|pending| !self.is_done(pending));
        let (deletions, mut copies): (Vec<_>, Vec<_>) = open.partition(|pending| pending.deletion.is_some());
        // Copy topics last. Once a topic is in the routes, consumers connect, and would auto-create their groups with
        // default settings if those were not copied yet.
        copies.sort_by(|one, other| other.row.cmp(&one.row));
        Steps { deletions, copies }
    }

    pub(crate) fn on_done(&mut self, pending: &PendingChange) {
        self.done.insert(Served::next_step_of(pending));
        if let (Row::Topic(topic), None) = (&pending.row, pending.deletion) {
            self.coming_topics.remove(topic);
        }
    }

    /// Whether the topic's missed creation is still to be applied. Until then, copying a consumer group with a pull or
    /// POP mode for it cannot finish.
    pub(crate) fn awaits_topic(&self, topic: &str) -> bool {
        self.coming_topics.contains(topic)
    }

    pub(crate) fn is_done(&self, pending: &PendingChange) -> bool {
        self.done.contains(&Served::next_step_of(pending))
    }

    /// The finished steps, to report to the controllers.
    pub(crate) fn done(&self) -> Vec<Served> {
        self.done.iter().cloned().collect()
    }
}

/// Whether the missed change `pending` can be copied from the replica group `name`: it must have that change, and must
/// not have missed a later one itself.
pub(crate) fn can_copy_from(pending: &PendingChange, name: &str, neighbour: &Listed) -> bool {
    pending.holders.contains(name) && !neighbour.lacks(&pending.row)
}

/// The update that makes the local topic `own` like `theirs`, from a replica group that has the missed change. `None`
/// if the missed command would have left the topic alone.
///
/// Queues that hold messages stay readable, and the queues of `broker_name` to which ordering keys map stay writable.
pub(crate) fn topic_update(
    pending: &PendingChange,
    own: Option<&TopicConfig>,
    theirs: &TopicConfig,
    broker_name: &str,
    has_messages: impl Fn(i32) -> bool,
) -> Option<TopicConfig> {
    let applies = if own.is_some() { pending.overwrites } else { pending.creates };
    if !applies {
        return None;
    }
    let used = (0..own.map_or(0, |own| own.read_queue_nums)).rfind(|id| has_messages(*id)).map_or(0, |id| id + 1);
    let keyed = key_queues::of(theirs).and_then(|list| list.get(broker_name).copied()).unwrap_or(0);
    let is_paused = own.is_some_and(|own| own.attributes.contains_key(key_pause::ATTRIBUTE));
    let own_if = |is_kept: bool| own.filter(|_| is_kept).unwrap_or(theirs);
    Some(TopicConfig {
        perm: own_if(pending.kept.permission || is_paused).perm,
        attributes: attribute_changes(own, theirs),
        read_queue_nums: own_if(pending.kept.read_queues).read_queue_nums.max(used).max(keyed),
        write_queue_nums: own_if(pending.kept.write_queues).write_queue_nums.max(keyed),
        ..theirs.clone()
    })
}

/// The `+key` and `-key` entries that turn the attributes of `own` into those of `theirs`. An existing topic keeps two
/// of its own attributes: its creator, and `key.pause`, which records that sends are paused while ordering keys move to
/// other queues.
fn attribute_changes(own: Option<&TopicConfig>, theirs: &TopicConfig) -> BTreeMap<String, String> {
    let mut target = theirs.attributes.clone();
    if let Some(own) = own {
        // Keep the local list of queues for ordering keys if the other broker has none: it stores none while it
        // believes that it is the topic's only broker.
        if let Some((key, list)) = own.attributes.get_key_value(key_queues::ATTRIBUTE) {
            target.entry(key.clone()).or_insert_with(|| list.clone());
        }
        for key in [attributes::CREATOR, key_pause::ATTRIBUTE] {
            target.remove(key);
            target.extend(own.attributes.get(key).map(|value| (key.to_owned(), value.clone())));
        }
    }
    let mut changes = attributes::changes(own.map(|own| &own.attributes), &target);
    changes.extend(target.get(key_queues::ATTRIBUTE).map(|list| (format!("+{}", key_queues::ATTRIBUTE), list.clone())));
    changes
}

/// The update that makes the local consumer group `own` like `theirs`, from a replica group that has the missed change.
/// `None` if the group is not to be created.
pub(crate) fn group_update(
    pending: &PendingChange,
    own: Option<&SubscriptionGroupConfig>,
    theirs: &SubscriptionGroupConfig,
) -> Option<SubscriptionGroupConfig> {
    let attributes = attributes::changes(own.map(|own| &own.attributes), &theirs.attributes);
    (own.is_some() || pending.creates).then(|| SubscriptionGroupConfig { attributes, ..theirs.clone() })
}

/// For each topic that is forbidden to a consumer group here or at the broker being copied from: whether the group may
/// read it. The other broker's value wins.
pub(crate) fn read_permissions(
    own_forbidden: Option<&BTreeMap<String, i32>>,
    their_forbidden: Option<&BTreeMap<String, i32>>,
) -> BTreeMap<String, bool> {
    let mut is_readable = BTreeMap::new();
    for (topic, _) in own_forbidden.into_iter().flatten() {
        is_readable.insert(topic.clone(), true);
    }
    for (topic, bits) in their_forbidden.into_iter().flatten() {
        if *bits & permission::READ != 0 {
            is_readable.insert(topic.clone(), false);
        }
    }
    is_readable
}
