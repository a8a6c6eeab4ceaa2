//! Reads a log from a disk, and compares it with what was acknowledged.

use std::collections::BTreeMap;
use std::path::Path;

use metaq::env::Millis;
use metaq::proto::message::parse;
use metaq::proto::message::record::{BodyCrc, Parsed};

use super::clients::{Sent, TOPIC};
use crate::disk::Drive;
use crate::payload::message_of;

/// The producers' messages in one log.
#[derive(Debug, Default)]
pub struct Log {
    /// Where the oldest segment begins.
    pub begin: u64,
    /// Where the last record ends.
    pub end: u64,
    /// By position.
    pub messages: BTreeMap<u64, u64>,
}

impl Log {
    pub fn read(disk: &Drive, store: &Path) -> Log {
        let folder = store.join("commitlog");
        let mut log = Log { begin: Log::begin_of(disk, store).unwrap_or(0), ..Log::default() };
        for name in disk.peek_names(&folder) {
            let Ok(base) = name.parse::<u64>() else { continue };
            let bytes = disk.peek_cached(&folder.join(name), 0, usize::MAX).unwrap_or_default();
            let mut at = 0;
            while let Ok(Parsed::Record(record)) = parse(&bytes[at..], BodyCrc::Verify) {
                if record.topic() == TOPIC {
                    log.messages.extend(message_of(&record).map(|message| (base + at as u64, message)));
                }
                at += record.bytes().len();
                log.end = base + at as u64;
            }
        }
        log
    }

    pub fn begin_of(disk: &Drive, store: &Path) -> Option<u64> {
        disk.peek_names(&store.join("commitlog")).iter().find_map(|name| name.parse().ok())
    }

    pub fn has(&self, sent: &Sent) -> bool {
        self.messages.get(&sent.position) == Some(&sent.message)
    }

    /// The first of `sent` that this log lacks, apart from those before its oldest segment.
    fn first_lacking<'a>(&self, sent: &'a [Sent]) -> Option<&'a Sent> {
        sent.iter().find(|sent| sent.position >= self.begin && !self.has(sent))
    }

    /// Checks that no message of `sent` follows one that is missing.
    pub fn is_prefix_of(&self, sent: &[Sent]) -> Result<(), String> {
        let Some(lacking) = self.first_lacking(sent) else { return Ok(()) };
        match sent.iter().find(|later| later.position > lacking.position && self.has(later)) {
            Some(later) => Err(format!("the log has {later:?}, and lacks {lacking:?}")),
            None => Ok(()),
        }
    }

    /// Checks that the log has all of `sent` that was acknowledged before `moment`.
    pub fn is_whole_at(&self, moment: Millis, sent: &[Sent]) -> Result<(), String> {
        match self.first_lacking(sent).filter(|lacking| lacking.at < moment) {
            Some(lacking) => Err(format!("the log should be whole at {moment:?}, and lacks {lacking:?}")),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Message n lies at position n, and was acknowledged at the time n.
    fn sent() -> [Sent; 4] {
        [1, 2, 3, 4].map(|n| Sent { message: n, group: 0, position: n, at: Millis(n as i64) })
    }

    fn log(begin: u64, messages: &[(u64, u64)]) -> Log {
        Log { begin, end: 0, messages: messages.iter().copied().collect() }
    }

    #[test]
    fn a_prefix_may_end_early_or_in_other_records_but_has_no_gap() {
        let is_prefix = |begin, messages| log(begin, messages).is_prefix_of(&sent()).is_ok();
        assert!(is_prefix(0, &[]) && is_prefix(0, &[(1, 1), (2, 2)]) && is_prefix(0, &[(1, 1), (2, 9)]));
        assert!(is_prefix(3, &[(3, 3), (4, 4)]), "the oldest have expired");
        assert!(!is_prefix(0, &[(1, 1), (3, 3)]) && !is_prefix(0, &[(1, 9), (2, 2)]));
    }

    #[test]
    fn a_log_is_whole_until_the_first_send_that_it_lacks() {
        let log = log(0, &[(1, 1), (2, 2)]);
        assert_eq!([2, 3, 4].map(|at| log.is_whole_at(Millis(at), &sent()).is_ok()), [true, true, false]);
    }
}
