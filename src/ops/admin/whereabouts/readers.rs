//! Finds a message's state in each consumer group, with its retries and dead letters.

use std::collections::BTreeSet;

use super::Finder;
use super::records::{Lookups, Record};
use crate::actors::state::lite;
use crate::broker::lite::LiteGroup;
use crate::broker::pop::Book;
use crate::broker::pull::Chosen;
use crate::broker::{BrokerError, QueueKey};
use crate::ops::admin::filtered::subscription_of;
use crate::ops::pop::retries::received_topics;
use crate::proto::body::MessageModel;
use crate::proto::body::whereabouts::{FailedMessage, MessageStates, Reader, ReaderState};
use crate::proto::filter::Filter;
use crate::proto::message::system::{SCHEDULE_TOPIC, TIMER_TOPIC, is_system_group};
use crate::proto::message::{hash, names, properties};
use crate::store::MessageFilter;

const GROUPS_MAX: usize = 200;

impl Finder<'_> {
    pub(super) fn add_groups(&self, states: &mut MessageStates, may_see: impl Fn(&str) -> bool) {
        let tables = self.parts.tables;
        let mut all: BTreeSet<_> = tables.offsets().groups_of(self.topic).cloned().collect();
        all.extend(tables.clients().consumers.groups_of(self.topic).cloned());
        all.extend(tables.ledgers.read(|book| book.groups_of(self.topic)).unwrap_or_default());
        all.extend(lite::groups_of(tables, self.topic).iter().map(|group| group.name().clone()));
        let (seen, hidden): (Vec<_>, Vec<_>) =
            all.iter().filter(|group| !is_system_group(group)).partition(|group| may_see(group));
        states.is_partial = !hidden.is_empty();
        states.is_cut |= seen.len() > GROUPS_MAX;
        states.groups = seen.iter().take(GROUPS_MAX).map(|group| group.to_string()).collect();
    }

    /// Returns a group's delivery state for one record in a queue that it reads. The message's retries and dead letters
    /// are separate records.
    pub(super) fn reader(&self, group: &str, record: &Record) -> Reader {
        let model = self.parts.tables.clients().consumers.info(group).map(|info| info.message_model);
        let received = || self.by_ledger(group, record);
        let reader = match model {
            Some(MessageModel::Broadcasting) => Reader::default(),
            _ => received().unwrap_or_else(|| self.by_offsets(group, record)),
        };
        // A message that was delivered by POP matched the filter at that time, so the current filter does not apply.
        let is_held = reader.retry.is_some() || reader.state == ReaderState::DeadLetter;
        let reader = match self.filter_against(group, record).filter(|_| !is_held) {
            Some(filter) => Reader { state: ReaderState::FilteredOut, filter: Some(filter), ..Reader::default() },
            None => reader,
        };
        Reader { group: group.to_owned(), retry: reader.retry.filter(|retry| *retry > 0), ..reader }
    }

    /// Returns the group's filter expression if it excludes the record.
    fn filter_against(&self, group: &str, record: &Record) -> Option<String> {
        let subscription = subscription_of(&self.parts.tables.clients(), group, &record.topic)?;
        let filter = Filter::of(&subscription).ok()?;
        let tags_code = record.property(properties::TAGS).map_or(0, hash::tags_code);
        let is_wanted = filter.matches_code(tags_code)
            && Chosen::new(&filter, &self.parts.node.modules).ok()?.matches_record(&record.bytes);
        crate::sometimes!(!is_wanted, "a message was explained as left out by a filter");
        (!is_wanted).then_some(subscription.sub_string)
    }

    /// Whether the lite group has members, but none subscribes to the record's lite topic.
    fn is_unsubscribed(&self, group: &str, record: &Record) -> bool {
        let name = record.property(properties::LITE_TOPIC).unwrap_or_default().into();
        self.parts.tables.ledgers.subscriptions().is_subscribed(self.topic, group, &name) == Some(false)
    }

    /// Returns the record's delivery state from the group's POP state, or `None` if the group does not consume its
    /// queue by POP.
    fn by_ledger(&self, group: &str, record: &Record) -> Option<Reader> {
        let node = self.parts.node;
        let tables = self.parts.tables;
        let is_lite = tables.group_directory.get(group).is_some_and(|group| LiteGroup::of(group.config()).is_some());
        let place = record.lite_place().filter(|_| is_lite);
        let offset = place.map_or(record.offset, |(_, offset)| offset);
        if is_lite && (place.is_none() || !tables.is_master()) {
            return Some(Reader { state: ReaderState::Unknown, ..Reader::default() });
        }
        if place.is_some_and(|(incarnation, _)| self.store().lite.next_offset(incarnation).is_none()) {
            return Some(Reader { state: ReaderState::Expired, ..Reader::default() });
        }
        let inspect = |book: &Book| match place {
            Some((incarnation, _)) => {
                let delivery =
                    book.of_incarnation(group, incarnation).and_then(|ledger| ledger.delivery(offset, node.now()));
                Some((book.next_in(group, incarnation).unwrap_or(0), delivery))
            }
            None => {
                let ledger = book.get(group, &QueueKey::new(&*record.topic, record.queue_id))?;
                Some((ledger.next(), ledger.delivery(offset, node.now())))
            }
        };
        let (next, delivery) = tables.ledgers.read(inspect).flatten().filter(|_| tables.is_master())?;
        let Some(delivery) = delivery else {
            if is_lite && offset >= next && self.is_unsubscribed(group, record) {
                let filter = Some("by lite topic".to_owned());
                return Some(Reader { state: ReaderState::FilteredOut, filter, ..Reader::default() });
            }
            let state = if offset < next { ReaderState::Passed } else { ReaderState::NotReached };
            return Some(Reader { state, ..Reader::default() });
        };
        crate::sometimes!(delivery.returns_at.is_some(), "a POP message was explained as waiting for its retry");
        let attempt = delivery.attempt as i32;
        Some(match delivery.returns_at {
            _ if delivery.is_dead_lettering => Reader { state: ReaderState::DeadLetter, ..Reader::default() },
            Some(at) => Reader {
                state: ReaderState::WaitsForRetry,
                retry: Some(attempt),
                due: Some(node.wall().plus(at.since(node.now()) as i64).0),
                ..Reader::default()
            },
            None => Reader {
                state: ReaderState::InFlight,
                retry: Some(attempt - 1),
                client: delivery
                    .holder
                    .and_then(|holder| self.parts.members(group).remove(&holder))
                    .map(|it| it.to_string()),
                ..Reader::default()
            },
        })
    }

    fn by_offsets(&self, group: &str, record: &Record) -> Reader {
        let tables = self.parts.tables;
        let members = tables.clients().consumers.client_ids(group);
        let offsets = tables.offsets();
        let is_beyond = |offset: Option<i64>| offset > Some(record.offset as i64);
        let activity = offsets.activity(group, &record.topic, record.queue_id);
        let owner = activity.and_then(|it| it.owner(self.parts.node.now())).filter(|owner| members.contains(*owner));
        let state = if is_beyond(offsets.committed_offset(group, &record.topic, record.queue_id)) {
            ReaderState::Passed
        } else if !tables.is_master() {
            ReaderState::Unknown
        } else if owner.is_some() && is_beyond(offsets.pulled_offset(group, &record.topic, record.queue_id)) {
            ReaderState::InFlight
        } else {
            ReaderState::NotReached
        };
        let client = owner.filter(|_| state == ReaderState::InFlight).map(|owner| owner.to_string());
        Reader { state, client, ..Reader::default() }
    }

    /// The retries and dead letters with this key, oldest first in each group.
    pub(super) fn failures(
        &self,
        lookups: &mut Lookups<'_>,
        key: &str,
        groups: &BTreeSet<String>,
    ) -> Result<Vec<FailedMessage>, BrokerError> {
        let waiting = [lookups.by_key(SCHEDULE_TOPIC, key)?, lookups.by_key(TIMER_TOPIC, key)?];
        let mut failures = Vec::new();
        for group in groups {
            let received = received_topics(self.parts.tables, group, self.topic).into_iter().map(|(_, topic)| topic);
            let topics = Vec::from_iter(received.chain([names::retry_topic(group), names::dlq_topic(group)]));
            let stored = topics.iter().map(|topic| lookups.by_key(topic, key)).collect::<Result<Vec<_>, _>>()?;
            let mut copies = Vec::from_iter(stored.iter().chain(&waiting).flatten().filter(|copy| {
                let is_of_topic = copy.property(properties::RETRY_TOPIC) == Some(self.topic);
                is_of_topic
                    && copy.position >= self.deleted_at
                    && topics.iter().any(|topic| topic == copy.destination())
            }));
            copies.sort_by_key(|copy| copy.position);
            failures.extend(copies.iter().map(|copy| FailedMessage {
                id: copy.id(),
                stored: copy.stored.0,
                reader: self.of_copy(group, copy),
            }));
        }
        Ok(failures)
    }

    fn of_copy(&self, group: &str, copy: &Record) -> Reader {
        let reader = if names::is_dlq_topic(&copy.topic) {
            Reader { state: ReaderState::DeadLetter, ..Reader::default() }
        } else if names::is_retry_topic(&copy.topic) {
            let reader = self.reader(group, copy);
            let is_unread = reader.state == ReaderState::NotReached;
            Reader { state: if is_unread { ReaderState::WaitsForRetry } else { reader.state }, ..reader }
        } else {
            Reader { state: ReaderState::WaitsForRetry, due: Some(self.due(copy).0), ..Reader::default() }
        };
        let retry = copy.retries.saturating_add(reader.retry.unwrap_or(0));
        Reader { group: group.to_owned(), retry: Some(retry).filter(|retry| *retry > 0), ..reader }
    }
}
