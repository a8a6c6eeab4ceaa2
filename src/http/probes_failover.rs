//! The readiness of a node with automatic failover. It is ready once it could take over from another, so that a rolling
//! update may stop the next one.

use crate::actors::controller::Status;
use crate::frontend::metrics::Report;

/// Why a controller is not ready.
pub(super) fn controller_failure(status: &Status) -> Option<String> {
    let what = match status {
        Status { leader: None, .. } => "the controller knows no leader",
        Status { is_voter: false, .. } => "the controller does not vote yet",
        _ => return None,
    };
    Some(status.trouble.as_ref().map_or(what.to_owned(), |trouble| format!("{what}: {trouble}")))
}

pub(super) fn add_controller(report: &mut Report, status: &Status) {
    for (name, is_so) in [
        (("metaq_controller_leader", "1 while this controller leads a majority."), status.is_leader),
        (("metaq_controller_has_leader", "1 while this controller hears from a leader."), status.leader.is_some()),
        (("metaq_controller_voter", "1 while this controller votes."), status.is_voter),
    ] {
        report.gauge(name, &[], f64::from(u8::from(is_so)));
    }
    report.gauge(
        ("metaq_controller_term", "Raft's term; each election of a leader raises it."),
        &[],
        status.term as f64,
    );
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::proto::controller::{Group, Member};

    #[test]
    fn a_slave_is_ready_only_if_it_could_take_over() {
        let members = (1..=5).map(|id| (id, Member { learner: id == 5, ..Member::default() })).collect();
        let group = Group { members, master: Some(1), set: [1, 2, 3].into(), doubted: [3].into(), ..Group::default() };
        let is_ready = |group: &Group, id, phase| {
            member_failure(&Standing {
                group: Some(Arc::new(group.clone())),
                id: Some(id),
                phase,
                ..Standing::default()
            })
            .is_none()
        };
        assert_eq!([2, 3, 4, 5].map(|id| is_ready(&group, id, Phase::Slave)), [true, false, false, true]);
        assert!(is_ready(&group, 1, Phase::Master) && !is_ready(&group, 2, Phase::Joining));
        assert!(!is_ready(&Group { master: None, ..group }, 2, Phase::Slave));
    }
}
