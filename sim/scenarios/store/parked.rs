//! Retention rolls open dead letters and given-up transactions, and the broker crashes meanwhile (INV-RET-4).

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};
use metaq::proto::message::system::TRANS_CHECK_MAX_TIME_TOPIC;
use serde_json::Value;

use crate::checkers::Violation;
use crate::client::peer::number;
use crate::client::requests;
use crate::faults::{Fault, ProcessFault};
use crate::kit::lone_broker::{LoneBroker, Request};
use crate::kit::operator::Operator;
use crate::kit::transactions::halves::{half, key};
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::world::{Verdict, World};

pub const ROLLS: Scenario = Scenario {
    name: "retention_rolls",
    mark: "open dead letters were rolled",
    story: "dead letters and given-up transactions outlive their segments several times, with crashes during the rolls and \
            after the deletions; none is lost, and no discarded letter returns",
    draft: |d| {
        let every_hour = Vec::from_iter((0..24).map(|hour| hour.to_string())).join(";");
        d.lan().flush(&[SyncFlush, AsyncFlush]).set("mappedFileSizeCommitLog", 16 << 10);
        d.set("fileReservedTime", 0).set("deleteWhen", every_hour).set("cleanResourceInterval", 500);
        d.set("transactionCheckMax", 0).set("transactionTimeOut", 0).set("transactionCheckInterval", 1_000);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const PARKED_KEPT: &str = "dead letters and given-up transactions outlive their segments";
const GOES_ON: &str = "parked messages stop no deletion";
const FAILING: &str = "failing";
const DEAD: &str = "%DLQ%failing";
const LETTERS: usize = 6;
const TRANSACTIONS: usize = 3;
/// Within this time, the log is fsynced and transactions are given up.
const SETTLED: Duration = Duration::from_secs(12);
const WITHIN: Duration = Duration::from_secs(40);
/// Shorter than an fsync.
const LOOK_EVERY: Duration = Duration::from_micros(500);

struct Story {
    lone: LoneBroker,
    world: World,
    random: Stream,
    /// The keys of the open letters, and the ids of the undecided transactions.
    open: BTreeSet<String>,
    undecided: BTreeSet<String>,
    crashes: u32,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let lone = LoneBroker::start(&world, &plan).await;
    let random = world.random("parked");
    let mut story = Story { lone, world, random, open: BTreeSet::new(), undecided: BTreeSet::new(), crashes: 0 };
    story.park().await?;
    for _ in 0..3 {
        story.outlive_segments().await?;
        story.check().await?;
        story.discard_one().await?;
    }
    Ok(())
}

impl Story {
    async fn park(&mut self) -> Verdict {
        for setup in [requests::make_group(FAILING), requests::make_topic(DEAD, 1)] {
            self.lone.cluster.ask(0, setup).await?;
        }
        for _ in 0..LETTERS {
            let letter = Request { topic: DEAD, queue: 0, bytes: 900, ..Request::new(&self.world) };
            let key = key(letter.message);
            self.lone.cluster.ask(0, letter.with("KEYS", &key).command()).await?;
            self.open.insert(key);
        }
        for _ in 0..TRANSACTIONS {
            let message = self.world.next_message();
            self.lone.cluster.ask(0, half(message, 0, None, &mut self.random)).await?;
            self.undecided.insert(key(message));
        }
        self.world.sleep(SETTLED).await;
        Ok(())
    }

    /// Fills segments until retention has deleted all present parked messages. The broker may crash at the first copy of
    /// either kind, and at the deletion.
    async fn outlive_segments(&mut self) -> Verdict {
        let topics = [DEAD, TRANS_CHECK_MAX_TIME_TOPIC];
        let mut ends = Vec::new();
        for topic in topics {
            ends.push(number(&self.lone.cluster.ask(0, requests::max_offset(topic, 0)).await?, "offset"));
        }
        let drive = self.world.disk(self.lone.broker);
        let aimed_at = *self.random.pick(&topics);
        let count = || drive.ledger().records.iter().filter(|record| record.topic == aimed_at).count();
        let before = count();
        self.fill().await?;
        let deadline = self.world.now() + SETTLED;
        while count() == before && self.world.now() < deadline {
            self.world.sleep(LOOK_EVERY).await;
        }
        if self.random.chance(700) {
            self.world.sleep(Duration::from_micros(*self.random.pick(&[0, 0, 1_000, 5_000, 600_000]))).await;
            self.crash().await;
            // A power cut may have taken the last fill.
            self.fill().await?;
        }

        let deadline = self.world.now() + WITHIN;
        for (topic, end) in topics.into_iter().zip(ends) {
            while number(&self.lone.cluster.ask(0, requests::min_offset(topic, 0)).await?, "offset") < end {
                if self.world.now() > deadline {
                    return Err(Violation::new(GOES_ON, format!("{topic} still has messages below {end:?}")));
                }
                self.world.sleep(Duration::from_millis(200)).await;
            }
        }
        if self.random.chance(500) {
            self.crash().await;
        }
        Ok(())
    }

    async fn fill(&mut self) -> Verdict {
        for _ in 0..16 {
            self.lone.cluster.ask(0, Request { bytes: 3_900, ..Request::new(&self.world) }.command()).await?;
        }
        Ok(())
    }

    async fn crash(&mut self) {
        let machine = self.world.name(self.lone.broker);
        let fault = match self.random.chance(700) {
            true => ProcessFault::PowerCut { machine, down_us: 1_000 },
            false => ProcessFault::Kill { machine, down_us: 1_000 },
        };
        Fault::Process(fault).apply(&self.world);
        self.crashes += 1;
        self.world.sleep(Duration::from_millis(100)).await;
    }

    /// Only a crash may repeat a letter, and nothing a transaction.
    async fn check(&mut self) -> Verdict {
        self.world.sleep(SETTLED).await;
        let letters = self.listed("dlq show", &[FAILING, "--state", "open"], "/keys/0").await?;
        let is_repeated = letters.len() > self.open.len() << self.crashes;
        if BTreeSet::from_iter(letters.clone()) != self.open || is_repeated {
            return Err(Violation::new(PARKED_KEPT, format!("`dlq show` has {letters:?} for {:?}", self.open)));
        }
        let transactions = self.listed("txn list", &[], "/id").await?;
        if !transactions.iter().eq(&self.undecided) {
            return Err(Violation::new(
                PARKED_KEPT,
                format!("`txn list` has {transactions:?} for {:?}", self.undecided),
            ));
        }
        Ok(())
    }

    async fn discard_one(&mut self) -> Verdict {
        let key = self.open.iter().nth(self.random.below(self.open.len() as u64) as usize).expect("some stay").clone();
        self.command("dlq discard", &[FAILING, "--key", &key]).await?;
        self.open.remove(&key);
        self.world.sleep(SETTLED).await;
        Ok(())
    }

    /// One field of each row of a command, sorted.
    async fn listed(&self, command: &str, words: &[&str], field: &str) -> Result<Vec<String>, Violation> {
        let rows = self.command(command, words).await?;
        let fields = rows.as_array().into_iter().flatten().filter_map(|row| row.pointer(field)?.as_str());
        let mut fields = Vec::from_iter(fields.map(str::to_owned));
        fields.sort();
        Ok(fields)
    }

    async fn command(&self, name: &str, words: &[&str]) -> Result<Value, Violation> {
        let cluster = &self.lone.cluster;
        let operator = Operator::new(&self.world, cluster.admin, cluster.nameserver_addresses().join(";"));
        operator
            .run(name, words)
            .await
            .map_err(|error| Violation::new(PARKED_KEPT, format!("`{name}` fails: {error:#}")))
    }
}
