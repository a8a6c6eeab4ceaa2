//! Forwards a gRPC receive to another master.
//!
//! The remote long poll cannot be cancelled. So a separate task waits for it, and releases any messages that the call
//! does not deliver.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::future::{Either, join_all, select};
use tokio::sync::oneshot;

use super::rules::forwarded::{self as rule, Event, Forwarded};
use super::rules::{Source, no_message};
use super::{Attempt, Receive, arrival, response, while_wanted};
use crate::actors::state::lock;
use crate::broker::pop::{HELD_AFTER_LOSS_MS, Hide};
use crate::env::spawn;
use crate::frontend::grpc::acks::Consuming;
use crate::frontend::grpc::exchange::Responder;
use crate::frontend::grpc::links::{Forwarder, Link, WRITE_LIMIT_MS, unreadable};
use crate::frontend::grpc::places::{self, ConsumeKind, Master};
use crate::net::Charge;
use crate::proto::grpc::Status;
use crate::proto::grpc::handles::ReceiptHandle;
use crate::proto::message::receipt::{Origin, Receipt};
use crate::proto::message::{BodyCrc, RecordView, lite, properties, record};
use crate::proto::remoting::requests::{LEASE_HOLDER, PopLiteMessage, PopMessage, PopResponse, UNDELIVERED};
use crate::proto::remoting::{Command, request};

/// Approximate memory of a poll's task, besides its filter.
const POLL_BYTES: usize = 2 << 10;

pub(super) async fn attempt(
    receive: &Receive<'_>,
    master: &Master,
    responder: &mut Responder,
) -> Result<Attempt, Status> {
    let Receive { call, pop, kind } = receive;
    let client = &call.client;
    let (answer, answered) = oneshot::channel();
    let (delivered, is_delivered) = oneshot::channel();
    let attempt_id = match pop.attempt_id {
        Some(id) if !id.is_empty() => Some(id.to_owned()),
        _ if *kind == ConsumeKind::Lite => None,
        // Simple consumers send no attempt id.
        _ => Some(format!("{:016x}", call.node().env.rng.next_u64())),
    };
    let is_sent = AtomicBool::new(false);
    let polled = pin!(async {
        let link = call.connection.responses.with_room(true, client.link(master)).await?;
        spawn(Poll::new(receive, attempt_id.as_deref(), master)?.run(link, answer, is_delivered));
        is_sent.store(true, Ordering::Relaxed);
        answered.await.map_err(|_| no_message())?
    });
    let replaced = pin!(places::replaced(call.backend(), master));
    let event = match while_wanted(call, responder, select(polled, replaced)).await? {
        Either::Left((Ok(answer), _)) => Event::Responded(answer),
        Either::Left((Err(status), _)) => Event::Failed(status),
        Either::Right(_) => Event::MasterReplaced,
    };

    let forwarded = Forwarded { kind: *kind, is_sent: is_sent.load(Ordering::Relaxed) };
    if forwarded.is_lost(&event) {
        crate::sometimes!("the attempt id of a failed forwarded receive was kept");
        let source = Source::new(pop.group, pop.topic, &master.name);
        let attempt_id = attempt_id.as_deref().unwrap_or_default();
        lock(&client.receives.lost_attempts).note(&source, attempt_id, call.connection.peer, call.node().now());
    }
    match forwarded.on(event) {
        rule::Command::Deliver(answer) => deliver(receive, master, answer, delivered, responder).await,
        rule::Command::Resubscribe => Ok(Attempt::NotSubscribed),
        rule::Command::Finish(status) => Err(status),
    }
}

/// Passes the messages of a master's response on to the client. Without a signal to `delivered`, they are released.
async fn deliver(
    receive: &Receive<'_>,
    master: &Master,
    answer: Command,
    delivered: oneshot::Sender<()>,
    responder: &mut Responder,
) -> Result<Attempt, Status> {
    let Receive { call, pop, kind } = receive;
    let client = &call.client;
    let of = receive.consuming();
    let mut permit = call.connection.requests.acquire(0);
    if let Ok(permit) = &mut permit {
        permit.overdraw(answer.body.len());
    }
    let messages = messages(of, *kind, &master.name, &answer)?;
    let written = response::deliver(receive, &messages, responder).await?;
    let _ = delivered.send(());
    let receipts: Vec<_> = messages.into_iter().map(|(handle, _)| handle.receipt).collect();
    drop((answer, permit));
    if let Hide::WhileAlive(_) = pop.hide {
        // Register the renewals now, so that an ack which overtakes the proof of arrival ends them.
        for receipt in &receipts {
            client.renewals.begin(client, of, master, receipt, pop.attempt_id);
        }
        let confirm = || {
            for receipt in &receipts {
                client.renewals.confirm(of, receipt);
            }
        };
        arrival::once_read(call, written, responder, confirm).await;
    }
    Ok(Attempt::Delivered)
}

/// One long poll at another master.
struct Poll {
    by: Forwarder,
    master: Master,
    header: PopMessage<'static>,
    kind: ConsumeKind,
    is_renewed: bool,
    /// Whether the attempt id came from the client, and was not generated by this broker.
    has_clients_id: bool,
    _charge: Charge,
}

impl Poll {
    fn new(receive: &Receive<'_>, attempt_id: Option<&str>, master: &Master) -> Result<Poll, Status> {
        let Receive { call, pop, kind } = receive;
        let _charge = call.backend().grpc.keep(POLL_BYTES + pop.expression.1.len())?;
        let (is_renewed, hidden_ms) = match pop.hide {
            Hide::For(ms) => (false, ms),
            Hide::WhileAlive(_) => (true, HELD_AFTER_LOSS_MS),
        };
        let owned = |text: &str| text.to_owned().into();
        let header = PopMessage {
            consumer_group: owned(pop.group),
            topic: owned(pop.topic),
            queue_id: -1,
            max_msg_nums: pop.messages_max,
            invisible_time: hidden_ms as i64,
            poll_time: pop.wait_ms as i64,
            born_time: call.node().wall().0,
            init_mode: 1,
            exp_type: Some(owned(pop.expression.0.name())),
            exp: Some(owned(pop.expression.1)),
            order: pop.is_ordered,
            attempt_id: attempt_id.map(owned),
        };
        let has_clients_id = pop.attempt_id.is_some_and(|id| !id.is_empty());
        Ok(Poll {
            by: call.forwarder(),
            master: master.clone(),
            header,
            kind: *kind,
            is_renewed,
            has_clients_id,
            _charge,
        })
    }

    /// Runs the long poll, and releases its messages unless they are delivered. It ends with the client at the latest;
    /// then the link closes, which ends the master's poll.
    async fn run(
        self,
        link: Arc<Link>,
        answer: oneshot::Sender<Result<Command, Status>>,
        is_delivered: oneshot::Receiver<()>,
    ) {
        let Poll { by, master, header, .. } = &self;
        let of = Consuming { group: &header.consumer_group, topic: &header.topic };
        let work = async {
            let mut command = self.command();
            if self.is_renewed {
                command = command.with(LEASE_HOLDER, &by.client.name);
            }
            let response = link.call(by, command, header.poll_time as u64 + WRITE_LIMIT_MS).await;
            let leased = response.iter().flat_map(|response| messages(of, self.kind, &master.name, response)).flatten();
            let receipts: Vec<_> = leased.map(|(handle, _)| handle.receipt).collect();
            drop(answer.send(response));
            if is_delivered.await.is_err() {
                // If this fails, the leases expire by themselves.
                join_all(receipts.iter().map(|it| link.call(by, self.release_request(of, it), WRITE_LIMIT_MS))).await;
            }
        };
        select(Box::pin(work), pin!(by.client.until_closed())).await;
    }

    fn command(&self) -> Command {
        let header = &self.header;
        if self.kind != ConsumeKind::Lite {
            return Command::request(request::POP_MESSAGE).with_ext(header);
        }
        Command::request(request::POP_LITE_MESSAGE).with_ext(&PopLiteMessage {
            client_id: self.by.client.name.as_str().into(),
            consumer_group: header.consumer_group.clone(),
            topic: header.topic.clone(),
            max_msg_num: header.max_msg_nums,
            invisible_time: header.invisible_time,
            poll_time: header.poll_time,
            born_time: header.born_time,
            attempt_id: header.attempt_id.clone(),
        })
    }

    /// The request that releases an undelivered message. A client that repeats its attempt id may have received the
    /// same batch by now, unless it has terminated. A master that cannot detect that keeps the message invisible.
    fn release_request(&self, of: Consuming<'_>, receipt: &Receipt) -> Command {
        let attempt_id = self.header.attempt_id.as_deref();
        let may_repeat = self.has_clients_id && lock(&self.by.client.state).membership.is_some();
        let hidden_ms = if may_repeat { self.header.invisible_time } else { 0 };
        of.command(receipt, Some(hidden_ms)).with(UNDELIVERED, attempt_id.unwrap_or("-"))
    }
}

/// The records of a POP response with their handles.
fn messages<'a>(
    of: Consuming<'_>,
    kind: ConsumeKind,
    broker_name: &str,
    response: &'a Command,
) -> Result<Vec<(ReceiptHandle, RecordView<'a>)>, Status> {
    let fields = PopResponse::decode(&response.ext_fields().map_err(unreadable)?).map_err(unreadable)?;
    let starts = fields.start_offset_info.as_deref().unwrap_or_default();
    let message = |record: RecordView<'a>| {
        let stored_in = record.topic();
        let lite = if kind == ConsumeKind::Lite { lite::place_of(&record) } else { None };
        let (queue_id, offset) = lite.map_or((record.queue_id(), record.queue_offset().0), |place| (0, place.offset));
        let is_origin = |origin: &Origin| origin.topic(of.group, of.topic) == stored_in;
        let origin = [Origin::RetryV1, Origin::RetryV2].into_iter().find(is_origin).unwrap_or(Origin::Topic);
        let queue = format!("{} {queue_id} ", origin as u8);
        let start = starts.split(';').find_map(|start| start.strip_prefix(&queue)?.parse().ok());
        // Apache's broker puts a retry's handle into the record, and replaces the record's topic with the original one.
        let own = properties::find(&record.properties(), properties::POP_CHECK_POINT).and_then(Receipt::parse);
        let receipt = own.filter(|own| own.pop_time == fields.pop_time).unwrap_or_else(|| Receipt {
            start: start.unwrap_or(offset),
            pop_time: fields.pop_time,
            invisible_ms: fields.invisible_time,
            revive_queue: fields.revive_qid,
            origin,
            broker_name: broker_name.to_owned(),
            queue_id,
            offset,
            lite_topic: lite.map(|place| place.name.into()),
        });
        (ReceiptHandle { receipt, position: record.physical_offset().0 }, record)
    };
    record::iterate(&response.body, BodyCrc::Trust).map(|record| record.map(message).map_err(unreadable)).collect()
}
