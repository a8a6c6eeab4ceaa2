//! The events that a [`Member`](super::Member) handles, and the commands that it returns.

use std::sync::Arc;

use super::record::MemberRecord;
use super::standing::Standing;
use crate::env::Millis;
use crate::ha::group::ReplicaGroup;
use crate::nameserver::Master;
use crate::proto::controller::{Alter, Fitness, Group, Heartbeat, HeartbeatAnswer};
use crate::proto::ha::member::Hello;
use crate::store::epoch::Epochs;

/// What happened.
#[derive(Clone, Debug)]
pub(crate) enum Event {
    /// The newest version that a controller has sent. It is repeated with every tick, so that a failed save is tried again.
    GroupChanged {
        group: Arc<Group>,
        log_min: u64,
    },
    /// The leading controller's last response, which was for this start. It is repeated too.
    LeaderResponded {
        start: u64,
        answer: Box<HeartbeatAnswer>,
    },
    /// A save has ended, and this is what the file holds. After a failure that is the old record.
    RecordSaved(MemberRecord),
    FitnessMeasured(Fitness),
    /// Time has passed, or the controllers or replication have something new.
    Tick(Facts),
    /// It follows each tick. Its facts are from after the tick's commands.
    HeartbeatDue(Facts),
    ManualMasterLookedUp {
        is_registered: bool,
    },
    PromotionEnded {
        has_succeeded: bool,
    },
    /// The in-sync set wants this change.
    AlterWanted(Alter),
    AlterEnded,
    /// The broker is about to stop, and waits for [`Command::AllowStop`].
    StopRequested,
    HandOverEnded,
}

/// How the broker's other parts stand.
#[derive(Clone, Debug, Default)]
pub(crate) struct Facts {
    pub log_min: u64,
    pub log_end: u64,
    pub epochs: Arc<Epochs>,
    pub has_store_failed: bool,
    /// The `stateVersion` of the topic table.
    pub state_version: i64,
    pub takes_writes: bool,
    pub is_fenced: bool,
    /// At a master: for how long it could confirm nothing.
    pub stuck_ms: u64,
    /// At a slave: it copies the log, and has copied the tables at least once.
    pub is_copying_all: bool,
    pub heard_master: Option<Millis>,
    /// Up to where the master has confirmed.
    pub master_confirmed: u64,
    /// The master lacks records that were confirmed here.
    pub is_left_behind: bool,
    /// It has fetched segments that its disk had lost. They count once the store is opened again.
    pub has_fetched_segments: bool,
    /// It has saved promised settings of its group that count once the store is opened again.
    pub lacks_group_settings: bool,
    /// At a slave: it is still reading the log for timed messages.
    pub timer_lags: bool,
    /// At a slave: its settings promise less than its master's.
    pub promises_less: bool,
}

/// What is to be done, in order. Each is complete before the next begins, unless it says "begin". The events that it causes
/// come before any other.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Command {
    /// Let sessions see this phase, group and id.
    Publish(Standing),
    /// Report [`Event::RecordSaved`].
    SaveRecord(MemberRecord),
    /// Save this broker's role in `group` as settings, for promotion by hand. Then save `record`, and report that.
    SaveManualRole {
        id: u64,
        group: ReplicaGroup,
        record: MemberRecord,
    },
    /// Take this id as a slave.
    Admit {
        id: u64,
    },
    Register,
    /// Stop copying any other log, then copy this elected master.
    Follow {
        master: Master,
        hello: Hello,
        unsure_epoch: i32,
        forced_epoch: i32,
    },
    /// Stop copying the log: the group has no master.
    AwaitElection,
    /// Copy this master, which runs without failover.
    CopyManualMaster(Master),
    /// Copy neither log nor tables.
    StopFollowing,
    /// Ask the NameServers for a master, and report [`Event::ManualMasterLookedUp`].
    LookUpManualMaster,
    /// Begin the promotion, and report [`Event::PromotionEnded`].
    Promote {
        epoch: i32,
    },
    UpdateInSyncSet(Arc<Group>),
    /// Let the in-sync set note the time, and report [`Event::AlterWanted`] if it wants a change.
    ReviewInSyncSet,
    /// Begin to ask the controllers for this change, and report [`Event::AlterEnded`].
    RequestAlter(Alter),
    /// Retention neither deletes early nor stops writes while a `successor` of this fitness may take over.
    HoldRetention {
        successor: Option<Fitness>,
    },
    /// Log why a hand-over follows.
    LogUnfit(Fitness),
    /// Begin to have this member elected, or the best, and report [`Event::HandOverEnded`].
    HandOver {
        to: Option<u64>,
    },
    /// Another member is elected, or none can be.
    AllowStop,
    /// Confirm nothing from now on, and fail the sends that wait. `refuses_writes`: the log writer takes no more.
    Resign {
        why: &'static str,
        refuses_writes: bool,
    },
    /// Begin to close the store and to open it again, for the next run.
    Reopen,
    /// What the next heartbeats say.
    SendHeartbeat(Box<Heartbeat>),
    StopHeartbeats,
    /// The controllers will never commit this start: stop the broker.
    Fail {
        kind: StartRefusal,
        refusal: String,
    },
}

/// Why a member's start is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StartRefusal {
    /// An operator has retired its replica group.
    Retired,
    /// Its store or its settings do not fit the group.
    WrongSetup,
}
