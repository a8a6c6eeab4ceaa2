//! The result of validating a send: the topic and queue of its record, and the edits to its properties.

use smallvec::SmallVec;

use crate::broker::BrokerError;
use crate::broker::timer::DueSecond;
use crate::broker::timer::record::TIMER_QUEUE;
use crate::proto::message::properties::{self, Edit};
use crate::proto::message::record::PROPERTIES_MAX;
use crate::proto::message::{lite, names, seal, system};

use super::scan::{Found, NO_DELAYED_BATCH, OF_A_RETRY, RESERVED, TIMERS};
use super::{SendRules, was_delivered};

/// The tag code field of a consume queue entry: a tag hash, or a delivery time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryCode {
    /// The hash of the tag.
    Tag(i64),
    /// The delay in ms. The entry holds the store time plus this delay.
    DeliverAfter(i64),
}

/// How to store the message of a send.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SendPlan<'a> {
    pub target: Target<'a>,
    /// The queue id in the response.
    pub reply_queue_id: i32,
    /// The sysFlag to store. The encoder sets its address bits.
    pub sys_flag: i32,
    /// The tag hash or delivery time for the consume queue entry.
    pub entry_code: EntryCode,
    /// Whether the response waits for fsync and replication.
    pub wait_store: bool,
    /// The client's own UNIQ_KEY; if there is none the session makes one.
    pub unique_key: Option<&'a str>,
    /// KEYS as the client sent it.
    pub keys: Option<&'a str>,
    /// The sender's client id, if the message is a request that waits for a reply.
    pub(crate) requester: Option<&'a str>,
    pub(super) delay: Option<Delay<'a>>,
    pub(super) half: Option<Half<'a>>,
    pub(super) lite: Option<Lite<'a>>,
    pub(super) dead_letter: bool,
    /// Whether to remove a `DELAY` property that is left from an earlier delivery.
    pub(super) drop_level: bool,
    pub(super) drop_timers: bool,
    pub(super) drop_reserved: bool,
    pub(super) drop_retry: bool,
    pub(super) stamped: bool,
}

/// The topic and queue a record is stored in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target<'a> {
    /// The topic and queue that the request names.
    Asked { topic: &'a str, queue_id: i32 },
    /// A group's dead-letter topic, which has one queue and is created if it is missing.
    DeadLetters { topic: String },
    /// The delay topic, where the message waits until it is due.
    Delayed {
        /// The queue of the message's delay level.
        queue_id: i32,
    },
    /// The half topic, where the message waits until its transaction is committed.
    Half,
    /// The timer topic, where the message waits until its delivery time.
    Timed {
        /// The second in which the message is due.
        due: DueSecond,
        /// Whether this message recalls (cancels) another timed message.
        recalls: bool,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Half<'a> {
    pub(super) real_topic: &'a str,
    pub(super) real_queue_id: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Lite<'a> {
    pub(super) name: &'a str,
    pub(super) ending: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Delay<'a> {
    pub(super) real_topic: &'a str,
    pub(super) real_queue_id: String,
    pub(super) clamped_level: Option<String>,
    pub(super) out_ms: Option<String>,
}

impl Target<'_> {
    /// The size limit of a record's properties at this target, without its seal. It is lower for timed and half
    /// messages, whose later copies get more properties.
    pub fn properties_max(&self) -> usize {
        const ADDED_TO_COPIES: usize = 192;
        let is_copied = matches!(self, Target::Half | Target::Timed { .. });
        PROPERTIES_MAX - seal::SIZE - if is_copied { ADDED_TO_COPIES } else { 0 }
    }

    /// The topic and queue.
    pub fn place(&self) -> (&str, i32) {
        match self {
            Target::Asked { topic, queue_id } => (topic, *queue_id),
            Target::DeadLetters { topic } => (topic, 0),
            Target::Delayed { queue_id } => (system::SCHEDULE_TOPIC, *queue_id),
            Target::Half => (system::TRANS_HALF_TOPIC, 0),
            Target::Timed { .. } => (system::TIMER_TOPIC, TIMER_QUEUE as i32),
        }
    }
}

/// The number of property edits that fit without an allocation: enough for nearly all messages.
const EDITS_INLINE: usize = 4;
/// The most properties a batch's header may have for all its items. Clients send one to three.
pub(super) const SHARED_MAX: usize = 16;

impl<'a> SendPlan<'a> {
    /// The changes to the message's property text, for the record encoder. `unique_key` is used if the client sent
    /// none.
    pub fn edits<'e>(&'e self, rules: &'e SendRules, unique_key: &'e str) -> Edits<'e> {
        let mut edits = Edits::stamps(rules, self.stamped);
        if self.unique_key.is_none() {
            edits.push(Edit::Set(properties::UNIQ_KEY, unique_key));
        }
        if self.drop_reserved {
            RESERVED.iter().for_each(|name| edits.push(Edit::Remove(name)));
        }
        if self.drop_retry {
            OF_A_RETRY.iter().for_each(|name| edits.push(Edit::Remove(name)));
        }
        if self.dead_letter {
            edits.push(Edit::Set(properties::DELAY, "-1"));
        }
        if self.drop_level {
            edits.push(Edit::Remove(properties::DELAY));
        }
        if self.drop_timers {
            TIMERS.iter().for_each(|name| edits.push(Edit::Remove(name)));
        }
        if let Some(delay) = &self.delay {
            edits.push(Edit::Set(properties::REAL_TOPIC, delay.real_topic));
            edits.push(Edit::Set(properties::REAL_QUEUE_ID, &delay.real_queue_id));
            if let Some(out_ms) = &delay.out_ms {
                edits.push(Edit::Set(properties::TIMER_OUT_MS, out_ms));
            }
            if let Some(level) = &delay.clamped_level {
                edits.push(Edit::Set(properties::DELAY, level));
            }
        }
        if let Some(half) = &self.half {
            edits.push(Edit::Set(properties::TRANSACTION_ID, self.unique_key.unwrap_or(unique_key)));
            edits.push(Edit::Set(properties::REAL_TOPIC, half.real_topic));
            edits.push(Edit::Set(properties::REAL_QUEUE_ID, &half.real_queue_id));
        }
        if let Some(Lite { ending, .. }) = &self.lite {
            lite::OWN_PROPERTIES.iter().for_each(|name| edits.push(Edit::Remove(name)));
            edits.push(Edit::Append(ending));
        }
        edits
    }

    /// The name of the message's lite topic, if it has one.
    pub(crate) fn lite_topic(&self) -> Option<&'a str> {
        self.lite.as_ref().map(|lite| lite.name)
    }
}

/// How to store a batch, which is stored entirely or not at all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BatchPlan<'a> {
    pub topic: &'a str,
    /// The queue of all items.
    pub queue_id: i32,
    /// The sysFlag to store with each item. The encoder sets its address bits.
    pub sys_flag: i32,
    /// Whether the response waits for fsync and replication.
    pub wait_store: bool,
    /// The UNIQ_KEY of the batch as a whole, for the response's transaction id.
    pub unique_key: Option<&'a str>,
    pub(super) shared: Vec<(&'a str, &'a str)>,
    /// The properties that the broker adds (region, trace, cluster) and those that items inherit from the batch's
    /// header, as one text. It is appended to each item that has none of these properties itself.
    pub(super) appended: String,
}

impl BatchPlan<'_> {
    /// Plans one item of the batch. It inherits the header's properties that it lacks, but never the header's UNIQ_KEY:
    /// `unique_key` generates one if the item has none. It ignores an item's delay, which a broker refuses.
    #[cfg(feature = "internals")]
    pub fn item<'e>(
        &'e self,
        rules: &'e SendRules,
        item_properties: &'e str,
        unique_key: impl FnOnce() -> &'e str,
    ) -> BatchItem<'e> {
        self.item_of(rules, &Found::scan_for(&self.shared, item_properties), unique_key)
    }

    /// Like [`BatchPlan::item`], but refuses an item with a property that batches do not support.
    pub(crate) fn checked_item<'e>(
        &'e self,
        rules: &'e SendRules,
        item_properties: &'e str,
        unique_key: impl FnOnce() -> &'e str,
    ) -> Result<BatchItem<'e>, BrokerError> {
        let found = Found::scan_for(&self.shared, item_properties);
        found.check_served()?;
        if !found.asks_for_delay() {
            return Ok(self.item_of(rules, &found, unique_key));
        }
        // A consumer that sends on what it has got may pass the level of an earlier wait.
        if found.has_bad_level || found.timer.is_timed() || !was_delivered(self.topic, item_properties) {
            return Err(BrokerError::Unstorable { what: NO_DELAYED_BATCH });
        }
        let mut item = self.item_of(rules, &found, unique_key);
        item.edits.push(Edit::Remove(properties::DELAY));
        Ok(item)
    }

    #[inline(always)]
    fn item_of<'e>(
        &'e self,
        rules: &'e SendRules,
        found: &Found<'e>,
        unique_key: impl FnOnce() -> &'e str,
    ) -> BatchItem<'e> {
        let mut edits = if found.stamped || found.shared != 0 {
            let mut edits = Edits::stamps(rules, found.stamped);
            for (at, (name, value)) in self.shared.iter().enumerate() {
                if found.shared & (1 << at) == 0 {
                    edits.push(Edit::SetIfAbsent(name, value));
                }
            }
            edits
        } else {
            Edits { list: SmallVec::from([Edit::Append(&self.appended)]) }
        };
        let shared_keys = || self.shared.iter().find(|(name, _)| *name == properties::KEYS).map(|(_, value)| *value);
        let keys = found.keys.or_else(shared_keys);
        let has_own_key = found.unique_key.is_some();
        let unique_key = found.unique_key.unwrap_or_else(|| {
            let made = unique_key();
            edits.push(Edit::Set(properties::UNIQ_KEY, made));
            made
        });
        if found.has_reserved {
            RESERVED.iter().for_each(|name| edits.push(Edit::Remove(name)));
        }
        if found.was_retried && !names::holds_failed_messages(self.topic) {
            OF_A_RETRY.iter().for_each(|name| edits.push(Edit::Remove(name)));
        }
        BatchItem { entry_code: EntryCode::Tag(found.tags_code), edits, unique_key, has_own_key, keys }
    }
}

/// How to store one item of a batch.
#[derive(Clone, Debug)]
pub struct BatchItem<'e> {
    /// The tag hash for the item's consume queue entry.
    pub entry_code: EntryCode,
    /// The changes to the item's property text.
    pub edits: Edits<'e>,
    /// The item's UNIQ_KEY.
    pub unique_key: &'e str,
    /// Whether the client set the UNIQ_KEY, rather than the broker.
    pub has_own_key: bool,
    /// The item's KEYS property.
    pub keys: Option<&'e str>,
}

/// The region, trace and cluster properties that the broker adds to every message, as text.
pub fn stamps(region: &str, trace_on: bool, cluster: &str) -> String {
    let mut text = String::new();
    properties::append(&mut text, properties::MSG_REGION, region);
    properties::append(&mut text, properties::TRACE_ON, trace(trace_on));
    properties::append(&mut text, properties::CLUSTER, cluster);
    text
}

fn trace(on: bool) -> &'static str {
    if on { "true" } else { "false" }
}

/// Changes to one property text, on the stack unless they are very many.
#[derive(Clone, Debug)]
pub struct Edits<'a> {
    list: SmallVec<Edit<'a>, EDITS_INLINE>,
}

impl<'a> Edits<'a> {
    /// The edits that set the region, trace and cluster properties. `stamped` means that the message already has one of
    /// them, as when a client forwards a received message.
    fn stamps(rules: &'a SendRules, stamped: bool) -> Edits<'a> {
        let mut edits = Edits { list: SmallVec::new() };
        if stamped {
            edits.push(Edit::Set(properties::MSG_REGION, &rules.region));
            edits.push(Edit::Set(properties::TRACE_ON, trace(rules.trace_on)));
            edits.push(Edit::Set(properties::CLUSTER, &rules.cluster));
        } else {
            edits.push(Edit::Append(&rules.stamps));
        }
        edits
    }

    pub(crate) fn push(&mut self, edit: Edit<'a>) {
        self.list.push(edit);
    }
}

impl<'a> std::ops::Deref for Edits<'a> {
    type Target = [Edit<'a>];

    fn deref(&self) -> &[Edit<'a>] {
        &self.list
    }
}
