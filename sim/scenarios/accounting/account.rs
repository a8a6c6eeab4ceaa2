//! The fate of each message of one queue for one consumer group, and the checkers that compare it with the broker.

use std::ops::Range;

use serde::Deserialize;

use crate::checkers::Violation;
use crate::kit::promises::OWED_KEPT;
use crate::world::Verdict;

/// The name of the checker that the offset query, the lag and the plan of a reset show one position (INV-ACC-1).
pub(crate) const ONE_POSITION: &str = "a group has one position in each queue";
/// The name of the checker that neither a member nor the group's position gets past a message that is owed (INV-ACC-2).
pub(crate) const NO_SKIP: &str = "a group gets past no message that it was not handed";
/// The name of the checker that the broker's record has each missed message, with its cause (INV-ACC-3).
pub(crate) const RECORDED: &str = "every missed message is recorded";
/// The name of the checker that the broker's record has no other message (INV-ACC-4).
pub(crate) const NO_FALSE_MISS: &str = "only missed messages are recorded";

/// Why a message was missed, as the broker's record says it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Cause {
    Retention,
    RemovedQueue,
    RefusedSendBack,
    NotFollowed,
    LateStart,
    Seek,
}

/// A range of offsets in the broker's record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub struct Miss {
    pub from: u64,
    pub to: u64,
    pub count: u64,
    pub cause: Cause,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    /// The broker may count the message as owed or not: it is older than the group, or the group keeps no position.
    Optional,
    /// The group began behind the message, or a command has skipped or dismissed it.
    NotOwed,
    Owed,
    /// The message is owed to a POP group in a removed queue. It may be recorded while the broker has no POP state of
    /// the group in that topic, and so takes it for one that pulls.
    Stranded,
    Handed,
    /// The message was handed out, and the broker may know of no commit of it.
    Forgotten,
    Missed(Cause),
    /// The offset was used by a deleted topic of the same name.
    Deleted,
}

/// One consumer group's account of one queue.
#[derive(Debug, Default)]
pub struct Account {
    /// Whether the group is owed the messages that are stored from now on.
    pub has_begun: bool,
    /// The messages below this offset are older than the group. Another master may still date the group's start back to a
    /// crash or an election before them: see "Where a new group starts" in docs/consuming.md.
    pub backdated_below: u64,
    /// By queue offset.
    fates: Vec<Fate>,
    /// The offset below which retention has deleted the messages.
    first: u64,
    /// The group's position at the last audit.
    position: u64,
}

impl Account {
    /// Adds the messages that were stored since the last call, or drops those that the log has lost.
    pub fn set_end(&mut self, end: u64) {
        self.position = self.position.min(end);
        self.fates.resize(end as usize, if self.has_begun { Fate::Owed } else { Fate::Optional });
        self.first = self.first.min(end);
        self.backdated_below = self.backdated_below.min(end);
    }

    /// Notes that the topic was deleted, and that the new one begins at `origin`.
    pub fn continue_at(&mut self, origin: u64) {
        self.fates = vec![Fate::Deleted; origin as usize];
        self.first = origin;
        self.position = origin;
    }

    /// Notes that retention has deleted the messages below `first`. A broadcasting group has no record of them.
    pub fn expire(&mut self, first: u64, is_recorded: bool) {
        self.doubt(self.first..first);
        self.change(self.first..first, |fate| match fate {
            Fate::Owed if !is_recorded => Fate::Optional,
            Fate::Owed | Fate::Stranded | Fate::Missed(Cause::RemovedQueue) => Fate::Missed(Cause::Retention),
            other => other,
        });
        self.first = self.first.max(first);
    }

    /// Checks that the group is owed nothing below `first`, up to which retention has deleted.
    pub fn loses_nothing_below(&self, first: u64) -> Verdict {
        match self.first_owed().filter(|owed| *owed < first) {
            Some(owed) => {
                Err(Violation::new(OWED_KEPT, format!("offset {owed} is owed, and the queue begins at {first}")))
            }
            None => Ok(()),
        }
    }

    /// Notes that the messages in `range` are out of reach. Those handed out since the last audit may be uncommitted.
    pub fn doubt(&mut self, range: Range<u64>) {
        let uncommitted = range.start.max(self.position)..range.end;
        self.change(uncommitted, |fate| if fate == Fate::Handed { Fate::Forgotten } else { fate });
    }

    /// Notes that the group has missed the messages of `range` that it was handed, since it has not committed them.
    pub fn miss_unfinished(&mut self, range: Range<u64>, cause: Cause) {
        self.change(range, |fate| match fate {
            Fate::Handed | Fate::Forgotten => Fate::Missed(cause),
            other => other,
        });
    }

    /// Notes the position of a group that pulls. It has missed what retention has deleted above that. A position that is
    /// not firm has only followed the group's pulls, and falls back once the group commits in another queue.
    pub fn stands_at(&mut self, position: u64, is_firm: bool) {
        self.position = if is_firm { position } else { position.min(self.position) };
        self.miss_unfinished(position..self.first, Cause::Retention);
    }

    /// Notes that a pull has returned the message at `offset`. Returns whether that ends a miss.
    pub fn hand(&mut self, offset: u64) -> bool {
        // A member that chooses an earlier offset than the group's position takes the position along.
        self.change(offset..u64::MAX, |fate| if fate == Fate::NotOwed { Fate::Optional } else { fate });
        let before = std::mem::replace(&mut self.fates[offset as usize], Fate::Handed);
        matches!(before, Fate::Stranded | Fate::Missed(_))
    }

    /// Notes that the group has missed those messages of `range` that it was owed.
    pub fn miss(&mut self, range: Range<u64>, cause: Cause) {
        self.change(range, |fate| if fate == Fate::Owed { Fate::Missed(cause) } else { fate });
    }

    /// Notes that the broker has refused to take back the message at `offset`.
    pub fn refuse_send_back(&mut self, offset: u64) {
        self.fates[offset as usize] = Fate::Missed(Cause::RefusedSendBack);
    }

    /// Notes that the broker has stored the retry of the message at `offset` after all.
    pub fn take_back(&mut self, offset: u64) {
        self.change(offset..offset + 1, |_| Fate::Handed);
    }

    /// Notes that a member has dropped the failed message at `offset`, because it could not reach the broker.
    pub fn drop_failure(&mut self, offset: u64) {
        self.change(offset..offset + 1, |_| Fate::Owed);
    }

    /// Notes that the queue is removed, which does not keep this group from its messages.
    pub fn strand(&mut self) {
        self.change(0..u64::MAX, |fate| if fate == Fate::Owed { Fate::Stranded } else { fate });
    }

    /// Notes that the removed queue is part of its topic again.
    pub fn bring_back(&mut self) {
        self.change(0..u64::MAX, |fate| match fate {
            Fate::Stranded | Fate::Missed(Cause::RemovedQueue) => Fate::Owed,
            other => other,
        });
    }

    pub fn reset(&mut self, to: u64) {
        self.change(self.first..to, |fate| match fate {
            Fate::Owed | Fate::Optional | Fate::Stranded | Fate::Missed(Cause::RemovedQueue) => Fate::NotOwed,
            other => other,
        });
        // A miss lasts until the group gets its messages. One in a removed queue is found anew.
        self.change(to..u64::MAX, |fate| match fate {
            Fate::Missed(cause) if cause != Cause::RemovedQueue => fate,
            _ => Fate::Owed,
        });
        self.position = to;
    }

    /// Notes that an operator has ended the misses in `range`.
    pub fn dismiss(&mut self, range: Range<u64>) {
        self.change(range, |fate| if fate == Fate::Handed { fate } else { Fate::NotOwed });
    }

    /// Notes that a new process or master has taken over with this position, and knows of no pull beyond it.
    pub fn forget(&mut self, position: u64) {
        self.change(position..u64::MAX, |fate| match fate {
            Fate::Handed => Fate::Forgotten,
            // The group has not committed past these dismissed messages, so its position still counts them.
            Fate::NotOwed => Fate::Optional,
            other => other,
        });
    }

    /// The offset of the oldest message that the group still has to get.
    pub fn first_owed(&self) -> Option<u64> {
        self.fates.iter().position(|fate| matches!(fate, Fate::Owed | Fate::Stranded)).map(|offset| offset as u64)
    }

    /// Whether the group has neither got nor missed a message of the queue.
    pub fn is_untouched(&self) -> bool {
        !self.fates.iter().any(|fate| matches!(fate, Fate::Handed | Fate::Forgotten | Fate::Missed(_)))
    }

    pub fn has_missed(&self) -> bool {
        self.fates.iter().any(|fate| matches!(fate, Fate::Missed(_)))
    }

    /// Checks that no message is owed below `offset`, which is where `who` stands.
    pub fn owes_nothing_below(&self, offset: u64, who: &str) -> Verdict {
        match self.first_owed().filter(|owed| *owed < offset) {
            Some(owed) => Err(Violation::new(NO_SKIP, format!("{who} is at {offset}, and never got offset {owed}"))),
            None => Ok(()),
        }
    }

    /// Checks that the broker's record has only messages that the group was owed and has not got.
    pub fn explains(&self, record: &[Miss]) -> Verdict {
        for miss in record {
            if miss.count != miss.to - miss.from {
                return Err(Violation::new(NO_FALSE_MISS, format!("{miss:?} has the wrong count")));
            }
            for offset in miss.from..miss.to {
                let fate = self.fates.get(offset as usize);
                let has_expired = miss.cause == Cause::Retention && offset < self.first;
                let is_out_of_reach = has_expired || miss.cause == Cause::RemovedQueue;
                let is_backdated = miss.cause == Cause::LateStart && offset < self.backdated_below;
                let is_explained = match fate {
                    Some(Fate::NotOwed | Fate::Owed) if is_backdated => true,
                    Some(Fate::Missed(cause)) => *cause == miss.cause || has_expired,
                    Some(Fate::Stranded) => miss.cause == Cause::RemovedQueue,
                    Some(Fate::Optional | Fate::Forgotten) => is_out_of_reach,
                    Some(Fate::NotOwed | Fate::Owed | Fate::Handed | Fate::Deleted) | None => false,
                };
                if !is_explained {
                    let known =
                        fate.map_or("no message has that offset".to_owned(), |fate| format!("its message is {fate:?}"));
                    let finding = format!("the broker records offset {offset} as missed ({miss:?}), but {known}");
                    return Err(Violation::new(NO_FALSE_MISS, finding));
                }
            }
        }
        Ok(())
    }

    /// Checks that the broker's record has every message that the group has missed.
    pub fn is_in(&self, record: &[Miss]) -> Verdict {
        for (offset, fate) in (0..).zip(&self.fates) {
            let Fate::Missed(cause) = fate else { continue };
            if !record.iter().any(|miss| (miss.from..miss.to).contains(&offset)) {
                let finding = format!("offset {offset} was missed by {cause:?}, but the record has only {record:?}");
                return Err(Violation::new(RECORDED, finding));
            }
        }
        Ok(())
    }

    /// Notes the position at which the group has begun: it is owed none of the older messages below it.
    pub fn began_at(&mut self, position: u64) {
        self.change(self.first..position, |fate| if fate == Fate::Optional { Fate::NotOwed } else { fate });
    }

    fn change(&mut self, range: Range<u64>, change: impl Fn(Fate) -> Fate) {
        let in_range = (0..).zip(&mut self.fates).filter(|(offset, _)| range.contains(offset));
        in_range.for_each(|(_, fate)| *fate = change(*fate));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Offsets 0 and 1 are older than the group, 2 and 3 were handed out, and 4 and 5 wait.
    fn account() -> Account {
        let mut account = Account::default();
        account.set_end(2);
        account.has_begun = true;
        account.began_at(2);
        account.set_end(6);
        account.hand(2);
        account.hand(3);
        account.stands_at(4, true);
        account
    }

    fn record(range: Range<u64>, cause: Cause) -> [Miss; 1] {
        [Miss { from: range.start, to: range.end, count: range.end - range.start, cause }]
    }

    #[test]
    fn a_message_at_a_reused_offset_is_owed() {
        let mut account = account();
        assert!(account.owes_nothing_below(4, "").is_ok());
        assert!(account.owes_nothing_below(5, "").is_err());
        account.set_end(3);
        account.set_end(6);
        assert!(account.owes_nothing_below(3, "").is_ok());
        assert!(account.owes_nothing_below(4, "").is_err());
    }

    #[test]
    fn the_record_has_exactly_what_expired_while_it_was_owed() {
        let mut account = account();
        account.expire(5, true);
        for (range, is_explained, is_complete) in
            [(4..5, true, true), (3..5, false, true), (4..6, false, true), (1..2, false, false), (4..4, true, false)]
        {
            let record = record(range, Cause::Retention);
            let verdicts = (account.explains(&record).is_ok(), account.is_in(&record).is_ok());
            assert_eq!(verdicts, (is_explained, is_complete), "{record:?}");
        }
        assert!(account.explains(&record(4..5, Cause::Seek)).is_err(), "the cause is wrong");
    }

    #[test]
    fn what_expires_uncommitted_has_to_be_recorded_and_nothing_below_the_position() {
        let mut account = account();
        account.stands_at(3, true);
        account.expire(4, true);
        account.stands_at(3, true);
        assert!(account.is_in(&[]).is_err() && account.is_in(&record(3..4, Cause::Retention)).is_ok());
        assert!(account.explains(&record(2..4, Cause::Retention)).is_err());
    }

    #[test]
    fn a_start_that_is_dated_back_explains_only_a_late_start_of_older_messages() {
        let mut account = account();
        assert!(account.explains(&record(0..2, Cause::LateStart)).is_err());
        account.backdated_below = 3;
        assert!(account.explains(&record(0..2, Cause::LateStart)).is_ok());
        assert!(account.explains(&record(0..2, Cause::Seek)).is_err());
        assert!(account.explains(&record(2..3, Cause::LateStart)).is_err(), "the group has got it");
        assert!(account.explains(&record(4..5, Cause::LateStart)).is_err(), "it is newer than the group");
        account.set_end(1);
        account.set_end(2);
        assert!(account.explains(&record(1..2, Cause::LateStart)).is_err(), "it has the offset of a lost message");
    }

    #[test]
    fn a_restart_excuses_only_uncommitted_messages_that_are_out_of_reach() {
        let mut account = account();
        account.forget(3);
        assert!(account.explains(&record(3..4, Cause::Seek)).is_err());
        assert!(account.explains(&record(3..4, Cause::Retention)).is_err(), "it has not expired");
        account.expire(4, true);
        assert!(account.explains(&record(3..4, Cause::Retention)).is_ok());
        assert!(account.explains(&record(2..4, Cause::Retention)).is_err());
    }

    #[test]
    fn a_pull_and_a_dismissal_end_a_miss() {
        let endings: [fn(&mut Account); 2] = [|it| assert!(it.hand(4)), |it| it.dismiss(4..5)];
        for end in endings {
            let mut account = account();
            account.miss(0..5, Cause::Seek);
            assert!(account.explains(&record(4..5, Cause::Seek)).is_ok() && account.is_in(&[]).is_err());
            end(&mut account);
            assert!(account.explains(&record(4..5, Cause::Seek)).is_err() && account.is_in(&[]).is_ok());
        }
    }
}
