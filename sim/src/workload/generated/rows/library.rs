//! The steps that use the client library, which finds brokers by their routes: short-lived producers, and push
//! consumers that run until the end.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::ready;
use metaq::client::{self, Action, ConsumeFrom, OrderlyAction, PushConsumer, Received};

use super::super::client::{Client, Taken};
use super::super::model::{Call, Fact, Kind, NEVER, Name, Outcome, Place, Sent, exactly, tag_of};
use super::super::{POLL_INTERVAL, QUEUES, Run, TOPICS};
use super::sending::{key_of, needs_any_broker};
use super::topics;
use crate::history::Message;
use crate::payload::body_of;
use crate::plan::broker_name;
use crate::trace::What;
use crate::world::{NodeId, Verdict};

/// The name of the checker that push consumers get every message. It covers messages sent after the consumer was
/// assigned all queues, in topics that no client has changed since the consumer started. If the run has a spare broker
/// for `broker replace`, topics that ever lacked the read permission are exempt. So is a message that reuses the offset
/// of a lost one.
const DELIVERED: &str = "a push consumer gets every message that is sent while it runs";

/// The library's shortest timeout for a send attempt. A send that completes sooner was not retried after a timeout.
const ONE_ATTEMPT: Duration = Duration::from_millis(500);
const SUBSCRIBERS_MAX: usize = 3;
/// The time within which a consumer chooses its starting offset after it is assigned a queue.
const STARTED: Duration = Duration::from_secs(1);
/// The timeout for a push consumer to get its messages. It covers a route update, a rebalance, the expiry of a lost
/// master's lock, and a long poll.
const DELIVERY: Duration = Duration::from_secs(120);

/// A push consumer of all topics, alone in its group.
pub(in super::super) struct Subscriber {
    pub group: String,
    /// The consumer's machine, and the incarnation of its process.
    process: (NodeId, u64),
    started: Duration,
    /// By topic, the time from which the consumer has had all queues.
    since: BTreeMap<&'static str, Duration>,
    got: BTreeSet<Message>,
}

pub async fn produce(c: &mut Client) -> Taken {
    let topic = c.topic;
    // Skip the step during faults if the run has a spare broker for `broker replace`. A producer that gets no route
    // would auto-create the topic at that broker, which consumers notice too late.
    if c.run.script.has_spare && c.run.calm_since().is_none() {
        return Ok(());
    }
    let world = c.run.stage.world.clone();
    let number = world.next_message();
    let all = Vec::from_iter(c.run.brokers().map(|broker| Name { broker, ..topic }));
    let intent =
        needs_any_broker(c).lenient().sends(topic.name, number, Sent { kind: Kind::Retried, ..Sent::default() });
    let intent = all.iter().fold(intent, |intent, topic| topics::may_create(intent, *topic));
    let (nameservers, options) = c.run.connection();
    let library =
        client::Client::with_options(&nameservers, options.env(&world.env(c.node))).expect("the addresses are fine");
    let message = client::Message::new(topic.name, body_of(number, 20)).tag(tag_of(number)).key(key_of(number));

    let pending = c.begin(intent, None);
    let sent = library.producer("shop").start().expect("it is the only one").send(message).await;
    library.close().await;
    let is_done = sent.is_ok();
    let outcome = if is_done { Outcome::Done } else { Outcome::Unknown };
    let what = format!(
        "the library's send ends with {:?}",
        sent.as_ref().map(|sent| sent.offset).map_err(ToString::to_string)
    );
    // An attempt that the library abandoned may be stored too, or still be in flight.
    let is_first_attempt = c.now() < pending.call.requested_at + ONE_ATTEMPT;
    let has_ended =
        is_done && is_first_attempt && c.run.calm_since().is_some_and(|since| since <= pending.call.requested_at);
    let call = c.end(pending, outcome, (has_ended, false), (what, c.run.route_timeout()))?;

    let sent = sent.expect("it is done");
    let place = place_of(&c.run, &sent.queue, sent.offset);
    world.note(c.node, What::Acknowledged, &[number, place.offset], topic.name);
    if has_ended {
        all.iter().for_each(|topic| topics::settle_creation(c, &call, *topic, false));
    }
    // The library may have sent to any broker, so the model must not assume which master served the call.
    let call = Call { master: None, ..call };
    c.model(|model| {
        model.saw_message(&call, topic.name, number, place)?;
        if has_ended {
            let sent = model.messages.get_mut(&(topic.name, number)).expect("its intent has entered it");
            sent.kind = Kind::Plain;
            sent.broker = Some(place.broker);
        }
        Ok(())
    })
}

fn place_of(run: &Run, queue: &client::MessageQueue, offset: i64) -> Place {
    let broker = (0..run.stage.members.len()).find(|broker| broker_name(*broker) == queue.broker_name);
    Place { broker: broker.expect("there are no other brokers"), queue: queue.queue_id as u32, offset: offset as u64 }
}

pub async fn subscribe(c: &mut Client) -> Taken {
    let run = c.run.clone();
    let world = &c.run.stage.world;
    let node = c.node;
    let index = run.shared().subscribers.len();
    if index < SUBSCRIBERS_MAX {
        let style = *c.dice.pick(&[Style::Broadcasting, Style::Broadcasting, Style::Concurrent, Style::Orderly]);
        let group = format!("{style:?}-{index}");
        let process = (node, world.incarnation(node));
        let subscriber =
            Subscriber { group, process, started: world.now(), since: BTreeMap::new(), got: BTreeSet::new() };
        run.shared().subscribers.push(subscriber);
        world.spawn_local(node, move || async move { run.consume(index, style).await });
    }
    Ok(())
}

#[derive(Clone, Copy, Debug)]
enum Style {
    Broadcasting,
    Concurrent,
    Orderly,
}

impl Run {
    async fn consume(&self, index: usize, style: Style) {
        let world = &self.stage.world;
        let (node, _) = self.shared().subscribers[index].process;
        let (nameservers, options) = self.connection();
        let library =
            client::Client::with_options(&nameservers, options.env(&world.env(node))).expect("the addresses are fine");
        let mut consumer = None;
        while !self.shared().is_over {
            match &consumer {
                None => consumer = self.start(&library, index, style).await,
                Some(consumer) => self.note_queues(index, consumer),
            }
            world.sleep(2 * POLL_INTERVAL).await;
        }
        library.close().await;
    }

    async fn start(&self, library: &client::Client, index: usize, style: Style) -> Option<PushConsumer> {
        let builder =
            library.push_consumer(self.shared().subscribers[index].group.clone()).consume_from(ConsumeFrom::Last);
        let builder = self.topics(0).fold(builder, |builder, topic| builder.subscribe(topic.name, "*"));
        let run = self.clone();
        let take = move |message: Arc<Received>| run.stage.report_violation(run.got(index, &message));
        let builder = match style {
            Style::Broadcasting => builder.broadcasting(),
            Style::Concurrent => builder,
            Style::Orderly => {
                let listener = move |message| {
                    take(message);
                    ready(OrderlyAction::Done)
                };
                return builder.orderly(listener).await.ok();
            }
        };
        let listener = move |message| {
            take(message);
            ready(Action::Done)
        };
        builder.concurrently(listener).await.ok()
    }

    fn got(&self, index: usize, message: &Received) -> Verdict {
        let Some(topic) = TOPICS.into_iter().find(|name| *name == message.queue.topic) else { return Ok(()) };
        let number = message.body.first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes));
        let place = place_of(self, &message.queue, message.offset);
        let read = Call { master: None, ..self.look(0) };
        self.note_masters();
        let shared = &mut *self.shared();
        self.stage.world.note(shared.subscribers[index].process.0, What::Consumed, &[number, place.offset], topic);
        shared.subscribers[index].got.insert(number);
        shared.model.saw_message(&read, topic, number, place)
    }

    fn note_queues(&self, index: usize, consumer: &PushConsumer) {
        let look = self.look(0);
        let queues = consumer.queues();
        let shared = &mut *self.shared();
        for name in self.topics(0).map(|topic| topic.name).filter(|_| look.calm_since.is_some()) {
            let has_all = self.brokers().all(|broker| {
                let own = queues.iter().filter(|it| it.topic == name && it.broker_name == broker_name(broker)).count();
                own <= QUEUES as usize
                    && shared.model.is_surely(&Fact::Queues(Name { broker, name }), &exactly(own), &look)
            });
            if has_all {
                shared.subscribers[index].since.entry(name).or_insert(look.requested_at + STARTED);
            }
        }
    }

    /// Waits until every running push consumer has received all messages that it must get.
    pub(in super::super) async fn subscribers_get_all(&self) -> Verdict {
        self.stage.wait(DELIVERY, DELIVERED, || self.lacking().map_or(Ok(()), Err)).await
    }

    fn lacking(&self) -> Option<String> {
        let world = &self.stage.world;
        let look = self.look(0);
        let shared = self.shared();
        let model = &shared.model;
        let is_running =
            |it: &&Subscriber| world.is_alive(it.process.0) && world.incarnation(it.process.0) == it.process.1;
        for subscriber in shared.subscribers.iter().filter(is_running) {
            for (&name, since) in &subscriber.since {
                let at = |broker| Name { broker, name };
                let may_change = |broker| model.may_change(&Fact::Queues(at(broker)), subscriber.started, NEVER);
                // `broker replace` copies a topic's permission to the replacing broker, and the model does not track
                // that copy. So skip a topic that may ever have been unreadable.
                let may_be_unreadable = self.script.has_spare
                    && model.writers(&Fact::RefusesReads(at(0))).any(|(_, values)| values.contains(&1));
                if self.brokers().any(may_change) || may_be_unreadable {
                    continue;
                }
                for (number, sent) in model.sent_to(name).filter(|(number, _)| !subscriber.got.contains(number)) {
                    let is_required = model.must_show(at(sent.broker.unwrap_or(0)), number, sent, &look);
                    if is_required && model.calls[sent.call].requested_at >= *since {
                        return Some(format!("the group {} lacks #{number} of {name}", subscriber.group));
                    }
                }
            }
        }
        None
    }
}
