//! `metaq message explain`: where a message is stored, and its state in each consumer group. It needs no message
//! traces.

use std::collections::BTreeSet;

use anyhow::Result;
use clap::Args;

use super::{gaps, not_found, refuse_blank_in};
use crate::admin::record::known_time;
use crate::admin::text::Value::Millis as Span;
use crate::admin::text::{Sentence, sentence};
use crate::admin::{Cluster, Failure, note, record};
use crate::client::{Error, Received};
use crate::env::Millis;
use crate::proto::body::BrokerData;
use crate::proto::body::whereabouts::{FoundMessage, MessageState, MessageStates, Reader, ReaderState};
use crate::proto::message::ids::parse_offset_message_id;
use crate::proto::remoting::response;

#[derive(Debug, Args)]
pub struct ExplainMessage {
    /// Topic name
    pub topic: String,
    /// Message key
    #[arg(short = 'k', long, required_unless_present = "id")]
    pub key: Option<String>,
    /// Unique message id (msgId), or offset message id (offsetMsgId)
    #[arg(long, conflicts_with = "key")]
    pub id: Option<String>,
}

record! {
    /// Where a message is stored, and its state in each consumer group.
    MessageExplanation, "";
    id: String, "";
    offset_id: String, "";
    broker: String, "";
    tag: Option<String>, "";
    keys: Vec<String>, "";
    stored: Option<Millis>, "";
    /// `waiting`, `due`, `recalled`, `openTransaction`, `rolledBack`, `givenUp`, `stored`, `inBucket`, `expired` or `unknown`.
    state: &'static str, "";
    what: String, "";
    /// The delivery time of a scheduled message, until it is in its topic.
    due: Option<Millis>, "";
    queue: Option<i32>, "";
    offset: Option<i64>, "";
    groups: Vec<GroupProgress>, "";
    /// The structured form of `what`, for translation.
    sentence: Sentence, "";
}

record! {
    /// One consumer group's state for a message.
    GroupProgress, "";
    group: String, "";
    /// `notReached`, `inFlight`, `filteredOut`, `waitsForRetry`, `deadLetter`, `passed`, `expired` or `unknown`.
    state: &'static str, "";
    what: String, "";
    /// The number of the retry that is awaited, in flight or passed.
    retry: Option<i32>, "";
    due: Option<Millis>, "";
    client: Option<String>, "";
    sentence: Sentence, "";
}

/// Explains each matching message, oldest first. Fails if there is none.
pub async fn explain(cluster: Cluster, args: ExplainMessage) -> Result<Vec<MessageExplanation>> {
    let topic = &args.topic;
    cluster.route(topic).await?;
    let brokers = cluster.admin.brokers_of(topic).await?;
    let lookup = Lookup::of(&cluster, &args, &brokers).await?;
    let ask = |broker| cluster.admin.message_states(broker, topic, &lookup.key, lookup.position_at(broker));
    let answers = cluster.ask(&brokers, ask).await;
    if let Some((broker, _)) = answers.iter().find(|(_, answer)| is_unknown(answer)) {
        return Err(Failure::refused(format!("{broker} cannot explain messages: that needs a broker of metaq")).into());
    }
    let mut silent = Vec::from_iter(cluster.admin.lost_brokers().await);
    let mut all = Vec::new();
    for (broker, answer) in answers {
        match answer {
            Ok(states) => all.push((broker, states)),
            Err(refusal @ Error::Refused { .. }) => return Err(refusal.into()),
            Err(_) => silent.push(broker),
        }
    }
    for broker in &silent {
        note!(cluster, "warning: the data of {broker} is missing: it is down");
    }
    cluster.hint_if_partial(all.iter().any(|(_, states)| states.is_partial), "groups");
    let mut gaps = Vec::new();
    if all.iter().any(|(_, states)| states.is_cut) {
        gaps.push("there may be more messages or groups than a broker has returned".to_owned());
    }
    let found = all.iter().flat_map(|(broker, states)| states.messages.iter().map(move |message| (broker, message)));
    let mut found = Vec::from_iter(found.map(|(broker, message)| explanation(broker, message, &all, cluster.now())));
    found.sort_by_key(|message| message.stored);
    // An id that was found has no older messages to miss.
    if args.key.is_some() || found.is_empty() {
        gaps.extend(all.iter().find_map(|(_, states)| states.reach.clone()));
    }
    let mut failure = None;
    if found.is_empty() {
        match absent(&cluster, &args, &lookup, &all, &silent) {
            Ok(expired) => found.push(expired),
            Err(error) => failure = Some(error),
        }
    }
    gaps::report(&cluster, gaps, failure)?;
    Ok(found)
}

pub(super) fn is_unknown<T>(answer: &Result<T, Error>) -> bool {
    answer.as_ref().is_err_and(|error| error.code() == Some(response::REQUEST_CODE_NOT_SUPPORTED))
}

/// The key or log position to look up at the brokers.
struct Lookup {
    key: String,
    /// For an offset message id: the commit log position, and the name of its broker if that is known.
    position: Option<(i64, Option<String>)>,
}

impl Lookup {
    async fn of(cluster: &Cluster, args: &ExplainMessage, brokers: &[BrokerData]) -> Result<Lookup> {
        let Some(id) = &args.id else {
            let key = args.key.clone().unwrap_or_default();
            refuse_blank_in(&key)?;
            return Ok(Lookup { key, position: None });
        };
        // A unique message id can look like an offset message id.
        let Ok((host, at)) = parse_offset_message_id(id) else { return Ok(Lookup { key: id.clone(), position: None }) };
        let of_record = |it: Received| {
            let key = match it.keys().next() {
                Some(key) if it.message_id() == *id => key.to_owned(),
                _ => it.message_id(),
            };
            Lookup { key, position: Some((it.physical_offset, Some(it.queue.broker_name.clone()))) }
        };
        Ok(cluster.admin.packed_message_by_id(id).await.map(of_record).unwrap_or_else(|_| {
            let owner =
                brokers.iter().find(|broker| broker.broker_addrs.values().any(|address| *address == host.to_string()));
            Lookup { key: id.clone(), position: Some((at.0 as i64, owner.map(|broker| broker.broker_name.clone()))) }
        }))
    }

    fn position_at(&self, broker: &BrokerData) -> Option<i64> {
        let (at, owner) = self.position.as_ref()?;
        owner.as_ref().is_none_or(|owner| *owner == broker.broker_name).then_some(*at)
    }
}

/// Explains a message that no broker has found, or fails.
fn absent(
    cluster: &Cluster,
    args: &ExplainMessage,
    lookup: &Lookup,
    all: &[(String, MessageStates)],
    silent: &[String],
) -> Result<MessageExplanation, Failure> {
    if !cluster.accepts_partial()
        && let Some(broker) = silent.first()
    {
        return Err(Failure::unreachable(format!("the brokers that run have no such message; {broker} is down")));
    }
    let owner = lookup.position.as_ref().and_then(|(_, owner)| owner.as_ref());
    let asked = Vec::from_iter(all.iter().filter(|(broker, _)| owner.is_none_or(|owner| owner == broker)));
    if asked.iter().all(|(_, states)| states.is_expired)
        && let Some((broker, _)) = asked.first()
    {
        let id = lookup.key.clone();
        let expired =
            FoundMessage { offset_id: id.clone(), id, state: MessageState::Expired, ..FoundMessage::default() };
        return Ok(explanation(broker, &expired, all, cluster.now()));
    }
    let failure = match &args.key {
        Some(key) => Failure::not_found(format!("topic `{}` has no message with key `{key}`", args.topic)),
        None => not_found(cluster, &lookup.key),
    };
    Err(failure.hint("it was never stored in this topic, or has expired; keys must match exactly"))
}

fn explanation(
    broker: &str,
    message: &FoundMessage,
    all: &[(String, MessageStates)],
    now: Millis,
) -> MessageExplanation {
    let groups = if message.queue.is_some() {
        BTreeSet::from_iter(all.iter().flat_map(|(_, states)| &states.groups))
    } else {
        BTreeSet::new()
    };
    let (state, sentence) = whereabouts(broker, message, now);
    MessageExplanation {
        id: message.id.clone(),
        offset_id: message.offset_id.clone(),
        broker: broker.to_owned(),
        tag: message.tag.clone(),
        keys: message.keys.clone(),
        stored: known_time(message.stored),
        state,
        what: sentence.to_string(),
        due: message.due.map(Millis),
        queue: message.queue,
        offset: message.offset,
        groups: groups.into_iter().map(|group| progress(reader(group, message, all), now)).collect(),
        sentence,
    }
}

pub(super) fn whereabouts(broker: &str, message: &FoundMessage, now: Millis) -> (&'static str, Sentence) {
    let queue = format!("{broker}/{}", message.queue.unwrap_or(0));
    let offset = message.offset.unwrap_or(0);
    let due_in = Span(message.due.unwrap_or(0) - now.0);
    match message.state {
        MessageState::Waiting => ("waiting", sentence!("It waits at {0}, and is due in {1}.", broker, due_in)),
        MessageState::Due => ("due", sentence!("It is due, and {0} has not put it into the topic.", broker)),
        MessageState::Recalled => {
            ("recalled", sentence!("It was recalled before its time, and will not be delivered."))
        }
        MessageState::OpenTransaction => {
            ("openTransaction", sentence!("Its transaction is open at {0}: the producer has not decided.", broker))
        }
        MessageState::RolledBack => ("rolledBack", sentence!("Its transaction was rolled back.")),
        MessageState::GivenUp => {
            ("givenUp", sentence!("Its transaction was given up, because the producer never decided."))
        }
        MessageState::Stored => ("stored", sentence!("It is stored at offset {0} of queue {1}.", offset, queue)),
        MessageState::InBucket => {
            ("inBucket", sentence!("It is in the bucket, at offset {0} of queue {1}.", offset, queue))
        }
        MessageState::Expired => ("expired", sentence!("It has expired: retention has deleted that part of the log.")),
        MessageState::Unknown => ("unknown", sentence!("Cannot tell what has become of it at {0}.", broker)),
    }
}

/// The message's state in one group. Once the group's offset has passed the message, its newest retry or dead letter
/// gives the state.
fn reader(group: &str, message: &FoundMessage, all: &[(String, MessageStates)]) -> Reader {
    let own = message.readers.iter().find(|reader| reader.group == group).cloned();
    // A group that is not listed reads the topic only at other brokers.
    let own =
        own.unwrap_or_else(|| Reader { group: group.to_owned(), state: ReaderState::NotReached, ..Reader::default() });
    let failures = all.iter().flat_map(|(_, states)| &states.failures);
    let failures = failures.filter(|it| it.reader.group == group && it.id == message.id);
    // An offset stays behind a failed message until all earlier ones are finished.
    let may_have_failed =
        own.state != ReaderState::NotReached && own.state != ReaderState::WaitsForRetry && own.retry.is_none();
    if !may_have_failed {
        return own;
    }
    failures.max_by_key(|it| it.stored).map_or(own, |last| last.reader.clone())
}

fn progress(Reader { group, state, retry, due, client, filter }: Reader, now: Millis) -> GroupProgress {
    let number = i64::from(retry.unwrap_or(1));
    let (state, sentence) = match state {
        ReaderState::NotReached => ("notReached", sentence!("The group has not reached it yet.")),
        ReaderState::InFlight => (
            "inFlight",
            match (&client, retry) {
                (Some(client), None) => {
                    sentence!("Member {0} has fetched it, and the broker has not heard that it is finished.", client)
                }
                (None, None) => sentence!("A member has received it, and has not acknowledged it."),
                (_, Some(_)) => sentence!("It has failed, and retry {0} is in flight.", number),
            },
        ),
        ReaderState::FilteredOut => {
            ("filteredOut", sentence!("The group's filter {0} leaves it out.", filter.unwrap_or_default()))
        }
        ReaderState::WaitsForRetry => (
            "waitsForRetry",
            match due.filter(|due| *due > now.0) {
                Some(due) => sentence!("It has failed, and retry {0} is due in {1}.", number, Span(due - now.0)),
                None => sentence!("It has failed, and retry {0} waits for a member.", number),
            },
        ),
        ReaderState::DeadLetter => ("deadLetter", sentence!("It has failed, and became a dead letter.")),
        ReaderState::Passed => (
            "passed",
            match retry {
                None => sentence!("The group has passed it: it was finished, skipped or filtered out."),
                Some(_) => sentence!("It has failed before, and the group has passed retry {0}.", number),
            },
        ),
        ReaderState::Expired => (
            "expired",
            sentence!("Its lite topic has expired. If the group had not finished it by then, it never gets it."),
        ),
        ReaderState::Unknown => ("unknown", sentence!("Cannot tell: the group broadcasts, or the master is down.")),
    };
    let retry = if state == "deadLetter" { None } else { retry };
    GroupProgress { group, state, what: sentence.to_string(), retry, due: due.map(Millis), client, sentence }
}
