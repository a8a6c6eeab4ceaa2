//! Counts the fsyncs of operations that store many messages or offsets.

use std::collections::BTreeSet;
use std::future::{Future, ready};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::client::{Action, ConsumeFrom};
use metaq::config::broker::FlushDiskType::SyncFlush;
use metaq::env::Point;
use metaq::proto::body::{ConsumeType, ConsumerData, HeartbeatData, SubscriptionGroupConfig};
use metaq::proto::message::names::{dlq_topic, retry_topic};
use metaq::proto::message::properties::{REAL_TOPIC, SHARDING_KEY};
use metaq::proto::remoting::{Command, Language, response};

use crate::checkers::Violation;
use crate::client::peer::{Peer, pull_one, subscriber};
use crate::client::requests::{self, Pop, SendMessage};
use crate::faults::{Fault, PointFault};
use crate::history::Message;
use crate::kit::library::client_in;
use crate::kit::operator::Operator;
use crate::ledger::Record;
use crate::payload::body_of;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::trace::What;
use crate::well_known::TOPIC;
use crate::world::{NodeId, Verdict, World};

pub const SHARED: Scenario = Scenario {
    name: "shared_fsyncs",
    mark: "many messages shared an fsync",
    story: "commands, the broker and the library store many copies or offsets on a slow disk, in order and with few fsyncs",
    draft: |d| {
        d.lan().usual().flush(&[SyncFlush]).set("syncFlushTimeout", 1_000).set("flushConsumerOffsetInterval", 600_000);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const SHARES: &str = "what waits for the disk shares its fsyncs";
const UNCONFIRMED: &str = "a copy without SEND_OK does not count as done";
const MESSAGES: usize = 128;
/// Sends in turn would take [`MESSAGES`] fsyncs.
const FSYNCS_MAX: usize = MESSAGES / 4;
const KEYS: u64 = 16;
/// Makes an fsync take about 5 ms.
const SLOWNESS: u32 = 15;
const SECOND: Duration = Duration::from_secs(1);

struct Bench {
    stage: Stage,
    broker: NodeId,
    peer: Peer,
    /// The messages in queue 0 of [`TOPIC`].
    messages: Vec<Message>,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::without_workload(&world, &plan).await;
    let broker = stage.clients.brokers[0];
    world.disk(broker).make_steady();
    world.disk(broker).slow_down(SLOWNESS, 3_600 * SECOND);
    let mut bench = Bench { peer: stage.peer("tool"), stage, broker, messages: Vec::new() };
    bench.messages = bench.fill(TOPIC, false).await?;
    bench.commits().await?;
    bench.redrive("unordered", false).await?;
    bench.redrive("ordered", true).await?;
    bench.redeliver("seekers").await?;
    bench.take_back("droppers").await?;
    bench.exhaust("receivers").await?;
    bench.fail_batches("library").await?;
    bench.redrive_unconfirmed("stalled").await
}

impl Bench {
    async fn ask_all(&mut self, mut requests: Vec<Command>) -> Vec<i32> {
        let mut answers = vec![None; requests.len()];
        let _ = self.peer.remote.call_all(&mut requests, &mut answers, 30 * SECOND).await;
        answers.into_iter().flatten().map(|answer| answer.code).collect()
    }

    /// Stores [`MESSAGES`] messages in queue 0 of `topic`. Ordered ones are spread over [`KEYS`] message groups.
    async fn fill(&mut self, topic: &str, is_ordered: bool) -> Result<Vec<Message>, Violation> {
        self.peer.ask(requests::make_topic(topic, 1)).await?;
        let messages = Vec::from_iter((0..MESSAGES).map(|_| self.stage.world.next_message()));
        let send = |message: &Message| {
            let key = if is_ordered { (message % KEYS).to_string() } else { String::new() };
            SendMessage::new(topic, 0).with(SHARDING_KEY, &key).command(body_of(*message, 20))
        };
        self.ask_all(messages.iter().map(send).collect()).await;
        Ok(messages)
    }

    async fn command(&self, name: &str, words: &[&str]) -> anyhow::Result<serde_json::Value> {
        let stage = &self.stage;
        Operator::new(&stage.world, stage.cluster().admin, stage.nameservers().join(";")).run(name, words).await
    }

    async fn succeeds(&self, name: &str, words: &[&str]) -> Verdict {
        let result = self.command(name, words).await;
        result.map(drop).map_err(|error| Violation::new(SHARES, format!("`{name}` fails: {error:#}")))
    }

    /// Waits for `work`, and checks the number of fsyncs that the copies for `topic` have taken. Returns their messages,
    /// in the order of the log.
    async fn copies(&self, topic: &str, work: impl Future<Output = Verdict>) -> Result<Vec<Message>, Violation> {
        work.await?;
        let drive = self.stage.world.disk(self.broker);
        let ledger = drive.ledger();
        let is_for = |record: &&Record| {
            // A retry counts when it is stored in its delay level, and not again when it is due.
            let real_topic = if record.waits() { record.property(REAL_TOPIC) } else { Some(&*record.topic) };
            real_topic == Some(topic) && record.origin.is_none()
        };
        let copies = Vec::from_iter(ledger.records.iter().filter(is_for));
        let fsyncs = BTreeSet::from_iter(copies.iter().map(|copy| copy.durable_at)).len();
        if copies.len() != MESSAGES || fsyncs > FSYNCS_MAX {
            return Err(Violation::new(SHARES, format!("{topic} has got {} copies in {fsyncs} fsyncs", copies.len())));
        }
        sometimes!("many messages shared an fsync");
        Ok(copies.iter().map(|copy| copy.message).collect())
    }

    /// Commits in many queues at once. The file with the whole table is not written for that.
    async fn commits(&mut self) -> Verdict {
        self.peer.ask(requests::make_topic("wide", MESSAGES as u32)).await?;
        self.peer.ask(requests::make_group("committers")).await?;
        self.peer.commit("committers", 0, 1).await?;
        let (world, broker) = (self.stage.world.clone(), self.broker);
        let count = |what: What| world.noted(broker, |noted| (noted.what == what).then_some(())).len();
        world.sleep(20 * SECOND).await;
        let before = [What::DiskSync, What::DiskRename].map(count);
        let codes =
            self.ask_all((0..MESSAGES as u32).map(|id| requests::commit("committers", "wide", id, 0)).collect()).await;
        let [fsyncs, renames] = [count(What::DiskSync) - before[0], count(What::DiskRename) - before[1]];
        if codes != [response::SUCCESS; MESSAGES] || !(1..=FSYNCS_MAX).contains(&fsyncs) || renames > 0 {
            return Err(Violation::new(
                SHARES,
                format!("commits took {fsyncs} fsyncs and {renames} renames: {codes:?}"),
            ));
        }
        Ok(())
    }

    async fn redrive(&mut self, group: &str, is_ordered: bool) -> Verdict {
        self.peer.ask(requests::make_group(group)).await?;
        let mut letters = self.fill(&dlq_topic(group), is_ordered).await?;
        let mut copies = self.copies(&retry_topic(group), self.succeeds("dlq redrive", &[group])).await?;
        if is_ordered {
            [&mut letters, &mut copies].into_iter().for_each(|all| all.sort_by_key(|message| message % KEYS));
        }
        in_order(group, &copies, &letters)
    }

    /// A pull consumer jumps over all messages.
    async fn redeliver(&mut self, group: &str) -> Verdict {
        self.peer.ask(requests::make_group(group)).await?;
        self.peer.commit(group, 0, 0).await?;
        let mut member = self.stage.peer(group);
        for consume_type in [ConsumeType::ConsumeActively, ConsumeType::ConsumePassively] {
            let data = ConsumerData { consume_type, ..subscriber(group, &[TOPIC, &retry_topic(group)], "*", 1) };
            member.ask(member.heartbeat(HeartbeatData { consumer_data_set: vec![data], ..Default::default() })).await?;
            member.pull(pull_one(group, 0, MESSAGES as u64)).await?;
            member.commit(group, 0, MESSAGES as u64).await?;
        }
        let copies = self.copies(&retry_topic(group), self.succeeds("group missed", &[group, "--redeliver"])).await?;
        in_order(group, &copies, &self.messages)
    }

    /// The broker refuses send-backs of a client that then drops them, and makes up for that at its next heartbeat.
    async fn take_back(&mut self, group: &str) -> Verdict {
        let world = self.stage.world.clone();
        self.peer.join(&[group]).await?;
        let originals = Vec::from_iter(
            world.disk(self.broker).ledger().records.iter().filter(|it| it.topic == TOPIC).map(|it| it.position),
        );
        let send_back =
            |position| Command { language: Language::Cpp, ..requests::send_back(group, TOPIC, position, 0, None) };
        Fault::Point(PointFault::RefuseAppends { points: vec![Point::SendBack], for_us: 2_000_000 }).apply(&world);
        self.ask_all(originals.into_iter().map(send_back).collect()).await;
        world.sleep(3 * SECOND).await;
        self.peer.join(&[group]).await?;
        let copies = self.copies(&retry_topic(group), world.sleep(3 * SECOND).map(Ok)).await?;
        // The refusals are random. The other send-backs were stored first.
        let (stored, refused) = copies.split_at(copies.chunk_by(|a, b| a < b).next().map_or(0, <[Message]>::len));
        let expected = Vec::from_iter(self.messages.iter().copied().filter(|message| !stored.contains(message)));
        in_order(group, refused, &expected)
    }

    /// A POP consumer lets the only attempt of each message expire.
    async fn exhaust(&mut self, group: &str) -> Verdict {
        let world = self.stage.world.clone();
        let config = SubscriptionGroupConfig { retry_max_times: 0, ..SubscriptionGroupConfig::new(group) };
        self.peer.ask(requests::put_group(&config)).await?;
        self.peer.commit(group, 0, 0).await?;
        for _ in 0..MESSAGES / 32 + 2 {
            self.peer.call(Pop::new(group, TOPIC, 1_000).command()).await?;
            world.sleep(2 * SECOND).await;
        }
        in_order(group, &self.copies(&dlq_topic(group), ready(Ok(()))).await?, &self.messages)
    }

    async fn fail_batches(&mut self, group: &str) -> Verdict {
        let world = self.stage.world.clone();
        let failed = |error: metaq::client::Error| Violation::new(SHARES, error.to_string());
        let client = client_in(&world.env(world.add_node(group)), &self.stage.nameservers().join(";"));
        let builder = client.push_consumer(group).subscribe(TOPIC, "*").consume_from(ConsumeFrom::First).pull_batch(32);
        let consumer = builder.concurrently_in_batches(32, |_| ready(Action::DeadLetter)).await.map_err(failed)?;
        self.copies(&dlq_topic(group), world.sleep(5 * SECOND).map(Ok)).await?;
        let _ = consumer.stop(SECOND).await;
        client.close().await;
        Ok(())
    }

    /// The disk stalls in the middle of a redrive, so that a round of copies gets FLUSH_DISK_TIMEOUT.
    async fn redrive_unconfirmed(&mut self, group: &str) -> Verdict {
        self.peer.ask(requests::make_group(group)).await?;
        self.fill(&dlq_topic(group), false).await?;
        let world = self.stage.world.clone();
        let drive = world.disk(self.broker);
        let topic = retry_topic(group);
        let copies = || drive.ledger().records.iter().filter(|record| record.topic == topic).count();
        let stall = async {
            for _ in 0..10_000 {
                if copies() >= 8 {
                    break;
                }
                world.sleep(Duration::from_millis(1)).await;
            }
            drive.stall(Duration::from_millis(1_500));
        };
        let (result, ()) = futures::join!(self.command("dlq redrive", std::slice::from_ref(&group)), stall);
        let sent = copies();
        let listed = self.command("dlq list", &[]).await.unwrap_or_default();
        let row = listed.as_array().into_iter().flatten().find(|row| row["group"] == group);
        let open = row.and_then(|row| row["new"].as_u64()).unwrap_or(0) as usize;
        let is_unreachable = result.as_ref().is_err_and(|error| !metaq::simulated::is_refusal(error));
        if !is_unreachable || !(MESSAGES - sent + 1..MESSAGES).contains(&open) {
            return Err(Violation::new(
                UNCONFIRMED,
                format!("{sent} copies are stored, {open} letters open: {result:?}"),
            ));
        }
        Ok(())
    }
}

fn in_order(group: &str, copies: &[Message], originals: &[Message]) -> Verdict {
    if copies != originals {
        return Err(Violation::new(SHARES, format!("{group} has got {copies:?} for {originals:?}")));
    }
    Ok(())
}
