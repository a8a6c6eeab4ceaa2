//! A slave's responses to pulls. It leaves the correction of offsets to its master.
//!
//! A slave's queue may lag behind its master's, or have expired further. So an offset outside it is not an error: the
//! group keeps the offset, and continues at the master, or here once the messages arrive.

use crate::broker::BrokerError;
use crate::proto::remoting::codes::response as code;

use super::PullRules;
use super::verdict::{Answer, Read, ReadStatus, Verdict, verdict};

/// How long a slave holds a pull that is better served by its master, in ms.
const HOLD_FOR_MASTER_MS: i64 = 500;

/// Decides the response to a read, or that the pull waits, taking the broker's role into account; see [`verdict`].
///
/// # Errors
/// On a slave without a master, if the requested offset is below the slave's oldest message.
pub fn verdict_by_role(rules: &PullRules, read: &Read, may_wait: bool, woken: bool) -> Result<Verdict, BrokerError> {
    let role = &rules.role;
    if role.takes_writes() {
        return Ok(verdict(read, may_wait, woken));
    }
    // A consumer that is not far behind is better served by the master. Its pull is still held here briefly, because a
    // client that does not know the master yet would retry at once.
    let to_master = role.master_is_registered() && !read.far_behind;
    let unknown_here = match read.status {
        ReadStatus::OffsetOverflowBadly | ReadStatus::OffsetTooSmall => true,
        ReadStatus::NoMessageInQueue => read.from != 0,
        _ => false,
    };
    if unknown_here && !rules.offset_check_in_slave {
        let before = read.status == ReadStatus::OffsetTooSmall;
        crate::sometimes!(before, "a pull asked a slave for less than its oldest offset");
        return match to_master {
            false if before => Err(BrokerError::NotOnThisSlave { offset: read.from, min: read.min }),
            _ if may_wait && !before => Ok(Verdict::Wait { from: read.from }),
            true => Ok(answer(code::PULL_RETRY_IMMEDIATELY, read, read.from)),
            false => Ok(answer(code::PULL_NOT_FOUND, read, read.from)),
        };
    }
    Ok(match verdict(read, may_wait, woken) {
        Verdict::Answer(found) if to_master && found.code != code::SUCCESS => {
            answer(code::PULL_RETRY_IMMEDIATELY, read, found.next)
        }
        other => other,
    })
}

/// How long a pull may long-poll, in ms. A slave whose master is up holds it only briefly, so that it moves to the
/// master.
pub fn hold_ms(rules: &PullRules, requested: i64) -> i64 {
    match rules.role.is_slave() && rules.role.master_is_registered() {
        true => requested.min(HOLD_FOR_MASTER_MS),
        false => requested,
    }
}

fn answer(code: i32, read: &Read, next: i64) -> Verdict {
    Verdict::Answer(Answer { code, remark: read.status.name(), next, min: read.min, max: read.max })
}

#[cfg(test)]
mod tests {
    use super::super::suggested_broker_id;
    use super::*;
    use crate::broker::groups::{GroupRules, GroupTable};
    use crate::broker::role::Role;
    use crate::env::Millis;
    use crate::proto::body::SubscriptionGroupWrapper;

    fn rules(master_registered: bool, offset_check_in_slave: bool) -> PullRules {
        let role = Role::slave(1);
        role.set_master_registered(master_registered);
        let address = "10.0.0.1".to_owned();
        PullRules {
            address,
            readable: true,
            lite_pull: true,
            property_filter: false,
            slave_read: true,
            offset_check_in_slave,
            role,
        }
    }

    fn read(status: ReadStatus, from: i64) -> Read {
        Read { status, from, examined_to: from + 3, min: 10, max: 500, far_behind: false }
    }

    fn code_and_next(rules: &PullRules, read: &Read, may_wait: bool) -> (i32, i64) {
        match verdict_by_role(rules, read, may_wait, false) {
            Ok(Verdict::Answer(answer)) => (answer.code, answer.next),
            Ok(Verdict::Wait { from }) => (-1, from),
            Err(error) => (error.code(), -1),
        }
    }

    /// Regression test: a consumer that pulled from a lagging slave was told that its offset was illegal, and
    /// started again at offset 0.
    #[test]
    fn a_slave_moves_nobody() {
        let with = rules(true, false);
        let without = rules(false, false);
        let ahead = Read { examined_to: 500, ..read(ReadStatus::OffsetOverflowBadly, 1000) };
        assert_eq!(code_and_next(&with, &ahead, false), (20, 1000), "the master knows");
        assert_eq!(code_and_next(&without, &ahead, false), (19, 1000));
        let before = read(ReadStatus::OffsetTooSmall, 3);
        assert_eq!(code_and_next(&with, &before, true), (20, 3));
        assert_eq!(code_and_next(&without, &before, true), (2, -1), "the master may still have them");
        let empty = Read { min: 0, max: 0, ..read(ReadStatus::NoMessageInQueue, 7) };
        assert_eq!(code_and_next(&with, &empty, false), (20, 7));
        for (rules, read) in [(&with, &ahead), (&without, &ahead), (&with, &empty), (&without, &empty)] {
            assert_eq!(code_and_next(rules, read, true), (-1, read.from), "until the messages come");
        }
        assert_eq!(code_and_next(&rules(true, true), &ahead, true), (20, 500), "offsetCheckInSlave");
        assert_eq!(code_and_next(&rules(false, true), &ahead, true), (21, 500), "offsetCheckInSlave");
    }

    #[test]
    fn who_has_caught_up_is_sent_to_the_master_after_a_moment() {
        let with = rules(true, false);
        let without = rules(false, false);
        assert_eq!(code_and_next(&with, &read(ReadStatus::Found, 50), true), (0, 53));
        let end = read(ReadStatus::OffsetOverflowOne, 500);
        assert_eq!((code_and_next(&with, &end, true), code_and_next(&with, &end, false)), ((-1, 500), (20, 500)));
        assert_eq!((code_and_next(&without, &end, true), code_and_next(&without, &end, false)), ((-1, 500), (19, 500)));
        assert_eq!((hold_ms(&with, 15_000), hold_ms(&without, 15_000)), (HOLD_FOR_MASTER_MS, 15_000));
        assert_eq!(code_and_next(&with, &read(ReadStatus::NoMatchedMessage, 50), true), (20, 53));
        let far = Read { far_behind: true, ..read(ReadStatus::NoMatchedMessage, 50) };
        assert_eq!(code_and_next(&with, &far, true), (20, 53));
    }

    #[test]
    fn a_slave_that_serves_the_far_behind_sends_the_others_to_the_master() {
        let group_rules = GroupRules { auto_create: true, groups_max: 100 };
        let loaded = SubscriptionGroupWrapper::default();
        let mut groups = GroupTable::new(group_rules, loaded, Millis(1), &mut Vec::new());
        let group = groups.find_or_create("g", Millis(1), &mut Vec::new()).unwrap();
        let near = read(ReadStatus::Found, 50);
        let far = Read { far_behind: true, ..read(ReadStatus::Found, 50) };
        assert_eq!(suggested_broker_id(&rules(true, false), &group, &far), 1);
        assert_eq!(suggested_broker_id(&rules(true, false), &group, &near), 0);
        assert_eq!(suggested_broker_id(&rules(false, false), &group, &near), 0, "the group's own");
    }
}
