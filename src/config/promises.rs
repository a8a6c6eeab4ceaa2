//! The promised settings: those that clients rely on, such as the retention. `cluster health` warns if masters differ
//! in one, and `broker replace` refuses a new broker with a weaker value.

use std::collections::BTreeMap;

use Promise::{AtLeast, Compared, Keeps, SameValue, UpTo};

use super::broker::{BODY_BYTES_MAX, BrokerSettings};
use super::keys;
use crate::maps::CollectMap;

/// Promised settings by key, as text.
pub(crate) type Values = BTreeMap<String, String>;

/// The rule that says when a new value of a setting is weaker than the old one.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Promise {
    /// A smaller number is weaker.
    AtLeast,
    /// A smaller number is weaker, with the old value capped at this bound. Apache's brokers report values
    /// above it.
    UpTo(i64),
    /// Leaving this value is weaker.
    Keeps(&'static str),
    /// Any different value counts as weaker.
    SameValue,
    /// No value counts as weaker here. `broker replace` may have its own rule for the setting.
    Compared,
}

pub(crate) const PROMISES: [(&str, Promise); 21] = [
    ("aclEnable", Compared),
    ("authenticationEnabled", Compared),
    ("authorizationEnabled", Compared),
    ("autoCreateSubscriptionGroup", Keeps("true")),
    ("autoCreateTopicEnable", Keeps("true")),
    ("deduplicationWindowMs", AtLeast),
    ("defaultMessageRequestMode", SameValue),
    ("enablePropertyFilter", Keeps("true")),
    ("fileReservedTime", UpTo(u32::MAX as i64)),
    ("flushDiskType", Keeps("SYNC_FLUSH")),
    ("keepUnreadMessages", Keeps("true")),
    ("maxMessageSize", UpTo(BODY_BYTES_MAX as i64)),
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
            AtLeast => UpTo(i64::MAX).is_broken(old, new),
            UpTo(max) => old.parse::<i64>().is_ok_and(|old| new.parse::<i64>().is_ok_and(|new| new < old.min(max))),
            Keeps(value) => old == value && new != value,
            SameValue => old != new,
            Compared => false,
        }
    }
}

pub(crate) fn is_promised(key: &str) -> bool {
    PROMISES.iter().any(|(promised, _)| *promised == key)
}

/// The values of the promised settings.
pub(crate) fn of(settings: &BrokerSettings) -> Values {
    keys::list(settings).into_iter().filter(|(key, _)| is_promised(key)).collect_map()
}

/// `running`, with the promised settings taken from `saved`.
pub(crate) fn put_in_effect(running: &BrokerSettings, saved: &BrokerSettings) -> BrokerSettings {
    keys::merged(running, saved, &PROMISES.map(|(key, _)| key))
}

pub(crate) const DELAY_LEVELS: &str = "messageDelayLevel";

/// The saved delay levels, if the broker runs with other ones until it opens its store again.
pub(crate) fn pending_delay_levels<'a>(running: &Values, saved: &'a Values) -> Option<&'a String> {
    saved.get(DELAY_LEVELS).filter(|levels| running.get(DELAY_LEVELS) != Some(levels))
}

/// Whether any promised setting of a member is weaker than its master's.
pub(crate) fn is_less(own: &Values, of_master: &Values) -> bool {
    weaker_keys(own, of_master).next().is_some()
}

/// The keys in which a member's value is weaker than its master's. A key that either lacks is skipped.
pub(crate) fn weaker_keys<'a>(own: &'a Values, of_master: &'a Values) -> impl Iterator<Item = &'static str> + 'a {
    PROMISES.iter().filter_map(|(key, promise)| promise.is_broken(of_master.get(*key)?, own.get(*key)?).then_some(*key))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(text: &str) -> BrokerSettings {
        let mut settings = BrokerSettings::default();
        settings.apply(text).unwrap();
        settings
    }

    #[test]
    fn one_worse_value_promises_less() {
        let usual = of(&with(""));
        let longer = of(&with("fileReservedTime=720"));
        assert!(is_less(&usual, &longer));
        assert!(is_less(&of(&with("fileReservedTime=720\nflushDiskType=ASYNC_FLUSH")), &usual));
        assert!(!is_less(&longer, &usual));
        assert!(!is_less(&usual, &Values::new()), "an older master names none");
    }

    #[test]
    fn a_value_that_an_earlier_release_shows_too_large_is_met() {
        let own = with("maxMessageSize=16711680");
        let of_master = Values::from([("maxMessageSize".to_owned(), "16777216".to_owned())]);
        assert!(!is_less(&of(&own), &of_master));
    }

    #[test]
    fn each_is_a_setting() {
        let all = BrokerSettings::default().to_properties();
        for (key, _) in PROMISES {
            assert!(all.lines().any(|line| line.starts_with(&format!("{key}="))), "{key}");
        }
    }
}
