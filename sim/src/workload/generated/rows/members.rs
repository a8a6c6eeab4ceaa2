//! The steps in which clients join and leave a group, disconnect, and lock queues.

use std::collections::BTreeSet;
use std::time::Duration;

use metaq::proto::body::{ConsumerConnection, LockBatchResponseBody};
use metaq::proto::grpc::{NotifyClientTerminationRequest, Resource};
use metaq::proto::remoting::{Command, request, response};

use super::super::client::{Client, Taken};
use super::super::intent::{Intent, To};
use super::super::model::{ABSENT, FACTS, Fact, Hold, Name, Outcome, exactly};
use super::{body, json};
use crate::checkers::Violation;
use crate::client::requests;
use crate::kit::calls;
use crate::manual::RECOVERY;
use crate::plan::broker_name;

pub const MEMBERS: &str = "members";
pub const LOCKERS: &str = "lockers";
/// The group of the gRPC clients that only connect and disconnect, and never receive.
pub const VISITORS: &str = "visitors";
/// The time within which a broker notices a closed connection.
const DISCONNECT_DELAY: Duration = Duration::from_millis(300);

pub async fn join(c: &mut Client) -> Taken {
    let id = c.session_id();
    let intent =
        Intent::new().to(To::Session).writes(Fact::Member(c.topic.broker, id.clone()), exactly(true), Hold::Connected);
    let intent = intent.sets(Fact::Subscription(c.topic), true);
    c.ask(intent, requests::consumer_heartbeat(MEMBERS, &id, &[c.topic.name])).await.map(drop)
}

pub async fn leave(c: &mut Client) -> Taken {
    if c.dice.chance(500) {
        return disconnect(c).await;
    }
    let id = c.session_id();
    let fact = Fact::Member(c.topic.broker, id.clone());
    let intent = Intent::new().to(To::Session).writes(fact, exactly(ABSENT), Hold::Connected);
    c.ask(intent, requests::unregister(&id, None, Some(MEMBERS))).await.map(drop)
}

async fn disconnect(c: &mut Client) -> Taken {
    let Some(id) = c.disconnect() else { return Ok(()) };
    let fact = Fact::Member(c.topic.broker, id);
    // The broker may not notice the close of a connection that was in use during the faults.
    let is_noticed = c.model(|model| model.writers(&fact).all(|(call, _)| call.calm_since.is_some()));
    let hold = if is_noticed { Hold::Connected } else { Hold::Perhaps };
    let master = c.run.stage.present_master(c.topic.broker);
    let pending = c.begin(Intent::new().writes(fact, exactly(ABSENT), hold), Some(master));
    c.sleep(DISCONNECT_DELAY).await;
    c.end(pending, Outcome::Done, (is_noticed, false), ("hanging up".to_owned(), RECOVERY)).map(drop)
}

impl Client {
    /// Closes the connections over which this client has joined groups, at all brokers.
    pub async fn leave_all(&mut self) {
        for broker in self.run.brokers() {
            self.topic.broker = broker;
            let _ = disconnect(self).await;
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
        // This second request may fail, if the last member has just left.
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
        // A refusal is final only if the network cannot have duplicated the request. A duplicate may still be granted.
        if !is_granted {
            model.calls[call.id].outcome =
                if call.ended == call.responded_at { Outcome::Refused } else { Outcome::Unknown };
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
    // With automatic failover the broker may ignore the unlock. It does so if the unlock arrives over an older
    // connection than the one over which the queue was locked.
    let is_simple = c.run.stage.plan.failover.is_none();
    let hold = if is_simple { Hold::Connected } else { Hold::Perhaps };
    c.ask(Intent::new().writes(fact, exactly(false), hold), request).await.map(drop)
}

/// Makes one of a gRPC client's other calls: a heartbeat, its settings, an assignment query, or its termination.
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
