//! The story that all transaction scenarios share: two producers run transactions while the plan's faults strike. Then
//! every transaction must end, and the brokers' logs and the clients' history are judged.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use metaq::broker::transaction::ROLL_DISTANCE;
use metaq::config::broker::FlushDiskType;
use metaq::env::Threshold;
use metaq::proto::remoting::{Command, request};

use super::account::Account;
use super::back_checks::Schedule;
use super::client_transactions::{keys_keep_their_order, keys_make_progress};
use super::on_disk::{LogReader, saved_progress, watch_acknowledgements, watch_progress};
use crate::bounds::Bounds;
use crate::checkers::{Promises, Violation, transactions_as_decided};
use crate::cluster::Cluster;
use crate::exemptions::clock_faults;
use crate::faults::{self, Fault};
use crate::history::{Event, Message, Timed};
use crate::kit::library::members::{Listening, Member};
use crate::kit::transactions::sellers::{Database, Habits, Seller, find_given_up};
use crate::net::Quality;
use crate::plan::Plan;
use crate::routes::routes_are_true;
use crate::stage::begin_faults;
use crate::trace::What;
use crate::world::{NodeId, Verdict, World};
use crate::{sometimes, triggers};

/// The producers' machines.
pub(crate) const SELLERS: [&str; 2] = ["seller-0", "seller-1"];

/// How long a producer waits for a response.
const RESPONSE_LIMIT: Duration = Duration::from_secs(3);
/// The longest time that the fsyncs of one flush take without a fault.
const FLUSH_LIMIT: Duration = Duration::from_secs(2);
/// Producers find every broker again within this time. The library sends a heartbeat every 30 s.
const RECONNECTED: Duration = Duration::from_secs(60);
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// What a scenario promises beyond the rules of every run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Strictness {
    /// Faults may do anything, so no back-check has a deadline.
    Outcomes,
    /// On a LAN, back-checks keep their schedule wherever no fault interferes.
    Schedule,
    /// No back-check is lost, so no committed transaction is given up.
    AllHeard,
    /// The same, and the senders are never away for long. So another service in their group gets no back-check.
    SendersStay,
}

/// Plays a plan whose producers have these habits.
pub(crate) async fn play(world: World, plan: Arc<Plan>, habits: Habits, strictness: Strictness) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let has_schedule = strictness == Strictness::Schedule && plan.network == Quality::Lan;
    let database = Database::default();
    for broker in &cluster.brokers {
        if has_schedule {
            world.disk(*broker).make_steady();
        }
        world.spawn_here(watch_progress(world.clone(), *broker, cluster.config.clone()));
    }
    if plan.is_sync_flush() {
        watch_acknowledgements(&cluster);
    }
    let mut sellers = SELLERS.map(|name| Seller::new(&cluster, name, &database, habits));
    for seller in &mut sellers {
        seller.immune_per_mille = if strictness == Strictness::Schedule { 150 } else { 0 };
        seller.install();
    }
    // Its database is empty, so it rolls back whatever it is asked about.
    let of_other_service = Database::default();
    if strictness == Strictness::SendersStay {
        Seller::new(&cluster, "other-service", &of_other_service, Habits::default()).install();
    }
    let mut member = Member::start(&world, &cluster, "member", &Listening::Concurrently(0));
    begin_faults(&world, &plan);
    world.sleep(plan.faults_end()).await;
    while !sellers.iter().all(Seller::is_done) {
        world.sleep(LOOK_EVERY).await;
    }
    world.sleep(RESPONSE_LIMIT).await;
    triggers::end(&world).await;
    faults::heal(&world);
    routes_are_true(&cluster, Bounds::of(&plan).registered).await?;
    if habits.keys > 0 {
        let checked_ms = cluster.config.transaction_time_out + 4 * cluster.config.transaction_check_interval;
        keys_make_progress(&sellers[0], 2 * RECONNECTED + Duration::from_millis(checked_ms)).await?;
        world.sleep(2 * RESPONSE_LIMIT).await;
    }

    let distance = plan.thresholds.get(&Threshold::HalfDistance).map_or(ROLL_DISTANCE, |small| small.get() as u64);
    let mut stored = BTreeSet::new();
    for (index, broker) in cluster.brokers.iter().enumerate() {
        let account = settled(&cluster, index).await?;
        account.moves_only_from(distance)?;
        stored.extend(account.transactions.iter().map(|transaction| transaction.message));
        senders_are_asked(&account, &of_other_service)?;
        reach_marks(&world, *broker, &account);
        judge_checks(&cluster, *broker, &account, &database, has_schedule)?;
    }
    cluster.find_all().await;
    find_given_up(&cluster).await?;
    member.stop(&world).await;
    keys_keep_their_order(&world.history().events(), habits.keys)?;
    let history = world.history().timed();
    let all_heard = matches!(strictness, Strictness::AllHeard | Strictness::SendersStay);
    let losses = if plan.is_sync_flush() { Vec::new() } else { losses(&cluster) };
    let at_risk = Duration::from_millis(cluster.config.flush_interval_commit_log) + FLUSH_LIMIT + plan.syncs_held_up();
    let is_lost = |(_, event): &Timed| matches!(event, Event::Prepared(message) if !stored.contains(message));
    sometimes!(history.iter().any(is_lost), "a power cut took an acknowledged half message");
    transactions_as_decided(&world.history().events(), Promises { may_lose: !losses.is_empty(), all_heard })?;
    transactions_as_decided(&binding(&history, &losses, at_risk, &stored), Promises { may_lose: false, all_heard })
}

/// Waits until the log has an op for every half message, and the saved progress has passed them all.
async fn settled(cluster: &Cluster, index: usize) -> Result<Account, Violation> {
    let world = &cluster.world;
    let config = &cluster.config;
    let broker = cluster.brokers[index];
    let disk = world.disk(broker);
    let name = world.name(broker);
    let mut log = LogReader::cached(config);
    let rounds = config.transaction_check_interval * (u64::from(config.transaction_check_max) + 2);
    let limit = RECONNECTED + Duration::from_millis(config.transaction_time_out + rounds);
    // Progress waits for a round, for the log's fsync, and then for the next save of the offsets.
    let saves = 4 * config.flush_consumer_offset_interval + config.flush_interval_commit_log;
    let save_limit = Duration::from_millis(2 * config.transaction_check_interval + saves) + 4 * FLUSH_LIMIT;
    let began = world.now();
    let mut open_at = world.now();
    let mut life = 0;
    loop {
        world.sleep(LOOK_EVERY).await;
        if std::mem::replace(&mut life, world.incarnation(broker)) != life {
            // Recovery may still truncate the log until the broker responds.
            cluster.ask(index, Command::request(request::GET_BROKER_RUNTIME_INFO)).await?;
            log = LogReader::cached(config);
            open_at = world.now();
        }
        log.read_on(&disk).map_err(|broken| Violation::new(broken.checker, format!("{name}: {}", broken.finding)))?;
        let saved = saved_progress(&disk);
        let ends = log.account.ends();
        let open = log.account.open().next().map(|open| open.message);
        match open {
            Some(message) if world.now() > began + limit => {
                let finding = format!("{message} is open at {name} {} s after the last fault", limit.as_secs());
                return Err(Violation::new("every transaction ends", finding));
            }
            Some(_) => open_at = world.now(),
            None if saved == ends => return Ok(log.account),
            None if world.now() > open_at + save_limit => {
                let finding = format!("{name} has saved {saved:?}; its half and op queues are closed up to {ends:?}");
                return Err(Violation::new("transaction progress is saved", finding));
            }
            None => {}
        }
    }
}

fn senders_are_asked(account: &Account, of_other_service: &Database) -> Verdict {
    match account.transactions.iter().find(|it| of_other_service.talk(it.message, |_| 0).asked > 0) {
        Some(asked) => {
            let finding = format!("another service was asked about {}, and rolled it back", asked.message);
            Err(Violation::new("a back-check goes to its sender", finding))
        }
        None => Ok(()),
    }
}

/// Converts a simulated time to the milliseconds of a broker's wall clock.
fn wall_clock(world: &World, broker: NodeId) -> impl Fn(Duration) -> i64 + Copy {
    let skew = world.oscillator(broker).now().0 - world.now().as_millis() as i64;
    move |at| at.as_millis() as i64 + skew
}

fn reach_marks(world: &World, broker: NodeId, account: &Account) {
    let wall = wall_clock(world, broker);
    let starts = world.noted(broker, |noted| (noted.what == What::Restarted).then(|| wall(noted.at)));
    for transaction in &account.transactions {
        let was_open = |at: &i64| transaction.prepared_at < *at && transaction.ended_at > Some(*at);
        sometimes!(starts.iter().any(was_open), "an open transaction outlived its broker's process");
        sometimes!(transaction.is_committed && !transaction.checks.is_empty(), "a commit followed a back-check");
        sometimes!(transaction.is_given_up, "a transaction was given up");
    }
}

fn judge_checks(cluster: &Cluster, broker: NodeId, account: &Account, database: &Database, all: bool) -> Verdict {
    let world = &cluster.world;
    let wall = wall_clock(world, broker);
    // Under ASYNC_FLUSH a power cut also takes the back-checks that came just before it.
    let is_async = cluster.config.flush_disk_type == FlushDiskType::AsyncFlush;
    let unsynced_ms = if is_async { cluster.config.flush_interval_commit_log as i64 + 100 } else { 0 };
    let faults = world.noted(NodeId::WORLD, |noted| {
        let fault: Fault =
            serde_json::from_str(if noted.what == What::Fault { &noted.words } else { return None }).ok()?;
        Some(wall(noted.at) - unsynced_ms..wall(noted.at + fault.lasts()))
    });
    let timeout_ms = cluster.config.transaction_time_out;
    let interval_ms = cluster.config.transaction_check_interval;
    let schedule = Schedule { timeout_ms: timeout_ms as i64, interval_ms: interval_ms as i64, faults };
    let moved_at = clock_faults(world, broker).first().map(|period| *period.start());
    let decided_before =
        BTreeSet::from_iter(world.history().timed().into_iter().filter_map(|(at, event)| match event {
            // Under ASYNC_FLUSH a power cut can open a decided transaction again.
            Event::Decided(message, _) if !is_async && at < moved_at? => Some(message),
            _ => None,
        }));
    for transaction in
        account.transactions.iter().filter(|it| moved_at.is_none() || decided_before.contains(&it.message))
    {
        schedule.is_not_early(transaction)?;
        if all && moved_at.is_none() {
            schedule.is_not_late(transaction)?;
            schedule.is_exact(transaction, database.talk(transaction.message, wall))?;
        }
    }
    Ok(())
}

/// For each power cut of a broker, since when it had not been able to sync.
fn losses(cluster: &Cluster) -> Vec<Duration> {
    let of = |broker: &NodeId| {
        let mut down_since = None;
        cluster.world.noted(*broker, move |noted| {
            match noted.what {
                What::BrokerServes => down_since = None,
                What::Killed => drop(down_since.get_or_insert(noted.at)),
                What::PowerCut | What::OsCrash => return Some(*down_since.get_or_insert(noted.at)),
                _ => {}
            }
            None
        })
    };
    cluster.brokers.iter().flat_map(of).collect()
}

/// The history without what a power cut under ASYNC_FLUSH may undo: an acknowledgement that is younger than `at_risk` at
/// one of the `losses`, and the place where a consumer saw a message. A half message that is `stored` binds the broker anyway.
fn binding(history: &[Timed], losses: &[Duration], at_risk: Duration, stored: &BTreeSet<Message>) -> Vec<Event> {
    let is_safe = |at: Duration| !losses.iter().any(|loss| at <= *loss + RESPONSE_LIMIT && *loss <= at + at_risk);
    let binds = |(at, event): &&Timed| match event {
        Event::Prepared(message) => stored.contains(message) || is_safe(*at),
        Event::Decided(..) => is_safe(*at),
        Event::Consumed(..) => losses.is_empty(),
        _ => true,
    };
    history.iter().filter(binds).map(|(_, event)| event.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A transaction is prepared at 10 s and committed at 20 s, and its message is missing in the end.
    fn may_vanish(cut_at: u64, is_half_stored: bool) -> bool {
        let seconds = Duration::from_secs;
        let history = [(10, Event::Prepared(1)), (20, Event::Deciding(1, true)), (20, Event::Decided(1, true))]
            .map(|(at, event)| (seconds(at), event));
        let stored = BTreeSet::from_iter(is_half_stored.then_some(1));
        let binding = binding(&history, &[seconds(cut_at)], seconds(11), &stored);
        transactions_as_decided(&binding, Promises::default()).is_ok()
    }

    #[test]
    fn a_power_cut_excuses_only_the_loss_of_a_young_half_message() {
        assert!(may_vanish(21, false));
        assert!(!may_vanish(21, true), "the producer has to be asked again");
        assert!(!may_vanish(25, false), "the half message was old enough");
        assert!(!may_vanish(2, false), "the cut came before it");
    }
}
