//! Dead letters, consumed again.

use std::num::NonZeroUsize;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Args;

use super::filter::{Filter, FilterArgs};
use super::scan::scan;
use super::{queues, DeadQueue, MARKS};
use crate::admin::messages::bodies::{unpacked, BodyArg};
use crate::admin::messages::list::MessageList;
use crate::admin::messages::records::Message;
use crate::admin::messages::resend::copy_of;
use crate::admin::text::{count, words};
use crate::admin::{groups, note, record, Cluster, Partial, Plan};
use crate::client::{Durability, Error, MessageQueue, Producer, Received};
use crate::proto::message::names::retry_topic;
use crate::proto::message::properties;
use crate::proto::remoting::frame::MAX_FRAME_LEN;

/// How often the position is saved. What an interrupted redrive has sent since then is sent again.
const MARK_EVERY: Duration = Duration::from_millis(200);

#[derive(Debug, Args)]
pub struct RedriveArgs {
    /// Consumer group
    group: String,
    #[command(flatten)]
    filter: FilterArgs,
    /// Include messages that were already redriven
    #[arg(long)]
    again: bool,
    /// Send them as new messages to this topic instead
    #[arg(long, value_name = "TOPIC")]
    to_topic: Option<String>,
    /// Maximum number of messages
    #[arg(long, value_name = "N")]
    max: Option<NonZeroUsize>,
    #[command(flatten)]
    pub body: BodyArg,
}

record! {
    Redriven, "";
    /// The number of messages that were sent.
    redriven: usize, "";
    /// `group NAME` or `topic NAME`.
    to: String, "";
}

/// Its result is `None` if there was nothing to redrive.
pub async fn redrive(cluster: Cluster, args: RedriveArgs) -> Result<Plan<Vec<Message>, Option<Partial<Redriven>>>> {
    let mut queues = queues(&cluster, &args.group).await?;
    // With filters, some before the mark may not have been chosen.
    let from_mark = args.filter.is_empty() && !args.again;
    if from_mark {
        queues.iter_mut().for_each(|queue| queue.min = queue.redriven);
    }
    if let Some(topic) = &args.to_topic {
        cluster.route(topic).await?;
    } else {
        groups::settings(&cluster, &args.group).await?;
    }
    let filter = args.filter.resolve(&cluster)?;
    let max = args.max.map_or(usize::MAX, NonZeroUsize::get);
    let (mut listed, mut found) = (MessageList::new(&cluster, args.body), 0);
    scan(&cluster, &queues, &filter, async |message| {
        found += 1;
        if listed.len() < cluster.limits.plan_rows {
            listed.push(message)?;
        }
        Ok(found < max)
    })
    .await?;
    if found == 0 {
        note!(cluster, "there is nothing to redrive");
        if from_mark && queues.iter().any(|queue| queue.redriven > 0) {
            note!(cluster, "hint: `--again` includes messages that were already redriven");
        }
        return Ok(Plan::without_change(async { Ok(None) }));
    }
    let to = args.to_topic.as_ref().map_or_else(|| format!("group {}", args.group), |topic| format!("topic {topic}"));
    let what = format!("send {} to {to}", count(found as i64, "dead letter"));
    Ok(Plan::new(what, listed.into_messages(), Redrive { cluster, args, queues, filter, from_mark, found, to }.apply()))
}

/// What a plan has found.
struct Redrive {
    cluster: Cluster,
    args: RedriveArgs,
    queues: Vec<DeadQueue>,
    filter: Filter,
    /// It resumes at the saved position, and saves its own.
    from_mark: bool,
    found: usize,
    to: String,
}

impl Redrive {
    async fn apply(self) -> Result<Option<Partial<Redriven>>> {
        let Redrive { cluster, args, queues, filter, from_mark, found, to } = self;
        let producer =
            cluster.client.producer("metaq-redrive").body_max(MAX_FRAME_LEN).timeout(Duration::from_secs(5)).start()?;
        let lacks_retry_topic = args.to_topic.is_none()
            && matches!(cluster.admin.route(&retry_topic(&args.group)).await, Err(Error::NoRoute { .. }));
        let mut marks = if from_mark { queues.clone() } else { Vec::new() };
        // Without the right to save the marks, each try would send the same letters again.
        mark(&cluster, &marks).await.context("nothing was sent, because the progress could not be saved")?;
        let (mut sent, mut left, mut marked) = (0, 0, cluster.env.clock.monotonic());
        let outcome = scan(&cluster, &queues, &filter, async |message| {
            let message = unpacked(&cluster, message)?;
            if let Some(error) = &message.body_error {
                note!(cluster, "warning: skipped {}: {error}", message.message_id());
                left += 1;
            } else {
                send(&producer, &args, &message, lacks_retry_topic)
                    .await
                    .with_context(|| format!("at {}", message.message_id()))?;
                sent += 1;
            }
            if let Some(mark) = marks.iter_mut().find(|mark| mark.queue == *message.queue) {
                mark.redriven = message.offset + 1;
            }
            if cluster.env.clock.monotonic() >= marked + MARK_EVERY {
                // It may meet an election. The last save reports a failure that lasts.
                let _ = mark(&cluster, &marks).await;
                marked = cluster.env.clock.monotonic();
            }
            Ok(sent + left < found)
        })
        .await;
        mark(&cluster, &marks)
            .await
            .with_context(|| format!("{sent} dead letters were sent, but not marked as redriven"))?;
        let outcome =
            outcome.with_context(|| format!("{sent} of {found} dead letters were sent to {to}")).and_then(|()| {
                let done = format!("sent {} to {to}", count(sent as i64, "dead letter"));
                anyhow::ensure!(left == 0, "{done}, and skipped {left} whose body cannot be decompressed");
                cluster.closing_note(done);
                if args.to_topic.is_none() {
                    cluster.closing_hint("see whether they are consumed with", &words!("group lag {}", args.group));
                }
                Ok(())
            });
        Ok(Some(Partial { data: Redriven { redriven: sent, to }, outcome }))
    }
}

async fn send(producer: &Producer, args: &RedriveArgs, message: &Received, lacks_retry_topic: bool) -> Result<()> {
    let copy = match &args.to_topic {
        Some(topic) => copy_of(message, topic),
        None => {
            let copy = copy_of(message, &retry_topic(&args.group));
            // Consumers see the topic and the id of the message that failed.
            let copy = copy.property(properties::RETRY_TOPIC, &*message.topic);
            copy.property(properties::ORIGIN_MESSAGE_ID, message.message_id())
        }
    };
    // The broker makes a retry topic with one queue, while a producer assumes several for a topic without a route.
    let first =
        MessageQueue { topic: copy.topic().to_owned(), broker_name: message.queue.broker_name.clone(), queue_id: 0 };
    let sent = if lacks_retry_topic { producer.send_to(copy, &first).await } else { producer.send(copy).await };
    let durability = sent?.durability;
    anyhow::ensure!(durability == Durability::AsAsked, "the broker did not confirm the flush or replication: see `metaq cluster health`, then redrive again; the message may be delivered twice");
    Ok(())
}

/// Says on the brokers what was redriven.
async fn mark(cluster: &Cluster, marks: &[DeadQueue]) -> Result<()> {
    for mark in marks {
        cluster.admin.commit(MARKS, &mark.queue, mark.redriven).await?;
    }
    Ok(())
}
