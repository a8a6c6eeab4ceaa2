//! Adoption: how the controllers start to manage a replica group that they do not know. The group may be new, may have
//! run without automatic failover, or its controllers may have lost their files.

use std::collections::{BTreeMap, BTreeSet};

use super::groups::{MEMBERS_MAX, Refusal, because};
use crate::proto::controller::{Application, Group, Report, RunningMaster};
use crate::store::epoch::Epochs;

/// The error for a broker that ran without automatic failover, and cannot join the replica group of its broker name
/// because its log is unrelated to the group's. The text gives the two remedies.
pub(crate) const OTHER_HISTORY: &str = "this store has another history than the group of its brokerName, which was formed without it. To go on from this store, \
     stop all nodes, and run `metaq store recover` on its folder. To join the group instead, keep the folder under another \
     name, and start the node again";

/// When the controllers take over a replica group that they do not know, its version starts this far above the highest
/// version that a member remembers. The gap is needed because members save the version only when the membership
/// changes.
const VERSION_GAP: u64 = 1_000;
/// A new replica group's first epoch is a random number below this limit.
const FIRST_EPOCH_LIMIT: u64 = 1_000_000_000;
const MIB: f64 = 1024.0 * 1024.0;

/// The brokers of one broker name that have applied to form a replica group and do not conflict with each other.
#[derive(Default)]
pub(super) struct Adoption<'a> {
    applicants: Vec<&'a Application>,
    /// The heartbeat reports of the brokers that have applied, by the random number that a broker draws each time it
    /// starts.
    reports: BTreeMap<u64, &'a Report>,
    /// The address of a broker that is still opening its store, and will then apply to join the replica group.
    opening: Option<&'a str>,
}

impl<'a> Adoption<'a> {
    pub(super) fn new(opening: Option<&'a str>) -> Adoption<'a> {
        Adoption { opening, ..Adoption::default() }
    }

    /// Adds a broker that applies to form the replica group, unless its application conflicts with an earlier one.
    pub(super) fn add(&mut self, new: &'a Application, report: Option<&'a Report>) -> Result<(), Refusal> {
        if self.applicants.len() >= MEMBERS_MAX {
            return because(format!("the group has {MEMBERS_MAX} members"));
        }
        for earlier in &self.applicants {
            let address = &earlier.member.address;
            if earlier.group.zip(new.group).is_some_and(|(one, other)| one != other) {
                return because(format!(
                    "this store and that of {address} have the same brokerName but come from different clusters; check \
                     --peers or namesrvAddr, and --data"
                ));
            }
            if earlier.cluster != new.cluster {
                let cluster = &earlier.cluster;
                return because(format!("{address} has this brokerName and brokerClusterName={cluster}; use the same"));
            }
            if earlier.member.store == new.member.store {
                return Err(copy_of(address));
            }
            if *address == new.member.address {
                return because(format!("another broker runs with the address {address}; give each its own"));
            }
            if new.id.is_some() && earlier.id == new.id {
                return because(format!("{address} has the same brokerId; give each member its own, or none"));
            }
            if earlier.past.was_master && new.past.was_master && earlier.past.state_version == new.past.state_version {
                return because(format!(
                    "{address} was also a master of this brokerName, with another log; start one of the two under \
                     another brokerName"
                ));
            }
        }
        self.applicants.push(new);
        self.reports.extend(report.map(|report| (new.member.start, report)));
        Ok(())
    }

    /// Returns those of the applying brokers whose logs share one epoch history: that of former members if there are
    /// any, otherwise that of a running master, otherwise that of the first broker with a log. The other brokers are
    /// refused once the replica group exists.
    fn members(&self) -> impl Iterator<Item = &'a Application> + '_ {
        let with_log = self.applicants.iter().filter(|it| it.past.epoch != 0);
        let epoch = with_log.min_by_key(|it| (it.group.is_none(), !it.past.is_master)).map(|it| it.past.epoch);
        self.applicants.iter().copied().filter(move |it| epoch.is_none_or(|epoch| has_history_of(it, epoch)))
    }

    /// Returns the application of the broker that still serves as the master without automatic failover, unless another
    /// broker has replaced it and it does not know that yet.
    fn serving(&self) -> Option<&'a Application> {
        let state_version = self.members().map(|it| it.past.state_version).max()?;
        self.members().find(|it| it.past.was_master && it.past.is_master && it.past.state_version == state_version)
    }

    /// Returns the master that still serves without automatic failover. The other brokers that apply to form the
    /// replica group must catch up with its log.
    pub(super) fn running_master(&self) -> Option<RunningMaster> {
        let member = &self.serving()?.member;
        let end = self.reports.get(&member.start)?.end;
        Some(RunningMaster { address: member.address.clone(), ha_address: member.ha_address.clone(), end })
    }

    fn expected(&self) -> BTreeSet<u64> {
        self.members().flat_map(|applicant| &applicant.past.expected).copied().collect()
    }

    /// Describes, for an operator, which brokers the controllers still wait for before they form the replica group.
    /// Returns `None` if they wait for none.
    pub(super) fn awaited(&self) -> Option<String> {
        if let Some(address) = self.opening {
            return Some(format!("the broker at {address} to open its store"));
        }
        // The expected id 0 stands for the master from before automatic failover. If controllers have managed the group
        // before, that master has become an ordinary member, so any former member satisfies id 0.
        let is_master = |it: &Application| it.past.was_master || it.group.is_some();
        let has = |id: u64| self.members().any(|it| it.id == Some(id) || id == 0 && is_master(it));
        let name = |id: u64| if id == 0 { "the master".to_owned() } else { format!("member {id}") };
        let absent: Vec<String> = self.expected().into_iter().filter(|id| !has(*id)).map(name).collect();
        match self.members().filter(|applicant| !applicant.member.learner).count() {
            _ if !absent.is_empty() => Some(absent.join(", ")),
            0 | 1 => Some("a second member".to_owned()),
            _ => self.awaited_copies(),
        }
    }

    /// Describes the replicas that must still catch up with a master that runs without automatic failover, if any. Once
    /// the controllers manage the group, sends wait for `minInSyncReplicas` members. So the master serves as before
    /// until that many, and at least two, have its log.
    fn awaited_copies(&self) -> Option<String> {
        let master = &self.serving()?.member;
        let others = || self.members().map(|it| &it.member).filter(|it| !it.learner && it.start != master.start);
        let lagging: Vec<String> = others()
            .filter_map(|member| match self.reports.get(&member.start)?.behind? {
                0 => Some(format!("{} is not following yet", member.address)),
                bytes => Some(format!("{} lacks {:.1} MiB", member.address, (bytes as f64 / MIB).max(0.1))),
            })
            .collect();
        let copies = 1 + others().count() - lagging.len();
        let who = if copies == 1 { "a second member" } else { "another member" };
        crate::sometimes!(
            !lagging.is_empty() && copies < master.min_in_sync.max(2),
            "an adoption waited for a member to catch up"
        );
        (copies < master.min_in_sync.max(2)).then(|| match lagging.is_empty() {
            true => who.to_owned(),
            false => format!("{who} to catch up ({})", lagging.join(", ")),
        })
    }

    /// Such an applicant has never had the confirmed log, so its report must count for no election (INV-FO-13).
    fn is_empty_beside_log(&self, applicant: &Application) -> bool {
        let end = |it: &Application| self.reports.get(&it.member.start).map(|report| report.end);
        let has_log = |it: &Application| !it.member.learner && end(it) > Some(0);
        end(applicant) == Some(0) && !applicant.past.is_master && self.members().any(has_log)
    }

    /// Builds the replica group of these applicants, without a master. Only a running master is trusted to have the
    /// whole log, so the next election picks it, or otherwise the member with the best log.
    ///
    /// `before` is an earlier group of this name that was retired or went back to manual promotion. `drawn` is a random
    /// number.
    pub(super) fn group(&self, before: Option<&Group>, drawn: u64) -> Option<Group> {
        let first = self.members().find(|applicant| !applicant.member.learner)?;
        let pasts = || self.members().map(|applicant| &applicant.past);
        let taken = self.members().filter_map(|applicant| applicant.id).chain(self.expected());
        let mut next_id = taken.max().unwrap_or(0) + 1;
        let state_version = pasts().map(|past| past.state_version).max().unwrap_or(0);
        let mut members = BTreeMap::new();
        let mut set = BTreeSet::new();
        let mut doubted = BTreeSet::new();
        for applicant in self.members() {
            let id = applicant.id.unwrap_or(next_id);
            next_id += u64::from(applicant.id.is_none());
            members.insert(id, applicant.member.clone());
            if !applicant.member.learner && !self.is_empty_beside_log(applicant) {
                set.insert(id);
                // Only a running master is known to have the whole log. One whose `stateVersion` is lower than another
                // broker's was replaced, and does not know that yet.
                if !applicant.past.is_master || applicant.past.state_version < state_version {
                    doubted.insert(id);
                }
            }
        }
        let epochs = pasts().map(|past| past.epoch).chain(before.map(|group| group.epoch));
        let epoch = or_drawn(epochs.chain(i32::try_from(state_version).ok()).max().unwrap_or(0), drawn);
        let versions = pasts().map(|past| past.version).chain(before.map(|group| group.version));
        crate::sometimes!(
            pasts().any(|past| past.version > 0) && before.is_none(),
            "controllers without files met the members of an earlier group"
        );
        let version =
            versions.max().filter(|version| *version > 0).map_or(1, |version| version.saturating_add(VERSION_GAP));
        let id =
            self.members().find_map(|applicant| applicant.group).or(before.filter(|it| !it.retired).map(|it| it.id));
        Some(Group {
            id: id.unwrap_or(drawn >> 11),
            cluster: first.cluster.clone(),
            version,
            epoch,
            members,
            set,
            doubted,
            min_in_sync: first.member.min_in_sync.max(1),
            masterless_since: version,
            unsure_epoch: epoch.saturating_add(1),
            next_id,
            ..Group::default()
        })
    }
}

/// Returns `epoch`, or a first epoch from the random number `drawn` if no log has one yet.
pub(super) fn or_drawn(epoch: i32, drawn: u64) -> i32 {
    match epoch {
        0 => (drawn % FIRST_EPOCH_LIMIT) as i32,
        epoch => epoch,
    }
}

/// Whether the log of a broker that applies to join may share its epoch history with a log in `epoch`. A former member
/// of a replica group always passes, because its group's id is checked instead.
pub(super) fn has_history_of(application: &Application, epoch: i32) -> bool {
    let own = application.past.epoch;
    application.group.is_some() || own == 0 || Epochs::are_related(own, epoch)
}

pub(super) fn copy_of(address: &str) -> Refusal {
    crate::sometimes!("a second broker ran on a copy of a store");
    Refusal::Because(format!(
        "the broker at {address} runs on a copy of this store; a new member needs a folder of its own"
    ))
}
