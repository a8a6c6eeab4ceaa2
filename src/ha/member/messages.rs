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

/// The inputs of a [`Member`](super::Member): events that may change the broker's role in its replica group.
#[derive(Clone, Debug)]
pub(crate) enum Event {
    /// The newest version of the replica group that a controller has sent. The event is repeated on every tick, so that
    /// a failed save is retried.
    GroupChanged {
        group: Arc<Group>,
        log_min: u64,
    },
    /// The leading controller's last heartbeat response, with the broker start (incarnation) that it was meant for. The
    /// event is repeated on every tick.
    LeaderResponded {
        start: u64,
        answer: Box<HeartbeatAnswer>,
    },
    /// A save of `config/member.json` has ended. Carries what the file holds, which after a failure is the old record.
    RecordSaved(MemberRecord),
    FitnessMeasured(Fitness),
    /// A periodic tick, also sent when the controllers' response or the replication state has changed.
    Tick(Facts),
    /// A heartbeat should be built. The event follows each tick, with facts collected after the tick's commands.
    HeartbeatDue(Facts),
    ManualMasterLookedUp {
        is_registered: bool,
    },
    PromotionEnded {
        has_succeeded: bool,
    },
    /// The master should request this change of the in-sync set from the controllers.
    AlterWanted(Alter),
    AlterEnded,
    /// The broker is about to stop, and waits for [`Command::AllowStop`].
    StopRequested,
    HandOverEnded,
}

/// A snapshot of the state of the broker's store and replication, as input for failover decisions.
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
    /// At a master: for how long it has been unable to confirm writes, in ms.
    pub stuck_ms: u64,
    /// At a slave: whether it is replicating the log, and has copied the metadata tables at least once.
    pub is_copying_all: bool,
    pub heard_master: Option<Millis>,
    /// At a slave: the confirmed position (high watermark) that the master last sent.
    pub master_confirmed: u64,
    /// The confirmed position of this broker's own log.
    pub confirmed: u64,
    /// Whether the master lacks records that this slave has already seen confirmed.
    pub is_left_behind: bool,
    /// Whether the broker has fetched segments that its disk had lost. They are used only after the store is reopened.
    pub has_fetched_segments: bool,
    /// Whether the broker has saved settings of its replica group that take effect only after the store is reopened.
    pub lacks_group_settings: bool,
    /// At a slave: whether it is still scanning the log for timed messages.
    pub timer_lags: bool,
    /// At a slave: whether its settings give weaker guarantees than its master's, such as a shorter retention.
    pub promises_less: bool,
}

/// The outputs of a [`Member`](super::Member), to be executed in order. Each command completes before the next begins,
/// unless its description says "begin". The events that a command causes are handled before any other event.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Command {
    /// Publish this phase, replica group and member id to the client sessions.
    Publish(Standing),
    /// Save this record of the broker's membership to `config/member.json`, and report [`Event::RecordSaved`].
    SaveRecord(MemberRecord),
    /// The replica group leaves automatic failover: save the group's settings, and this broker's current role in
    /// `group`, as its own settings. Then save `record`, and report [`Event::RecordSaved`].
    SaveManualRole {
        id: u64,
        group: ReplicaGroup,
        record: MemberRecord,
    },
    /// Become a slave with this member id.
    Admit {
        id: u64,
    },
    Register,
    /// Stop any other replication, then replicate from this elected master.
    Follow {
        master: Master,
        hello: Hello,
        unsure_epoch: i32,
        forced_epoch: i32,
    },
    /// Stop replicating the log, because the group has no master.
    AwaitElection,
    /// Replicate from this master, which still runs without automatic failover.
    CopyManualMaster(Master),
    /// Stop replicating both the log and the metadata tables.
    StopFollowing,
    /// Ask the NameServers for a master, and report [`Event::ManualMasterLookedUp`].
    LookUpManualMaster,
    /// Begin the promotion, and report [`Event::PromotionEnded`].
    Promote {
        epoch: i32,
    },
    UpdateInSyncSet(Arc<Group>),
    /// Update the in-sync set's lag timers, and report [`Event::AlterWanted`] if the set should change.
    ReviewInSyncSet,
    /// Begin to request this change of the in-sync set from the controllers, and report [`Event::AlterEnded`].
    RequestAlter(Alter),
    /// Tell retention the fitness (ability to store messages) of the slave that could take over from this master. While
    /// that slave is fit enough, a full disk neither deletes unexpired segments nor stops writes, because the master
    /// can hand over instead. `None` means that there is no such slave.
    HoldRetention {
        successor: Option<Fitness>,
    },
    /// Log that this master hands over because it is unfit, for example with a full disk.
    LogUnfit(Fitness),
    /// Begin to hand the master role over to member `to`, or to the best member, and report [`Event::HandOverEnded`].
    HandOver {
        to: Option<u64>,
    },
    /// Let a requested shutdown proceed: another member was elected, or none can be.
    AllowStop,
    /// Give up the role: confirm no more writes, and fail the waiting sends. With `refuses_writes`, the log writer also
    /// accepts no more writes.
    Resign {
        why: &'static str,
        refuses_writes: bool,
    },
    /// Begin to close and reopen the store, which starts the broker's next incarnation.
    Reopen,
    /// Use this content for the next heartbeats to the controllers.
    SendHeartbeat(Box<Heartbeat>),
    StopHeartbeats,
    /// Stop the broker, because the controllers have permanently refused to admit it.
    Fail {
        kind: StartRefusal,
        refusal: String,
    },
}

/// Why a member's start is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StartRefusal {
    /// An operator has retired the broker's replica group.
    Retired,
    /// The broker's store or settings do not fit the replica group.
    WrongSetup,
}
