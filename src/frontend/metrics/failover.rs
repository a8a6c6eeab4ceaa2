//! Metrics of a broker with automatic failover.

use super::report::{Name, Report};
use crate::actors::failover::{Phase, Standing};
use crate::proto::controller::Group;

const EPOCH: Name = ("metaq_failover_epoch", "The epoch of the last election that this broker knows of.");
const MEMBER_ID: Name = ("metaq_failover_member_id", "This broker's id in its group; 0 until it has joined.");
const MASTER: Name = ("metaq_failover_master", "1 while this broker is the elected master and takes sends.");
const TRUSTED: Name = ("metaq_failover_trusted", "1 while this broker is in the in-sync set and not doubted.");
const MEMBERS: Name = (
    "metaq_failover_members",
    "Members of the replica group, by state: trusted, doubted, outside the in-sync set, or learner.",
);

const MISSED: Name =
    ("metaq_failover_missed_changes", "Changes of topics, groups and users that this replica group lacks.");

pub(super) fn add(report: &mut Report, standing: &Standing) {
    let flag = |is_so: bool| f64::from(u8::from(is_so));
    let none = Group::default();
    let group = standing.group.as_deref().unwrap_or(&none);
    report.gauge(EPOCH, &[], f64::from(group.epoch));
    report.gauge(MEMBER_ID, &[], standing.id.unwrap_or(0) as f64);
    report.gauge(MASTER, &[], flag(standing.phase == Phase::Master));
    report.gauge(TRUSTED, &[], flag(standing.id.is_some_and(|id| group.trusts(id))));
    report.gauge(MISSED, &[], group.marks.len() as f64);
    let learners = group.members.values().filter(|member| member.learner).count();
    for (state, count) in [
        ("trusted", group.trusted().count()),
        ("doubted", group.doubted.len()),
        ("outside", group.members.len().saturating_sub(group.set.len() + learners)),
        ("learner", learners),
    ] {
        report.gauge(MEMBERS, &[("state", state)], count as f64);
    }
}
