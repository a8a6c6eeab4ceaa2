//! Java's remoting push consumer in POP mode, which throws a message away once its count reaches the client's own limit.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;

use super::consumer::{Ask, Consumer};
use super::group::PopGroup;
use crate::checkers::Violation;
use crate::faults::{Fault, ProcessFault};
use crate::history::Message;
use crate::kit::script::at_step;
use crate::plan::{Plan, broker_name};
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::workload::pop::checkers::OWN_LIMIT;
use crate::workload::pop::seen::Terms;
use crate::world::{Verdict, World};

pub const JAVA_PUSH: Scenario = Scenario {
    name: "pop_java_push",
    mark: "a message failed at its client's own limit",
    story: "Java's push consumer, with or without a retry limit of its own, always fails old messages while its broker \
            is killed; each of them becomes a dead letter",
    draft: |d| {
        let down_us = d.lan().usual().random("restart").below(1_000_000);
        at_step(d, HAS_FAILED, 1, 0, Fault::Process(ProcessFault::Kill { machine: broker_name(0), down_us }));
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const HAS_FAILED: &str = "messages have failed";
const MESSAGES: u64 = 3;
/// The value of `maxReconsumeTimes` that stands for the default, and that default.
const UNSET: i32 = -1;
const DEFAULT_LIMIT: u32 = 16;
const POLL_MS: u64 = 15_000;

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let (group, mut script) = PopGroup::begin(&world, &plan, Terms::default()).await?;
    let setting = *world.random("limit").pick(&[UNSET, UNSET, 1, 2, 5, 16]);
    let limit = u32::try_from(setting).unwrap_or(DEFAULT_LIMIT);
    let [mut consumer, ..] = group.consumers();
    consumer.max_reconsume_times = Some(setting);
    group.send(0, MESSAGES, 8).await?;
    let mut failed = BTreeSet::new();
    fail_batch(&mut consumer, limit, &mut failed).await;
    script.step(HAS_FAILED, &[]).await;
    group.recover(&script).await;
    while fail_batch(&mut consumer, limit, &mut failed).await {}
    let dead_letters: BTreeSet<_> = group.dead_letters().await?.into_iter().collect();
    if failed.len() as u64 != MESSAGES || dead_letters != failed {
        let what = format!("with the limit {setting}, {failed:?} failed, and {dead_letters:?} are dead letters");
        return Err(Violation::new(OWN_LIMIT, what));
    }
    sometimes!("a message failed at its client's own limit");
    Ok(())
}

/// Receives a batch and fails all of it. Returns `false` once the broker has no more messages.
async fn fail_batch(consumer: &mut Consumer, limit: u32, failed: &mut BTreeSet<Message>) -> bool {
    let Some(batch) = consumer.receive(Ask { wait_ms: POLL_MS, ..Ask::of(-1, 5_000) }).await else {
        consumer.shared.world.sleep(Duration::from_millis(500)).await;
        return true;
    };
    for handle in &batch {
        failed.insert(handle.message);
        let reconsume_times = handle.attempts - 1;
        if reconsume_times >= limit {
            consumer.ack(std::slice::from_ref(handle)).await;
        } else {
            consumer.change(handle, 100).await;
        }
    }
    !batch.is_empty()
}
