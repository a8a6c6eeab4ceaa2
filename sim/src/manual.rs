//! What the simulator takes from the manual: its commands, and the bounds that it promises. To change a bound, change it here
//! and on its page.

use std::time::Duration;

/// INV-FO-10: sends succeed, and elections stop, this long after the last fault.
pub(crate) const RECOVERY: Duration = Duration::from_secs(15);
/// A remoting client with Java's habits sends again: the recovery, two route polls, and 10 s for the calls that time out.
pub(crate) const REMOTING_GOES_ON: Duration = Duration::from_secs(85);
/// A connection from the time of wrong names can lead to the silent NameServer a second time, which costs a third poll.
pub(crate) const REMOTING_GOES_ON_AFTER_WRONG_NAMES: Duration = Duration::from_secs(115);
/// The same for a gRPC client, which has its keep-alive of 30 s in place of the polls.
pub(crate) const GRPC_GOES_ON: Duration = Duration::from_secs(55);
/// The pause of sends while a full master hands over. The controllers may have to elect a leader first, in several rounds, and
/// the master waits longer after each hand-over that fails meanwhile.
pub(crate) const HAND_OVER: Duration = Duration::from_secs(9);
/// Several replica groups give an ordered topic the key queues that it lacks.
pub(crate) const KEY_QUEUES_STORED: Duration = Duration::from_secs(20);
/// A record that nobody could repair is asked for again after a minute, when scrubbing next meets it.
pub(crate) const REPAIR_AGAIN: Duration = Duration::from_secs(70);
/// Without failover, slaves hear how many replicas their master waits for.
pub(crate) const QUORUM_COPIED: Duration = Duration::from_secs(3);

/// The commands of the CLI. A test of the product keeps their reference up to date.
pub(crate) fn commands() -> Vec<&'static str> {
    let reference = include_str!("../../docs/reference/commands.md");
    let headings =
        Vec::from_iter(reference.lines().filter_map(|line| line.split_once("# `metaq ")?.1.strip_suffix('`')));
    let is_noun =
        |name: &str| name != "cluster config" && headings.iter().any(|other| other.starts_with(&format!("{name} ")));
    headings.iter().copied().filter(|name| !is_noun(name)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const FAILOVER: &str = include_str!("../../docs/failover.md");
    const DURABILITY: &str = include_str!("../../docs/durability.md");
    const ORDERING: &str = include_str!("../../docs/ordering.md");
    const REPLICATION: &str = include_str!("../../docs/replication.md");
    const RETENTION: &str = include_str!("../../docs/retention.md");

    #[test]
    fn sm_4_each_bound_stands_in_the_manual() {
        for (bound, page, sentence) in [
            (RECOVERY, FAILOVER, "| the group takes sends | {} s |"),
            (REMOTING_GOES_ON, FAILOVER, "| a Java client with default settings sends | {} s,"),
            (REMOTING_GOES_ON_AFTER_WRONG_NAMES, FAILOVER, "or {} s if names led to the wrong machines"),
            (GRPC_GOES_ON, FAILOVER, "| a gRPC client with Java's keep-alive sends | {} s |"),
            (REPAIR_AGAIN, DURABILITY, "within {} s in a short log"),
            (KEY_QUEUES_STORED, ORDERING, "at several within {} s"),
            (QUORUM_COPIED, REPLICATION, "or `brokerRole` within {} s"),
            (HAND_OVER, RETENTION, "and up to {} s if"),
        ] {
            let sentence = sentence.replace("{}", &bound.as_secs().to_string());
            assert!(page.contains(&sentence), "the manual lacks `{sentence}`");
        }
    }
}
