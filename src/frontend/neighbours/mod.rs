//! What a master does because its cluster has other replica groups. One task does it, in rounds, and asks other servers only
//! while one of these jobs is open:
//!
//! | module | job |
//! | --- | --- |
//! | [`first_users`] | A new replica group copies the cluster's users. |
//! | [`catch_up`] | It makes the changes that it has missed. |
//! | [`late_queues`] | The groups that consume a topic elsewhere get offsets here. |
//! | [`key_lists`] | An ordered topic without a list of queues gets one. |

mod catch_up;
mod first_users;
mod key_lists;
mod late_queues;
mod survey;

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use futures::future::select;

use self::key_lists::KeyLists;
use self::late_queues::LateQueues;
use crate::actors::broker::registration::RegistrarHandle;
use crate::actors::state::{Log, Node, Replication, Tables};
use crate::env::Millis;
use crate::store::Trouble;

/// Between two rounds, unless the task is woken.
const PAUSE: Duration = Duration::from_secs(1);
/// The same after a job has failed, until that is logged. Clients may wait for users or topics.
const URGENT_PAUSE: Duration = Duration::from_millis(200);

/// A job may fail for so many ms before that is logged. Replica groups that start together wait for each other.
const PATIENCE_MS: u64 = 5_000;

/// The parts of a run that the task uses.
pub(crate) struct Parts {
    pub node: Arc<Node>,
    pub log: Arc<Log>,
    pub tables: Arc<Tables>,
    pub replication: Arc<Replication>,
    pub registrar: RegistrarHandle,
}

/// The task's state.
pub(crate) struct Rounds {
    parts: Parts,
    catch_up: catch_up::CatchUp,
    late_queues: LateQueues,
    key_lists: KeyLists,
    failing_since: Option<Millis>,
    trouble: Trouble,
}

impl Rounds {
    pub(crate) fn new(parts: Parts) -> Rounds {
        Rounds {
            parts,
            catch_up: catch_up::CatchUp::default(),
            late_queues: LateQueues::default(),
            key_lists: KeyLists::default(),
            failing_since: None,
            trouble: Trouble::default(),
        }
    }

    /// Gives a new master its users, if it can be done now. It is repeated in each round.
    pub(crate) async fn settle_users(&mut self) -> Result<()> {
        if !self.parts.node.role.takes_writes() || !self.parts.node.access.table().is_provisional {
            return Ok(());
        }
        first_users::settle(&self.parts, survey::others(&self.parts).await).await
    }

    /// Never returns.
    pub(crate) async fn run(mut self) {
        let node = Arc::clone(&self.parts.node);
        let tables = Arc::clone(&self.parts.tables);
        loop {
            let waiting = tables.neighbours.begin_round();
            if node.role.takes_writes() {
                let outcome = self.round().await;
                self.note(outcome);
            }
            drop(waiting);
            let is_urgent = self.failing_since.is_some() && !self.trouble.lasts();
            select(pin!(tables.neighbours.woken()), node.env.clock.sleep(if is_urgent { URGENT_PAUSE } else { PAUSE }))
                .await;
        }
    }

    fn note(&mut self, outcome: Result<()>) {
        let now = self.parts.node.now();
        self.failing_since = self.failing_since.or(Some(now)).filter(|_| outcome.is_err());
        if self.failing_since.is_none_or(|since| now.since(since) >= PATIENCE_MS) {
            self.trouble.note("catch up with the other replica groups", &outcome.map_err(|error| format!("{error:#}")));
        }
    }

    /// A job that fails does not hold up the next.
    async fn round(&mut self) -> Result<()> {
        let users = self.settle_users().await;
        let pending_changes = self.catch_up.round(&self.parts).await;
        self.late_queues.round(&self.parts).await;
        let lists = self.key_lists.round(&self.parts).await;
        users.and(pending_changes).and(lists)
    }
}
