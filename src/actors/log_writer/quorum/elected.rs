//! The [`Quorum`] with automatic failover: a record is confirmed once every member of the in-sync set has it.
//!
//! The same holds for changes of the tables, such as topics and groups. The master numbers them with a *stamp*, and
//! slaves report the stamp that they have saved.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::Quorum;
use crate::broker::BrokerError;
use crate::env::Published;
use crate::ha::in_sync::{InSyncSet, MasterLog};
use crate::proto::controller::{Alter, Group};
use crate::proto::ha::member::Hello;

/// How long a change of a table waits for the in-sync set. A silent slave has been removed from the set by then.
const TABLES_LIMIT: Duration = Duration::from_secs(3);

/// The in-sync set has not saved a change in time, or this broker is no longer the master.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", BrokerError::NotConfirmed)]
pub(crate) struct NotConfirmed;

/// The part of a [`Quorum`] that exists only with automatic failover.
pub(super) struct Elected {
    /// How long a slave may lag before it is removed from the in-sync set (`haMaxTimeSlaveNotCatchup`).
    lag_ms_max: u64,
    /// The in-sync set; `None` while this broker is not the master.
    set: Mutex<Option<InSyncSet>>,
    /// The highest stamp (table change number) that the whole in-sync set has saved. `None` while this broker is not
    /// the master.
    tables: Published<Option<u64>>,
    /// Wakes the `FailoverAgent` when the in-sync set may have to grow or shrink.
    review_due: Notify,
    /// Whether no master has ever confirmed the tail that the next truncation drops.
    tail_is_unconfirmed: AtomicBool,
}

impl Elected {
    pub(super) fn with<T>(&self, work: impl FnOnce(&mut InSyncSet) -> T) -> Option<T> {
        self.set.lock().as_mut().map(work)
    }

    fn confirm_tables(&self) {
        let Some(stamp) = self.with(InSyncSet::tables_replicated) else { return };
        self.tables.send_if_modified(|known| match known {
            Some(known) if *known < stamp => {
                *known = stamp;
                true
            }
            _ => false,
        });
    }
}

impl Quorum {
    /// Switches to automatic failover, in which only an in-sync set confirms records. Call it before the log writer
    /// starts.
    pub(crate) fn set_for_member(&self, lag_ms_max: u64) {
        self.0.elected.get_or_init(|| Elected {
            lag_ms_max,
            set: Default::default(),
            tables: Default::default(),
            review_due: Default::default(),
            tail_is_unconfirmed: Default::default(),
        });
        self.0.waits.store(true, Ordering::Relaxed);
    }

    /// Whether the controllers decide this broker's role.
    pub(crate) fn is_for_member(&self) -> bool {
        self.0.elected.get().is_some()
    }

    /// Sets whether the next truncation may drop the log's tail without keeping a copy in the quarantine folder.
    pub(crate) fn set_tail_is_unconfirmed(&self, is_unconfirmed: bool) {
        self.0.elected.get().inspect(|elected| elected.tail_is_unconfirmed.store(is_unconfirmed, Ordering::Release));
    }

    /// Whether the master is the only member of the in-sync set, and its own copy is enough to confirm a record.
    pub(crate) fn is_alone(&self) -> bool {
        self.with_set(|set| set.is_alone()).unwrap_or(false)
    }

    pub(crate) fn quarantines_tail(&self) -> bool {
        self.0.elected.get().is_none_or(|elected| !elected.tail_is_unconfirmed.load(Ordering::Acquire))
    }

    fn with_set<T>(&self, work: impl FnOnce(&mut InSyncSet) -> T) -> Option<T> {
        self.0.elected.get()?.with(work)
    }

    fn own(&self) -> MasterLog {
        let store = &self.0.store;
        let min_in_sync = self.0.in_sync_min.load(Ordering::Relaxed);
        MasterLog {
            min: store.min().0,
            confirmed: store.confirmed().0,
            flushed: store.flushed().0,
            end: store.end().0,
            min_in_sync,
        }
    }

    /// Starts tracking the in-sync set of `group` as its master, member `own`. The epoch begins at the end of the log.
    pub(crate) fn lead(&self, own: u64, group: Arc<Group>) {
        let Some(elected) = self.0.elected.get() else { return };
        let set = InSyncSet::new(own, group, self.0.store.end().0, elected.lag_ms_max, self.0.env.canaries());
        *elected.set.lock() = Some(set);
        elected.tables.send_modify(|known| *known = Some(0));
        elected.confirm_tables();
        self.wake_writer();
    }

    /// Gives up the in-sync set. From now on this broker confirms no record and no change of a table as a master.
    pub(crate) fn resign(&self) {
        let Some(elected) = self.0.elected.get() else { return };
        *elected.set.lock() = None;
        elected.tables.send_modify(|known| *known = None);
    }

    /// Applies a version of the replica group that the controllers have committed.
    pub(crate) fn on_group(&self, group: &Arc<Group>) {
        let Some(elected) = self.0.elected.get() else { return };
        if elected.with(|set| set.on_group(Arc::clone(group))).is_some() {
            elected.confirm_tables();
            self.wake_writer();
        }
    }

    /// Checks the slaves' lag, and returns the change of the in-sync set to request from the controllers, if any.
    pub(crate) fn desired_change(&self) -> Option<Alter> {
        let own = self.own();
        let now = self.now();
        let elected = self.0.elected.get()?;
        let desired = elected.with(|set| {
            set.on_tick(own, now);
            set.desired_change(own, now).cloned()
        });
        // The tick may have ended the wait for a joining slave.
        elected.confirm_tables();
        desired?
    }

    /// Completes when [`Quorum::desired_change`] should be called before the next tick.
    pub(crate) async fn review_due(&self) {
        match self.0.elected.get() {
            Some(elected) => elected.review_due.notified().await,
            None => std::future::pending().await,
        }
    }

    /// Records in the in-sync set that a member has the log up to `acked`. Call [`Quorum::acked`] afterwards.
    pub(crate) fn member_acked(&self, hello: &Hello, connection: u64, acked: u64) {
        let Some(elected) = self.0.elected.get() else { return };
        // Under load a slave is caught up only for moments, so check at each acknowledgement whether it may join.
        let joins = elected.with(|set| {
            set.on_acked(hello, connection, acked);
            set.is_outside(hello.id) && set.desired_change(self.own(), self.now()).is_some()
        });
        if joins == Some(true) {
            elected.review_due.notify_one();
        }
    }

    pub(super) fn member_closed(&self, connection: u64) {
        let Some(elected) = self.0.elected.get() else { return };
        elected.with(|set| set.on_closed(connection));
        elected.review_due.notify_one();
    }

    /// For how long this elected master has been unable to confirm anything.
    pub(crate) fn stuck_ms(&self) -> u64 {
        self.with_set(|set| set.stuck_ms(self.now())).unwrap_or(0)
    }

    /// Whether this elected master's own fsyncs hold up sends that its slaves could take without it.
    pub(crate) fn is_own_disk_slow(&self) -> bool {
        self.with_set(|set| set.is_own_disk_slow(self.now())).unwrap_or(false)
    }

    /// Whether the in-sync set has confirmed nothing for so long that new sends should be refused.
    pub(super) fn is_stuck(&self) -> bool {
        self.0.elected.get().is_some_and(|elected| self.stuck_ms() > 2 * elected.lag_ms_max)
    }

    /// At an elected master: its epoch, and the ids of the members that must acknowledge a write, itself included.
    pub(crate) fn counted(&self) -> Option<(i32, BTreeSet<u64>)> {
        self.with_set(|set| (set.group().epoch, set.counted().collect()))
    }

    /// Raises the stamp, the counter of table changes, after the master has saved one. Returns the new stamp, or 0 if
    /// this broker is not an elected master.
    pub(crate) fn tables_changed(&self) -> u64 {
        let stamp = self.with_set(InSyncSet::on_tables_changed).unwrap_or(0);
        self.0.elected.get().inspect(|elected| elected.confirm_tables());
        stamp
    }

    /// The stamp (number) of the last table change: 1 when an epoch begins, 0 if this broker is not an elected master.
    pub(crate) fn tables_stamp(&self) -> u64 {
        self.with_set(|set| set.stamp()).unwrap_or(0)
    }

    /// Records that member `id` has saved the table changes (topics, groups and so on) of `epoch` up to the one
    /// numbered `stamp`. `start` is a random id that changes each time that member opens its store.
    pub(crate) fn tables_saved(&self, id: u64, start: u64, epoch: i32, stamp: u64) {
        let Some(elected) = self.0.elected.get() else { return };
        let is_outside = elected.with(|set| {
            set.on_tables_saved(id, start, epoch, stamp);
            set.is_outside(id)
        });
        elected.confirm_tables();
        if is_outside == Some(true) {
            elected.review_due.notify_one();
        }
    }

    /// Completes once the whole in-sync set has saved the table change numbered `stamp`. Without automatic failover,
    /// completes at once.
    pub(crate) async fn tables_confirmed(&self, stamp: u64) -> Result<(), NotConfirmed> {
        let Some(elected) = self.0.elected.get() else { return Ok(()) };
        let mut tables = elected.tables.subscribe();
        let confirmed = tables.wait_for(|known| known.map_or(Some(false), |known| (known >= stamp).then_some(true)));
        match self.0.env.clock.timeout(TABLES_LIMIT, confirmed).await {
            Some(true) => Ok(()),
            _ => Err(NotConfirmed),
        }
    }
}
