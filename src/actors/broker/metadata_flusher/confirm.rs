//! With automatic failover, a master's change of a table is acknowledged once the whole in-sync set has saved it
//! (INV-FO-8).

use std::sync::Arc;

use futures::future::{BoxFuture, FutureExt, Shared};
use tokio::sync::oneshot;

use super::{FlusherArguments, Submission};
use crate::actors::broker::slave_sync::stamps::stamp;
use crate::actors::log_writer::NotConfirmed;
use crate::actors::state::{Done, NotApplied};
use crate::broker::Effect;
use crate::broker::role::MASTER_ID;
use crate::env::{Canary, spawn};

/// The in-sync set's acknowledgement of the table changes in one commit of the flusher. `None` if none is needed.
pub(super) struct Confirmation(Option<Shared<BoxFuture<'static, Result<(), NotConfirmed>>>>);

/// Whether `effect` resets offsets or deletes something, which slaves must copy at once.
fn is_reset(effect: &Effect) -> bool {
    use Effect::{DropQueues, ForgetGroupOffsets, ForgetTopicOffsets, PersistOffsets};
    matches!(effect, PersistOffsets | DropQueues { .. } | ForgetTopicOffsets { .. } | ForgetGroupOffsets { .. })
}

fn is_change(effect: &Effect) -> bool {
    use Effect::{PersistCommits, PersistGroups, PersistLocks, PersistModes, PersistTopics};
    matches!(effect, PersistTopics | PersistGroups | PersistModes | PersistLocks | PersistCommits) || is_reset(effect)
}

impl Confirmation {
    /// Raises the master's counter of table changes (the stamp) for the changes just applied. Then waits in the
    /// background until the in-sync set has saved the tables up to that stamp.
    pub(super) fn begin(parts: &FlusherArguments, applied: &[Submission]) -> Confirmation {
        let FlusherArguments { node, tables, replication, .. } = parts;
        let effects = || applied.iter().flat_map(|submission| &submission.effects);
        // Test the broker id, not the role. A deposed master still has id 0, and its last changes must wait for the
        // in-sync set too, so that they fail.
        let has_led = node.member().is_some() && node.role.broker_id() == MASTER_ID;
        if !has_led || !effects().any(is_change) {
            return Confirmation(None);
        }
        if effects().any(is_reset) {
            tables.on_reset();
        }
        let topics = tables.topics().saved_changes();
        let locks = tables.locks().saved_changes();
        let stamped = stamp(replication);
        let tables = Arc::clone(tables);
        let is_awaited = !node.env.canary(Canary::TablesNotAwaited);
        let confirmed = async move {
            if is_awaited {
                stamped.await?;
            }
            tables.topics().on_confirmed(topics);
            tables.locks().on_confirmed(locks);
            Ok(())
        };
        let confirmed = confirmed.boxed().shared();
        spawn(confirmed.clone().map(drop));
        Confirmation(Some(confirmed))
    }

    /// Wraps `done`, so that it receives success for `effects` only after the in-sync set has acknowledged them.
    pub(super) fn hold(&self, effects: &[Effect], done: Done) -> Done {
        let Some(confirmed) = self.0.clone().filter(|_| effects.iter().any(is_change)) else { return done };
        let (held, outcome) = oneshot::channel::<Result<(), NotApplied>>();
        spawn(async move {
            let Ok(outcome) = outcome.await else { return };
            let outcome = match outcome {
                Ok(()) => confirmed.await.map_err(|NotConfirmed| NotApplied::NotConfirmed),
                failed => failed,
            };
            let _ = done.send(outcome);
        });
        held
    }
}
