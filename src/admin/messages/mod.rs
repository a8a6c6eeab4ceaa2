//! Messages: finding, reading and sending them.

pub mod bodies;
mod copy_checks;
pub mod cursor;
mod delay;
pub mod explain;
mod gaps;
pub mod list;
pub mod merge;
pub mod place;
pub mod range;
pub mod read;
pub mod records;
pub(super) mod redelivery;
pub mod resend;
mod rounds;
pub mod saved;
pub mod search;
pub mod send;
pub mod trace;
pub mod waiting;

use anyhow::Result;
use clap::Args;

use self::bodies::{BodyArg, unpacked};
use self::list::MessageList;
use self::records::{Message, MessageDetails};
use crate::admin::text::{When, Zone, zoned_text};
use crate::admin::{Cluster, Failure, Partial, note};
use crate::client::{Error, Received, Search};
use crate::env::Millis;
use crate::proto::message::ids::parse_offset_message_id;

#[derive(Debug, Args)]
pub struct ShowMessage {
    /// Offset message id (offsetMsgId), or unique message id (msgId) together with `--topic`
    pub id: String,
    /// Topic in which to look up a unique message id (msgId)
    #[arg(long)]
    pub topic: Option<String>,
}

#[derive(Debug, Args)]
pub struct FindMessages {
    /// Topic name
    pub topic: String,
    /// Message key
    #[arg(short = 'k', long)]
    pub key: String,
    /// Only messages stored at or after this time: `5m` (ago), `12:30`, `2026-11-30`, `2026-11-30 12:30`
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    pub from: Option<When>,
    /// Only messages stored at or before this time
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    pub to: Option<When>,
    /// Maximum number of messages per broker; a broker returns at most 64, and 16 MiB
    #[arg(long, value_name = "N", default_value_t = 64)]
    pub max: usize,
    #[command(flatten)]
    pub body: BodyArg,
}

/// Looks up a message by offset message id or unique message id. Returns the newest if it was sent repeatedly.
async fn look_up(cluster: &Cluster, id: &str, topic: Option<&str>) -> Result<Received> {
    // An offset message id needs no topic, so ignore `--topic` for one.
    let topic = if topic.is_some() && names_a_broker(cluster, id).await { None } else { topic };
    let mut reach = None;
    if let Some(topic) = topic {
        cluster.route(topic).await?;
        let mut newest = None;
        let mut found = 0;
        let take = |message| {
            newest = newest.take().into_iter().chain([message]).max_by_key(Received::order);
            found += 1;
            anyhow::Ok(())
        };
        let gaps = cluster.admin.search(topic, Search::UniqueKey(id), take).await?;
        if !gaps.cut_at.is_empty() {
            note!(cluster, "note: {found} or more messages of {topic} have this id; this is the newest");
        } else if found > 1 {
            note!(cluster, "note: {found} messages of {topic} have this id; this is the newest");
        }
        reach = gaps.reach;
        if let Some(newest) = newest {
            return unpacked(cluster, newest);
        }
    }
    if parse_offset_message_id(id).is_err() {
        return Err(match topic {
            Some(topic) => not_found(cluster, id).hint(reach.unwrap_or_else(|| {
                format!("`{topic}` has no such message; it may have expired, or may not be indexed yet")
            })),
            None => Failure::usage(format!("`{id}` is not an offset message id (offsetMsgId)"))
                .hint("to look up a unique message id (msgId), add `--topic TOPIC`"),
        }
        .into());
    }
    match cluster.admin.packed_message_by_id(id).await {
        Ok(message) => unpacked(cluster, message),
        Err(Error::Refused { .. }) => Err(not_found(cluster, id).hint("retention may have deleted it").into()),
        Err(Error::Unreachable { .. } | Error::TimedOut { .. }) if topic.is_none() => {
            Err(not_found(cluster, id).hint("the broker at the address in this id does not respond").into())
        }
        // A unique message id also parses as an offset message id, of an unknown broker.
        Err(Error::NoBroker { .. }) => {
            let failure = not_found(cluster, id).hint("none of the selected brokers has it; it may have expired");
            let unique = topic.is_none().then_some("if it is a unique message id (msgId), add `--topic TOPIC`");
            Err(unique.into_iter().fold(failure, Failure::hint).into())
        }
        Err(error) => Err(error.into()),
    }
}

/// Whether an id is an offset message id of a registered broker.
async fn names_a_broker(cluster: &Cluster, id: &str) -> bool {
    let Ok((host, _)) = parse_offset_message_id(id) else { return false };
    let brokers = cluster.admin.brokers().await.unwrap_or_default();
    brokers.iter().flat_map(|broker| broker.broker_addrs.values()).any(|address| *address == host.to_string())
}

fn not_found(cluster: &Cluster, id: &str) -> Failure {
    Failure::not_found(format!("message `{id}` not found{}", cluster.place()))
}

/// Looks up a message by either kind of id, including scheduled messages and half messages.
pub(crate) async fn by_id(cluster: &Cluster, args: &ShowMessage) -> Result<Received> {
    match (look_up(cluster, &args.id, args.topic.as_deref()).await, &args.topic) {
        (Err(error), Some(topic)) => waiting::by_id(cluster, topic, &args.id).await.ok_or(error),
        (found, _) => found,
    }
}

pub async fn show(cluster: Cluster, args: ShowMessage) -> Result<MessageDetails> {
    MessageDetails::of(&cluster, by_id(&cluster, &args).await?)
}

/// Finds messages by key. It is a failure if there are none.
pub async fn find(cluster: Cluster, args: FindMessages) -> Result<Partial<Vec<Message>>> {
    cluster.route(&args.topic).await?;
    refuse_blank_in(&args.key)?;
    let from = args.from.map_or(Ok(Millis(0)), |when| cluster.start_time(when))?;
    let to = args.to.map_or(Ok(Millis(i64::MAX)), |when| cluster.time(when))?;
    refuse_reversed(from, to)?;
    let mut found = MessageList::new(&cluster, args.body);
    let search = Search::Key { key: &args.key, from, to, limit: args.max };
    let gaps = cluster.admin.search(&args.topic, search, |message| found.push(message)).await?;
    let mut gaps = gaps::describe(&cluster, gaps, "choose an earlier end time");
    let cut_at = waiting::add_found(&cluster, (&args.topic, &args.key), from..=to, (&mut found, args.max)).await?;
    if !cut_at.is_empty() {
        gaps.push(format!("more messages with this key may be waiting at {}", cut_at.join(", ")));
    }
    found.sort();
    cluster.name_lost_brokers().await;
    let down = if found.len() == 0 { cluster.admin.lost_brokers().await.pop_first() } else { None };
    let failure = (found.len() == 0).then(|| {
        if let Some(down) = down {
            let what = format!("the brokers that run have no message with key `{}`; {down} is down", args.key);
            return Failure::not_found(what);
        }
        Failure::not_found(format!("topic `{}` has no message with key `{}`", args.topic, args.key))
            .hint("keys must match exactly; a new message takes a moment to be indexed")
    });
    Ok(Partial { outcome: gaps::report(&cluster, gaps, failure).map_err(Into::into), data: found.into_messages() })
}

/// Refuses a period that ends before it begins. No message lies in it, which would be mistaken for a finding.
pub fn refuse_reversed(from: Millis, to: Millis) -> Result<(), Failure> {
    if from <= to {
        return Ok(());
    }
    let [from, to] = [from, to].map(|time| zoned_text(time, Zone::LOCAL));
    Err(Failure::usage(format!("the times are reversed: the start, {from}, is after the end, {to}")))
}

/// Refuses a key with a space. Spaces separate keys, so no message can have such a key.
pub fn refuse_blank_in(key: &str) -> Result<(), Failure> {
    if !key.contains(' ') {
        return Ok(());
    }
    let keys: Vec<_> = key.split(' ').filter(|part| !part.is_empty()).map(|part| format!("`{part}`")).collect();
    let failure = Failure::not_found(format!("no message has the key `{key}`: a space separates keys"));
    Err(failure.hint(format!("search for one of its parts: {}", keys.join(", "))))
}
