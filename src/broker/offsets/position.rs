//! One consumer group's offsets in one queue, and how commits, pulls and resets change them.
//!
//! ```text
//!             reset              pull: answered with the target      pull at the target
//! Free ───────────────▶ Waiting ───────────────────────▶ Answered ───────────────────▶ Settling ──▶ Free
//!   commits apply         commits are ignored              only the target applies      only the last
//!                                                                                      puller's apply
//! ```
//!
//! The diagram shows the phases of an offset reset, and below each which commits are applied. In `Settling`, those are
//! only the commits of the member that pulled the queue last.
//!
//! RocketMQ forgets a reset as soon as it has responded to one pull with it. A client that had not yet processed that
//! response, or crashed on it, then restored the old offset with its next commit.

use std::ops::Range;
use std::sync::Arc;

use super::check::{Account, Frontier};
use super::{Activity, HandOver};
use crate::env::{Millis, debug_invariant};
use crate::proto::body::misses::MissCause;

/// How long a reset is protected against older commits after the first pull response that reports it, and again after
/// the group has moved. Old Java clients wait 10 s before they act on that response, and commit the old offset twice
/// meanwhile.
pub const RESET_GUARD_MS: u64 = 60_000;

/// The most members that are remembered as already notified of a reset.
const NOTIFIED_MAX: usize = 256;

/// The sender of a commit or a pull.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Who<'a> {
    /// A registered member of the group, by client id.
    Member(&'a Arc<str>),
    /// A connection without a member of this group: admin tools, clients that do not register.
    Other,
}

impl Who<'_> {
    fn is(&self, client: &str) -> bool {
        matches!(self, Who::Member(member) if &***member == client)
    }

    fn client(&self) -> Option<Arc<str>> {
        match self {
            Who::Member(client) => Some(Arc::clone(client)),
            Who::Other => None,
        }
    }
}

/// The result of an offset commit. All but [`Commit::Locked`] and [`Commit::NoRoom`] get the response code SUCCESS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Commit {
    /// The commit was applied.
    Stored,
    /// The commit was ignored because a reset is in progress; the response's remark says so.
    Resetting,
    /// The commit was ignored: it came from a member that no longer consumes the queue, and would have overwritten the
    /// offset of the member that does now.
    Late {
        /// The committed offset, which is unchanged.
        kept: i64,
    },
    /// The commit was refused: the queue is locked, and the sender's connection belongs to no registered member. The
    /// sender may be a former lock holder that has reconnected.
    Locked,
    /// The offset table is full.
    NoRoom,
}

#[derive(Debug, Default)]
pub(super) struct Position {
    committed: Option<i64>,
    pulled: Option<i64>,
    last_puller: Option<Arc<str>>,
    /// The reset in progress; boxed, because it is rare.
    reset: Option<Box<Reset>>,
    /// On a slave: until this time, a lower offset from the master is ignored.
    kept_until: Option<Millis>,
    /// On a slave: the kept offset was copied from an earlier process of the master, not committed here.
    is_copy: bool,
    /// Whether a commit has lowered the offset, or a reset has set it, since this process started.
    is_rewound: bool,
    /// On a slave: the offset was above the end of the queue while the master was unreachable.
    beyond_log: bool,
    /// The queue's current consumer and its rate; `None` until a member has pulled or committed.
    activity: Option<Box<Activity>>,
    /// This process has given the group its first offset, and nobody has committed since.
    is_untouched: bool,
    /// The messages already acknowledged by POP, after a switch to pulling. Cleared when a commit passes them, or a
    /// member seeks to an earlier offset.
    hand_over: Option<Box<HandOver>>,
    pub frontier: Frontier,
    pub account: Option<Box<Account>>,
}

#[derive(Debug)]
struct Reset {
    target: i64,
    phase: Phase,
    /// In a reset to a higher offset: the member that consumed the queue before. It must be told of the reset even if
    /// its next pull is exactly at the target, because it may still hold earlier messages.
    overtaken: Option<Arc<str>>,
}

#[derive(Debug)]
enum Phase {
    Waiting,
    Answered {
        first: Millis,
    },
    Settling {
        since: Millis,
        /// The members that were notified of the reset, or started at its target. Their pulls are not redirected again,
        /// so members of a broadcasting group, which all pull the same queue, are moved once and not for ever.
        notified: Vec<Arc<str>>,
    },
}

impl Position {
    pub(super) fn at(committed: i64) -> Position {
        Position { committed: Some(committed), ..Position::default() }
    }

    /// Sets the first committed offset: `offset`, or an earlier one at which a member has already pulled.
    pub(super) fn begin_at(&mut self, offset: i64) {
        self.committed = Some(self.pulled.map_or(offset, |pulled| pulled.min(offset).max(0)));
        self.is_untouched = true;
    }

    pub(super) fn set(&mut self, offset: i64) {
        self.committed = Some(offset);
    }

    pub(super) fn account(&mut self) -> &mut Account {
        self.account.get_or_insert_default()
    }

    /// Sets the position of a group that consumes the queue by POP. Of all else, only its misses stay.
    pub(super) fn follow_ledger(&mut self, offset: i64) {
        *self = Position { frontier: Frontier::OPEN, account: self.take_misses(), ..Position::at(offset) };
    }

    /// Takes the account, and returns a new one with only its misses. Those in a removed queue end: POP consumers read
    /// such a queue, and after a clone they are found anew.
    fn take_misses(&mut self) -> Option<Box<Account>> {
        let mut misses = self.account.take()?.misses;
        misses.end(0..i64::MAX, |miss| miss.cause == MissCause::RemovedQueue);
        let mut account = Box::<Account>::default();
        account.misses = misses;
        (!account.is_empty()).then_some(account)
    }

    pub(super) fn is_untouched(&self) -> bool {
        self.is_untouched
    }

    /// Switches the queue from POP to pulling by `member`. A reset in progress overrides the earlier acknowledgements.
    pub(super) fn hand_over(&mut self, member: &Arc<str>, hand_over: HandOver, now: Millis) {
        if self.reset.is_none() {
            self.committed = Some(hand_over.required_from(hand_over.received.start).start);
            self.hand_over = Some(Box::new(hand_over));
            self.frontier = Frontier::OPEN;
        }
        self.active(member, now).on_pull(member, now);
    }

    pub(super) fn take_hand_over(&mut self) -> Option<HandOver> {
        self.hand_over.take().map(|boxed| *boxed)
    }

    pub(super) fn required_from(&self, from: i64) -> Option<Range<i64>> {
        Some(self.hand_over.as_ref()?.required_from(from))
    }

    /// The committed offset. A negative one counts as none.
    pub(super) fn committed(&self) -> Option<i64> {
        self.committed.filter(|offset| *offset >= 0)
    }

    pub(super) fn pulled(&self) -> Option<i64> {
        self.pulled
    }

    /// Applies a commit unless it is stale. `holder` is the client that holds the queue's lock, if any: only it may
    /// commit.
    pub(super) fn commit(&mut self, offset: i64, by: Who<'_>, holder: Option<&str>, now: Millis) -> Commit {
        self.end_guard(now);
        if holder.is_some() && by == Who::Other {
            return Commit::Locked;
        }
        match self.reset.as_deref_mut() {
            Some(Reset { phase: Phase::Waiting, .. }) => return Commit::Resetting,
            Some(Reset { phase: Phase::Answered { .. }, target, .. }) if offset != *target => return Commit::Resetting,
            Some(reset @ Reset { phase: Phase::Answered { .. }, .. }) => {
                reset.settle(by, now);
                self.last_puller = by.client();
            }
            Some(Reset { phase: Phase::Settling { .. }, .. }) | None => {}
        }
        let not_last = self.last_puller.as_ref().is_some_and(|last| !by.is(last));
        if by == Who::Other && not_last && self.reset.is_some() {
            // The sender is not a registered member. It may be the queue's former consumer on a new connection, with an
            // offset from before the reset.
            return Commit::Resetting;
        }
        if matches!(by, Who::Member(_)) {
            let not_holder = holder.is_some_and(|holder| !by.is(holder));
            let lowers = self.committed().is_some_and(|committed| offset < committed);
            if not_holder || (not_last && (lowers || self.reset.is_some())) {
                return Commit::Late { kept: self.committed().unwrap_or(0) };
            }
        }
        let is_rewind = by == Who::Other && self.committed > Some(offset);
        self.hand_over.take_if(|it| is_rewind || !it.received.contains(&offset));
        let offset = self.required_from(offset).map_or(offset, |owed| owed.start);
        self.assert_commit(offset, by, holder);
        self.is_untouched = false;
        self.is_rewound |= self.committed > Some(offset);
        self.committed = Some(offset);
        if let Who::Member(member) = by {
            self.active(member, now).on_commit(member, offset, now);
        }
        Commit::Stored
    }

    /// The offset to which a reset sends a pull at `from`. That pull is not served, and its commit is ignored.
    #[inline]
    pub(super) fn redirect(&mut self, from: i64, by: Who<'_>, now: Millis) -> Option<i64> {
        self.end_guard(now);
        self.reset.as_mut()?.pull(from, by, self.committed, now)
    }

    /// Records a pull that is served.
    #[inline]
    pub(super) fn on_pull(&mut self, from: i64, by: Who<'_>, now: Millis) {
        self.pulled = Some(from);
        if let Who::Member(member) = by {
            self.hand_over.take_if(|it| from < it.received.start);
            self.active(member, now).on_pull(member, now);
        }
        // A puller that is not a registered member may be the queue's former consumer on a new connection, with an
        // offset from before the reset.
        let is_doubtful = by == Who::Other && self.reset.is_some();
        if !is_doubtful && !self.last_puller.as_ref().is_some_and(|last| by.is(last)) {
            self.last_puller = by.client();
        }
    }

    pub(super) fn activity(&self) -> Option<&Activity> {
        self.activity.as_deref()
    }

    #[inline]
    fn active(&mut self, member: &Arc<str>, now: Millis) -> &mut Activity {
        let done = self.committed().or(self.pulled).unwrap_or(0);
        self.activity.get_or_insert_with(|| Box::new(Activity::new(member, done, now)))
    }

    pub(super) fn reset(&mut self, target: i64) {
        let owner = self.last_puller.take().filter(|_| self.committed < Some(target));
        let overtaken = owner.or_else(|| self.reset.take()?.overtaken);
        let reset = Some(Box::new(Reset { target, phase: Phase::Waiting, overtaken }));
        let replays_to = self.undone_by(target);
        let was_skipping = self.account.as_deref().is_some_and(|account| account.skips_to.is_some());
        let skips_to = (was_skipping || self.committed().is_some_and(|offset| offset < target)).then_some(target);
        // A miss ends when the group gets its messages. The reset may be undone before that.
        let mut account = self.take_misses();
        if replays_to.or(skips_to).is_some() {
            let account = account.get_or_insert_default();
            (account.replays_to, account.skips_to) = (replays_to, skips_to);
        }
        *self = Position { pulled: Some(target), reset, is_rewound: true, account, ..Position::at(target) };
    }

    pub(super) fn is_rewound(&self) -> bool {
        self.is_rewound
    }

    pub(super) fn is_resetting(&self) -> bool {
        self.reset.is_some()
    }

    /// Whether a reset waits for the first pull that can be told of it.
    pub(super) fn is_reset_untold(&self) -> bool {
        self.reset.as_ref().is_some_and(|reset| matches!(reset.phase, Phase::Waiting))
    }

    /// The target offset of a reset, until the group has moved there.
    pub(super) fn pending_reset(&self) -> Option<i64> {
        let reset = self.reset.as_deref()?;
        (!matches!(reset.phase, Phase::Settling { .. })).then_some(reset.target)
    }

    /// The part that is saved and replicated: the committed offset and the target of a pending reset.
    pub(super) fn saved(&self) -> (Option<i64>, Option<i64>) {
        (self.committed, self.pending_reset())
    }

    /// At a slave, copies the master's pending reset, or its end (`None`). Returns whether anything changed.
    pub(super) fn follow_reset(&mut self, target: Option<i64>) -> bool {
        let pending = self.pending_reset();
        match target {
            Some(target) if pending != Some(target) => self.reset(target),
            None if pending.is_some() => self.reset = None,
            _ => return false,
        }
        true
    }

    /// At a slave, copies the master's offset, unless it is lower and the local one is still protected. Returns whether
    /// the offset changed.
    pub(super) fn follow(&mut self, offset: i64, now: Millis) -> bool {
        if self.is_kept(now) && self.committed().is_some_and(|own| own > offset) {
            return false;
        }
        self.kept_until = None;
        self.committed.replace(offset) != Some(offset)
    }

    /// Lowers the committed offset, and any reset's target, to the queue's `end`.
    pub(super) fn lower(&mut self, end: i64) {
        self.committed = Some(end);
        self.kept_until = None;
        if let Some(reset) = &mut self.reset {
            reset.target = reset.target.min(end);
        }
    }

    /// On a slave, protects an applied commit against lower offsets from the master until `until`.
    pub(super) fn keep(&mut self, commit: Commit, until: Option<Millis>) {
        if commit == Commit::Stored && until.is_some() {
            self.kept_until = until;
            self.is_copy = false;
        }
    }

    /// On a slave, protects this offset until `until` against a lower one from the master, which may have lost its
    /// latest offsets in a restart.
    pub(super) fn keep_over_restart(&mut self, now: Millis, until: Millis) {
        self.is_copy |= !self.is_kept(now);
        self.kept_until = Some(until);
    }

    /// Whether the protected offset was copied from the master before its restart, rather than committed at this slave.
    pub(super) fn is_kept_copy(&self, now: Millis) -> bool {
        self.is_copy && self.is_kept(now)
    }

    /// Ends the protection against lower offsets from the master.
    pub(super) fn keep_nothing(&mut self) {
        self.kept_until = None;
    }

    /// Ends the protection against lower offsets from the master at `until` at the latest.
    pub(super) fn keep_at_most(&mut self, until: Millis) {
        self.kept_until = self.kept_until.map(|kept| kept.min(until));
    }

    /// Stops protecting an offset that is above the queue's `end`: it covers messages that the next master may not
    /// have, and whose offsets will be reused.
    pub(super) fn unprotect_beyond(&mut self, end: i64) {
        if self.committed.is_some_and(|own| own > end) {
            self.kept_until = None;
            self.beyond_log = true;
        }
    }

    /// Returns and clears the flag that [`unprotect_beyond`](Self::unprotect_beyond) found the offset above the queue's
    /// end.
    pub(super) fn take_beyond_log(&mut self) -> bool {
        std::mem::take(&mut self.beyond_log)
    }

    /// Extends a current protection against lower offsets from the master indefinitely.
    pub(super) fn keep_indefinitely(&mut self, now: Millis) {
        if self.is_kept(now) {
            self.kept_until = Some(Millis(i64::MAX));
        }
    }

    /// Whether this slave's offset is currently protected against a lower one from the master.
    pub(super) fn is_kept(&self, now: Millis) -> bool {
        self.kept_until.is_some_and(|until| now < until)
    }

    /// Asserts the invariants just before a commit of `offset` is applied.
    fn assert_commit(&self, offset: i64, by: Who<'_>, holder: Option<&str>) {
        let may_lower = || by == Who::Other || self.last_puller.as_ref().is_none_or(|last| by.is(last));
        debug_invariant!(
            self.committed() <= Some(offset) || may_lower(),
            "INV-OFF-1: a member that is not the last puller moves an offset back"
        );
        debug_invariant!(
            holder.is_none_or(|holder| by.is(holder)),
            "INV-ORD-2: somebody commits in a queue that another member has locked"
        );
        debug_invariant!(
            self.pending_reset().is_none(),
            "INV-ORD-3: a commit counts before the group has taken up its reset"
        );
    }

    fn end_guard(&mut self, now: Millis) {
        let over = self.reset.as_ref().is_some_and(|reset| match reset.phase {
            Phase::Waiting => false,
            Phase::Answered { first: since } | Phase::Settling { since, .. } => now.since(since) > RESET_GUARD_MS,
        });
        if over {
            self.reset = None;
        }
    }
}

impl Reset {
    fn pull(&mut self, from: i64, by: Who<'_>, committed: Option<i64>, now: Millis) -> Option<i64> {
        let target = self.target;
        let must_notify = self.overtaken.take_if(|owner| by.is(owner)).is_some();
        match &mut self.phase {
            Phase::Waiting | Phase::Answered { .. } if from == target && !must_notify => {
                self.settle(by, now);
                None
            }
            Phase::Waiting => {
                self.phase = Phase::Answered { first: now };
                Some(target)
            }
            Phase::Answered { .. } => Some(target),
            // A member that was assigned the queue after the reset pulls between the target and the committed offset.
            // One that pulls elsewhere still has its offset from before the reset. Redirect it: otherwise it would
            // become the member that pulled last, whose commits are accepted.
            Phase::Settling { notified, .. } => {
                let client = by.client().filter(|client| !notified.contains(client))?;
                let committed = committed.unwrap_or(target);
                if notified.len() < NOTIFIED_MAX {
                    notified.push(client);
                }
                (!(target..=committed).contains(&from)).then_some(committed)
            }
        }
    }

    fn settle(&mut self, by: Who<'_>, now: Millis) {
        self.phase = Phase::Settling { since: now, notified: by.client().into_iter().collect() };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Millis = Millis(1000);

    impl Position {
        fn pull(&mut self, from: i64, by: Who<'_>, now: Millis) -> Option<i64> {
            let target = self.redirect(from, by, now);
            if target.is_none() {
                self.on_pull(from, by, now);
            }
            target
        }
    }

    fn clients() -> (Arc<str>, Arc<str>) {
        ("a".into(), "b".into())
    }

    /// Regression test: after a rebalance gave the queue from member A to member B, a late commit of A lowered B's committed
    /// offset.
    #[test]
    fn a_late_commit_of_the_former_owner_does_not_lower() {
        let (a, b) = clients();
        let mut position = Position::at(100);
        assert_eq!(position.pull(100, Who::Member(&a), NOW), None);
        assert_eq!(position.pull(100, Who::Member(&b), NOW), None);
        assert_eq!(position.commit(200, Who::Member(&b), None, NOW), Commit::Stored);
        assert_eq!(position.commit(100, Who::Member(&a), None, NOW), Commit::Late { kept: 200 });
        assert_eq!(position.commit(200, Who::Member(&a), None, NOW), Commit::Stored, "lowers nothing");
        assert_eq!(position.commit(150, Who::Member(&b), None, NOW), Commit::Stored, "the owner may go back");
        assert_eq!(position.commit(50, Who::Other, None, NOW), Commit::Stored, "a tool may go back");
        assert_eq!(position.committed(), Some(50));
    }

    /// After a restart, the broker does not know which member pulled the queue last. It then accepts any
    /// member's commit of a lower offset: duplicates are safer than losses.
    #[test]
    fn without_a_known_owner_a_member_may_go_back() {
        let (a, _) = clients();
        let mut position = Position::at(100);
        assert_eq!(position.commit(90, Who::Member(&a), None, NOW), Commit::Stored);
    }

    #[test]
    fn of_a_locked_queue_only_the_holder_commits() {
        let (a, b) = clients();
        let mut position = Position::at(100);
        assert_eq!(position.commit(200, Who::Member(&a), Some("b"), NOW), Commit::Late { kept: 100 });
        assert_eq!(position.commit(110, Who::Member(&b), Some("b"), NOW), Commit::Stored);
        assert_eq!(position.commit(90, Who::Member(&b), Some("b"), NOW), Commit::Stored);
        assert_eq!(position.commit(80, Who::Other, Some("b"), NOW), Commit::Locked, "it may be a former holder");
        assert_eq!(position.commit(80, Who::Other, None, NOW), Commit::Stored);
    }

    /// Regression test: the consumer whose pull learned of the reset crashed; the old offset came back, and lower commits were
    /// refused.
    #[test]
    fn a_reset_survives_the_consumer_that_fetched_it() {
        let (a, b) = clients();
        let mut position = Position::at(100);
        position.pull(100, Who::Member(&a), NOW);
        position.reset(40);
        assert_eq!(position.pull(100, Who::Member(&a), NOW), Some(40));
        assert_eq!(position.pull(40, Who::Member(&b), NOW), None, "another starts where it was told");
        assert_eq!(position.commit(45, Who::Member(&b), None, NOW), Commit::Stored);
        assert_eq!(position.committed(), Some(45));
    }

    /// Regression test: the running consumer's next commit undid the reset.
    #[test]
    fn commits_of_the_old_offset_do_not_undo_a_reset() {
        let (a, b) = clients();
        let mut position = Position::at(500);
        position.pull(500, Who::Member(&a), NOW);
        position.reset(100);
        assert_eq!(position.commit(510, Who::Member(&a), None, NOW), Commit::Resetting);
        assert_eq!(position.pull(520, Who::Member(&a), NOW), Some(100));
        assert_eq!(position.commit(520, Who::Member(&a), None, NOW), Commit::Resetting, "4.x acts after 10 s only");
        assert_eq!(position.pull(520, Who::Member(&a), NOW), Some(100), "the first answer got lost");
        assert_eq!(position.pull(100, Who::Member(&b), NOW), None);
        assert_eq!(position.commit(520, Who::Member(&a), None, NOW), Commit::Late { kept: 100 });
        assert_eq!(position.pull(520, Who::Member(&a), NOW), Some(100), "a former owner is told as well");
        assert_eq!(position.commit(130, Who::Member(&b), None, NOW), Commit::Stored);
        let later = NOW.plus(60_001);
        assert_eq!(position.commit(140, Who::Member(&a), None, later), Commit::Stored, "the guard ends");
    }

    #[test]
    fn members_of_a_broadcasting_group_are_moved_once_each() {
        let (a, b) = clients();
        let mut position = Position::at(500);
        position.reset(100);
        assert_eq!(position.pull(500, Who::Member(&a), NOW), Some(100));
        assert_eq!(position.pull(100, Who::Member(&a), NOW), None);
        assert_eq!(position.pull(700, Who::Member(&b), NOW), Some(100));
        assert_eq!(position.pull(100, Who::Member(&b), NOW), None);
        for from in [132, 164, 196] {
            assert_eq!(position.pull(from, Who::Member(&a), NOW), None);
            assert_eq!(position.pull(from, Who::Member(&b), NOW), None);
        }
    }

    #[test]
    fn a_pull_before_the_first_heartbeat_does_not_undo_a_reset() {
        let (a, _) = clients();
        let mut position = Position::at(900);
        position.reset(0);
        position.pull(0, Who::Member(&a), NOW);
        position.pull(900, Who::Other, NOW);
        assert_eq!(position.commit(900, Who::Other, None, NOW), Commit::Resetting);
    }

    #[test]
    fn a_client_that_never_obeys_is_not_held_up_for_ever() {
        let (a, _) = clients();
        let mut position = Position::at(500);
        position.reset(100);
        assert_eq!(position.pull(500, Who::Member(&a), NOW), Some(100));
        assert_eq!(position.pull(500, Who::Member(&a), NOW.plus(60_000)), Some(100));
        assert_eq!(position.pull(500, Who::Member(&a), NOW.plus(60_001)), None);
        assert_eq!(position.commit(501, Who::Member(&a), None, NOW.plus(60_001)), Commit::Stored);
    }

    /// For all sequences of five steps by a former and a new owner: the old offset never comes back,
    /// unless the former owner keeps pulling there after it was notified of the reset.
    #[test]
    fn all_short_histories() {
        let (a, b) = clients();
        for history in 0..4u32.pow(5) {
            let mut position = Position::at(500);
            position.pull(500, Who::Member(&a), NOW);
            position.reset(100);
            let mut steps = history;
            let mut notified = 0;
            let mut insists = false;
            for _ in 0..5 {
                match steps % 4 {
                    0 => match position.pull(510, Who::Member(&a), NOW) {
                        Some(_) => notified += 1,
                        None => insists = true,
                    },
                    1 => drop(position.commit(510, Who::Member(&a), None, NOW)),
                    2 => drop(position.pull(100, Who::Member(&b), NOW)),
                    _ => drop(position.commit(120, Who::Member(&b), None, NOW)),
                }
                steps /= 4;
                assert!(insists || matches!(position.committed(), Some(100 | 120)), "history {history}");
                assert!(!insists || notified > 0, "history {history}");
            }
        }
    }
}
