//! Clients join and leave a group, hang up, and lock queues.

use std::collections::BTreeSet;
use std::time::Duration;

use metaq::proto::body::{ConsumerConnection, LockBatchResponseBody};
use metaq::proto::grpc::{NotifyClientTerminationRequest, Resource};
use metaq::proto::remoting::{request, response, Command};

use super::super::client::{Client, Taken};
use super::super::intent::{Intent, To};
use super::super::model::{exactly, Fact, Hold, Name, Outcome, ABSENT, FACTS};
use super::{body, json};
use crate::checkers::Violation;
use crate::kit::{calls, requests};
use crate::manual::RECOVERY;
use crate::plan::broker_name;

pub const MEMBERS: &str = "members";
pub const LOCKERS: &str = "lockers";
/// The group of gRPC's clients that only come and go.
pub const VISITORS: &str = "visitors";
/// A broker has noticed a closed connection after so long.
const NOTICED: Duration = Duration::from_millis(300);

pub async fn join(c: &mut Client) -> Taken {
    let id = c.session_id();
    let intent =
        Intent::new().to(To::Session).writes(Fact::Member(c.topic.broker, id.clone()), exactly(true), Hold::Connected);
    let intent = intent.sets(Fact::Subscription(c.topic), true);
    c.ask(intent, requests::consumer_heartbeat(MEMBERS, &id, &[c.topic.name])).await.map(drop)
}

pub async fn leave(c: &mut Client) -> Taken {
    if c.dice.chance(500) {
        return hang_up(c).await;
    }
    let id = c.session_id();
    let fact = Fact::Member(c.topic.broker, id.clone());
    let intent = Intent::new().to(To::Session).writes(fact, exactly(ABSENT), Hold::Connected);
    c.ask(intent, requests::unregister(&id, None, Some(MEMBERS))).await.map(drop)
}

async fn hang_up(c: &mut Client) -> Taken {
    let Some(id) = c.hang_up() else { return Ok(()) };
    let fact = Fact::Member(c.topic.broker, id);
    // A connection from the time of faults may be gone without the broker's knowledge.
    let is_noticed = c.model(|model| model.writers(&fact).all(|(call, _)| call.calm_since.is_some()));
    let hold = if is_noticed { Hold::Connected } else { Hold::Perhaps };
    let master = c.run.stage.present_master(c.topic.broker);
    let pending = c.begin(Intent::new().writes(fact, exactly(ABSENT), hold), Some(master));
    c.sleep(NOTICED).await;
    c.end(pending, Outcome::Done, (is_noticed, false), ("hanging up".to_owned(), RECOVERY)).map(drop)
}

impl Client {
    /// Closes its sessions.
    pub async fn leave_all(&mut self) {
        for broker in self.run.brokers() {
            self.topic.broker = broker;
            let _ = hang_up(self).await;
        }
    }
}

pub async fn list_members(c: &mut Client) -> Taken {
    let broker = c.topic.broker;
    let request = Command::request(request::GET_CONSUMER_CONNECTION_LIST).with("consumerGroup", MEMBERS);
    let (mut call, answer) = c.ask(Intent::new().answered_by(&[response::CONSUMER_NOT_ONLINE]), request).await?;
    let connections = (answer.code == response::SUCCESS).then(|| body::<ConsumerConnection>(&answer)).transpose()?;
    let mut listed =
        BTreeSet::from_iter(connections.into_iter().flat_map(|it| it.connection_set).map(|it| it.client_id));
    if !listed.is_empty() && c.dice.chance(500) {
        // It fails if the last member has just left.
        let (second, answer) = c.ask(Intent::new().may_fail(true), requests::members(MEMBERS)).await?;
        listed = serde_json::from_value(json(&answer)?["consumerIdList"].take()).unwrap_or_default();
        call = second;
    }
    let known: Vec<Fact> = c.model(|model| model.facts().cloned().collect());
    for fact in &known {
        if let Fact::Member(at, id) = fact {
            let value = if *at == broker && listed.remove(id) { 1 } else { ABSENT };
            c.model(|model| if *at == broker { model.saw(&call, fact, value) } else { Ok(()) })?;
        }
    }
    listed.first().map_or(Ok(()), |id| Err(Violation::new(FACTS, format!("{id} is a member, and never joined")).into()))
}

pub async fn lock(c: &mut Client) -> Taken {
    let topic = c.topic;
    let queue = c.dice.below(2) as u32;
    let id = c.id();
    let fact = Fact::Claim(topic, queue, id.clone());
    let request = requests::lock(LOCKERS, &id, [requests::queue(&broker_name(topic.broker), topic.name, queue)]);
    let (call, answer) = c.ask(Intent::new().to(To::AnyMember).sets(fact.clone(), true), request).await?;
    let is_granted = !body::<LockBatchResponseBody>(&answer)?.lock_ok_mq_set.is_empty();
    c.model(|model| {
        // A second copy of the request may still be granted.
        if !is_granted {
            model.calls[call.id].outcome =
                if call.ended == call.answered { Outcome::Refused } else { Outcome::Unknown };
        }
        Ok(model.saw_lock(&call, (topic, queue), &id, is_granted)?)
    })
}

pub async fn unlock(c: &mut Client) -> Taken {
    let topic = c.topic;
    let queue = c.dice.below(2) as u32;
    let id = c.id();
    let request = requests::unlock(LOCKERS, &id, [requests::queue(&broker_name(topic.broker), topic.name, queue)]);
    let fact = Fact::Claim(topic, queue, id);
    // An unlock counts only if its connection is no older than that of the lock.
    let is_simple = c.run.stage.plan.failover.is_none();
    let hold = if is_simple { Hold::Connected } else { Hold::Perhaps };
    c.ask(Intent::new().writes(fact, exactly(false), hold), request).await.map(drop)
}

/// What a gRPC client does beside sending and receiving.
pub async fn visit_grpc(c: &mut Client) -> Taken {
    let topic = c.topic;
    let group = Name { name: VISITORS, ..topic };
    let intent = Intent::new().needs_readable(topic, group).lenient();
    match c.dice.below(4) {
        0 => c.call(intent, calls::heartbeat(Some(VISITORS))).await.map(drop),
        1 => c.call(intent, calls::settings(Some(VISITORS), topic.name)).await.map(drop),
        2 => c.call(intent, calls::assignment(VISITORS, topic.name)).await.map(drop),
        _ => c.call(intent, NotifyClientTerminationRequest { group: Resource::named(VISITORS) }).await.map(drop),
    }
}
