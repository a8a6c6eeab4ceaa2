//! All brokers have a bucket. A producer fills topics of the first one, and a consumer reads them from offset 0 again and again.
//! At the end, backups are restored on other machines.

mod book;
mod caller;
pub(crate) mod restores;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::join4;
use metaq::proto::message::record::{iterate, BodyCrc};
use metaq::proto::remoting::requests::UpdateAndCreateTopic;
use metaq::proto::remoting::{response, Command};

use self::book::{Book, Queue, Sent};
pub(crate) use self::book::{KEPT, SAME, STAYS};
use self::caller::{number, Caller};
pub(crate) use self::restores::{COMPLETE, RESTORED};
use super::{Tiering, Work};
use crate::checkers::Violation;
use crate::client::{body_of, message_of};
use crate::kit::requests::{self, Pop, Pull, SendMessage};
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Verdict;
use crate::sometimes;
use crate::stage::lasting::Phase;
use crate::stage::Stage;

/// These outlive the run in the bucket. The group commits each offset of the first as soon as it is acknowledged.
const YEARLY: [Queue; 2] = [("yearly", 0), ("yearly", 1)];
/// It is deleted and created again.
const RENEWED: Queue = ("renewed", 0);
/// It expires with the local log.
const HOURLY: Queue = ("hourly", 0);
const GROUP: &str = "historians";
/// With [`Tiering::Aging`], all clocks gain two hours so often.
const AGE_EVERY: Duration = Duration::from_secs(4);
const AGE_MS: i64 = 2 * 3_600_000;

/// The lines that a plan's brokers have in their settings.
pub(crate) fn settings(plan: &Plan) -> String {
    if !plan.workloads.iter().any(|work| matches!(work, Work::Tier(_))) {
        return String::new();
    }
    let mut random = Stream::new(plan.seed, "tier settings");
    let interval = *random.pick(&[300, 1_000, 5_000]);
    let hours = *random.pick(&[0, 3, 24]);
    let cache = *random.pick(&[1, 1, 20_000, 64 << 20]);
    format!(
        "tieredStoreUrl=http://bucket/metaq\ntieredStoreFileReservedTime=1\ntieredBackupInterval={interval}\n\
         tieredBackupHours={hours}\ntieredStoreCacheBytes={cache}"
    )
}

fn make_topic(topic: &str, attributes: &str) -> Command {
    let attributes = Some(attributes.into());
    requests::put_topic(&UpdateAndCreateTopic { attributes, ..requests::topic_header(topic, 2) })
}

pub(super) async fn prepare(stage: &Stage) -> Verdict {
    for topic in [YEARLY[0].0, RENEWED.0] {
        stage.insist(0, make_topic(topic, "+reserve.time=8760")).await?;
    }
    stage.insist(0, make_topic(HOURLY.0, "")).await?;
    stage.insist(0, requests::make_group(GROUP)).await?;
    // The workload `retention` lets these leave the local log.
    let mut caller = Caller::of_master(stage);
    for (topic, id) in [YEARLY; 8].concat() {
        caller.call(SendMessage::new(topic, id as i32).command(body_of(stage.world.next_message(), 1_500))).await;
    }
    Ok(())
}

pub(super) async fn run(stage: &Stage, tiering: Tiering) -> Verdict {
    let world = &stage.world;
    let book = RefCell::<Book>::default();
    let until = world.began() + Duration::from_millis(stage.plan.rest_ms);
    if tiering == Tiering::Aging {
        leave_owed(stage).await;
    }
    let age = async {
        while tiering == Tiering::Aging && world.now() + AGE_EVERY < until {
            world.sleep(AGE_EVERY - Duration::from_millis(1)).await;
            world.nodes_by_name().into_values().for_each(|node| world.shift_clock(node, AGE_MS));
        }
    };
    let ((), read, (), ()) =
        join4(produce(stage, &book, until), consume(stage, &book), age, shorten(stage, tiering)).await;
    read?;
    let mut book = book.into_inner();
    let mut caller = Caller::of_master(stage);
    for queue in YEARLY.into_iter().chain(book.knows_renewed.then_some(RENEWED)) {
        let records = caller.read_all(&book, queue).await.map_err(|finding| Violation::new(KEPT, finding))?;
        book.on_last_reading(queue, records)?;
    }
    book.nothing_was_skipped()?;
    if tiering == Tiering::Aging {
        pop_all(stage, &mut caller, &book).await?;
    }
    if let Some(finding) = world.bucket().seen().wrong_upload {
        return Err(Violation::new(SAME, finding));
    }
    sometimes!(tiering == Tiering::Unreachable, "brokers served without ever reaching their bucket");
    match tiering {
        Tiering::Unreachable => Ok(()),
        _ => restores::judge(stage, &mut caller, &book).await,
    }
}

/// Their segments expire while they wait. The ledger sees whether they are moved on first.
async fn leave_owed(stage: &Stage) {
    let message = || SendMessage::new("owed", 0);
    let half = message().with("TRAN_MSG", "true").with("PGROUP", "absent");
    for send in [half, message().with("DELAY", "18"), message().with("TIMER_DELAY_SEC", "172800")] {
        Caller::of_master(stage).call(send.command(body_of(stage.world.next_message(), 8))).await;
    }
}

/// INV-TIER-7: less than a day passes in a run, so the topic has to stay whole. The bucket has to know it first.
async fn shorten(stage: &Stage, tiering: Tiering) {
    if tiering != Tiering::Aging || stage.world.random("shortening").chance(500) {
        return;
    }
    let mut caller = Caller::of_master(stage);
    for _ in 0..2 {
        let status = restores::flush(stage, &mut caller).await.unwrap_or_default();
        if status["ranges"].as_u64() <= Some(0) || status["errors"] != serde_json::json!([]) {
            return;
        }
    }
    caller.call(make_topic(YEARLY[0].0, "+reserve.time=1")).await;
}

async fn produce(stage: &Stage, book: &RefCell<Book>, until: Duration) {
    let world = &stage.world;
    let mut caller = Caller::of_master(stage);
    let mut random = stage.world.random("tier sends");
    let mut renews_at = Some(until.mul_f64(random.between(300, 900) as f64 / 1e3));
    while world.now() < until {
        world.sleep(Duration::from_millis(random.between(20, 200))).await;
        if renews_at.take_if(|at| world.now() > *at).is_some() {
            renew(&mut caller, book).await;
        }
        let queue = *random.pick(&[YEARLY[0], YEARLY[0], YEARLY[1], RENEWED, HOURLY]);
        let message = world.next_message();
        let body = body_of(message, random.between(20, 2_000) as usize);
        let Some(answer) = caller.get(SendMessage::new(queue.0, queue.1 as i32).command(body)).await else { continue };
        let id = answer.ext("msgId").unwrap_or_default();
        let position = u64::from_str_radix(&id[id.len() - 16..], 16).expect("an offset id ends in its position");
        let offset = number(&answer, "queueOffset");
        book.borrow_mut().sent.insert((queue, offset), Sent { message, position });
        if queue == YEARLY[0] {
            caller.call(requests::commit(GROUP, queue.0, queue.1, offset + 1)).await;
        }
    }
}

/// A request without a response can still arrive, so nothing is known of the topic after one.
async fn renew(caller: &mut Caller, book: &RefCell<Book>) {
    let is_deleted = caller.get(requests::delete_topic(RENEWED.0)).await.is_some();
    let is_known = is_deleted && caller.get(make_topic(RENEWED.0, "+reserve.time=8760")).await.is_some();
    let Book { sent, deleted, knows_renewed, .. } = &mut *book.borrow_mut();
    deleted.extend(sent.iter().filter(|((queue, _), _)| *queue == RENEWED).map(|(_, sent)| sent.message));
    sent.retain(|(queue, _), _| *queue != RENEWED);
    *knows_renewed = is_known;
}

async fn consume(stage: &Stage, book: &RefCell<Book>) -> Verdict {
    let mut caller = Caller::of_master(stage);
    let mut random = stage.world.random("tier reads");
    let mut next = [0; 2];
    while stage.phase() < Phase::Settled {
        stage.world.sleep(Duration::from_millis(random.between(50, 400))).await;
        let which = random.below(2) as usize;
        let queue = YEARLY[which];
        let from = next[which];
        let pull = Pull { most: random.between(1, 32) as u32, ..Pull::new("readers", queue.0, queue.1, from) };
        let Some(answer) = caller.call(pull.command()).await else { continue };
        next[which] = match answer.code {
            response::PULL_NOT_FOUND => 0,
            response::SUCCESS | response::PULL_OFFSET_MOVED | response::PULL_RETRY_IMMEDIATELY => {
                let next = number(&answer, "nextBeginOffset");
                book.borrow_mut().on_pull(queue, from..next, caller::records(&answer))?;
                next
            }
            code => {
                sometimes!(code == response::SYSTEM_BUSY, "a reader was told to wait for the bucket");
                from
            }
        };
    }
    Ok(())
}

/// A new POP group begins in the bucket.
async fn pop_all(stage: &Stage, caller: &mut Caller, book: &Book) -> Verdict {
    let owed = book.sent.iter().filter(|((queue, _), _)| YEARLY.contains(queue)).map(|(_, sent)| sent.message);
    let mut owed = owed.collect::<BTreeSet<_>>();
    let deadline = stage.world.now() + caller::PATIENCE;
    while let Some(message) = owed.first() {
        if stage.world.now() > deadline {
            return Err(Violation::new(KEPT, format!("a new POP group does not get #{message}")));
        }
        let pop = Pop { poll_ms: 1_000, ..Pop::new("poppers", YEARLY[0].0, 600_000) };
        let body = caller.get(pop.command()).await.map(|answer| answer.body).unwrap_or_default();
        for message in iterate(&body, BodyCrc::Verify).flatten().filter_map(|record| message_of(&record).ok()) {
            owed.remove(&message);
        }
    }
    Ok(())
}
