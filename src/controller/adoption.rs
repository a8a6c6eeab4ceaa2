//! How the controllers take over a group that they do not know: a new one, one that ran without failover, or one whose
//! controllers have lost their files.

use std::collections::{BTreeMap, BTreeSet};

use super::groups::{because, Refusal, MEMBERS_MAX};
use crate::proto::controller::{Application, Group};

/// Versions go on this far above the highest that a member remembers: members save it only when the membership changes.
const VERSION_GAP: u64 = 1_000;
/// A new group's first epoch is drawn below this.
const FIRST_EPOCH_LIMIT: u64 = 1_000_000_000;

/// The applicants of one broker name that fit together.
#[derive(Default)]
pub(super) struct Adoption<'a> {
    applicants: Vec<&'a Application>,
}

impl<'a> Adoption<'a> {
    /// Adds an applicant, unless it contradicts an earlier one.
    pub(super) fn add(&mut self, new: &'a Application) -> Result<(), Refusal> {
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
            if new.id.is_some() && earlier.id == new.id {
                return because(format!("{address} has the same brokerId; give each member its own, or none"));
            }
            if earlier.past.was_master && new.past.was_master && earlier.past.state_version == new.past.state_version {
                return because(format!(
                    "{address} was also a master of this brokerName, with another log; start one of the two with an \
                     empty folder, or under another brokerName"
                ));
            }
        }
        self.applicants.push(new);
        Ok(())
    }

    fn expected(&self) -> BTreeSet<u64> {
        self.applicants.iter().flat_map(|applicant| &applicant.past.expected).copied().collect()
    }

    /// Whom it waits for, in words.
    pub(super) fn awaited(&self) -> Option<String> {
        let has = |id: u64| self.applicants.iter().any(|it| it.id == Some(id) || id == 0 && it.past.was_master);
        let name = |id: u64| if id == 0 { "the master".to_owned() } else { format!("member {id}") };
        let absent: Vec<String> = self.expected().into_iter().filter(|id| !has(*id)).map(name).collect();
        match self.applicants.iter().filter(|applicant| !applicant.member.learner).count() {
            _ if !absent.is_empty() => Some(absent.join(", ")),
            0 | 1 => Some("a second member".to_owned()),
            _ => None,
        }
    }

    /// The group of these applicants. It has no master, and trusts only one that runs: the next election takes that one, or else
    /// the best log. `before` went back to promotion by hand.
    pub(super) fn group(&self, before: Option<&Group>, drawn: u64) -> Option<Group> {
        let first = self.applicants.iter().find(|applicant| !applicant.member.learner)?;
        let pasts = || self.applicants.iter().map(|applicant| &applicant.past);
        let taken = self.applicants.iter().filter_map(|applicant| applicant.id).chain(self.expected());
        let mut next_id = taken.max().unwrap_or(0) + 1;
        let state_version = pasts().map(|past| past.state_version).max().unwrap_or(0);
        let (mut members, mut set, mut doubted) = (BTreeMap::new(), BTreeSet::new(), BTreeSet::new());
        for applicant in &self.applicants {
            let id = applicant.id.unwrap_or(next_id);
            next_id += u64::from(applicant.id.is_none());
            members.insert(id, applicant.member.clone());
            if !applicant.member.learner {
                set.insert(id);
                // A master with older tables was replaced and does not know it yet.
                if !applicant.past.is_master || applicant.past.state_version < state_version {
                    doubted.insert(id);
                }
            }
        }
        let epochs = pasts().map(|past| past.epoch).chain(before.map(|group| group.epoch));
        let epoch = match epochs.chain(i32::try_from(state_version).ok()).max().unwrap_or(0) {
            0 => (drawn % FIRST_EPOCH_LIMIT) as i32,
            epoch => epoch,
        };
        let versions = pasts().map(|past| past.version).chain(before.map(|group| group.version));
        let version = versions.max().filter(|version| *version > 0).map_or(1, |version| version + VERSION_GAP);
        let id = self.applicants.iter().find_map(|applicant| applicant.group).or(before.map(|group| group.id));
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

pub(super) fn copy_of(address: &str) -> Refusal {
    Refusal::Because(format!(
        "the broker at {address} runs on a copy of this store; start a new member with an empty folder"
    ))
}
