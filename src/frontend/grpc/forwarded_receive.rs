//! Forwards a gRPC receive to another master.
//!
//! The remote long poll cannot be cancelled. So a separate task waits for it, and releases any messages that the call
//! does not deliver.

use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::Arc;

use futures::future::{join_all, select, Either};
use tokio::sync::oneshot;

use super::acks::Consuming;
use super::arrival;
use super::calls::Call;
use super::exchange::Responder;
use super::links::{successful, unreadable, Forwarder, Link, WRITE_LIMIT_MS};
use super::places::{self, ConsumeKind, Master};
use super::receive::{deliver, nothing, while_wanted, Attempt};
use crate::actors::state::lock;
use crate::broker::pop::{Hide, HELD_AFTER_LOSS_MS};
use crate::env::spawn;
use crate::net::Charge;
use crate::ops::pop::ReceiveRequest;
use crate::proto::grpc::handles::ReceiptHandle;
use crate::proto::grpc::{code, Status};
use crate::proto::message::receipt::{Origin, Receipt};
use crate::proto::message::{lite, properties, record, BodyCrc, RecordView};
use crate::proto::remoting::requests::{PopLiteMessage, PopMessage, PopResponse, LEASE_HOLDER, UNDELIVERED};
use crate::proto::remoting::{request, response, Command, Reason};

/// What a poll's task takes besides its filter, about.
const POLL_BYTES: usize = 2 << 10;

pub(super) async fn receive(
    call: &Call,
    of: Consuming<'_>,
    wanted: &ReceiveRequest<'_>,
    consume_kind: ConsumeKind,
    master: &Master,
    responder: &mut Responder,
) -> Result<Attempt, Status> {
    let client = &call.client;
    let responses = &call.connection.responses;
    let (answer, answered) = oneshot::channel();
    let (delivered, is_delivered) = oneshot::channel();
    // Simple consumers send no attempt id.
    let own_id = || (consume_kind != ConsumeKind::Lite).then(|| format!("{:016x}", call.node().env.rng.next_u64()));
    let attempt_id = wanted.attempt_id.filter(|id| !id.is_empty()).map(str::to_owned).or_else(own_id);
    let is_sent = AtomicBool::new(false);
    let polled = async {
        let link = responses.with_room(true, client.link(master)).await?;
        spawn(Poll::new(call, wanted, attempt_id.as_deref(), consume_kind, master)?.run(link, answer, is_delivered));
        is_sent.store(true, Ordering::Relaxed);
        answered.await.map_err(|_| nothing())?
    };
    let polled = pin!(polled);
    let replaced = pin!(places::replaced(call.backend(), master));
    let outcome = while_wanted(call, responder, select(polled, replaced)).await?;
    let is_clear = matches!(&outcome, Either::Left((Ok(answer), _)) if answer.code != response::SYSTEM_ERROR);
    let may_have_leased = is_sent.load(Ordering::Relaxed) && !is_clear && consume_kind != ConsumeKind::Lite;
    if let Some(attempt_id) = attempt_id.as_deref().filter(|_| may_have_leased) {
        crate::sometimes!("the attempt id of a failed forwarded receive was kept");
        client.lost_attempts.note(call, of, &master.name, attempt_id);
    }
    // After "no new message" the consumer asks again at once, and that receive goes to the next master.
    let response = match outcome {
        Either::Left((Err(status), _)) if status.code == code::HA_NOT_AVAILABLE => return Err(nothing()),
        Either::Left((response, _)) => response?,
        Either::Right(_) => return Err(nothing()),
    };
    if matches!(response.code, response::POLLING_TIMEOUT | response::PULL_NOT_FOUND) {
        return Err(nothing());
    }
    let is_refused = response.code != response::SUCCESS;
    if is_refused && consume_kind == ConsumeKind::Lite && response.reason() == Some(Reason::LiteNotSubscribed) {
        return Ok(Attempt::NotSubscribed);
    }
    let response = successful(response)?;
    let permit = call.connection.requests.acquire(0).map(|mut permit| {
        permit.overdraw(response.body.len());
        permit
    });
    let messages = messages(of, consume_kind, &master.name, &response)?;
    let written = deliver(call, wanted, &messages, responder).await?;
    let _ = delivered.send(());
    let receipts: Vec<_> = messages.into_iter().map(|(handle, _)| handle.receipt).collect();
    drop((response, permit));
    if let Hide::WhileAlive(_) = wanted.hide {
        // From now on, so that an ack which overtakes the proof of arrival ends them.
        receipts.iter().for_each(|receipt| client.renewals.begin(client, of, master, receipt, wanted.attempt_id));
        let confirm = || receipts.iter().for_each(|receipt| client.renewals.confirm(of, receipt));
        arrival::once_read(call, written, responder, confirm).await;
    }
    Ok(Attempt::Delivered)
}

struct Poll {
    by: Forwarder,
    master: Master,
    header: PopMessage<'static>,
    consume_kind: ConsumeKind,
    is_renewed: bool,
    /// The attempt id is the client's, not this broker's.
    has_clients_id: bool,
    _charge: Charge,
}

impl Poll {
    fn new(
        call: &Call,
        wanted: &ReceiveRequest<'_>,
        attempt_id: Option<&str>,
        consume_kind: ConsumeKind,
        master: &Master,
    ) -> Result<Poll, Status> {
        let _charge = call.backend().grpc.keep(POLL_BYTES + wanted.expression.1.len())?;
        let (is_renewed, hidden_ms) = match wanted.hide {
            Hide::For(ms) => (false, ms),
            Hide::WhileAlive(_) => (true, HELD_AFTER_LOSS_MS),
        };
        let owned = |text: &str| text.to_owned().into();
        let header = PopMessage {
            consumer_group: owned(wanted.group),
            topic: owned(wanted.topic),
            queue_id: -1,
            max_msg_nums: wanted.messages_max,
            invisible_time: hidden_ms as i64,
            poll_time: wanted.wait_ms as i64,
            born_time: call.node().wall().0,
            init_mode: 1,
            exp_type: Some(owned(wanted.expression.0.name())),
            exp: Some(owned(wanted.expression.1)),
            order: wanted.is_ordered,
            attempt_id: attempt_id.map(owned),
        };
        let has_clients_id = wanted.attempt_id.is_some_and(|id| !id.is_empty());
        Ok(Poll {
            by: call.forwarder(),
            master: master.clone(),
            header,
            consume_kind,
            is_renewed,
            has_clients_id,
            _charge,
        })
    }

    /// It ends with the client at the latest. Then the link closes, and with it the master's poll.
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
            let leased =
                response.iter().flat_map(|response| messages(of, self.consume_kind, &master.name, response)).flatten();
            let receipts: Vec<_> = leased.map(|(handle, _)| handle.receipt).collect();
            drop(answer.send(response));
            if is_delivered.await.is_err() {
                // Otherwise the leases run out.
                join_all(receipts.iter().map(|it| link.call(by, self.handing_back(of, it), WRITE_LIMIT_MS))).await;
            }
        };
        select(Box::pin(work), pin!(by.client.until_closed())).await;
    }

    fn command(&self) -> Command {
        let header = &self.header;
        if self.consume_kind != ConsumeKind::Lite {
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

    /// A client that repeats its attempt id may have the same batch by now, unless it has terminated. A master that cannot
    /// tell keeps it invisible.
    fn handing_back(&self, of: Consuming<'_>, receipt: &Receipt) -> Command {
        let attempt_id = self.header.attempt_id.as_deref();
        let may_repeat = self.has_clients_id && lock(&self.by.client.state).membership.is_some();
        let hidden_ms = if may_repeat { self.header.invisible_time } else { 0 };
        of.command(receipt, Some(hidden_ms)).with(UNDELIVERED, attempt_id.unwrap_or("-"))
    }
}

/// The records of a POP response with their handles.
fn messages<'a>(
    of: Consuming<'_>,
    consume_kind: ConsumeKind,
    broker_name: &str,
    response: &'a Command,
) -> Result<Vec<(ReceiptHandle, RecordView<'a>)>, Status> {
    let fields = PopResponse::decode(&response.ext_fields().map_err(unreadable)?).map_err(unreadable)?;
    let starts = fields.start_offset_info.as_deref().unwrap_or_default();
    let message = |record: RecordView<'a>| {
        let stored_in = record.topic();
        let lite = lite::place_of(&record).filter(|_| consume_kind == ConsumeKind::Lite);
        let (queue_id, offset) = lite.map_or((record.queue_id(), record.queue_offset().0), |place| (0, place.offset));
        let is_origin = |origin: &Origin| origin.topic(of.group, of.topic) == stored_in;
        let origin = [Origin::RetryV1, Origin::RetryV2].into_iter().find(is_origin).unwrap_or(Origin::Topic);
        let queue = format!("{} {queue_id} ", origin as u8);
        let start = starts.split(';').find_map(|start| start.strip_prefix(&queue)?.parse().ok());
        // Apache's broker puts the handle of a retry into the record, and gives that the topic's name.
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
