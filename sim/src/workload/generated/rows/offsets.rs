//! The steps that commit, read, reset and clone consumer offsets.

use std::time::Duration;

use metaq::proto::body::{ConsumerOffsetSerializeWrapper, ResetOffsetBody};
use metaq::proto::remoting::{Command, request, response};

use super::super::QUEUES;
use super::super::client::{Client, Taken};
use super::super::intent::{Intent, To};
use super::super::model::{ABSENT, ANY, Call, FACTS, Fact, Hold, NEVER, Name, PRESENT, VALID, exactly};
use super::members::MEMBERS;
use super::reading::{pull_with, somewhere};
use super::{GROUPS, PULLERS, body, number};
use crate::checkers::Violation;
use crate::client::requests::{self, Pull};

/// An offset beyond the end of every queue of a run. A commit of it must be refused.
const BEYOND: u64 = 5_000;

pub async fn commit(c: &mut Client) -> Taken {
    let topic = c.topic;
    let group = c.group(&PULLERS);
    let (queue, offset) = somewhere(c);
    if c.dice.chance(50) {
        c.ask(Intent::new().may_fail(true), requests::commit(group.name, topic.name, queue, BEYOND)).await?;
        return Err(
            Violation::new(VALID, format!("{group:?} has committed an offset beyond the end of {topic:?}")).into()
        );
    }
    let fact = Fact::Offset(group, topic.name, queue);
    let intent = Intent::new().needs_topic(topic).assumes_queue(topic, queue).assumes_group(group);
    // A commit without a heartbeat is refused for two minutes if its offset may be one of an earlier log or topic.
    let may_be_deleted = c.model(|model| model.may_change(&Fact::Deletion(topic), Duration::ZERO, NEVER));
    let may_be_reused = may_be_deleted || c.model(|model| model.master_lost_at.contains_key(&topic.broker));
    // An offset of a deleted topic counts as the first of the new one.
    let values = if may_be_deleted { offset as i64..=i64::MAX } else { exactly(offset) };
    let intent = intent.may_fail(may_be_reused && offset > 0).writes(fact.clone(), values, Hold::Saved);
    let (call, answer) = c.ask(intent, requests::commit(group.name, topic.name, queue, offset)).await?;
    // A remark means that the commit may be ignored: after a reset, commits take effect only once the group has pulled
    // from the new offset (INV-ORD-3).
    let hold = if answer.remark.is_some() { Hold::Perhaps } else { Hold::Saved };
    c.model(|model| {
        let most = model.origin_max(topic, queue, &call).max(offset);
        model.write(&call, fact, offset as i64..=most as i64, hold);
    });
    Ok(())
}

async fn query(c: &mut Client, group: Name, queue: u32) -> Taken<i64> {
    let intent = Intent::new().answered_by(&[response::QUERY_NOT_FOUND]);
    let (call, answer) = c.ask(intent, requests::query_offset(group.name, c.topic.name, queue, false)).await?;
    let offset = number(&answer, "offset");
    c.model(|model| model.saw(&call, &Fact::Offset(group, c.topic.name, queue), offset))?;
    Ok(offset)
}

pub async fn read_offsets(c: &mut Client) -> Taken {
    if c.dice.chance(200) {
        return read_all_offsets(c).await;
    }
    let group = c.group(&PULLERS);
    let (queue, _) = somewhere(c);
    query(c, group, queue).await.map(drop)
}

async fn read_all_offsets(c: &mut Client) -> Taken {
    let (call, answer) = c.ask(Intent::new(), Command::request(request::GET_ALL_CONSUMER_OFFSET)).await?;
    let table = body::<ConsumerOffsetSerializeWrapper>(&answer)?.offset_table;
    for (topic, queue) in c.run.topics(c.topic.broker).flat_map(|topic| (0..QUEUES).map(move |queue| (topic, queue))) {
        let offset_of = |group| {
            let offsets = table.get(&ConsumerOffsetSerializeWrapper::key(topic.name, group));
            offsets.and_then(|all| all.get(&(queue as i32))).map_or(ABSENT, |offset| *offset)
        };
        for name in PULLERS {
            c.model(|model| {
                model.saw(&call, &Fact::Offset(Name { name, ..topic }, topic.name, queue), offset_of(name))
            })?;
        }
        c.model(|model| model.saw_start(&call, topic, queue, offset_of(MEMBERS)))?;
    }
    Ok(())
}

/// Acts as a pull consumer once: queries the committed offset, then pulls from there with a commit in the request.
pub async fn consume(c: &mut Client) -> Taken {
    let topic = c.topic;
    let group = c.group(&PULLERS);
    let (queue, _) = somewhere(c);
    let from = query(c, group, queue).await?.max(0) as u64;
    let fact = Fact::Offset(group, topic.name, queue);
    let intent = Intent::new().needs_readable(topic, group).assumes_queue(topic, queue).may_set(fact.clone(), PRESENT);
    let pull = Pull { commit: Some(from), ..Pull::new(group.name, topic.name, queue, from) };
    let (call, _, next) = pull_with(c, intent, pull).await?;
    // The model so far allows any committed offset after this pull. If the pull was in range, the only offset that it
    // can have committed is `from`. Otherwise the broker may have corrected the offset.
    if next.is_some() {
        c.model(|model| {
            let most = model.origin_max(topic, queue, &call).max(from);
            model.write(&call, fact, from as i64..=most as i64, Hold::Perhaps);
        });
    }
    Ok(())
}

/// The preconditions and possible effects of an offset reset of these queues, before its response gives the new
/// offsets.
pub fn resets(topic: Name, group: Name, queues: std::ops::Range<u32>) -> Intent {
    let intent = Intent::new().needs_topic(topic).assumes_group(group);
    let intent = intent.may_set(Fact::Reset(group, topic.name), ANY).may_set(Fact::Leases(group, topic.name), ANY);
    queues.fold(intent, |intent, queue| intent.may_set(Fact::Offset(group, topic.name, queue), PRESENT))
}

pub async fn reset(c: &mut Client) -> Taken {
    let topic = c.topic;
    let group = c.group(&GROUPS);
    let (queue, offset) = somewhere(c);
    // `target` is the expected new offset, or `None` for a reset to the end of the queue.
    let (request, queues, target) = match c.dice.below(3) {
        0 => (requests::reset(group.name, topic.name, queue as i32, Some(offset), 0), queue..queue + 1, Some(offset)),
        1 => (requests::reset(group.name, topic.name, -1, None, 0), 0..QUEUES, Some(0)),
        _ => (requests::reset(group.name, topic.name, -1, None, -1), 0..QUEUES, None),
    };
    // An offset of a deleted topic is refused.
    let may_be_deleted = c.model(|model| model.may_change(&Fact::Deletion(topic), Duration::ZERO, NEVER));
    let intent = resets(topic, group, queues.clone()).assumes_queue(topic, queues.start);
    let intent = intent.may_fail(may_be_deleted && queues.len() == 1);
    let (call, answer) = c.ask(intent, request).await?;
    let moved = body::<ResetOffsetBody>(&answer)?.offset_table;
    for queue in queues {
        let fact = Fact::Offset(group, topic.name, queue);
        let Some((_, &offset)) = moved.iter().find(|(it, _)| it.queue_id == queue as i32) else {
            c.model(|model| model.retract(&call, &fact));
            continue;
        };
        c.model(|model| model.write(&call, fact, exactly(offset), Hold::Saved));
        match target {
            None => c.model(|model| model.saw_end(&call, topic, queue, offset as u64))?,
            Some(target) if target == offset as u64 => {}
            Some(0) => c.model(|model| model.saw_origin(&call, topic, queue, offset as u64))?,
            Some(target) => {
                return Err(Violation::new(FACTS, format!("a reset to {target} has gone to {offset}")).into());
            }
        }
    }
    Ok(())
}

/// Picks the source and the destination group for cloning offsets. Also returns the request's description for the
/// model, which allows any offsets for the destination until [`settle_clone`] records the copied ones.
pub fn clones(c: &mut Client) -> (Name, Name, Intent) {
    let topic = c.topic;
    let source = c.group(&PULLERS);
    let to = Name { name: PULLERS[usize::from(source.name == PULLERS[0])], ..source };
    let intent = Intent::new().assumes_queue(topic, 0).assumes_group(source).assumes_group(to);
    (source, to, (0..QUEUES).fold(intent, |intent, queue| intent.may_set(Fact::Offset(to, topic.name, queue), PRESENT)))
}

/// Records the result of cloning offsets: group `to` has the offset of `source` in each queue where `source` had one.
pub fn settle_clone(c: &Client, call: &Call, source: Name, to: Name) {
    let topic = c.topic;
    c.model(|model| {
        for queue in 0..QUEUES {
            let values = model.values(&Fact::Offset(source, topic.name, queue), call);
            let least = values.iter().map(|it| *it.start()).min().unwrap_or(ABSENT);
            let most = values.iter().map(|it| *it.end()).max().unwrap_or(ABSENT);
            let has_queue = model.is_surely(&Fact::Queues(topic), &(i64::from(queue) + 1..=i64::MAX), call);
            let hold = if least > ABSENT && has_queue { Hold::Saved } else { Hold::Perhaps };
            // A source that has never committed may stand at the queue's first offset.
            let unwritten = if least == ABSENT { model.origin_max(topic, queue, call) as i64 } else { 0 };
            model.write(call, Fact::Offset(to, topic.name, queue), least.max(0)..=most.max(unwritten), hold);
        }
    });
}

pub async fn clone_offsets(c: &mut Client) -> Taken {
    let (source, to, intent) = clones(c);
    let request =
        Command::request(request::CLONE_GROUP_OFFSET).with("srcGroup", source.name).with("destGroup", to.name);
    let (call, _) = c.ask(intent.to(To::Master), request.with("topic", c.topic.name).with("offline", "true")).await?;
    settle_clone(c, &call, source, to);
    Ok(())
}
