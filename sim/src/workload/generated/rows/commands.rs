//! The steps that run CLI commands (`src/admin/`). The model checks each by the rules of the requests that it makes.

use metaq::proto::body::permission::{READ, WRITE};
use serde_json::Value;

use super::super::client::{Client, Stop, TENANT, Taken};
use super::super::intent::Intent;
use super::super::model::{ABSENT, ANY, Call, FACTS, Fact, Hold, KEPT, Kind, Name, Outcome, Place, TOLD, exactly};
use super::super::{HEALTH_IS_TRUE, QUEUES};
use super::reading::{self, saw_lookup};
use super::sending::{self, DEAD_LETTERS, key_of};
use super::servers::{SETTING, SETTING_BASE, may_have_lost_files, sets_setting, setting_value};
use super::{GROUPS, POPPERS, PULLERS, groups, offsets, topics};
use crate::checkers::Violation;
use crate::history::Message;
use crate::kit::calls;
use crate::plan::broker_name;

fn rows(result: &Value) -> impl Iterator<Item = &Value> {
    result.as_array().into_iter().flatten()
}

fn number(value: &Value) -> i64 {
    value.as_i64().unwrap_or(ABSENT)
}

/// The number of the message in one entry of a command's output, parsed from the message's key.
fn message_of(row: &Value) -> Option<Message> {
    row["key"].as_str()?.strip_prefix('K')?.parse().ok()
}

/// The preconditions of a command that reads the step's topic. Commands find a topic by its route, and read only
/// readable queues.
fn of_readable(c: &Client) -> Intent {
    Intent::new().needs_readable(c.topic, Name { name: "nobody", ..c.topic })
}

pub async fn change_topic(c: &mut Client) -> Taken {
    let topic = c.topic;
    let name = topic.name;
    let queues = c.dice.between(1, QUEUES.into()) as u32;
    let puts = || topics::puts(topic, queues, READ | WRITE);
    let update = format!("{name} -q {queues} --perm rw --force");
    let changed = match c.dice.below(3) {
        0 => c.command(puts(), "topic create", &format!("{name} -q {queues} --replace")).await.map(drop),
        1 => c.command(puts().needs_topic(topic), "topic update", &update).await.map(drop),
        _ => apply_topic(c).await,
    };
    match changed {
        // A group consumes the topic in order.
        Err(Stop::Failed { what, .. }) if what.contains("would move to other queues") => {
            c.command(puts().needs_topic(topic), "topic update", &format!("{update} --ordered ignore")).await.map(drop)
        }
        changed => changed,
    }
}

/// `cluster apply` never removes queues, so this requests the maximum number.
async fn apply_topic(c: &mut Client) -> Taken {
    let topic = c.topic;
    let text = format!(r#"{{"topics":[{{"name":"{}","queues":{QUEUES},"perm":"rw"}}]}}"#, topic.name);
    let (call, changes) = c.command(topics::puts(topic, QUEUES, READ | WRITE), "cluster apply", &text).await?;
    // If the command found nothing to change, it saved nothing either. The topic may have these values only from an
    // earlier failed request, and still lose them, so the outcome counts as unknown.
    if rows(&changes).next().is_none() {
        c.model(|model| model.calls[call.id].outcome = Outcome::Unknown);
    }
    Ok(())
}

/// Runs `metaq topic delete`, which deletes the topic at every broker that the NameServers know.
pub async fn delete_topic(c: &mut Client) -> Taken {
    let brokers = c.run.stage.members.len();
    let all = (0..brokers).map(|broker| Name { broker, ..c.topic });
    let intent = all.fold(Intent::new().needs_topic(c.topic), topics::deletes);
    let (call, _) = c.command_with(intent, "topic delete", &[c.topic.name]).await?;
    if brokers > 1 {
        c.model(|model| model.calls[call.id].outcome = Outcome::Unknown);
    }
    Ok(())
}

pub async fn show_topic(c: &mut Client) -> Taken {
    let topic = c.topic;
    let (call, shown) = c.command(Intent::new().needs_topic(topic), "topic show", topic.name).await?;
    let mut ends = rows(&shown["queues"]).map(|row| (number(&row["queue"]) as u32, number(&row["end"]) as u64));
    Ok(c.model(|model| ends.try_for_each(|(queue, end)| model.saw_end(&call, topic, queue, end)))?)
}

pub async fn change_group(c: &mut Client) -> Taken {
    let group = c.group(&GROUPS);
    let retries = c.dice.between(1, 3) as i32;
    let is_ordered = Some(&group.name) == POPPERS.last();
    let words = format!("{} --retries {retries} --consume true --orderly {is_ordered}", group.name);
    let puts = groups::puts(group, retries, true);
    match c.dice.below(4) {
        0 => c.command(groups::deletes(group, true).assumes_group(group), "group delete", group.name).await?,
        1 => c.command(puts.assumes_group(group), "group update", &words).await?,
        _ => c.command(puts, "group create", &format!("{words} --replace")).await?,
    };
    Ok(())
}

pub async fn show_group(c: &mut Client) -> Taken {
    let group = c.group(&GROUPS);
    let (call, shown) = c.command(Intent::new().assumes_group(group), "group show", group.name).await?;
    Ok(c.model(|model| model.saw(&call, &Fact::Retries(group), number(&shown["retriesMax"])))?)
}

pub async fn move_group(c: &mut Client) -> Taken {
    let topic = c.topic;
    if c.dice.chance(300) {
        let (source, to, intent) = offsets::clones(c);
        let words = format!("{} {} --topic {}", source.name, to.name, topic.name);
        let (call, _) = c.command(intent, "group clone", &words).await?;
        offsets::settle_clone(c, &call, source, to);
        return Ok(());
    }
    let group = c.group(&GROUPS);
    let intent = offsets::resets(topic, group, 0..QUEUES).needs_readable(topic, Name { name: "nobody", ..topic });
    let (call, _) = c.command(intent, "group reset", &format!("{} {} --to begin", group.name, topic.name)).await?;
    for queue in 0..QUEUES {
        let hold = if queue == 0 { Hold::Saved } else { Hold::Perhaps };
        c.model(|model| {
            let origins = 0..=model.origin_max(topic, queue, &call) as i64;
            model.write(&call, Fact::Offset(group, topic.name, queue), origins, hold);
        });
    }
    Ok(())
}

/// Runs `metaq group forget`. It may fail: it refuses a group that has no offsets in the topic, or whose members
/// subscribe to it.
pub async fn forget(c: &mut Client) -> Taken {
    let topic = c.topic.name;
    let group = c.group(&PULLERS);
    let queues = c
        .run
        .brokers()
        .flat_map(|broker| (0..QUEUES).map(move |queue| Fact::Offset(Name { broker, ..group }, topic, queue)));
    // Without automatic failover, a restarted master may restore the forgotten offsets from a slave that still has
    // them.
    let plan = &c.run.stage.plan;
    let hold = if plan.failover.is_none() && plan.slaves > 0 { Hold::Lazy } else { Hold::Saved };
    let intent =
        queues.fold(Intent::new().may_fail(true), |intent, offset| intent.writes(offset, exactly(ABSENT), hold));
    c.command_with(intent, "group forget", &[group.name, topic]).await.map(drop)
}

/// Runs `metaq group skip` for a message at which `metaq group lag` shows a group. It may fail, because the group may
/// have moved, or may not have received the message. The final checks look for its dead letter.
pub async fn skip(c: &mut Client) -> Taken {
    let topic = c.topic;
    let group = c.group(&GROUPS);
    let receives = POPPERS.contains(&group.name);
    let words = format!("{} --topic {}", group.name, topic.name);
    let (_, lags) = c.command(Intent::new().may_fail(true), "group lag", &words).await?;
    let waiting = rows(&lags).filter(|row| number(&row[if receives { "inFlight" } else { "lag" }]) > 0);
    let Some(row) = c.recent(waiting.collect()) else { return Ok(()) };
    let queue = number(&row["queue"]) as u32;
    let offset = number(&row["waitsAt"]);

    let position = Fact::Offset(group, topic.name, queue);
    let intent = Intent::new().may_fail(true).may_set(position.clone(), exactly(offset + 1));
    let intent = intent.may_set(Fact::Leases(group, topic.name), ANY);
    let (call, skipped) =
        c.command(intent, "group skip", &format!("{words} --queue {queue} --offset {offset}")).await?;
    let Some(&message) = saw_messages(c, &call, topic.name, &skipped)?.first() else { return Ok(()) };
    c.trace(&format!("has skipped #{message} for {group:?}"));
    c.model(|model| {
        model.skipped.push((group, message));
        if !receives {
            model.write(&call, position, exactly(offset + 1), Hold::Saved);
        }
    });
    Ok(())
}

pub async fn lag(c: &mut Client) -> Taken {
    let topic = c.topic;
    let group = c.group(&PULLERS);
    let intent = Intent::new().needs_topic(topic).assumes_group(group);
    let (call, queues) = c.command(intent, "group lag", &format!("{} --topic {}", group.name, topic.name)).await?;
    for row in rows(&queues).filter(|row| row["topic"] == topic.name) {
        let queue = number(&row["queue"]) as u32;
        c.model(|model| model.saw_end(&call, topic, queue, number(&row["end"]) as u64))?;
        c.model(|model| model.saw(&call, &Fact::Offset(group, topic.name, queue), number(&row["committed"])))?;
        let unread = number(&row["end"]) - number(&row["committed"]) - number(&row["expired"]);
        if !(0..=unread.max(0)).contains(&number(&row["lag"])) || number(&row["inFlight"]) > number(&row["lag"]) {
            return Err(Violation::new(TOLD, format!("the lag does not fit the offsets: {row}")).into());
        }
    }
    Ok(())
}

fn saw_messages(c: &Client, call: &Call, topic: &'static str, result: &Value) -> Taken<Vec<Message>> {
    let mut seen = Vec::new();
    for row in rows(result) {
        let it = message_of(row).ok_or_else(|| Violation::new(FACTS, format!("a message has lost its key: {row}")))?;
        let place = Place {
            broker: c.topic.broker,
            queue: number(&row["queue"]) as u32,
            offset: number(&row["offset"]) as u64,
        };
        c.model(|model| model.saw_message(call, topic, it, place))?;
        seen.push(it);
    }
    Ok(seen)
}

pub async fn tail(c: &mut Client) -> Taken {
    let topic = c.topic;
    let (call, result) = c.command(of_readable(c), "tail", &format!("{} --from begin", topic.name)).await?;
    let seen = saw_messages(c, &call, topic.name, &result)?;
    // Require only the messages of queue 0, which every route has. A stale route may lack the other queues.
    let in_first = |places: &[Place]| places.iter().any(|place| place.queue == 0 && place.broker == topic.broker);
    let lacking = c.model(|model| {
        model.required(topic, &call).find(|(it, sent)| in_first(&sent.places) && !seen.contains(it)).map(|it| it.0)
    });
    lacking.map_or(Ok(()), |it| Err(Violation::new(KEPT, format!("`metaq tail` lacks #{it} of {topic:?}")).into()))
}

pub async fn find(c: &mut Client) -> Taken {
    let Some((target, _)) = sending::choose(c, |_, sent| sent.kind == Kind::Plain) else { return Ok(()) };
    let words = format!("{} --key {}", c.topic.name, key_of(target));
    let look = c.look();
    let is_required = c.model(|model| model.required(c.topic, &look).any(|(required, _)| required == target));
    let (call, found) = c.command(of_readable(c).may_fail(!is_required), "message find", &words).await?;
    let is_found = rows(&found).any(|row| message_of(row) == Some(target));
    saw_lookup(c, &call, target, is_found)
}

pub async fn explain(c: &mut Client) -> Taken {
    let topic = c.topic;
    let Some((target, sent)) = sending::choose(c, |_, sent| sent.broker.is_some()) else { return Ok(()) };
    let look = c.look();
    let is_required = c.model(|model| model.must_show(topic, target, &sent, &look));
    let words = format!("{} --key {}", topic.name, key_of(target));
    let (call, found) = c.command(of_readable(c).may_fail(!is_required), "message explain", &words).await?;
    for row in rows(&found) {
        let state = row["state"].as_str().unwrap_or_default();
        if state != "stored" {
            c.model(|model| model.saw_state(&call, topic, target, &sent, state))?;
            continue;
        }
        let place =
            Place { broker: topic.broker, queue: number(&row["queue"]) as u32, offset: number(&row["offset"]) as u64 };
        c.model(|model| model.saw_message(&call, topic.name, target, place))?;
        for reader in rows(&row["groups"]) {
            let Some(name) = PULLERS.into_iter().find(|name| reader["group"] == *name) else { continue };
            let offset = place.offset as i64;
            let committed = match reader["state"].as_str() {
                Some("passed") => offset + 1..=i64::MAX,
                Some("notReached" | "inFlight") if reader["retry"].is_null() => ABSENT..=offset,
                _ => continue,
            };
            let fact = Fact::Offset(Name { name, ..topic }, topic.name, place.queue);
            c.model(|model| model.saw_one_of(&call, &fact, committed))?;
        }
    }
    Ok(())
}

pub async fn decide(c: &mut Client) -> Taken {
    let Some((it, half)) = sending::choose(c, |_, sent| sent.kind == Kind::Half && sent.broker.is_some()) else {
        return Ok(());
    };
    let commits = c.dice.chance(700);
    let command = if commits { "txn commit" } else { "txn rollback" };
    c.command(sending::decides(c, (it, &half), commits), command, &calls::id_of(it)).await?;
    Ok(c.model(|model| model.saw_decision(it))?)
}

/// Redrives, discards or lists a group's dead letters. The listings must show each one as open, redriven or discarded.
pub async fn dead_letters(c: &mut Client) -> Taken {
    let (group, name) = DEAD_LETTERS;
    let topic = Name { name, ..c.topic };
    let look = c.look();
    if c.model(|model| model.required(topic, &look).next().is_none()) {
        return Ok(());
    }
    let undrained = || Intent::new().assumes(Fact::IsDrained(topic.broker), ABSENT..=0);
    match c.dice.below(4) {
        0 => c.command(undrained(), "dlq redrive", group).await.map(drop),
        1 => c.command(undrained(), "dlq discard", group).await.map(drop),
        _ => {
            // List the discarded letters last, so that one that is discarded between the two commands is not missed.
            let (call, kept) = c.command(Intent::new(), "dlq show", &format!("{group} --max 500")).await?;
            let words = format!("{group} --max 500 --state discarded");
            let (later, discarded) = c.command(Intent::new(), "dlq show", &words).await?;
            let seen = [saw_messages(c, &call, name, &kept)?, saw_messages(c, &later, name, &discarded)?].concat();
            let lacking = c.model(|model| model.required(topic, &call).map(|(it, _)| it).find(|it| !seen.contains(it)));
            lacking.map_or(Ok(()), |it| Err(Violation::new(KEPT, format!("`metaq dlq show` lacks #{it}")).into()))
        }
    }
}

pub async fn configure(c: &mut Client) -> Taken {
    let broker = broker_name(c.topic.broker);
    let master = c.run.stage.present_master(c.topic.broker);
    if c.dice.chance(500) {
        let value = c.dice.below(100) as i64;
        // Without failover, the command misses a slave that is not registered.
        let members = c.run.stage.members[c.topic.broker].iter();
        let intent = members.fold(Intent::new(), |intent, node| intent.may_set(Fact::Setting(*node), exactly(value)));
        let intent = sets_setting(c, intent, value).may_fail(!c.run.stage.plan.lasting.is_empty());
        let change = format!("{SETTING}={}", SETTING_BASE + value);
        return c.command_with(intent, "cluster config set", &[&broker, &change]).await.map(drop);
    }
    let (call, settings) = c.command_with(Intent::new(), "cluster config", &[&broker, "--key", SETTING]).await?;
    let value = setting_value(rows(&settings).find(|row| row["key"] == SETTING).and_then(|row| row["value"].as_str()));
    match may_have_lost_files(c, master) || call.master.is_none() {
        true => Ok(()),
        false => Ok(c.model(|model| model.saw(&call, &Fact::Setting(master), value))?),
    }
}

pub async fn grant(c: &mut Client) -> Taken {
    let topic = c.topic;
    let allows = c.dice.chance(600);
    let words = format!("{TENANT} Pub,Sub Topic:{}", topic.name);
    if c.dice.chance(400) {
        let (call, decisions) = c.command(Intent::new(), "acl check", &words).await?;
        let is_allowed = rows(&decisions).all(|row| row["allowed"] == true);
        return Ok(c.model(|model| model.saw(&call, &Fact::Right(topic), is_allowed.into()))?);
    }
    let words = if allows { words } else { format!("{words} --deny") };
    c.command(Intent::new().sets(Fact::Right(topic), allows), "acl create", &words).await.map(drop)
}

/// Runs `metaq cluster health`. Without lasting faults no check may keep failing, and with a dead server not all may be
/// ok.
pub async fn health(c: &mut Client) -> Taken {
    let (call, findings) = c.command_with(Intent::new(), "cluster health", &[]).await?;
    let stage = &c.run.stage;
    let is_broken = stage.servers().into_iter().any(|node| !stage.is_spared(node) && !stage.world.is_up(node));
    // Another client may have drained the only replica group.
    let is_of_drain = |row: &Value| row["what"].as_str().is_some_and(|what| what.contains("`metaq broker undrain`"));
    let failed = rows(&findings).find(|row| row["state"] == "FAILED" && !is_of_drain(row));
    let what = match failed {
        _ if call.calm_since.is_none() => return Ok(()),
        Some(row) if stage.plan.lasting.is_empty() => format!("`cluster health` fails: {}", row["what"]),
        None if is_broken && rows(&findings).all(|row| row["state"] == "ok") => {
            "`cluster health` misses a dead server".to_owned()
        }
        None if rows(&findings).all(|row| row["state"] == "ok") => return works_at_once(c, &call).await,
        _ => return Ok(()),
    };
    Err(Stop::Failed { what, retry_for: Some(c.run.route_timeout()) })
}

/// Called after `metaq cluster health` (the call `health`) has reported a healthy cluster. Checks that a valid send and
/// a valid pull then succeed at the first attempt, unless a fault has occurred since (INV-OP-4).
async fn works_at_once(c: &mut Client, health: &Call) -> Taken {
    for outcome in [sending::send(c).await, reading::pull(c).await] {
        match outcome {
            Err(Stop::Failed { what, retry_for: Some(_) }) if c.run.calm_since() == health.calm_since => {
                return Err(Violation::new(HEALTH_IS_TRUE, format!("after `healthy`, {what}")).into());
            }
            Err(broken @ Stop::Broken(_)) => return Err(broken),
            Ok(()) | Err(Stop::Failed { .. }) => {}
        }
    }
    Ok(())
}

/// Read-only commands with their arguments, of which only the success is checked. `{t}`, `{g}` and `{b}` are replaced
/// by a topic, a group and a broker.
const REPORTS: [(&str, &str); 22] = [
    ("topic list", ""),
    ("topic stats", "{t}"),
    ("topic brokers", "{t}"),
    ("group list", ""),
    ("group explain", "{g}"),
    ("group missed", "{g}"),
    ("group missed", "{g} --dismiss --cause seek"),
    ("group mode", "{g}"),
    ("message search", "{t} --contains x --from begin"),
    ("message waiting", "{t}"),
    ("offset search", "{t} --time 1h"),
    ("dlq list", ""),
    ("txn list", ""),
    ("cluster list", ""),
    ("cluster stats", ""),
    ("cluster changes", "{t}"),
    ("cluster export", ""),
    ("broker lag", "{b}"),
    ("broker producers", "{b}"),
    ("broker remaining", "{b}"),
    ("broker clean", "{b} unused-topics"),
    ("tier status", ""),
];

pub async fn report(c: &mut Client) -> Taken {
    let group = c.group(&GROUPS);
    let (command, words) = *c.dice.pick(&REPORTS);
    let broker = broker_name(group.broker);
    let words = words.replace("{t}", c.topic.name).replace("{g}", group.name).replace("{b}", &broker);
    let all = c.run.brokers().map(|broker| Name { broker, ..c.topic });
    let intent =
        all.fold(Intent::new(), |intent, topic| intent.needs_readable(topic, Name { name: "nobody", ..topic }));
    c.command_with(intent.assumes_group(group), command, &Vec::from_iter(words.split_whitespace())).await.map(drop)
}

pub async fn report_on_users(c: &mut Client) -> Taken {
    let command = *c.dice.pick(&["user list", "acl list"]);
    c.command(Intent::new(), command, "").await.map(drop)
}
