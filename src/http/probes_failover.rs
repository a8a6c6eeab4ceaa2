//! The readiness and the metrics of a controller. A node with automatic failover is ready once it could take over from
//! another node, so that a rolling update may stop the next node.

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
    for (name, is_true) in [
        (("metaq_controller_leader", "1 while this controller leads a majority."), status.is_leader),
        (("metaq_controller_has_leader", "1 while this controller hears from a leader."), status.leader.is_some()),
        (("metaq_controller_voter", "1 while this controller votes."), status.is_voter),
    ] {
        report.gauge(name, &[], f64::from(u8::from(is_true)));
    }
    report.gauge(
        ("metaq_controller_term", "Raft's term; each election of a leader raises it."),
        &[],
        status.term as f64,
    );
}
