//! Reads the messages that a POP receive has selected. No lock is held meanwhile, so another receive may lease them
//! first.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::future::{FutureExt, select_ok};

use super::sources::Source;
use crate::actors::state::{Lane, Log, Node, store_failure};
use crate::broker::BrokerError;
use crate::broker::clients::GroupFilters;
use crate::broker::pop::{Number, Offer, Pick, SPAN_MAX};
use crate::broker::pull::{Chosen, ExactTags, SharedFilter, check_expression};
use crate::proto::QueueOffset;
use crate::proto::filter::parse_tags;
use crate::proto::filter::{ExpressionType, Filter};
use crate::proto::message::{BodyCrc, record};
use crate::store::{MessageFilter, Portion, Presence, ReadLimits, StoreError, Wait};

/// A record above this size gets a response of its own, because if it is too large for an SDK, the whole response
/// fails.
const LARGE_BYTES: usize = 1 << 20;
/// The maximum number of queues for which one read starts loading a block from object storage.
const LOADS_MAX: usize = 4;

/// A POP consumer's filter. Unlike a pull's, it compares tags as text: a message that matched only by hash would be
/// dropped by the client and never acknowledged.
pub(super) struct Subscription {
    filter: Filter,
    tags: BTreeSet<String>,
}

impl Subscription {
    pub(super) fn is_all(&self) -> bool {
        self.filter.is_all()
    }

    pub(super) fn compile(
        node: &Node,
        kind: &ExpressionType,
        expression: &str,
    ) -> Result<Arc<Subscription>, BrokerError> {
        let filter = check_expression(&node.settings().pull, kind, expression)?;
        node.modules.of(&filter)?;
        let tags =
            if *kind == ExpressionType::Tag { parse_tags(expression).unwrap_or_default() } else { BTreeSet::new() };
        Ok(Arc::new(Subscription { filter, tags }))
    }
}

/// A queue that has messages available for a POP receive.
#[derive(Clone)]
pub(super) struct Candidate {
    pub source: Source,
    pub number: Number,
    pub offer: Offer,
    /// The offset of the queue's first never-delivered message, if it has one and may deliver it.
    pub new_from: Option<u64>,
}

/// The messages that a POP receive has read from one queue.
pub(super) struct Found {
    pub source: Source,
    pub pick: Pick,
    /// The records of the redelivered offsets (`pick.due`), then those of the new ones (`pick.new`).
    pub records: Vec<u8>,
    /// The offsets of messages due for redelivery that have expired or are corrupt.
    pub lost: Vec<u64>,
}

/// One read over several queues.
pub(super) struct Reading {
    pub candidates: Vec<Candidate>,
    pub subscription: Arc<Subscription>,
    /// The filters of the group's members, if they differ.
    pub group_filters: Option<GroupFilters>,
    pub messages_max: usize,
    /// The maximum number of redeliveries among the messages to read.
    pub due_max: usize,
    pub new_max: usize,
}

impl Reading {
    /// Reads the selected messages. Waits for object storage only if there is nothing else to deliver.
    pub(super) async fn run(self, node: &Arc<Node>, log: &Arc<Log>, lane: &Lane) -> Result<Vec<Found>, BrokerError> {
        let reading = Arc::new(self);
        let mut failures = Vec::new();
        let mut found = reading.read_local(node, log, lane, &mut failures).await;
        let loads: Vec<_> = failures.iter().filter_map(|error| log.begin_load(lane, error)).take(LOADS_MAX).collect();
        if let Some(tier) = log.tier.get().filter(|_| found.is_empty() && !loads.is_empty()) {
            let first = select_ok(loads.into_iter().map(|load| tier.wait(load).boxed())).await;
            let _block = first.map_err(|error| store_failure(&error))?;
            found = reading.read_local(node, log, lane, &mut failures).await;
        }
        match failures.iter().rfind(|error| found.is_empty() && !matches!(error, StoreError::InBucket { .. })) {
            Some(error) => Err(store_failure(error)),
            None => Ok(found),
        }
    }

    /// Reads the selected messages without waiting for object storage. Moves to a blocking thread if the records are
    /// not in the page cache.
    async fn read_local(
        self: &Arc<Self>,
        node: &Arc<Node>,
        log: &Arc<Log>,
        lane: &Lane,
        failures: &mut Vec<StoreError>,
    ) -> Vec<Found> {
        let mut found;
        (found, *failures) = self.read(node, log, Wait::Never);
        if found.is_empty() && failures.last().is_some_and(StoreError::is_cold) {
            log.store.yield_to_sends().await;
            let reading = Arc::clone(self);
            let node = Arc::clone(node);
            let log = Arc::clone(log);
            (found, *failures) = lane.run(move || reading.read(&node, &log, Wait::ForDevice)).await;
        }
        found
    }

    /// Reads the candidate queues in order until the response is full. Errors are returned separately, so that an
    /// unreadable queue does not block the others.
    fn read(&self, node: &Node, log: &Log, wait: Wait) -> (Vec<Found>, Vec<StoreError>) {
        let bytes = node.settings().config.max_transfer_bytes_on_message_in_memory as usize;
        let mut room =
            Room { messages: self.messages_max, due: self.due_max, new: self.new_max, bytes, is_empty: true };
        let mut all = Vec::new();
        let mut failures = Vec::new();
        for candidate in &self.candidates {
            if room.is_full() {
                break;
            }
            let from = candidate.new_from.unwrap_or(0);
            let pick = Pick { number: candidate.number, from, to: from, ..Pick::default() };
            let mut found = Found { source: candidate.source.clone(), pick, records: Vec::new(), lost: Vec::new() };
            let read = self.read_queue((node, log, wait), candidate, &mut found, &mut room);
            if found.pick.to > from || !found.records.is_empty() || !found.lost.is_empty() {
                all.push(found);
            }
            failures.extend(read.err());
            if all.is_empty() && failures.last().is_some_and(StoreError::is_cold) {
                break;
            }
        }
        (all, failures)
    }

    fn read_queue(
        &self,
        (node, log, wait): (&Node, &Log, Wait),
        candidate: &Candidate,
        found: &mut Found,
        room: &mut Room,
    ) -> Result<(), StoreError> {
        let Candidate { source, offer, new_from, .. } = candidate;
        // The offsets of one queue in one response must span less than `SPAN_MAX`, because a batch ack is a bit set. If
        // the redeliveries and the new messages are too far apart for that, one of the two kinds is chosen at random.
        let is_apart =
            new_from.zip(offer.due.first()).is_some_and(|(new, due)| new.saturating_sub(*due) > SPAN_MAX / 2);
        let skips_due = is_apart && room.new > 0 && node.env.rng.next_u64() & 1 == 0;
        let Found { pick, records, lost, .. } = &mut *found;
        let mut missed = Ok(());
        for &offset in offer.due.iter().filter(|_| !skips_due) {
            if room.is_full() || room.due == 0 {
                break;
            }
            let before = records.len();
            let presence = match log.store.read_one(wait, &source.queue, QueueOffset(offset), records) {
                // INV-TIER-6: new messages do not wait for a redelivery that is in object storage. That cannot reorder
                // a FIFO queue, which offers no new messages while redeliveries are due.
                Err(error @ (StoreError::InBucket { .. } | StoreError::Bucket { .. })) => {
                    missed = Err(error);
                    break;
                }
                presence => presence?,
            };
            match presence {
                // Java's client would acknowledge such a redelivery unseen.
                Presence::Found if self.is_for_others(node, &records[before..]) => {
                    records.truncate(before);
                    break;
                }
                Presence::Found if room.refuses(records.len() - before) => {
                    records.truncate(before);
                    return Ok(());
                }
                Presence::Found => {
                    pick.due.push(offset);
                    room.take((1, 0), records.len() - before);
                }
                Presence::Unconfirmed => {}
                Presence::Gone => lost.push(offset),
            }
        }
        match new_from.filter(|_| !room.is_full() && room.new > 0 && (pick.due.is_empty() || !is_apart)) {
            Some(from) => self.read_new((node, log, wait), from, found, room).and(missed),
            None => missed,
        }
    }

    fn own_filter<'a>(&'a self, node: &'a Node) -> Option<ExactTags<'a>> {
        let chosen = Chosen::new(&self.subscription.filter, &node.modules).ok()?;
        Some(ExactTags { chosen, tags: &self.subscription.tags })
    }

    /// Whether only other members of the group want this record.
    fn is_for_others(&self, node: &Node, record: &[u8]) -> bool {
        let Some(members) = &self.group_filters else { return false };
        self.own_filter(node)
            .is_some_and(|mut own| SharedFilter::new(&mut own, members, &node.modules).is_for_others(record))
    }

    fn read_new(
        &self,
        (node, log, wait): (&Node, &Log, Wait),
        from: u64,
        Found { source, pick, records, .. }: &mut Found,
        room: &mut Room,
    ) -> Result<(), StoreError> {
        let Some(mut own) = self.own_filter(node) else { return Ok(()) };
        let portion = Portion { records: room.messages.min(room.new) as u32, bytes: room.bytes as u32 };
        let limits = ReadLimits { records: portion.records, bytes: portion.bytes, recent: portion, cold: portion };
        let before = records.len();
        let mut shared = None;
        let filter: &mut dyn MessageFilter = match &self.group_filters {
            Some(members) => shared.insert(SharedFilter::new(&mut own, members, &node.modules)),
            None => &mut own,
        };
        let (outcome, is_from_device) =
            log.store.read_as(wait, &source.queue, QueueOffset(from), &limits, filter, records)?;
        if is_from_device {
            log.read_ahead(&source.queue, from..outcome.next.0);
        }
        if room.refuses(records.len() - before) {
            records.truncate(before);
            return Ok(());
        }
        let next = shared.and_then(|shared| shared.stop()).unwrap_or(outcome.next);
        pick.to = next.0.max(from);
        pick.new
            .extend(record::iterate(&records[before..], BodyCrc::Trust).flatten().map(|view| view.queue_offset().0));
        room.take((0, pick.new.len()), records.len() - before);
        Ok(())
    }
}

/// The remaining capacity of a receive's response.
struct Room {
    messages: usize,
    due: usize,
    new: usize,
    bytes: usize,
    is_empty: bool,
}

impl Room {
    fn is_full(&self) -> bool {
        self.messages == 0 || self.bytes == 0
    }

    /// Whether `bytes` of records must be left out of the response. The check is needed because a store read returns
    /// its first record whatever its size. A refusal marks the response as full.
    fn refuses(&mut self, bytes: usize) -> bool {
        let refuses = !self.is_empty && bytes > self.bytes.max(LARGE_BYTES);
        if refuses {
            self.bytes = 0;
        }
        refuses
    }

    fn take(&mut self, (due, new): (usize, usize), bytes: usize) {
        self.is_empty &= bytes == 0;
        self.messages = self.messages.saturating_sub(due + new);
        self.due = self.due.saturating_sub(due);
        self.new = self.new.saturating_sub(new);
        self.bytes = self.bytes.saturating_sub(bytes);
    }
}
