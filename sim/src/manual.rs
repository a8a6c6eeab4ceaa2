//! The CLI commands and the time bounds that the manual documents, for the simulator to check. To change a bound,
//! change it both here and on its page.

use std::time::Duration;

/// Within this time after the last fault, a cluster with automatic failover must accept sends again, and hold no
/// further elections (INV-FO-10).
pub(crate) const RECOVERY: Duration = Duration::from_secs(15);
/// The time after the last fault within which a remoting client that behaves like Java's sends again: [`RECOVERY`], two
/// route polls, and 10 s for calls that time out.
pub(crate) const REMOTING_GOES_ON: Duration = Duration::from_secs(85);
/// Like [`REMOTING_GOES_ON`], after a DNS fault has resolved host names to wrong machines. Over a connection opened
/// during that fault, the client may ask an unresponsive NameServer a second time, which costs a third route poll.
pub(crate) const REMOTING_GOES_ON_AFTER_WRONG_NAMES: Duration = Duration::from_secs(115);
/// The time after the last fault within which a gRPC client sends again. Its keep-alive of 30 s takes the place of a
/// remoting client's route polls.
pub(crate) const GRPC_GOES_ON: Duration = Duration::from_secs(55);
/// The longest pause of sends while a master with a full disk passes its role to another member. The controllers may
/// need several rounds to elect their Raft leader first, and the master backs off after each failed attempt.
pub(crate) const HAND_OVER: Duration = Duration::from_secs(9);
/// For an ordered topic that lacks one, the time within which a cluster of several replica groups stores the fixed list
/// of queues to which message keys are mapped (the route's `orderTopicConf`).
pub(crate) const KEY_QUEUES_STORED: Duration = Duration::from_secs(20);
/// The time within which a broker retries the repair of a corrupt record: after a minute, when scrubbing next reaches
/// it.
pub(crate) const REPAIR_AGAIN: Duration = Duration::from_secs(70);
/// Without automatic failover, the time within which slaves learn how many replicas their master waits for.
pub(crate) const QUORUM_COPIED: Duration = Duration::from_secs(3);
/// The longest time for which a new master refuses the lock of a queue that nobody holds.
pub(crate) const LOCKS_WITHHELD: Duration = Duration::from_secs(41);

/// The commands of the CLI, parsed from docs/reference/commands.md. A test of the product keeps that page up to date.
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
    fn each_bound_stands_in_the_manual() {
        for (bound, page, sentence) in [
            (RECOVERY, FAILOVER, "| the group takes sends | {} s |"),
            (REMOTING_GOES_ON, FAILOVER, "| a Java client with default settings sends | {} s,"),
            (REMOTING_GOES_ON_AFTER_WRONG_NAMES, FAILOVER, "or {} s if names led to the wrong machines"),
            (GRPC_GOES_ON, FAILOVER, "| a gRPC client with Java's keep-alive sends | {} s |"),
            (REPAIR_AGAIN, DURABILITY, "within {} s in a short log"),
            (KEY_QUEUES_STORED, ORDERING, "at several within {} s"),
            (LOCKS_WITHHELD, ORDERING, "| a slave is promoted by hand | after {} s;"),
            (QUORUM_COPIED, REPLICATION, "or `brokerRole` within {} s"),
            (HAND_OVER, RETENTION, "and up to {} s if"),
        ] {
            let sentence = sentence.replace("{}", &bound.as_secs().to_string());
            assert!(page.contains(&sentence), "the manual lacks `{sentence}`");
        }
    }
}
