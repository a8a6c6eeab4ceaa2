//! The rows that the operator edits in all replica groups: their commands, and their facts.

use crate::checkers::Violation;
use crate::workload::generated::model::{ABSENT, Call, Edit, FACTS, Fact, Model, Name, Reading, Table, exactly};
use crate::world::Verdict;

/// A topic, whose value is its `reserve.time`, or a consumer group, whose value is its number of retries.
#[derive(Clone, Copy, Debug)]
pub(super) enum Row {
    Topic(&'static str),
    Group(&'static str),
}

pub(super) const ROWS: [Row; 3] = [Row::Topic("apples"), Row::Topic("pears"), Row::Group("pickers")];

impl Row {
    pub fn fact(self, broker: usize) -> Fact {
        match self {
            Row::Topic(name) => Fact::Retention(Name { broker, name }),
            Row::Group(name) => Fact::Retries(Name { broker, name }),
        }
    }

    /// The model lets a consumer create a deleted consumer group anew. These have no consumers.
    pub fn stays_deleted(self, model: &Model, read: &Call, reading: &Reading) -> Verdict {
        let (Row::Group(name), Some(broker)) = (self, reading.server.broker()) else { return Ok(()) };
        let is_deleted = model.is_surely(&self.fact(broker), &exactly(ABSENT), read);
        match is_deleted && !reading.get(Table::Groups, name).is_null() {
            true => Err(Violation::new(FACTS, format!("replica group {broker} still has the consumer group {name}"))),
            false => Ok(()),
        }
    }

    /// The command, and its arguments.
    pub fn line(self, edit: Edit) -> (&'static str, String) {
        match (self, edit) {
            (Row::Topic(name), Edit::Put(value)) => {
                ("topic create", format!("{name} -q 2 --replace -a reserve.time={value}"))
            }
            (Row::Topic(name), Edit::Update(value)) => ("topic update", format!("{name} -a reserve.time={value}")),
            (Row::Topic(name), Edit::Delete) => ("topic delete", name.to_owned()),
            (Row::Group(name), Edit::Put(value)) => ("group create", format!("{name} --replace --retries {value}")),
            (Row::Group(name), Edit::Update(value)) => ("group update", format!("{name} --retries {value}")),
            (Row::Group(name), Edit::Delete) => ("group delete", name.to_owned()),
        }
    }
}
