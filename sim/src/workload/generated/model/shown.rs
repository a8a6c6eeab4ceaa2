//! Compares a [`Reading`], a snapshot of a server's state, with the model's [`Fact`]s. The matches here have no default
//! arm, so that every new fact has to define how it is read back.

use std::collections::BTreeSet;

use metaq::proto::body::permission::{READ, WRITE};
use serde_json::Value;

use super::super::QUEUES;
use super::super::client::TENANT;
use super::super::rows::members::{LOCKERS, MEMBERS};
use super::super::rows::servers::{ENTRY, SETTING, setting_value};
use super::super::rows::{POPPERS, lite};
use super::leases::LOCK_TRUST;
use super::reading::Row;
use super::{ABSENT, Call, Fact, LOCKS, Model, Name, Outcome, Reading, Server, Table, exactly, items, rights};
use crate::checkers::Violation;
use crate::world::Verdict;

impl Server {
    /// The table and key under which a snapshot of this server shows `fact`, a value that the model tracks. `None` if
    /// the fact belongs to another server, or is in no table.
    pub(super) fn row_of(self, fact: &Fact) -> Option<Row> {
        let in_store = |broker: usize, table, key: String| (self.broker() == Some(broker)).then_some((table, key));
        let in_no_backup =
            |broker, table, key| in_store(broker, table, key).filter(|_| self != Server::Restored(broker));
        match fact {
            Fact::Queues(topic) | Fact::RefusesSends(topic) | Fact::RefusesReads(topic) | Fact::Retention(topic) => {
                in_store(topic.broker, Table::Topics, topic.name.to_owned())
            }
            Fact::Retries(group) | Fact::IsDisabled(group) | Fact::IsPaused(group) | Fact::Rate(group) => {
                in_store(group.broker, Table::Groups, group.name.to_owned())
            }
            Fact::IsBanned(group, topic) => in_store(group.broker, Table::Bans, format!("{} {topic}", group.name)),
            Fact::Pops(group, topic) => in_store(group.broker, Table::Modes, format!("{topic} {}", group.name)),
            Fact::Offset(group, topic, queue) => {
                in_store(group.broker, Table::Offsets, format!("{topic}@{} {queue}", group.name))
            }
            Fact::Subscription(topic) => in_store(topic.broker, Table::Offsets, format!("{}@{MEMBERS}", topic.name)),
            Fact::Claim(topic, _, client) => {
                in_no_backup(topic.broker, Table::Locks, format!("{LOCKERS} {client} {}", topic.name))
            }
            Fact::Member(broker, id) => in_no_backup(*broker, Table::Members, id.clone()),
            Fact::IsDrained(broker) => in_no_backup(*broker, Table::Settings, "brokerPermission".to_owned()),
            Fact::Right(Name { broker, .. }) | Fact::SendRate(broker) => {
                in_no_backup(*broker, Table::Users, TENANT.to_owned())
            }
            Fact::User(broker, name) => in_no_backup(*broker, Table::Users, name.clone()),
            Fact::Setting(node) => {
                matches!(self, Server::Master(_, own) if own == *node).then(|| (Table::Settings, SETTING.to_owned()))
            }
            Fact::Entry(node) => (self == Server::NameServer(*node)).then(|| (Table::Entries, ENTRY.to_owned())),
            // These facts are in no table. They are checked through the content of the queues.
            Fact::Deletion(_) | Fact::Decision(_) | Fact::Recall(_) | Fact::Record(..) => None,
            // Only a POP receive would reveal these parts of the state, and it would also change them.
            Fact::Reset(..) | Fact::Leases(..) | Fact::Handle(_) | Fact::Subscribed(..) => None,
        }
    }
}

impl Model {
    /// Checks a snapshot of a server's whole state against the model. `has_lost_files` says that the server's disk may
    /// have lost files. Its settings and NameServer key-value entries, which are not replicated, are then not checked.
    pub fn saw_all(&self, read: &Call, reading: &Reading, has_lost_files: bool) -> Verdict {
        let is_lost = |fact: &Fact| has_lost_files && matches!(fact, Fact::Setting(_) | Fact::Entry(_));
        self.facts().filter(|fact| !is_lost(fact)).try_for_each(|fact| self.saw_fact(read, reading, fact))?;
        match reading.server {
            Server::Master(broker, _) => self.saw_ends(read, reading, broker),
            Server::Restored(_) | Server::NameServer(_) => Ok(()),
        }
    }

    fn saw_fact(&self, read: &Call, reading: &Reading, fact: &Fact) -> Verdict {
        let Some((table, key)) = reading.server.row_of(fact) else { return Ok(()) };
        let row = reading.get(table, &key);
        let if_present = |value: i64| if row.is_null() { ABSENT } else { value };
        let value = match fact {
            Fact::Queues(_) => number(&row["writeQueueNums"]),
            Fact::RefusesSends(_) => if_present(lacks(&row["perm"], WRITE)),
            Fact::RefusesReads(_) => if_present(lacks(&row["perm"], READ)),
            Fact::Retention(_) => if_present(number(&row["attributes"]["reserve.time"]).max(0)),
            Fact::Retries(_) => number(&row["retryMaxTimes"]),
            Fact::IsDisabled(_) => if_present((row["consumeEnable"] == false).into()),
            Fact::IsPaused(_) => if_present((row["attributes"]["paused"] == "true").into()),
            Fact::Rate(_) => if_present(number(&row["attributes"]["rate"]).max(0)),
            Fact::IsBanned(..) => (number(row) > 0).into(),
            Fact::Pops(..) => if_present((row["mode"] == "POP").into()),
            // Skip POP groups, whose offsets the broker advances itself.
            Fact::Offset(group, ..) if POPPERS.contains(&group.name) => return Ok(()),
            Fact::Offset(..) | Fact::Entry(_) => number(row),
            Fact::Member(..) => if_present(1),
            Fact::IsDrained(_) => lacks(row, WRITE),
            Fact::Setting(_) => setting_value(row.as_str()),
            Fact::Right(topic) => rights::allows(row, &format!("Topic:{}", topic.name)).map_or(ABSENT, i64::from),
            Fact::SendRate(_) => number(&row["limits"]["sendRate"]),
            Fact::User(..) => return self.saw_user(read, fact, row),
            Fact::Subscription(topic) => {
                let offset = |queue| number(reading.get(table, &format!("{key} {queue}")));
                return (0..QUEUES).try_for_each(|queue| self.saw_start(read, *topic, queue, offset(queue)));
            }
            Fact::Claim(_, queue, _) => match items(row).any(|held| *held == *queue) {
                // A refused lock may still be listed: a broker that fails to save or replicate a lock refuses the
                // request, but keeps the lock.
                true if self.was_refused(fact) => return Ok(()),
                true => 1,
                false if reading.lacks_holders => return Ok(()),
                false => return self.saw_no_lock(read, fact),
            },
            Fact::Deletion(_)
            | Fact::Decision(_)
            | Fact::Recall(_)
            | Fact::Record(..)
            | Fact::Reset(..)
            | Fact::Leases(..)
            | Fact::Handle(_)
            | Fact::Subscribed(..) => unreachable!("{fact:?} has no row"),
        };
        self.saw(read, fact, value)
    }

    /// Called when the master's list of queue locks lacks the lock `claim`. That is a violation if the lock was granted
    /// less than `LOCK_TRUST` ago and not unlocked, since its holder still relies on it.
    fn saw_no_lock(&self, read: &Call, claim: &Fact) -> Verdict {
        let calls = |locks: bool| self.writers(claim).filter(move |(_, it)| **it == exactly(locks)).map(|it| it.0);
        let is_trusted = |lock: &Call| {
            let is_granted = lock.outcome == Outcome::Done && lock.responded_at < read.shows_from();
            is_granted
                && read.responded_at < lock.requested_at + LOCK_TRUST
                && calls(false).all(|it| it.ended < lock.requested_at)
        };
        match calls(true).any(is_trusted) {
            true => Err(Violation::new(LOCKS, format!("{claim:?} holds, and the master does not list it"))),
            false => Ok(()),
        }
    }

    fn saw_ends(&self, read: &Call, reading: &Reading, broker: usize) -> Verdict {
        for name in BTreeSet::from_iter(self.messages.keys().map(|(topic, _)| *topic)) {
            let topic = Name { broker, name };
            if name != lite::PARENT {
                // A queue that has to exist and is not listed counts as empty.
                let exists = |queue| self.is_surely(&Fact::Queues(topic), &(i64::from(queue) + 1..=i64::MAX), read);
                let end = |queue: u32| reading.end(name, queue).or_else(|| exists(queue).then_some(0));
                let mut ends = (0..QUEUES).filter_map(|queue| Some((queue, end(queue)?)));
                ends.try_for_each(|(queue, end)| self.saw_end(read, topic, queue, end))?;
                continue;
            }
            for (number, text) in (0..).zip(lite::NAMES) {
                self.saw_lite_end(read, topic, number, reading.end(name, text).unwrap_or(0))?;
            }
        }
        Ok(())
    }
}

/// Reads a JSON number, or a number in a string as settings and attributes have it. Returns `ABSENT` for anything else.
fn number(value: &Value) -> i64 {
    value.as_i64().or_else(|| value.as_str()?.parse().ok()).unwrap_or(ABSENT)
}

fn lacks(permission: &Value, bit: i32) -> i64 {
    (number(permission) & i64::from(bit) == 0).into()
}
