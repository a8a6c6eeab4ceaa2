//! Checks that a slave's log and its master's have a common history, before the slave copies any table (INV-HA-6).
//!
//! The check runs on each new connection, because a broker with another store may have taken the master's address.

use std::sync::{Arc, Weak};
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use parking_lot::Mutex;

use crate::actors::ha::{FollowState, HaState};
use crate::env::{Canary, Retry};
use crate::net::{ConnectionHandle, OwnedConnection, Remote, RemoteLimits};
use crate::proto::body::{HaRuntimeInfo, from_slice};
use crate::proto::remoting::{Command, request, response};
use crate::store::epoch::Epochs;

const RESPONSE_LIMIT: Duration = Duration::from_secs(3);
/// How long the check waits for the `Replica` actor to compare this log with the master's.
const COMPARISON_LIMIT: Duration = Duration::from_secs(3);

/// A connection to a master, over which tables may be copied.
pub(super) struct MasterConnection {
    ha: HaState,
    remote: Remote,
    /// The last connection that has passed the check for a common log history.
    checked: Mutex<Weak<OwnedConnection>>,
}

impl MasterConnection {
    /// Creates the connection lazily. `limit` is the connect timeout.
    pub(super) fn new(ha: &HaState, address: &str, limit: Duration) -> MasterConnection {
        let remote = Remote::new(ha.env(), address, RemoteLimits::connect_within(limit));
        MasterConnection { ha: ha.clone(), remote, checked: Mutex::default() }
    }

    pub(super) fn address(&self) -> &str {
        self.remote.address()
    }

    /// Returns the connection, and whether it is new. A new one must first pass the check for a common log history.
    pub(super) async fn open(&self) -> Result<(Arc<OwnedConnection>, bool)> {
        let connection = self.remote.connection().await.map_err(anyhow::Error::msg)?;
        let is_new = !self.checked.lock().ptr_eq(&Arc::downgrade(&connection));
        if is_new {
            check_history(&self.ha, &connection).await.inspect_err(|_| self.close())?;
            *self.checked.lock() = Arc::downgrade(&connection);
        }
        Ok((connection, is_new))
    }

    /// Closes the connection after a failed request. The next `open` reconnects.
    pub(super) fn close(&self) {
        self.remote.disconnect();
    }
}

async fn check_history(ha: &HaState, connection: &ConnectionHandle) -> Result<()> {
    let env = ha.env();
    let store = ha.store();
    let mut retry = Retry::every(&env.clock, Duration::from_millis(100)).within(COMPARISON_LIMIT);
    // An empty log is compatible with any master.
    while store.end() > store.min() && !env.canary(Canary::TablesBeforeHistory) {
        let theirs = epochs_of_master(ha, connection).await?;
        let own = ha.epochs();
        let following = ha.following();
        let is_known = match theirs.filter(|_| own.last().is_some()) {
            Some(theirs) => own.shares_one_with(&theirs),
            // Without epochs, the `Replica` compares records before it follows.
            None => following == FollowState::Following,
        };
        if is_known {
            break;
        }
        ha.set_tables_await_comparison(true);
        if let FollowState::Refusing(why) = following {
            bail!(why);
        }
        ensure!(!retry.is_over(), "this log is not yet known to be a copy of the master's");
        retry.pause().await;
    }
    ha.set_tables_await_comparison(false);
    Ok(())
}

/// Fetches the epochs of the master's log. `None` for an Apache master, which has none.
async fn epochs_of_master(ha: &HaState, master: &ConnectionHandle) -> Result<Option<Epochs>> {
    let answer = master.call(&*ha.env().clock, Command::request(request::GET_BROKER_HA_STATUS), RESPONSE_LIMIT).await?;
    let info = from_slice::<HaRuntimeInfo>(&answer.body).ok().filter(|_| answer.code == response::SUCCESS);
    Ok(info.and_then(|info| Epochs::decode(info.epochs?.as_bytes()).ok()))
}
