//! Maps the status of a store read to a pull's response code, next offset and suggested broker.

use crate::broker::groups::GroupView;
use crate::broker::role::MASTER_ID;
use crate::broker::{Effect, QueueKey, Report};
use crate::proto::remoting::codes::response as code;

use super::PullRules;

/// The status of a store read; see the store's `ReadOutcome`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadStatus {
    /// At least one message was found.
    Found,
    /// There were messages, but none matched the filter.
    NoMatchedMessage,
    /// The queue entries point to records that have been deleted.
    MessageWasRemoving,
    /// A consume queue file is missing.
    OffsetFoundNull,
    /// The offset is at the queue's readable end, or among messages that are stored but not yet confirmed.
    OffsetOverflowOne,
    /// The offset is beyond the last stored message.
    OffsetOverflowBadly,
    /// The offset is below the queue's oldest message.
    OffsetTooSmall,
    /// The group's offset was reset.
    OffsetReset,
    /// The queue has never had a message.
    NoMessageInQueue,
}

impl ReadStatus {
    /// RocketMQ's name, which goes into the remark.
    pub fn name(self) -> &'static str {
        match self {
            ReadStatus::Found => "FOUND",
            ReadStatus::NoMatchedMessage => "NO_MATCHED_MESSAGE",
            ReadStatus::MessageWasRemoving => "MESSAGE_WAS_REMOVING",
            ReadStatus::OffsetFoundNull => "OFFSET_FOUND_NULL",
            ReadStatus::OffsetOverflowOne => "OFFSET_OVERFLOW_ONE",
            ReadStatus::OffsetOverflowBadly => "OFFSET_OVERFLOW_BADLY",
            ReadStatus::OffsetTooSmall => "OFFSET_TOO_SMALL",
            ReadStatus::OffsetReset => "OFFSET_RESET",
            ReadStatus::NoMessageInQueue => "NO_MESSAGE_IN_QUEUE",
        }
    }
}

/// The result of a store read for a pull.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Read {
    pub status: ReadStatus,
    /// The offset at which the read began.
    pub from: i64,
    /// The offset after the last examined entry. If the read began beyond the stored messages, their end; after a
    /// reset, its target.
    pub examined_to: i64,
    /// The queue's first offset that has not been deleted.
    pub min: i64,
    /// The next offset to be written.
    pub max: i64,
    /// Whether the messages are so old that a slave should serve them.
    pub far_behind: bool,
}

/// Whether a pull gets its response now, or long-polls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Respond now.
    Answer(Answer),
    /// Wait until the queue holds an entry at this offset, then read from there again.
    Wait { from: i64 },
}

/// The response to a pull, apart from the messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Answer {
    /// The response code.
    pub code: i32,
    /// The remark: the status's name.
    pub remark: &'static str,
    /// The offset for the client's next pull.
    pub next: i64,
    /// The queue's first offset that has not been deleted.
    pub min: i64,
    /// The next offset to be written.
    pub max: i64,
}

impl Answer {
    pub(crate) fn is_moved(&self) -> bool {
        self.code == code::PULL_OFFSET_MOVED
    }

    /// The same response with PULL_RETRY_IMMEDIATELY, on which a client goes on at `next` and drops nothing.
    pub(crate) fn as_retry(&self) -> Answer {
        Answer { code: code::PULL_RETRY_IMMEDIATELY, ..*self }
    }
}

/// Decides the response to a read, or that the pull waits. `may_wait` is true if the request allows long polling, has
/// time left, and there is room to park it.
///
/// `woken` means that new messages woke the pull from a long poll. If none of them matches its filter and the read
/// reached the queue's end, the pull keeps waiting from there. (RocketMQ responds instead, and its client pulls again
/// at once.) If the read stopped before the end, the pull gets a response, so that it does not delay other pulls.
pub fn verdict(read: &Read, may_wait: bool, woken: bool) -> Verdict {
    let end = read.max.max(read.min);
    let (code, next) = match read.status {
        ReadStatus::Found => (code::SUCCESS, read.examined_to),
        ReadStatus::NoMatchedMessage if woken && may_wait && read.examined_to >= end => {
            crate::sometimes!("a pull went on waiting after messages that do not match");
            return Verdict::Wait { from: read.examined_to };
        }
        ReadStatus::NoMatchedMessage | ReadStatus::MessageWasRemoving => {
            (code::PULL_RETRY_IMMEDIATELY, read.examined_to)
        }
        ReadStatus::OffsetOverflowOne if may_wait => return Verdict::Wait { from: read.from },
        ReadStatus::OffsetOverflowOne => (code::PULL_NOT_FOUND, read.from),
        ReadStatus::OffsetFoundNull => (code::PULL_NOT_FOUND, read.examined_to),
        // Move to the end, never to the beginning: an unclean restart may have lost the last few messages, and a group
        // that had consumed them would get days of messages again.
        ReadStatus::OffsetOverflowBadly => (code::PULL_OFFSET_MOVED, read.examined_to.max(end)),
        ReadStatus::OffsetTooSmall => (code::PULL_OFFSET_MOVED, read.min),
        ReadStatus::OffsetReset => (code::PULL_OFFSET_MOVED, read.examined_to),
        ReadStatus::NoMessageInQueue if read.from == 0 && may_wait => return Verdict::Wait { from: 0 },
        ReadStatus::NoMessageInQueue if read.from == 0 => (code::PULL_NOT_FOUND, 0),
        ReadStatus::NoMessageInQueue => (code::PULL_OFFSET_MOVED, end),
    };
    Verdict::Answer(Answer { code, remark: read.status.name(), next, min: read.min, max: read.max })
}

/// The log report for a response that corrects a group's out-of-range offset. A reset is deliberate and needs
/// none.
pub fn report_moved(read: &Read, answer: &Answer, group: &str, queue: impl FnOnce() -> QueueKey) -> Option<Effect> {
    let corrected = answer.is_moved() && read.status != ReadStatus::OffsetReset;
    corrected.then(|| {
        Effect::Report(Report::OffsetMoved { group: group.into(), queue: queue(), from: read.from, to: answer.next })
    })
}

/// The broker id that a client should pull from next. It is the master's unless slaves serve pulls. If they do, it is
/// the group's `whichBrokerWhenConsumeSlowly` while the read is far behind, and otherwise the group's `brokerId`. A
/// slave sends consumers that are not far behind back to a registered master.
pub fn suggested_broker_id(rules: &PullRules, group: &GroupView, read: &Read) -> i64 {
    let to_master = rules.role.is_slave() && rules.role.master_is_registered() && !read.far_behind;
    match (rules.slave_read && !to_master, read.far_behind) {
        (false, _) => MASTER_ID as i64,
        (true, true) => group.which_broker_when_slow(),
        (true, false) => group.broker_id(),
    }
}
