//! The set-up and the final checks of the generated workload. Topics and groups are created before the steps.
//! Afterwards, all of the brokers' state is compared with the model.

use std::collections::BTreeSet;
use std::time::Duration;

use metaq::proto::body::permission::{READ, WRITE};

use super::client::{Client, IN_TIME, TENANT, Taken};
use super::intent::Intent;
use super::model::{Call, Fact, KEPT, LEASES, Model, NEVER, Name};
use super::read_back::Modelled;
use super::rows::members::VISITORS;
use super::rows::popping::{self, Use};
use super::rows::sending::{DEAD_LETTERS, RETRIES};
use super::rows::{GROUPS, POPPERS, PULLERS, groups, lite, members, operator, reading, servers, topics};
use super::{QUEUES, Setting, hand_over};
use crate::checkers::Violation;
use crate::client::requests::{self, Pull};
use crate::history::Message;
use crate::kit::users;
use crate::security::Security;
use crate::sometimes;
use crate::well_known::AUDITORS;
use crate::world::Verdict;

/// The time within which a group must finish its next message. After the loss of a master, a FIFO queue may stay
/// blocked for a minute.
const DRAINED: Duration = Duration::from_secs(80);

/// Creates the workload's users, topics and groups. Runs before any fault.
pub(super) async fn set_up(c: &mut Client) -> Verdict {
    let stage = c.run.stage.clone();
    stage.insist_everywhere(requests::make_group(VISITORS)).await?;
    if stage.plan.security != Security::Open {
        stage.insist_everywhere(users::create(TENANT)).await?;
        stage.insist_everywhere(users::decide(TENANT, "Allow", &["Sub"], &[format!("Group:{AUDITORS}")])).await?;
    }
    for broker in c.run.brokers() {
        for topic in c.run.topics(broker) {
            c.topic = topic;
            c.model(|model| declare(model, topic));
            must(c, async |c| topics::put(c, 2, READ | WRITE).await).await?;
        }
        for name in GROUPS {
            must(c, async |c| groups::put(c, Name { broker, name }, 2, true).await).await?;
        }
        if c.run.script.has_lite_steps() {
            must(c, lite::put_parent).await?;
            for name in lite::GROUPS {
                must(c, async |c| lite::put_group(c, name).await).await?;
            }
        }
    }
    Ok(())
}

/// Makes the model track, for each pull consumer group, its offsets in `topic`, its request mode (pull or POP), and
/// whether it is forbidden to read the topic. These are then checked even if no step sets them.
fn declare(model: &mut Model, topic: Name) {
    for group in PULLERS.map(|name| Name { name, ..topic }) {
        model.declare(Fact::IsBanned(group, topic.name));
        model.declare(Fact::Pops(group, topic.name));
        (0..QUEUES).for_each(|queue| model.declare(Fact::Offset(group, topic.name, queue)));
    }
}

/// Repeats a request of the set-up until it succeeds.
async fn must(c: &mut Client, mut attempt: impl AsyncFnMut(&mut Client) -> Taken) -> Verdict {
    let deadline = c.now() + crate::manual::RECOVERY;
    while c.insist(&mut attempt).await?.is_none() {
        if c.now() > deadline {
            return Err(Violation::new(IN_TIME, "a topic or a group cannot be made before any fault"));
        }
        c.sleep(super::POLL_INTERVAL).await;
    }
    Ok(())
}

pub(super) async fn judge(c: &mut Client) -> Verdict {
    await_due(c).await;
    c.run.read_all_back().await?;
    try_out(c).await?;
    c.run.subscribers_get_all().await?;
    if Setting::Alone.fits(&c.run.stage.plan, &c.run.script) && c.dice.chance(900) {
        end_first_master(c).await?;
        await_due(c).await;
        try_out(c).await?;
    }
    for name in c.run.topics(0).map(|topic| topic.name).chain([RETRIES.1, DEAD_LETTERS.1]) {
        compare_messages(c, name).await?;
    }
    for (group, number) in c.model(|model| model.required_dead_letters()) {
        if !dead_letters(c, group).await?.contains(&number) {
            return Err(Violation::new(KEPT, format!("{group:?} has skipped #{number}, which is no dead letter")));
        }
    }
    for topic in Vec::from_iter(c.run.brokers().flat_map(|broker| c.run.topics(broker))) {
        for name in POPPERS {
            c.topic = topic;
            drain(c, Name { name, ..topic }).await?;
        }
    }
    if c.run.script.has_lite_steps() {
        judge_lite(c).await?;
    }
    sometimes!("the model has judged all state");
    Ok(())
}

async fn end_first_master(c: &mut Client) -> Verdict {
    c.topic.broker = 0;
    let has_failover = c.run.stage.plan.failover.is_some();
    if c.dice.chance(if has_failover { 850 } else { 500 }) {
        return hand_over::changes_nothing(c).await;
    }
    // Wait until the broker has saved its consumer offsets. Skip the wait with automatic failover, because idle
    // controllers are slow to simulate.
    if !has_failover {
        c.sleep(operator::save_time(c) + super::POLL_INTERVAL).await;
    }
    c.insist(operator::restart).await?;
    c.run.read_all_back().await
}

async fn await_due(c: &Client) {
    let calm = c.run.calm_since().unwrap_or_default();
    let due = c.model(|model| model.all_due_at(calm));
    c.sleep(due.saturating_sub(c.now()) + Duration::from_millis(1)).await;
}

/// Compares with the model what follows from the brokers' topics, groups and users: the routes, whether the ordinary
/// user may pull, the members of groups, and the audit log of administrative changes.
async fn try_out(c: &mut Client) -> Verdict {
    for broker in c.run.brokers() {
        for topic in c.run.topics(broker) {
            c.topic = topic;
            c.insist(topics::route).await?;
            if c.run.stage.plan.security != Security::Open {
                c.insist(reading::pull_as_tenant).await?;
            }
        }
        c.insist(members::list_members).await?;
        c.insist(servers::read_changes).await?;
    }
    Ok(())
}

/// Makes all queues of a topic readable at every broker, reads them, and compares their messages with the model.
async fn compare_messages(c: &mut Client, name: &'static str) -> Verdict {
    if c.model(|model| model.sent_to(name).next().is_none()) {
        return Ok(());
    }
    let first = Call { responded_at: NEVER, ..c.run.look(0) };
    let mut found = BTreeSet::new();
    for broker in 0..c.run.stage.members.len() {
        c.topic = Name { broker, name };
        let is_own = !name.starts_with('%');
        if is_own {
            c.insist(async |c| topics::put(c, QUEUES, READ | WRITE).await).await?;
        } else if c.model(|model| model.required(c.topic, &first).next().is_none()) {
            continue;
        }
        for queue in 0..if is_own { QUEUES } else { 1 } {
            match read_queue(c, queue, is_own).await? {
                Some(messages) => found.extend(messages),
                None => return Ok(()),
            }
        }
    }
    lacks_none(c, name, &found, &first)
}

/// Checks that `found`, the messages read from a topic at all brokers, lacks none that was required when the first read
/// (`first`) began.
fn lacks_none(c: &Client, name: &'static str, found: &BTreeSet<Message>, first: &Call) -> Verdict {
    let everywhere = 0..c.run.stage.members.len();
    let is_required = |model: &Model, number, sent: &super::model::Sent| {
        let mut brokers = everywhere.clone().filter(|broker| sent.broker.is_none_or(|own| own == *broker));
        brokers.all(|broker| model.must_show(Name { broker, name }, number, sent, first))
    };
    match c.model(|model| {
        model.sent_to(name).find(|(it, sent)| !found.contains(it) && is_required(model, *it, sent)).map(|it| it.0)
    }) {
        Some(lost) => Err(Violation::new(KEPT, format!("#{lost} is in no queue of {name}"))),
        None => Ok(()),
    }
}

/// Pulls all messages of a queue. Returns `None` if a pull failed and the model allows that, because an admin request
/// whose outcome is unknown may have made the queue unreadable.
async fn read_queue(c: &mut Client, queue: u32, is_own: bool) -> Result<Option<Vec<Message>>, Violation> {
    let topic = c.topic;
    let mut all = Vec::new();
    let mut from = Some(0);
    while let Some(offset) = from {
        let readable =
            || Intent::new().needs_readable(topic, Name { name: AUDITORS, ..topic }).assumes_queue(topic, queue);
        let intent = || if is_own { readable() } else { Intent::new() };
        let pull = Pull::new(AUDITORS, topic.name, queue, offset);
        let Some((_, messages, next)) = c.insist(async |c| reading::pull_with(c, intent(), pull).await).await? else {
            return Ok(None);
        };
        all.extend(messages);
        from = next;
    }
    Ok(Some(all))
}

/// Reads every lite topic at every broker and compares it with the model. Then checks that each lite group receives its
/// remaining messages.
async fn judge_lite(c: &mut Client) -> Verdict {
    let first = Call { responded_at: NEVER, ..c.run.look(0) };
    let mut found = BTreeSet::new();
    for broker in 0..c.run.stage.members.len() {
        c.topic = Name { broker, name: lite::PARENT };
        c.insist(lite::put_parent).await?;
        for name in 0..lite::NAMES.len() as u32 {
            let mut from = 0;
            loop {
                let pull = async |c: &mut Client| lite::pull_from(c, Intent::new(), name, from).await;
                let Some(messages) = c.insist(pull).await? else {
                    return Ok(());
                };
                if messages.is_empty() {
                    break;
                }
                from += messages.len() as u64;
                found.extend(messages);
            }
        }
    }
    lacks_none(c, lite::PARENT, &found, &first)?;
    for broker in c.run.brokers() {
        c.topic = Name { broker, name: lite::PARENT };
        for name in lite::GROUPS {
            drain(c, Name { broker, name }).await?;
        }
    }
    Ok(())
}

/// Checks that a POP group receives every message of the step's topic that it has not acknowledged, except dead
/// letters. Skips a group that never received from the topic.
async fn drain(c: &mut Client, group: Name) -> Verdict {
    let topic = c.topic;
    if !c.model(|model| model.deliveries.iter().any(|it| (it.group, it.topic) == (group, topic.name))) {
        return Ok(());
    }
    let is_lite = topic.name == lite::PARENT;
    if !is_lite {
        c.insist(async |c| groups::put(c, group, 3, true).await).await?;
        c.insist(async |c| groups::set_ban(c, group, Some(false)).await).await?;
    }
    let mut dead = BTreeSet::new();
    let mut fewest = (usize::MAX, c.now());
    loop {
        let look = c.look();
        let open: Vec<Message> =
            c.model(|model| unfinished(model, (topic, group), &look).filter(|it| !dead.contains(it)).collect());
        let Some(first) = open.first() else { return Ok(()) };
        fewest = fewest.min((open.len(), c.now()));
        if c.now() > fewest.1 + DRAINED {
            return Err(Violation::new(LEASES, format!("{group:?} does not get #{first} of {}", topic.name)));
        }
        let receive = async |c: &mut Client| match is_lite {
            true => lite::receive_all(c, group).await,
            false => popping::receive_as(c, group, 1_000).await,
        };
        let Some(batch) = c.insist(receive).await? else { return Ok(()) };
        for &index in &batch {
            let ack = async |c: &mut Client| match is_lite {
                true => lite::acknowledge(c, index).await,
                false => popping::use_handle(c, index, Use::Ack).await,
            };
            c.insist(ack).await?;
        }
        if batch.is_empty() {
            dead = dead_letters(c, group).await?;
        }
    }
}

fn unfinished<'a>(
    model: &'a Model,
    (topic, group): (Name, Name),
    look: &'a Call,
) -> impl Iterator<Item = Message> + 'a {
    let required = model.required(topic, look).filter(move |(number, sent)| {
        let mut deliveries = model.deliveries.iter().enumerate();
        let is_acked =
            deliveries.any(|(at, it)| (it.group, it.number) == (group, *number) && model.acks(at).next().is_some());
        !is_acked && !model.may_change(&Fact::Reset(group, topic.name), model.calls[sent.call].requested_at, NEVER)
    });
    required.map(|(number, _)| number)
}

async fn dead_letters(c: &Client, group: Name) -> Result<BTreeSet<Message>, Violation> {
    use metaq::proto::remoting::response::{PULL_NOT_FOUND, SUCCESS, TOPIC_NOT_EXIST};
    let topic = format!("%DLQ%{}", group.name);
    let mut all = Vec::new();
    loop {
        let pull = Pull::new(AUDITORS, &topic, 0, all.len() as u64).command();
        let answer = c.run.stage.insist_on(group.broker, pull, &[SUCCESS, PULL_NOT_FOUND, TOPIC_NOT_EXIST]).await?;
        if answer.code != SUCCESS {
            return Ok(BTreeSet::from_iter(all));
        }
        all.extend(reading::records(group.broker, &answer)?.into_iter().map(|(number, _)| number));
    }
}
