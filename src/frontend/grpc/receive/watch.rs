//! Keeps a NOTIFICATION long poll at a master that had no messages for a client, in a task of its own.

use std::pin::pin;
use std::time::Duration;

use futures::future::{Either, select};

use super::Receive;
use super::rules::search::Target;
use super::rules::sources::{Notification, RETRY_AFTER};
use crate::broker::BrokerError;
use crate::broker::pop::Hide;
use crate::env::spawn;
use crate::frontend::grpc::acks::Consuming;
use crate::frontend::grpc::group_start;
use crate::frontend::grpc::links::{Forwarder, SHORT_LIMIT_MS};
use crate::frontend::grpc::places::{ConsumeKind, Master, Place};
use crate::ops::pop::{self, ReceiveRequest};
use crate::proto::filter::ExpressionType;
use crate::proto::grpc::Status;
use crate::proto::remoting::requests::{NotificationOptions, PopQueue};
use crate::proto::remoting::{Command, request};

/// Approximate memory of a notification's task.
const WATCH_BYTES: usize = 4 << 10;

/// Starts watching `target`, unless it is watched already or may have messages by now.
pub(super) fn start(receive: &Receive<'_>, target: Target) -> Result<(), Status> {
    let call = receive.call;
    let charge = call.backend().grpc.keep(WATCH_BYTES)?;
    let Some(pause) = call.client.receives.sources.lock().begin_watch(&target.source) else { return Ok(()) };
    let watch = Watch { by: call.forwarder(), target, kind: receive.kind };
    spawn(async move {
        watch.run(pause).await;
        drop(charge);
    });
    Ok(())
}

struct Watch {
    by: Forwarder,
    target: Target,
    kind: ConsumeKind,
}

impl Watch {
    fn consuming(&self) -> Consuming<'_> {
        Consuming { group: &self.target.source.group, topic: &self.target.source.topic }
    }

    async fn run(&self, pause: Duration) {
        let client = &self.by.client;
        let clock = &client.backend.node.env.clock;
        let asked = async {
            if !pause.is_zero() {
                clock.sleep(pause).await;
            }
            let notification = self.ask().await;
            if matches!(notification, Notification::Refused | Notification::Unanswered) {
                clock.sleep(RETRY_AFTER).await;
            }
            notification
        };
        let notification = match select(Box::pin(asked), pin!(client.until_receives_end())).await {
            Either::Left((notification, _)) => notification,
            Either::Right(_) => Notification::Nothing,
        };
        client.receives.sources.lock().on_notification(&self.target.source, notification);
        client.receives.notifications.add();
    }

    async fn ask(&self) -> Notification {
        let client = &self.by.client;
        let Target { source, place } = &self.target;
        if group_start::tell(&self.by, self.consuming(), &source.broker_name, place).await.is_err() {
            return Notification::Unanswered;
        }
        let has_lost = !client.receives.lost_attempts.lock().at(source, client.backend.node.now()).is_empty();
        let probe = client.receives.sources.lock().probe(source, self.kind, has_lost);
        let Some(wait_ms) = probe.wait_ms() else { return Notification::Messages };
        probe.conclude(match place {
            Place::Here => self.ask_here(wait_ms).await,
            Place::There(master) => self.ask_there(master, wait_ms).await,
        })
    }

    async fn ask_here(&self, wait_ms: u64) -> Notification {
        let client = &self.by.client;
        let of = self.consuming();
        let pop_context = client.backend.pop_context();
        let request = ReceiveRequest {
            group: of.group,
            topic: of.topic,
            queue_id: None,
            messages_max: 1,
            hide: Hide::For(1),
            wait_ms,
            from_first: false,
            expression: (ExpressionType::Tag, ""),
            is_ordered: self.kind != ConsumeKind::Plain,
            attempt_id: None,
            client_limit: None,
        };
        let result = match self.kind {
            ConsumeKind::Lite => pop::lite::has_ready_names(pop_context, &request, client.holder).await,
            ConsumeKind::Plain | ConsumeKind::Fifo => {
                pop::has_messages(pop_context, &pop_context.log.cold_reads.lane(None), &request).await
            }
        };
        match result {
            // The receive that follows sends the client's lite subscriptions again.
            Err(BrokerError::LiteNotSubscribed) => Notification::Messages,
            result => result.map_or(Notification::Refused, Notification::of),
        }
    }

    async fn ask_there(&self, master: &Master, wait_ms: u64) -> Notification {
        let client = &self.by.client;
        let of = self.consuming();
        let header = PopQueue {
            consumer_group: of.group.into(),
            topic: of.topic.into(),
            queue_id: -1,
            max_msg_nums: 1,
            poll_time: wait_ms as i64,
            order: self.kind != ConsumeKind::Plain,
            attempt_id: None,
        };
        let options = match self.kind {
            ConsumeKind::Lite => NotificationOptions {
                is_lite_consumer: true,
                client_id: Some((*client.name).into()),
                ..NotificationOptions::default()
            },
            ConsumeKind::Plain | ConsumeKind::Fifo => NotificationOptions {
                init_mode: Some(1),
                born_time: Some(client.backend.node.wall().0),
                ..NotificationOptions::default()
            },
        };
        let command = Command::request(request::NOTIFICATION).with_ext(&header).with_ext(&options);
        let asked = async { client.link(master).await?.call(&self.by, command, wait_ms + SHORT_LIMIT_MS).await };
        asked.await.map_or(Notification::Unanswered, |answer| Notification::of_response(&answer))
    }
}
