//! A lite consumer's receive: reads and leases messages from those of its lite topics that are ready. Each lite topic
//! is FIFO.

use std::collections::VecDeque;
use std::sync::Arc;

use super::super::candidates::RESCAN_MS;
use super::super::dead_letters::{Exhausted, dead_letter_exhausted};
use super::super::delivery::{Counting, Lease};
use super::super::handles::attempt_of;
use super::super::receive::may_lease_in_order;
use super::super::sources::check_group;
use super::super::{Delivery, PopContext, QueueBatch, ReceiveRequest, wait};
use crate::actors::state::receive_lines::{Turn, Watch};
use crate::actors::state::{Lane, Tables, store_failure};
use crate::broker::flow::SessionFlow;
use crate::broker::groups::GroupView;
use crate::broker::lite::{LiteGroup, Reader};
use crate::broker::pop::{BATCH_MAX, Book, Holder, Incarnation, Offer, Pick, Terms};
use crate::broker::{BrokerError, Effect, QueueKey, Report};
use crate::env::{Canary, Millis};
use crate::ops::throttle::{Available, Gate};
use crate::proto::message::receipt::Origin;
use crate::store::lite::{IncarnationView, LiteRead, LiteReadRequest};

/// How long a receive skips a lite topic, in ms, for example after a failed read, or while this broker may not deliver
/// FIFO messages.
const PAUSE_MS: i64 = 1_000;

/// The lite topics that a receive has taken from its consumer's list of those that may have messages. Dropping this
/// puts back those that it has not handled.
struct Taken<'a> {
    tables: &'a Tables,
    reader: Reader,
    unseen: VecDeque<Arc<str>>,
    /// The lite topics to scan again later, each with its time.
    later: Vec<(Arc<str>, Millis)>,
    /// The messages that were read but are not leased yet.
    found: Vec<Found>,
}

struct Found {
    incarnation: IncarnationView,
    /// The selected offsets. `pick.number`, the id of the group's POP state for this lite topic, is not set yet,
    /// because that state may not exist.
    pick: Pick,
    records: Vec<u8>,
    /// The offsets of messages due for redelivery that have expired or are corrupt.
    lost: Vec<u64>,
}

/// One pass of a receive over the lite topics that may have messages for its consumer.
struct Scan<'a> {
    pop_context: PopContext<'a>,
    lane: &'a Lane,
    group: Arc<GroupView>,
    terms: Terms,
    taken: Taken<'a>,
    /// How many more messages fit into the response.
    messages: usize,
    bytes: usize,
}

/// Leases messages from the lite topics that the client subscribes to. When this returns, the lease is as durable as an
/// acknowledged send. Dropping the future cancels the receive.
pub(crate) async fn receive(
    pop_context: PopContext<'_>,
    lane: &Lane,
    request: &ReceiveRequest<'_>,
    client: Holder,
) -> Result<Delivery, BrokerError> {
    let PopContext { node, tables, .. } = pop_context;
    let (messages_max, deadline) = request.admit(pop_context)?;
    super::refuse_filter(request.expression.1)?;
    let terms =
        Terms { hide: request.hide, is_ordered: true, attempts_max: 0, attempt: attempt_of(request.attempt_id) };
    if terms.attempt.is_some() {
        pop_context.check_journal()?;
        tables.ledgers.change(|book| book.on_lite_attempt(&terms, node.now()))?;
    }
    let mut turn = None;
    let mut gate = Gate::new(node.now());
    loop {
        pop_context.check_journal()?;
        let (group, reader) = reader_of(pop_context, request, client)?;
        let wakes = tables.ledgers.lines.wakes(&reader.line());
        let is_visiting = visit_incarnations(pop_context, &reader);
        let names = tables.ledgers.subscriptions().take(&reader, BATCH_MAX, node.now());
        if names.is_empty() && !is_visiting {
            gate.on_read(0);
            match wait_for_names(pop_context, reader, wakes, &mut turn, deadline).await? {
                true => continue,
                false => return Ok(Delivery::default()),
            }
        }
        let available = available_to(&reader, messages_max, names.len());
        let taken = Taken { tables, reader, unseen: names.into(), later: Vec::new(), found: Vec::new() };
        let Some(admitted) = gate.admit(tables, &group, &available) else {
            drop(taken);
            turn = None;
            if wait::at_gate(pop_context, &mut gate, &group, &available, deadline).await? {
                continue;
            }
            return Ok(Delivery::default());
        };
        let attempts_max = group.retry_max_times().max(0) as u32 + 1;
        let scan = Scan {
            pop_context,
            lane,
            group,
            terms: Terms { attempts_max, ..terms },
            taken,
            messages: admitted as usize,
            bytes: node.settings().config.max_transfer_bytes_on_message_in_memory as usize,
        };
        if let Some(delivery) = scan.run().await? {
            drop(turn);
            gate.on_read(delivery.len());
            tables.ledgers.saved().await?;
            return Ok(delivery);
        }
        // Even a receive without long polling scans all ready lite topics, but only for a short time past its deadline.
        if node.now() >= deadline.plus(RESCAN_MS) {
            return Ok(Delivery::default());
        }
        node.env.clock.yield_now().await;
    }
}

/// Waits until one of the client's lite topics is marked as ready, which does not guarantee a message. Leases nothing,
/// and returns `false` on timeout.
pub(crate) async fn has_ready_names(
    pop_context: PopContext<'_>,
    request: &ReceiveRequest<'_>,
    client: Holder,
) -> Result<bool, BrokerError> {
    let PopContext { node, tables, .. } = pop_context;
    let (_, deadline) = request.admit(pop_context)?;
    let mut turn = None;
    let mut gate = Gate::new(node.now());
    loop {
        pop_context.check_journal()?;
        let (group, reader) = reader_of(pop_context, request, client)?;
        let wakes = tables.ledgers.lines.wakes(&reader.line());
        if tables.ledgers.subscriptions().has_ready(&reader, node.now()) {
            let available = available_to(&reader, 0, 1);
            if gate.admit(tables, &group, &available).is_some() {
                return Ok(true);
            }
            turn = None;
            if wait::at_gate(pop_context, &mut gate, &group, &available, deadline).await? {
                continue;
            }
            return Ok(false);
        }
        gate.on_read(0);
        if !wait_for_names(pop_context, reader, wakes, &mut turn, deadline).await? {
            return Ok(false);
        }
    }
}

/// What the group's throttle has to know of a request for up to `messages`. Each of the `ready` lite topics is taken to
/// have a full batch.
fn available_to(reader: &Reader, messages: usize, ready: usize) -> Available {
    let queue = QueueKey::new(Arc::clone(&reader.parent), -1);
    Available { queue, messages: messages as u32, backlog: (ready * BATCH_MAX) as u64 }
}

/// Long-polls until a lite topic may be ready. `wakes` is the reader's wake-up count from before it found none ready,
/// so that no wake-up is missed. Returns `false` once `deadline` has passed.
async fn wait_for_names(
    pop_context: PopContext<'_>,
    reader: Reader,
    wakes: u64,
    turn: &mut Option<Turn>,
    deadline: Millis,
) -> Result<bool, BrokerError> {
    let changes_at = pop_context.tables.ledgers.subscriptions().next_timer(&reader);
    let watch = Watch { wakes, queues: Vec::new(), changes_at };
    wait::in_line(pop_context, (&reader.line(), (QueueKey::new(reader.parent, -1), true)), watch, turn, deadline).await
}

/// Checks the parent topic and the group, and returns the group and the identity under which the client reads. Called
/// on each pass, because their settings may change while a receive waits.
fn reader_of(
    pop_context: PopContext<'_>,
    request: &ReceiveRequest<'_>,
    client: Holder,
) -> Result<(Arc<GroupView>, Reader), BrokerError> {
    let parent = super::parent(pop_context, request.topic)?;
    let group = super::group(pop_context, request.group)?;
    check_group(&group, request.topic)?;
    let is_wildcard = LiteGroup::bound_to(group.config(), request.topic)?.is_wildcard;
    let reader = super::reader(&parent, &group, (!is_wildcard).then_some(client));
    match pop_context.tables.ledgers.subscriptions().on_receive(&reader, pop_context.node.now()) {
        true => Ok((group, reader)),
        false => Err(BrokerError::LiteNotSubscribed),
    }
}

/// A new wildcard group, which reads all lite topics of its parent, must scan each existing one once. This adds the
/// next chunk of them to the group's list of lite topics to scan. Returns `false` if none were left.
fn visit_incarnations(PopContext { log, tables, .. }: PopContext<'_>, reader: &Reader) -> bool {
    let Some(from) = tables.ledgers.subscriptions().unvisited(reader, crate::store::lite::PIECE) else { return false };
    let mut incarnations = log.store.lite.incarnations_from(from);
    let next = incarnations.last().map(|last| last.id + 1);
    tables.ledgers.read(|book| {
        let is_done = |incarnation: &IncarnationView| {
            book.of_incarnation(&reader.group, incarnation.id).is_none()
                && book.next_in(&reader.group, incarnation.id) == Some(incarnation.next)
        };
        incarnations.retain(|incarnation| incarnation.parent == reader.parent && !is_done(incarnation));
    });
    tables.ledgers.subscriptions().on_visited(reader, incarnations.iter().map(|incarnation| &incarnation.name), next);
    true
}

impl Scan<'_> {
    /// Reads and leases messages from the lite topics that this receive has taken from its consumer's list of ready
    /// ones. Returns `None` if they had no message to deliver.
    async fn run(mut self) -> Result<Option<Delivery>, BrokerError> {
        let mut failure = None;
        while let Some(name) = self.taken.unseen.front().filter(|_| self.messages > 0 && self.bytes > 0).cloned() {
            if let Err(error) = self.scan_name(&name).await {
                // INV-LITE-5: postpone the lite topic that failed, and continue with the others.
                self.later(&name, PAUSE_MS);
                failure = Some(error);
            }
            if self.bytes > 0 || self.taken.found.last().is_some_and(|found| found.incarnation.name == name) {
                self.taken.unseen.pop_front();
            }
        }
        if self.taken.found.is_empty() {
            return failure.map_or(Ok(None), Err);
        }
        if !may_lease_in_order(self.pop_context).await {
            std::mem::take(&mut self.taken.found)
                .iter()
                .for_each(|found| self.later(&found.incarnation.name, PAUSE_MS));
            return Ok(None);
        }
        self.lease()
    }

    async fn scan_name(&mut self, name: &Arc<str>) -> Result<(), BrokerError> {
        let PopContext { node, log, tables, .. } = self.pop_context;
        let Some(incarnation) = log.store.lite.incarnation(&self.taken.reader.parent, name) else { return Ok(()) };
        let group = self.group.name();
        let attempts_max = self.terms.attempts_max;
        let offered = tables.ledgers.read(|book| {
            let ledger = book.of_incarnation(group, incarnation.id);
            let offer = ledger.map(|ledger| (ledger.number, ledger.offer(true, attempts_max, node.now())));
            let room = book.room(group, node.settings().config.pop_open_max);
            (offer, book.next_in(group, incarnation.id).unwrap_or(0), room)
        });
        let (offer, next, room) = offered.ok_or(BrokerError::PopOnSlave)?;
        let (ledger, offer) = offer.unwrap_or((0, Offer { takes_new: true, ..Offer::default() }));
        if let Some(at) = offer.changes_at {
            self.taken.later.push((Arc::clone(name), at));
            if node.env.canary(Canary::LiteBlockedNameDelays) {
                self.taken.later.extend(self.taken.unseen.drain(..).map(|other| (other, at)));
            }
        } else if let Some(&offset) = offer.exhausted.first() {
            let exhausted = Exhausted { queue: QueueKey::new(Arc::clone(&incarnation.parent), 0), ledger, offset };
            dead_letter_exhausted(self.pop_context, self.lane, &self.group, std::iter::once(exhausted), attempts_max)?;
            self.later(name, PAUSE_MS);
        } else if offer.is_alone && !self.taken.found.is_empty() {
            self.later(name, 0);
        } else if !offer.due.is_empty() {
            self.read_due(incarnation, offer.due).await?;
            // INV-POP-12: a message that the consumer may be unable to read gets a response of its own.
            self.messages = if offer.is_alone { 0 } else { self.messages };
        } else if offer.takes_new && next < incarnation.next && room == 0 {
            let limit = node.settings().config.pop_open_max;
            tables.submit(vec![Effect::Report(Report::TableFull { setting: "popOpenMax", limit })]);
            self.later(name, PAUSE_MS);
        } else if offer.takes_new && next < incarnation.next {
            self.read_new(incarnation, next, room).await?;
        }
        Ok(())
    }

    async fn read_due(&mut self, incarnation: IncarnationView, mut due: Vec<u64>) -> Result<(), BrokerError> {
        // Read only consecutive offsets. Corrupt messages leave gaps, and the offsets in a gap are not due for
        // redelivery.
        let count = (due[0]..).zip(&due).take_while(|(expected, offset)| expected == *offset).count();
        due.truncate(count);
        let Some(read) = self.read(&incarnation, due[0]..due[0] + count as u64, count).await? else { return Ok(()) };
        let (due, lost): (Vec<_>, _) =
            due.iter().filter(|it| **it < read.next).partition(|it| read.offsets.contains(it));
        // If some of the messages to redeliver have expired or are corrupt, deliver none in this pass. The remaining
        // ones begin at another offset, so the lite topic is scanned again.
        let (due, records) = if lost.is_empty() { (due, read.records) } else { Default::default() };
        self.taken.found.push(Found { incarnation, pick: Pick { due, ..Pick::default() }, records, lost });
        Ok(())
    }

    async fn read_new(&mut self, incarnation: IncarnationView, from: u64, room: usize) -> Result<(), BrokerError> {
        let Some(read) = self.read(&incarnation, from..incarnation.next, room).await? else { return Ok(()) };
        let pick = Pick { from, to: read.next, new: read.offsets, ..Pick::default() };
        self.taken.found.push(Found { incarnation, pick, records: read.records, lost: Vec::new() });
        Ok(())
    }

    /// Reads up to `count` messages of a lite topic. Returns `None` if the first is not confirmed yet, or the records
    /// do not fit into the response.
    async fn read(
        &mut self,
        incarnation: &IncarnationView,
        offsets: std::ops::Range<u64>,
        count: usize,
    ) -> Result<Option<LiteRead>, BrokerError> {
        let messages_max = self.messages.min(count);
        let lite_read = LiteReadRequest {
            incarnation: incarnation.id,
            from: offsets.start,
            to: offsets.end,
            messages_max,
            bytes_max: self.bytes,
        };
        let read =
            super::read(self.pop_context.log, self.lane, lite_read).await.map_err(|error| store_failure(&error))?;
        if read.next == offsets.start {
            self.later(&incarnation.name, RESCAN_MS);
            return Ok(None);
        }
        let fits = read.records.len() <= self.bytes || self.taken.found.is_empty();
        self.bytes = self.bytes.saturating_sub(read.records.len());
        self.messages -= read.offsets.len();
        Ok(fits.then_some(read))
    }

    fn later(&mut self, name: &Arc<str>, ms: i64) {
        self.taken.later.push((Arc::clone(name), self.pop_context.node.now().plus(ms)));
    }

    fn lease(mut self) -> Result<Option<Delivery>, BrokerError> {
        let PopContext { node, tables, .. } = self.pop_context;
        let bytes = self.taken.found.iter().map(|found| found.records.len()).sum();
        let permit = SessionFlow::new(usize::MAX, node.flow.clone()).acquire(bytes)?;
        self.pop_context.check_journal()?;
        // INV-LITE-3: the client may have unsubscribed while the records were read.
        let subscriptions = tables.ledgers.subscriptions();
        self.taken.found.retain(|found| subscriptions.wants(&self.taken.reader, &found.incarnation.name));
        drop(subscriptions);
        let now = node.now();
        let mut effects = Vec::new();
        let leased = tables.ledgers.change(|book| {
            self.open_ledgers(book, &mut effects)?;
            let picks = self.taken.found.iter().map(|found| &found.pick);
            let leased = book.lease(picks, &self.terms, (now, node.wall()));
            book.note_lite_batch(&self.terms, self.taken.found.iter().map(|found| found.pick.number).collect());
            // Scan each lite topic again when its lease ends, or at once if it has no lease.
            for Found { incarnation, pick, .. } in &self.taken.found {
                let offer = book.numbered(pick.number).map(|it| it.offer(true, self.terms.attempts_max, now));
                self.taken
                    .later
                    .push((Arc::clone(&incarnation.name), offer.and_then(|it| it.changes_at).unwrap_or(now)));
            }
            Ok::<_, BrokerError>(leased)
        });
        tables.submit(effects);
        let (token, attempts) = leased??;
        let mut batches = Vec::new();
        for (Found { incarnation, pick, records, .. }, attempts) in self.taken.found.drain(..).zip(attempts) {
            if let Some(attempts) = attempts.filter(|attempts| !attempts.is_empty()) {
                let mut batch = QueueBatch::new(Origin::Topic, 0, pick, records, &attempts, Counting::FROM_ZERO);
                batch.lite_topic = Some(incarnation.name);
                batches.push(batch);
            }
        }
        if batches.is_empty() {
            return Ok(None);
        }
        let lease = Lease { node: Arc::clone(node), tables: Arc::clone(tables), terms: self.terms, _permit: permit };
        let delivery = Delivery::leased(batches, token, 0, lease);
        delivery.count(node, &self.taken.reader.parent, self.group.name());
        Ok(Some(delivery))
    }

    /// Opens the group's POP state (ledger) for each lite topic that was read, and reports messages that the group will
    /// never get.
    fn open_ledgers(&mut self, book: &mut Book, effects: &mut Vec<Effect>) -> Result<(), BrokerError> {
        let PopContext { node, log, tables, .. } = self.pop_context;
        let group = self.group.name();
        let limit = node.settings().config.offsets_max;
        // INV-LITE-4: a lite topic that has expired meanwhile gets no POP state.
        self.taken.found.retain(|found| log.store.lite.next_offset(found.incarnation.id).is_some());
        for Found { incarnation, pick, lost, .. } in &mut self.taken.found {
            if book.len() >= limit && book.of_incarnation(group, incarnation.id).is_none() {
                return Err(BrokerError::TableFull { what: "queues of POP consumers", setting: "offsetsMax", limit });
            }
            let had_offset = book.next_in(group, incarnation.id).is_some();
            pick.number = book.open_incarnation(
                group,
                &incarnation.parent,
                Incarnation { id: incarnation.id, name: Arc::clone(&incarnation.name) },
            );
            lost.iter().for_each(|offset| book.finish(pick.number, *offset, node.now()));
            let queue = || QueueKey::new(format!("{}/{}", incarnation.parent, incarnation.name), 0);
            let first = *pick.new.first().unwrap_or(&pick.to);
            // Add the messages that the group skips, because they have expired or are corrupt, to its count of lost
            // messages. Retention counts them too, but may not have done so yet, or only at an earlier master.
            let skipped = lost.first().zip(lost.last()).map_or(pick.from..first, |(first, last)| *first..last + 1);
            if had_offset && !skipped.is_empty() && incarnation.id < log.store.min().0 {
                tables.add_lite_loss(group, incarnation, skipped);
            }
            if !lost.is_empty() {
                let report = Report::OpenMessagesLost { group: Arc::clone(group), queue: queue(), count: lost.len() };
                effects.push(Effect::Report(report));
            } else if first > pick.from {
                let from = pick.from as i64;
                let report = Report::OffsetMoved { group: Arc::clone(group), queue: queue(), from, to: first as i64 };
                effects.push(Effect::Report(report));
            }
        }
        Ok(())
    }
}

impl Drop for Taken<'_> {
    fn drop(&mut self) {
        let unseen = self.found.drain(..).map(|found| found.incarnation.name).chain(self.unseen.drain(..)).collect();
        let ledgers = &self.tables.ledgers;
        let wakes = ledgers.subscriptions().put_back(&self.reader, unseen, std::mem::take(&mut self.later));
        if wakes {
            ledgers.lines.wake(&self.reader.line());
        }
    }
}
