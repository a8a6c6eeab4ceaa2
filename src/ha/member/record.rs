//! A store's identity in its replica group (`config/member.json`), and how that decides the broker's start.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::config::broker::{BrokerRole, BrokerSettings};
use crate::proto::body::config_files::ConfigFile;
use crate::proto::controller::{Group, Recovery};

/// The layout of the file that this release writes.
pub(crate) const FORMAT: u32 = 1;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct MemberRecord {
    pub format: u32,
    /// The store's identity: a random number chosen when the file is created.
    pub store: u64,
    pub stage: Stage,
    /// The replica group's id, set together with the member's `id` once the controllers have admitted this store.
    pub group: Option<u64>,
    pub id: Option<u64>,
    /// The replica group's version at the last change of `members`. Controllers that have lost their files rebuild the
    /// group from this version and `members`.
    pub version: u64,
    pub members: BTreeSet<u64>,
    /// The last known start of the log. If the log begins later when the broker starts, the disk has lost a segment.
    pub oldest: u64,
    /// The broker's last clean shutdown, if any.
    pub clean: Option<CleanStop>,
    /// Set by `metaq store recover`, until this store has founded its new group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery: Option<Recovery>,
    /// The ids of the groups that this member's group was recovered from, the latest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_groups: Vec<u64>,
}

/// How far the broker has got in switching to automatic failover, or back to manual promotion.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Stage {
    /// The broker ran without automatic failover, and keeps its role until the controllers take over its replica group.
    MovingIn,
    /// The controllers decide the broker's role.
    #[default]
    Member,
    /// The replica group went back to manual promotion while this broker was the master.
    ReleasedMaster,
    /// The replica group went back to manual promotion while this broker was a slave.
    ReleasedSlave,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CleanStop {
    pub start: u64,
    /// The end of the log at the shutdown.
    pub end: u64,
}

impl ConfigFile for MemberRecord {
    const NAME: &'static str = "member.json";
}

impl MemberRecord {
    /// The record of a store that is to found its group anew, under the identity `store`.
    #[cfg(feature = "operations")]
    pub(crate) fn of_founder(store: u64, recovery: Recovery) -> MemberRecord {
        MemberRecord { format: FORMAT, store, recovery: Some(recovery), ..MemberRecord::default() }
    }

    pub(crate) fn is_released(&self) -> bool {
        matches!(self.stage, Stage::ReleasedMaster | Stage::ReleasedSlave)
    }

    /// Returns this record, updated for member `id` of `group`. `log_min` is the start of the member's log.
    pub(super) fn as_member_of(&self, group: &Group, id: u64, log_min: u64) -> MemberRecord {
        let mut record = self.clone();
        let members = group.members.keys().copied().collect();
        if record.id.is_none() {
            record.oldest = log_min;
        }
        if (record.id, &record.members) != (Some(id), &members) {
            record.stage = Stage::Member;
            record.group = Some(group.id);
            record.id = Some(id);
            record.version = group.version;
            record.members = members;
            record.recovery = None;
            record.former_groups.clone_from(&group.former_ids);
        }
        record
    }
}

/// A store that is about to be opened.
pub(crate) struct Opening<'a> {
    pub settings: &'a BrokerSettings,
    pub record: Option<&'a MemberRecord>,
}

impl Opening<'_> {
    /// Whether the store belongs to a group with automatic failover although failover is disabled. Such a store must
    /// not run, because its group may have elected another master.
    pub(crate) fn needs_failover(&self) -> bool {
        let is_member = self.record.is_some_and(|record| record.stage == Stage::Member && record.id.is_some());
        is_member && !self.settings.config.enable_failover
    }

    /// Returns the store's stage in switching to or from automatic failover, or `None` if it has never used that and
    /// the settings do not enable it. `has_run` says whether a broker has already served from the store.
    pub(crate) fn stage(&self, has_run: impl FnOnce() -> bool) -> Option<Stage> {
        match self.record {
            Some(record) => Some(record.stage),
            None if !self.settings.config.enable_failover => None,
            None if has_run() => Some(Stage::MovingIn),
            None => Some(Stage::Member),
        }
    }

    /// Returns the slave id with which the broker must start regardless of its settings, if any. `was_promoted` says
    /// whether the store has the record of a promotion.
    pub(crate) fn slave_id(&self, stage: Stage, was_promoted: bool) -> Option<u64> {
        let config = &self.settings.config;
        let id = self.record.and_then(|record| record.id);
        match stage {
            Stage::Member if self.settings.config.enable_failover => Some(id.unwrap_or(config.broker_id.max(1))),
            // The group has left automatic failover. This former slave may still have the settings that all members
            // shared, whose `brokerRole` would make it a master.
            Stage::ReleasedSlave if config.broker_role != BrokerRole::Slave && !was_promoted => id,
            // The group has left automatic failover, and this broker was its master. It starts as a slave. The saved
            // record of its promotion then makes it the master, unless another broker has taken over since.
            Stage::ReleasedMaster if was_promoted && config.broker_role != BrokerRole::SyncMaster => id,
            _ => None,
        }
    }
}
