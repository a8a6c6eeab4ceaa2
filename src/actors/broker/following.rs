//! Whom a slave follows, and the fencing of a master.

use std::sync::{Arc, Mutex};

use super::promotion_record::forget_role;
use super::slave_sync::SlaveSyncHandle;
use crate::actors::ha::Leader;
use crate::actors::state::{lock, Node, Replication, Tables};
use crate::broker::Effect;
use crate::env::Millis;
use crate::nameserver::Master;

/// How long a slave does not follow a master that another slave is to replace, in ms. If that comes to nothing the slave
/// follows again.
const SHUN_MS: i64 = 60_000;

pub(crate) struct Following {
    pub node: Arc<Node>,
    pub tables: Arc<Tables>,
    pub replication: Arc<Replication>,
    pub slave_sync: SlaveSyncHandle,
    /// The master that this slave follows.
    followed: Mutex<Option<Master>>,
    /// One that it does not follow until then, with its state version.
    shunned: Mutex<Option<(Master, Millis, i64)>>,
}

impl Following {
    pub(crate) fn new(node: &Arc<Node>, tables: &Arc<Tables>, replication: &Arc<Replication>) -> Arc<Following> {
        let (node, tables, replication) = (Arc::clone(node), Arc::clone(tables), Arc::clone(replication));
        let (slave_sync, followed, shunned) = Default::default();
        Arc::new(Following { node, tables, replication, slave_sync, followed, shunned })
    }

    /// The NameServers name this master of the broker's name; a slave follows it. Where its log comes from
    /// `haMasterAddress` may say, until a promotion replaces the master that it was written for.
    pub(crate) fn follow(&self, master: &Master) {
        *lock(&self.followed) = Some(master.clone());
        let replaced = lock(&self.shunned).as_ref().is_some_and(|(left, ..)| left.address != master.address);
        let leader = match self.node.settings().config.ha_master_address.as_str() {
            set if !set.is_empty() && !replaced => Leader { ha_address: set.to_owned(), address: None },
            _ => Leader { ha_address: master.ha_address.clone(), address: Some(master.address.clone()) },
        };
        self.replication.replica.follow(Some(leader));
        self.slave_sync.follow(master.address.clone());
    }

    /// Another slave is to become the master: the one followed now is left, and not followed again for [`SHUN_MS`], even if
    /// NameServers still name it. When this returns nothing of its log comes any more.
    pub(crate) async fn leave_master_as_of(&self, state_version: i64) {
        let state_version = state_version.max(self.replication.group.get().state_version);
        let until = self.node.now().plus(SHUN_MS);
        let left = lock(&self.followed).take();
        if let Some(master) = left {
            tracing::info!(master = master.address, "this slave leaves its master: another slave is to take its place");
            *lock(&self.shunned) = Some((master, until, state_version));
        }
        self.replication.replica.stop().await;
        self.tables.submit(vec![Effect::Register]);
    }

    /// The master that is not to be followed at present.
    pub(crate) fn shunned(&self) -> Option<Master> {
        let shunned = lock(&self.shunned);
        shunned.as_ref().filter(|(_, until, _)| self.node.now() < *until).map(|(master, ..)| master.clone())
    }

    /// The broker at `master` says that it is the master with `state_version`. If that is newer than that of the one that was
    /// left there, it is another master and may be followed: `true`.
    pub(crate) fn end_shun(&self, master: &Master, state_version: i64) -> bool {
        let mut shunned = lock(&self.shunned);
        let replaced = shunned.as_mut().filter(|(left, _, version)| left == master && state_version > *version);
        replaced.map(|(_, until, _)| *until = Millis(i64::MIN)).is_some()
    }

    /// Another broker was promoted to be the master of this one's name: this one takes no messages any more, which nobody
    /// else would have. `true` if it took some until now.
    pub(crate) fn superseded(&self, by: &str) -> bool {
        let fenced = self.node.role.fence();
        if fenced {
            forget_role(&self.node.env, &self.node.settings().config);
            tracing::error!(
                broker = self.node.settings().config.broker_name,
                by,
                "another broker was promoted to be the master of this name: this one takes no messages any more; start it as a slave"
            );
        }
        fenced
    }

    /// The master that this slave follows, or followed last.
    pub(crate) fn followed(&self) -> Option<Master> {
        let shunned = || lock(&self.shunned).as_ref().map(|(master, ..)| master.clone());
        lock(&self.followed).clone().or_else(shunned)
    }
}
