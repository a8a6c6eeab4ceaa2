//! Checks the gRPC responses to sends, commits, rollbacks and recalls.

use std::time::Duration;

use metaq::proto::grpc::kinds::{message_type, permission};
use metaq::proto::grpc::{Bytes, Message, Resource, Time, code};

use super::Client;
use crate::bounds::Bounds;
use crate::checkers::Violation;
use crate::client::{Routes, requests};
use crate::kit::calls;
use crate::plan::broker_name;
use crate::stage::Stage;
use crate::world::Verdict;

const HOUR_MS: i64 = 3_600_000;

impl Client<'_> {
    /// The time `ms` milliseconds from now, by the master's clock.
    fn in_ms(&self, ms: i64) -> Option<Time> {
        Some(Time::of_ms(self.stage.world.env(self.stage.present_master(0)).clock.now().0 + ms))
    }
}

pub(super) async fn sends(c: &mut Client<'_>) -> Verdict {
    let plain = c.message(|_| {});
    let topic = c.topic;
    let bytes_max = c.stage.clients.config.max_message_size as usize;
    let reserved = [("DELAY".to_owned(), "1".to_owned())].into();
    let refused = [
        (Message { topic: Resource::named("missing"), ..plain.clone() }, code::TOPIC_NOT_FOUND),
        (Message { topic: Resource::named("rmq_sys_pop"), ..plain.clone() }, code::ILLEGAL_TOPIC),
        (Message { topic: Resource::named("fifo"), ..plain.clone() }, code::MESSAGE_PROPERTY_CONFLICT_WITH_TYPE),
        (Message { body: Bytes::new(), ..plain.clone() }, code::MESSAGE_BODY_EMPTY),
        (Message { body: vec![0; bytes_max + 1].into(), ..plain.clone() }, code::MESSAGE_BODY_TOO_LARGE),
        (Message { user_properties: reserved, ..plain }, code::ILLEGAL_MESSAGE_PROPERTY_KEY),
        (c.message(|it| it.delivery_timestamp = c.in_ms(25 * HOUR_MS)), code::ILLEGAL_DELIVERY_TIME),
        (c.message(|it| it.message_group = Some("g".repeat(64))), code::ILLEGAL_MESSAGE_GROUP),
    ];
    for (message, expected) in refused {
        c.gets_code("a send that breaks a rule", calls::send([message]), expected).await?;
    }
    let [sent] = c.send_several(|_| {}).await?;
    c.gets("the topic after refused sends", c.receive(10_000), [(sent, 1)]).await?;

    const READ_ONLY: i32 = 4;
    let mut header = requests::topic_header("read-only", 2);
    header.perm = READ_ONLY;
    c.stage.insist(0, requests::put_topic(&header)).await?;
    is_routed(c.stage, "read-only", 2).await?;
    c.sleep(1_000).await;
    for (topic, expected) in [(topic, vec![permission::READ_WRITE]), ("read-only", vec![permission::READ; 2])] {
        let queues = c.sdk.call(&calls::route(topic)).await.unwrap_or_default().message_queues;
        let masters = queues.iter().filter(|queue| queue.broker.as_ref().is_some_and(|broker| broker.id == 0));
        c.expect("the permissions in a route", masters.map(|queue| queue.permission).collect(), expected)?;
    }
    c.gets_code("a send to a read-only topic", calls::send([calls::message("read-only", 0, |_| {})]), code::FORBIDDEN)
        .await
}

pub(super) async fn decisions(c: &mut Client<'_>) -> Verdict {
    let topic = c.topic;
    let mut committed = 0;
    for commits in [false, true] {
        let (number, half) = c.send(|it| it.message_type = message_type::TRANSACTION).await?;
        c.gets("before a commit", c.receive(10_000), []).await?;
        let end = |commits| calls::end_transaction(topic, number, &half.transaction_id, commits, false);
        c.gets_code("a decision", end(commits), code::OK).await?;
        c.gets_code("the same decision again", end(commits), code::OK).await?;
        let is_ok = c.sdk.is_ok(&end(!commits)).await;
        c.expect("a contradicting decision succeeds", is_ok, false)?;
        committed = number;
    }
    c.gets("after a commit", c.receive(60_000), [(committed, 1)]).await?;

    let due = c.in_ms(2_000);
    let (_, recalled) = c.send(|it| it.delivery_timestamp.clone_from(&due)).await?;
    let (number, kept) = c.send(|it| it.delivery_timestamp.clone_from(&due)).await?;
    c.gets_code("a recall", calls::recall(topic, &recalled.recall_handle), code::OK).await?;
    c.gets("before the delivery time", c.receive(10_000), []).await?;
    c.sleep(3_500).await;
    c.gets("after the delivery time", c.receive(10_000), [(number, 1)]).await?;
    let is_ok = c.sdk.is_ok(&calls::recall(topic, &kept.recall_handle)).await;
    c.expect("a recall after the delivery succeeds", is_ok, false)
}

async fn is_routed(stage: &Stage, topic: &str, queues: u32) -> Verdict {
    let world = &stage.world;
    let deadline = stage.world.now() + Bounds::of(&stage.plan).registered;
    for (address, _) in
        stage.nameservers().into_iter().zip(&stage.controllers).filter(|(_, node)| stage.is_spared(**node))
    {
        let mut routes = Routes::new(world.env(stage.clients.admin), std::slice::from_ref(&address));
        loop {
            let all = routes.route(topic).await.map(|route| route.queue_datas).unwrap_or_default();
            match all.iter().find(|it| it.broker_name == broker_name(0)).map(|it| it.write_queue_nums as u32) {
                routed if routed == Some(queues) => break,
                routed if world.now() > deadline => {
                    return Err(Violation::new(
                        "routes match the brokers' topics",
                        format!("{topic} has {queues} queues, and {address} tells {routed:?}"),
                    ));
                }
                _ => world.sleep(Duration::from_secs(1)).await,
            }
        }
    }
    Ok(())
}
