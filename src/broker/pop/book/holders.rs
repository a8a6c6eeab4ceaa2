//! Auto-renewed POP leases. A *lease* is the time for which a delivered message stays invisible. An auto-renewed one
//! lasts while its client is active, at any broker and on any connection (INV-POP-11).
//!
//! The journal records only that a lease is renewable. Its holder and its deadline are kept in memory.

use std::collections::BTreeSet;

use sha1::{Digest, Sha1};

use super::{Book, Handle, Terms, Validity};
use crate::broker::pop::ledger::{Moment, Open, Phase};
use crate::broker::pop::{HELD_AFTER_LOSS_MS, Hide, Number, Op};
use crate::env::{Canary, Millis, debug_invariant};

/// The longest time for which automatic renewal keeps a message invisible.
const HELD_MS_MAX: i64 = 3 * 3_600_000;
/// This long before an inactive client's messages are to become visible again, their automatic renewal is replaced by a
/// fixed deadline. It is longer than the interval between scans for inactive clients, so the deadline is not missed.
const NOTICE_MS: u64 = 2_000;

/// Identifies the gRPC client that holds a lease: a digest of its client id and its user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Holder(u64);

impl Holder {
    pub(crate) fn of(client_id: &str, user: Option<&str>) -> Holder {
        let user = user.unwrap_or_default();
        let digest = Sha1::new().chain_update(user.len().to_be_bytes()).chain_update(user).chain_update(client_id);
        Holder(u64::from_be_bytes(*digest.finalize().first_chunk().expect("a digest has 20 bytes")))
    }
}

#[derive(Debug)]
pub(super) struct Holdings {
    /// The time of the client's last activity.
    seen: Millis,
    /// The ledgers (one group's POP state in one queue each) in which the client has had auto-renewed messages.
    ledgers: BTreeSet<Number>,
    /// The attempt id of the client's last batch from lite topics, and the ledgers that the batch came from.
    lite_batch: Option<(u64, Vec<Number>)>,
}

impl Book {
    pub(super) fn note_holder(&mut self, number: Number, hide: Hide, now: Millis) {
        if let Hide::WhileAlive(holder) = hide {
            let holdings = self.holders.entry(holder).or_insert(Holdings {
                seen: now,
                ledgers: BTreeSet::new(),
                lite_batch: None,
            });
            holdings.seen = now;
            if holdings.ledgers.insert(number) && holdings.ledgers.len() > self.ledgers.len() {
                holdings.ledgers.retain(|number| self.ledgers.contains_key(number));
            }
        }
    }

    /// Remembers the ledgers (the POP state of one lite topic each) from which a push consumer got its latest batch, so
    /// that [`Book::on_lite_attempt`] can take the batch back.
    pub(crate) fn note_lite_batch(&mut self, terms: &Terms, numbers: Vec<Number>) {
        if let (Hide::WhileAlive(holder), Some(attempt)) = (terms.hide, terms.attempt) {
            self.holders.entry(holder).and_modify(|holdings| holdings.lite_batch = Some((attempt, numbers)));
        }
    }

    /// Takes back a push consumer's last batch from lite topics if a request repeats its attempt id, which shows that
    /// the client never read it. Otherwise those lite topics would stay blocked for hours.
    pub(crate) fn on_lite_attempt(&mut self, terms: &Terms, now: Millis) {
        let Hide::WhileAlive(holder) = terms.hide else { return };
        let last = self.holders.get_mut(&holder).map(|holdings| &mut holdings.lite_batch);
        if let Some((_, numbers)) = last.and_then(|last| last.take_if(|(attempt, _)| Some(*attempt) == terms.attempt)) {
            crate::sometimes!("a lite push consumer repeated its attempt id");
            self.on_unread(&numbers, terms, now);
        }
    }

    /// Extends a message's lease for as long as the client `holder` stays active. Returns `Stale` once the consumer has
    /// changed the invisible time.
    pub(crate) fn renew(&mut self, group: &str, handle: &Handle, holder: Holder, now: Millis) -> Validity {
        let (number, open) = match self.check(group, handle, now) {
            Ok(found) => found,
            Err(validity) => return validity,
        };
        match open.phase {
            Phase::Held(known) if known == holder => return Validity::Valid,
            Phase::Renewable(Some(known)) if known == holder => {}
            Phase::Renewable(None) => self.note_holder(number, Hide::WhileAlive(holder), now),
            _ if self.canaries.has(Canary::PopRenewalUndoesChange) => {}
            _ => return Validity::Stale,
        }
        debug_invariant!(!open.is_returned, "INV-POP-11: a renewal undoes a consumer's change");
        let held = Open { phase: Phase::Held(holder), deadline: now.plus(HELD_MS_MAX), ..open };
        self.with(number, |ledger| ledger.put(handle.offset, held));
        Validity::Valid
    }

    /// Records that the message of `handle` was in the response to the POP request with the id `attempt`, so that a
    /// retry of that request gets it again. A new master may not know this, because the old master sent the response.
    pub(crate) fn learn_attempt(&mut self, group: &str, handle: &Handle, attempt: u64) {
        if let Some(number) = self.of_handle(group, handle).map(|ledger| ledger.number) {
            self.with(number, |ledger| ledger.add_to_batch(attempt, handle.token, handle.offset));
        }
    }

    pub(crate) fn on_holder_seen(&mut self, holder: Holder, now: Millis) {
        self.holders.entry(holder).and_modify(|holdings| holdings.seen = now);
    }

    /// Releases the messages of a client that has announced its shutdown. They become visible in `hidden_ms`, and their
    /// deliveries are not counted as failures.
    pub(crate) fn on_holder_terminated(&mut self, holder: Holder, hidden_ms: u64, now: Millis) {
        for number in self.holders.remove(&holder).into_iter().flat_map(|holdings| holdings.ledgers) {
            for offset in self.numbered(number).map(|ledger| ledger.held_by(holder, now)).unwrap_or_default() {
                let Some(&Open { token, .. }) = self.numbered(number).and_then(|it| it.get(offset)) else { continue };
                self.lease_again(number, (token, &[offset]), 1, Hide::For(hidden_ms), now);
                self.wake(number);
            }
        }
    }

    /// Makes the unacknowledged messages of a client that has become inactive visible in `hidden_ms`. Their deliveries
    /// count towards the retry limit, because one of the messages may have crashed the client.
    pub(crate) fn on_holder_gone(&mut self, holder: Holder, hidden_ms: u64, now: Millis) {
        for number in self.holders.remove(&holder).into_iter().flat_map(|holdings| holdings.ledgers) {
            for offset in self.numbered(number).map(|ledger| ledger.held_by(holder, now)).unwrap_or_default() {
                self.record(Op::Change { number, offset, hidden_ms }, Moment::Live { now, holder: None });
                self.wake(number);
            }
        }
    }

    /// Ends the leases of clients that have been inactive for [`HELD_AFTER_LOSS_MS`]. Call it every second.
    pub(crate) fn expire_holders(&mut self, now: Millis) {
        let left_ms = |holdings: &Holdings| HELD_AFTER_LOSS_MS.saturating_sub(now.since(holdings.seen));
        let all = self.holders.iter().map(|(holder, holdings)| (*holder, left_ms(holdings)));
        for (holder, left_ms) in all.filter(|(_, left_ms)| *left_ms <= NOTICE_MS).collect::<Vec<_>>() {
            crate::sometimes!("a push consumer fell silent");
            self.on_holder_gone(holder, left_ms, now);
        }
    }
}
