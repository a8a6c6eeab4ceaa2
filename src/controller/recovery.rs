//! How a store that `metaq store recover` has prepared, the *founder*, begins its replica group anew.
//!
//! The new group has another id than the former one, so no store from before the recovery can join it (INV-FO-14).
//!
//! If the controllers still have the former group, they first retire it, but only while none of its members runs.
//! Members name the former ids in their heartbeats. A controller that still has such a group responds as if it did not
//! lead. It gives up nothing, because the heartbeat may come from a rehearsal.

use super::groups::{Refusal, because};
use crate::proto::controller::{Application, Group};

/// The refusal of a store whose group has been recovered from another store.
pub(super) const BEFORE_RECOVERY: &str = "this store is from before the recovery of its replica group, and may have messages that the group lacks. Keep its \
     folder under another name, and start the node again: it then joins as a new member";

/// Builds the group of a founder, which is its only member. `before` is a retired group of this name, and `drawn` a
/// random number.
pub(super) fn found(founder: &Application, before: Option<&Group>, drawn: u64) -> Option<Group> {
    let recovery = founder.past.recovery.as_ref()?;
    let id = founder.id.unwrap_or(1);
    let version = before.map_or(0, |group| group.version).saturating_add(1);
    let state_version = i32::try_from(founder.past.state_version).unwrap_or(0);
    let epoch = founder.past.epoch.max(state_version).max(before.map_or(0, |group| group.epoch));
    crate::sometimes!("a recovered store founded its replica group");
    Some(Group {
        id: drawn >> 11,
        cluster: founder.cluster.clone(),
        version,
        epoch: super::adoption::or_drawn(epoch, drawn),
        members: [(id, founder.member.clone())].into(),
        set: [id].into(),
        min_in_sync: if recovery.serves_alone { 1 } else { founder.member.min_in_sync.max(1) },
        masterless_since: version,
        unsure_epoch: epoch.saturating_add(1),
        next_id: id + 1,
        former_ids: recovery.former_groups.clone(),
        serves_alone: recovery.serves_alone,
        recovered_at: recovery.time,
        ..Group::default()
    })
}

/// Whether `application` is that of a founder which was recovered from `group`.
pub(super) fn replaces(application: &Application, group: &Group) -> bool {
    let is_former = application.past.recovery.as_ref().is_some_and(|it| it.former_groups.contains(&group.id));
    is_former && !application.member.learner
}

/// Refuses a founder that must not begin a group. `outranked_by` is the address of a broker that has messages, if the
/// founder has none.
pub(super) fn check_founder(founder: &Application, outranked_by: Option<&str>) -> Result<(), Refusal> {
    if founder.member.learner {
        return because("a recovered store has to become the master; start it without asyncLearner");
    }
    match outranked_by {
        Some(address) => because(format!(
            "this recovered store has no messages, and the broker at {address} has some. Stop that node, and run \
             `metaq store recover` on its folder instead"
        )),
        None => Ok(()),
    }
}

/// The refusal of a founder whose broker name has a group already.
pub(super) fn comes_late(application: &Application, group: &Group) -> Refusal {
    let addresses = Vec::from_iter(group.members.values().map(|member| member.address.as_str())).join(", ");
    let what = match replaces(application, group) {
        true => "its replica group still runs",
        false => "its replica group has been formed without it",
    };
    Refusal::Because(format!(
        "this store was recovered, but {what}, with members at {addresses}. To go on from this store, stop all other \
         nodes, and run `metaq store recover` here again. To join them instead, keep this folder under another name"
    ))
}
