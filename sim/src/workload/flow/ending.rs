//! The final checks of a flow. While the lasting faults (those that do not heal) are active, sends and deliveries must
//! resume in the documented time, and every message must be consumed or dead-lettered.

use std::collections::BTreeMap;
use std::time::Duration;

use metaq::proto::body::{ConsumeStats, from_slice};
use metaq::proto::message::record::{self, BodyCrc};
use metaq::proto::remoting::{Command, request};

use super::book::{Fate, Lag, MessageState, Place};
use super::content::{Content, always_fails};
use super::{App, FIRST_RESIZE, QUEUES, QUEUES_MAX, losses};
use crate::checkers::{Violation, one_lock_holder};
use crate::client::requests::{self, Pull};
use crate::history::Message;
use crate::manual::{GRPC_GOES_ON, REMOTING_GOES_ON, REMOTING_GOES_ON_AFTER_WRONG_NAMES};
use crate::plan::{Consumes, Phase, Plan, Sends, Via};
use crate::trace::What;
use crate::well_known::AUDITORS;
use crate::workload::pop::checkers;
use crate::world::{NodeId, Verdict};

/// The name of the checker that sends resume after the last fault. The time limits are in [`crate::manual`].
pub(crate) const SENDS: &str = "sends go on in the documented time";
/// The name of the checker that deliveries resume after the last fault. They get 10 s more than sends do. Ordered
/// consumers also get [`LEASE`], the time that a lost lock or POP lease can block a queue.
pub(crate) const DELIVERIES: &str = "deliveries go on in the documented time";
/// The name of the checker that the group consumes or dead-letters all messages. Its time limit is that of
/// [`DELIVERIES`] plus twice [`LEASE`].
pub(crate) const FINISHED: &str = "every owed message ends as consumed or as a dead letter";

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The extra time that a delivery may need for a timed message's delay or a transaction's back-check.
const MARGIN: Duration = Duration::from_secs(10);
/// The longest that a message stays undeliverable after its consumer has lost the queue lock or the POP receipt handle.
const LEASE: Duration = Duration::from_secs(60);

/// How long after a fault a client may need to get a request through to the master.
fn recovery_limit(via: Via, plan: &Plan) -> Duration {
    match via {
        Via::Grpc | Via::Proxy => GRPC_GOES_ON,
        Via::Remoting if plan.has_fault("stale_names") => REMOTING_GOES_ON_AFTER_WRONG_NAMES,
        Via::Remoting => REMOTING_GOES_ON,
    }
}

pub(super) async fn judge(app: &App) -> Verdict {
    let stage = &app.stage;
    let flow = &*app.flow;
    stage.reach(Phase::Settled).await;
    let (struck_at, settled_at) = {
        let progress = stage.progress();
        (progress.struck_at, progress.settled_at)
    };
    let sends_limit = recovery_limit(flow.sends_via, &stage.plan);
    let waits = if matches!(flow.consumes, Consumes::Orderly | Consumes::Fifo) { LEASE } else { Duration::ZERO };
    let deliveries_limit = (sends_limit + MARGIN).max(recovery_limit(flow.consumes_via, &stage.plan)) + waits;
    let is_late = |life: &MessageState| life.sent_at >= settled_at && life.delivered_at.is_some();

    loop {
        app.sleep(POLL_INTERVAL).await;
        let lag = lag(app).await?;
        app.excuse_losses();
        let after = app.now() - struck_at;
        let (checker, finding) = if after > sends_limit && app.shared().late_messages == 0 {
            (SENDS, "the producer has no send acknowledged".to_owned())
        } else if lag == 0 && is_finished(app).await? {
            return check(app);
        } else if after > deliveries_limit && !app.shared().book.messages_sent.values().any(is_late) {
            (DELIVERIES, "the group gets no new message".to_owned())
        } else if after > deliveries_limit + 2 * LEASE {
            read_topic(app).await?;
            judge_book(app)?;
            let open = app.shared().book.unfinished().map_or("no message".to_owned(), |message| message.to_string());
            (FINISHED, format!("the lag is {lag}, and {open} is unfinished"))
        } else {
            continue;
        };
        return Err(Violation::new(
            checker,
            format!("{}: {} s after the last fault, {finding}", flow.topic, after.as_secs()),
        ));
    }
}

async fn lag(app: &App) -> Result<i64, Violation> {
    let asked = app.now();
    let mut messages = 0;
    for broker in 0..app.stage.members.len() {
        let request = Command::request(request::GET_CONSUME_STATS).with("consumerGroup", &app.flow.topic);
        let answer = app.stage.insist(broker, request).await?;
        messages += from_slice::<ConsumeStats>(&answer.body).map_or(0, |stats| stats.total_diff());
    }
    app.shared().book.lags.push(Lag { asked, answered: app.now(), messages });
    Ok(messages)
}

/// Whether the flow has no message left to wait for. If true, the topic and the dead-letter queue have just been read
/// into the flow's record of messages (`Shared::book`).
async fn is_finished(app: &App) -> Result<bool, Violation> {
    // Wait a little past each message's due time, so that a recalled message that is wrongly delivered would show up.
    let is_past = |life: &MessageState| life.fate == Fate::Required || life.not_before + 3 * POLL_INTERVAL < app.now();
    if !app.shared().is_sent || !app.shared().book.messages_sent.values().all(is_past) {
        return Ok(false);
    }
    read_dead_letters(app).await?;
    // `read_topic` restores the queues that a resize removed from the topic, which would hide a group's failure to
    // consume from removed queues. So call it only once the group has finished its messages.
    let is_waiting = {
        let book = &app.shared().book;
        let is_open = |life: &MessageState| life.fate == Fate::Required && !life.may_be_gone && life.is_awaited();
        book.messages_sent
            .iter()
            .any(|(message, life)| is_open(life) && !book.dead.values().any(|dead| dead == message))
    };
    if is_waiting {
        return Ok(false);
    }
    read_topic(app).await?;
    let is_drained = lag(app).await? == 0;
    read_dead_letters(app).await?;
    Ok(is_drained && app.shared().book.unfinished().is_none())
}

async fn read_topic(app: &App) -> Verdict {
    if app.flow.resized {
        app.stage.insist_everywhere(requests::make_topic(&app.flow.topic, QUEUES_MAX)).await?;
    }
    let stored = read(app, &app.flow.topic, if app.flow.resized { QUEUES_MAX } else { QUEUES }).await?;
    app.shared().book.stored = stored;
    read_dead_letters(app).await
}

async fn read_dead_letters(app: &App) -> Verdict {
    let dead = read(app, &format!("%DLQ%{}", app.flow.topic), 1).await?;
    app.shared().book.dead = dead;
    Ok(())
}

async fn read(app: &App, topic: &str, queues: u32) -> Result<BTreeMap<Place, Message>, Violation> {
    let stage = &app.stage;
    let mut found = BTreeMap::new();
    for (broker, queue) in (0..stage.members.len()).flat_map(|broker| (0..queues).map(move |queue| (broker, queue))) {
        let end = stage.insist(broker, requests::max_offset(topic, queue)).await?;
        let mut next = 0;
        let end = end.ext("offset").and_then(|offset| offset.parse().ok()).unwrap_or(0);
        while next < end {
            let answer = stage.insist(broker, Pull::new(AUDITORS, topic, queue, next).command()).await?;
            next += 1;
            for record in record::iterate(&answer.body, BodyCrc::Verify).flatten() {
                found.insert((broker, queue, record.queue_offset().0), Content::of_record(&record).number);
                next = record.queue_offset().0 + 1;
            }
        }
    }
    Ok(found)
}

fn judge_book(app: &App) -> Verdict {
    app.excuse_losses();
    if app.flow.sends == Sends::Timed {
        app.shared().book.wrong_clocks = app.stage.wrong_clocks();
    }
    app.shared().book.judge(keys_stay_until(app))
}

fn keys_stay_until(app: &App) -> Duration {
    let world = &app.stage.world;
    let resized_at = app.flow.resized.then(|| world.began() + FIRST_RESIZE);
    // A broker that is down leaves the route, and keys move to another one.
    let faults =
        world.noted(NodeId::WORLD, |it| (it.what == What::Fault && app.stage.plan.brokers > 1).then_some(it.at));
    faults.into_iter().chain(resized_at).min().unwrap_or(Duration::MAX)
}

fn check(app: &App) -> Verdict {
    let flow = &*app.flow;
    judge_book(app)?;
    let shared = &mut *app.shared();
    match flow.consumes {
        Consumes::Orderly => one_lock_holder(&app.stage.losses().without_lost_locks(app.stage.world.history().timed())),
        Consumes::Pull => match shared.book.dead.values().find(|dead| !always_fails(**dead)) {
            Some(dead) => Err(Violation::new(checkers::ATTEMPTS, format!("{dead} is dead, and failed once at most"))),
            None => Ok(()),
        },
        // Skip the POP checkers: a retry that moves from pull to POP is a second copy, whose attempts are counted
        // separately.
        Consumes::PullThenPop => Ok(()),
        _ => shared.seen.iter_mut().enumerate().try_for_each(|(broker, seen)| {
            let here = (broker, 0, 0)..(broker + 1, 0, 0);
            let matching = shared.book.stored.range(here.clone()).filter(|(_, message)| flow.matches(**message));
            seen.stored = matching.map(|((_, queue, offset), message)| ((*queue, *offset), *message)).collect();
            seen.dead_letters = shared.book.dead.range(here).map(|(_, message)| *message).collect();
            seen.take_wrong_clocks(broker, app.stage.wrong_clocks());
            checkers::judge(&losses::without_undone(seen, broker, &app.stage.losses()))
        }),
    }
}
