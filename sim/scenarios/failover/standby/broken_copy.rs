//! One copy of a standby cannot start, and the other goes on.

use metaq::env::Disk;

use super::log::Log;
use super::{Sites, WORKS};
use crate::disk::disk_of;
use crate::scenarios::failover::recovery::wait;
use crate::sometimes;
use crate::standby::{self, STANDBY};
use crate::world::Verdict;

const GOES_ON: &str = "a standby goes on with its other copies";

impl Sites {
    /// Breaks one copy for the time of an election in the other replica group, and repairs it while the standby runs.
    pub(super) async fn break_copy(&mut self) -> Verdict {
        self.await_standby().await?;
        let broken = self.random.below(2) as usize;
        let other = 1 - broken;
        let lock = standby::store("stores", &self.site.names[broken]).join("lock");
        self.world.kill(self.standby);
        let disk = disk_of(&self.world, self.standby);
        disk.remove_file(&lock).and_then(|()| disk.create_dir_all(&lock)).expect("a store has this file");
        self.world.boot(self.standby);

        self.restart(self.master(other)).await;
        self.await_whole().await?;
        self.sleep_ms(1_000, 5_000).await;
        let newest = self.sent(other).pop().expect("the producer has sent");
        let store = standby::store("stores", &self.site.names[other]);
        let goes_on = async || {
            let copies = self.run("standby list", "").await?;
            let has_newest = Log::read(&self.world.disk(self.standby), &store).has(&newest);
            let holds = has_newest && copies[broken]["state"] == "failing" && copies[other]["state"] == "copying";
            holds.then_some(()).ok_or_else(|| format!("it should have {newest:?}, and the copies are {copies}"))
        };
        wait(&self.world, GOES_ON, goes_on).await?;
        self.insist(WORKS, "cluster may-stop", STANDBY).await?;
        sometimes!("a standby went on beside a copy that failed");

        disk_of(&self.world, self.standby).remove_dir_all(&lock).expect("the folder is there");
        self.await_standby().await
    }
}
