//! Receives, acks and changes of the invisible time on either protocol, recorded for the [POP checkers](crate::workload::pop).
//!
//! Each call is recorded before it is made, since its consumer may die before the response.

use std::collections::BTreeMap;
use std::time::Duration;

use metaq::proto::grpc::kinds::filter_type;
use metaq::proto::grpc::{self, FilterExpression, ReceiveMessageRequest, code};
use metaq::proto::message::record::{self, BodyCrc};
use metaq::proto::remoting::response;

use super::content::Content;
use super::{App, Link, losses};
use crate::checkers::Violation;
use crate::client::requests::{self, Pop};
use crate::history::Message;
use crate::kit::calls;
use crate::plan::{Consumes, Filter, Phase, broker_name};
use crate::sometimes;
use crate::stage::kept::POP_JOURNAL;
use crate::workload::pop::checkers::HANDLE;
use crate::workload::pop::seen::{Call, Delivery, Use};

/// The invisible time of a push consumer's message if its lease is not renewed.
const UNRENEWED: Duration = Duration::from_secs(60);
/// If an empty receive returns within this margin of its long-poll timeout, the master is taken to have had no
/// messages. At any other time, the master may have failed instead.
const POLL_SLACK: Duration = Duration::from_millis(50);
/// The index, in send order, of the message that a [`Consumes::Push`] consumer pretends it cannot decode. The consumer
/// drops every response that contains this message.
const UNREADABLE: usize = 2;

/// A message that a POP consumer has received, with its receipt handle.
#[derive(Clone)]
pub(super) struct Lease {
    pub message: Message,
    pub attempts: u32,
    /// The index of the broker that delivered the message.
    broker: usize,
    /// The index of this delivery in the broker's `Seen::deliveries`.
    pub delivery: usize,
    queue: u32,
    offset: u64,
    handle: String,
}

/// A request that a POP consumer makes with a received message's handle.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Action {
    Ack,
    Hide {
        ms: u64,
    },
    /// Forwards the message to the dead-letter queue. Only gRPC has this call.
    GiveUp,
}

/// A consumer's connection for the queues of one broker. A gRPC simple consumer also gets messages of the others.
pub(super) struct Leases<'a> {
    pub app: &'a App,
    pub link: Link,
    pub broker: usize,
    pub batch_size: u32,
    /// The invisible time that each receive requests. `None` for a push consumer, whose leases the broker renews.
    pub invisible_ms: Option<u64>,
    /// The attempt id of the last receive, if that failed. The next receive repeats it, as the SDKs do.
    pub failed_attempt: Option<String>,
}

impl Leases<'_> {
    /// Makes one receive, waiting up to `poll_ms`, and records its deliveries. Returns `None` after an error.
    pub async fn receive(&mut self, poll_ms: u64) -> Option<Vec<Lease>> {
        let app = self.app;
        let covers_all = matches!(self.link, Link::Grpc(_)) && self.invisible_ms.is_some();
        let brokers = if covers_all { 0..app.stage.members.len() } else { self.broker..self.broker + 1 };
        let begun = BTreeMap::from_iter(brokers.map(|broker| {
            let (call, process) = self.begin(broker);
            let receives = &mut app.shared().seen[broker].receives;
            receives.push(call);
            (broker, (call, process, receives.len() - 1))
        }));
        // A receive that covers several brokers does not report that one master failed, although that master may have
        // leased messages.
        let plan = &app.stage.plan;
        let may_hide_failure = begun.len() > 1
            && !(plan.faults.is_empty() && plan.lasting.is_empty())
            && app.stage.phase() != Phase::Settled;
        let is_repeated = self.failed_attempt.is_some();
        let attempt = self.failed_attempt.get_or_insert_with(|| format!("attempt-{}", begun[&self.broker].2)).clone();
        let has_ids = app.flow.consumes.is_push() || app.flow.consumes == Consumes::Fifo;
        let mut batch = self.fetch(poll_ms, has_ids.then_some(&attempt)).await?;

        let unreadable = app.shared().book.messages_sent.keys().nth(UNREADABLE).copied();
        if app.flow.consumes == Consumes::Push && batch.iter().any(|(it, _)| Some(it.message) == unreadable) {
            return None;
        }
        self.failed_attempt = None;
        let source = batch.first().map(|(lease, _)| lease.broker);
        for (&broker, &(call, process, receive)) in &begun {
            let call = self.answered(broker, call, process);
            // A forwarded receive returns empty if the master is replaced or unreachable, even if that master has
            // leased messages. So an empty response is trusted only if it came at the end of the poll time.
            let is_on_time = (app.now() - call.asked).abs_diff(Duration::from_millis(poll_ms)) < POLL_SLACK;
            if source == Some(broker) || call.life.is_some() && !may_hide_failure && (is_on_time || source.is_some()) {
                app.shared().seen[broker].receives[receive] = call;
            }
        }
        let Some(broker) = source else { return Some(Vec::new()) };
        let (call, process, receive) = begun[&broker];
        let call = self.answered(broker, call, process);
        for (lease, content) in &mut batch {
            let Lease { message, attempts, queue, offset, .. } = *lease;
            sometimes!(attempts > 1, "a POP message came again");
            app.got(content, &format!("{}/{}/{queue}", broker_name(broker), app.flow.topic), offset);
            let invisible = self.invisible_ms.map_or(UNRENEWED, Duration::from_millis);
            // In a FIFO batch, the attempt number of a later message can stay the same or fall, so order FIFO
            // deliveries by `popTime`.
            let is_ordered = app.shared().seen[broker].terms.is_ordered;
            let pop_time = lease.handle.split(' ').nth(1).and_then(|time| time.parse().ok()).filter(|_| is_ordered);
            let token = (false, if is_ordered { 0 } else { attempts.into() }, pop_time.unwrap_or(0));
            // The end of a push consumer's lease is unknown, because the broker renews it. So clear `life`, the id of
            // the master process that served the receive. Without it, the checkers do not judge whether an ack came too
            // late.
            let call = Call { life: call.life.filter(|_| self.invisible_ms.is_some()), ..call };
            let deliveries = &mut app.shared().seen[broker].deliveries;
            lease.delivery = deliveries.len();
            deliveries.push(Delivery {
                call,
                receive,
                message,
                queue,
                offset,
                attempts,
                token,
                invisible,
                uses: Vec::new(),
            });
        }
        if let Some((lease, _)) = batch.first().filter(|_| !is_repeated) {
            app.stage.must_keep(call.asked, lease.message, Some(POP_JOURNAL));
        }
        Some(batch.into_iter().map(|(lease, _)| lease).collect())
    }

    /// Sends `action` for a received message, and records the result. Returns `false` if the broker neither accepted
    /// nor refused the handle.
    pub async fn apply(&mut self, lease: &Lease, action: Action) -> bool {
        let app = self.app;
        let message = lease.message;
        let (call, process) = self.begin(lease.broker);
        let hide = if let Action::Hide { ms } = action { Some(Duration::from_millis(ms)) } else { None };
        if hide.is_none() {
            app.finishing(message, action == Action::Ack);
        }
        app.shared().seen[lease.broker].deliveries[lease.delivery].uses.push(Use { call, hide, is_accepted: false });
        let outcome = self.send(lease, action).await;
        let words = outcome.map_or("no clear response", |is_accepted| if is_accepted { "accepted" } else { "refused" });
        app.trace(&format!("{action:?} for attempt {} of #{message}: {words}", lease.attempts));
        let Some(is_accepted) = outcome else { return false };

        let call = self.answered(lease.broker, call, process);
        let mut shared = app.shared();
        let seen = &mut shared.seen[lease.broker];
        if !is_accepted {
            seen.take_wrong_clocks(lease.broker, app.stage.wrong_clocks());
        }
        let delivery = &seen.deliveries[lease.delivery];
        let is_valid = app.flow.consumes.is_pop()
            && !losses::may_undo(&app.stage.losses(), lease.broker, &delivery.call)
            && delivery.uses.len() == 1
            && app.now() < seen.leased_until(delivery, &call);
        if is_valid && !is_accepted {
            app.stage.report_violation(Err(Violation::new(HANDLE, format!("the handle of {delivery} was refused"))));
        } else if is_valid && !seen.terms.is_ordered {
            app.stage.must_keep(call.asked, message, Some(POP_JOURNAL));
        }
        // Record `GiveUp` as an ack that was not accepted, so that the checkers allow the message to be a dead letter.
        let uses = &mut seen.deliveries[lease.delivery].uses;
        uses.pop();
        uses.push(Use { call, hide, is_accepted: is_accepted && action != Action::GiveUp });
        true
    }

    async fn fetch(&mut self, poll_ms: u64, attempt_id: Option<&str>) -> Option<Vec<(Lease, Content)>> {
        let flow = &*self.app.flow;
        let broker = broker_name(self.broker);
        let topic = &flow.topic;
        let (kind, text) = flow.expression();
        match &mut self.link {
            Link::Remoting(client) => {
                let most = self.batch_size;
                let is_ordered = flow.consumes == Consumes::Fifo;
                let pop = Pop {
                    tags: text,
                    most,
                    poll_ms,
                    is_ordered,
                    attempt_id,
                    ..Pop::new(topic, topic, self.invisible_ms?)
                };
                let request = pop.command().with("expType", kind);
                let answer = client.call(&broker, request, Duration::from_millis(poll_ms)).await?;
                let terms =
                    ["popTime", "invisibleTime", "reviveQid"].map(|name| answer.ext(name).unwrap_or("0")).join(" ");
                let batch = record::iterate(&answer.body, BodyCrc::Verify).flatten().map(|record| {
                    let content = Content::of_record(&record);
                    let queue = record.queue_id() as u32;
                    let offset = record.queue_offset().0;
                    let handle = format!("{offset} {terms} 0 {broker} {queue} {offset}");
                    let attempts = record.reconsume_times() as u32 + 1;
                    (
                        Lease {
                            message: content.number,
                            attempts,
                            broker: self.broker,
                            delivery: 0,
                            queue,
                            offset,
                            handle,
                        },
                        content,
                    )
                });
                [response::SUCCESS, response::POLLING_TIMEOUT].contains(&answer.code).then(|| batch.collect())
            }
            Link::Grpc(sdk) => {
                let kind = if flow.filter == Filter::Sql { filter_type::SQL } else { filter_type::TAG };
                let request = ReceiveMessageRequest {
                    filter_expression: Some(FilterExpression { kind, expression: text.to_owned() }),
                    batch_size: self.batch_size as i32,
                    attempt_id: attempt_id.map(str::to_owned),
                    ..calls::receive(topic, topic, &broker, self.invisible_ms, poll_ms)
                };
                Some(sdk.receive(&request).await?.iter().map(|it| (lease_of(it), Content::of_grpc(it))).collect())
            }
        }
    }

    /// Sends `action`, and returns whether the broker accepted the receipt handle. Returns `None` after any other
    /// outcome.
    async fn send(&mut self, lease: &Lease, action: Action) -> Option<bool> {
        let topic = &self.app.flow.topic;
        let Lease { queue, offset, handle, .. } = lease;
        let (code, accepted, refused) = match &mut self.link {
            Link::Remoting(client) => {
                let request = match action {
                    Action::Hide { ms } => requests::change_invisible_time(topic, topic, *queue, *offset, handle, ms),
                    Action::Ack | Action::GiveUp => requests::ack(topic, topic, *queue, *offset, handle),
                };
                let answer = client.call(&broker_name(self.broker), request, Duration::ZERO).await?;
                (answer.code, response::SUCCESS, response::NO_MESSAGE)
            }
            Link::Grpc(sdk) => {
                let code = match action {
                    Action::Ack => sdk.code(&calls::ack(topic, topic, [handle.as_str()])).await,
                    Action::Hide { ms } => sdk.code(&calls::change(topic, topic, handle, ms)).await,
                    Action::GiveUp => sdk.code(&calls::give_up(topic, topic, handle)).await,
                };
                (code?, code::OK, code::INVALID_RECEIPT_HANDLE)
            }
        };
        [accepted, refused].contains(&code).then_some(code == accepted)
    }

    /// Returns the record of a new call, without a response yet, and a number that identifies the broker's current
    /// master process.
    fn begin(&self, broker: usize) -> (Call, u64) {
        let node = self.app.stage.members[broker][0];
        let asked = self.app.now();
        (Call { broker: node, asked, answered: None, life: None, is_replicated: false }, self.process(broker))
    }

    fn answered(&self, broker: usize, call: Call, process: u64) -> Call {
        Call { answered: Some(self.app.now()), life: (process == self.process(broker)).then_some(process), ..call }
    }

    fn process(&self, broker: usize) -> u64 {
        let stage = &self.app.stage;
        (stage.elections() << 32) + stage.world.incarnation(stage.present_master(broker))
    }
}

fn lease_of(message: &grpc::Message) -> Lease {
    let system = message.system_properties.clone().unwrap_or_default();
    let broker = system.receipt_handle().split(' ').find_map(|part| part.strip_prefix("broker-")?.parse().ok());
    Lease {
        broker: broker.expect("a handle names its broker"),
        message: calls::number_of(message),
        attempts: system.delivery_attempt() as u32,
        delivery: 0,
        queue: system.queue_id as u32,
        offset: system.queue_offset() as u64,
        handle: system.receipt_handle.unwrap_or_default(),
    }
}
