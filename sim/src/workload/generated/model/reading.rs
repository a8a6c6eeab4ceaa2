//! A [`Reading`] is a snapshot of all state that one server's API shows, as tables of JSON values. Two readings can be
//! compared without knowing what their entries mean.

use std::collections::BTreeMap;

use metaq::proto::message::system::TRANS_CONSUMER_GROUP;
use serde_json::Value;

use super::{Call, Fact, Model, Outcome};
use crate::checkers::Violation;
use crate::world::{NodeId, Verdict};

/// The name of the checker that compares snapshots of a master's state from before and after a clean restart or a
/// switch-over. An entry is exempt if a request to change it has an unknown outcome. Such an entry is only checked
/// against the values that the model allows for it.
pub(crate) const UNCHANGED: &str = "a clean restart or a switch-over changes nothing that the API shows";

/// The tables of a [`Reading`]. The parts of an entry's key are separated by spaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Table {
    Topics,
    /// The log position of each topic's last deletion, by topic.
    Deletions,
    /// End offsets, by topic and by queue id or lite topic.
    Ends,
    Groups,
    /// The bans of groups from topics, by group and topic.
    Bans,
    /// The request modes (pull or POP), by topic and group.
    Modes,
    /// Committed offsets, by `TOPIC@GROUP` and queue id.
    Offsets,
    /// The offset up to which delayed messages were delivered, by delay level.
    DelayProgress,
    /// The ids of the locked queues, by group, client and topic.
    Locks,
    /// The members of the one group that clients join, by client id.
    Members,
    /// The users by name, each with its ACL under `policies`.
    Users,
    Settings,
    /// A NameServer's key-value entries.
    Entries,
}

pub(crate) type Row = (Table, String);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[expect(clippy::enum_variant_names, reason = "NameServer is its name")]
pub(crate) enum Server {
    /// The master of the broker with this index, on this machine.
    Master(usize, NodeId),
    /// A broker that runs on a restored backup of the broker with this index.
    Restored(usize),
    NameServer(NodeId),
}

#[derive(Clone, Debug)]
pub(crate) struct Reading {
    pub server: Server,
    pub rows: BTreeMap<Row, Value>,
    /// Whether the broker reports that its list of queue locks may be incomplete.
    pub lacks_holders: bool,
}

impl Server {
    pub fn broker(self) -> Option<usize> {
        match self {
            Server::Master(broker, _) | Server::Restored(broker) => Some(broker),
            Server::NameServer(_) => None,
        }
    }
}

impl Reading {
    pub fn new(server: Server) -> Reading {
        Reading { server, rows: BTreeMap::new(), lacks_holders: false }
    }

    /// Returns the entry of `table` with this key, or JSON null if there is none.
    pub fn get(&self, table: Table, key: &str) -> &Value {
        self.rows.get(&(table, key.to_owned())).unwrap_or(&Value::Null)
    }

    pub fn table(&self, table: Table) -> impl Iterator<Item = (&str, &Value)> {
        let rows = self.rows.range((table, String::new())..).take_while(move |((own, _), _)| *own == table);
        rows.map(|((_, key), value)| (key.as_str(), value))
    }

    pub fn end(&self, topic: &str, queue: impl std::fmt::Display) -> Option<u64> {
        self.get(Table::Ends, &format!("{topic} {queue}")).as_u64()
    }
}

impl Model {
    /// Checks that a master's state is unchanged across a clean restart or a switch-over. Only consumers may have been
    /// active between the two readings.
    pub fn saw_hand_over(&self, (first, before): &(Call, Reading), (second, after): &(Call, Reading)) -> Verdict {
        let is_open = |fact: &&Fact| {
            let has_failed = self.writers(fact).last().is_some_and(|(call, _)| call.outcome == Outcome::Unknown);
            has_failed || self.may_change(fact, first.requested_at, second.responded_at)
        };
        let unsettled = self.facts().filter(is_open);
        let unsettled = Vec::from_iter(unsettled.filter_map(|fact| before.server.row_of(fact)));
        for (table, key) in before.rows.keys().chain(after.rows.keys()).filter(|row| !unsettled.contains(row)) {
            let old = before.get(*table, key);
            let new = after.get(*table, key);
            let is_progress = *table == Table::DelayProgress || key.contains(TRANS_CONSUMER_GROUP);
            let is_kept = match table {
                // A new master may be behind in its progress through delayed messages and half messages. A slave
                // applies the progress that it copies from its master only after it has replicated the log records
                // behind that progress.
                Table::Offsets | Table::DelayProgress if is_progress && before.server != after.server => true,
                Table::Bans | Table::Modes | Table::Users | Table::Entries => old == new,
                // A consumer may have created its group and its retry topic between the two snapshots.
                Table::Topics | Table::Groups => old == new || old.is_null(),
                Table::Ends | Table::Offsets | Table::DelayProgress => old.as_u64() <= new.as_u64(),
                // Settings belong to a machine, so another master's may differ.
                Table::Settings => old == new || before.server != after.server,
                // These entries may vanish: a queue lock when it expires, a group member when its connection closes,
                // and the entry for a topic's deletion when retention has removed that topic's records.
                Table::Locks | Table::Members | Table::Deletions => true,
            };
            if !is_kept {
                let change = if before.server == after.server { "a clean restart" } else { "a change of the master" };
                let finding = format!("the row `{key}` of the table {table:?} was {old}, and is {new} after {change}");
                return Err(Violation::new(UNCHANGED, finding));
            }
        }
        Ok(())
    }
}

/// Iterates over the elements of a JSON array. Any other value yields nothing.
pub(crate) fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}
