//! The steps that create, change, delete and read consumer groups.

use metaq::proto::body::{SubscriptionGroupConfig, SubscriptionGroupWrapper, to_vec};
use metaq::proto::remoting::{Command, request};
use serde_json::json;

use super::super::client::{Client, Taken};
use super::super::intent::Intent;
use super::super::model::{ABSENT, ANY, Call, Fact, Name, exactly};
use super::super::{QUEUES, TOPICS};
use super::{GROUPS, POPPERS, PULLERS, body, json};
use crate::client::requests;
use crate::world::Verdict;

pub fn puts(group: Name, retries: i32, is_enabled: bool) -> Intent {
    Intent::new().sets(Fact::Retries(group), retries).sets(Fact::IsDisabled(group), !is_enabled)
}

pub fn deletes(group: Name, with_offsets: bool) -> Intent {
    let mut intent = Intent::new().sets(Fact::Retries(group), ABSENT).sets(Fact::IsDisabled(group), ABSENT);
    for topic in TOPICS {
        intent = intent.sets(Fact::Pops(group, topic), ABSENT).may_set(Fact::IsBanned(group, topic), exactly(ABSENT));
        if with_offsets {
            intent = (0..QUEUES).fold(intent, |intent, queue| intent.sets(Fact::Offset(group, topic, queue), ABSENT));
            intent = intent.may_set(Fact::Leases(group, topic), ANY);
        }
    }
    intent
}

pub async fn put(c: &mut Client, group: Name, retries: i32, is_enabled: bool) -> Taken {
    let mut config = SubscriptionGroupConfig::new(group.name);
    config.retry_max_times = retries;
    config.consume_enable = is_enabled;
    config.consume_message_orderly = Some(&group.name) == POPPERS.last();
    let request = match c.dice.chance(800) {
        true => requests::put_group(&config),
        false => {
            let list = [&b"{\"groupConfigList\":["[..], &to_vec(&config), b"]}"].concat();
            Command::request(request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST).with_body(list)
        }
    };
    c.ask(puts(group, retries, is_enabled), request).await.map(drop)
}

pub async fn make_group(c: &mut Client) -> Taken {
    let group = c.group(&GROUPS);
    let retries = c.dice.between(1, 3) as i32;
    let is_enabled = c.dice.chance(850);
    put(c, group, retries, is_enabled).await
}

pub async fn delete_group(c: &mut Client) -> Taken {
    let group = c.group(&GROUPS);
    let with_offsets = c.dice.chance(600);
    c.ask(deletes(group, with_offsets), requests::delete_group(group.name, with_offsets)).await.map(drop)
}

pub async fn read_groups(c: &mut Client) -> Taken {
    if c.dice.chance(300) {
        let group = c.group(&GROUPS);
        let request = Command::request(request::GET_SUBSCRIPTIONGROUP_CONFIG).with("group", group.name);
        let (call, answer) = c.ask(Intent::new(), request).await?;
        return Ok(saw_group(c, &call, group, Some(&body(&answer)?))?);
    }
    read_all_groups(c).await
}

async fn read_all_groups(c: &mut Client) -> Taken {
    let (call, answer) = c.ask(Intent::new(), Command::request(request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG)).await?;
    let table = body::<SubscriptionGroupWrapper>(&answer)?.subscription_group_table;
    Ok(GROUPS.into_iter().try_for_each(|name| saw_group(c, &call, Name { name, ..c.topic }, table.get(name)))?)
}

fn saw_group(c: &Client, call: &Call, group: Name, seen: Option<&SubscriptionGroupConfig>) -> Verdict {
    c.model(|model| {
        model.saw(call, &Fact::Retries(group), seen.map_or(ABSENT, |it| it.retry_max_times.into()))?;
        seen.map_or(Ok(()), |it| model.saw(call, &Fact::IsDisabled(group), (!it.consume_enable).into()))
    })
}

/// Bans a group from the step's topic or lifts the ban, and checks the response. With `None`, only reads the ban.
pub async fn set_ban(c: &mut Client, group: Name, is_banned: Option<bool>) -> Taken {
    let fact = Fact::IsBanned(group, c.topic.name);
    let mut request =
        Command::request(request::UPDATE_AND_GET_GROUP_FORBIDDEN).with("group", group.name).with("topic", c.topic.name);
    let mut intent = Intent::new().assumes_group(group);
    if let Some(is_banned) = is_banned {
        request = request.with("readable", &(!is_banned).to_string());
        intent = intent.sets(fact.clone(), is_banned);
    }
    let (call, answer) = c.ask(intent, request).await?;
    let is_readable = json(&answer)?["readable"] == true;
    Ok(c.model(|model| model.saw(&call, &fact, (!is_readable).into()))?)
}

pub async fn ban(c: &mut Client) -> Taken {
    let group = c.group(&GROUPS);
    let is_banned = *c.dice.pick(&[Some(true), Some(false), Some(false), None]);
    set_ban(c, group, is_banned).await
}

/// Sets or reads a group's request mode (pull or POP), or queries its assignment. The mode affects only clients that
/// query their assignment.
pub async fn mode(c: &mut Client) -> Taken {
    let topic = c.topic;
    let group = c.group(&PULLERS);
    let fact = Fact::Pops(group, topic.name);
    match c.dice.below(3) {
        0 => {
            let pops = c.dice.chance(500);
            let mode = if pops { "POP" } else { "PULL" };
            let set = json!({ "topic": topic.name, "consumerGroup": group.name, "mode": mode, "popShareQueueNum": 0 });
            let intent = Intent::new().assumes_queue(topic, 0).assumes_group(group).sets(fact, pops);
            c.ask(intent, Command::request(request::SET_MESSAGE_REQUEST_MODE).with_body(set.to_string()))
                .await
                .map(drop)
        }
        1 => {
            let (call, answer) = c.ask(Intent::new(), Command::request(request::GET_ALL_MESSAGE_REQUEST_MODE)).await?;
            let pops = json(&answer)?["messageRequestModeMap"][topic.name][group.name]["mode"] == "POP";
            Ok(c.model(|model| model.saw(&call, &fact, pops.into()))?)
        }
        _ => {
            let ask = json!({ "topic": topic.name, "consumerGroup": group.name, "clientId": c.id(),
                "strategyName": "AVG", "messageModel": "CLUSTERING" });
            let intent = Intent::new().assumes_queue(topic, 0).assumes_group(group);
            c.ask(intent, Command::request(request::QUERY_ASSIGNMENT).with_body(ask.to_string())).await.map(drop)
        }
    }
}
