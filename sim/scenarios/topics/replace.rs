//! `metaq broker replace` under an application's load. The command is killed in the middle of its steps, and servers fail.

mod application;

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::try_join;
use metaq::proto::body::{TopicConfig, from_slice};
use metaq::proto::remoting::{Command, request, response};
use parking_lot::Mutex;

use self::application::{AWAY, App, FIFO, GROUPS, LATE, PLAIN};
use crate::checkers::Violation;
use crate::client::requests;
use crate::draft::Draft;
use crate::faults::{self, Fault, ProcessFault};
use crate::kit::operator::Operator;
use crate::plan::{Plan, broker_name};
use crate::scenarios::Scenario;
use crate::security::Security;
use crate::sometimes;
use crate::stage::{Stage, begin_faults};
use crate::trace::What;
use crate::world::{Verdict, World};

/// INV-MOVE-1.
pub(crate) const WRITABLE: &str = "a topic that moves keeps a writable queue";
/// INV-MOVE-2.
pub(crate) const UNSKIPPED: &str = "no group skips a message of either broker";
/// INV-MOVE-3.
pub(crate) const EMPTY: &str = "a broker that may be switched off owes nothing";
/// INV-MOVE-4.
pub(crate) const IN_ORDER: &str = "a paused topic keeps the order of each key";
const ENDS: &str = "a replacement ends";

const MOVED: &str = "a replacement was resumed and ended";
const OLD: usize = 0;
const NEW: usize = 1;
const QUEUES: u32 = 2;
const KILLS_MAX: u32 = 20;
/// For the command: three times to settle, the longest timer, and the faults.
const LIMIT: Duration = Duration::from_secs(600);
/// Seeded offsets that a crash has lost are back within this time.
const SEEDED_WITHIN: Duration = Duration::from_secs(25);

pub const REPLACE: Scenario =
    scenario("replace", "a broker is replaced under load, while the command and servers are killed", |d| {
        common(d.nameservers(2..=2)).faults(0..=2, &["kill"]);
    });

pub const REPLACE_FAILOVER: Scenario = scenario("replace_failover", "the same with elections at both brokers", |d| {
    d.failover();
    common(d).faults(1..=3, &["kill", "power_cut"]);
});

const fn scenario(name: &'static str, story: &'static str, draft: fn(&mut Draft)) -> Scenario {
    Scenario { name, mark: MOVED, story, draft, play: |world, plan| play(world, plan).boxed_local() }
}

fn common(d: &mut Draft) -> &mut Draft {
    let security = *d.random("security").pick(&[Security::Open, Security::Users]);
    d.lan().usual().in_memory().brokers(2..=2).security(security).own_clients(&[], 120);
    // With it, a send can create a topic at the new broker before the command has copied it.
    let creates_topics = d.plan().seed.is_multiple_of(2);
    d.set("autoCreateTopicEnable", creates_topics);
    d.set("transactionTimeOut", 2_000).set("transactionCheckInterval", 10_000).set("transactionCheckMax", 1_000)
}

/// What outlives the command's process.
#[derive(Clone, Default)]
struct Progress {
    kills: u32,
    undoes: bool,
    outcome: Option<Result<(), String>>,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    make(&stage, PLAIN).await?;
    make(&stage, FIFO).await?;
    let app = App::start(&stage);
    let progress = Arc::new(Mutex::new(Progress::default()));
    let mut random = world.random("operator");
    world.sleep(Duration::from_secs(5)).await;
    begin_faults(&world, &plan);
    let undo_at = random.chance(250).then(|| world.now() + Duration::from_millis(random.between(1_000, 110_000)));
    let late_at = world.now() + Duration::from_millis(random.below(80_000));
    let deadline = world.now() + LIMIT;
    launch(&stage, &progress);
    let mut has_late = false;
    let mut unseeded_since = None;
    while progress.lock().outcome.is_none() && world.now() < deadline {
        world.sleep(Duration::from_secs(1)).await;
        if world.now() > late_at
            && !has_late
            && stage.ask_master(OLD, requests::make_topic(LATE, QUEUES)).await.is_some()
        {
            has_late = make(&stage, LATE).await.is_ok();
            app.book().has_late = has_late;
        }
        if undo_at.is_some_and(|at| world.now() > at) && !std::mem::replace(&mut progress.lock().undoes, true) {
            progress.lock().outcome = None;
            app.book().may_overtake = true;
            kill(&world);
        }
        watch(&stage, &app, &mut unseeded_since).await?;
    }
    let Progress { kills, undoes, outcome } = progress.lock().clone();
    outcome
        .unwrap_or(Err(format!("it still runs after {} s", LIMIT.as_secs())))
        .map_err(|error| Violation::new(ENDS, error))?;
    if !undoes {
        app.book().is_done_with(&broker_name(OLD))?;
    }
    world.sleep((world.began() + plan.faults_end()).saturating_sub(world.now())).await;
    faults::heal(&world);
    for topic in [PLAIN, FIFO].into_iter().chain(has_late.then_some(LATE)) {
        let (at_old, at_new) =
            try_join(insist_writable(&stage, OLD, topic), insist_writable(&stage, NEW, topic)).await?;
        if (at_old, at_new) != (undoes, !undoes) {
            return Err(Violation::new(
                WRITABLE,
                format!("at the end, {topic} takes sends at the old broker: {at_old}; at the new one: {at_new}"),
            ));
        }
    }
    stage.members[OLD]
        .iter()
        .filter(|node| !undoes && !stage.controllers.contains(node))
        .for_each(|node| world.kill(*node));
    app.finish().await?;
    sometimes!(kills > 0, "a replacement was resumed and ended");
    sometimes!(undoes, "a replacement was undone");
    Ok(())
}

/// A topic at the old broker alone, whose groups have consumed before.
async fn make(stage: &Stage, topic: &str) -> Verdict {
    let mut header = requests::topic_header(topic, QUEUES);
    header.order = topic == FIFO;
    stage.insist(OLD, requests::put_topic(&header)).await?;
    for (group, _) in GROUPS.iter().filter(|(_, own)| *own == topic) {
        stage.insist(OLD, requests::make_group(group)).await?;
        for queue in 0..QUEUES {
            stage.insist(OLD, requests::reset(group, topic, queue as i32, Some(0), 0)).await?;
        }
    }
    Ok(())
}

fn kill(world: &World) {
    Fault::Process(ProcessFault::Kill { machine: "operator".to_owned(), down_us: 100_000 }).apply(world);
}

/// Runs the command, and again after each kill or failure. It is killed shortly after some of its lines.
fn launch(stage: &Stage, progress: &Arc<Mutex<Progress>>) {
    let node = stage.world.add_node("operator");
    let progress = Arc::clone(progress);
    let nameservers = stage.nameservers().join(";");
    stage.world.set_program(node, move |world| {
        let world = world.clone();
        let progress = Arc::clone(&progress);
        let nameservers = nameservers.clone();
        world.clone().spawn_local(node, move || async move {
            // A kill can come after the command has ended.
            if progress.lock().outcome.is_some() {
                return;
            }
            let random = Arc::new(Mutex::new(world.random(&format!("kills {}", world.incarnation(node)))));
            for _ in 0..5 {
                let teller = world.clone();
                let told = Arc::clone(&progress);
                let random = Arc::clone(&random);
                let note = move |line: &str| {
                    teller.note(node, What::History, &[], line);
                    let mut told = told.lock();
                    let mut random = random.lock();
                    if told.kills < KILLS_MAX && !line.starts_with(' ') && random.chance(400) {
                        told.kills += 1;
                        teller.later(Duration::from_micros(random.below(30_000)), kill);
                    }
                };
                let old = broker_name(OLD);
                let new = broker_name(NEW);
                let undoes = progress.lock().undoes;
                let words = [
                    &old,
                    "--with",
                    &new,
                    "--plan",
                    "/data/move.json",
                    "--ordered",
                    "pause",
                    "--settle",
                    "35s",
                    "--undo",
                ];
                let operator = Operator::new(&world, node, nameservers.clone());
                let outcome = operator.run_noting("broker replace", &words[..9 + usize::from(undoes)], note).await;
                match outcome.map_err(|error| format!("{error:#}")) {
                    // Nothing was changed yet.
                    Err(error) if error.contains("`--undo` needs the plan") => {
                        return progress.lock().outcome = Some(Ok(()));
                    }
                    Ok(_) => return progress.lock().outcome = Some(Ok(())),
                    Err(error) => world.note(node, What::History, &[], &error),
                }
                world.sleep(Duration::from_secs(15)).await;
            }
            progress.lock().outcome = Some(Err("it has failed five times in a row".to_owned()));
        });
    });
    stage.world.run_program(node);
}

/// Checks INV-MOVE-1 and the seeded offsets, and tells the application how far the move is.
async fn watch(stage: &Stage, app: &App, unseeded_since: &mut Option<Duration>) -> Verdict {
    // An undo opens the old broker before it closes the new one, so the old one is asked twice.
    let seen =
        [writable(stage, OLD, PLAIN).await, writable(stage, NEW, PLAIN).await, writable(stage, OLD, PLAIN).await];
    if seen == [Some(false); 3] {
        return Err(Violation::new(WRITABLE, format!("no broker takes sends for {PLAIN}")));
    }
    let now = stage.world.now();
    let is_paused = writable(stage, OLD, FIFO).await == Some(false);
    let offset = stage.call_master(NEW, requests::query_offset(AWAY, PLAIN, 0, false)).await;
    let is_unseeded = seen[1] == Some(true) && offset.is_some_and(|answer| answer.code == response::QUERY_NOT_FOUND);
    *unseeded_since = is_unseeded.then(|| unseeded_since.unwrap_or(now));
    if unseeded_since.is_some_and(|since| now > since + SEEDED_WITHIN) {
        return Err(Violation::new(
            UNSKIPPED,
            format!("{PLAIN} is open at the new broker, and group {AWAY} has no offset there"),
        ));
    }
    let book = &mut *app.book();
    book.paused_at = book.paused_at.or(is_paused.then_some(now));
    book.drained_at = book.drained_at.or((seen[0] == Some(false)).then_some(now));
    Ok(())
}

/// Whether a broker's routes offer the topic to producers; `None` if its master does not tell.
async fn writable(stage: &Stage, broker: usize, topic: &str) -> Option<bool> {
    let config = stage.call_master(broker, Command::request(request::GET_TOPIC_CONFIG).with("topic", topic)).await?;
    if config.code == response::TOPIC_NOT_EXIST {
        return Some(false);
    }
    let settings = stage.ask_master(broker, Command::request(request::GET_BROKER_CONFIG)).await?;
    let is_drained = String::from_utf8_lossy(&settings.body).lines().any(|line| line == "brokerPermission=4");
    Some(from_slice::<TopicConfig>(&config.body).ok()?.perm & 2 != 0 && !is_drained)
}

async fn insist_writable(stage: &Stage, broker: usize, topic: &str) -> Result<bool, Violation> {
    stage.insist(broker, Command::request(request::GET_BROKER_CONFIG)).await?;
    writable(stage, broker, topic).await.ok_or_else(|| Violation::new(ENDS, "a healed broker does not respond"))
}
