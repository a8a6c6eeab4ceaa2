//! Up to three replica groups on three shared machines. An operator's steps are drawn: groups come, stop, return and are retired,
//! machines fail, and topics, consumer groups, secrets and the queues of keys change meanwhile.

mod edits;
mod traffic;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::SyncFlush;
use metaq::env::Credentials;
use parking_lot::Mutex;
use serde_json::Value;

use self::edits::ROWS;
use self::traffic::{AWAY, FIFO, PLAIN, Traffic};
use crate::checkers::Violation;
use crate::client::Remote;
use crate::faults::{self, Fault, NetFault, ProcessFault};
use crate::kit::hosts::{self, GROUPS, Hosts};
use crate::kit::operator::{Operator, repeat, work_on};
use crate::plan::{Plan, broker_name};
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::security::{self, Security};
use crate::sometimes;
use crate::trace::What;
use crate::workload::generated::model::{DEFAULT_RETRIES, Edit, Model, Reading, Server};
use crate::workload::generated::read_back::read_back;
use crate::world::{NodeId, Verdict, World};

/// INV-CL-1.
pub(crate) const REACHES_ALL: &str = "a change that was reported as done is in force at every replica group";
/// INV-CL-2.
pub(crate) const REVOKED: &str = "a revoked secret opens nothing at a replica group that was down";
/// INV-CL-3.
pub(crate) const IN_ORDER: &str = "a key keeps its order, and changes its queue only in a pause";
/// INV-CL-4.
pub(crate) const UNSKIPPED: &str = "a group skips nothing in a queue that came later";
/// INV-CL-5.
pub(crate) const SETTLES: &str = "masters spread over the hosts, and then stop moving";
const WORKS: &str = "a healthy cluster carries out a command";

const STEPS: usize = 24;
/// Longer than the 30 s for which the library keeps a route.
const PAUSE: &str = "--ordered pause --settle 35s";
/// A pause whose groups are down waits for ever, so the operator gives up after this.
const COMMAND_LIMIT: Duration = Duration::from_secs(240);
const HEALTHY_WITHIN: Duration = Duration::from_secs(120);
/// Longer than a group has to be whole before its master is moved.
const RESTS_FOR: Duration = Duration::from_secs(40);
const USER: &str = "shop";

pub const REPLICA_GROUPS: Scenario = Scenario {
    name: "replica_groups",
    story: "replica groups come and go on three shared machines, while tables, secrets and the queues of keys change",
    mark: "several replica groups were judged as one cluster",
    draft: |d| {
        d.lan().usual().flush(&[SyncFlush]).security(Security::Users).own_clients(&[], 120);
        // No queue with a message is young.
        d.set("accessMessageInMemoryMaxRatio", 0);
        // Otherwise a send makes a second topic of the same name while the only group that has it is down.
        d.set("autoCreateTopicEnable", false);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let hosts = Hosts::start(&world, &plan);
    let node = world.add_node("operator");
    work_on(&world, node, move || Steps::work(hosts, node)).await?;
    sometimes!("several replica groups were judged as one cluster");
    Ok(())
}

/// Runs a command, and notes it and its lines in the trace.
async fn run(operator: Operator, command: &str, words: &str) -> anyhow::Result<Value> {
    operator.run_traced(command, &Vec::from_iter(words.split_whitespace())).await
}

struct Steps {
    hosts: Hosts,
    node: NodeId,
    random: Stream,
    /// With two groups, one host has no master to the end.
    groups_max: u64,
    /// Those that are founded, and not retired.
    founded: BTreeSet<usize>,
    model: Model,
    /// The groups that have no topic of the applications, so that they can be retired at once.
    spare: Vec<usize>,
    /// Secrets are numbered. Those below this one are revoked.
    valid_from: Arc<Mutex<i32>>,
    values: i32,
}

impl Steps {
    async fn work(hosts: Hosts, node: NodeId) -> Verdict {
        let mut random = hosts.world.random("operator");
        let mut it = Steps {
            hosts,
            node,
            groups_max: *random.pick(&[2, 3, 3]),
            random,
            founded: BTreeSet::new(),
            model: Model::default(),
            spare: Vec::new(),
            valid_from: Arc::default(),
            // The model takes the default for a value that nobody has set.
            values: DEFAULT_RETRIES as i32,
        };
        it.found(0).await?;
        it.spare.clear();
        it.insist("topic create", &format!("{FIFO} -q 2 --type fifo --replace")).await?;
        it.insist("topic create", &format!("{PLAIN} -q 2 --replace")).await?;
        it.insist("group create", &format!("{AWAY} --replace")).await?;
        it.insist("group reset", &format!("{AWAY} {PLAIN} --to begin")).await?;
        it.insist("user create", &format!("{USER} --super secret-0")).await?;
        let traffic = Traffic::start(&it.hosts);
        it.start_probes();
        it.found(1).await?;
        for _ in 0..STEPS {
            it.step(&traffic).await?;
            it.hosts.world.sleep(Duration::from_millis(*it.random.pick(&[0, 100, 1_000, 4_000]))).await;
        }
        it.settle().await?;
        it.judge_traffic(&traffic).await?;
        it.judge_masters().await
    }

    async fn step(&mut self, traffic: &Traffic) -> Verdict {
        let group = self.random.below(self.groups_max) as usize;
        let machine = self.hosts.world.name(*self.random.pick(&self.hosts.nodes));
        let for_us = self.random.between(100_000, 8_000_000);
        let are_all_up = self.hosts.nodes.iter().all(|node| self.hosts.world.is_up(*node));
        let fault = match self.random.below(20) {
            _ if !self.founded.contains(&group) => return self.found(group).await,
            0..=4 => return self.edit().await,
            5 | 6 => return self.change_secret().await,
            7 => return self.return_alone(group).await,
            8..=11 => {
                let runs = &mut self.hosts.wanted()[group].runs;
                *runs = !*runs;
                self.hosts.world.note(self.node, What::History, &[], &format!("{} runs: {runs}", broker_name(group)));
                return Ok(());
            }
            12..=14 if self.spare.contains(&group) => return self.fill_or_retire(group, traffic).await,
            12 => return self.settle().await,
            13 => {
                return self
                    .move_keys(traffic, "topic update", &format!("{FIFO} --queues {}", 1 + for_us % 3))
                    .await
                    .map(drop);
            }
            14 => return self.vacate().await,
            15 | 16 if are_all_up => Fault::Process(ProcessFault::Kill { machine, down_us: for_us }),
            17 if are_all_up => Fault::Process(ProcessFault::PowerCut { machine, down_us: for_us }),
            _ => Fault::Net(NetFault::Isolate { machine, for_us }),
        };
        fault.apply(&self.hosts.world);
        Ok(())
    }

    async fn command(&self, command: &str, words: &str) -> anyhow::Result<Value> {
        let world = &self.hosts.world;
        world.note(self.node, What::History, &[], &format!("metaq {command} {words}"));
        let running = run(self.hosts.operator(self.node), command, words).boxed_local();
        let outcome =
            world.timeout(COMMAND_LIMIT, running).await.unwrap_or_else(|| Err(anyhow::anyhow!("it does not end")));
        outcome.inspect_err(|error| world.note(self.node, What::History, &[], &format!("error: {error:#}")))
    }

    /// Repeats `check` until it passes. After [`HEALTHY_WITHIN`], its last objection is a finding of `checker`.
    async fn wait<T>(
        &self,
        checker: &'static str,
        check: impl AsyncFnMut() -> Result<T, String>,
    ) -> Result<T, Violation> {
        let outcome = repeat(&self.hosts.world, HEALTHY_WITHIN, |_| Duration::from_secs(1), check).await;
        outcome.map_err(|finding| Violation::new(checker, finding))
    }

    async fn insist(&self, command: &str, words: &str) -> Result<Value, Violation> {
        self.wait(WORKS, async || {
            self.command(command, words).await.map_err(|error| format!("`{command} {words}`: {error:#}"))
        })
        .await
    }

    /// The rows of `cluster groups`.
    async fn groups(&self) -> Result<Vec<Value>, String> {
        let listed = run(self.hosts.operator(self.node), "cluster groups", "").await;
        Ok(listed.map_err(|error| format!("{error:#}"))?.as_array().cloned().unwrap_or_default())
    }

    /// Ends all faults, and starts every group. Then each has to have every change.
    async fn settle(&mut self) -> Verdict {
        faults::heal(&self.hosts.world);
        self.founded.iter().for_each(|group| self.hosts.wanted()[*group].runs = true);
        let readings = self.wait(REACHES_ALL, async || {
            let groups = self.groups().await?;
            let is_ready =
                |row: &&Value| row["state"] == "up" && row["lacks"] == serde_json::json!([]) && row["failover"] == true;
            if groups.iter().filter(is_ready).count() != self.founded.len() {
                return Err(format!("the groups are {}", Value::from(groups)));
            }
            let is_healthy =
                |findings: Value| findings.as_array().into_iter().flatten().all(|row| row["state"] != "FAILED");
            match run(self.hosts.operator(self.node), "cluster health", "").await.is_ok_and(is_healthy) {
                true => self.read_masters_back(&groups).await,
                false => Err("`cluster health` fails".to_owned()),
            }
        });
        let readings = readings.await?;
        let read = self.model.instant(self.hosts.world.now());
        let verdict = readings.iter().try_for_each(|reading| {
            self.model.saw_all(&read, reading, false)?;
            ROWS.iter().try_for_each(|row| row.stays_deleted(&self.model, &read, reading))
        });
        verdict.map_err(|violation| Violation::new(REACHES_ALL, violation.finding))
    }

    /// `rows` are those of `cluster groups`.
    async fn read_masters_back(&self, rows: &[Value]) -> Result<Vec<Reading>, String> {
        let world = &self.hosts.world;
        let mut readings = Vec::new();
        for &group in &self.founded {
            let name = broker_name(group);
            let is_master = |node: &&NodeId| {
                let host = world.ip(**node).to_string();
                rows.iter().any(|row| row["broker"] == name && row["master"] == host)
            };
            let node = *self.hosts.nodes.iter().find(is_master).ok_or_else(|| format!("{name} has no master"))?;
            let mut remote = Remote::new(world.env(self.node), self.hosts.address(node, group).to_string());
            readings.push(read_back(&mut remote, Server::Master(group, node)).await?);
        }
        Ok(readings)
    }

    /// A new group waits for the users of another, so all are started.
    async fn found(&mut self, group: usize) -> Verdict {
        self.founded.insert(group);
        // It has nothing of a retired group of its name.
        for row in ROWS {
            self.model.on_edit(self.hosts.world.now(), row.fact(group), Edit::Delete, true);
        }
        self.spare.push(group);
        self.settle().await
    }

    fn next_value(&mut self) -> i32 {
        self.values += 1;
        self.values
    }

    async fn edit(&mut self) -> Verdict {
        let value = self.next_value();
        let row = *self.random.pick(&ROWS);
        let edit = *self.random.pick(&[Edit::Put(value), Edit::Put(value), Edit::Update(value), Edit::Delete]);
        let (command, words) = row.line(edit);
        let has_succeeded = self.command(command, &words).await.is_ok();
        for &group in &self.founded {
            self.model.on_edit(self.hosts.world.now(), row.fact(group), edit, has_succeeded);
        }
        Ok(())
    }

    async fn change_secret(&mut self) -> Verdict {
        let value = self.next_value();
        if self.command("user update", &format!("{USER} secret-{value}")).await.is_ok() {
            *self.valid_from.lock() = value;
        }
        Ok(())
    }

    /// A group misses a revocation, and returns while no other group can give it the new secret.
    async fn return_alone(&mut self, group: usize) -> Verdict {
        self.hosts.wanted()[group].runs = false;
        self.hosts.world.sleep(Duration::from_secs(3)).await;
        self.change_secret().await?;
        let others = (0..GROUPS).filter(|other| *other != group);
        others.for_each(|other| self.hosts.wanted()[other].runs = false);
        self.hosts.world.sleep(Duration::from_secs(3)).await;
        self.hosts.wanted()[group].runs = true;
        self.hosts.world.sleep(Duration::from_secs(8)).await;
        self.settle().await
    }

    /// Tries revoked secrets for a change, which only a master with its in-sync set can make.
    fn start_probes(&self) {
        let (hosts, valid_from) = (self.hosts.clone(), Arc::clone(&self.valid_from));
        let node = hosts.world.add_node("former-employee");
        self.hosts.world.spawn_local(node, move || async move {
            let mut secrets = Vec::new();
            let mut random = hosts.world.random("probes");
            loop {
                hosts.world.sleep(Duration::from_millis(700)).await;
                let valid = *valid_from.lock();
                secrets.extend((secrets.last() != Some(&valid)).then_some(valid));
                let Some(last_revoked) = secrets.len().checked_sub(2) else { continue };
                let old = secrets[last_revoked.saturating_sub(random.below(2) as usize)];
                let options = security::client_options().credentials(Credentials::new(USER, format!("secret-{old}")));
                let broker = broker_name(random.below(GROUPS as u64) as usize);
                if run(
                    hosts.operator(node).with_options(options),
                    "group create",
                    &format!("probe --replace -b {broker}"),
                )
                .await
                .is_ok()
                {
                    hosts.world.violated(Violation::new(
                        REVOKED,
                        format!("secret-{old} works at {broker}, and secret-{valid} has replaced it"),
                    ));
                }
            }
        });
    }

    /// A spare group gets the plain topic in one of two ways, or leaves.
    async fn fill_or_retire(&mut self, group: usize, traffic: &Traffic) -> Verdict {
        let name = broker_name(group);
        match self.random.below(4) {
            0 => {
                // It may be the only one that has a change, which would be given up.
                self.settle().await?;
                self.hosts.wanted()[group].runs = self.random.chance(500);
                self.insist("broker retire", &format!("{name} --force")).await?;
                sometimes!("a replica group was retired");
                self.founded.remove(&group);
                self.hosts.world.sleep(Duration::from_secs(3)).await;
                let wanted = &mut self.hosts.wanted()[group];
                *wanted = hosts::DesiredState { runs: false, generation: wanted.generation + 1, ..*wanted };
            }
            1 => drop(self.command("topic create", &format!("{PLAIN} -q 2 --broker {name}")).await),
            _ => {
                let has_succeeded =
                    self.move_keys(traffic, "broker init", &format!("{name} --from {}", broker_name(0))).await?;
                for row in ROWS {
                    self.model.on_init(self.hosts.world.now(), row.fact(group), &row.fact(0), has_succeeded);
                }
            }
        }
        self.spare.retain(|spare| *spare != group);
        Ok(())
    }

    /// Runs a command with a pause while a machine fails, and finishes the pause if the command does not.
    async fn move_keys(&mut self, traffic: &Traffic, command: &str, words: &str) -> Result<bool, Violation> {
        self.settle().await?;
        let world = self.hosts.world.clone();
        let fault = Fault::Process(ProcessFault::Kill {
            machine: world.name(*self.random.pick(&self.hosts.nodes)),
            down_us: 2_000_000,
        });
        world.later(Duration::from_millis(*self.random.pick(&[20, 200, 10_000, 36_000])), move |world| {
            fault.apply(world)
        });
        let began = world.now();
        let has_succeeded = self.command(command, &format!("{words} {PAUSE}")).await.is_ok();
        if !has_succeeded {
            self.insist("topic update", &format!("{FIFO} --perm rw {PAUSE}")).await?;
        }
        sometimes!(has_succeeded, "keys were moved in a pause");
        traffic.book().pauses.push(began..world.now());
        Ok(has_succeeded)
    }

    async fn vacate(&mut self) -> Verdict {
        let host = self.hosts.world.ip(*self.random.pick(&self.hosts.nodes)).to_string();
        let is_vacated = self.command("cluster vacate", &host).await.is_ok();
        sometimes!(is_vacated, "a host was vacated");
        let undo = format!("{host} --undo");
        if self.command("cluster vacate", &undo).await.is_err() {
            // With users, a NameServer takes no order while all replica groups are stopped.
            self.settle().await?;
            self.insist("cluster vacate", &undo).await?;
        }
        Ok(())
    }

    async fn judge_traffic(&self, traffic: &Traffic) -> Verdict {
        // Long enough for the producers to learn of every queue.
        self.hosts.world.sleep(Duration::from_secs(35)).await;
        traffic.book().has_stopped = true;
        self.hosts.world.sleep(Duration::from_secs(5)).await;
        let owed = traffic.book().owed.len() as u64;
        let queues = self.insist("group lag", AWAY).await?;
        let lag: u64 = queues.as_array().into_iter().flatten().filter_map(|queue| queue["lag"].as_u64()).sum();
        if lag < owed {
            return Err(Violation::new(
                UNSKIPPED,
                format!("the lag of group {AWAY} is {lag}, and {owed} messages wait for it"),
            ));
        }
        traffic.catch_up();
        let _ = self.wait(UNSKIPPED, async || traffic.book().check_delivered().map_err(|_| String::new())).await;
        let book = traffic.book();
        book.check_delivered().and_then(|()| book.check_order())
    }

    async fn judge_masters(&self) -> Verdict {
        let masters = async || Ok(Vec::from_iter(self.groups().await?.iter().map(|row| row["master"].to_string())));
        let spread = self.wait(SETTLES, async || {
            let masters: Vec<String> = masters().await?;
            let mut load = BTreeMap::<&String, usize>::new();
            masters.iter().for_each(|host| *load.entry(host).or_default() += 1);
            match load.iter().all(|(host, count)| *count == 1 && *host != "null") {
                true => Ok(masters),
                false => Err(format!("the masters are on {masters:?}")),
            }
        });
        let before = spread.await?;
        for _ in 0..RESTS_FOR.as_secs() / 10 {
            self.hosts.world.sleep(Duration::from_secs(10)).await;
            let now: Vec<String> = self.wait(SETTLES, masters).await?;
            if now != before {
                return Err(Violation::new(SETTLES, format!("the masters have moved from {before:?} to {now:?}")));
            }
        }
        Ok(())
    }
}
