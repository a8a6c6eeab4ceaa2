//! `metaq message resend` and `recall`: send a stored message again, or cancel a timed one.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Result;
use clap::Args;

use super::bodies::BodyArg;
use super::copy_checks::{check_target, refuse_undelivered};
use super::list::MessageList;
use super::send::{BODY_MAX, SentMessage};
use super::{ShowMessage, by_id, records};
use crate::admin::text::words;
use crate::admin::topics::order;
use crate::admin::{Cluster, Failure, Plan, groups, note, record};
use crate::client::{Message, Producer, Received, SendError, Sent};
use crate::proto::body::ConsumeType;
use crate::proto::body::client::ConsumeResult;
use crate::proto::grpc::inbound::queue_of_group;
use crate::proto::message::hash::java_hash;
use crate::proto::message::properties::{KEYS, LITE_TOPIC, SHARDING_KEY};
use crate::proto::message::{RecallHandle, lite, names};

#[derive(Clone, Debug, Args)]
pub struct ResendMessage {
    /// Offset message id (offsetMsgId), or unique message id (msgId) together with `--topic`
    id: String,
    /// Topic in which to look up a unique message id (msgId)
    #[arg(long)]
    topic: Option<String>,
    /// Send it to this topic instead
    #[arg(long, value_name = "TOPIC", conflicts_with = "group")]
    to: Option<String>,
    /// Deliver the message directly to one consumer of this group
    #[arg(short = 'g', long)]
    group: Option<String>,
    /// Client id of that consumer; required if the group has several
    #[arg(long, value_name = "CLIENT", requires = "group")]
    client: Option<String>,
}

#[derive(Debug, Args)]
pub struct RecallMessage {
    /// The `recallHandle` that `metaq send --at TIME --json` printed
    handle: String,
}

record! {
    Recalled, "";
    topic: String, "";
    id: String, "";
}

pub async fn recall(cluster: Cluster, args: RecallMessage) -> Result<Recalled> {
    let Some(RecallHandle { topic, .. }) = RecallHandle::decode(&args.handle) else {
        let failure = Failure::usage(format!("`{}` is not a recall handle", args.handle));
        return Err(failure.hint("`metaq send TOPIC BODY --at TIME --json` prints it as `recallHandle`").into());
    };
    cluster.route(&topic).await?;
    let id = cluster.client.producer("metaq-recall").start()?.recall(&topic, &args.handle).await?;
    Ok(Recalled { topic, id })
}

/// Copies a message for `topic`, with what its producer set, and without the properties that brokers added.
pub fn copy_of(message: &Received, topic: &str) -> Message {
    let own = message.all_properties().filter(|(name, _)| !is_broker_property(name));
    let copy = Message::new(topic, message.body.clone()).flag(message.flag);
    own.fold(copy, |copy, (name, value)| copy.property(name, value))
}

/// Whether a property describes the history of one stored message, and so must not be copied.
pub(super) fn is_broker_property(name: &str) -> bool {
    use crate::proto::message::properties as p;
    const OF_ONE_MESSAGE: [&str; 23] = [
        p::UNIQ_KEY,
        p::CLUSTER,
        p::MSG_REGION,
        p::TRACE_ON,
        p::DELAY,
        p::WAIT,
        p::REAL_TOPIC,
        p::REAL_QUEUE_ID,
        p::RETRY_TOPIC,
        p::ORIGIN_MESSAGE_ID,
        p::RECONSUME_TIME,
        p::MAX_RECONSUME_TIMES,
        p::INNER_NUM,
        p::INNER_BASE,
        p::CRC32,
        p::POP_CHECK_POINT,
        p::FIRST_POP_TIME,
        p::TRANSACTION_PREPARED,
        p::TRANSACTION_ID,
        p::PRODUCER_GROUP,
        p::INNER_MULTI_DISPATCH,
        p::INNER_MULTI_QUEUE_OFFSET,
        lite::INCARNATION,
    ];
    // Timer and transaction properties: a copy is not delayed or back-checked again, and recalls nothing.
    const OF_TIMERS_AND_TRANSACTIONS: [&str; 13] = [
        p::TIMER_DELAY_SEC,
        p::TIMER_DELAY_MS,
        p::TIMER_DELIVER_MS,
        p::TIMER_OUT_MS,
        p::TIMER_ENQUEUE_MS,
        p::TIMER_DEQUEUE_MS,
        p::TIMER_ROLL_TIMES,
        p::TIMER_QUEUE_OFFSET,
        p::TIMER_DEL_UNIQKEY,
        "TIMER_DELAY_LEVEL",
        "__STARTDELIVERTIME",
        "TRANSACTION_CHECK_TIMES",
        "TRAN_PREPARED_QUEUE_OFFSET",
    ];
    OF_ONE_MESSAGE.contains(&name) || OF_TIMERS_AND_TRANSACTIONS.contains(&name)
}

record! {
    /// Where a copy was stored.
    Resent, "";
    topic: String, "";
    broker: String, "";
    queue: i32, "";
    offset: i64, "";
    id: String, "";
}

/// Plans a resend. Applying the plan returns `None` if the message was delivered directly to a consumer.
pub async fn resend(cluster: Cluster, args: ResendMessage) -> Result<Plan<Vec<records::Message>, Option<Resent>>> {
    let message = by_id(&cluster, &ShowMessage { id: args.id, topic: args.topic }).await?;
    refuse_undelivered(&message)?;
    let mut changes = MessageList::new(&cluster, BodyArg::default());
    changes.push(message.clone())?;
    let changes = changes.into_messages();
    if let Some(group) = args.group {
        let member = member(&cluster, &group, args.client.as_deref()).await?;
        let what = format!("deliver the message directly to {member} of group {group}");
        return Ok(Plan::new(what, changes, async move {
            consume(&cluster, &group, &member, &message).await.map(|()| None)
        }));
    }
    let topic = args.to.as_deref().unwrap_or(&message.topic).to_owned();
    check_target(&cluster, &topic, &message).await?;
    if let Some(error) = &message.body_error {
        return Err(Failure::refused(format!("the message cannot be copied: {error}")).into());
    }
    Ok(Plan::new(format!("send a copy of the message to topic {topic}"), changes, async move {
        let producer =
            cluster.client.producer("metaq-resend").body_max(BODY_MAX).timeout(Duration::from_secs(5)).start()?;
        let placement = Placements::default().of(&cluster, &topic, &message).await;
        let sent = SentMessage::of(placement.send(&producer, copy_of(&message, &topic)).await)?;
        sent.check_durability()?;
        let SentMessage { topic, broker, queue, offset, id, .. } = sent;
        Ok(Some(Resent { topic, broker, queue, offset, id }))
    }))
}

/// What chooses the queue of a copy.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Placement {
    Any,
    /// The hash of its lite topic or message group.
    Group(i32),
    /// Its first key, in an ordered topic.
    Key(String),
}

impl Placement {
    pub(super) async fn send(&self, producer: &Producer, copy: Message) -> Result<Sent, SendError> {
        match self {
            Placement::Any => producer.send(copy).await,
            Placement::Group(hash) => producer.send_with(copy, |queues, _| queue_of_group(*hash, queues.len())).await,
            Placement::Key(key) => producer.send_ordered(copy, key).await,
        }
    }
}

/// Chooses the queues of copies as `metaq send` does: by lite topic, by message group, or in an ordered topic by the first key.
#[derive(Default)]
pub(super) struct Placements {
    /// Caches whether each topic is ordered.
    is_ordered: BTreeMap<String, bool>,
}

impl Placements {
    /// The placement of a copy of `original` in `topic`.
    pub(super) async fn of(&mut self, cluster: &Cluster, topic: &str, original: &Received) -> Placement {
        let property = |name| original.property(name).filter(|value| !value.is_empty());
        if let Some(hash) = property(LITE_TOPIC).or(property(SHARDING_KEY)).map(java_hash) {
            return Placement::Group(hash);
        }
        match property(KEYS).and_then(|keys| keys.split(' ').find(|key| !key.is_empty())) {
            Some(key) if self.is_ordered(cluster, topic).await => Placement::Key(key.to_owned()),
            _ => Placement::Any,
        }
    }

    async fn is_ordered(&mut self, cluster: &Cluster, topic: &str) -> bool {
        if !self.is_ordered.contains_key(topic) {
            // If in doubt, assume that the topic is ordered: sending by key does an unordered topic no harm.
            let is_ordered =
                !names::is_retry_topic(topic) && order::is_ordered_anywhere(cluster, topic).await.unwrap_or(true);
            self.is_ordered.insert(topic.to_owned(), is_ordered);
        }
        self.is_ordered[topic]
    }
}

/// The group member that `--client` names, or else the group's only member.
async fn member(cluster: &Cluster, group: &str, named: Option<&str>) -> Result<String> {
    groups::settings(cluster, group).await?;
    let members = cluster.admin.consumers(group).await?;
    if members.iter().any(|members| members.consume_type == ConsumeType::ConsumeActively) {
        let what = format!("the members of group `{group}` are pull consumers, which take no message directly");
        return Err(Failure::refused(what).into());
    }
    let ids: Vec<_> = members.into_iter().flat_map(|members| members.connection_set).map(|m| m.client_id).collect();
    let show = cluster.command(&words!("group show {}", group));
    match (named, ids.as_slice()) {
        (Some(named), ids) if ids.iter().any(|id| id == named) => Ok(named.to_owned()),
        (Some(named), _) => {
            Err(Failure::refused(format!("group `{group}` has no member `{named}`")).hint(show + " lists them").into())
        }
        (None, []) => Err(Failure::refused(format!("group `{group}` has no connected consumer")).into()),
        (None, [only]) => Ok(only.clone()),
        (None, _) => {
            let failure = Failure::usage(format!("group `{group}` has {} members", ids.len()));
            Err(failure.hint(format!("choose one with `--client CLIENT`; {show} lists them")).into())
        }
    }
}

async fn consume(cluster: &Cluster, group: &str, member: &str, message: &Received) -> Result<()> {
    let result = cluster.admin.consume_directly(group, member, &message.offset_message_id()).await?;
    if result.consume_result == ConsumeResult::CrSuccess {
        note!(cluster, "{member} consumed it in {} ms", result.spent_time_mills);
        return Ok(());
    }
    let remark = result.remark.map_or_else(String::new, |remark| format!(": {remark}"));
    let what = format!("{member} did not consume it ({:?}){remark}", result.consume_result);
    Err(Failure::refused(what).into())
}
