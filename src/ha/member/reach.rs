//! Decides whether a broker is partitioned: it can neither serve nor relay requests, while other members may.

/// A broker's connectivity to its master and to the controllers. Times are in ms.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reach {
    /// The setting `controllerHeartBeatTimeoutMills`.
    pub timeout: u64,
    /// For how long the broker has neither confirmed writes as the master nor received anything from the master.
    pub blocked: u64,
    /// For how long the broker has had no response from the leading controller.
    pub leaderless: u64,
    /// Whether another member is the group's master.
    pub has_other_master: bool,
}

impl Reach {
    /// Whether the broker is partitioned from its group: it is blocked and has lost the leading controller too, or it
    /// has long been unable to reach the master. In both cases it waits longer than an election that could end the
    /// outage would take. A group that still replicates is not cut off, even without controllers.
    pub(crate) fn is_cut_off(self) -> bool {
        let Reach { timeout, blocked, leaderless, has_other_master } = self;
        blocked >= timeout && leaderless >= 2 * timeout || has_other_master && blocked >= 4 * timeout
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_is_cut_off_only_if_it_is_of_no_use_and_others_may_be() {
        for (blocked, leaderless, has_other_master, expected, story) in [
            (100, 60_000, true, false, "only the controllers are lost"),
            (4_500, 2_500, true, false, "leader and master are lost together, and replaced"),
            (60_000, 100, false, false, "the whole group waits for a member"),
            (2_000, 4_000, false, true, "a master is alone"),
            (8_000, 100, true, true, "only the link to the master is cut"),
        ] {
            let reach = Reach { timeout: 2_000, blocked, leaderless, has_other_master };
            assert_eq!(reach.is_cut_off(), expected, "{story}");
        }
    }
}
