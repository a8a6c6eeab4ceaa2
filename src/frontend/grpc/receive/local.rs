//! Receives from this broker's own queues.

use super::{Attempt, Receive, arrival, response, while_wanted};
use crate::broker::BrokerError;
use crate::broker::pop::Hide;
use crate::frontend::grpc::exchange::Responder;
use crate::frontend::grpc::places::ConsumeKind;
use crate::ops::pop::{self, handle_of};
use crate::proto::grpc::Status;
use crate::proto::grpc::handles::ReceiptHandle;

pub(super) async fn attempt(
    receive: &Receive<'_>,
    broker_name: &str,
    responder: &mut Responder,
) -> Result<Attempt, Status> {
    let Receive { call, pop: request, kind } = receive;
    let pop_context = call.backend().pop_context();
    let connection = &call.connection;
    pop_context.tables.clients().consumers.note_filter(
        request.group,
        call.client.id,
        request.topic,
        &request.expression,
    );
    // Nothing is leased to a peer that does not read.
    let poll = connection.responses.with_room(true, async {
        match kind {
            ConsumeKind::Lite => {
                Box::pin(pop::lite::receive(pop_context, &connection.lane, request, call.client.holder)).await
            }
            ConsumeKind::Plain | ConsumeKind::Fifo => pop::receive(pop_context, &connection.lane, request).await,
        }
    });
    let delivery = match while_wanted(call, responder, poll).await? {
        Err(BrokerError::LiteNotSubscribed) => return Ok(Attempt::NotSubscribed),
        delivery => delivery?,
    };

    let messages = delivery.messages(broker_name);
    let messages: Vec<_> = messages
        .map(|(receipt, record)| (ReceiptHandle { receipt, position: record.physical_offset().0 }, record))
        .collect();
    let written = response::deliver(receive, &messages, responder).await?;
    let handles: Vec<_> = messages
        .into_iter()
        .map(|(handle, _)| handle_of(pop_context, request.group, request.topic, &handle.receipt))
        .collect();
    delivery.sent();

    if let Hide::WhileAlive(holder) = request.hide {
        let renew = || {
            for handle in &handles {
                // A lease that cannot be renewed has ended, or will expire.
                let _ = pop::renew(pop_context, request.group, handle, holder, None);
            }
        };
        arrival::once_read(call, written, responder, renew).await;
    }
    Ok(Attempt::Delivered)
}
