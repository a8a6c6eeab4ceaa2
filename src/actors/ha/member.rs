//! The part of [`HaState`] that exists only with automatic failover. The `Replica` and the `FailoverAgent` share it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI32, Ordering};

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::{HaState, StandbyCopy};
use crate::env::Millis;
use crate::proto::PhysicalOffset;
use crate::proto::ha::member::Hello;
use crate::store::epoch::Epochs;

/// The parameters from the controllers that a slave needs to follow an elected master.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Followed {
    pub hello: Hello,
    /// The last epoch whose master may have lacked acknowledged messages. If this log ends in that epoch or a later
    /// one, records that the master lacks were never acknowledged, and can be truncated without keeping a copy.
    pub unsure_epoch: i32,
    /// The epoch of the last forced election, in which an operator accepted the loss of records from older epochs.
    pub forced_epoch: i32,
    /// Whether this slave is in the in-sync set, and so has saved every confirmed change of its group's settings.
    pub is_in_set: bool,
    /// This slave has saved other delay levels than the ones that it runs with.
    pub has_pending_levels: bool,
}

/// How far a slave has adopted the settings that its replica group shares, since it opened its store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum SettingsCopy {
    /// No master has sent the settings yet.
    #[default]
    NotReceived,
    /// The settings are saved, but the store was opened with other values.
    AwaitsReopening,
    /// The slave runs with the settings that its first master sent.
    InEffect,
}

#[derive(Default)]
pub(super) struct MemberState {
    /// The setting `brokerHeartbeatInterval`.
    pub beat_ms: u64,
    standby: Option<Arc<StandbyCopy>>,
    followed: Mutex<Option<Followed>>,
    /// When the master last sent anything. `None` while no connection is open.
    heard: Mutex<Option<Millis>>,
    left_behind: Mutex<Option<PhysicalOffset>>,
    has_fetched: AtomicBool,
    settings_copy: Mutex<SettingsCopy>,
    /// The last epoch in which this slave has compared its delay levels (`messageDelayLevel`) with the master's, and
    /// found that it may go on replicating with the levels that it runs with.
    levels_checked_epoch: AtomicI32,
    /// While set, the master's tables (topics, groups and so on) are not copied, because the `Replica` must first
    /// compare this log with the master's.
    tables_await_comparison: AtomicBool,
    turned: Notify,
}

impl HaState {
    /// Switches replication to automatic failover. Call it before replication starts.
    pub(crate) fn set_for_member(&self, beat_ms: u64, lag_ms_max: u64, standby: Option<Arc<StandbyCopy>>) {
        self.member_cell().get_or_init(|| MemberState { beat_ms, standby, ..MemberState::default() });
        self.quorum().set_for_member(lag_ms_max);
    }

    pub(super) fn member(&self) -> Option<&MemberState> {
        self.member_cell().get()
    }

    pub(super) fn standby(&self) -> Option<&StandbyCopy> {
        self.member()?.standby.as_deref()
    }

    /// Sets the parameters that the `Replica` uses at its next `Follow`.
    pub(crate) fn set_followed(&self, followed: Followed) {
        self.member().inspect(|member| *member.followed.lock() = Some(followed));
        self.set_tables_await_comparison(false);
    }

    pub(super) fn followed(&self) -> Option<Followed> {
        *self.member()?.followed.lock()
    }

    /// Records when the master last sent anything; `None` when the connection has ended.
    pub(super) fn set_heard_master(&self, heard: Option<Millis>) {
        let Some(member) = self.member() else { return };
        if std::mem::replace(&mut *member.heard.lock(), heard).is_some() != heard.is_some() {
            member.turned.notify_one();
        }
    }

    pub(crate) fn heard_master(&self) -> Option<Millis> {
        *self.member()?.heard.lock()
    }

    /// Completes when a connection to the master has begun or ended.
    pub(crate) async fn turned(&self) {
        match self.member() {
            Some(member) => member.turned.notified().await,
            None => std::future::pending().await,
        }
    }

    pub(super) fn set_left_behind(&self, from: PhysicalOffset) {
        self.member().inspect(|member| *member.left_behind.lock() = Some(from));
    }

    /// The position from which the master lacks records that are confirmed here. Truncating them needs the store to be
    /// reopened.
    pub(crate) fn left_behind(&self) -> Option<PhysicalOffset> {
        *self.member()?.left_behind.lock()
    }

    pub(super) fn set_has_fetched(&self) {
        self.member().inspect(|member| member.has_fetched.store(true, Ordering::Release));
    }

    /// Whether lost segments were fetched from the master. Putting them back needs the store to be reopened.
    pub(crate) fn has_fetched(&self) -> bool {
        self.member().is_some_and(|member| member.has_fetched.load(Ordering::Acquire))
    }

    pub(crate) fn set_settings_copy(&self, copy: SettingsCopy) {
        self.member().inspect(|member| *member.settings_copy.lock() = copy);
        self.signal().notify();
    }

    pub(crate) fn settings_copy(&self) -> SettingsCopy {
        self.member().map(|member| *member.settings_copy.lock()).unwrap_or_default()
    }

    pub(crate) fn set_tables_await_comparison(&self, awaits: bool) {
        let Some(member) = self.member() else { return };
        let awaited = member.tables_await_comparison.swap(awaits, Ordering::AcqRel);
        if awaits && !awaited {
            self.signal().notify();
        }
    }

    pub(super) fn tables_await_comparison(&self) -> bool {
        self.member().is_some_and(|member| member.tables_await_comparison.load(Ordering::Acquire))
    }

    pub(crate) fn set_levels_checked(&self, epoch: i32) {
        let Some(member) = self.member() else { return };
        let is_new = member.levels_checked_epoch.swap(epoch, Ordering::AcqRel) != epoch;
        if is_new && self.followed().is_some_and(|followed| followed.has_pending_levels) {
            self.signal().notify();
        }
    }

    pub(crate) fn are_levels_checked(&self, epoch: i32) -> bool {
        self.member().is_some_and(|member| member.levels_checked_epoch.load(Ordering::Acquire) == epoch)
    }

    /// Like [`HaState::begin_epoch`], but with the epoch number that the controllers have assigned.
    pub(crate) async fn begin_elected_epoch(&self, end: PhysicalOffset, number: i32) -> Result<(), String> {
        let mut epochs = Epochs::clone(&self.epochs());
        if let Some(last) = epochs.last().filter(|last| last.number >= number) {
            return Err(format!(
                "this log already has epoch {}, so it cannot begin the elected epoch {number}",
                last.number
            ));
        }
        epochs.begin_numbered(end, number);
        self.save_epochs(epochs).await.map_err(|error| error.to_string())
    }
}
