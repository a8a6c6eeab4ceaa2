//! Every copy keeps what a stopped group is owed while its disk fills (INV-RET-3).

use std::path::PathBuf;

use super::clients::{Sent, TOPIC};
use super::log::Log;
use super::{Sites, WORKS};
use crate::disk::DriveSettings;
use crate::faults::fill;
use crate::kit::promises::OWED_KEPT;
use crate::scenarios::failover::owed::ensure;
use crate::scenarios::failover::recovery::nodes::store;
use crate::scenarios::failover::recovery::wait;
use crate::standby;
use crate::world::{NodeId, Verdict};

const STOPPED: &str = "stopped";
const MAKES_ROOM: &str = "finished messages make room";
const NAMED: &str = "a full disk names the group that holds it";

/// A machine, and the folder of its store.
type Replica = (NodeId, PathBuf);

impl Sites {
    pub(super) async fn fill_disks(&mut self) -> Verdict {
        self.clients.book().is_slow = false;
        self.sleep_ms(8_000, 12_000).await;
        self.insist(WORKS, "group create", &format!("{STOPPED} --replace")).await?;
        self.reset_to_end().await?;
        let sent_before = self.sent(0).len();
        self.sleep_ms(12_000, 16_000).await;
        // The send before it may have been stored before the reset.
        let owed = self.sent(0)[sent_before + 1];

        let mut copies = self.copies_at_hosts();
        copies.push((self.standby, standby::store("stores", &self.site.names[0])));
        self.press(&copies, &owed).await?;
        self.await_deleted(&copies, 0).await?;
        self.restart(self.master(0)).await;
        self.await_whole().await?;
        self.press(&copies, &owed).await?;

        // A copy that has grown beyond the disk's limit meanwhile would not catch up.
        copies.iter().for_each(|(node, _)| self.world.disk(*node).set_capacity(DriveSettings::SSD.capacity));
        self.await_standby().await?;
        self.lose_site_and_take_over().await?;
        let copies = self.copies_at_hosts();
        self.press(&copies, &owed).await?;
        self.reset_to_end().await?;
        self.await_deleted(&copies, owed.position).await
    }

    fn copies_at_hosts(&self) -> Vec<Replica> {
        self.hosts.iter().map(|host| (*host, store(0))).collect()
    }

    async fn reset_to_end(&self) -> Verdict {
        self.insist(WORKS, "group reset", &format!("{STOPPED} {TOPIC} --to end")).await.map(drop)
    }

    /// Fills the disks so far that forced cleaning wants the whole log, and checks that `owed` stays.
    async fn press(&mut self, copies: &[Replica], owed: &Sent) -> Verdict {
        for (node, _) in copies {
            fill(&self.world, *node, 88).await;
        }
        self.sleep_ms(12_000, 14_000).await;
        for (node, store) in copies {
            let log = Log::read(&self.world.disk(*node), store);
            let finding = format!("the log of {} begins at {}, and lacks {owed:?}", self.world.name(*node), log.begin);
            ensure(log.has(owed), OWED_KEPT, finding)?;
        }
        let is_named = async || {
            let rows = self.run("cluster health", "").await?.to_string();
            rows.contains(&format!("metaq group reset {STOPPED} {TOPIC}")).then_some(()).ok_or(rows)
        };
        wait(&self.world, NAMED, is_named).await
    }

    /// Waits until each log begins above `position`.
    async fn await_deleted(&self, copies: &[Replica], position: u64) -> Verdict {
        let is_deleted = async || {
            let keeps = |(node, store): &&Replica| Log::begin_of(&self.world.disk(*node), store) <= Some(position);
            let keeper = copies.iter().find(keeps).map(|(node, _)| self.world.name(*node));
            keeper.map_or(Ok(()), |name| Err(format!("{name} still has its log at {position}")))
        };
        wait(&self.world, MAKES_ROOM, is_deleted).await
    }
}
