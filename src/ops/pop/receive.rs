//! A POP receive: selects available messages from the ledgers, reads and leases them, or long-polls if there are none.

use std::sync::Arc;

use super::candidates::{Candidates, RESCAN_MS};
use super::dead_letters::Exhausted;
use super::delivery::{Counting, Lease};
use super::handles::attempt_of;
use super::read::{Candidate, Found, Reading, Subscription};
use super::sources::Sources;
use super::{Delivery, PopContext, QueueBatch, dead_letters, holder_seen, in_range, retries, wait};
use crate::actors::broker::role::lease::is_still_master;
use crate::actors::state::Lane;
use crate::broker::clients::{GroupFilters, RetryLimit};
use crate::broker::flow::SessionFlow;
use crate::broker::pop::{BATCH_MAX, Hide, INVISIBLE_MS_MAX, Offer, Terms};
use crate::broker::send_back::is_retry_topic_of;
use crate::broker::{BrokerError, Effect, QueueKey, Report};
use crate::env::{Canary, Millis, debug_invariant, pause_point};
use crate::ops::throttle::{Available, Gate};
use crate::proto::filter::ExpressionType;

/// The maximum long-polling time of a receive, whatever the request asks for.
const WAIT_MS_MAX: u64 = 300_000;
/// How long a receive without long polling keeps scanning while its filter skips messages.
const SCAN_MS_MIN: i64 = 100;

/// The parameters of a consumer's POP receive.
#[derive(Clone, Debug)]
pub(crate) struct ReceiveRequest<'a> {
    pub group: &'a str,
    pub topic: &'a str,
    /// The queue to read; `None` for all queues of this broker.
    pub queue_id: Option<i32>,
    pub messages_max: i32,
    pub hide: Hide,
    pub wait_ms: u64,
    /// Whether a new group starts at a queue's oldest message, even if that message is no longer recent.
    pub from_first: bool,
    pub expression: (ExpressionType, &'a str),
    /// Whether the receive is FIFO, so that only one batch of a queue is leased at a time.
    pub is_ordered: bool,
    /// The client's id for this receive. A retry with the id of a batch that is still leased gets the same batch, up to
    /// a few times.
    pub attempt_id: Option<&'a str>,
    /// Set if the client throws a message away once its count reaches a limit of the client's own.
    pub client_limit: Option<RetryLimit>,
}

impl ReceiveRequest<'_> {
    /// Validates the batch size and the invisible time. Returns the maximum number of messages, and the long-polling
    /// deadline.
    pub(super) fn admit(&self, pop_context: PopContext<'_>) -> Result<(usize, Millis), BrokerError> {
        let messages_max = in_range("the batch size", self.messages_max.into(), 1, BATCH_MAX as i64)? as usize;
        match self.hide {
            Hide::For(ms) => drop(in_range("the invisible time in ms", ms as i64, 1, INVISIBLE_MS_MAX as i64)?),
            Hide::WhileAlive(holder) => holder_seen(pop_context, holder),
        }
        Ok((messages_max, pop_context.node.now().plus(self.wait_ms.min(WAIT_MS_MAX) as i64)))
    }
}

/// Whether this broker may lease FIFO messages. Two masters must never lease from the same FIFO queue. So, as for queue
/// locks, no unknown client may still hold a lock, and this broker must check that it is still the master. With
/// automatic failover that check is not needed, because a lease is delivered only once the whole in-sync set has it.
pub(super) async fn may_lease_in_order(PopContext { node, tables, replication, .. }: PopContext<'_>) -> bool {
    let is_contested = tables.locks().has_unknown_holders(node.now());
    !is_contested && (node.member().is_some() || is_still_master(node, tables, replication).await)
}

/// One receive that has passed its checks.
struct Receive<'a> {
    pop_context: PopContext<'a>,
    lane: &'a Lane,
    request: &'a ReceiveRequest<'a>,
    messages_max: usize,
    subscription: Arc<Subscription>,
    deadline: Millis,
}

impl<'a> Receive<'a> {
    fn new(
        pop_context: PopContext<'a>,
        lane: &'a Lane,
        request: &'a ReceiveRequest<'a>,
    ) -> Result<Receive<'a>, BrokerError> {
        let (messages_max, deadline) = request.admit(pop_context)?;
        let subscription = Subscription::compile(pop_context.node, &request.expression.0, request.expression.1)?;
        Ok(Receive { pop_context, lane, request, messages_max, subscription, deadline })
    }

    /// Returns the queues to read and the lease terms. Called on each pass, because settings may change while a receive
    /// waits.
    async fn begin(&self) -> Result<(Sources, Terms), BrokerError> {
        self.pop_context.check_journal()?;
        let mut sources = Sources::of(self.pop_context, self.request)?;
        if let Some(moved) = retries::move_to_receivers(self.pop_context, self.lane, &sources) {
            let _ = moved.await;
            sources = Sources::of(self.pop_context, self.request)?;
        }
        sources.start(self.pop_context, self.lane, self.request).await?;
        let attempt = attempt_of(self.request.attempt_id);
        let env = &self.pop_context.node.env;
        let own_retries = self.request.client_limit.and_then(|limit| limit.0);
        let retries = sources.group.retry_max_times().min(own_retries.unwrap_or(i32::MAX));
        let attempts_max = retries.max(0) as u32 + 1 + u32::from(env.canary(Canary::PopOneAttemptMore));
        let is_ordered = self.request.is_ordered && !env.canary(Canary::PopFifoNotBlocked);
        Ok((sources, Terms { hide: self.request.hide, is_ordered, attempts_max, attempt }))
    }

    /// Returns the messages that are available for this receive. Also starts dead-lettering those that have used up
    /// their delivery attempts.
    async fn candidates(&self, sources: &Sources, terms: &Terms) -> Result<Candidates, BrokerError> {
        let PopContext { node, tables, .. } = self.pop_context;
        let open_max = node.settings().config.pop_open_max;
        let now = node.now();
        let candidates_now = || {
            tables
                .ledgers
                .read(|book| Candidates::at(book, sources, terms, open_max, now))
                .ok_or(BrokerError::PopOnSlave)
        };
        let mut candidates = candidates_now()?;
        if candidates.repeats.is_some_and(|(_, count)| count >= terms.repeats_max())
            && !node.env.canary(Canary::PopRepeatsForEver)
        {
            crate::sometimes!("a consumer could not read a response");
            let numbers: Vec<_> = candidates.queues.iter().map(|candidate| candidate.number).collect();
            tables.ledgers.change(|book| book.on_unread(&numbers, terms, now))?;
            let Candidate { source, offer, .. } = &candidates.queues[0];
            let group = Arc::clone(sources.group.name());
            let report = Report::ResponseUnread { group, queue: source.key.clone(), offset: offer.due[0] };
            tables.submit(vec![Effect::Report(report)]);
            candidates = candidates_now()?;
        }
        if candidates.room == 0 && candidates.unread > 0 {
            crate::sometimes!("new messages were withheld at popOpenMax");
            tables.submit(vec![Effect::Report(Report::TableFull { setting: "popOpenMax", limit: open_max })]);
        }
        if candidates.queues.iter().any(|candidate| !candidate.offer.exhausted.is_empty()) {
            let exhausted = candidates.queues.iter().flat_map(|Candidate { source, number, offer, .. }| {
                offer.exhausted.iter().map(|&offset| Exhausted { queue: source.key.clone(), ledger: *number, offset })
            });
            dead_letters::dead_letter_exhausted(
                self.pop_context,
                self.lane,
                &sources.group,
                exhausted,
                terms.attempts_max,
            )?;
            candidates.again_at(now.plus(RESCAN_MS));
        }
        if terms.is_ordered && candidates.has_messages() && !may_lease_in_order(self.pop_context).await {
            crate::sometimes!("a master withheld a FIFO lease");
            return Ok(Candidates { changes_at: Some(node.now().plus(10 * RESCAN_MS)), ..Candidates::default() });
        }
        Ok(candidates)
    }

    /// The filters of the group's members, if they differ and this receive could skip a message for them all.
    fn group_filters(&self) -> Option<GroupFilters> {
        if self.subscription.is_all() {
            return None;
        }
        self.pop_context.tables.clients().consumers.differing_filters(self.request.group, self.request.topic)
    }

    /// What the group's throttle has to know of a request that takes up to `messages` of the candidates.
    fn available(&self, sources: &Sources, candidates: &Candidates, messages: usize) -> Available {
        let queue = QueueKey::new(Arc::clone(sources.topic.name()), self.request.queue_id.unwrap_or(-1));
        Available { queue, messages: messages as u32, backlog: candidates.backlog() }
    }

    /// Leases the messages that were read. Returns `None` if none is left, for example because another receive leased
    /// them first.
    fn lease(
        &self,
        sources: &Sources,
        terms: &Terms,
        candidates: &Candidates,
        found: Vec<Found>,
    ) -> Result<Option<Delivery>, BrokerError> {
        let PopContext { node, tables, .. } = self.pop_context;
        let group = sources.group.name();
        let bytes = found.iter().map(|found| found.records.len()).sum();
        let permit = SessionFlow::new(usize::MAX, node.flow.clone()).acquire(bytes)?;
        self.pop_context.check_journal()?;
        let now = node.now();
        let mut effects = Vec::new();
        let (token, attempts) = tables.ledgers.change(|book| {
            for Found { source, pick, lost, .. } in &found {
                debug_invariant!(
                    pick.due.iter().all(|offset| *offset < source.queue.max().0),
                    "INV-POP-8: a message above the confirmed position is leased again"
                );
                debug_invariant!(
                    pick.new.is_empty() || pick.to <= source.queue.max().0,
                    "INV-POP-8: a message above the confirmed position is leased"
                );
                lost.iter().for_each(|offset| book.finish(pick.number, *offset, now));
                let group = Arc::clone(group);
                let queue = source.key.clone();
                if !lost.is_empty() {
                    effects.push(Effect::Report(Report::OpenMessagesLost { group, queue, count: lost.len() }));
                } else if pick.from < pick.to && pick.from < self.pop_context.log.store.oldest(&source.queue).0 {
                    effects.push(Effect::Report(Report::OffsetMoved {
                        group,
                        queue,
                        from: pick.from as i64,
                        to: pick.to as i64,
                    }));
                }
            }
            let picks = found.iter().map(|found| &found.pick);
            match candidates.repeats {
                Some((token, _)) => (token, picks.map(|pick| book.repeat(pick, token, terms, now)).collect()),
                None => book.lease(picks, terms, (now, node.wall())),
            }
        })?;
        tables.submit(effects);
        let leased = found
            .into_iter()
            .zip(attempts)
            .filter_map(|(found, attempts)| Some((found, attempts.filter(|all| !all.is_empty())?)));
        let mut batches = Vec::new();
        let mut rest = candidates.unread;
        for (found, attempts) in leased {
            rest = rest.saturating_sub(found.pick.to - found.pick.from);
            let counting = Counting {
                continues: is_retry_topic_of(group, &found.source.key.topic),
                shown_max: self.request.client_limit.map_or(i32::MAX, RetryLimit::shown_max),
            };
            batches.push(QueueBatch::new(
                found.source.origin,
                found.source.key.queue_id,
                found.pick,
                found.records,
                &attempts,
                counting,
            ));
        }
        if batches.is_empty() {
            return Ok(None);
        }
        let lease = Lease { node: Arc::clone(node), tables: Arc::clone(tables), terms: *terms, _permit: permit };
        let mut delivery = Delivery::leased(batches, token, rest, lease);
        delivery.count(node, sources.topic.name(), group);
        if candidates.repeats.is_some() {
            crate::sometimes!("a receive repeated its attempt id");
            delivery.keep();
        }
        Ok(Some(delivery))
    }
}

/// Leases messages to a POP consumer. When this returns, the lease is as durable as an acknowledged send. Dropping the
/// future cancels the receive.
pub(crate) async fn receive(
    pop_context: PopContext<'_>,
    lane: &Lane,
    request: &ReceiveRequest<'_>,
) -> Result<Delivery, BrokerError> {
    let PopContext { node, log, tables, .. } = pop_context;
    let receive = Receive::new(pop_context, lane, request)?;
    let scan_until = receive.deadline.max(node.now().plus(SCAN_MS_MIN));
    let mut turn = None;
    let mut gate = Gate::new(node.now());
    loop {
        let (sources, terms) = receive.begin().await?;
        let mut candidates = receive.candidates(&sources, &terms).await?;
        if candidates.has_messages() {
            let mut messages_max = receive.messages_max;
            // A repeated receive gets the whole batch that it has already leased.
            if sources.group.limit().is_set() && candidates.repeats.is_none() {
                let available = receive.available(&sources, &candidates, messages_max);
                let Some(admitted) = gate.admit(tables, &sources.group, &available) else {
                    turn = None;
                    if wait::at_gate(pop_context, &mut gate, &sources.group, &available, receive.deadline).await? {
                        continue;
                    }
                    return Ok(Delivery::default());
                };
                messages_max = admitted as usize;
            }
            candidates.isolate_suspect(&*node.env.rng);
            pause_point!(node.env, ReceiveChosen);
            // A repeated receive gets its batch whatever the other members want.
            let group_filters = if candidates.repeats.is_none() { receive.group_filters() } else { None };
            let is_shared = group_filters.is_some();
            let reading = candidates.reading(&receive.subscription, group_filters, messages_max, terms.is_ordered);
            let found = reading.run(node, log, lane).await?;
            pause_point!(node.env, ReceiveRead);
            let has_read = !found.is_empty();
            if let Some(delivery) = receive.lease(&sources, &terms, &candidates, found)? {
                drop(turn);
                gate.on_read(delivery.len());
                if !node.env.canary(Canary::PopLeaseEarly) {
                    tables.ledgers.saved().await?;
                }
                return Ok(delivery);
            }
            if has_read && node.now() < scan_until {
                node.env.clock.yield_now().await;
                continue;
            }
            if is_shared {
                // The available messages are for other members, whose receives may be next in the line.
                turn = None;
                gate.on_read(0);
                if wait::for_others(pop_context, receive.deadline).await? {
                    continue;
                }
                return Ok(Delivery::default());
            }
            // The available messages could not be delivered yet, so check again shortly.
            candidates = Candidates { changes_at: Some(node.now().plus(RESCAN_MS)), ..Candidates::default() };
        }
        gate.on_read(0);
        if !wait::for_change(pop_context, (request, sources, candidates), &mut turn, receive.deadline).await? {
            return Ok(Delivery::default());
        }
    }
}

/// Waits until a message is available for the receive, regardless of its filter. Returns `false` on timeout.
pub(crate) async fn has_messages(
    pop_context: PopContext<'_>,
    lane: &Lane,
    request: &ReceiveRequest<'_>,
) -> Result<bool, BrokerError> {
    let receive = Receive::new(pop_context, lane, request)?;
    let mut turn = None;
    let mut gate = Gate::new(pop_context.node.now());
    loop {
        let (sources, terms) = receive.begin().await?;
        let candidates = receive.candidates(&sources, &terms).await?;
        if candidates.has_messages() {
            let available = receive.available(&sources, &candidates, 0);
            if gate.admit(pop_context.tables, &sources.group, &available).is_some() {
                return Ok(true);
            }
            turn = None;
            if wait::at_gate(pop_context, &mut gate, &sources.group, &available, receive.deadline).await? {
                continue;
            }
            return Ok(false);
        }
        gate.on_read(0);
        if !wait::for_change(pop_context, (request, sources, candidates), &mut turn, receive.deadline).await? {
            return Ok(false);
        }
    }
}

/// Returns the records of the group's next never-delivered messages, and how many more there are. Leases nothing.
pub(crate) async fn peek(
    pop_context: PopContext<'_>,
    lane: &Lane,
    request: &ReceiveRequest<'_>,
) -> Result<(Vec<u8>, u64), BrokerError> {
    let Receive { messages_max, subscription, .. } = Receive::new(pop_context, lane, request)?;
    if !pop_context.node.role.takes_writes() {
        return Err(BrokerError::PopOnSlave);
    }
    let sources = Sources::of(pop_context, request)?;
    let mut candidates = Vec::new();
    let mut unread = 0;
    for source in &sources.queues {
        let next = match pop_context
            .tables
            .ledgers
            .read(|book| book.get(request.group, &source.key).map(|ledger| ledger.next()))
            .flatten()
        {
            Some(next) => next,
            None => sources.first_offset(pop_context, lane, source, true).await?,
        };
        let next = next.max(pop_context.log.store.oldest(&source.queue).0);
        unread += source.queue.max().0.saturating_sub(next);
        candidates.push(Candidate { source: source.clone(), number: 0, offer: Offer::default(), new_from: Some(next) });
    }
    let reading =
        Reading { candidates, subscription, group_filters: None, messages_max, due_max: 0, new_max: messages_max };
    let found = reading.run(pop_context.node, pop_context.log, lane).await?;
    let taken: usize = found.iter().map(|found| found.pick.new.len()).sum();
    Ok((found.into_iter().flat_map(|found| found.records).collect(), unread.saturating_sub(taken as u64)))
}
