//! Selects the offsets that a POP receive reads: redeliveries that are due, and new messages.

use std::sync::Arc;

use super::read::{Candidate, Reading, Subscription};
use super::sources::Sources;
use crate::broker::clients::GroupFilters;
use crate::broker::pop::{Batch, Book, Offer, Terms, Token};
use crate::env::{Millis, Rng};

/// How often a POP receive checks again, in ms, when it waits for something that sends no wake-up: for the group's
/// unacknowledged messages to drop below `popOpenMax`, for this broker to be allowed to deliver FIFO messages, or for
/// another member to take a message.
pub(super) const RESCAN_MS: i64 = 100;

/// The messages available to a POP receive at one moment, according to the group's delivery state.
#[derive(Default)]
pub(super) struct Candidates {
    pub queues: Vec<Candidate>,
    /// Set if the client has retried a receive, with the same attempt id, whose batch is still leased. Holds the token
    /// that identifies that delivery in receipt handles, and how often the receive was repeated.
    pub repeats: Option<(Token, u32)>,
    /// How many more unacknowledged messages the group may have (`popOpenMax`).
    pub room: usize,
    /// The number of never-delivered messages in all queues.
    pub unread: u64,
    /// The queues to watch while long polling: each one's index in the receive's list of queues, and its next
    /// undelivered offset.
    pub watched: Vec<(usize, u64)>,
    /// The latest time at which a waiting receive must check again.
    pub changes_at: Option<Millis>,
}

impl Candidates {
    pub(super) fn at(book: &Book, sources: &Sources, terms: &Terms, open_max: usize, now: Millis) -> Candidates {
        let group = sources.group.name();
        let mut candidates = Candidates { room: book.room(group, open_max), ..Candidates::default() };
        let mut repeated = Vec::new();
        for (index, source) in sources.queues.iter().enumerate() {
            let Some(ledger) = book.get(group, &source.key) else {
                candidates.again_at(now.plus(RESCAN_MS));
                continue;
            };
            let candidate =
                |offer, new_from| Candidate { source: source.clone(), number: ledger.number, offer, new_from };
            if let Some(Batch { token, offsets: due, repeats }) =
                terms.attempt.and_then(|attempt| ledger.batch_of(attempt, now))
            {
                let (first, most) = candidates.repeats.get_or_insert((token, repeats));
                if *first == token {
                    *most = repeats.max(*most);
                    repeated.push(candidate(Offer { due, ..Offer::default() }, None));
                }
            }
            let offer = ledger.offer(terms.is_ordered, terms.attempts_max, now);
            let unread = source.queue.max().0.saturating_sub(ledger.next());
            candidates.unread += unread;
            offer.changes_at.into_iter().for_each(|at| candidates.again_at(at));
            match (offer.takes_new, candidates.room) {
                (true, 1..) => candidates.watched.push((index, ledger.next())),
                (true, 0) => candidates.again_at(now.plus(RESCAN_MS)),
                (false, _) => {}
            }
            let new_from = (offer.takes_new && unread > 0 && candidates.room > 0).then_some(ledger.next());
            if new_from.is_some() || !offer.due.is_empty() || !offer.exhausted.is_empty() {
                candidates.queues.push(candidate(offer, new_from));
            }
        }
        if candidates.repeats.is_some() {
            candidates.queues = repeated;
        }
        candidates
    }

    pub(super) fn again_at(&mut self, at: Millis) {
        self.changes_at = Some(self.changes_at.map_or(at, |earlier| earlier.min(at)));
    }

    pub(super) fn has_messages(&self) -> bool {
        self.queues.iter().any(|candidate| candidate.new_from.is_some() || !candidate.offer.due.is_empty())
    }

    /// The number of new messages, and of those that are due again.
    pub(super) fn backlog(&self) -> u64 {
        self.unread + self.queues.iter().map(|candidate| candidate.offer.due.len() as u64).sum::<u64>()
    }

    /// Handles a message that must be delivered alone, because the client may have failed to decode an earlier response
    /// that held it. Keeps either only that message, or only the others. The choice is random, so that neither starves.
    pub(super) fn isolate_suspect(&mut self, rng: &dyn Rng) {
        let Some(at) = self.queues.iter().position(|candidate| candidate.offer.is_alone) else { return };
        let suspect = Candidate { new_from: None, ..self.queues[at].clone() };
        self.queues.iter_mut().filter(|other| other.offer.is_alone).for_each(|other| other.offer.due.clear());
        if !self.has_messages() || rng.next_u64() & 1 == 0 {
            self.queues = vec![suspect];
        }
    }

    /// Plans the read of these candidates. Redeliveries go first, but take at most half of a batch while new messages
    /// wait.
    pub(super) fn reading(
        &mut self,
        subscription: &Arc<Subscription>,
        group_filters: Option<GroupFilters>,
        messages_max: usize,
        is_ordered: bool,
    ) -> Reading {
        let has_new = !is_ordered && self.queues.iter().any(|candidate| candidate.new_from.is_some());
        let due_max = if has_new { messages_max.div_ceil(2) } else { messages_max };
        let mut candidates = std::mem::take(&mut self.queues);
        let all_due: usize = candidates.iter().map(|candidate| candidate.offer.due.len()).sum();
        let due = all_due.min(due_max);
        crate::sometimes!(all_due > due_max && due_max < messages_max, "retries left half of a batch to new messages");
        if due > 0 && due == messages_max {
            candidates.retain(|candidate| !candidate.offer.due.is_empty());
        }
        let new_max = self.room.min(messages_max - due);
        Reading { candidates, subscription: Arc::clone(subscription), group_filters, messages_max, due_max, new_max }
    }
}
