//! The steps that create, change, delete and look up topics.

use metaq::proto::body::permission::{READ, WRITE};
use metaq::proto::body::{TopicConfig, TopicConfigSerializeWrapper, TopicRouteData, to_vec};
use metaq::proto::remoting::{Command, request, response};

use super::super::QUEUES;
use super::super::client::{Client, Stop, Taken};
use super::super::intent::{Intent, To};
use super::super::model::{ABSENT, ANY, Call, Fact, Hold, Name, PRESENT, exactly};
use super::{POPPERS, PULLERS, body};
use crate::client::requests;
use crate::kit::calls;
use crate::plan::broker_name;
use crate::world::Verdict;

pub fn puts(topic: Name, queues: u32, perm: i32) -> Intent {
    let with_queues = Intent::new().assumes_no_deletion(topic).sets(Fact::Queues(topic), queues);
    with_queues.sets(Fact::RefusesSends(topic), perm & WRITE == 0).sets(Fact::RefusesReads(topic), perm & READ == 0)
}

/// Adds the effects of a topic's deletion to `intent`: it removes the messages, and the groups' offsets, modes and
/// leases in the topic.
pub fn deletes(intent: Intent, topic: Name) -> Intent {
    let facts = [Fact::Queues, Fact::RefusesSends, Fact::RefusesReads, Fact::Deletion];
    let mut intent = facts.into_iter().fold(intent, |intent, fact| intent.sets(fact(topic), ABSENT));
    for name in PULLERS {
        let group = Name { name, ..topic };
        intent = (0..QUEUES).fold(intent, |intent, queue| intent.sets(Fact::Offset(group, topic.name, queue), ABSENT));
        intent = intent.sets(Fact::Pops(group, topic.name), ABSENT);
    }
    POPPERS
        .into_iter()
        .fold(intent, |intent, name| intent.may_set(Fact::Leases(Name { name, ..topic }, topic.name), ANY))
}

/// Adds to `intent` that the send creates the topic if it is missing, as a send with a `defaultTopic` does.
pub fn may_create(intent: Intent, topic: Name) -> Intent {
    let intent = intent.assumes_no_deletion(topic);
    created(topic).into_iter().fold(intent, |intent, (fact, value)| intent.writes(fact, exactly(value), Hold::Creation))
}

/// Once a send is acknowledged, records in the model whether it has auto-created `topic`, replacing the possible
/// effects from [`may_create`]. `has_stored` says that the message went to the broker of `topic`.
pub fn settle_creation(c: &Client, call: &Call, topic: Name, has_stored: bool) {
    c.model(|model| {
        created(topic).iter().for_each(|(fact, _)| model.retract(call, fact));
        if !model.is_surely(&Fact::Queues(topic), &PRESENT, call) {
            let is_new = has_stored && model.is_surely(&Fact::Queues(topic), &exactly(ABSENT), call);
            let hold = if is_new { Hold::Saved } else { Hold::Creation };
            created(topic).into_iter().for_each(|(fact, value)| model.write(call, fact, exactly(value), hold));
        }
    });
}

fn created(topic: Name) -> [(Fact, u32); 3] {
    [(Fact::Queues(topic), QUEUES), (Fact::RefusesSends(topic), 0), (Fact::RefusesReads(topic), 0)]
}

pub async fn put(c: &mut Client, queues: u32, perm: i32) -> Taken {
    let mut header = requests::topic_header(c.topic.name, queues);
    header.perm = perm;
    let request = match c.dice.chance(800) {
        true => requests::put_topic(&header),
        false => {
            let queues = queues as i32;
            let topic_name = c.topic.name.to_owned();
            let config = TopicConfig {
                topic_name,
                read_queue_nums: queues,
                write_queue_nums: queues,
                perm,
                ..TopicConfig::default()
            };
            let list = [&b"{\"topicConfigList\":["[..], &to_vec(&config), b"]}"].concat();
            Command::request(request::UPDATE_AND_CREATE_TOPIC_LIST).with_body(list)
        }
    };
    c.ask(puts(c.topic, queues, perm), request).await.map(drop)
}

pub async fn make_topic(c: &mut Client) -> Taken {
    let queues = c.dice.between(1, QUEUES.into()) as u32;
    put(c, queues, READ | WRITE).await
}

pub async fn restrict_topic(c: &mut Client) -> Taken {
    let perm = *c.dice.pick(&[READ, WRITE]);
    put(c, 2, perm).await
}

pub async fn delete_topic(c: &mut Client) -> Taken {
    c.ask(deletes(Intent::new(), c.topic), requests::delete_topic(c.topic.name)).await.map(drop)
}

pub async fn read_topic(c: &mut Client) -> Taken {
    let topic = c.topic;
    let (call, config) = if c.dice.chance(700) {
        let request = Command::request(request::GET_TOPIC_CONFIG).with("topic", topic.name);
        let (call, answer) = c.ask(Intent::new().answered_by(&[response::TOPIC_NOT_EXIST]), request).await?;
        (call, (answer.code == response::SUCCESS).then(|| body::<TopicConfig>(&answer)).transpose()?)
    } else {
        let (call, answer) = c.ask(Intent::new(), Command::request(request::GET_ALL_TOPIC_CONFIG)).await?;
        (call, body::<TopicConfigSerializeWrapper>(&answer)?.topic_config_table.remove(topic.name))
    };
    Ok(saw_topic(c, &call, config.map(|it| (it.write_queue_nums.into(), it.perm)))?)
}

/// Checks a response about the step's topic against the model. `seen` is its number of queues and its permission, or
/// `None` if it does not exist.
pub fn saw_topic(c: &Client, call: &Call, seen: Option<(i64, i32)>) -> Verdict {
    let topic = c.topic;
    c.model(|model| {
        model.saw(call, &Fact::Queues(topic), seen.map_or(ABSENT, |(queues, _)| queues))?;
        let Some((_, perm)) = seen else { return Ok(()) };
        model.saw(call, &Fact::RefusesSends(topic), (perm & WRITE == 0).into())?;
        model.saw(call, &Fact::RefusesReads(topic), (perm & READ == 0).into())
    })
}

/// Queries the topic's route at a random NameServer. After the faults, it must eventually show the right number of
/// queues.
pub async fn route(c: &mut Client) -> Taken {
    let topic = c.topic;
    let nameserver = c.dice.below(c.run.stage.controllers.len() as u64) as usize;
    let intent = Intent::new().to(To::NameServer(nameserver)).answered_by(&[response::TOPIC_NOT_EXIST]);
    let (call, answer) = c.ask(intent, requests::route(topic.name)).await?;
    let route = (answer.code == response::SUCCESS).then(|| body::<TopicRouteData>(&answer)).transpose()?;
    let at_broker =
        route.unwrap_or_default().queue_datas.into_iter().find(|it| it.broker_name == broker_name(topic.broker));
    let shown = at_broker.map_or(ABSENT, |queues| queues.write_queue_nums.into());
    // A topic that is deleted only at its broker may stay in the routes.
    let fits = |value| c.model(|model| model.can_be(&Fact::Queues(topic), &exactly(value), &call));
    if call.calm_since.is_none() || fits(shown) || fits(ABSENT) {
        return Ok(());
    }
    let what = format!("NameServer {nameserver} shows {shown} queues of {topic:?}");
    Err(Stop::Failed { what, retry_for: Some(c.run.route_timeout()) })
}

pub async fn route_grpc(c: &mut Client) -> Taken {
    c.call(Intent::new().assumes_queue(c.topic, 0), calls::route(c.topic.name)).await.map(drop)
}

/// Sends one of the broker's clean-up requests. None of them may delete an unexpired message of an existing topic.
pub async fn clean(c: &mut Client) -> Taken {
    let codes = [request::CLEAN_EXPIRED_CONSUMEQUEUE, request::DELETE_EXPIRED_COMMITLOG, request::CLEAN_UNUSED_TOPIC];
    let code = *c.dice.pick(&codes);
    c.ask(Intent::new(), Command::request(code)).await.map(drop)
}
