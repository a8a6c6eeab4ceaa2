//! A slave copies no table before its log is known to have the master's history (INV-HA-6).
//!
//! The check runs on each new connection, because another store may answer at the master's address than a moment ago.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{bail, ensure, Result};

use crate::actors::ha::{FollowState, HaState};
use crate::env::Canary;
use crate::net::{connect, ConnectionHandle, NoRequests, OwnedConnection};
use crate::proto::body::{from_slice, HaRuntimeInfo};
use crate::proto::remoting::{request, response, Command};
use crate::store::epoch::Epochs;

const RESPONSE_LIMIT: Duration = Duration::from_secs(3);
/// How long the `Replica` gets to compare the logs, and how often this looks at the outcome.
const COMPARISON_LIMIT: Duration = Duration::from_secs(3);
const LOOK_AGAIN_AFTER: Duration = Duration::from_millis(100);

/// A connection to the master at `address` over which tables may be copied. `limit` is for connecting.
pub(super) async fn connect_to_master(ha: &HaState, address: &str, limit: Duration) -> Result<OwnedConnection> {
    let (env, store) = (ha.env(), ha.store());
    let connection = OwnedConnection(connect(env, address, Arc::new(NoRequests), limit).await?);
    let until = env.clock.monotonic() + COMPARISON_LIMIT;
    // An empty log fits any master.
    while store.end() > store.min() && !env.canary(Canary::TablesBeforeHistory) {
        let theirs = epochs_of_master(ha, &connection).await?;
        let (own, following) = (ha.epochs(), ha.following());
        let is_known = match theirs.filter(|_| own.last().is_some()) {
            Some(theirs) => own.shares_one_with(&theirs),
            // Without epochs, the `Replica` compares records before it follows.
            None => following == FollowState::Following,
        };
        if is_known {
            break;
        }
        if let FollowState::Refusing(why) = following {
            bail!(why);
        }
        ensure!(env.clock.monotonic() < until, "this log is not yet known to be a copy of the master's");
        env.clock.sleep(LOOK_AGAIN_AFTER).await;
    }
    Ok(connection)
}

/// `None` of an Apache master.
async fn epochs_of_master(ha: &HaState, master: &ConnectionHandle) -> Result<Option<Epochs>> {
    let answer = master.call(&*ha.env().clock, Command::request(request::GET_BROKER_HA_STATUS), RESPONSE_LIMIT).await?;
    let told = from_slice::<HaRuntimeInfo>(&answer.body).ok().filter(|_| answer.code == response::SUCCESS);
    Ok(told.and_then(|told| Epochs::decode(told.epochs?.as_bytes()).ok()))
}
