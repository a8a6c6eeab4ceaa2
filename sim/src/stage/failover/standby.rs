//! The standby of a plan with automatic failover, and its checkers.

use std::path::Path;
use std::time::Duration;

use metaq::proto::controller::Group;
use metaq::proto::remoting::{Command, request};
use serde_json::Value;

use super::WHOLE_WITHIN;
use crate::checkers::Violation;
use crate::client::Remote;
use crate::commit_log::Segments;
use crate::faults::{DiskFate, Fault, NetFault};
use crate::inspect::same_log;
use crate::kit::operator::Operator;
use crate::plan::broker_name;
use crate::stage::Stage;
use crate::standby::{self, CATCHES_UP, STANDBY, TRUE_LAG, UNCOUNTED};
use crate::well_known::LOG;
use crate::world::{NodeId, Verdict};
use crate::{security, sometimes};

/// The member ids of standbys begin here.
const IDS_FROM: u64 = 1 << 31;
/// How long the standby is cut off at the end.
const CUT: Duration = Duration::from_secs(3);
/// The most that the clocks of two machines differ.
const SKEW: Duration = Duration::from_secs(1);
const CALL_LIMIT: Duration = Duration::from_secs(4);

impl Stage {
    /// Starts the standby, if the plan has one.
    pub(super) fn launch_standby(&self) {
        let Some(round_trip_ms) = self.layout().standby_round_trip_ms else { return };
        let node = standby::add_distant(&self.world, STANDBY, round_trip_ms);
        let stage = self.clone();
        standby::launch(&self.world, node, &self.plan, move || {
            let mut settings = stage.clients.settings_of(0);
            security::apply(&stage.world, node, &mut settings)?;
            settings.apply("enableFailover=true")?;
            for (key, value) in &stage.layout().members {
                settings.apply(&format!("{key}={value}"))?;
            }
            Ok(settings)
        });
    }

    /// Checks that no standby is a member of `group`, or among the members that its master `counts`.
    pub(super) fn lacks_standby<'a>(&self, group: &'a Group, counts: impl IntoIterator<Item = &'a u64>) -> Verdict {
        let mut ids = group.members.keys().chain(&group.set).chain(counts);
        match ids.find(|id| **id >= IDS_FROM) {
            Some(id) => Err(Violation::new(UNCOUNTED, format!("{id} is counted, and {}", self.describe(group)))),
            None => Ok(()),
        }
    }

    /// Checks that the standby catches up and is in no route, and that health says how far it is behind.
    pub(super) async fn judge_standby(&self) -> Verdict {
        let Some(node) = self.layout().standby_round_trip_ms.and_then(|_| self.world.find(STANDBY)) else {
            return Ok(());
        };
        let world = &self.world;
        // A log that shares no record with its master's is kept, and an operator has to move it away.
        if self.losses().records().any(|lost| lost.position == 0) {
            world.kill(node);
            DiskFate::Emptied.destroy_data(world, node);
            world.boot(node);
        }
        self.synchronize_clocks();
        let deadline = world.now() + WHOLE_WITHIN;
        while let Err(error) = self.command("standby wait", &[STANDBY, "--timeout", "20s"]).await {
            if world.now() > deadline {
                let copies = self.command("standby list", &[]).await.unwrap_or_default();
                return Err(Violation::new(CATCHES_UP, format!("{error:#}; the copies are {copies}")));
            }
            world.sleep(Duration::from_secs(1)).await;
        }
        let logs = || (0..self.members.len()).try_for_each(|broker| self.standby_has_log(node, broker));
        self.wait(WHOLE_WITHIN, CATCHES_UP, logs).await?;
        self.routes_lack(node).await?;
        self.health_says_behind(Duration::ZERO).await?;

        let for_us = (CUT + WHOLE_WITHIN).as_micros() as u64;
        Fault::Net(NetFault::Isolate { machine: STANDBY.to_owned(), for_us }).apply(world);
        world.sleep(CUT).await;
        self.health_says_behind(CUT - SKEW).await?;
        sometimes!("a standby was judged beside other workloads");
        Ok(())
    }

    /// Sets right the clocks that a fault has left wrong. The manual asks for that, or the lag's seconds are wrong too.
    fn synchronize_clocks(&self) {
        let time_at = |node| self.world.oscillator(node).now().0;
        for node in self.world.nodes_by_name().into_values() {
            let behind_ms = time_at(self.clients.admin) - time_at(node);
            if Duration::from_millis(behind_ms.unsigned_abs()) > SKEW {
                self.world.shift_clock(node, behind_ms);
            }
        }
    }

    fn standby_has_log(&self, node: NodeId, broker: usize) -> Result<(), String> {
        let segments = |node, log: &Path| -> Segments {
            let disk = self.world.disk(node);
            let read = |name: String| Some((name.clone(), disk.peek_cached(&log.join(name), 0, usize::MAX)?));
            disk.peek_names(log).into_iter().filter_map(read).collect()
        };
        let name = broker_name(broker);
        let own = segments(node, &standby::store("stores", &name).join("commitlog"));
        let theirs = segments(self.present_master(broker), Path::new(LOG));
        same_log(&theirs, &own, false).map_err(|at| format!("its copy of {name} differs at {at}"))
    }

    /// A standby's brokers listen at the loopback address.
    async fn routes_lack(&self, node: NodeId) -> Verdict {
        for address in self.nameservers() {
            let mut nameserver = Remote::new(self.world.env(self.clients.admin), &address);
            let answer = nameserver.call(Command::request(request::GET_BROKER_CLUSTER_INFO), CALL_LIMIT).await;
            let answer = answer.map_err(|error| Violation::new(UNCOUNTED, format!("{address}: {error}")))?;
            let brokers = String::from_utf8_lossy(&answer.body);
            if brokers.contains("127.0.0.1:") || brokers.contains(&format!("{}:", self.world.ip(node))) {
                return Err(Violation::new(UNCOUNTED, format!("{address} lists {brokers}")));
            }
        }
        Ok(())
    }

    /// Checks that health has a row for each copy, which is no warning and says that it is at least `least` behind.
    async fn health_says_behind(&self, least: Duration) -> Verdict {
        let rows = self.command("cluster health", &[]).await;
        let rows = rows.map_err(|error| Violation::new(TRUE_LAG, format!("{error:#}")))?;
        let rows = Vec::from_iter(rows.as_array().into_iter().flatten().filter(|row| row["kind"] == "standby"));
        let is_true = |row: &&Value| {
            let behind = row["what"].as_str().and_then(|what| what.strip_prefix("the standby is "));
            let seconds = behind.and_then(|rest| rest.split(' ').next()?.parse::<u64>().ok());
            row["state"] == "ok" && seconds.is_some_and(|seconds| seconds >= least.as_secs())
        };
        if rows.len() == self.members.len() && rows.iter().all(is_true) {
            return Ok(());
        }
        let finding = format!("it is at least {least:?} behind, and health has {}", serde_json::json!(rows));
        Err(Violation::new(TRUE_LAG, finding))
    }

    async fn command(&self, command: &str, words: &[&str]) -> anyhow::Result<Value> {
        Operator::of(self).run(command, words).await
    }
}
