//! The cluster on which commands are tried: it runs command lines, prepares cases, and waits until it is whole.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use futures::channel::oneshot;
use metaq::env::OpenMode;
use metaq::proto::controller::Overview;
use metaq::proto::message::ids::parse_offset_message_id;
use metaq::proto::remoting::{Command, own_request, request, response};
use parking_lot::Mutex;
use serde_json::Value;

use super::servers::{Servers, credentials, master, master_of};
use super::tap::Tap;
use super::traffic::{FIFO, PLAIN, READERS};
use super::{WORKS, table};
use crate::checkers::Violation;
use crate::client::requests::{self, SendMessage};
use crate::interruptions::Step;
use crate::kit::hosts::{GROUPS, Hosts};
use crate::kit::operator::repeat;
use crate::plan::broker_name;
use crate::trace::What;
use crate::world::{NodeId, Verdict, World};
use crate::{manual, security};

const LOOK_EVERY: Duration = Duration::from_millis(250);
/// Long enough for the hosts to notice that a group is to stop.
const STOP_FOR: Duration = Duration::from_millis(250);

/// Repeats a check until it passes, for as long as the manual gives a cluster to recover or to finish a change.
pub(super) async fn eventually<T>(world: &World, check: impl AsyncFnMut() -> Result<T>) -> Result<T> {
    repeat(world, manual::RECOVERY.max(manual::KEY_QUEUES_STORED), |waited| LOOK_EVERY.max(waited / 4), check).await
}

/// Makes an error a finding of `checker`.
pub(super) fn finding_of(checker: &'static str) -> impl Fn(anyhow::Error) -> Violation {
    move |error| Violation::new(checker, format!("{error:#}"))
}

pub(super) struct Testbed {
    pub hosts: Hosts,
    pub node: NodeId,
    pub servers: Servers,
    /// The machine of the commands under test.
    terminal: NodeId,
    /// The value of `{n}`.
    preparations: u64,
}

/// A command under test.
pub(super) struct Running {
    pub tap: Tap,
    pub outcome: oneshot::Receiver<Result<Value>>,
    pub last_line: Arc<Mutex<String>>,
}

impl Testbed {
    /// Starts all replica groups, and creates what the traffic needs.
    pub async fn start(hosts: Hosts, node: NodeId) -> Result<Testbed, Violation> {
        hosts.wanted().iter_mut().for_each(|group| group.runs = true);
        let servers = Servers::new(&hosts, node);
        let terminal = hosts.world.add_node("terminal");
        hosts.world.env(terminal).disk.create_dir_all(Path::new("/data")).expect("its disk has no faults");
        let mut testbed = Testbed { hosts, node, servers, terminal, preparations: 0 };
        testbed.await_whole(GROUPS).await.map_err(finding_of(WORKS))?;
        let lines = [
            format!("topic create {FIFO} -q 1 --type fifo"),
            format!("topic create {PLAIN} -q 1"),
            format!("group create {READERS}"),
        ];
        testbed.prepare(&lines.map(Step::Run)).await?;
        Ok(testbed)
    }

    pub fn note(&self, text: &str) {
        self.hosts.world.note(self.node, What::History, &[], text);
    }

    /// Runs a line undisturbed, as the administrator.
    pub async fn run(&self, line: &str) -> Result<Value> {
        let line = self.expand(line);
        self.note(&format!("metaq {line}"));
        let (name, words) = table::split(&line);
        self.hosts.operator(self.node).run(&name, &words).await.with_context(|| format!("`{line}` fails"))
    }

    /// Starts a line at the terminal. It makes its first request when the caller next waits.
    pub fn launch(&self, line: &str, login: Option<&String>) -> Running {
        let world = self.hosts.world.clone();
        let terminal = self.terminal;
        let line = self.expand(line);
        world.note(terminal, What::History, &[], &format!("metaq {line}"));

        let mut operator = self.hosts.operator(terminal);
        let tap = Tap::new(Arc::clone(&operator.env.net));
        operator.env.net = Arc::new(tap.clone());
        if let Some(login) = login {
            operator = operator.with_options(security::client_options().credentials(credentials(login)));
        }
        let last_line = Arc::new(Mutex::new(String::new()));
        let printed = Arc::clone(&last_line);
        let note = move |text: &str| {
            world.note(terminal, What::History, &[], text);
            *printed.lock() = text.to_owned();
        };
        let (name, words) = table::split(&line);
        let outcome = operator.launch(&name, &words, note);
        Running { tap, outcome, last_line }
    }

    /// Kills what runs at the terminal. Its files stay.
    pub fn clear_terminal(&self) {
        self.hosts.world.kill(self.terminal);
        self.hosts.world.restart(self.terminal);
    }

    pub async fn prepare(&mut self, steps: &[Step]) -> Verdict {
        self.preparations += 1;
        for step in steps {
            self.take(step).await.map_err(finding_of(WORKS))?;
        }
        Ok(())
    }

    /// Waits until each controller knows the leader, and at least so many replica groups run, with all members in sync.
    pub async fn await_whole(&mut self, groups_min: usize) -> Result<()> {
        let world = self.hosts.world.clone();
        self.servers.disconnect();
        eventually(&world, async || self.check_whole(groups_min).await).await.context("the cluster is not whole")
    }

    /// Waits until no running replica group has a pending change. Until then, a command's change of that row is deferred too.
    pub async fn await_caught_up(&mut self) -> Result<()> {
        let world = self.hosts.world.clone();
        eventually(&world, async || self.check_caught_up().await).await
    }

    /// The host that has the master of this replica group.
    pub async fn host_of_master(&mut self, group: usize) -> Result<NodeId> {
        let world = self.hosts.world.clone();
        let brokers = eventually(&world, async || self.servers.brokers().await).await?;
        let address = master_of(&brokers, &broker_name(group))?;
        let has_it = |host: &NodeId| self.hosts.address(*host, group).to_string() == *address;
        self.hosts.nodes.iter().copied().find(has_it).with_context(|| format!("no host has {address}"))
    }

    async fn check_whole(&mut self, groups_min: usize) -> Result<()> {
        ensure!(self.servers.brokers().await?.len() >= groups_min, "a replica group is missing");
        for nameserver in self.servers.nameservers.clone() {
            self.servers.ask(&nameserver, Command::request(request::CONTROLLER_GET_METADATA_INFO)).await?;
        }
        let members = self.run("cluster list").await?;
        for member in members.as_array().into_iter().flatten() {
            let is_trusted = member["inSet"] == true && member["doubted"] == false;
            ensure!(member["state"] == "up" && is_trusted && member["isInSync"] != false, "a member is {member}");
        }
        Ok(())
    }

    async fn check_caught_up(&mut self) -> Result<()> {
        for nameserver in self.servers.nameservers.clone() {
            let response = self.servers.ask(&nameserver, Command::request(own_request::GET_CONTROLLERS)).await?;
            let overview: Overview = serde_json::from_slice(&response.body)?;
            for (name, report) in overview.groups {
                let is_behind = report.group.is_some_and(|group| !group.marks.is_empty());
                ensure!(!is_behind || report.living.is_empty(), "{name} has a pending change");
            }
        }
        Ok(())
    }

    fn expand(&self, text: &str) -> String {
        let host = self.hosts.world.ip(self.hosts.nodes[0]);
        text.replace("{n}", &self.preparations.to_string()).replace("{host}", &host.to_string())
    }

    async fn take(&mut self, step: &Step) -> Result<()> {
        let world = self.hosts.world.clone();
        match step {
            Step::Run(line) => drop(self.run(line).await?),
            Step::Try(line) => drop(self.run(line).await),
            Step::File(path, text) => {
                let file = world.env(self.terminal).disk.open(Path::new(path), OpenMode::CreateOrOpen)?;
                file.write_at(0, text.as_bytes())?;
            }
            Step::Fill(topic) => {
                for broker in self.servers.brokers().await? {
                    self.servers.ask(master(&broker)?, SendMessage::new(topic, 0).command("filler")).await?;
                }
            }
            Step::DeadLetters(group) => {
                for broker in self.servers.brokers().await? {
                    let sent = self.servers.ask(master(&broker)?, SendMessage::new(PLAIN, 0).command("dead")).await?;
                    let (_, position) = parse_offset_message_id(sent.ext("msgId").unwrap_or_default())?;
                    self.servers.ask(master(&broker)?, requests::send_back(group, PLAIN, position.0, -1, None)).await?;
                }
                // The new topic has to reach the routes.
                world.sleep(LOOK_EVERY).await;
            }
            Step::Miss(group) => {
                for broker in self.servers.brokers().await? {
                    self.jump(master(&broker)?, group).await?;
                }
            }
            Step::Transaction(id) => {
                let half = SendMessage::new(PLAIN, 0).with("TRAN_MSG", "true").with("PGROUP", "sellers");
                let half = half.with("UNIQ_KEY", &self.expand(id)).command("half");
                let brokers = self.servers.brokers().await?;
                self.servers.ask(master(&brokers[0])?, half).await?;
            }
            Step::Restart(group) => {
                self.hosts.wanted()[*group].runs = false;
                world.sleep(STOP_FOR).await;
                self.hosts.wanted()[*group].runs = true;
                self.await_whole(GROUPS).await?;
            }
        }
        Ok(())
    }

    /// Reads a queue to its end as a pull consumer does, and then jumps over a new message.
    async fn jump(&mut self, master: &str, group: &str) -> Result<()> {
        let pull = |from| requests::Pull { commit: Some(from), ..requests::Pull::new(group, PLAIN, 0, from) }.command();
        let mut from = 0;
        loop {
            let pulled = self.servers.call(master, pull(from)).await?;
            if pulled.code == response::PULL_NOT_FOUND {
                break;
            }
            from = pulled.ext("nextBeginOffset").context("a pull was refused")?.parse()?;
        }
        let sent = self.servers.ask(master, SendMessage::new(PLAIN, 0).command("missed")).await?;
        let offset: u64 = sent.ext("queueOffset").unwrap_or_default().parse()?;
        self.servers.call(master, pull(offset + 1)).await.map(drop)
    }
}
