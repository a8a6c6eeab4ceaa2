//! The state machine that Raft replicates: each replica group's members, master, epoch and in-sync set.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::marks;
use crate::env::{Canaries, Canary, debug_invariant};
use crate::maps::CollectMap;
use crate::proto::controller::{Alter, Application, Group};
use crate::proto::marks::{MissedChange, Served};

/// The maximum number of replica groups that the controllers keep.
pub(super) const GROUPS_MAX: usize = 1_000;
/// The maximum number of members of one replica group.
pub(super) const MEMBERS_MAX: usize = 32;
/// The last three decimal digits of an epoch identify the elected member, as they do after a manual promotion.
const EPOCH_IDS: i32 = 1_000;

/// All replica groups, by broker name. This is the state that Raft replicates.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Groups(BTreeMap<String, Group>);

/// One entry of the Raft log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The broker name of the replica group to change.
    pub name: String,
    /// The change to apply to the replica group.
    pub step: Step,
}

/// A change to the replicated state of a replica group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum Step {
    /// Creates the replica group, or replaces one that was retired or went back to manual promotion.
    Adopt(Box<Group>),
    /// Records that a broker has started, and admits it to the replica group if it is new.
    Start(Box<Application>),
    /// Changes the in-sync set, at the master's request.
    Alter {
        /// The master's epoch.
        epoch: i32,
        /// The new in-sync set.
        alter: Alter,
    },
    /// Leaves the group without a master, so that members that have crashed stop replicating and report their logs for
    /// an election.
    Depose {
        /// The group version for which the step was proposed. The step is refused at any other version.
        version: u64,
    },
    /// A member becomes the master.
    Elect {
        /// The group version for which the step was proposed. The step is refused at any other version.
        version: u64,
        /// The id of the elected member.
        id: u64,
        /// Whether an operator forced the election, accepting that acknowledged messages may be lost.
        forced: bool,
    },
    /// A member is removed.
    Forget {
        /// The group version for which the step was proposed. The step is refused at any other version.
        version: u64,
        /// The id of the member to remove.
        id: u64,
    },
    /// Takes the replica group out of automatic failover, back to manual promotion.
    Release {
        /// The group version for which the step was proposed. The step is refused at any other version.
        version: u64,
    },
    /// Records that some replica groups have missed a change of a topic, consumer group or user, for example because
    /// they were down. The step concerns all groups, so [`Change::name`] is empty.
    Mark(MissedChange),
    /// Records that the group's master has applied metadata changes that it had missed.
    Served {
        /// The master's epoch.
        epoch: i32,
        /// The missed changes that the master has applied.
        served: Vec<Served>,
    },
    /// Retires the replica group: it leaves the cluster, and its members are refused.
    Retire {
        /// The [`Group::id`] of the group to retire.
        id: u64,
        /// Whether to retire the group even if other groups lack a metadata change that only this one has.
        forced: bool,
    },
    /// Lets a retired replica group return to the cluster.
    Reinstate {
        /// The group version for which the step was proposed. The step is refused at any other version.
        version: u64,
        /// Whether the group must copy the ACL users from another group before it serves any user.
        copies_users: bool,
    },
    /// Records that an operator chose the master of this epoch, so that load balancing does not move it.
    Choose {
        /// The epoch of the chosen master.
        epoch: i32,
    },
    /// Replaces [`Group::vacated`], the members that an operator does not want as the master.
    Vacate(BTreeMap<u64, u64>),
    /// Like [`Step::Mark`], when a replica group already has as many missed changes recorded as one group may have. A
    /// larger limit, for the total of all groups, then applies. This is a separate step because a stored `Mark` beyond
    /// the smaller limit must stay refused.
    MarkShared(MissedChange),
    /// Adds a name to the group's standbys, or removes it.
    Standby {
        /// The standby's name.
        standby: String,
        /// Whether it is to be missed when it is silent.
        is_expected: bool,
    },
}

impl Step {
    /// Whether this step can change replica groups other than the one that it names.
    pub(crate) fn concerns_all(&self) -> bool {
        matches!(self, Step::Mark(_) | Step::MarkShared(_) | Step::Retire { .. })
    }
}

/// Why a change was not made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum Refusal {
    /// The change was proposed for an older state of the group: another change came first.
    #[error("the group has changed meanwhile; try again")]
    Stale,
    /// There is no such group.
    #[error("the controllers manage no group of that name")]
    Unknown,
    /// Any other refusal. The text gives the cause and the remedy.
    #[error("{0}")]
    Because(String),
}

pub(super) fn because<T>(reason: impl Into<String>) -> Result<T, Refusal> {
    Err(Refusal::Because(reason.into()))
}

impl FromIterator<(String, Group)> for Groups {
    fn from_iter<I: IntoIterator<Item = (String, Group)>>(groups: I) -> Groups {
        Groups(groups.into_iter().collect_map())
    }
}

impl Groups {
    /// Returns the replica group with this broker name.
    pub fn get(&self, name: &str) -> Option<&Group> {
        self.0.get(name)
    }

    /// Iterates over all replica groups, with their broker names.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Group)> {
        self.0.iter().map(|(name, group)| (name.as_str(), group))
    }

    /// Returns the replica group with this name, unless it was retired or went back to manual promotion.
    pub(crate) fn managed(&self, name: &str) -> Option<&Group> {
        self.get(name).filter(|group| !group.manual && !group.retired)
    }

    /// Iterates over the replica groups that are under automatic failover. See [`Groups::managed`].
    pub(crate) fn all_managed(&self) -> impl Iterator<Item = (&str, &Group)> {
        self.iter().filter(|(_, group)| !group.manual && !group.retired)
    }

    /// Returns the step that records a metadata change that some replica groups have missed.
    pub(crate) fn step_for(&self, missed: MissedChange) -> Step {
        match marks::needs_shared_room(&self.0, &missed) {
            true => Step::MarkShared(missed),
            false => Step::Mark(missed),
        }
    }

    /// Applies a committed change. The outcome depends on nothing but the state and the change.
    ///
    /// # Errors
    /// Returns a [`Refusal`] if the change does not apply. The state is then unchanged.
    pub fn apply(&mut self, change: &Change, canaries: &Canaries) -> Result<(), Refusal> {
        let group = match &change.step {
            Step::Adopt(group) => return self.adopt(&change.name, group),
            Step::Mark(missed) => return marks::add(&mut self.0, missed),
            Step::MarkShared(missed) => return marks::add_shared(&mut self.0, missed),
            Step::Retire { id, forced } => return self.retire(&change.name, *id, *forced),
            Step::Reinstate { version, copies_users } => return self.reinstate(&change.name, *version, *copies_users),
            _ => self.0.get_mut(&change.name).filter(|it| !it.manual && !it.retired).ok_or(Refusal::Unknown)?,
        };
        let current = group.version;
        if current == u64::MAX {
            return because("the group has used up its version numbers");
        }
        let at = |version: u64| if version == current { Ok(()) } else { Err(Refusal::Stale) };
        let before = group.clone();
        match &change.step {
            Step::Adopt(_) | Step::Mark(_) | Step::MarkShared(_) | Step::Retire { .. } | Step::Reinstate { .. } => {
                unreachable!("it was applied above")
            }
            Step::Start(application) if group.members.values().any(|it| it.start == application.member.start) => {
                return Ok(());
            }
            Step::Start(application) => start(group, application, canaries)?,
            Step::Alter { epoch, alter } => {
                if !canaries.has(Canary::StaleAlterTaken) {
                    at(alter.version)?;
                }
                alter_set(group, *epoch, alter, canaries)?;
            }
            Step::Depose { version } => at(*version).map(|()| depose(group))?,
            Step::Elect { version, id, forced } => at(*version).and_then(|()| elect(group, *id, *forced))?,
            Step::Forget { version, id } => at(*version).and_then(|()| forget(group, *id))?,
            Step::Release { version } => at(*version).map(|()| group.manual = true)?,
            Step::Served { epoch, .. } | Step::Choose { epoch } if *epoch != group.epoch => return Err(Refusal::Stale),
            Step::Served { served, .. } => marks::clear(group, served),
            Step::Choose { epoch } => group.chosen_epoch = *epoch,
            Step::Vacate(vacated) => group.vacated.clone_from(vacated),
            Step::Standby { standby, is_expected: true } => drop(group.standbys.insert(standby.clone())),
            Step::Standby { standby, is_expected: false } => drop(group.standbys.remove(standby)),
        }
        group.version += 1;
        check_step(&before, &change.step, group);
        Ok(())
    }

    fn adopt(&mut self, name: &str, group: &Group) -> Result<(), Refusal> {
        match self.0.get(name) {
            Some(known) if !known.manual && !known.retired || known.version >= group.version => {
                return Err(Refusal::Stale);
            }
            None if self.0.len() >= GROUPS_MAX => {
                return because(format!("the controllers are at their limit of {GROUPS_MAX} replica groups"));
            }
            _ => {}
        }
        self.0.insert(name.to_owned(), group.clone());
        Ok(())
    }

    /// Retires a replica group. Its entry is kept, so that its brokers are recognized if they return.
    fn retire(&mut self, name: &str, id: u64, forced: bool) -> Result<(), Refusal> {
        self.managed(name).filter(|group| group.id == id).ok_or(Refusal::Unknown)?;
        if let Some((other, row)) = marks::stranded(&self.0, name).filter(|_| !forced) {
            return because(format!(
                "{other} lacks a change of {row} that only {name} has; start both, or give the change up with --force"
            ));
        }
        marks::drop_holder(&mut self.0, name);
        let group = self.0.get_mut(name).ok_or(Refusal::Unknown)?;
        depose(group);
        group.retired = true;
        group.marks.clear();
        group.version = group.version.saturating_add(1);
        Ok(())
    }

    fn reinstate(&mut self, name: &str, version: u64, copies_users: bool) -> Result<(), Refusal> {
        let retired = self.get(name).filter(|group| group.retired && group.version == version).ok_or(Refusal::Stale)?;
        let mut group = Group { retired: false, version: version.saturating_add(1), ..retired.clone() };
        group.marks.extend(marks::of_returning(&self.0, &group).filter(|_| copies_users));
        crate::sometimes!(!group.marks.is_empty(), "a retired replica group returned and had to copy the users");
        self.0.insert(name.to_owned(), group);
        Ok(())
    }
}

/// Asserts the invariants of an applied step, in debug builds only. Every controller applies each step, and again after
/// a restart, so a panic would stop all controllers permanently.
fn check_step(before: &Group, step: &Step, after: &Group) {
    let master = |group: &Group| Some((group.master?, group.master_member()?.start));
    debug_invariant!(after.epoch >= before.epoch, "INV-FO-1: a group's epoch went back");
    debug_invariant!(
        after.epoch > before.epoch || master(after).is_none() || master(after) == master(before),
        "INV-FO-1: an epoch has a second master"
    );
    if let Step::Start(application) = step {
        let has_crashed = |id: u64| {
            let starts = before.members.get(&id).zip(after.members.get(&id));
            starts.is_some_and(|(old, new)| new.start != old.start && application.clean_start != Some(old.start))
        };
        debug_invariant!(!after.trusted().any(has_crashed), "INV-FO-2: a member is trusted after a crash");
    }
    if let Step::Alter { .. } | Step::Elect { forced: false, .. } = step {
        debug_invariant!(
            before.set.is_subset(&after.set) || after.trusted().count() >= after.min_in_sync,
            "INV-FO-6: a shrink leaves too few trusted members"
        );
        debug_invariant!(
            after.epoch == before.epoch || before.set.contains(&after.elected),
            "INV-FO-7: a member outside the in-sync set is elected without force"
        );
    }
}

/// Returns the member id that a starting broker gets in an existing group, or the reason why it is refused.
pub(super) fn admit(group: &Group, application: &Application) -> Result<u64, Refusal> {
    if application.group.is_some_and(|id| id != group.id) {
        return because(
            "this store belongs to a group of the same brokerName in another cluster; check --peers or namesrvAddr, \
             and --data. To join this cluster, keep the folder under another name, and start the node again",
        );
    }
    if application.cluster != group.cluster {
        return because(format!(
            "the group of this brokerName has brokerClusterName={}; use that, or another brokerName",
            group.cluster
        ));
    }
    if let Some(id) = group.id_of(application.member.store) {
        if application.member.learner && group.set.contains(&id) && !may_leave(group, id) {
            return because(
                "the in-sync set needs this member, so it cannot become a learner; start it without asyncLearner",
            );
        }
        return Ok(id);
    }
    if group.members.len() >= MEMBERS_MAX {
        return because(format!("the group has {MEMBERS_MAX} members; remove one with `metaq broker forget`"));
    }
    match application.id {
        None => Ok(group.next_id),
        Some(id) => match group.members.get(&id) {
            None => Ok(id),
            Some(other) => because(format!(
                "brokerId {id} belongs to another store, last seen at {}. If this disk was wiped, start without a \
                 brokerId to join as a new member, or first run `metaq broker forget NAME --id {id}`",
                other.address
            )),
        },
    }
}

fn start(group: &mut Group, application: &Application, canaries: &Canaries) -> Result<(), Refusal> {
    let id = admit(group, application)?;
    let mut member = application.member.clone();
    if let Some(before) = group.members.get(&id) {
        let is_clean = application.clean_start == Some(before.start);
        // After a crash, the broker's log counts as written with SYNC_FLUSH only if the crashed run used that mode too,
        // not only the new run.
        member.sync_flush &= is_clean || before.sync_flush;
        if !is_clean && group.set.contains(&id) && !canaries.has(Canary::CrashedTrusted) {
            crate::sometimes!("a member of the in-sync set was doubted after a crash");
            group.doubted.insert(id);
        }
    }
    if member.learner {
        group.set.remove(&id);
        group.doubted.remove(&id);
    }
    if group.master == Some(id) {
        depose(group);
    }
    group.members.insert(id, member);
    group.next_id = group.next_id.max(id.saturating_add(1));
    Ok(())
}

fn alter_set(group: &mut Group, epoch: i32, alter: &Alter, canaries: &Canaries) -> Result<(), Refusal> {
    let Some(master) = group.master.filter(|_| epoch == group.epoch) else { return Err(Refusal::Stale) };
    let may_join = |id: &u64| group.members.get(id).is_some_and(|member| !member.learner);
    let trusted: BTreeSet<u64> = alter.set.difference(&alter.doubted).copied().collect();
    if !trusted.contains(&master) || !alter.set.iter().all(may_join) || !alter.doubted.is_subset(&alter.set) {
        return because("the in-sync set must contain the master, and only members of the replica group");
    }
    let shrinks = !group.set.is_subset(&alter.set);
    if shrinks && trusted.len() < alter.min_in_sync && !canaries.has(Canary::ShrinkBelowMin) {
        return because("the in-sync set would have fewer than minInSyncReplicas trusted members");
    }
    group.set = alter.set.clone();
    group.doubted = alter.doubted.clone();
    group.min_in_sync = alter.min_in_sync.max(1);
    group.serves_alone &= group.members.get(&master).is_some_and(|master| group.min_in_sync < master.min_in_sync);
    Ok(())
}

fn depose(group: &mut Group) {
    group.master = None;
    group.masterless_since = group.version + 1;
}

/// Whether the in-sync set keeps `minInSyncReplicas` trusted members (known to have all acknowledged messages) without
/// member `id`.
fn may_leave(group: &Group, id: u64) -> bool {
    group.trusted().filter(|other| *other != id).count() >= group.min_in_sync
}

fn elect(group: &mut Group, id: u64, forced: bool) -> Result<(), Refusal> {
    let member = group.members.get(&id).filter(|member| !member.learner && (forced || group.set.contains(&id)));
    let min_in_sync = member.ok_or(Refusal::Stale)?.min_in_sync.max(1);
    let digits = (id.saturating_sub(1) % (EPOCH_IDS as u64 - 1)) as i32 + 1;
    let epoch = (group.epoch / EPOCH_IDS + 1).checked_mul(EPOCH_IDS).and_then(|base| base.checked_add(digits));
    let Some(epoch) = epoch else { return because("the group has used up its epoch numbers") };
    if !group.trusts(id) {
        group.unsure_epoch = epoch;
        group.doubted.remove(&id);
        if forced {
            crate::sometimes!("a forced election chose a member that was not trusted");
            // The other members may have records that this log lacks, so none of them is in sync with it.
            group.set = [id].into();
            group.doubted = BTreeSet::new();
            group.forced_epoch = epoch;
        }
    }
    if !group.serves_alone {
        group.min_in_sync = min_in_sync;
    }
    if let Some(old) = group.master.filter(|old| *old != id && may_leave(group, *old)) {
        group.set.remove(&old);
    }
    group.master = Some(id);
    group.elected = id;
    group.epoch = epoch;
    Ok(())
}

fn forget(group: &mut Group, id: u64) -> Result<(), Refusal> {
    if group.set.contains(&id) {
        return because(format!(
            "member {id} is in the in-sync set, and may hold the only other copy; it leaves the set once another member \
             has joined"
        ));
    }
    let Some(member) = group.members.remove(&id) else { return because(format!("the group has no member {id}")) };
    group.forgotten.insert(0, member.store);
    group.forgotten.truncate(MEMBERS_MAX);
    Ok(())
}
