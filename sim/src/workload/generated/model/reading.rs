//! All that one server shows, as rows of tables. Two readings are compared without knowing what a row means.

use std::collections::BTreeMap;

use metaq::proto::message::system::TRANS_CONSUMER_GROUP;
use serde_json::Value;

use super::{Call, Fact, Model, Outcome};
use crate::checkers::Violation;
use crate::scenarios::Verdict;
use crate::world::NodeId;

/// A row is exempt if the outcome of a change to it is unknown. The model judges its facts.
pub(crate) const UNCHANGED: &str = "a clean restart or a switch-over changes nothing that the API shows";

/// The parts of a row's key are separated by spaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Table {
    Topics,
    /// By topic: the log position of its last deletion.
    Deletions,
    /// By topic, and by queue or lite topic.
    Ends,
    Groups,
    /// By group and topic.
    Bans,
    /// By topic and group.
    Modes,
    /// By `TOPIC@GROUP` and queue.
    Offsets,
    /// By level.
    DelayProgress,
    /// By group, client and topic: the queues.
    Locks,
    /// By client id, of the one group that clients join.
    Members,
    /// Each with its `policies`.
    Users,
    Settings,
    /// A NameServer's key-value entries.
    Entries,
}

pub(crate) type Row = (Table, String);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[expect(clippy::enum_variant_names, reason = "NameServer is its name")]
pub(crate) enum Server {
    /// Of this broker, on this machine.
    Master(usize, NodeId),
    /// It runs on a backup of this broker.
    Restored(usize),
    NameServer(NodeId),
}

#[derive(Clone, Debug)]
pub(crate) struct Reading {
    pub server: Server,
    pub rows: BTreeMap<Row, Value>,
    /// The broker says that locks may have holders that it does not know.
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

    /// Null without such a row.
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
    /// A master has stopped in order or has handed over between two readings, while only consumers were at work.
    pub fn saw_hand_over(&self, (first, before): &(Call, Reading), (second, after): &(Call, Reading)) -> Verdict {
        let is_open = |fact: &&Fact| {
            let has_failed = self.writers(fact).last().is_some_and(|(call, _)| call.outcome == Outcome::Unknown);
            has_failed || self.may_change(fact, first.asked, second.answered)
        };
        let unsettled = self.facts().filter(is_open);
        let unsettled = Vec::from_iter(unsettled.filter_map(|fact| before.server.row_of(fact)));
        for (table, key) in before.rows.keys().chain(after.rows.keys()).filter(|row| !unsettled.contains(row)) {
            let old = before.get(*table, key);
            let new = after.get(*table, key);
            let is_progress = *table == Table::DelayProgress || key.contains(TRANS_CONSUMER_GROUP);
            let is_kept = match table {
                // A slave takes these only once its own log bears them out, and a new master reads on from there.
                Table::Offsets | Table::DelayProgress if is_progress && before.server != after.server => true,
                Table::Bans | Table::Modes | Table::Users | Table::Entries => old == new,
                // A consumer creates its group and its retry topic.
                Table::Topics | Table::Groups => old == new || old.is_null(),
                Table::Ends | Table::Offsets | Table::DelayProgress => old.as_u64() <= new.as_u64(),
                // Each machine has its own.
                Table::Settings => old == new || before.server != after.server,
                // These end with a lease, a connection, and the deleted records.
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

/// Those of an array. Anything else has none.
pub(crate) fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}
