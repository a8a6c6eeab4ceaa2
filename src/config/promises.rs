//! The settings that change what a broker accepts from clients, keeps for them or promises them. `cluster health` warns where
//! masters differ in one, and `broker replace` refuses a new broker that promises less.

use Promise::{AtLeast, Compared, Keeps, SameValue};

/// When one broker's value is worse than another's.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Promise {
    /// If it is a smaller number.
    AtLeast,
    /// If only the other has this value.
    Keeps(&'static str),
    /// If it differs.
    SameValue,
    /// `broker replace` has a rule of its own for it, or none.
    Compared,
}

pub(crate) const PROMISES: [(&str, Promise); 20] = [
    ("aclEnable", Compared),
    ("authenticationEnabled", Compared),
    ("authorizationEnabled", Compared),
    ("autoCreateSubscriptionGroup", Keeps("true")),
    ("autoCreateTopicEnable", Keeps("true")),
    ("deduplicationWindowMs", AtLeast),
    ("defaultMessageRequestMode", SameValue),
    ("enablePropertyFilter", Keeps("true")),
    ("fileReservedTime", AtLeast),
    ("flushDiskType", Keeps("SYNC_FLUSH")),
    ("maxMessageSize", AtLeast),
    ("messageDelayLevel", Compared),
    ("priorityOrderAsc", SameValue),
    ("recallMessageEnable", Keeps("true")),
    ("rejectTransactionMessage", Keeps("false")),
    ("secretsForInnerClients", Compared),
    ("timerMaxDelaySec", AtLeast),
    ("timerWheelEnable", Keeps("true")),
    ("traceTopicEnable", Keeps("true")),
    ("transactionCheckMax", AtLeast),
];

impl Promise {
    pub(crate) fn is_broken(self, old: &str, new: &str) -> bool {
        match self {
            AtLeast => old.parse::<i64>().is_ok_and(|old| new.parse::<i64>().is_ok_and(|new| new < old)),
            Keeps(value) => old == value && new != value,
            SameValue => old != new,
            Compared => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::broker::BrokerSettings;

    #[test]
    fn each_is_a_setting() {
        let all = BrokerSettings::default().to_properties();
        for (key, _) in PROMISES {
            assert!(all.lines().any(|line| line.starts_with(&format!("{key}="))), "{key}");
        }
    }
}
