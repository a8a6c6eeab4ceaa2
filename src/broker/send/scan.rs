//! Extracts the properties that affect a send, in one pass over a message's property text.

use crate::broker::BrokerError;
use crate::broker::timer::record::SERVED_MARK;
use crate::broker::timer::{DueSecond, TimerAsk};
use crate::env::Millis;
use crate::proto::message::{hash, lite, properties};

/// The properties that request a timed delivery.
pub(super) const TIMERS: [&str; 4] =
    [properties::TIMER_DELIVER_MS, properties::TIMER_DELAY_SEC, properties::TIMER_DELAY_MS, START_DELIVER_TIME];

/// ons-client's name for `TIMER_DELIVER_MS`.
const START_DELIVER_TIME: &str = "__STARTDELIVERTIME";

/// Properties that only the broker may set, and that are removed from sent messages. A client may have copied them from
/// a received message, and this broker would mistake them for its own bookkeeping.
pub(super) const RESERVED: [&str; 6] = [
    properties::CRC32,
    properties::POP_CHECK_POINT,
    properties::TIMER_QUEUE_OFFSET,
    properties::TIMER_ROLL_TIMES,
    properties::TRANSACTION_CHECK_TIMES,
    properties::TRANSACTION_PREPARED_QUEUE_OFFSET,
];

/// Properties that describe a retry or a dead letter. They are removed from a message that is sent to any other topic.
pub(super) const OF_A_RETRY: [&str; 4] = [
    properties::RETRY_TOPIC,
    properties::ORIGIN_MESSAGE_ID,
    properties::RECONSUME_TIME,
    properties::MAX_RECONSUME_TIMES,
];

pub(super) const NO_DELAYED_BATCH: &str = "a batch cannot be delayed, timed or part of a transaction";
const NO_LITE_PARENT: &str = "the property __LITE_TOPIC needs a topic of the type LITE";
pub(super) const NO_LITE_BATCH: &str = "a batch cannot go to a lite topic (__LITE_TOPIC)";

/// The queue, out of `queues`, that a message's priority selects. Call it for a message that has a priority or lite
/// topic property; the latter is refused.
#[cold]
pub(super) fn queue_by_priority(text: &str, queues: i32) -> Result<i32, BrokerError> {
    if properties::find(text, properties::LITE_TOPIC).is_some() {
        return Err(BrokerError::Unstorable { what: NO_LITE_PARENT });
    }
    match properties::find_number::<i32>(text, properties::PRIORITY) {
        Some(priority @ 0..) => Ok(priority.min(queues - 1)),
        _ => Err(BrokerError::Unstorable { what: "the property _SYS_MSG_PRIORITY_ is not a number from 0" }),
    }
}

/// Validates a message sent to a topic of type LITE, and returns the name of its lite topic.
pub(super) fn lite_topic<'a>(text: &'a str, found: &Found<'_>) -> Result<&'a str, BrokerError> {
    let refuse = |what| Err(BrokerError::Unstorable { what });
    let has = |name| properties::find(text, name).is_some();
    let waits = found.level > 0 || found.has_timer || found.timer.is_timed() || found.transaction;
    match properties::find(text, properties::LITE_TOPIC) {
        None => refuse("a topic of the type LITE needs the property __LITE_TOPIC, which `metaq send --lite NAME` sets"),
        Some(name) if !lite::is_name(name) => refuse(lite::NAME_RULE),
        Some(_) if waits || has(properties::PRIORITY) || has(properties::SHARDING_KEY) => {
            refuse("a message of a lite topic cannot have a delay, a transaction, a priority or a message group")
        }
        Some(name) => Ok(name),
    }
}

/// The results of one pass over a message's property text.
#[derive(Debug)]
pub(super) struct Found<'a> {
    pub(super) unique_key: Option<&'a str>,
    pub(super) tags_code: i64,
    pub(super) level: i32,
    pub(super) has_bad_level: bool,
    pub(super) wait_store: bool,
    pub(super) transaction: bool,
    /// Whether the message names a producer group, which a half message needs for back-checks.
    pub(super) has_group: bool,
    pub(super) keys: Option<&'a str>,
    /// The client that waits for a reply to this message.
    pub(super) reply_to: Option<&'a str>,
    pub(super) has_timer: bool,
    pub(super) timer: TimerAsk<'a>,
    pub(super) has_reserved: bool,
    /// Whether the message has one of [`OF_A_RETRY`].
    pub(super) was_retried: bool,
    /// Set if the message has a priority or a lite topic: the error text for refusing it in a batch.
    pub(super) unserved: Option<&'static str>,
    /// Whether the message already has a property that the broker adds: region, trace or cluster.
    pub(super) stamped: bool,
    /// One bit for each of the batch header's shared properties that the message has itself.
    pub(super) shared: u32,
}

impl<'a> Found<'a> {
    #[inline]
    pub(super) fn scan(text: &'a str) -> Found<'a> {
        Found::scan_for(&[], text)
    }

    /// Scans a property text, and also notes which of the names in `shared` (32 at most) it has.
    #[inline(always)]
    pub(super) fn scan_for(shared: &[(&str, &str)], text: &'a str) -> Found<'a> {
        let mut found = Found {
            unique_key: None,
            tags_code: 0,
            level: 0,
            has_bad_level: false,
            wait_store: true,
            transaction: false,
            has_group: false,
            keys: None,
            reply_to: None,
            has_timer: false,
            timer: TimerAsk::default(),
            has_reserved: false,
            was_retried: false,
            unserved: None,
            stamped: false,
            shared: 0,
        };
        for (name, value) in properties::iterate(text) {
            for (at, _) in shared.iter().enumerate().filter(|(_, (own, _))| *own == name) {
                found.shared |= 1 << at;
            }
            match name {
                properties::UNIQ_KEY => found.unique_key = Some(value),
                properties::TAGS => found.tags_code = hash::tags_code(value),
                properties::DELAY => match value.parse() {
                    Ok(level) => found.level = level,
                    Err(_) => found.has_bad_level = !value.is_empty(),
                },
                properties::WAIT => found.wait_store = !properties::is_false(value),
                properties::TRANSACTION_PREPARED => found.transaction = value.eq_ignore_ascii_case("true"),
                properties::PRODUCER_GROUP => found.has_group = true,
                properties::KEYS => found.keys = Some(value),
                properties::REPLY_TO_CLIENT => found.reply_to = Some(value),
                properties::PRIORITY => {
                    found.unserved = Some("the property _SYS_MSG_PRIORITY_ is not supported in a batch")
                }
                properties::LITE_TOPIC => found.unserved = Some(NO_LITE_BATCH),
                _ if RESERVED.contains(&name) => found.has_reserved = true,
                _ if OF_A_RETRY.contains(&name) => found.was_retried = true,
                properties::MSG_REGION | properties::TRACE_ON | properties::CLUSTER => found.stamped = true,
                START_DELIVER_TIME => found.take_timer(name, value),
                _ if name.starts_with("TIMER_") => found.take_timer(name, value),
                _ => {}
            }
        }
        if found.timer.has_waited {
            found.keep_new_times(text);
        }
        found
    }

    pub(super) fn check_served(&self) -> Result<(), BrokerError> {
        self.unserved.map_or(Ok(()), |what| Err(BrokerError::Unstorable { what }))
    }

    pub(super) fn check_level(&self) -> Result<(), BrokerError> {
        if self.has_bad_level {
            return Err(BrokerError::Unstorable { what: "its delay level (the property DELAY) is not a number" });
        }
        Ok(())
    }

    /// Whether the sender asks for a delay, by a level or by a time that the message has not waited for yet.
    pub(super) fn asks_for_delay(&self) -> bool {
        self.level > 0 || self.has_bad_level || self.timer.is_timed()
    }

    /// For a timed message that a consumer sends on: forgets the times that it has waited for, and keeps those that
    /// were set since.
    #[cold]
    fn keep_new_times(&mut self, text: &'a str) {
        let waited_until = properties::find_number(text, properties::TIMER_OUT_MS).map(DueSecond::of_out_ms);
        self.timer = TimerAsk { recalls: self.timer.recalls, ..TimerAsk::default() };
        for (name, value) in properties::iterate(text) {
            let is_new = match name {
                properties::TIMER_DELAY_SEC | properties::TIMER_DELAY_MS => !value.starts_with([SERVED_MARK, '-']),
                properties::TIMER_DELIVER_MS | START_DELIVER_TIME => {
                    value.parse().map_or(true, |time| Some(DueSecond::at(Millis(time))) != waited_until)
                }
                _ => false,
            };
            if is_new {
                self.take_timer(name, value);
            }
        }
    }

    fn take_timer(&mut self, name: &str, value: &'a str) {
        match name {
            properties::TIMER_DELAY_SEC => self.timer.delay_sec = Some(value),
            properties::TIMER_DELAY_MS => self.timer.delay_ms = Some(value),
            properties::TIMER_DELIVER_MS => self.timer.deliver_ms = Some(value),
            START_DELIVER_TIME => self.timer.deliver_ms = self.timer.deliver_ms.or(Some(value)),
            properties::TIMER_DEL_UNIQKEY => self.timer.recalls = true,
            properties::TIMER_OUT_MS => self.timer.has_waited = true,
            _ => {}
        }
        self.has_timer |= TIMERS.contains(&name);
    }
}
