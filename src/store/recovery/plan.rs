//! The decision table for where recovery starts to read and to verify the log. Each row has a test.

/// How the previous process that used the store ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exit {
    /// The store was closed: everything was fsynced, and the `abort` marker removed.
    Clean,
    /// The process ended, the machine stopped, or closing was not finished.
    Unclean,
}

/// What was found before any record was read. Positions are in the commit log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Facts {
    pub exit: Exit,
    /// Start of the log.
    pub log_min: u64,
    /// The start of the log's last segment.
    pub last_segment: u64,
    /// The position up to which the saved queue table says that all records have queue entries. `None` if no table
    /// matches this log.
    pub table: Option<u64>,
    /// Set if a queue has lost files or entries: the log position up to which its entries are intact.
    pub short_queue: Option<u64>,
    /// The start of the newest segment whose first record the checkpoint shows to be fsynced. Used only without a saved
    /// queue table.
    pub checkpoint_segment: u64,
}

/// The log positions from which recovery reads records, and from which it verifies them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Plan {
    /// Records from here on are read and get their queue entries.
    pub read_from: u64,
    /// From this position on, CRCs are verified, and an invalid record may be the log's end. An invalid record
    /// before it was once fsynced, so it is corruption, and later records are kept.
    pub verify_from: u64,
}

/// The decision table.
///
/// | exit | queue table | a queue is short | reads from | verifies from |
/// |---|---|---|---|---|
/// | any | of this log | no | the table's log end | the same |
/// | any | of this log | yes | the end of what is left of it | the table's log end |
/// | clean | none | any | the log's start | the last segment |
/// | unclean | none | any | the log's start | the segment the checkpoint vouches for |
///
/// A clean exit leaves a table that covers the whole log, so nothing is read. After an unclean exit, recovery reads
/// what was written since the table was saved. Without a table, as in a Java broker's store, only the log can show
/// whether a queue's directory or tail is missing.
pub(super) fn decide(facts: &Facts) -> Plan {
    match (facts.table, facts.exit) {
        (Some(log_end), _) => {
            let read_from = facts.short_queue.map_or(log_end, |end| end.clamp(facts.log_min, log_end));
            Plan { read_from, verify_from: log_end }
        }
        (None, Exit::Clean) => Plan { read_from: facts.log_min, verify_from: facts.last_segment },
        (None, Exit::Unclean) => Plan { read_from: facts.log_min, verify_from: facts.checkpoint_segment },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FACTS: Facts = Facts {
        exit: Exit::Clean,
        log_min: 1000,
        last_segment: 5000,
        table: Some(5500),
        short_queue: None,
        checkpoint_segment: 4000,
    };

    #[track_caller]
    fn check(facts: Facts, read_from: u64, verify_from: u64) {
        assert_eq!(decide(&facts), Plan { read_from, verify_from });
    }

    #[test]
    fn a_table_spares_reading_the_log() {
        check(FACTS, 5500, 5500);
        check(Facts { exit: Exit::Unclean, ..FACTS }, 5500, 5500);
    }

    #[test]
    fn a_short_queue_is_made_again_from_where_it_ends() {
        check(Facts { short_queue: Some(3000), ..FACTS }, 3000, 5500);
        check(Facts { short_queue: Some(0), exit: Exit::Unclean, ..FACTS }, 1000, 5500);
        check(Facts { short_queue: Some(9000), ..FACTS }, 5500, 5500);
    }

    #[test]
    fn without_a_table_the_whole_log_is_read() {
        check(Facts { table: None, ..FACTS }, 1000, 5000);
        check(Facts { table: None, short_queue: Some(3000), ..FACTS }, 1000, 5000);
        check(Facts { table: None, exit: Exit::Unclean, ..FACTS }, 1000, 4000);
    }
}
