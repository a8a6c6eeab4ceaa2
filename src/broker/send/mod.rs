//! The rules of sends: validates a message, and decides in which topic and queue, and with which properties, it is
//! stored.
//!
//! Pure functions in RocketMQ's order of checks. A session calls [`SendRules::precheck`], looks the topic up (and has it
//! created, if [`super::topics`] allows), then [`SendRules::plan`] or [`SendRules::plan_batch`], and encodes the record
//! from the plan. The property text is never rebuilt: the plan tells which names to set or drop.

mod plan;
mod scan;
#[cfg(test)]
mod tests;

use std::net::SocketAddr;

use crate::env::Millis;
use crate::proto::message::{DelayLevels, lite, names, properties, sys_flag, system};
use crate::proto::remoting::version;

use super::BrokerError;
use super::groups::GroupView;
use super::role::Role;
use super::timer::{DueSecond, TimerRules};
use super::topics::TopicView;

#[cfg(feature = "internals")]
pub use plan::BatchItem;
pub use plan::{BatchPlan, EntryCode, SendPlan, Target, stamps};
use plan::{Delay, Half, Lite, SHARED_MAX};
use scan::{Found, OF_A_RETRY, RESERVED};

/// The broker's settings for sends.
#[derive(Clone, Debug)]
pub struct SendRules {
    /// The cluster, stamped on each message.
    pub cluster: String,
    /// The region, stamped on each message.
    pub region: String,
    /// Whether clients should record message traces.
    pub trace_on: bool,
    /// The region, trace and cluster properties that are added to every message, as text; see [`stamps`].
    pub stamps: String,
    /// The broker's address, for the remarks of error responses.
    pub address: String,
    /// The maximum size of a message body.
    pub body_bytes_max: u32,
    /// Whether the broker as a whole is writable.
    pub writable: bool,
    /// The broker's role. Only a master accepts messages.
    pub role: Role,
    /// Sends are refused before this time.
    pub accept_from: Millis,
    pub levels: DelayLevels,
    /// Whether half messages are refused.
    pub reject_transactions: bool,
    /// The settings for timed messages.
    pub timer: TimerRules,
}

/// A send request.
#[derive(Clone, Copy, Debug)]
pub struct SendRequest<'a> {
    pub topic: &'a str,
    /// The queue; a negative number lets the broker choose.
    pub queue_id: i32,
    /// The message's sysFlag as the client sent it.
    pub sys_flag: i32,
    /// The message's properties; for a batch, those of its header.
    pub properties: &'a str,
    /// How often the message's consumption has failed.
    pub reconsume_times: i32,
    /// The client's limit on retries, which overrides the group's.
    pub max_reconsume_times: Option<i32>,
    pub body: &'a [u8],
    /// The client's version number.
    pub client_version: i32,
    /// The client's address.
    pub peer: SocketAddr,
}

/// The state of a consumer group that is needed to plan a send to its retry topic.
#[derive(Clone, Copy, Debug)]
pub struct RetryFacts<'a> {
    /// The group, found or created.
    pub group: Option<&'a GroupView>,
    /// The group holds a queue lock, see [`super::locks::QueueLocks::holds_any`].
    pub holds_any_lock: bool,
}

impl SendRules {
    /// The checks that come before the topic is looked up.
    pub fn precheck(&self, request: &SendRequest<'_>, wall: impl FnOnce() -> Millis) -> Result<(), BrokerError> {
        if self.role.is_slave() {
            return Err(BrokerError::Rejected);
        }
        if self.accept_from > Millis(0) && wall() < self.accept_from {
            return Err(BrokerError::NotAcceptingYet { until_ms: self.accept_from.0 });
        }
        names::validate_topic(request.topic)?;
        // Unlike RocketMQ, refuse sends to all `rmq_sys_` topics. There, one send to the timer topic stops the timer
        // for good.
        let forbidden =
            system::is_forbidden_to_send(request.topic) || request.topic.starts_with(system::SYSTEM_TOPIC_PREFIX);
        if forbidden {
            return Err(BrokerError::TopicForbidden { topic: request.topic.to_owned() });
        }
        Ok(())
    }

    /// Validates a single message, and decides how to store it. `retry` is required for `%RETRY%` topics. `random`
    /// chooses the queue if the client has not. `wall` is called only for a timed message.
    pub fn plan<'a>(
        &self,
        request: &SendRequest<'a>,
        topic: &TopicView,
        retry: Option<RetryFacts<'_>>,
        random: u64,
        wall: impl FnOnce() -> Millis,
    ) -> Result<SendPlan<'a>, BrokerError> {
        self.plan_for("", request, topic, retry, random, wall)
    }

    /// Like [`SendRules::plan`], for a send by a known producer group.
    #[inline]
    pub(crate) fn plan_for<'a>(
        &self,
        producer_group: &str,
        request: &SendRequest<'a>,
        topic: &TopicView,
        retry: Option<RetryFacts<'_>>,
        random: u64,
        wall: impl FnOnce() -> Millis,
    ) -> Result<SendPlan<'a>, BrokerError> {
        let mut queue_id = self.check_topic(request, topic, random)?;
        let found = Found::scan(request.properties);
        found.check_level()?;
        let dead_letter = self.is_dead_letter(request, retry)?;
        let mut lite_topic = None;
        if topic.is_lite() {
            lite_topic = Some(scan::lite_topic(request.properties, &found)?);
        } else if found.unserved.is_some() && !names::is_retry_topic(request.topic) {
            // The message has a priority or a lite topic property. Both are ignored in a retry topic, because a
            // consumer that retries a stored message sends it with its original properties.
            queue_id = scan::queue_by_priority(request.properties, topic.write_queues())?;
        }
        if topic.is_compaction() && found.keys.is_none() {
            return Err(BrokerError::Unstorable { what: "a compacted topic needs KEYS" });
        }
        let is_forwarded = found.transaction && is_forwarded(request.properties, producer_group);
        let half = !is_forwarded && self.is_half(request, &found)?;
        self.check_body(request.body)?;
        self.check_properties(request.properties)?;
        let mut plan = SendPlan {
            target: Target::Asked { topic: request.topic, queue_id },
            reply_queue_id: queue_id,
            sys_flag: sys_flag::with_transaction_type(request.sys_flag, sys_flag::TRANSACTION_NONE),
            entry_code: EntryCode::Tag(found.tags_code),
            wait_store: found.wait_store,
            unique_key: found.unique_key,
            keys: found.keys,
            // A request that a broker has stamped was consumed, and is sent on by another client.
            requester: if found.stamped { None } else { found.reply_to },
            delay: None,
            half: None,
            lite: lite_topic.map(|name| Lite { name, ending: lite::ending(request.topic, name) }),
            dead_letter: dead_letter.is_some(),
            drop_level: false,
            drop_timers: false,
            drop_reserved: found.has_reserved,
            drop_retry: found.was_retried && !names::holds_failed_messages(request.topic),
            stamped: found.stamped,
        };
        if let Some(dead_letters) = dead_letter {
            plan.target = Target::DeadLetters { topic: dead_letters };
            plan.drop_timers = found.has_timer;
        } else if half {
            if found.has_timer {
                // The message would have to wait twice: for its transaction and for its delivery time.
                return Err(BrokerError::Unstorable { what: "a transactional message cannot have a delivery time" });
            }
            plan.drop_level = found.level > 0;
            if plan.drop_level && !was_delivered(request.topic, request.properties) {
                return Err(BrokerError::Unstorable { what: "a transactional message cannot have a delay level" });
            }
            plan.target = Target::Half;
            let real_topic = request.topic;
            let real_queue_id = queue_id.to_string();
            plan.half = Some(Half { real_topic, real_queue_id });
        } else if found.level > 0 && !(found.timer.is_timed() && was_delivered(request.topic, request.properties)) {
            self.delay(&mut plan, request.topic, queue_id, &found);
        } else if found.timer.is_timed() {
            plan.drop_level = found.level > 0;
            if let Some(due) = self.timer.due(&found.timer, wall())? {
                wait_until(&mut plan, request.topic, queue_id, due, found.timer.recalls);
            }
        }
        Ok(plan)
    }

    /// Validates a batch, and decides how to store it. Each item becomes a separate record; see [`BatchPlan::item`].
    pub fn plan_batch<'a>(
        &self,
        request: &SendRequest<'a>,
        topic: &TopicView,
        random: u64,
    ) -> Result<BatchPlan<'a>, BrokerError> {
        let queue_id = self.check_topic(request, topic, random)?;
        if names::is_retry_topic(request.topic) {
            return Err(BrokerError::BatchToRetryTopic { topic: request.topic.to_owned() });
        }
        if topic.is_lite() {
            return Err(BrokerError::Unstorable { what: scan::NO_LITE_BATCH });
        }
        let found = Found::scan(request.properties);
        found.check_served()?;
        let transaction = sys_flag::transaction_type(request.sys_flag) != sys_flag::TRANSACTION_NONE;
        if found.asks_for_delay() || transaction || found.transaction || found.has_timer {
            return Err(BrokerError::Unstorable { what: scan::NO_DELAYED_BATCH });
        }
        self.check_body(request.body)?;
        self.check_properties(request.properties)?;
        // Items inherit the header's properties, except those of the batch as a whole and those that the broker sets.
        let own = [properties::UNIQ_KEY, properties::DELAY];
        let stamped = [properties::MSG_REGION, properties::TRACE_ON, properties::CLUSTER];
        let of_retry: &[&str] = if names::holds_failed_messages(request.topic) { &[] } else { &OF_A_RETRY };
        let is_shared =
            |name: &str| [&own[..], &stamped, &RESERVED, of_retry].iter().all(|names| !names.contains(&name));
        let shared: Vec<_> = properties::iterate(request.properties).filter(|(name, _)| is_shared(name)).collect();
        if shared.len() > SHARED_MAX {
            return Err(BrokerError::Unstorable {
                what: "a batch header may have at most 16 properties that its messages share",
            });
        }
        let mut appended = self.stamps.clone();
        for (at, (name, value)) in shared.iter().enumerate() {
            // If a property name is repeated, the first value wins.
            if !shared[..at].iter().any(|(earlier, _)| earlier == name) {
                properties::append(&mut appended, name, value);
            }
        }
        Ok(BatchPlan {
            topic: request.topic,
            queue_id,
            sys_flag: request.sys_flag,
            wait_store: found.wait_store,
            unique_key: found.unique_key,
            shared,
            appended,
        })
    }

    /// The error for a message or property text that is too long.
    pub fn illegal(&self) -> BrokerError {
        BrokerError::MessageIllegal { body_bytes_max: self.body_bytes_max }
    }

    /// Refuses properties with a zero byte, which recovery would mistake for an unwritten part of the record.
    pub fn check_properties(&self, properties: &str) -> Result<(), BrokerError> {
        match memchr::memchr(0, properties.as_bytes()).is_some() {
            true => Err(BrokerError::Unstorable { what: "its properties contain a zero byte" }),
            false => Ok(()),
        }
    }

    /// Refuses a body that is too large or empty. RocketMQ fails on an empty one with a null pointer.
    pub fn check_body(&self, body: &[u8]) -> Result<(), BrokerError> {
        match body.len() {
            0 => Err(BrokerError::Unstorable { what: "its body is empty" }),
            bytes if bytes > self.body_bytes_max as usize => {
                Err(BrokerError::BodyTooLarge { bytes, body_bytes_max: self.body_bytes_max })
            }
            _ => Ok(()),
        }
    }

    fn check_topic(&self, request: &SendRequest<'_>, topic: &TopicView, random: u64) -> Result<i32, BrokerError> {
        // A client with an outdated route may still send to a broker that was made read-only. Like RocketMQ, refuse
        // that only for an ordered topic.
        if !self.writable && topic.is_order() {
            return Err(BrokerError::BrokerNotWritable { address: self.address.clone() });
        }
        let writable = topic.is_writable() && topic.write_queues() > 0;
        if !writable {
            return Err(BrokerError::TopicNotWritable { topic: request.topic.to_owned() });
        }
        if request.queue_id < 0 {
            return Ok((random % topic.write_queues() as u64) as i32);
        }
        if request.queue_id >= topic.write_queues().max(topic.read_queues()) {
            let config = topic.config().to_string();
            let peer = request.peer.to_string();
            return Err(BrokerError::SendQueueId { queue_id: request.queue_id, config, peer });
        }
        Ok(request.queue_id)
    }

    /// The dead-letter topic, if a message sent to a retry topic belongs there instead: it has used up its retries, or
    /// its group consumes in order, and so sends back only messages that it has given up on.
    fn is_dead_letter(
        &self,
        request: &SendRequest<'_>,
        retry: Option<RetryFacts<'_>>,
    ) -> Result<Option<String>, BrokerError> {
        let Some(group) = names::group_of_retry_topic(request.topic) else { return Ok(None) };
        let Some(RetryFacts { group: Some(view), holds_any_lock }) = retry else {
            return Err(BrokerError::SendGroupNotExist { group: group.to_owned() });
        };
        let requested = request.max_reconsume_times.filter(|_| request.client_version >= version::V3_4_9);
        let max = requested.unwrap_or(view.retry_max_times());
        let is_exhausted = request.reconsume_times > max || holds_any_lock;
        Ok(is_exhausted.then(|| names::dlq_topic(group)))
    }

    /// Whether this is a half message, which waits for its producer's decision. A committed message that a consumer
    /// sends to its retry topic is not one, although old clients leave `TRAN_MSG` set.
    ///
    /// A half message without `PGROUP` or `TRAN_MSG` is refused, because its transaction could never be decided.
    /// RocketMQ accepts it, and never delivers it.
    fn is_half(&self, request: &SendRequest<'_>, found: &Found<'_>) -> Result<bool, BrokerError> {
        let prepared = sys_flag::transaction_type(request.sys_flag) == sys_flag::TRANSACTION_PREPARED;
        if !(found.transaction || prepared) || names::is_retry_topic(request.topic) {
            return Ok(false);
        }
        if self.reject_transactions {
            return Err(BrokerError::TransactionForbidden { address: self.address.clone() });
        }
        if !found.transaction || !found.has_group {
            return Err(BrokerError::Unstorable { what: "a transactional message needs TRAN_MSG=true and PGROUP" });
        }
        Ok(true)
    }

    fn delay<'a>(&self, plan: &mut SendPlan<'a>, topic: &'a str, queue_id: i32, found: &Found<'a>) {
        let level = self.levels.clamp(found.level);
        plan.target = Target::Delayed { queue_id: DelayLevels::queue_id(level) };
        plan.entry_code = EntryCode::DeliverAfter(self.levels.delay_ms(level).unwrap_or(0));
        plan.drop_timers = found.has_timer;
        plan.delay = Some(Delay {
            real_topic: topic,
            real_queue_id: queue_id.to_string(),
            clamped_level: (level != found.level).then(|| level.to_string()),
            out_ms: None,
        });
    }
}

/// Whether a consumer is sending on a message that has waited before, so that its delay level may be left from then. In
/// a send to a retry topic, the client has just set the level.
#[cold]
fn was_delivered(topic: &str, text: &str) -> bool {
    properties::find(text, properties::REAL_TOPIC).is_some() && !names::is_retry_topic(topic)
}

/// Whether a consumer is forwarding a committed transactional message. It still has its transaction's properties, but
/// no producer would commit it again.
#[cold]
fn is_forwarded(text: &str, producer_group: &str) -> bool {
    let is_of_other_group = properties::find(text, properties::PRODUCER_GROUP).is_some_and(|it| it != producer_group);
    !producer_group.is_empty() && is_of_other_group && properties::find(text, properties::REAL_TOPIC).is_some()
}

/// Refuses a half message whose back-check immunity time is longer than the log's retention, `reserved_hours`.
pub(crate) fn check_immunity(properties: &str, reserved_hours: u64) -> Result<(), BrokerError> {
    match properties::find_number::<u64>(properties, properties::CHECK_IMMUNITY_TIME_IN_SECONDS) {
        Some(seconds) if seconds > reserved_hours.saturating_mul(3_600) => {
            Err(BrokerError::Unstorable { what: "CHECK_IMMUNITY_TIME_IN_SECONDS is longer than fileReservedTime" })
        }
        _ => Ok(()),
    }
}

fn wait_until<'a>(plan: &mut SendPlan<'a>, topic: &'a str, queue_id: i32, due: DueSecond, recalls: bool) {
    plan.target = Target::Timed { due, recalls };
    plan.delay = Some(Delay {
        real_topic: topic,
        real_queue_id: queue_id.to_string(),
        clamped_level: None,
        out_ms: Some(due.out_ms().to_string()),
    });
}
