//! `POP_CK`, the receipt handle of a message that was received by POP. Clients of the remoting protocol put it together
//! from the response; gRPC clients get it whole.

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

use super::names;

/// `reviveQid` is this plus the master's epoch. Apache's broker has queues of its revive topic there, all below this.
const EPOCH_BASE: i32 = 1000;

/// Which topic stores a received message. Apache's broker copies retries to one of the two retry topics; metaq puts
/// redriven dead letters in the second, and retries that pulling members have left.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Origin {
    Topic = 0,
    /// `%RETRY%group_topic`
    RetryV1 = 1,
    /// `%RETRY%group+topic`
    RetryV2 = 2,
}

impl Origin {
    pub(crate) fn of_flag(flag: &str) -> Option<Origin> {
        [Origin::Topic, Origin::RetryV1, Origin::RetryV2].into_iter().find(|origin| flag.parse() == Ok(*origin as u8))
    }

    /// The topic that holds such messages of a group that consumes `topic`.
    pub(crate) fn topic<'a>(self, group: &str, topic: &'a str) -> Cow<'a, str> {
        match self {
            Origin::Topic => topic.into(),
            Origin::RetryV1 => format!("{}_{topic}", names::retry_topic(group)).into(),
            Origin::RetryV2 => format!("{}+{topic}", names::retry_topic(group)).into(),
        }
    }

    /// The topic that a group consumes if its messages are stored in `stored`.
    pub(crate) fn consumed<'a>(group: &str, stored: &'a str) -> &'a str {
        let rest = names::group_of_retry_topic(stored).and_then(|rest| rest.strip_prefix(group));
        rest.and_then(|rest| rest.strip_prefix(['_', '+'])).unwrap_or(stored)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Receipt {
    /// The first offset of its queue in the response.
    pub start: u64,
    pub pop_time: i64,
    /// Counted from `pop_time`.
    pub invisible_ms: i64,
    pub revive_queue: i32,
    pub origin: Origin,
    pub broker_name: String,
    pub queue_id: i32,
    pub offset: u64,
    /// For a lite group: the lite topic within which `offset` counts. It is not part of the handle's text.
    pub lite_topic: Option<Arc<str>>,
}

pub(crate) fn revive_queue_of(epoch: i32) -> i32 {
    epoch.wrapping_add(EPOCH_BASE)
}

pub(crate) fn epoch_of(revive_queue: i32) -> i32 {
    revive_queue.wrapping_sub(EPOCH_BASE)
}

impl Receipt {
    /// Parses a handle. Proxies append the message's position in the log, and the oldest clients leave out the offset.
    pub(crate) fn parse(text: &str) -> Option<Receipt> {
        Receipt::of_words(&mut text.split(' '))
    }

    /// Parses a handle from its space-separated words, and consumes at most eight.
    pub(crate) fn of_words<'a>(words: &mut impl Iterator<Item = &'a str>) -> Option<Receipt> {
        let start = words.next()?.parse().ok()?;
        Some(Receipt {
            start,
            pop_time: words.next()?.parse().ok()?,
            invisible_ms: words.next()?.parse().ok()?,
            revive_queue: words.next()?.parse().ok()?,
            origin: Origin::of_flag(words.next()?)?,
            broker_name: words.next()?.to_owned(),
            queue_id: words.next()?.parse().ok()?,
            offset: words.next().map_or(Ok(start), str::parse).ok()?,
            lite_topic: None,
        })
    }

    /// The handle's text, with spare capacity for appending a log position. `format!` would take three times as long.
    pub(crate) fn text(&self) -> String {
        let mut text = String::with_capacity(80 + self.broker_name.len());
        let mut digits = itoa::Buffer::new();
        text.extend([digits.format(self.start), " "]);
        for number in [self.pop_time, self.invisible_ms, self.revive_queue.into(), self.origin as i64] {
            text.extend([digits.format(number), " "]);
        }
        text.extend([&self.broker_name, " ", digits.format(self.queue_id), " "]);
        text + digits.format(self.offset)
    }
}

impl fmt::Display for Receipt {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_handle_of_javas_is_read_and_written_again() {
        let text = "41 1700000000000 60000 3 2 broker-a 2 43";
        let receipt = Receipt::parse(text).unwrap();
        assert_eq!((receipt.origin, receipt.offset, receipt.to_string()), (Origin::RetryV2, 43, text.to_owned()));
        assert_eq!(Receipt::parse(&format!("{text} 9000")), Some(receipt));
        assert_eq!(Receipt::parse("41 1700000000000 60000 3 7 broker-a 2 43"), None);
    }

    #[test]
    fn a_retry_topic_names_the_consumed_topic_for_its_own_group_only() {
        assert_eq!(Origin::consumed("g", &Origin::RetryV1.topic("g", "a_b")), "a_b");
        assert_eq!(Origin::consumed("h", "%RETRY%g+a"), "%RETRY%g+a");
        assert_eq!(Origin::consumed("g", "%RETRY%g"), "%RETRY%g");
    }
}
