//! Messages that a group gave up on.

mod filter;
pub mod redrive;
mod scan;

use anyhow::Result;
use clap::Args;

use self::filter::FilterArgs;
use super::messages::bodies::BodyArg;
use super::messages::list::MessageList;
use super::messages::records::Message;
use crate::admin::record::known_time;
use crate::admin::text::words;
use crate::admin::{record, Cluster, Failure, NoArgs};
use crate::client::{Error, MessageQueue};
use crate::env::Millis;
use crate::proto::message::names::{dlq_topic, group_of_dlq_topic};

/// In this group's name offsets of dead-letter topics say what was redriven. It exists on every broker.
const MARKS: &str = crate::proto::message::system::TOOLS_GROUP;

#[derive(Debug, Args)]
pub struct ShowDeadLetters {
    /// Consumer group
    pub group: String,
    #[command(flatten)]
    filter: FilterArgs,
    /// Maximum number of messages
    #[arg(long, value_name = "N", default_value_t = 100)]
    pub max: usize,
    #[command(flatten)]
    pub body: BodyArg,
}

/// A queue of dead letters.
#[derive(Clone, Debug)]
struct DeadQueue {
    queue: MessageQueue,
    min: i64,
    max: i64,
    /// All before this were redriven.
    redriven: i64,
}

/// The queues of a group's dead letters.
///
/// # Errors
/// If there are none, or they cannot be read.
async fn queues(cluster: &Cluster, group: &str) -> Result<Vec<DeadQueue>> {
    let topic = dlq_topic(group);
    if let Err(Error::NoRoute { .. }) = cluster.admin.route(&topic).await {
        cluster.admin.brokers().await?;
        let failure = Failure::not_found(format!("group `{group}` has no dead letters"));
        return Err(failure.hint(format!("{} lists groups with dead letters", cluster.command("dlq list"))).into());
    }
    let readable = cluster.admin.queues(&topic).await?;
    if readable.is_empty() {
        let update = cluster.command(&words!("topic update {} --perm rw", topic));
        let failure = Failure::refused(format!("the dead-letter topic of group `{group}` is not readable"));
        return Err(failure.hint(format!("old brokers create it write-only; {update} allows reads")).into());
    }
    let mut queues = Vec::new();
    for queue in readable {
        let (min, max) = (cluster.admin.min_offset(&queue).await?, cluster.admin.max_offset(&queue).await?);
        let redriven = cluster.admin.committed(MARKS, &queue).await?.unwrap_or(min).clamp(min, max);
        queues.push(DeadQueue { queue, min, max, redriven });
    }
    Ok(queues)
}

record! {
    /// The dead letters of one group.
    DeadLetterQueue, "no dead letters";
    group: String, "GROUP";
    messages: i64, "MESSAGES";
    /// Those that were not redriven.
    new: i64, "NOT REDRIVEN";
    newest: Option<Millis>, "NEWEST";
}

pub async fn list(cluster: Cluster, _: NoArgs) -> Result<Vec<DeadLetterQueue>> {
    // Without a broker nobody can say that there are none.
    cluster.admin.brokers().await?;
    let topics = cluster.admin.topics().await?;
    let mut rows = Vec::new();
    for group in topics.iter().filter_map(|topic| group_of_dlq_topic(topic)) {
        let stats = match cluster.admin.topic_stats(&dlq_topic(group)).await {
            Err(Error::NoRoute { .. }) => continue,
            other => other?,
        };
        let (mut messages, mut new, mut newest) = (0, 0, 0);
        for (queue, offsets) in &stats.offset_table {
            let redriven = cluster.admin.committed(MARKS, queue).await?.unwrap_or(offsets.min_offset);
            messages += offsets.max_offset - offsets.min_offset;
            new += (offsets.max_offset - redriven.max(offsets.min_offset)).max(0);
            newest = newest.max(offsets.last_update_timestamp);
        }
        rows.push(DeadLetterQueue { group: group.to_owned(), messages, new, newest: known_time(newest) });
    }
    Ok(rows)
}

pub async fn show(cluster: Cluster, args: ShowDeadLetters) -> Result<Vec<Message>> {
    let queues = queues(&cluster, &args.group).await?;
    let filter = args.filter.resolve(&cluster)?;
    let mut found = MessageList::new(&cluster, args.body);
    scan::scan(&cluster, &queues, &filter, async |message| {
        found.push(message)?;
        Ok(found.len() < args.max)
    })
    .await?;
    Ok(found.into_messages())
}
