//! `metaq group skip`: makes a dead letter of the message at which a consumer group is stuck, and lets the group go on.

use std::slice;

use anyhow::Result;
use clap::Args;

use super::explain::Patience;
use super::explain::heads::{Head, Heads};
use super::reset::{broadcasts, unknown_positions, with_masters};
use crate::admin::each_broker::of_broker;
use crate::admin::messages::bodies::{BodyArg, Excerpt, unpacked};
use crate::admin::messages::merge::Merge;
use crate::admin::messages::range::{Range, is_queue};
use crate::admin::messages::records::Message;
use crate::admin::text::{count, words};
use crate::admin::{Cluster, Extent, Failure, Plan, note};
use crate::client::{MessageQueue, Received, Scanner};
use crate::proto::body::BrokerData;
use crate::proto::filter::ExpressionType;
use crate::proto::remoting::requests::SkipMessage;
use crate::proto::remoting::response;

/// The most commands that a refusal suggests.
const CHOICES_SHOWN_MAX: usize = 16;

#[derive(Clone, Debug, Args)]
pub(crate) struct SkipArgs {
    /// Consumer group
    group: String,
    /// Only in this topic
    #[arg(long)]
    topic: Option<String>,
    /// Only in this queue: `BROKER/NUMBER`, or `NUMBER` for that queue on every broker
    #[arg(long, value_name = "QUEUE")]
    queue: Option<String>,
    /// Only the message at this offset. It need not look stuck, but must be the oldest that the group has not finished in its queue
    #[arg(long, requires = "queue", value_parser = clap::value_parser!(i64).range(0..))]
    offset: Option<i64>,
    #[command(flatten)]
    patience: Patience,
    #[command(flatten)]
    pub body: BodyArg,
}

/// The command that skips exactly this message, and so can be repeated.
pub(super) fn skip_line(group: &str, topic: &str, place: &str, offset: i64) -> String {
    words!("group skip {} --topic {} --queue {} --offset {}", group, topic, place, offset)
}

/// Plans the skip. The plan lists the one message. So does the result, unless the group is not stuck or has got past
/// the message.
pub(crate) async fn skip(cluster: Cluster, mut args: SkipArgs) -> Result<Plan<Vec<Message>, Vec<Message>>> {
    // A confirmation is for the message that was shown, wherever the group is stuck by now.
    if let Some((name, offset)) = cluster.confirmed.as_deref().and_then(Extent::first)
        && let Some((topic, place)) = name.split_once(' ')
    {
        (args.topic, args.queue, args.offset) = (Some(topic.to_owned()), Some(place.to_owned()), Some(offset));
    }
    let group = args.group.clone();
    let Some(Head { queue, progress, .. }) = args.choose(&cluster).await? else {
        return Ok(Plan::without_change(async { Ok(Vec::new()) }));
    };
    let mut brokers = with_masters(&cluster, [&queue.broker_name].into()).await?;
    let broker = brokers.remove(&queue.broker_name).expect("it fails for a broker that is missing");
    if broadcasts(&cluster, slice::from_ref(&broker), &group, &queue.topic).await? {
        return Err(refuse_broadcasting(&cluster, &group).into());
    }
    let offset = progress.oldest;
    let message = read(&cluster, &queue, offset).await?;
    let position = message.physical_offset;
    let Excerpt { message, is_truncated } = args.body.excerpt(&cluster, message);
    let shown = vec![Message::of(Excerpt { message: unpacked(&cluster, message)?, is_truncated })];

    // A pulling member cannot tell the broker which of the later messages it has finished.
    let later = progress.in_flight() - 1;
    if later > 0 && !progress.is_shared && !progress.is_ordered {
        note!(cluster, "warning: the group gets {} after it again", count(later, "message"));
    }
    if progress.is_shared && progress.is_ordered && progress.owner.is_some() {
        note!(
            cluster,
            "warning: its member may go on with its old copies of this message and the following ones; a restart of the member ends that"
        );
    }
    let name = name_of(&queue);
    let what =
        format!("make a dead letter of the message at offset {offset} of {name}, and move group {group} past it");
    let mut extent = Extent::default();
    extent.add(&name, offset..offset + 1);
    Ok(Plan::within(extent, what, shown.clone(), async move {
        let request = SkipMessage {
            group: group.as_str().into(),
            topic: queue.topic.as_str().into(),
            queue_id: queue.queue_id,
            offset,
            position,
        };
        if !ask_master(&cluster, &broker, &request).await? {
            note_past(&cluster, &group, &queue, offset);
            return Ok(Vec::new());
        }
        cluster
            .closing_note(format!("group {group} has skipped offset {offset} of {name}, which is now a dead letter"));
        cluster.closing_hint("see it with", &words!("dlq show {}", group));
        Ok(shown)
    }))
}

impl SkipArgs {
    /// Picks the queue whose oldest message is to be skipped. With `None`, the user has already been told why there is
    /// none.
    async fn choose(&self, cluster: &Cluster) -> Result<Option<Head>> {
        let group = &self.group;
        let Heads { mut queues, mut silent, is_lite, is_broadcasting } =
            Heads::of(cluster, group, self.patience).await?;
        if is_lite {
            return Err(Failure::refused(format!("`{group}` is a lite group, whose messages cannot be skipped")).into());
        }
        if is_broadcasting {
            return Err(refuse_broadcasting(cluster, group).into());
        }
        queues.retain(|head| self.selects(&head.queue));
        let named_broker = self.queue.as_ref().and_then(|name| Some(name.rsplit_once('/')?.0));
        silent.retain(|broker| named_broker.is_none_or(|named| named == broker));

        let is_candidate = |head: &Head| match self.offset {
            Some(offset) => head.progress.oldest == offset && head.progress.lag() > 0,
            None => head.is_stuck,
        };
        let (mut candidates, others): (Vec<_>, Vec<_>) = queues.into_iter().partition(is_candidate);
        match candidates.len() {
            0 => self.explain_none(cluster, &others, &silent)?,
            1 => {
                for broker in &silent {
                    note!(cluster, "warning: the data of {broker} is missing: it is down");
                }
            }
            queues => {
                let what = format!("group {group} waits at a message in {}; choose one", count(queues as i64, "queue"));
                return Err(self.refuse_with_choices(cluster, what, Vec::from_iter(&candidates)).into());
            }
        }
        Ok(candidates.pop())
    }

    fn selects(&self, queue: &MessageQueue) -> bool {
        self.topic.as_ref().is_none_or(|topic| *topic == queue.topic)
            && self.queue.as_ref().is_none_or(|name| is_queue(queue, name))
    }

    /// Reports that nothing needs skipping in the `selected` queues. Fails if that is uncertain, or if the arguments
    /// name a queue or offset that does not fit.
    fn explain_none(&self, cluster: &Cluster, selected: &[Head], silent: &[String]) -> Result<(), Failure> {
        let group = &self.group;
        if let Some(broker) = silent.first() {
            let what = format!("cannot tell where group {group} stands at {broker}: its master does not respond");
            return Err(Failure::unreachable(what).hint(cluster.command("cluster health") + " shows what is wrong"));
        }
        let lag = || cluster.command(&words!("group lag {}", group)) + " lists its queues";
        if selected.is_empty() && (self.topic.is_some() || self.queue.is_some()) {
            return Err(Failure::not_found(format!("group {group} consumes no such queue")).hint(lag()));
        }
        if let Some(offset) = self.offset {
            if let Some(Head { queue, progress, .. }) = selected.iter().find(|it| it.progress.oldest <= offset) {
                let name = name_of(queue);
                return Err(Failure::refused(match progress.lag() {
                    0 => format!("group {group} has no unfinished message in {name}"),
                    _ => format!("group {group} waits at offset {} of {name}, not at {offset}", progress.oldest),
                }));
            }
            for head in selected {
                note_past(cluster, group, &head.queue, offset);
            }
            return Ok(());
        }
        if let Some(doubt) = selected.iter().find_map(|head| head.doubt) {
            let what = format!("cannot tell whether group {group} is stuck, because {doubt}; choose a message");
            let doubtful = selected.iter().filter(|head| head.doubt.is_some());
            return Err(self.refuse_with_choices(cluster, what, doubtful.collect()));
        }
        // Only metaq's brokers report rates and movement.
        if let Some(head) = selected.iter().find(|it| it.progress.lag() > 0 && it.progress.in_per_second.is_none()) {
            return Err(refuse_broker(&head.queue.broker_name));
        }
        note!(cluster, "nothing was changed: group {group} is not stuck at a message");
        if selected.iter().any(|head| head.progress.lag() > 0) {
            cluster.closing_hint("see why it has a lag with", &words!("group explain {}", group));
        }
        Ok(())
    }

    /// A refusal that suggests the command to skip the message at each of `heads`. Messages that are in flight come
    /// first.
    fn refuse_with_choices(&self, cluster: &Cluster, what: String, mut heads: Vec<&Head>) -> Failure {
        let group = &self.group;
        heads.sort_by_key(|head| head.progress.in_flight() == 0);
        let mut failure = Failure::refused(what);
        for Head { queue, progress, .. } in heads.into_iter().take(CHOICES_SHOWN_MAX) {
            failure = failure.hint(cluster.command(&skip_line(group, &queue.topic, &place_of(queue), progress.oldest)));
        }
        failure
    }
}

async fn read(cluster: &Cluster, queue: &MessageQueue, offset: i64) -> Result<Received> {
    let scanner = Scanner::with_removed_queues(&cluster.client, &queue.topic, ExpressionType::Tag, "*")?;
    let message = Merge::new(scanner, [Range { queue: queue.clone(), from: offset, to: offset + 1 }]).next().await?;
    let missing = || format!("the message at offset {offset} of {} is deleted or corrupt", name_of(queue));
    Ok(message.ok_or_else(|| Failure::not_found(missing()))?)
}

/// Has the master skip the message. Returns `false` if the group is already past it.
async fn ask_master(cluster: &Cluster, broker: &BrokerData, request: &SkipMessage<'_>) -> Result<bool> {
    let name = &broker.broker_name;
    let ask = async |_: &BrokerData, master: &str| match cluster.admin.skip_on(master, request).await {
        Err(error) if error.code() == Some(response::REQUEST_CODE_NOT_SUPPORTED) => Err(refuse_broker(name).into()),
        outcome => of_broker(name, outcome),
    };
    cluster.at_master(broker, || false, ask).await
}

fn note_past(cluster: &Cluster, group: &str, queue: &MessageQueue, offset: i64) {
    note!(cluster, "group {group} is already past offset {offset} of {}", name_of(queue));
    cluster.closing_hint("see its dead letters with", &words!("dlq show {}", group));
}

fn refuse_broadcasting(cluster: &Cluster, group: &str) -> Failure {
    let reset = cluster.command(&words!("group reset {} TOPIC --to PLACE", group));
    Failure::refused(unknown_positions(group)).hint(format!("{reset} moves all members to one place"))
}

fn refuse_broker(broker: &str) -> Failure {
    Failure::refused(format!("{broker} cannot skip a message: it is Apache's broker"))
        .hint("`metaq group reset` moves a group past a message, without a dead letter")
}

fn place_of(queue: &MessageQueue) -> String {
    format!("{}/{}", queue.broker_name, queue.queue_id)
}

fn name_of(queue: &MessageQueue) -> String {
    format!("{} {}", queue.topic, place_of(queue))
}
