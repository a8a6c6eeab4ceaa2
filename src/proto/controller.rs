//! The JSON bodies of metaq's own requests from brokers and tools to a controller, and of the responses.
//!
//! A missing field takes its default and an unknown one is skipped, so releases can be mixed. Random ids have 53 bits,
//! so that every JSON reader keeps them exact.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::marks::{PendingChange, Served};
use super::remoting::Reason;
use super::standby::StandbyLag;
use crate::env::Millis;

/// The most former ids that a recovered group remembers.
pub(crate) const FORMER_GROUPS_MAX: usize = 16;

/// A replica group's state, as the controllers have committed it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Group {
    /// A random id, chosen when the group is created. It distinguishes this group from one of the same name in another
    /// cluster.
    pub id: u64,
    /// The `brokerClusterName`.
    pub cluster: String,
    /// The version of this state. Every change raises it.
    pub version: u64,
    /// The epoch of the last election.
    pub epoch: i32,
    /// The member that won the last election, unless its mastership has ended.
    pub master: Option<u64>,
    /// The member that won the last election; 0 before the first.
    pub elected: u64,
    /// The members by id. Ids are above 0.
    pub members: BTreeMap<u64, Member>,
    /// The in-sync set. A byte is confirmed when all of these have it.
    pub set: BTreeSet<u64>,
    /// Members of the in-sync set that may have lost part of their log.
    pub doubted: BTreeSet<u64>,
    /// The master's `minInSyncReplicas`.
    pub min_in_sync: usize,
    /// The version in which the group last lost its master.
    pub masterless_since: u64,
    /// The last epoch whose master may have lacked acknowledged messages. Tails of older epochs are quarantined.
    pub unsure_epoch: i32,
    /// The last epoch whose master was elected by force. A log of an older one may be quarantined whole.
    pub forced_epoch: i32,
    /// No member has had this id or a higher one.
    pub next_id: u64,
    /// The group has returned to manual promotion. Its state no longer changes.
    pub manual: bool,
    /// The group has left the cluster, and its members are refused.
    #[serde(skip_serializing_if = "is_default")]
    pub retired: bool,
    /// The pending changes that the group has missed.
    #[serde(skip_serializing_if = "is_default")]
    pub marks: Vec<PendingChange>,
    /// The last stores that were forgotten. They cannot join again.
    #[serde(skip_serializing_if = "is_default")]
    pub forgotten: Vec<u64>,
    /// The last epoch whose master an operator chose. That master is not moved to spread the load.
    #[serde(skip_serializing_if = "is_default")]
    pub chosen_epoch: i32,
    /// The members that should not be the master, each for as long as it reports this [`Report::process`].
    #[serde(skip_serializing_if = "is_default")]
    pub vacated: BTreeMap<u64, u64>,
    /// The ids of the groups that this one was recovered from, the latest first.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) former_ids: Vec<u64>,
    /// After a recovery, [`Group::min_in_sync`] grows with the set until it reaches the master's setting.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) serves_alone: bool,
    /// When `metaq store recover` recovered the group's folder: [`Recovery::time`].
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) recovered_at: Option<Millis>,
    /// The names of the standbys that have copied the group, and were not forgotten.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) standbys: BTreeSet<String>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// One member of a replica group, identified by its store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Member {
    /// The store's random id, chosen when it first ran with failover.
    pub store: u64,
    /// The random id of the member's last committed start.
    pub start: u64,
    /// The address for clients, as `host:port`.
    pub address: String,
    /// The address for slaves, as `host:port`.
    pub ha_address: String,
    /// A learner copies the log, and never joins the in-sync set.
    pub learner: bool,
    /// The member reports only log positions that it has fsynced.
    pub sync_flush: bool,
    /// The member's `minInSyncReplicas`.
    pub min_in_sync: usize,
}

impl Member {
    /// The host part of the member's address.
    pub(crate) fn host(&self) -> &str {
        self.address.rsplit_once(':').map_or(&self.address, |(host, _)| host)
    }
}

impl Group {
    /// Whether an operator wants no master at the member that sends `report`.
    pub(crate) fn is_vacated(&self, id: u64, report: &Report) -> bool {
        self.vacated.get(&id) == Some(&report.process)
    }

    /// The members of the in-sync set that are not in `doubted`. Each has every record that was ever confirmed.
    pub fn trusted(&self) -> impl Iterator<Item = u64> + '_ {
        self.set.difference(&self.doubted).copied()
    }

    /// Whether `id` is among [`Group::trusted`].
    pub fn trusts(&self, id: u64) -> bool {
        self.set.contains(&id) && !self.doubted.contains(&id)
    }

    /// The member that is the master.
    pub fn master_member(&self) -> Option<&Member> {
        self.members.get(&self.master?)
    }

    /// The id of the member with this store.
    pub fn id_of(&self, store: u64) -> Option<u64> {
        self.members.iter().find(|(_, member)| member.store == store).map(|(id, _)| *id)
    }
}

/// CONTROLLER_HEARTBEAT, from a broker to each controller. The response is a [`HeartbeatAnswer`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Heartbeat {
    /// The `brokerName`.
    pub name: String,
    /// The random id of the broker's store: [`Member::store`].
    pub store: u64,
    /// The random id of the broker's current start. Once committed, it is [`Member::start`].
    pub start: u64,
    /// The response may wait this long for a version of the group above `seen`, in ms.
    pub wait_ms: u64,
    /// The newest version of the group that the broker has received.
    pub seen: u64,
    /// The request to commit this start. Sent until the start is committed.
    pub application: Option<Application>,
    /// The broker's current status.
    pub report: Report,
    /// The broker's address, while it opens a store that has run before. No group of its name is adopted meanwhile.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub opening: Option<String>,
    /// For a member whose group was recovered: [`Group::former_ids`].
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) former_groups: Vec<u64>,
    /// The heartbeat's source address. The controller that receives it from the broker fills this in.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) from: Option<IpAddr>,
    /// The heartbeat has come through another controller. The leader fills this in.
    #[serde(skip)]
    pub(crate) is_relayed: bool,
}

/// A member's status, as sent in each heartbeat.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Report {
    /// The version of the group that the member has acted on.
    pub version: u64,
    /// The epoch of that version.
    pub epoch: i32,
    /// The member is a slave that can be promoted.
    pub ready: bool,
    /// The member was elected, and does not accept sends yet.
    pub promoting: bool,
    /// The member is a slave, and its connection to the master is closed or silent.
    pub misses_master: bool,
    /// How long nothing could be confirmed, as far as the member can tell, in ms.
    pub stuck_ms: u64,
    /// The end of the member's log.
    pub end: u64,
    /// The content of the member's epoch file, once it has learned that there is no master and has stopped copying.
    pub epochs: Option<String>,
    /// The first position of the member's log.
    pub begin: u64,
    /// Whether the member can store messages.
    pub fitness: Fitness,
    /// The bytes that the member is known to lack. Set only before its group is adopted, until it has caught up with
    /// the [`RunningMaster`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub behind: Option<u64>,
    /// The id of the process's first start. It stays the same when the store is reopened.
    pub process: u64,
    /// The member is a slave that is still reading the log for timed messages. As the master, it would deliver them
    /// late.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) timer_lags: bool,
    /// The member is a slave whose settings promise less than its master's, such as a shorter retention.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) promises_less: bool,
    /// The member's log has a record that was confirmed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_confirmed: bool,
}

/// Whether a member can store messages, from good to bad. A release that does not report it counts as fit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum Fitness {
    /// The member's disk has room.
    #[default]
    Fit,
    /// The member's disk is just below the limit of forced cleaning.
    Tight,
    /// The member's clock differs from those of most controllers.
    WrongClock,
    /// As the master, the member has held up sends with its fsyncs. Release 0.7.0 takes this for `Refusing`.
    SlowDisk,
    /// The member's disk is above the limit of forced cleaning: as the master, it deletes messages before they expire.
    Full,
    /// The member's certificate is not valid now, or the other members refuse it, so no peer that verifies it can
    /// connect.
    InvalidCertificate,
    /// The member refuses writes, or is about to. A value of a later release counts as this.
    #[serde(other)]
    Refusing,
}

impl Fitness {
    pub(crate) fn is_unfit(self) -> bool {
        self >= Fitness::WrongClock
    }

    /// Whether a master of this fitness would be clearly better than `master`.
    pub(crate) fn relieves(self, master: Fitness) -> bool {
        match master {
            Fitness::Fit | Fitness::Tight => false,
            Fitness::WrongClock => self < Fitness::WrongClock,
            Fitness::Full => self == Fitness::Fit,
            Fitness::SlowDisk | Fitness::InvalidCertificate | Fitness::Refusing => self < master,
        }
    }
}

/// Prints the rest of a sentence that begins with "this member".
impl std::fmt::Display for Fitness {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Fitness::Fit => "has room",
            Fitness::Tight => "is low on disk space",
            Fitness::WrongClock => "has a wrong clock",
            Fitness::SlowDisk => "has a disk that is too slow",
            Fitness::Full => "has a disk above diskSpaceCleanForciblyRatio",
            Fitness::InvalidCertificate => "has a certificate that is not valid now, or that the other members refuse",
            Fitness::Refusing => "has a full disk or cannot write",
        })
    }
}

/// A broker's request that the controllers commit its start.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Application {
    /// The `brokerClusterName`.
    pub cluster: String,
    /// The member as it is with this start.
    pub member: Member,
    /// The member id that the broker had before, or that its settings name.
    pub id: Option<u64>,
    /// The [`Group::id`] that the broker's store belongs to.
    pub group: Option<u64>,
    /// The id of the broker's previous start, if that ended in a clean stop and the log is as it was then.
    pub clean_start: Option<u64>,
    /// What the broker's store remembers of its group. The controllers need this to adopt a group that they do not
    /// know.
    pub past: Past,
}

/// What a broker's store remembers of its replica group. The controllers use this to *adopt* the group, that is, to
/// begin managing it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Past {
    /// The highest version of the group.
    pub version: u64,
    /// The highest epoch in the store's log.
    pub epoch: i32,
    /// The `stateVersion` of the store's tables.
    pub state_version: i64,
    /// The ids of the group's brokers. 0 stands for a master that was not elected.
    pub expected: BTreeSet<u64>,
    /// The broker's settings make it the master.
    pub was_master: bool,
    /// The broker accepts sends.
    pub is_master: bool,
    /// Set if the store is to re-create its group after `metaq store recover`.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) recovery: Option<Recovery>,
}

/// What an operator has decided with `metaq store recover`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Recovery {
    /// Each [`Group::id`] that the store has belonged to, the latest first.
    pub former_groups: Vec<u64>,
    /// The group may serve with fewer in-sync members than `minInSyncReplicas` at first: [`Group::serves_alone`].
    pub serves_alone: bool,
    /// When the folder was recovered. The group's master takes over the bucket as of this time. A restore from the
    /// bucket does its own take-over.
    #[serde(skip_serializing_if = "is_default")]
    pub time: Option<Millis>,
}

/// The response to a [`Heartbeat`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[non_exhaustive]
pub struct HeartbeatAnswer {
    /// The group, if its version is above `seen` and the store is a member.
    pub group: Option<Group>,
    /// The addresses of all controllers; none while this one has not caught up with them.
    pub controllers: Vec<String>,
    /// This controller is the leader. Only the leader fills in the fields below.
    pub leads: bool,
    /// The start is not committed: the next heartbeat has to bring an application.
    pub apply: bool,
    /// A readable description of the brokers that the group's adoption waits for.
    pub awaited: Option<String>,
    /// Why the start will never be committed, and what to do.
    pub refusal: Option<String>,
    /// The name of the refusal's [`Reason`], if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) reason: Option<String>,
    /// An operator wants the master of this epoch to hand over to this member.
    pub hand_over: Option<(i32, u64)>,
    /// The fitness of the running slaves that are not learners, by id.
    pub fitness: BTreeMap<u64, Fitness>,
    /// The master that the broker must catch up with before the group can be adopted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub running_master: Option<RunningMaster>,
    /// The wall-clock time at this controller, in ms. Followers send it too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time: Option<i64>,
    /// A follower responds with what the leader has told it, `leads` included.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_relayed: bool,
}

impl HeartbeatAnswer {
    /// The reason of `refusal`.
    pub(crate) fn refusal_reason(&self) -> Option<Reason> {
        self.reason.as_deref().and_then(Reason::named)
    }
}

/// The master of a group that is not adopted yet. It serves in the role of its settings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[non_exhaustive]
pub struct RunningMaster {
    /// The address for clients, as `host:port`.
    pub address: String,
    /// The address for slaves, as `host:port`.
    pub ha_address: String,
    /// Where the master's log ended at its last heartbeat.
    pub end: u64,
}

/// CHANGE_GROUP, from a master to the leading controller. A successful response is the [`Group`] afterwards.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MasterRequest {
    /// The `brokerName`.
    pub name: String,
    /// The master's id.
    pub id: u64,
    /// The master's epoch.
    pub epoch: i32,
    /// The requested operation.
    pub wish: Wish,
}

/// An operation that a master requests from the leading controller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum Wish {
    /// Change the in-sync set.
    Alter(Alter),
    /// Hand over to the given member or, with `None`, to the best one.
    HandOver(Option<u64>),
    /// Change nothing, and return the group after a majority of controllers has confirmed the leader.
    Probe,
    /// Record that the master has caught up on these pending changes.
    Served(Vec<Served>),
}

/// A change of the in-sync set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Alter {
    /// The change applies only to this version of the group.
    pub version: u64,
    /// The new [`Group::set`].
    pub set: BTreeSet<u64>,
    /// The new [`Group::doubted`].
    pub doubted: BTreeSet<u64>,
    /// The new [`Group::min_in_sync`].
    pub min_in_sync: usize,
}

/// ORDER_GROUP, from a tool to the leading controller. A successful response is the [`Group`] afterwards.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum Order {
    /// Make another member the master.
    Promote {
        /// The `brokerName`.
        name: String,
        /// The member; `None` for the best.
        id: Option<u64>,
        /// Promote even a member that may lack acknowledged messages, or whose group has not finished switching to
        /// automatic failover.
        force: bool,
    },
    /// Remove a member that is gone for good.
    Forget {
        /// The `brokerName`.
        name: String,
        /// The member.
        id: u64,
    },
    /// Go back to promotion by hand.
    Manual {
        /// The `brokerName`.
        name: String,
    },
    /// Take the group out of the cluster.
    Retire {
        /// The `brokerName`.
        name: String,
        /// Retire the group even if it is the only one with a change that another group lacks.
        force: bool,
    },
    /// Let the members of a retired group return.
    Reinstate {
        /// The `brokerName`.
        name: String,
    },
    /// Keep the master off a machine until that has restarted.
    Vacate {
        /// The `brokerName`.
        name: String,
        /// The host in its members' addresses.
        host: String,
        /// Allow masters on the host again now.
        undo: bool,
    },
    /// Stop expecting a standby.
    ForgetStandby {
        /// The `brokerName`.
        name: String,
        /// The standby's name.
        standby: String,
    },
}

impl Order {
    /// The `brokerName` that the order concerns.
    pub fn name(&self) -> &str {
        match self {
            Order::Promote { name, .. }
            | Order::Forget { name, .. }
            | Order::Manual { name }
            | Order::Retire { name, .. }
            | Order::Reinstate { name }
            | Order::ForgetStandby { name, .. }
            | Order::Vacate { name, .. } => name,
        }
    }
}

/// The response to GET_CONTROLLERS: what one controller knows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Overview {
    /// The controller that responds is the leader.
    pub leads: bool,
    /// The leader's address, if one is known.
    pub leader: Option<String>,
    /// All controllers.
    pub controllers: Vec<ControllerReport>,
    /// By `brokerName`.
    pub groups: BTreeMap<String, GroupReport>,
    /// The peers that this controller waits for, or a misconfiguration and how to correct it.
    pub trouble: Option<String>,
    /// The names of the groups that were retired. `groups` lacks them.
    #[serde(skip_serializing_if = "is_default")]
    pub retired: BTreeSet<String>,
    /// A row for each standby and replica group.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) standbys: Vec<StandbyLag>,
}

/// CHANGE_CONTROLLERS, from a tool to the leading controller. A successful response has no body.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum ControllerChange {
    /// The empty controller at this address becomes a voter.
    Add(String),
    /// The controller at this address leaves the cluster.
    Remove(String),
}

/// One controller.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[non_exhaustive]
pub struct ControllerReport {
    /// The controller's voter id; 0 if that is not known yet.
    pub id: u64,
    /// The address of the controller's NameServer.
    pub address: String,
    /// Whether the controller is a Raft voter. Otherwise it is still a learner.
    pub votes: bool,
    /// Whether the leader reaches this controller, and it stores new entries; `None` if the controller that responds
    /// cannot tell.
    pub reached: Option<bool>,
    /// Why the controller stores no new entries although it responds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) defect: Option<String>,
}

/// One group and its members' heartbeats.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[non_exhaustive]
pub struct GroupReport {
    /// `None` while the group waits for adoption.
    pub group: Option<Group>,
    /// The members that send heartbeats.
    pub living: BTreeMap<u64, Report>,
    /// The addresses of brokers whose start is not committed yet.
    pub applicants: Vec<String>,
    /// A readable description of the brokers that an election or the adoption waits for.
    pub awaited: Option<String>,
    /// The processes that were lately refused for having a member's address.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) twins: Vec<Twin>,
}

/// A second process under a member's address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Twin {
    /// The address that the process claims.
    pub address: String,
    /// Where its heartbeats come from.
    pub from: IpAddr,
}
