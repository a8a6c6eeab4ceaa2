//! Finds a message and its delivery state, from the key index, the consumer offsets and the POP ledgers. All of it
//! reads the disk.

pub(crate) mod counts;
mod readers;
mod records;
mod waiting;

use std::collections::BTreeSet;
use std::time::Duration;

use self::records::{Identity, Lookups, Record};
use super::filtered::entries;
use super::group_report::GroupReporter;
use super::unreadable;
use crate::actors::state::{Log, Node};
use crate::broker::BrokerError;
use crate::broker::transaction::named_by_op;
use crate::env::{Canary, Retry};
use crate::ops::messages::reach_of_keys;
use crate::proto::body::whereabouts::{FoundMessage, MessageState, MessageStates};
use crate::proto::message::system::{self, SCHEDULE_TOPIC, TIMER_TOPIC, TRANS_CHECK_MAX_TIME_TOPIC, TRANS_HALF_TOPIC};
use crate::proto::message::{BodyCrc, Parsed, parse};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::{Boundary, Store};

/// The internal topics that can hold a message before it reaches its own topic.
const STAGING_TOPICS: [&str; 4] = [SCHEDULE_TOPIC, TIMER_TOPIC, TRANS_HALF_TOPIC, TRANS_CHECK_MAX_TIME_TOPIC];
/// The maximum number of op (commit or rollback) records that are searched for one transaction's outcome.
const OPS_MAX: u64 = 100_000;
const OPS_AT_ONCE: u64 = 256;
/// The search for a transaction's commit or rollback record begins this many ms before the half message's store time,
/// because the clock may have stepped back between the two.
const CLOCK_STEP_MS: i64 = 5_000;

/// Waits up to 2 s for the key index to reach the log's confirmed position. Returns `false` if it is still behind.
pub(crate) async fn await_index(node: &Node, log: &Log) -> bool {
    let confirmed = log.store.confirmed();
    Retry::every(&node.env.clock, Duration::from_millis(20))
        .at_most(100)
        .until(|| log.store.dispatched() >= confirmed)
        .await
}

/// Looks for messages of one topic.
pub(crate) struct Finder<'a> {
    pub parts: GroupReporter<'a>,
    pub topic: &'a str,
    /// Records before this log position belong to a deleted topic of the same name.
    pub deleted_at: PhysicalOffset,
}

impl Finder<'_> {
    fn store(&self) -> &Store {
        &self.parts.log.store
    }

    /// Finds the messages with `key`, and their state in each consumer group that `may_see` accepts. `named` holds a
    /// record that the caller has identified, to include even without the key.
    pub(crate) fn states(
        &self,
        key: &str,
        named: &[u8],
        may_see: impl Fn(&str) -> bool,
    ) -> Result<MessageStates, BrokerError> {
        // Every record before this position is in the key index during all the following lookups.
        let indexed = self.store().dispatched();
        let reach = reach_of_keys(self.parts.log).map(|reach| reach.trim_start_matches("; ").to_owned());
        let mut states = MessageStates { reach, ..MessageStates::default() };
        self.add_groups(&mut states, may_see);
        let mut lookups = Lookups::new(self.store());
        let mut identities = BTreeSet::new();
        let mut add = |records: Vec<Record>| {
            identities.extend(records.iter().filter(|record| self.is_own(record)).map(Record::identity));
        };
        for topic in STAGING_TOPICS {
            add(lookups.by_key(topic, key)?);
        }
        states.is_waiting_cut = lookups.is_cut;
        add(lookups.by_key(self.topic, key)?);
        add(Record::all_in(named));
        for identity in &identities {
            let mut records = self.records_of(&mut lookups, identity, key)?;
            let is_new = |named: &Record| records.iter().all(|known| known.position != named.position);
            let mut named = Record::all_in(named);
            named.retain(|named| self.is_own(named) && named.identity() == *identity && is_new(named));
            records.append(&mut named);
            records.sort_by_key(|record| record.position);
            let found = self.found(&records, &states.groups, indexed)?;
            states.messages.extend(found);
        }
        states.failures = self.failures(&mut lookups, key, &states.groups)?;
        states.is_cut |= lookups.is_cut;
        Ok(states)
    }

    fn is_own(&self, record: &Record) -> bool {
        record.destination() == self.topic && record.position >= self.deleted_at
    }

    fn records_of(
        &self,
        lookups: &mut Lookups<'_>,
        identity: &Identity,
        key: &str,
    ) -> Result<Vec<Record>, BrokerError> {
        let key = if let Identity::Unique(id) = identity { id } else { key };
        let mut records = Vec::new();
        for topic in STAGING_TOPICS.into_iter().chain([self.topic]).collect::<BTreeSet<_>>() {
            records.extend(lookups.by_key(topic, key)?);
        }
        records.retain(|record| self.is_own(record) && record.identity() == *identity);
        Ok(records)
    }

    /// Returns the state of one message, given all its `records`, oldest first. There are several results if the
    /// message was sent again and is in its topic more than once.
    fn found(
        &self,
        records: &[Record],
        groups: &BTreeSet<String>,
        indexed: PhysicalOffset,
    ) -> Result<Vec<FoundMessage>, BrokerError> {
        let stored = records.iter().filter(|record| record.topic == self.topic).map(|record| {
            let state =
                if record.position < self.store().min() { MessageState::InBucket } else { MessageState::Stored };
            let readers = groups.iter().map(|group| self.reader(group, record)).collect();
            FoundMessage {
                queue: Some(record.queue_id),
                offset: Some(record.offset as i64),
                readers,
                ..record.found(state, None)
            }
        });
        let stored: Vec<_> = stored.collect();
        let Some(newest) = records.iter().rfind(|record| !record.is_recall()).filter(|_| stored.is_empty()) else {
            return Ok(stored);
        };
        Ok(vec![match &*newest.topic {
            TRANS_HALF_TOPIC => newest.found(self.transaction(newest, indexed)?, None),
            _ if newest.is_given_up() => newest.found(MessageState::GivenUp, None),
            _ => self.delayed(newest, records),
        }])
    }

    /// Returns the state of a transaction whose message is not in its topic. A commit stores the message before the op
    /// record, so finding an op record means a rollback.
    fn transaction(&self, half: &Record, indexed: PhysicalOffset) -> Result<MessageState, BrokerError> {
        let store = self.store();
        // A half message that is only in object storage is older than the key index, so its outcome cannot be found.
        if half.position < store.min() {
            return Ok(MessageState::Unknown);
        }
        let Some(ops) = store.queue(system::TRANS_OP_HALF_TOPIC, 0) else { return Ok(MessageState::OpenTransaction) };
        let first =
            store.offset_by_time(&ops, half.stored.plus(-CLOCK_STEP_MS), Boundary::Lower).map_err(unreadable)?;
        let first = first.max(ops.min()).0;
        let end = ops.max().0;
        let chunks = (first..end.min(first + OPS_MAX)).step_by(OPS_AT_ONCE as usize);
        let all = chunks.flat_map(|from| entries(store, &ops, from..end.min(from + OPS_AT_ONCE)));
        let mut bytes = Vec::new();
        for (_, op) in all.filter(|(_, op)| (half.position..indexed).contains(&op.physical)) {
            bytes.clear();
            store.record_at(op.physical, &mut bytes).map_err(unreadable)?;
            if matches!(parse(&bytes, BodyCrc::Trust), Ok(Parsed::Record(op)) if named_by_op(op.body()).contains(&QueueOffset(half.offset)))
            {
                return Ok(MessageState::RolledBack);
            }
        }
        Ok(match end - first.min(end) > OPS_MAX {
            true => MessageState::Unknown,
            false if self.parts.node.env.canary(Canary::OpenCalledRolledBack) => MessageState::RolledBack,
            false => MessageState::OpenTransaction,
        })
    }
}
