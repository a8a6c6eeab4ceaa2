//! What happens while the first site serves.

use std::time::Duration;

use metaq::proto::remoting::response;

use super::clients::TOPIC;
use super::log::Log;
use super::{FORGOTTEN, KEPT, Sites, WORKS};
use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::requests::SendMessage;
use crate::net::{LinkState, PortFilter};
use crate::payload::body_of;
use crate::scenarios::failover::owed::ensure;
use crate::scenarios::failover::recovery::nodes::{GROUPS, store};
use crate::scenarios::failover::recovery::wait;
use crate::sometimes;
use crate::standby::{self, CATCHES_UP, STANDBY, UNCOUNTED};
use crate::well_known::HA_PORT;
use crate::world::{NodeId, Verdict};

/// Twice `fileReservedTime`.
const AGE_MS: i64 = 2 * 3_600_000;
/// Shorter than the fsyncs between the two renames of a replacement.
const LOOK_EVERY: Duration = Duration::from_micros(500);
const REPLACED_WITHIN: Duration = Duration::from_secs(40);
/// Less than the pause before a retry, so that the first site delivers none of those that the standby lacks.
const LOG_HELD_UP: Duration = Duration::from_secs(4);

impl Sites {
    /// Up to three faults. The cluster is whole before each, so it loses nothing.
    pub(super) async fn disturb(&mut self) -> Verdict {
        self.sleep_ms(2_000, 4_000).await;
        for _ in 0..self.random.between(1, 3) {
            self.await_whole().await?;
            match self.random.below(4) {
                0 => self.restart(self.master(0)).await,
                1 => self.restart(self.standby).await,
                2 => self.leave_master_with_standby().await?,
                _ => self.send_without_standby().await?,
            }
            self.sleep_ms(0, 2_000).await;
        }
        Ok(())
    }

    pub(super) async fn restart(&mut self, node: NodeId) {
        self.crash(node);
        self.sleep_ms(100, 2_500).await;
        self.world.boot(node);
    }

    /// Cuts `node` off from the first site's other hosts, or ends that.
    fn set_cut(&self, node: NodeId, is_cut: bool) {
        let others = self.hosts.iter().copied().filter(|host| *host != node);
        for (from, to) in others.flat_map(|host| [(node, host), (host, node)]) {
            match is_cut {
                true => self.world.shut_link(from, to, LinkState::Cut, "cut"),
                false => self.world.open_link(from, to, LinkState::Cut, "cut"),
            }
        }
    }

    async fn is_acknowledged_by(&self, host: NodeId) -> bool {
        let mut remote = Remote::new(self.world.env(self.node), self.site.address(host, 0).to_string());
        let send = SendMessage::new(TOPIC, 0).command(body_of(self.world.next_message(), 20));
        remote.call(send, Duration::from_secs(3)).await.is_ok_and(|answer| answer.code == response::SUCCESS)
    }

    /// The standby then copies records that are never confirmed.
    async fn leave_master_with_standby(&mut self) -> Verdict {
        let master = self.master(0);
        self.set_cut(master, true);
        let finding = "a master that reaches only the standby has acknowledged a send";
        ensure(!self.is_acknowledged_by(master).await, UNCOUNTED, finding)?;
        self.set_cut(master, false);
        Ok(())
    }

    async fn send_without_standby(&mut self) -> Verdict {
        self.set_cut(self.standby, true);
        ensure(self.is_acknowledged_by(self.master(0)).await, UNCOUNTED, "a send fails while the standby is cut off")?;
        self.sleep_ms(500, 3_000).await;
        self.set_cut(self.standby, false);
        Ok(())
    }

    /// In two of three runs the standby gets no more log before the loss, but still the tables and offsets.
    pub(super) async fn let_standby_fall_behind(&mut self) {
        if self.plan.seed % 3 == 2 {
            return;
        }
        self.sleep_ms(0, 3_000).await;
        for host in &self.hosts {
            let filter = PortFilter { client: self.standby, server: *host, port: HA_PORT, drops_responses: true };
            self.world.network().add_filter(filter);
        }
        self.world.sleep(LOG_HELD_UP).await;
    }

    /// Cuts the standby off until the master has deleted what it lacks. Seeds take in turn how far it gets afterwards.
    pub(super) async fn outrun_standby(&mut self) -> Verdict {
        let name = self.site.names[0].clone();
        let [present, new, old] = ["stores", "new", "old"].map(|folder| standby::store(folder, &name));
        let disk = self.world.disk(self.standby);
        self.sleep_ms(1_000, 2_000).await;
        self.set_cut(self.standby, true);
        // Retention keeps the segments of retries that are not due yet.
        self.clients.book().is_slow = false;
        self.sleep_ms(6_000, 7_000).await;
        let kept = Log::read(&disk, &present);
        self.world.nodes_by_name().into_values().for_each(|node| self.world.shift_clock(node, AGE_MS));
        if self.random.chance(300) {
            self.restart(self.standby).await;
        }
        let is_outrun = async || {
            let begin = Log::begin_of(&self.world.disk(self.master(0)), &store(0));
            (begin > Some(kept.end)).then_some(()).ok_or_else(|| format!("the master's log begins at {begin:?}"))
        };
        wait(&self.world, WORKS, is_outrun).await?;
        let newest = self.sent(0).pop().expect("the producer has sent");
        self.set_cut(self.standby, false);

        let turn = self.plan.seed / 2 % 4;
        let after_new = Duration::from_millis(self.random.below(1_000));
        let deadline = self.world.now() + REPLACED_WITHIN;
        let mut new_since = None;
        let mut has_crashed = false;
        loop {
            let is_between = disk.peek_names(&present).is_empty() && !disk.peek_names(&old).is_empty();
            let used = if is_between { &new } else { &present };
            if Log::begin_of(&disk, used) != Some(kept.begin) {
                let finding = format!("it no longer has its log from {} on, and lacks {newest:?}", kept.begin);
                ensure(Log::read(&disk, used).has(&newest), KEPT, finding)?;
                if !is_between {
                    self.sleep_ms(0, 2_000).await;
                    return Ok(());
                }
            }
            new_since = new_since.or((!disk.peek_names(&new).is_empty()).then(|| self.world.now()));
            let is_filling = new_since.is_some_and(|since| self.world.now() > since + after_new);
            match turn {
                1 if is_between => {
                    sometimes!("a site was lost between the two renames of a replacement");
                    self.crash(self.standby);
                    return Ok(());
                }
                2 if is_filling => {
                    self.set_cut(self.standby, true);
                    return Ok(());
                }
                3 if !has_crashed && (is_between || is_filling) => {
                    has_crashed = true;
                    self.restart(self.standby).await;
                }
                _ if self.world.now() > deadline => {
                    let copies = self.run("standby list", "").await;
                    return Err(Violation::new(CATCHES_UP, format!("the copy is not replaced: {copies:?}")));
                }
                _ => {}
            }
            self.world.sleep(LOOK_EVERY).await;
        }
    }

    /// The standby is listed again when it returns.
    pub(super) async fn forget_standby(&mut self) -> Verdict {
        let outcome = self.run("standby forget", STANDBY).await;
        ensure(outcome.as_ref().is_err_and(|why| why.contains("stop it first")), FORGOTTEN, format!("{outcome:?}"))?;
        self.crash(self.standby);
        self.insist(FORGOTTEN, "standby forget", STANDBY).await?;
        let copies = self.insist(FORGOTTEN, "standby list", "").await?;
        ensure(copies.as_array().is_some_and(Vec::is_empty), FORGOTTEN, format!("the cluster still lists {copies}"))?;
        self.world.boot(self.standby);
        Ok(())
    }

    /// Restarts the hosts in turn with a second replica group.
    pub(super) async fn found_group(&mut self) -> Verdict {
        for host in self.hosts.clone() {
            self.site.board().groups = GROUPS;
            self.world.kill(host);
            self.world.boot(host);
            self.sleep_ms(1_500, 2_500).await;
        }
        self.await_whole().await?;
        self.start_clients(1).await
    }
}
