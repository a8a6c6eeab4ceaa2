//! What a commit log says about transactions, and which sequences of records it must never hold.

use std::collections::BTreeMap;

use crate::checkers::Violation;
use crate::history::Message;
use crate::world::Verdict;

const ENDS_ONCE: &str = "a transaction ends once in the log";
/// A retried half message may restart the count.
const COUNTED: &str = "back-checks are counted";
/// The file is looked at every 100 ms.
pub(super) const PROGRESS: &str = "transaction progress is behind the durable log";

/// A record of the commit log that concerns a transaction.
#[derive(Clone, Debug)]
pub(super) enum Record {
    /// A half message as its producer sent it.
    Half { message: Message, offset: u64, queue: i32, immunity_ms: Option<i64> },
    /// The copy of a half message that the broker writes for a back-check, or to move it to the end of its queue.
    /// `send` is the offset of the half message that the producer sent.
    Check { message: Message, offset: u64, count: u32, send: u64 },
    /// The message in its real topic.
    Commit { message: Message, queue: i32 },
    /// Its copy in `TRANS_CHECK_MAX_TIME_TOPIC`.
    GivenUp { message: Message },
    /// Closes the half messages with these offsets.
    Op { named: Vec<u64> },
}

/// One transaction. Times are store timestamps in milliseconds.
#[derive(Clone, Debug, Default)]
pub(super) struct Transaction {
    pub message: Message,
    pub prepared_at: i64,
    pub immunity_ms: Option<i64>,
    /// The time and the count of each back-check.
    pub checks: Vec<(i64, u32)>,
    pub is_committed: bool,
    pub is_given_up: bool,
    /// The time of its op.
    pub ended_at: Option<i64>,
    pub queue: i32,
    pub first_half: u64,
    pub newest_half: u64,
    /// The offset of its latest half message from the producer.
    pub latest_send: u64,
    /// The offset of its first copy that counts no back-check at all.
    pub moved_to: Option<u64>,
    /// A start may read from the retried half message on, and then counts from 1 again.
    pub was_resent: bool,
}

impl Transaction {
    /// The highest number of a back-check so far. A repeated send begins to count anew.
    fn count(&self) -> u32 {
        let mut counts = self.checks.iter().map(|(_, count)| *count);
        if self.was_resent { counts.next_back() } else { counts.max() }.unwrap_or(0)
    }
}

/// The transactions of one broker, built from its log in order.
#[derive(Debug, Default)]
pub(super) struct Account {
    pub transactions: Vec<Transaction>,
    checks_max: u32,
    /// The newest transaction of each message, as an index into `transactions`.
    by_message: BTreeMap<Message, usize>,
    /// The transaction of each half message, and the offset of its send.
    by_half: BTreeMap<u64, (usize, u64)>,
    /// For each op, the highest offset that it names.
    ops: Vec<u64>,
}

impl Account {
    pub fn new(checks_max: u32) -> Account {
        Account { checks_max, ..Account::default() }
    }

    /// Takes the next record, which was stored `at` that time.
    pub fn add(&mut self, at: i64, record: Record) -> Verdict {
        let checks_max = self.checks_max;
        match record {
            Record::Half { message, offset, queue, immunity_ms } => {
                // A retried send belongs to the open transaction.
                if let Ok(open) = self.undecided(message, "") {
                    open.was_resent = true;
                } else {
                    self.by_message.insert(message, self.transactions.len());
                    let new = Transaction { message, prepared_at: at, immunity_ms, queue, ..Transaction::default() };
                    self.transactions.push(Transaction { first_half: offset, ..new });
                }
                self.add_half(message, offset, offset);
            }
            Record::Check { message, offset, count, send } => {
                let transaction = self.undecided(message, "a back-check")?;
                let before = transaction.count();
                // A back-check that could not be sent does not count, although its copy is written. It is repeated under its
                // number, and a copy that is only moved meanwhile has the number before.
                let least = if transaction.was_resent { 0 } else { before.saturating_sub(1) };
                if count > checks_max || !(least..=before + 1).contains(&count) {
                    let finding = format!("{message} has back-check {count} after {before}, at most {checks_max}");
                    return Err(Violation::new(COUNTED, finding));
                }
                if count == 0 {
                    transaction.moved_to.get_or_insert(offset);
                } else {
                    transaction.checks.push((at, count));
                }
                self.add_half(message, offset, send);
            }
            Record::Commit { message, queue } => {
                let transaction = self.undecided(message, "a commit")?;
                transaction.is_committed = true;
                if queue != transaction.queue {
                    let finding = format!("{message} was sent to queue {} and committed to {queue}", transaction.queue);
                    return Err(Violation::new("a committed message goes to its queue", finding));
                }
            }
            Record::GivenUp { message } => {
                let transaction = self.undecided(message, "a copy in TRANS_CHECK_MAX_TIME_TOPIC")?;
                transaction.is_given_up = true;
                if transaction.count() < checks_max {
                    let finding = format!("{message} is given up after {} of {checks_max}", transaction.count());
                    return Err(Violation::new(COUNTED, finding));
                }
            }
            Record::Op { named } => {
                for (index, send) in named.iter().filter_map(|half| self.by_half.get(half)) {
                    let transaction = &mut self.transactions[*index];
                    // A rollback leaves a later send open.
                    if transaction.is_committed || transaction.is_given_up || *send == transaction.latest_send {
                        transaction.ended_at.get_or_insert(at);
                    }
                }
                self.ops.push(named.into_iter().max().unwrap_or(0));
            }
        }
        Ok(())
    }

    /// Before its first back-check, a half message is copied only if it is `distance` entries behind the end of its queue.
    pub fn moves_only_from(&self, distance: u64) -> Verdict {
        let is_near = |it: &&Transaction| it.moved_to.is_some_and(|to| to < it.first_half + distance);
        let Some(near) = self.transactions.iter().find(is_near) else { return Ok(()) };
        let finding = format!("{} has a copy without a back-check within {distance} entries", near.message);
        Err(Violation::new(COUNTED, finding))
    }

    /// The newest transaction of a message.
    pub fn of(&self, message: Message) -> Option<&Transaction> {
        self.by_message.get(&message).map(|index| &self.transactions[*index])
    }

    /// The transactions that no op has closed.
    pub fn open(&self) -> impl Iterator<Item = &Transaction> {
        self.transactions.iter().filter(|transaction| transaction.ended_at.is_none())
    }

    /// The ends of the half queue and the op queue.
    pub fn ends(&self) -> (u64, u64) {
        (self.by_half.last_key_value().map_or(0, |(last, _)| last + 1), self.ops.len() as u64)
    }

    /// INV-TXN-2: a start that reads this log from these offsets on finds exactly the open transactions.
    pub fn bears_out(&self, (half, op): (u64, u64)) -> Result<(), String> {
        let (halves, ops) = self.ends();
        if half > halves || op > ops {
            return Err(format!("the durable log has only {halves} half messages and {ops} ops"));
        }
        if let Some(passed) = self.open().find(|open| open.newest_half < half) {
            return Err(format!("{} at half {} has no durable op", passed.message, passed.newest_half));
        }
        match self.ops[..op as usize].iter().position(|named| *named >= half) {
            Some(needed) => Err(format!("op {needed} is still needed for half {}", self.ops[needed])),
            None => Ok(()),
        }
    }

    fn add_half(&mut self, message: Message, offset: u64, send: u64) {
        let index = self.by_message[&message];
        let transaction = &mut self.transactions[index];
        if send >= transaction.latest_send {
            transaction.latest_send = send;
            transaction.newest_half = offset;
        }
        self.by_half.insert(offset, (index, send));
    }

    /// The transaction for which the log has `what`.
    fn undecided(&mut self, message: Message, what: &str) -> Result<&mut Transaction, Violation> {
        let found = self.by_message.get(&message).map(|index| &mut self.transactions[*index]);
        found.filter(|found| found.ended_at.is_none() && !found.is_committed).ok_or_else(|| {
            Violation::new(ENDS_ONCE, format!("the log has {what} for {message}, which is not open there"))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Records of one message: `h` half, a digit a back-check, `c` commit, `q` commit to another queue, `g` given up, `o` op,
    /// `r` the op of the first half alone.
    fn account(records: &str) -> Result<Account, Violation> {
        let mut account = Account::new(2);
        let message = 7;
        for letter in records.chars() {
            let offset = account.ends().0;
            let send = account.of(message).map_or(0, |it| it.latest_send);
            let record = match letter {
                'h' => Record::Half { message, offset, queue: 0, immunity_ms: None },
                'c' | 'q' => Record::Commit { message, queue: i32::from(letter == 'q') },
                'g' => Record::GivenUp { message },
                'o' => Record::Op { named: vec![offset - 1] },
                'r' => Record::Op { named: vec![0] },
                digit => Record::Check { message, offset, count: digit.to_digit(10).unwrap(), send },
            };
            account.add(0, record)?;
        }
        account.moves_only_from(2)?;
        Ok(account)
    }

    #[test]
    fn a_transaction_ends_once_and_after_the_right_number_of_checks() {
        for bad in [
            "c", "hcc", "hoc", "ho1", "hc1", "h2", "h0", "h120", "hh02", "hh00g", "h123", "h1210", "h1g", "hq",
            "h12gog",
        ] {
            assert!(account(bad).is_err(), "{bad}");
        }
        for good in
            ["hco", "ho", "hhrco", "hh1co", "hh01co", "h12h1o", "h112go", "h1212go", "h12ggo", "h12gco", "h12gohco"]
        {
            assert_eq!(account(good).unwrap().open().count(), 0, "{good}");
        }
    }

    #[test]
    fn progress_passes_only_what_is_closed() {
        for (records, progress) in [("h", (1, 0)), ("hc", (1, 0)), ("ho", (0, 1)), ("ho", (2, 1)), ("ho", (1, 2))] {
            assert!(account(records).unwrap().bears_out(progress).is_err(), "{records} {progress:?}");
        }
        for (records, progress) in [("", (0, 0)), ("h", (0, 0)), ("h1", (1, 0)), ("ho", (1, 0)), ("hco", (1, 1))] {
            assert_eq!(account(records).unwrap().bears_out(progress), Ok(()), "{records} {progress:?}");
        }
    }
}
