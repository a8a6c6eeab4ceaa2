//! Decides whether a broker that starts as the master may accept sends. It must not if it was replaced, or has lost
//! acknowledged messages.

/// The state that another broker of the replica group reports.
#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub address: String,
    /// The state version of the broker's tables. Each promotion raises it.
    pub state_version: i64,
    pub is_being_promoted: bool,
}

/// Whether the starting master has been replaced.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Succession {
    /// No member knows of a later master. That includes the case that none responds.
    None,
    /// A promotion is in progress, so the check must be repeated when it has ended.
    Pending,
    /// The member at this address is the new master, or knows it.
    By(String),
}

pub(crate) fn succession(own_state_version: i64, members: &[Member]) -> Succession {
    match members.iter().find(|member| member.state_version > own_state_version) {
        Some(member) => Succession::By(member.address.clone()),
        None if members.iter().any(|member| member.is_being_promoted) => Succession::Pending,
        None => Succession::None,
    }
}

/// The log of the master that starts.
pub(crate) struct MasterLog {
    pub end: i64,
    /// The epoch before the one that began with this start; 0 if there is none.
    pub previous_epoch: i32,
    /// Whether sends wait for slaves but not for an fsync. A crash can then lose an acknowledged message that the slave
    /// has, but does not yet know to be confirmed.
    pub acknowledges_unsynced: bool,
}

/// The log of a slave of the starting master.
pub(crate) struct SlaveLog {
    pub end: i64,
    pub confirmed: i64,
    pub epoch: i32,
}

impl MasterLog {
    /// Whether the slave holds acknowledged messages that this master has lost. A slave that lacks the previous epoch
    /// is ignored: an operator gave up its extra messages by promoting another broker.
    pub(crate) fn has_less_than(&self, slave: &SlaveLog) -> bool {
        let acknowledged = if self.acknowledges_unsynced { slave.confirmed.max(slave.end) } else { slave.confirmed };
        crate::sometimes!(
            slave.confirmed <= self.end && acknowledged > self.end && slave.epoch >= self.previous_epoch,
            "a master lost messages that its slave had not seen confirmed"
        );
        acknowledged > self.end && slave.epoch >= self.previous_epoch
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_finished_promotion_counts_before_one_under_way() {
        let member = |address: &str, state_version, is_being_promoted| Member {
            address: address.into(),
            state_version,
            is_being_promoted,
        };
        assert_eq!(succession(1, &[]), Succession::None);
        assert_eq!(succession(1, &[member("a", 1, false)]), Succession::None);
        assert_eq!(succession(1, &[member("a", 1, true)]), Succession::Pending);
        assert_eq!(succession(1, &[member("a", 1, true), member("b", 2, false)]), Succession::By("b".into()));
    }

    #[test]
    fn a_master_has_lost_only_what_may_have_been_acknowledged() {
        let master = |acknowledges_unsynced| MasterLog { end: 100, previous_epoch: 5, acknowledges_unsynced };
        let slave = |end, confirmed, epoch| SlaveLog { end, confirmed, epoch };
        assert!(master(false).has_less_than(&slave(200, 101, 5)));
        assert!(!master(false).has_less_than(&slave(200, 100, 5)), "the rest was never confirmed");
        assert!(master(true).has_less_than(&slave(200, 100, 5)));
        assert!(!master(true).has_less_than(&slave(200, 200, 4)), "a promotion has passed this slave over");
    }
}
