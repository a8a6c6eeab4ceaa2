//! Decides whether a broker is partitioned: it can neither serve nor relay requests, while other members may.

/// How a member stands. Times are in ms.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reach {
    /// `controllerHeartBeatTimeoutMills`.
    pub timeout: u64,
    /// For how long it has neither confirmed as the master nor heard the master.
    pub blocked: u64,
    /// For how long it has not heard the controllers' leader.
    pub leaderless: u64,
    /// The group has a master, and that is another member.
    pub has_other_master: bool,
}

impl Reach {
    /// Both waits are longer than the elections that would help. Without controllers a group that works goes on.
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
