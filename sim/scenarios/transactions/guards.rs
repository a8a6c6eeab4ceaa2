//! What a broker refuses about transactions, request by request, and what an operator can resume.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::proto::message::ids;
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::remoting::response::{ILLEGAL_OPERATION, NO_PERMISSION, SUCCESS, SYSTEM_BUSY, TOPIC_NOT_EXIST};
use metaq::proto::remoting::{Command, request};

use super::on_disk::LogReader;
use crate::checkers::Violation;
use crate::client::{Remote, requests};
use crate::cluster::Cluster;
use crate::faults::{Calls, DiskFault, Fault, ProcessFault};
use crate::kit::draws::crash;
use crate::kit::transactions::halves::{Prepared, half, prepared, pull_given_up};
use crate::kit::transactions::sellers::{COMMIT, Database, Habits, ROLLBACK, Seller};
use crate::payload::message_of;
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::stage::begin_faults;
use crate::triggers::{Moment, Trigger};
use crate::well_known::{BROKER_PORT, TOPIC};
use crate::world::{Verdict, World};

/// One request after the other, each with a known response.
pub const GUARDS: Scenario = Scenario {
    name: "transaction_guards",
    mark: "a transaction that was given up was resumed",
    story: "decisions that name the wrong transaction, come too late or meet a deleted topic are refused, and so are half \
            messages above the limit; a transaction that was given up is resumed once",
    draft: |d| {
        d.lan().set("transactionTimeOut", 1_000).set("transactionCheckInterval", 1_000).set("transactionCheckMax", 1);
        d.draw("halfMessagesMax", &[3, 5]).draw("deduplicationWindowMs", &[0, 60_000]);
        for step in STEPS {
            d.aimed_fault(0..=1, step, &[Moment::Step(step.to_owned())], crash);
        }
        d.each_fault(|timed| {
            timed.at_us = 0;
            timed.after.iter_mut().for_each(|trigger| (trigger.nth, trigger.delay_us) = (1, 0));
        });
        if d.random("unsaved").chance(600) {
            // TRANS_CHECK_MAX_TIME_TOPIC cannot be saved when it is first needed, and then the broker dies.
            let machine = "broker-0".to_owned();
            let event = Moment::Step(ABANDONED.to_owned());
            let after = |delay_us| Some(Trigger { event: event.clone(), on: None, nth: 1, delay_us, within_us: 0 });
            let calls = Calls { machine: machine.clone(), count: 1_000, for_us: 4_500_000 };
            d.push(0, after(0), Fault::Disk(DiskFault::RenameErrors(calls)));
            d.push(0, after(4_200_000), Fault::Process(ProcessFault::Kill { machine, down_us: 500_000 }));
        }
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// With default settings, no transaction is given up.
pub const PATIENCE: Scenario = Scenario {
    name: "transaction_patience",
    mark: "an overdue transaction stayed open",
    story: "a producer cannot decide for longer than the retention time; it is asked less often, and its commit counts in the end",
    draft: |d| {
        d.lan().set("transactionTimeOut", 1_000).set("transactionCheckInterval", 1_000).set("fileReservedTime", 0);
        d.aimed_fault(0..=1, "overdue", &[Moment::Step("overdue".to_owned())], crash);
        d.each_fault(|timed| {
            timed.at_us = 0;
            timed.after.iter_mut().for_each(|trigger| (trigger.nth, trigger.delay_us) = (1, 0));
        });
    },
    play: |world, plan| async move { Script::start(&world, &plan).await.late_commit().await }.boxed_local(),
};

const NEVER_GIVEN_UP: &str = "an undecided transaction stays open";
const REFUSED: &str = "transaction requests get the documented response";
const ABANDONED: &str = "abandoned";
/// Where the broker may crash.
const STEPS: [&str; 5] = ["sent twice", "rolled back", "full", "given up", "resumed"];

struct Script {
    cluster: Cluster,
    remote: Remote,
    random: Stream,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let mut script = Script::start(&world, &plan).await;
    script.first_decision_stands().await?;
    script.retried_half_is_one_transaction().await?;
    script.send_after_a_rollback_is_committed().await?;
    script.immunity_ends().await?;
    script.limits().await?;
    script.deleted_topic().await?;
    script.resume().await
}

impl Script {
    async fn start(world: &World, plan: &Arc<Plan>) -> Script {
        let cluster = Cluster::start(world, plan).await;
        world.disk(cluster.brokers[0]).make_steady();
        let remote = Remote::new(world.env(cluster.admin), format!("{}:{BROKER_PORT}", world.ip(cluster.brokers[0])));
        begin_faults(world, plan);
        Script { cluster, remote, random: world.random("script") }
    }

    async fn late_commit(&mut self) -> Verdict {
        let world = self.cluster.world.clone();
        let database = Database::default();
        let seller = Seller::new(&self.cluster, "seller", &database, Habits::default());
        seller.run(0);
        let half = self.prepare_as(seller.begin(), None).await?;
        world.sleep(Duration::from_secs(30)).await;
        self.step("overdue").await?;
        // A full pace would make over 80 back-checks.
        world.sleep(Duration::from_secs(60)).await;
        let mut log = LogReader::cached(&self.cluster.config);
        log.read_on(&world.disk(self.cluster.brokers[0]))?;
        let checks = log.account.transactions.first().map_or(0, |it| it.checks.len());
        if !(17..=30).contains(&checks) {
            return Err(Violation::new(NEVER_GIVEN_UP, format!("{} has had {checks} back-checks", half.message)));
        }
        seller.decide(half.message, true);
        world.sleep(Duration::from_secs(12)).await;
        self.has_commits(&half, 1)
    }

    async fn first_decision_stands(&mut self) -> Verdict {
        for (first, other) in [(COMMIT, ROLLBACK), (ROLLBACK, COMMIT)] {
            let half = self.prepare(None).await?;
            let neighbour = self.prepare(None).await?;
            let misnamed = [
                ("another offset", Prepared { offset: neighbour.offset, ..half }.end(other)),
                ("another id", Prepared { message: neighbour.message, ..half }.end(other)),
                ("another group", half.end_as("strangers", other, false)),
            ];
            for (what, end) in misnamed {
                if self.call(end).await?.code == SUCCESS {
                    return Err(Violation::new(
                        REFUSED,
                        format!("a decision about {} with {what} was taken", half.message),
                    ));
                }
            }
            self.expect("an undecided END_TRANSACTION", half.end(0), SUCCESS).await?;
            self.expect("the first decision", half.end(first), SUCCESS).await?;
            self.expect("the opposite decision", half.end(other), ILLEGAL_OPERATION).await?;
            self.expect("the same decision again", half.end(first), SUCCESS).await?;
            self.expect("the neighbour's decision", neighbour.end(other), SUCCESS).await?;
            self.has_commits(&half, usize::from(first == COMMIT))?;
        }
        Ok(())
    }

    async fn retried_half_is_one_transaction(&mut self) -> Verdict {
        let first = self.prepare(None).await?;
        let second = self.prepare_as(first.message, None).await?;
        self.step("sent twice").await?;
        let (one, other) = *self.random.pick(&[(first, second), (second, first)]);
        // After a restart the broker may have forgotten the older half, which the newer one stands for.
        let code = self.call(one.end(COMMIT)).await?.code;
        self.expect("a commit by the newer half", second.end(COMMIT), SUCCESS).await?;
        if code != SUCCESS && self.cluster.world.incarnation(self.cluster.brokers[0]) == 1 {
            return Err(Violation::new(REFUSED, format!("a commit of {} got code {code}", one.message)));
        }
        self.expect("a rollback by the other half", other.end(ROLLBACK), ILLEGAL_OPERATION).await?;
        self.has_commits(&first, 1)
    }

    /// A producer rolls back with a one-way request, and at once sends the same message again. Either may be stored first.
    async fn send_after_a_rollback_is_committed(&mut self) -> Verdict {
        // De-duplication takes the second send for a retry of the first, until the rollback is stored.
        if self.cluster.config.deduplication_window_ms > 0 {
            let first = self.prepare(None).await?;
            self.expect("a rollback", first.end(ROLLBACK), SUCCESS).await?;
            self.step("rolled back").await?;
            let second = self.prepare_as(first.message, None).await?;
            self.expect("a commit of the next send", second.end(COMMIT), SUCCESS).await?;
            return self.has_commits(&second, 1);
        }
        for is_late in [false, false, true] {
            let first = self.prepare(None).await?;
            let message = first.message;
            let second = if is_late {
                let second = self.prepare_as(message, None).await?;
                self.expect("a rollback behind the next send", first.end(ROLLBACK), SUCCESS).await?;
                self.step("rolled back").await?;
                second
            } else {
                let mut requests = [first.end(ROLLBACK), half(message, 1, None, &mut Stream::new(message, "half"))];
                let mut answers = [None, None];
                let _ = self.remote.call_all(&mut requests, &mut answers, Duration::from_secs(3)).await;
                let second = answers[1].as_ref().and_then(|answer| prepared(message, answer));
                second.ok_or_else(|| Violation::new(REFUSED, format!("{message} was not stored again")))?
            };
            self.expect("a commit of the send that was rolled back", first.end(COMMIT), ILLEGAL_OPERATION).await?;
            self.expect("a commit of the next send", second.end(COMMIT), SUCCESS).await?;
            self.has_commits(&second, 1)?;
        }
        Ok(())
    }

    async fn immunity_ends(&mut self) -> Verdict {
        let early = self.prepare(Some(2)).await?;
        let late = self.prepare(Some(2)).await?;
        self.cluster.world.sleep(Duration::from_millis(1_700)).await;
        self.expect("a commit within the immunity time", early.end(COMMIT), SUCCESS).await?;
        self.cluster.world.sleep(Duration::from_millis(400)).await;
        self.expect("a commit after the immunity time", late.end(COMMIT), ILLEGAL_OPERATION).await?;
        self.expect("the response to a back-check", late.answer(COMMIT), SUCCESS).await?;
        self.has_commits(&late, 1)
    }

    async fn limits(&mut self) -> Verdict {
        let mut open = Vec::new();
        for _ in 0..self.cluster.config.half_messages_max {
            open.push(self.prepare(None).await?);
        }
        self.step("full").await?;
        let extra = half(self.cluster.world.next_message(), 0, None, &mut self.random);
        self.expect("a half message above halfMessagesMax", extra.clone(), SYSTEM_BUSY).await?;
        for half in open {
            self.expect("a rollback", half.end(ROLLBACK), SUCCESS).await?;
        }
        let reject = |is_on: bool| requests::configure(format!("rejectTransactionMessage={is_on}\n"));
        self.expect("a change of rejectTransactionMessage", reject(true), SUCCESS).await?;
        self.expect("a half message under rejectTransactionMessage", extra, NO_PERMISSION).await?;
        self.expect("a change of rejectTransactionMessage", reject(false), SUCCESS).await.map(drop)
    }

    async fn deleted_topic(&mut self) -> Verdict {
        let half = self.prepare(None).await?;
        let delete = requests::delete_topic(TOPIC);
        self.expect("the deletion of the topic", delete, SUCCESS).await?;
        self.expect("a commit into a deleted topic", half.end(COMMIT), TOPIC_NOT_EXIST).await?;
        self.cluster.make_topic(0).await;
        self.expect("a commit into the new topic", half.end(COMMIT), TOPIC_NOT_EXIST).await?;
        self.expect("a rollback after the deletion", half.end(ROLLBACK), SUCCESS).await?;
        self.has_commits(&half, 0)
    }

    async fn resume(&mut self) -> Verdict {
        let world = self.cluster.world.clone();
        let database = Database::default();
        let seller = Seller::new(&self.cluster, "seller", &database, Habits::default());
        seller.run(0);
        // The seller's local transaction runs, so it has no answer to back-checks.
        let half = self.prepare_as(seller.begin(), None).await?;
        self.step(ABANDONED).await?;
        world.sleep(Duration::from_secs(12)).await;
        self.remote.disconnect();
        self.expect("a commit after giving up", half.end(COMMIT), ILLEGAL_OPERATION).await?;
        self.step("given up").await?;
        let pulled = self.expect("a pull of what was given up", pull_given_up(0), SUCCESS).await?;
        let copy = iterate(&pulled.body, BodyCrc::Verify).flatten().find(|copy| message_of(copy) == Ok(half.message));
        let copy = copy.ok_or_else(|| Violation::new(REFUSED, format!("{} was not given up", half.message)))?;
        let id = ids::offset_message_id(copy.store_host(), copy.physical_offset());
        let resume = Command::request(request::RESUME_CHECK_HALF_MESSAGE).with("msgId", &id);
        seller.decide(half.message, true);
        // The seller has its connection back, so the one back-check reaches it.
        world.sleep(Duration::from_secs(8)).await;
        self.expect("a resume", resume.clone(), SUCCESS).await?;
        crate::sometimes!("a transaction that was given up was resumed");
        for step in ["resumed", "committed"] {
            if self.call(resume.clone()).await?.code == SUCCESS {
                return Err(Violation::new(REFUSED, format!("{} was resumed twice", half.message)));
            }
            self.step(step).await?;
            world.sleep(Duration::from_secs(12)).await;
            self.has_commits(&half, 1)?;
        }
        Ok(())
    }

    /// Lets a fault of the plan strike, and waits until the broker serves.
    async fn step(&mut self, name: &str) -> Verdict {
        self.cluster.world.step(name);
        self.cluster.world.sleep(Duration::from_millis(1)).await;
        self.remote.disconnect();
        self.cluster.ask(0, Command::request(request::GET_BROKER_RUNTIME_INFO)).await.map(drop)
    }

    async fn prepare(&mut self, immunity_s: Option<u64>) -> Result<Prepared, Violation> {
        self.prepare_as(self.cluster.world.next_message(), immunity_s).await
    }

    async fn prepare_as(&mut self, message: u64, immunity_s: Option<u64>) -> Result<Prepared, Violation> {
        // A retry has the same body.
        let half = half(message, 1, immunity_s, &mut Stream::new(message, "half"));
        let answer = self.expect("a half message", half, SUCCESS).await?;
        prepared(message, &answer).ok_or_else(|| Violation::new(REFUSED, format!("SEND_OK for {message} has no id")))
    }

    fn has_commits(&self, half: &Prepared, expected: usize) -> Verdict {
        let mut log = LogReader::cached(&self.cluster.config);
        log.read_on(&self.cluster.world.disk(self.cluster.brokers[0]))?;
        let of_message = log.account.transactions.iter().filter(|found| found.message == half.message);
        match of_message.filter(|found| found.is_committed).count() {
            found if found == expected => Ok(()),
            found => {
                Err(Violation::new(REFUSED, format!("{} is committed {found} times, not {expected}", half.message)))
            }
        }
    }

    async fn expect(&mut self, what: &str, request: Command, code: i32) -> Result<Command, Violation> {
        match self.call(request).await? {
            answer if answer.code == code => Ok(answer),
            answer => Err(Violation::new(
                REFUSED,
                format!("{what} got code {}, not {code}: {:?}", answer.code, answer.remark),
            )),
        }
    }

    async fn call(&mut self, request: Command) -> Result<Command, Violation> {
        let answer = self.remote.call(request, Duration::from_secs(3)).await;
        answer.map_err(|error| Violation::new("a broker without faults answers", error.to_string()))
    }
}
