//! Receives from the master of one broker name, be it this broker or another.

use super::rules::attempts::{Attempts, Command, Event};
use super::rules::no_message;
use super::rules::search::Target;
use super::{Attempt, Receive, forwarded, local, while_wanted};
use crate::frontend::grpc::exchange::Responder;
use crate::frontend::grpc::places::{ConsumeKind, Place};
use crate::frontend::grpc::{group_start, lite};
use crate::ops::pop::{self, ReceiveRequest};
use crate::proto::grpc::Status;

pub(super) async fn receive(receive: &Receive<'_>, target: &Target, responder: &mut Responder) -> Result<(), Status> {
    let call = receive.call;
    let Target { source, place } = target;
    while_wanted(
        call,
        responder,
        group_start::tell(&call.forwarder(), receive.consuming(), &source.broker_name, place),
    )
    .await??;

    let mut attempts = Attempts::new(source, receive.pop.attempt_id, call.connection.peer);
    let mut event = Event::Began;
    loop {
        let command = attempts.on(event, &mut call.client.receives.lost_attempts.lock(), call.node().now());
        event = match command {
            Command::Repeat(id) => {
                let pop = ReceiveRequest { wait_ms: 0, attempt_id: Some(&id), ..receive.pop.clone() };
                Event::Ended(Box::pin(attempt(&Receive { pop, ..*receive }, target, responder)).await)
            }
            Command::AttemptOwn => Event::Ended(attempt(receive, target, responder).await),
            Command::Finish(result) => return result,
        };
    }
}

async fn attempt(receive: &Receive<'_>, target: &Target, responder: &mut Responder) -> Result<(), Status> {
    let of = receive.consuming();
    let broker_name = &target.source.broker_name;
    if receive.kind == ConsumeKind::Lite {
        pop::lite::refuse_filter(receive.pop.expression.1)?;
        Box::pin(lite::catch_up(receive.call, of, broker_name, &target.place, false)).await?;
    }
    let outcome = match &target.place {
        Place::Here => local::attempt(receive, broker_name, responder).await?,
        Place::There(master) => Box::pin(forwarded::attempt(receive, master, responder)).await?,
    };
    match outcome {
        Attempt::Delivered => Ok(()),
        Attempt::NotSubscribed => {
            Box::pin(lite::catch_up(receive.call, of, broker_name, &target.place, true)).await?;
            Err(no_message())
        }
    }
}
