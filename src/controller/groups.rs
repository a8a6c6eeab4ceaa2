//! The state machine that Raft replicates: each replica group's members, master, epoch and in-sync set.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::marks;
use crate::env::{debug_invariant, Canaries, Canary};
use crate::proto::controller::{Alter, Application, Group};
use crate::proto::marks::{MissedChange, Served};

/// Broker names that the controllers keep.
pub(super) const GROUPS_MAX: usize = 1_000;
/// Members of one group.
pub(super) const MEMBERS_MAX: usize = 32;
/// An epoch's last three digits name the member, as those of a promotion by hand do.
const EPOCH_IDS: i32 = 1_000;

/// All groups, by broker name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Groups(BTreeMap<String, Group>);

/// One entry of the Raft log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The broker name.
    pub name: String,
    /// What happens to its group.
    pub step: Step,
}

/// What happens to a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum Step {
    /// It is made, or takes the place of one that went back to promotion by hand.
    Adopt(Box<Group>),
    /// A broker has started.
    Start(Box<Application>),
    /// Its master changes the in-sync set.
    Alter {
        /// The master's epoch.
        epoch: i32,
        /// The change.
        alter: Alter,
    },
    /// It has no master from now on, so that doubted members stop copying and report their logs.
    Depose {
        /// Of the group.
        version: u64,
    },
    /// A member becomes the master.
    Elect {
        /// Of the group.
        version: u64,
        /// The member.
        id: u64,
        /// An operator has accepted the risk.
        forced: bool,
    },
    /// A member is removed.
    Forget {
        /// Of the group.
        version: u64,
        /// The member.
        id: u64,
    },
    /// It goes back to promotion by hand.
    Release {
        /// Of the group.
        version: u64,
    },
    /// Groups have missed a change. It concerns all groups, so its broker name is empty.
    Mark(MissedChange),
    /// Its master has caught up.
    Served {
        /// The master's epoch.
        epoch: i32,
        /// On what.
        served: Vec<Served>,
    },
    /// It leaves the cluster.
    Retire {
        /// See [`Group::id`].
        id: u64,
        /// Also if other groups lack a change that only this one has.
        forced: bool,
    },
    /// It returns from retirement.
    Reinstate {
        /// Of the group.
        version: u64,
        /// It copies the users of another group before it serves any.
        copies_users: bool,
    },
    /// An operator has chosen the master of this epoch.
    Choose {
        /// The epoch.
        epoch: i32,
    },
    /// The new [`Group::vacated`].
    Vacate(BTreeMap<u64, u64>),
    /// As [`Step::Mark`], for a group that has used up its own room. It is a step of its own because controllers of
    /// release 0.4.0 refuse such a `Mark`, and all controllers have to apply a step alike.
    MarkShared(MissedChange),
}

impl Step {
    /// Whether a controller of release 0.3 can read it.
    pub(crate) fn is_known_to_all_releases(&self) -> bool {
        use Step::{Adopt, Alter, Depose, Elect, Forget, Release, Start};
        matches!(
            self,
            Adopt(_) | Start(_) | Alter { .. } | Depose { .. } | Elect { .. } | Forget { .. } | Release { .. }
        )
    }

    /// Whether it can change other groups than the one that it names.
    pub(crate) fn concerns_all(&self) -> bool {
        matches!(self, Step::Mark(_) | Step::MarkShared(_) | Step::Retire { .. })
    }
}

/// Why a change was not made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum Refusal {
    /// Another change came first.
    #[error("the group has changed meanwhile; try again")]
    Stale,
    /// There is no such group.
    #[error("the controllers manage no group of that name")]
    Unknown,
    /// The text names the cause and the way out.
    #[error("{0}")]
    Because(String),
}

pub(super) fn because<T>(reason: impl Into<String>) -> Result<T, Refusal> {
    Err(Refusal::Because(reason.into()))
}

impl Groups {
    /// The group of this broker name.
    pub fn get(&self, name: &str) -> Option<&Group> {
        self.0.get(name)
    }

    /// All groups.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Group)> {
        self.0.iter().map(|(name, group)| (name.as_str(), group))
    }

    /// The group of this name, unless it was retired or went back to promotion by hand.
    pub(crate) fn managed(&self, name: &str) -> Option<&Group> {
        self.get(name).filter(|group| !group.manual && !group.retired)
    }

    /// All groups that are [managed](Groups::managed).
    pub(crate) fn all_managed(&self) -> impl Iterator<Item = (&str, &Group)> {
        self.iter().filter(|(_, group)| !group.manual && !group.retired)
    }

    /// The step that stores a missed change.
    pub(crate) fn step_for(&self, missed: MissedChange) -> Step {
        match marks::needs_shared_room(&self.0, &missed) {
            true => Step::MarkShared(missed),
            false => Step::Mark(missed),
        }
    }

    /// Applies a committed change. The outcome depends on nothing but the state and the change.
    ///
    /// # Errors
    /// Why nothing has changed.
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
        }
        group.version += 1;
        check_step(&before, &change.step, group);
        Ok(())
    }

    fn adopt(&mut self, name: &str, group: &Group) -> Result<(), Refusal> {
        match self.0.get(name) {
            Some(known) if !known.manual && !known.retired || known.version >= group.version => {
                return Err(Refusal::Stale)
            }
            None if self.0.len() >= GROUPS_MAX => {
                return because(format!("the controllers are at their limit of {GROUPS_MAX} replica groups"))
            }
            _ => {}
        }
        self.0.insert(name.to_owned(), group.clone());
        Ok(())
    }

    /// The group stays, so that its stores are known when they return.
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

/// Not in a release build: all controllers apply a step, and again after a restart, so a panic would stop them for good.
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

/// The id that a start gets in a group that exists.
pub(super) fn admit(group: &Group, application: &Application) -> Result<u64, Refusal> {
    if application.group.is_some_and(|id| id != group.id) {
        return because(
            "this store belongs to a group of the same brokerName in another cluster; check --peers or namesrvAddr, \
             and --data. To join this cluster, start with an empty folder",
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
        // What the run that crashed had reported counts, not what this one will.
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
    Ok(())
}

fn depose(group: &mut Group) {
    group.master = None;
    group.masterless_since = group.version + 1;
}

/// Whether enough trusted members stay without this one.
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
            // The others may have what this log lacks, so none of them is a copy of it.
            group.set = [id].into();
            group.doubted = BTreeSet::new();
            group.forced_epoch = epoch;
        }
    }
    group.min_in_sync = min_in_sync;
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
