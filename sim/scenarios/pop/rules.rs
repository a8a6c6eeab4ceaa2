//! Races of single requests, step by step, with the exact response to each.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::join;
use metaq::proto::remoting::request;

use super::consumer::{Ask, CALL_TIMEOUT};
use super::group::{PopGroup, expect, gets};
use crate::faults::{Calls, DiskFault, Fault, FramesOf, Limit, ProcessFault, WireFault};
use crate::kit::replication::calm::configure;
use crate::kit::script::{Script, at_step, power_cut};
use crate::plan::{Plan, broker_name};
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::workload::pop::seen::Terms;
use crate::world::{Verdict, World};

pub const RULES: Scenario = Scenario {
    name: "pop_rules",
    mark: "a receive was cancelled after its lease",
    story: "an ack meets its deadline, a change loses its response, a receive is cancelled during its fsync, a batch is \
            acknowledged in part before a restart, and popOpenMax is reached",
    draft: |d| {
        let mut random = d.lan().usual().random("restart");
        let machine = broker_name(0);
        let down_us = random.below(1_000_000);
        let restarts = [
            Fault::Process(ProcessFault::Kill { machine: machine.clone(), down_us }),
            Fault::Process(ProcessFault::CleanStop { machine: machine.clone(), down_us }),
            power_cut(&machine, down_us),
        ];
        at_step(d, PARTLY_ACKED, 1, 0, random.pick(&restarts).clone());
        at_step(d, NEXT_RESPONSE, 1, 0, lose_response(request::CHANGE_MESSAGE_INVISIBLETIME));
        at_step(d, NEXT_SYNC, 1, 0, stall(1_000_000));
    },
    play: |world, plan| rules(world, plan).boxed_local(),
};

pub const FIFO: Scenario = Scenario {
    name: "pop_fifo",
    mark: "a receive repeated its attempt id",
    story: "FIFO: a receive loses its response, is overtaken by its repetition, or meets a read error, and a batch is \
            acknowledged out of order; the queue has one holder and is never blocked in vain",
    draft: |d| {
        let machine = broker_name(0);
        let for_us = 500_000;
        d.lan().usual();
        at_step(d, NEXT_RESPONSE, 1, 0, lose_response(request::POP_MESSAGE));
        at_step(d, NEXT_SYNC, 1, 0, stall(1_000_000));
        at_step(
            d,
            NEXT_READ,
            1,
            0,
            Fault::Disk(DiskFault::ColdCache(Limit { machine: machine.clone(), amount: 100, for_us })),
        );
        // All reads fail, however many a receive makes, until the story ends that.
        at_step(d, NEXT_READ, 1, 0, Fault::Disk(DiskFault::ReadErrors(Calls { machine, count: 1_000, for_us })));
    },
    play: |world, plan| fifo(world, plan).boxed_local(),
};

const PARTLY_ACKED: &str = "a batch is acknowledged in part";
const NEXT_RESPONSE: &str = "a request follows";
const NEXT_READ: &str = "a read follows";
pub(super) const NEXT_SYNC: &str = "an fsync follows";
/// A consumer gives up a request during a stall.
pub(super) const IMPATIENT: Duration = Duration::from_millis(300);

fn lose_response(code: i32) -> Fault {
    let frames = FramesOf { codes: vec![code], per_mille: 1_000, count: 1, later_us: 0, for_us: 100_000 };
    Fault::Wire(WireFault::DropResponses(frames))
}

pub(super) fn stall(for_us: u64) -> Fault {
    Fault::Disk(DiskFault::Stall { machine: broker_name(0), for_us })
}

async fn rules(world: World, plan: Arc<Plan>) -> Verdict {
    let (group, mut script) = PopGroup::begin(&world, &plan, Terms::default()).await?;
    exactly_the_others_return(&group, &mut script).await?;
    a_change_can_be_repeated(&group, &mut script).await?;
    ack_or_receive_wins(&group).await?;
    a_cancelled_receive_keeps_nothing(&group, &mut script).await?;
    open_messages_are_limited(&group).await?;
    group.end().await
}

async fn exactly_the_others_return(group: &PopGroup, script: &mut Script) -> Verdict {
    let world = &group.cluster.world;
    let [mut first, mut second, _] = group.consumers();
    group.send(0, 8, 8).await?;
    let mut batch = gets(&mut first, Ask::of(0, 3_000), "a first receive", &[0, 1, 2, 3, 4, 5, 6, 7]).await?;
    let mut random = world.random("acks");
    let acked: Vec<_> = (0..5).map(|_| batch.remove(random.below(batch.len() as u64) as usize)).collect();
    first.ack(&acked[..2]).await;
    for handle in acked[2..].chunks(1) {
        first.ack(handle).await;
    }
    script.step(PARTLY_ACKED, &[]).await;
    world.sleep(Duration::from_secs(4)).await;
    group.recover(script).await;
    let others: Vec<u64> = batch.iter().map(|handle| handle.offset).collect();
    let again = gets(&mut second, Ask::of(0, 3_000), "a receive after the invisible time", &others).await?;
    expect("an ack is answered", second.ack(&again).await, true)
}

async fn a_change_can_be_repeated(group: &PopGroup, script: &mut Script) -> Verdict {
    let [mut holder, mut rival, _] = group.consumers();
    group.send(1, 1, 8).await?;
    let batch = gets(&mut holder, Ask::of(1, 1_000), "a first receive", &[0]).await?;
    script.step(NEXT_RESPONSE, &[]).await;
    holder.patience = IMPATIENT;
    holder.change(&batch[0], 3_000).await;
    holder.patience = CALL_TIMEOUT;
    expect("a repeated change with the old handle", holder.change(&batch[0], 3_000).await, Some(true))?;
    gets(&mut rival, Ask { wait_ms: 2_000, ..Ask::of(1, 1_000) }, "a receive during a longer lease", &[]).await?;
    holder.ack(&batch).await;
    gets(&mut rival, Ask { wait_ms: 2_000, ..Ask::of(1, 1_000) }, "a receive after the ack", &[]).await.map(drop)
}

/// If the receive wins, the late ack must not end its lease. If the ack wins, the message never comes again.
async fn ack_or_receive_wins(group: &PopGroup) -> Verdict {
    const INVISIBLE_MS: u64 = 100;
    let world = &group.cluster.world;
    let [mut holder, mut rival, _] = group.consumers();
    let mut random = world.random("deadlines");
    for offset in 0..6 {
        group.send(2, 1, 8).await?;
        let asked = world.now();
        let batch = gets(&mut holder, Ask::of(2, INVISIBLE_MS), "a receive of the one open message", &[offset]).await?;
        let at = asked + Duration::from_micros(INVISIBLE_MS * 1_000 - 2_000 + random.below(4_000));
        let ack = world.sleep(at.saturating_sub(world.now())).then(|()| holder.ack(&batch));
        let (_, won) = join(ack, rival.receive(Ask { wait_ms: 2 * INVISIBLE_MS, ..Ask::of(2, 5_000) })).await;
        match won.as_deref() {
            Some(won @ [handle]) => {
                sometimes!("a receive won against an ack");
                expect("a change by the receive that won", rival.change(handle, 5_000).await, Some(true))?;
                rival.ack(won).await;
            }
            _ => sometimes!("an ack won against its deadline"),
        }
    }
    Ok(())
}

async fn a_cancelled_receive_keeps_nothing(group: &PopGroup, script: &mut Script) -> Verdict {
    let [mut impatient, mut next, _] = group.consumers();
    // The group's start in this queue has to be stored before the stall.
    gets(&mut next, Ask::of(3, 1_000), "a receive from an empty queue", &[]).await?;
    group.send(3, 1, 8).await?;
    script.step(NEXT_SYNC, &[]).await;
    impatient.patience = IMPATIENT;
    if impatient.receive(Ask::of(3, 60_000)).await.is_some() {
        return Ok(());
    }
    script.over().await;
    let batch =
        gets(&mut next, Ask { wait_ms: 100, ..Ask::of(3, 1_000) }, "a receive after a cancelled one", &[0]).await?;
    expect("the attempt after a cancelled receive", batch[0].attempts, 1)
}

/// One group may have a tenth of the setting. Due messages are served at the limit too.
async fn open_messages_are_limited(group: &PopGroup) -> Verdict {
    let [mut consumer, ..] = group.consumers();
    let rest = consumer.receive(Ask { wait_ms: 2_000, ..Ask::of(3, 5_000) }).await.unwrap_or_default();
    consumer.ack(&rest).await;
    configure(&group.cluster, group.master(), "popOpenMax=30".to_owned()).await?;
    group.send(1, 5, 8).await?;
    let batch = gets(&mut consumer, Ask::of(1, 2_000), "a receive up to the limit", &[1, 2, 3]).await?;
    gets(&mut consumer, Ask::of(1, 2_000), "a receive at the limit", &[]).await?;
    consumer.change(&batch[0], 0).await;
    gets(&mut consumer, Ask::of(1, 2_000), "a receive of a due message at the limit", &[1]).await?;
    consumer.ack(&batch[1..2]).await;
    gets(&mut consumer, Ask::of(1, 2_000), "a receive after an ack", &[4]).await.map(drop)
}

async fn fifo(world: World, plan: Arc<Plan>) -> Verdict {
    let (group, mut script) = PopGroup::begin(&world, &plan, Terms { is_ordered: true, ..Terms::default() }).await?;
    let [mut holder, mut rival, mut overtaken] = group.consumers();
    gets(&mut holder, Ask::of(-1, 1_000), "a receive from empty queues", &[]).await?;
    for queue in 0..3 {
        group.send(queue, 4, 8).await?;
    }
    let batch_of = |queue, id| Ask { messages_max: 3, attempt_id: Some(id), ..Ask::of(queue, 30_000) };

    script.step(NEXT_RESPONSE, &[]).await;
    holder.patience = IMPATIENT;
    let first = holder.receive(batch_of(0, 1)).await;
    holder.patience = CALL_TIMEOUT;
    gets(&mut rival, batch_of(0, 2), "a receive with another attempt id", &[]).await?;
    let batch = match first {
        Some(batch) => batch,
        None => gets(&mut holder, batch_of(0, 1), "a receive with the same attempt id", &[0, 1, 2]).await?,
    };

    // Acks count as a prefix.
    holder.ack(&[batch[0].clone(), batch[2].clone()]).await;
    gets(&mut rival, batch_of(0, 2), "a receive while one message is out", &[]).await?;
    holder.change(&batch[1], 0).await;
    let again = gets(&mut rival, batch_of(0, 2), "a receive after a failure in the middle", &[1, 2]).await?;
    rival.ack(&again).await;

    // The broker hears that a receive was cancelled only after its repetition has come.
    overtaken.patience = IMPATIENT;
    if script.step(NEXT_SYNC, &[]).await {
        let repetition =
            world.sleep(IMPATIENT / 2).then(|()| gets(&mut holder, batch_of(1, 3), "a repetition", &[0, 1, 2]));
        let batch = join(overtaken.receive(batch_of(1, 3)), repetition).await.1?;
        gets(&mut rival, batch_of(1, 4), "a receive while the repetition holds the batch", &[]).await?;
        holder.ack(&batch).await;
    }

    script.step(NEXT_READ, &[]).await;
    let first = holder.receive(batch_of(2, 5)).await;
    world.disk(group.master()).fail_reads(0);
    let batch = match first {
        Some(batch) => batch,
        None => {
            sometimes!("a receive met a read error");
            // A read from the device may end early, so only the oldest message is certain.
            let oldest = Ask { messages_max: 1, ..batch_of(2, 6) };
            gets(&mut rival, oldest, "a receive after a read error", &[0]).await?
        }
    };
    holder.ack(&batch).await;
    group.recover(&script).await;
    group.end().await
}
