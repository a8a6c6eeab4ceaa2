//! The steps of an operator on a healthy cluster: restarts, promotions, drains, a broker's replacement, and object
//! storage commands.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use futures::future::{Either, select};
use metaq::proto::body::TopicRouteData;
use metaq::proto::body::permission::WRITE;
use metaq::proto::remoting::{Command, response};

use super::super::client::{Client, IN_TIME, Stop, Taken};
use super::super::intent::{Intent, To};
use super::super::model::{ANY, Call, Fact, KEPT, Kind, NEVER, Name, Outcome};
use super::super::read_back::Modelled;
use super::super::{POLL_INTERVAL, QUEUES, TOPICS};
use super::{POPPERS, body, lite, number, reading};
use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::requests::{self, Pull};
use crate::faults::{DiskFate, End, Fault, OutageFault, stop};
use crate::inspect::Tables;
use crate::kit::replication::slaves::{all_follow, has_been_promoted, replication_at, tables_become};
use crate::manual::RECOVERY;
use crate::plan::broker_name;
use crate::trace::What;
use crate::well_known::{AUDITORS, TOPIC};
use crate::workload::{all_take_messages, tier};
use crate::world::Verdict;
use crate::{marks, sometimes};

/// The time within which a slave copies its master's offsets and tables.
const COPIED: Duration = Duration::from_secs(3);
/// How long `broker replace` takes: it waits a minute for clients, and has a few more steps.
pub const REPLACEMENT: Duration = Duration::from_secs(70);

/// Runs `work`, unless another operator's step is running. In that case this step is skipped.
async fn operate(c: &mut Client, work: impl AsyncFnOnce(&mut Client) -> Taken) -> Taken {
    if std::mem::replace(&mut c.run.shared().is_operating, true) {
        return Ok(());
    }
    let result = work(c).await;
    c.run.shared().is_operating = false;
    result
}

/// Runs `work`, an operator's action such as a restart that interrupts the broker chosen for this step. Any client's
/// request is allowed to fail until that broker accepts sends again.
async fn disturb(c: &mut Client, work: impl AsyncFnOnce(&mut Client) -> Verdict) -> Taken {
    operate(c, async |c| {
        let stage = c.run.stage.clone();
        note_saved(c);
        c.run.shared().disturbed_until = NEVER;
        work(c).await?;
        if stage.plan.failover.is_some() {
            stage.become_whole().await?;
        }
        all_take_messages(&stage.cluster(), &[c.topic.broker], c.run.route_timeout(), IN_TIME).await?;
        c.run.shared().disturbed_until = c.now();
        Ok(())
    })
    .await
}

/// How long the broker may take to save a committed consumer offset, and its slaves to copy it.
pub fn save_time(c: &Client) -> Duration {
    Duration::from_millis(c.run.stage.clients.config.flush_consumer_offset_interval) + COPIED
}

fn note_saved(c: &Client) {
    let look = c.look();
    let saved_before = look.requested_at.saturating_sub(save_time(c));
    if look.calm_since.is_some_and(|since| since < saved_before) {
        let is_saved = |call: &&mut Call| call.master == look.master && call.responded_at < saved_before;
        c.model(|model| model.calls.iter_mut().filter(is_saved).for_each(|call| call.is_saved = true));
    }
}

/// Stops or crashes the master in a random way that loses no data under the plan's settings, and starts it again.
pub async fn restart(c: &mut Client) -> Taken {
    let plan = &c.run.stage.plan;
    let survives_all = plan.failover.is_some() || plan.is_sync_flush();
    let end = *c.dice.pick(&End::ALL[..if survives_all { 4 } else { 2 }]);
    restart_after(c, end).await
}

pub async fn restart_after(c: &mut Client, end: End) -> Taken {
    disturb(c, async |c| {
        let stage = c.run.stage.clone();
        let machine = stage.world.name(stage.present_master(c.topic.broker));
        let down_us = c.dice.between(1, 2_000_000);
        let outage = Fault::Outage(OutageFault::Outage { machine, end, disk: DiskFate::Kept, down_us });
        outage.apply(&stage.world);
        c.sleep(outage.lasts() + POLL_INTERVAL).await;
        sometimes!("an operator restarted a master under the model");
        Ok(())
    })
    .await
}

/// Runs a CLI command, and retries it until it succeeds or times out, even while the cluster is disturbed.
async fn order(c: &mut Client, intent: impl Fn() -> Intent, command: &'static str, words: &[&str]) -> Verdict {
    let deadline = c.now() + c.run.route_timeout();
    loop {
        match c.command_with(intent(), command, words).await {
            Ok(_) => return Ok(()),
            Err(Stop::Broken(violation)) => return Err(violation),
            Err(Stop::Failed { what, .. }) if c.now() > deadline => return Err(Violation::new(IN_TIME, what)),
            Err(Stop::Failed { .. }) => c.sleep(4 * POLL_INTERVAL).await,
        }
    }
}

pub async fn switch_over(c: &mut Client) -> Taken {
    let broker = broker_name(c.topic.broker);
    disturb(c, async |c| order(c, Intent::new, "broker promote", &[&broker]).await).await
}

/// Stops or kills a SYNC_MASTER, promotes a slave with `broker promote`, and restarts the old master as a slave.
pub async fn promote_by_hand(c: &mut Client) -> Taken {
    // Skip the step if a slave has lost its oldest segment, whose messages it treats as expired. Its promotion would
    // lose them, and end the lite topics that have no later message (docs/limits.md, "Without automatic failover").
    let stage = &c.run.stage;
    let data_loss_node = stage.watch().data_loss_node.filter(|node| stage.members[c.topic.broker].contains(node));
    let master = stage.present_master(c.topic.broker);
    if data_loss_node.is_some_and(|slave| DiskFate::lacks_oldest_segment(&stage.world, slave, master)) {
        return Ok(());
    }
    disturb(c, async |c| {
        let stage = c.run.stage.clone();
        let world = &stage.world;
        let broker = c.topic.broker;
        let old = stage.present_master(broker);
        let copied = c.now().saturating_sub(COPIED);
        let compare = if stage.plan.has_disk_faults() { Tables::include_those_of } else { Tables::are_those_of };
        let are_copied = |copy: &Tables, master: &Tables| {
            let automatic = Vec::from_iter(c.run.shared().subscribers.iter().map(|it| it.group.clone()));
            compare(&copy.without_own_groups(master, &automatic), master)
        };
        tables_become(&stage.cluster(), are_copied).await?;
        stage.clients.quorum().set_promoting(true);
        if c.dice.chance(500) {
            stop(world, old).await;
        } else {
            world.kill(old);
        }
        c.model(|model| model.on_promotion_by_hand(copied));

        let leases = || {
            let of_topics = POPPERS.into_iter().flat_map(|name| TOPICS.map(|topic| (name, topic)));
            let all = of_topics.chain(lite::GROUPS.map(|name| (name, lite::PARENT)));
            all.map(|(name, topic)| Fact::Leases(Name { broker, name }, topic))
        };
        let ends_leases = || leases().fold(Intent::new(), |intent, fact| intent.may_set(fact, ANY));
        order(c, ends_leases, "broker promote", &[&broker_name(broker)]).await?;
        for slave in stage.cluster().slaves.into_iter().filter(|slave| slave.broker == broker) {
            if replication_at(&stage.clients, slave.node).await.is_some_and(|state| state.master) {
                stage.clients.masters(broker).promoting(slave.node);
                has_been_promoted(&mut stage.roles(), slave);
            }
        }
        world.boot(old);
        let mut group = stage.cluster();
        group.brokers = vec![group.brokers[broker]];
        group.slaves.retain(|slave| slave.broker == broker);
        sometimes!("an operator promoted a slave under the model");
        all_follow(&group).await
    })
    .await
}

async fn undrain(c: &mut Client) -> Verdict {
    let broker = c.topic.broker;
    order(c, || Intent::new().sets(Fact::IsDrained(broker), false), "broker undrain", &[&broker_name(broker)]).await
}

/// Runs `broker drain`, checks that the routes stop offering the broker to producers, and undrains it.
pub async fn drain(c: &mut Client) -> Taken {
    operate(c, async |c| {
        let broker = c.topic.broker;
        let name = broker_name(broker);
        order(c, || Intent::new().sets(Fact::IsDrained(broker), true), "broker drain", &[&name]).await?;
        c.insist(async |c| {
            let route =
                body::<TopicRouteData>(&c.ask(Intent::new().to(To::NameServer(0)), requests::route(TOPIC)).await?.1)?;
            match route.queue_datas.iter().any(|it| it.broker_name == name && it.perm & WRITE != 0) {
                true => Err(Stop::Failed {
                    what: format!("{name} is drained, and writable"),
                    retry_for: Some(c.run.route_timeout()),
                }),
                false => Ok(()),
            }
        })
        .await?;
        c.sleep(4 * POLL_INTERVAL).await;
        Ok(undrain(c).await?)
    })
    .await
}

/// Runs `broker replace` to move the first broker's traffic to the spare one. Does not wait for consumers to catch up,
/// which this workload's groups never do.
pub async fn replace(c: &mut Client) -> Taken {
    let old = broker_name(0);
    let new = broker_name(c.run.brokers().end);
    let file = "/move.json";
    if c.run.shared().has_replaced {
        return Ok(());
    }
    operate(c, async |c| {
        c.topic.broker = 0;
        c.run.shared().has_replaced = true;
        let world = c.run.stage.world.clone();
        let is_watching = Rc::new(Cell::new(false));
        let (tracer, watching, node) = (world.clone(), Rc::clone(&is_watching), c.node);
        let note = move |line: &str| {
            tracer.note(node, What::History, &[], line);
            watching.set(watching.get() || line.starts_with("watching"));
        };
        let words = [&old, "--with", &new, "--plan", file, "--ordered", "ignore"];
        let command = c.operator().run_noting("broker replace", &words, note);
        let has_moved =
            || is_watching.get().then_some(()).ok_or_else(|| "`broker replace` has not drained the broker".to_owned());

        let pending = c.begin(Intent::new().may_set(Fact::IsDrained(0), ANY), None);
        match select(pin!(command), pin!(c.run.stage.wait(3 * REPLACEMENT, IN_TIME, has_moved))).await {
            // The command is allowed to fail: clients may have configured the old and the new broker in conflicting
            // ways.
            Either::Left((Err(error), _)) => c.trace(&format!("`broker replace` fails with {error:#}")),
            Either::Left((Ok(_), _)) => {}
            Either::Right((moved, _)) => moved?,
        }
        c.end(pending, Outcome::Done, (true, false), (String::new(), RECOVERY))?;
        if is_watching.get() {
            marks::reach("broker replace");
            sometimes!("a broker was replaced under the model");
        }
        Ok(undrain(c).await?)
    })
    .await
}

/// Runs `metaq tier check`, which must find no missing or corrupt object once the bucket works again.
pub async fn check_bucket(c: &mut Client) -> Taken {
    let words = if c.dice.chance(500) { "--deep" } else { "" };
    operate(c, async |c| c.command(Intent::new(), "tier check", words).await.map(drop)).await
}

/// Flushes the first broker to the bucket, restores the backup on a new machine, and checks that it has everything
/// acknowledged before the flush.
pub async fn restore(c: &mut Client) -> Taken {
    if c.run.shared().has_restored {
        return Ok(());
    }
    operate(c, async |c| {
        c.topic.broker = 0;
        let (_, before) = c.run.read_master_back(0).await?;
        let (flush, _) = c.command(Intent::new(), "tier flush", "").await?;
        c.run.shared().has_restored = true;
        let stage = c.run.stage.clone();
        let restored = tier::restores::start_newest(&stage).await?;
        let mut remote = Remote::new(stage.world.env(c.node), stage.address(restored.node));
        let read = Call { responded_at: c.now(), ..flush };
        let reading = restored.read_back(&stage).await?;
        c.model(|model| model.saw_flushed_backup(&read, &before, &reading))?;
        for topic in c.run.topics(0).chain([Name { broker: 0, name: lite::PARENT }]) {
            let found = match topic.name {
                lite::PARENT => read_restored_names(&mut remote).await?,
                _ => read_restored(&mut remote, topic).await?,
            };
            let is_lacking = |number, kind| kind == Kind::Plain && !found.contains(&number);
            if let Some(number) = c.model(|model| {
                model.required(topic, &read).find(|(it, sent)| is_lacking(*it, sent.kind)).map(|it| it.0)
            }) {
                return Err(Violation::new(KEPT, format!("the restored broker lacks #{number} of {topic:?}")).into());
            }
        }
        sometimes!("a restored broker was compared with the model");
        Ok(restored.stop().await?)
    })
    .await
}

async fn read_restored(remote: &mut Remote, topic: Name) -> Result<BTreeSet<u64>, Violation> {
    call(remote, requests::make_topic(topic.name, QUEUES)).await?;
    let mut found = BTreeSet::new();
    for queue in 0..QUEUES {
        let mut from = number(&call(remote, requests::min_offset(topic.name, queue)).await?, "offset") as u64;
        loop {
            let answer = call(remote, Pull::new(AUDITORS, topic.name, queue, from).command()).await?;
            let records = reading::records(0, &answer)?;
            let Some((_, last)) = records.last().filter(|_| answer.code == response::SUCCESS) else { break };
            from = last.offset + 1;
            found.extend(records.iter().map(|(number, _)| *number));
        }
    }
    Ok(found)
}

async fn read_restored_names(remote: &mut Remote) -> Result<BTreeSet<u64>, Violation> {
    let mut found = BTreeSet::new();
    for name in lite::NAMES {
        let mut from = 0;
        loop {
            let answer = call(remote, crate::kit::lite::pull(AUDITORS, lite::PARENT, name, from)).await?;
            let records = lite::places(0, &answer)?;
            let Some((_, last)) = records.last() else { break };
            from = last.offset + 1;
            found.extend(records.iter().map(|(it, _)| it.message));
        }
    }
    Ok(found)
}

async fn call(restored: &mut Remote, request: Command) -> Result<Command, Violation> {
    let answer = restored.call(request, RECOVERY).await;
    answer.map_err(|error| Violation::new(IN_TIME, format!("the restored broker does not respond: {error}")))
}
