//! The operations of POP consumers on a [`Book`]: receive, acknowledge, change the invisible time, and dead-letter.

use super::Book;
use crate::broker::QueueKey;
use crate::broker::pop::attempts::Attempt;
use crate::broker::pop::journal::{Hidden, Run};
use crate::broker::pop::ledger::{Moment, Open, Phase};
use crate::broker::pop::{Batch, Hide, Ledger, Number, Op, Token};
use crate::env::{Canary, Millis, debug_invariant};

/// The most dead letters that are being stored at one time.
const DEAD_LETTERINGS_MAX: usize = 256;
/// How long a message waits after its dead letter could not be stored.
const DEAD_LETTER_RETRY_MS: i64 = 1_000;
/// How long a message stays invisible after a push consumer failed to read a response that held only this message.
const UNREAD_PAUSE_MS: u64 = 5_000;
/// The highest delivery count of a FIFO message that is not the first of its batch. A count above 1 tells the consumer
/// that the message may already have been processed.
const REPEATED: u32 = 2;

/// The messages that a POP request has read from one queue without holding the lock. They are leased only if still
/// available.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Pick {
    pub number: Number,
    /// The offsets to redeliver.
    pub due: Vec<u64>,
    /// The request examined the never delivered offsets from `from` up to `to`. `new` lists those that passed the
    /// subscription's filter.
    pub from: u64,
    pub to: u64,
    pub new: Vec<u64>,
}

/// The delivery options of a POP request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Terms {
    pub hide: Hide,
    pub is_ordered: bool,
    /// The most deliveries of a message before it is dead-lettered.
    pub attempts_max: u32,
    /// The hash of the request's attempt id, which a client repeats when it retries the request.
    pub attempt: Option<u64>,
}

/// A receipt handle: identifies one delivery of one message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Handle {
    pub queue: QueueKey,
    /// For a message of a lite topic: the id of that lite topic's current incarnation.
    pub incarnation: Option<u64>,
    pub offset: u64,
    pub token: Token,
}

/// The result of using a receipt handle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Validity {
    /// The operation took effect.
    Valid,
    /// The message was already acknowledged or otherwise finished.
    Done,
    /// The invisible time is over, or the handle is not of the latest delivery. The operation had no effect
    /// (INV-POP-4).
    Stale,
}

/// A message that is set aside until its dead letter is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DeadLettering {
    pub number: Number,
    pub offset: u64,
    pub attempts: u32,
}

impl Terms {
    /// How many messages at the start of a batch have this delivery counted as an attempt. A FIFO consumer stops at a
    /// message that fails, so the later ones must not use up their attempts (INV-POP-5).
    fn counted_max(&self) -> usize {
        if self.is_ordered { 1 } else { usize::MAX }
    }

    /// How often a batch is sent again to requests that repeat its attempt id. FIFO allows more, because its queue has
    /// nothing else to deliver meanwhile.
    pub(crate) fn repeats_max(&self) -> u32 {
        if self.is_ordered { 3 } else { 1 }
    }
}

impl Hide {
    fn hidden(self, now: Millis) -> (Hidden, Moment) {
        match self {
            Hide::For(ms) => (Hidden::For(ms), Moment::Live { now, holder: None }),
            Hide::WhileAlive(holder) => (Hidden::WhileHeld, Moment::Live { now, holder: Some(holder) }),
        }
    }
}

impl Pick {
    /// Whether all picked messages are still available, and no other request has leased any meanwhile.
    fn holds(&self, ledger: &Ledger, terms: &Terms, now: Millis) -> bool {
        let offer = || ledger.offer(true, terms.attempts_max, now);
        let is_due = |offset: &u64| {
            ledger.get(*offset).is_some_and(|open| open.is_due(now) && open.attempts < terms.attempts_max)
        };
        let takes_new = self.from == self.to || ledger.next() == self.from && (!terms.is_ordered || offer().takes_new);
        takes_new && if terms.is_ordered { offer().due.starts_with(&self.due) } else { self.due.iter().all(is_due) }
    }

    /// Asserts the invariants just before the picked messages are leased under `token`.
    fn check(&self, ledger: &Ledger, terms: &Terms, token: Token, now: Millis) {
        let earlier = self.due.iter().filter_map(|offset| ledger.get(*offset));
        debug_invariant!(
            earlier.clone().count() == self.due.len(),
            "INV-POP-2: a message that is done is delivered again"
        );
        debug_invariant!(
            earlier.clone().all(|open| !open.is_leased() || open.deadline <= now),
            "INV-POP-3: a message is delivered again during its lease"
        );
        // `pop_time` cannot increase further if the clock shows `i64::MAX`.
        debug_invariant!(
            earlier.clone().all(|open| open.token.pop_time < token.pop_time) || token.pop_time == i64::MAX,
            "INV-POP-4: the handle of an earlier delivery may fit this one"
        );
        debug_invariant!(
            earlier.take(terms.counted_max()).all(|open| open.attempts < terms.attempts_max),
            "INV-POP-5: a message is delivered after its last attempt"
        );
        if terms.is_ordered && (self.from < self.to || !self.due.is_empty()) {
            debug_invariant!(!ledger.has_any_out(now), "INV-POP-6: a FIFO queue gives out a second batch");
            debug_invariant!(
                *self.due.first().unwrap_or(&self.from) == ledger.oldest(),
                "INV-POP-6: a FIFO batch does not begin at the oldest open offset"
            );
        }
    }
}

impl Book {
    /// Leases the picked messages that are still available, all under one token. Returns for each pick the delivery
    /// counts of its messages, redelivered ones first, or `None` if another request has taken any of them.
    pub(crate) fn lease<'a>(
        &mut self,
        picks: impl Iterator<Item = &'a Pick> + Clone,
        terms: &Terms,
        (now, wall): (Millis, Millis),
    ) -> (Token, Vec<Option<Vec<u32>>>) {
        let earlier = picks.clone().filter_map(|pick| Some((self.numbered(pick.number)?, &pick.due)));
        let earlier = earlier.flat_map(|(ledger, due)| due.iter().filter_map(|offset| ledger.get(*offset)));
        let pop_time = earlier
            .map(|open| open.token.pop_time.saturating_add(1))
            .fold(wall.0.max(self.earliest_pop_time), i64::max);
        self.latest_pop_time = self.latest_pop_time.max(pop_time);
        let token = Token { pop_time, epoch: self.epoch };
        (token, picks.map(|pick| self.lease_one(pick, terms, token, now)).collect())
    }

    fn lease_one(&mut self, pick: &Pick, terms: &Terms, token: Token, now: Millis) -> Option<Vec<u32>> {
        let number = pick.number;
        let is_ordered = terms.is_ordered;
        let is_unchecked = !is_ordered && self.canaries.has(Canary::PopPickNotRechecked);
        let ledger = self.numbered(number).filter(|ledger| is_unchecked || pick.holds(ledger, terms, now))?;
        pick.check(ledger, terms, token, now);
        let offsets: Vec<u64> = pick.due.iter().chain(&pick.new).copied().collect();
        let mut attempts =
            Vec::from_iter(offsets.iter().map(|offset| ledger.get(*offset).map_or(1, |open| open.attempts + 1)));
        for attempt in attempts.iter_mut().skip(terms.counted_max()) {
            *attempt = REPEATED.min(*attempt).min(terms.attempts_max);
        }
        let from = ledger.next();
        let runs = Run::of(offsets.iter().copied().zip(attempts.iter().copied()));
        let (hidden, moment) = terms.hide.hidden(now);
        self.record(Op::Lease { number, from, to: from.max(pick.to), is_ordered, token, hidden, runs }, moment);
        debug_invariant!(
            pick.new.iter().filter(|offset| (from..pick.to).contains(*offset)).all(|it| self.is_leased(number, *it)),
            "INV-POP-1: a message is given out and not open"
        );
        if !offsets.is_empty() {
            self.note_holder(number, terms.hide, now);
            if let Some(attempt) = terms.attempt {
                if self.numbered(number).is_some_and(Ledger::is_of_queue) {
                    let runs = Run::of(offsets.iter().map(|offset| (*offset, 0)));
                    self.attempts.push(Attempt { number, id: attempt, token, runs });
                }
                self.with(number, |ledger| ledger.remember(attempt, token, offsets));
            }
        }
        Some(attempts)
    }

    /// Resets the delivery counts of the FIFO messages after `offset`, when the message at `offset` is dead-lettered.
    /// They were only blocked by that message, and have not failed themselves.
    fn clear_attempts_behind(&mut self, number: Number, offset: u64, now: Millis) {
        let ledger = self.numbered(number).filter(|ledger| ledger.is_ordered());
        for (token, offset) in ledger.map(|ledger| ledger.counted_behind(offset, now)).unwrap_or_default() {
            crate::sometimes!("a FIFO message began its attempts anew behind a dead letter");
            self.lease_again(number, (token, &[offset]), u32::MAX, Hide::For(0), now);
        }
    }

    fn is_leased(&self, number: Number, offset: u64) -> bool {
        self.numbered(number).and_then(|ledger| ledger.get(offset)).is_some_and(Open::is_leased)
    }

    /// Leases a batch again to a request that repeats its attempt id. The receipt handles and delivery counts stay the
    /// same.
    pub(crate) fn repeat(&mut self, pick: &Pick, token: Token, terms: &Terms, now: Millis) -> Option<Vec<u32>> {
        let attempt = terms.attempt?;
        let Batch { token: current, offsets: out, .. } = self.numbered(pick.number)?.batch_of(attempt, now)?;
        if current != token || !pick.due.iter().all(|offset| out.contains(offset)) {
            return None;
        }
        self.note_holder(pick.number, terms.hide, now);
        self.with(pick.number, |ledger| ledger.note_repeated(attempt));
        Some(self.lease_again(pick.number, (token, &pick.due), 0, terms.hide, now))
    }

    /// Gives up on a POP response that its consumer has requested again too often, with the same attempt id, and so
    /// evidently cannot read. `numbers` are the ledgers that its messages came from.
    ///
    /// Auto-renewed leases end. The delivery is counted only for a message that was alone in the response; the others
    /// are delivered one at a time from now on (INV-POP-12).
    pub(crate) fn on_unread(&mut self, numbers: &[Number], terms: &Terms, now: Millis) {
        let Some(attempt) = terms.attempt else { return };
        let batch = |number: &Number| Some((*number, self.numbered(*number)?.batch_of(attempt, now)?));
        let batches: Vec<_> = numbers.iter().filter_map(batch).collect();
        let was_alone = batches.iter().map(|(_, batch)| batch.offsets.len()).sum::<usize>() == 1;
        let (fewer, hidden_ms) = if was_alone { (0, UNREAD_PAUSE_MS) } else { (1, 0) };
        crate::sometimes!(!was_alone && !batches.is_empty(), "an unread batch was taken back without a retry");
        for (number, Batch { token, mut offsets, .. }) in batches {
            self.with(number, |ledger| ledger.note_unread(attempt, &offsets));
            offsets.retain(|offset| self.numbered(number).and_then(|ledger| ledger.get(*offset)?.holder()).is_some());
            if !offsets.is_empty() {
                self.lease_again(number, (token, &offsets), fewer, Hide::For(hidden_ms), now);
                self.wake(number);
            }
        }
    }

    /// Takes back a lease whose response was never sent: its messages are visible at once, and the delivery does not count.
    pub(crate) fn release(
        &mut self,
        number: Number,
        (token, offsets): (Token, &[u64]),
        attempt: Option<u64>,
        now: Millis,
    ) {
        // The client's retry of the request can arrive before the cancellation of the original, and then keeps the
        // lease.
        let is_repeated = self.numbered(number).zip(attempt).is_some_and(|(it, id)| it.is_repeated(id, token));
        if is_repeated && !self.canaries.has(Canary::PopCancelEndsRepeatedLease) {
            return;
        }
        self.lease_again(number, (token, offsets), 1, Hide::For(0), now);
        self.wake(number);
    }

    /// Like [`Book::release`], for one message that another broker received on a client's behalf but could not pass on
    /// to that client.
    pub(crate) fn take_back(&mut self, group: &str, handle: &Handle, attempt: Option<u64>, now: Millis) -> Validity {
        self.check(group, handle, now).map_or_else(std::convert::identity, |(number, _)| {
            self.release(number, (handle.token, &[handle.offset]), attempt, now);
            Validity::Valid
        })
    }

    pub(super) fn lease_again(
        &mut self,
        number: Number,
        (token, offsets): (Token, &[u64]),
        fewer: u32,
        hide: Hide,
        now: Millis,
    ) -> Vec<u32> {
        let Some(ledger) = self.numbered(number) else { return Vec::new() };
        let is_out = |open: &&Open| open.token == token && open.is_leased();
        let attempts =
            |offset: &u64| Some((*offset, ledger.get(*offset).filter(is_out)?.attempts.saturating_sub(fewer)));
        let messages: Vec<(u64, u32)> = offsets.iter().filter_map(attempts).collect();
        let next = ledger.next();
        let runs = Run::of(messages.iter().copied());
        let (hidden, moment) = hide.hidden(now);
        self.record(
            Op::Lease { number, from: next, to: next, is_ordered: ledger.is_ordered(), token, hidden, runs },
            moment,
        );
        messages.into_iter().map(|(_, attempts)| attempts).collect()
    }

    pub(super) fn of_handle(&self, group: &str, handle: &Handle) -> Option<&Ledger> {
        handle
            .incarnation
            .map_or_else(|| self.get(group, &handle.queue), |incarnation| self.of_incarnation(group, incarnation))
    }

    /// Validates a receipt handle, and returns its ledger's number and its message's state.
    pub(super) fn check(&self, group: &str, handle: &Handle, now: Millis) -> Result<(Number, Open), Validity> {
        let Some(ledger) = self.of_handle(group, handle) else {
            let compacted = handle.incarnation.and_then(|incarnation| self.compact_offset(group, incarnation));
            return Err(if compacted.is_some_and(|(_, next)| handle.offset < next) {
                Validity::Done
            } else {
                Validity::Stale
            });
        };
        if handle.offset >= ledger.next() {
            return Err(Validity::Stale);
        }
        let open = ledger.get(handle.offset).ok_or(Validity::Done)?;
        let is_latest = open.token == handle.token
            || self.canaries.has(Canary::PopHandleUnchecked)
            || self.canaries.has(Canary::PopTokenWithoutEpoch) && open.token.pop_time == handle.token.pop_time;
        crate::sometimes!(!is_latest, "a handle of an earlier delivery was used");
        match open.phase {
            // A handle that is newer than the acknowledged delivery is stale, not done: this broker may be a deposed
            // master that does not know that its successor has redelivered the message.
            Phase::Acked if handle.token.pop_time <= open.token.pop_time => Err(Validity::Done),
            _ if open.is_leased() && is_latest && now < open.deadline => Ok((ledger.number, *open)),
            _ => Err(Validity::Stale),
        }
    }

    pub(crate) fn ack(&mut self, group: &str, handle: &Handle, now: Millis) -> Validity {
        self.check(group, handle, now).map_or_else(std::convert::identity, |(number, _)| {
            self.finish(number, handle.offset, now);
            Validity::Valid
        })
    }

    /// Finishes a message, because it was acknowledged or its record cannot be read any more.
    pub(crate) fn finish(&mut self, number: Number, offset: u64, now: Millis) {
        self.record(Op::Ack { number, offset }, Moment::Live { now, holder: None });
        debug_invariant!(!self.is_leased(number, offset), "INV-POP-2: an acknowledged message can become due again");
        if self.numbered(number).is_some_and(Ledger::is_ordered) {
            self.wake(number);
        }
    }

    /// Changes a message's invisible time to `hidden_ms` from now. The handle stays valid.
    pub(crate) fn change(&mut self, group: &str, handle: &Handle, hidden_ms: u64, now: Millis) -> Validity {
        self.check(group, handle, now).map_or_else(std::convert::identity, |(number, _)| {
            self.record(Op::Change { number, offset: handle.offset, hidden_ms }, Moment::Live { now, holder: None });
            if !self.canaries.has(Canary::PopChangeWakesNobody) {
                self.wake(number);
            }
            Validity::Valid
        })
    }

    /// Like [`Book::change`], but the current delivery is not counted as an attempt.
    pub(crate) fn suspend(&mut self, group: &str, handle: &Handle, hidden_ms: u64, now: Millis) -> Validity {
        self.check(group, handle, now).map_or_else(std::convert::identity, |(number, _)| {
            crate::sometimes!("a delivery was suspended without being counted");
            self.lease_again(number, (handle.token, &[handle.offset]), 1, Hide::For(hidden_ms), now);
            self.wake(number);
            Validity::Valid
        })
    }

    /// Begins to dead-letter a message at its consumer's request. Returns `Ok(None)` if too many dead letters are being
    /// stored.
    pub(crate) fn give_up(
        &mut self,
        group: &str,
        handle: &Handle,
        now: Millis,
    ) -> Result<Option<DeadLettering>, Validity> {
        self.check(group, handle, now).map(|(number, _)| self.begin_dead_lettering(number, handle.offset))
    }

    /// Begins to dead-letter a queue's oldest unacknowledged message, whoever holds it. Returns `Ok(None)` like
    /// [`Book::give_up`], and `Err` if `offset` is not that message.
    ///
    /// The rest of a FIFO batch is taken back without a counted attempt. Its holder may hang, and the queue would wait
    /// for those leases too.
    pub(crate) fn skip(
        &mut self,
        group: &str,
        queue: &QueueKey,
        offset: u64,
        now: Millis,
    ) -> Result<Option<DeadLettering>, Validity> {
        let ledger = self.get(group, queue).filter(|ledger| ledger.open_offsets().next() == Some(offset));
        let ledger = ledger.ok_or(Validity::Stale)?;
        let number = ledger.number;
        let behind = ledger.open_offsets().skip(1).take_while(|_| ledger.is_ordered());
        let behind = Vec::from_iter(behind.filter_map(|offset| Some((ledger.get(offset)?.token, offset))));
        let Some(dead_lettering) = self.begin_dead_lettering(number, offset) else { return Ok(None) };
        for (token, offset) in behind {
            self.lease_again(number, (token, &[offset]), u32::MAX, Hide::For(0), now);
        }
        Ok(Some(dead_lettering))
    }

    /// Begins to dead-letter a message, if its invisible time is over and it has had `attempts_max` deliveries.
    pub(crate) fn exhaust(
        &mut self,
        number: Number,
        offset: u64,
        attempts_max: u32,
        now: Millis,
    ) -> Option<DeadLettering> {
        self.numbered(number)?.get(offset).filter(|open| open.is_due(now) && open.attempts >= attempts_max)?;
        self.clear_attempts_behind(number, offset, now);
        self.begin_dead_lettering(number, offset)
    }

    /// Marks a message as being dead-lettered. The caller must call [`Book::end_dead_lettering`] afterwards.
    fn begin_dead_lettering(&mut self, number: Number, offset: u64) -> Option<DeadLettering> {
        let open = *self
            .numbered(number)?
            .get(offset)
            .filter(|open| open.phase != Phase::DeadLettering && self.dead_letterings < DEAD_LETTERINGS_MAX)?;
        self.with(number, |ledger| ledger.put(offset, Open { phase: Phase::DeadLettering, ..open }));
        self.dead_letterings += 1;
        Some(DeadLettering { number, offset, attempts: open.attempts })
    }

    /// Whether the message is still being dead-lettered: a reset or retention may have removed it meanwhile.
    pub(crate) fn is_dead_lettering(&self, dead_lettering: &DeadLettering) -> bool {
        self.numbered(dead_lettering.number)
            .and_then(|ledger| ledger.get(dead_lettering.offset))
            .is_some_and(|open| open.phase == Phase::DeadLettering)
    }

    /// Completes dead-lettering. If `is_stored`, the dead letter is in the log after an [`Op::DeadLetter`], and the
    /// message is finished. Otherwise it is retried later.
    pub(crate) fn end_dead_lettering(&mut self, dead_lettering: &DeadLettering, is_stored: bool, now: Millis) {
        let DeadLettering { number, offset, .. } = *dead_lettering;
        self.dead_letterings = self.dead_letterings.saturating_sub(1);
        if !self.is_dead_lettering(dead_lettering) {
            return;
        }
        self.with(number, |ledger| match (is_stored, ledger.get(offset)) {
            (false, Some(&open)) => {
                let deadline = open.deadline.max(now.plus(DEAD_LETTER_RETRY_MS));
                ledger.put(offset, Open { phase: Phase::Leased, deadline, ..open });
            }
            _ => ledger.apply(&Op::Ack { number, offset }, Moment::Live { now, holder: None }),
        });
        self.wake(number);
    }
}
