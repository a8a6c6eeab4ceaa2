//! A store's identity in its replica group (`config/member.json`), and how that decides the broker's start.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::config::broker::{BrokerRole, BrokerSettings};
use crate::proto::body::config_files::ConfigFile;
use crate::proto::controller::Group;

/// The layout of the file that this release writes.
pub(crate) const FORMAT: u32 = 1;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct MemberRecord {
    pub format: u32,
    /// Drawn when the file is made.
    pub store: u64,
    pub stage: Stage,
    /// The group's id and the member's, once a start was committed.
    pub group: Option<u64>,
    pub id: Option<u64>,
    /// The group's version and members when they last changed. They matter if the controllers lose their files.
    pub version: u64,
    pub members: BTreeSet<u64>,
    /// Where the log began. If it begins later at a start, the disk has lost a segment.
    pub oldest: u64,
    /// The last start that ended in a clean stop.
    pub clean: Option<CleanStop>,
}

/// How far the store is on its way into failover, or out of it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Stage {
    /// It ran without failover, and keeps that role until its group is adopted.
    MovingIn,
    /// The controllers decide its role.
    #[default]
    Member,
    /// Its group went back to promotion by hand, and it was the master then.
    ReleasedMaster,
    /// The same for a slave.
    ReleasedSlave,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CleanStop {
    pub start: u64,
    /// Where the log ended.
    pub end: u64,
}

impl ConfigFile for MemberRecord {
    const NAME: &'static str = "member.json";
}

impl MemberRecord {
    pub(crate) fn is_released(&self) -> bool {
        matches!(self.stage, Stage::ReleasedMaster | Stage::ReleasedSlave)
    }

    /// This record for member `id` of `group`, whose log begins at `log_min`.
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
    /// A member's store must not run without failover: its group may have elected another master.
    pub(crate) fn needs_failover(&self) -> bool {
        let is_member = self.record.is_some_and(|record| record.stage == Stage::Member && record.id.is_some());
        is_member && !self.settings.extra.enable_failover
    }

    /// `None` for a store that has nothing to do with failover. `has_run`: a broker has served from it.
    pub(crate) fn stage(&self, has_run: impl FnOnce() -> bool) -> Option<Stage> {
        match self.record {
            Some(record) => Some(record.stage),
            None if !self.settings.extra.enable_failover => None,
            None if has_run() => Some(Stage::MovingIn),
            None => Some(Stage::Member),
        }
    }

    /// The id with which it opens as a slave, whatever its settings say. `was_promoted`: it has the record of a promotion.
    pub(crate) fn slave_id(&self, stage: Stage, was_promoted: bool) -> Option<u64> {
        let config = &self.settings.config;
        let id = self.record.and_then(|record| record.id);
        match stage {
            Stage::Member if self.settings.extra.enable_failover => Some(id.unwrap_or(config.broker_id.max(1))),
            // Its settings may still be those of every member.
            Stage::ReleasedSlave if config.broker_role != BrokerRole::Slave && !was_promoted => id,
            // The record of its promotion then makes it the master, unless another has taken over since.
            Stage::ReleasedMaster if was_promoted && config.broker_role != BrokerRole::SyncMaster => id,
            _ => None,
        }
    }
}
