//! Updates a bucket's retention policy. A longer retention takes effect at once, and a shorter one a day later
//! (INV-TIER-7).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::HOUR_MS;
use crate::env::Millis;
use crate::maps::CollectMap;
use crate::proto::message::names::{dlq_topic, group_of_marks_topic};
use crate::proto::tier::{Retention, Shortening, TierRetentionPolicy};

pub(crate) const SHORTENING_DELAY_MS: i64 = 24 * HOUR_MS;

/// The retention policy that this master's settings and topics call for.
#[derive(Clone, Debug, Default)]
pub(crate) struct DesiredPolicy {
    pub owner: Millis,
    pub default_ms: i64,
    /// Whether an operator set the default retention by a request at runtime. A default that only comes from the
    /// broker's startup configuration never shortens the bucket's retention.
    pub is_default_requested: bool,
    /// The retention in ms of each topic that overrides the default.
    pub topics: BTreeMap<Arc<str>, i64>,
    /// The topics that have messages in the bucket.
    pub stored: BTreeSet<Arc<str>>,
    /// The time of the oldest log range in the bucket.
    pub oldest: Option<Millis>,
    /// The topics whose retention an operator wants shortened without the day's delay. `None` stands for the default
    /// retention.
    pub at_once: BTreeSet<Option<String>>,
}

impl Retention {
    fn of(ms: i64) -> Retention {
        Retention { ms, shorter: None }
    }

    fn towards(self, desired_ms: i64, at_once: bool, now: Millis) -> Retention {
        // Each further shortening restarts the one-day delay.
        let due =
            self.shorter.filter(|(ms, _)| *ms <= desired_ms).map_or(now.plus(SHORTENING_DELAY_MS), |(_, due)| due);
        crate::sometimes!(
            desired_ms < self.ms && !at_once && due <= now,
            "a shorter retention came into force after its day"
        );
        crate::sometimes!(
            desired_ms >= self.ms && self.shorter.is_some(),
            "a shortening of the retention was cancelled"
        );
        match desired_ms >= self.ms || at_once || due <= now {
            true => Retention::of(desired_ms),
            false => Retention { shorter: Some((desired_ms, due)), ..self },
        }
    }
}

impl DesiredPolicy {
    /// The policy for a bucket that has none yet. If the bucket has messages older than every configured retention, its
    /// default retention must have been longer before. A default that covers those messages then stays in force for a
    /// day.
    fn first_policy(&self, now: Millis) -> TierRetentionPolicy {
        let longest = self.topics.values().copied().fold(self.default_ms, i64::max);
        let age_hours = self.oldest.map_or(0, |oldest| now.since(oldest) as i64 / HOUR_MS);
        let had_ms = if age_hours > longest / HOUR_MS { (age_hours + 1) * HOUR_MS } else { self.default_ms };
        let topics = self.topics.iter().map(|(topic, ms)| (Arc::clone(topic), Retention::of(*ms))).collect_map();
        TierRetentionPolicy {
            owner: self.owner,
            default: Retention::of(had_ms).towards(self.default_ms, false, now),
            topics,
        }
    }

    pub(crate) fn applied_to(&self, old: Option<&TierRetentionPolicy>, now: Millis) -> TierRetentionPolicy {
        let Some(old) = old else { return self.first_policy(now) };
        let at_once = self.at_once.contains(&None);
        let floor = if self.is_default_requested || at_once {
            0
        } else {
            old.default.shorter.map_or(old.default.ms, |(ms, _)| ms)
        };
        crate::sometimes!(self.default_ms < floor, "a shorter retention from a broker's start was not put in force");
        let default = old.default.towards(self.default_ms.max(floor), at_once, now);
        let revise = |topic: &Arc<str>| {
            let own = self.topics.get(topic).copied();
            let before = old.topics.get(topic).copied().unwrap_or(Retention::of(old.default.ms));
            let at_once = !self.stored.contains(topic) || self.at_once.contains(&Some(topic.to_string()));
            let retention = before.towards(own.unwrap_or(default.ms), at_once, now);
            (own.is_some() || retention.shorter.is_some()).then(|| (Arc::clone(topic), retention))
        };
        TierRetentionPolicy {
            owner: self.owner,
            default,
            topics: self.topics.keys().chain(old.topics.keys()).filter_map(revise).collect_map(),
        }
    }
}

impl TierRetentionPolicy {
    /// A topic's effective retention. `own` gives the value in the topic table, which may be newer than this policy. A
    /// group's `%DLM%` topic, which records the dead letters that were redriven or discarded, is kept at least as long
    /// as its dead-letter queue.
    pub(crate) fn retention_ms(&self, topic: &str, own: &impl Fn(&str) -> Option<i64>) -> i64 {
        let of_letters = group_of_marks_topic(topic).map(|group| self.retention_ms(&dlq_topic(group), own));
        self.topics.get(topic).unwrap_or(&self.default).ms.max(own(topic).max(of_letters).unwrap_or(0))
    }

    /// The shortenings of retention that are not in force yet. `default_ms` is the broker's setting.
    pub(crate) fn shortenings(&self, default_ms: i64) -> impl Iterator<Item = Shortening> + '_ {
        let row = |topic: Option<&str>, retention: &Retention, ms: i64| Shortening {
            topic: topic.map(str::to_owned),
            hours: retention.ms / HOUR_MS,
            new_hours: ms / HOUR_MS,
            due: retention.shorter.map(|(_, due)| due),
        };
        let desired_ms = self.default.shorter.map_or(default_ms, |(ms, _)| ms);
        let default = (desired_ms < self.default.ms).then(|| row(None, &self.default, desired_ms));
        let topics = self.topics.iter().filter_map(move |(topic, it)| Some(row(Some(topic), it, it.shorter?.0)));
        default.into_iter().chain(topics)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn desired(default: i64, own: Option<i64>) -> DesiredPolicy {
        let topics = own.map(|hours| ("T".into(), hours * HOUR_MS)).into_iter().collect();
        DesiredPolicy { default_ms: default * HOUR_MS, topics, stored: ["T".into()].into(), ..DesiredPolicy::default() }
    }

    /// Applies each desired policy at its hour, and returns the retention of topic `T` in hours after each.
    fn history<const N: usize>(steps: [(i64, DesiredPolicy); N]) -> [i64; N] {
        let mut policy = None;
        steps.map(|(hour, desired)| {
            let next = desired.applied_to(policy.as_ref(), Millis(hour * HOUR_MS));
            policy.insert(next).retention_ms("T", &|_| None) / HOUR_MS
        })
    }

    #[test]
    fn a_member_that_was_started_with_less_shortens_nothing() {
        assert_eq!(history([(0, desired(8760, None)), (1, desired(72, None)), (999, desired(72, None))]), [8760; 3]);
        let requested = DesiredPolicy { is_default_requested: true, ..desired(72, None) };
        assert_eq!(history([(0, desired(8760, None)), (1, requested), (25, desired(1, None))]), [8760, 8760, 72]);
    }

    #[test]
    fn a_topic_is_shortened_a_day_later_unless_that_is_taken_back() {
        let own = |hours| desired(72, Some(hours));
        assert_eq!(history([(0, own(8760)), (1, own(87)), (24, own(87)), (25, own(87))]), [8760, 8760, 8760, 87]);
        assert_eq!(history([(0, own(8760)), (1, own(87)), (2, own(8760)), (99, own(8760))]), [8760; 4]);
        assert_eq!(history([(0, own(8760)), (1, own(900)), (24, own(9)), (26, own(9))]), [8760; 4]);
        assert_eq!(history([(0, own(8760)), (1, desired(72, None)), (25, desired(72, None))]), [8760, 8760, 72]);
        let ordered = DesiredPolicy { at_once: [Some("T".to_owned())].into(), ..own(87) };
        assert_eq!(history([(0, own(8760)), (1, ordered)]), [8760, 87]);
    }

    #[test]
    fn a_bucket_without_a_retention_policy_keeps_what_it_has_for_a_day() {
        let aged = || DesiredPolicy { oldest: Some(Millis(0)), ..desired(72, None) };
        assert_eq!(history([(5000, aged()), (5023, aged()), (5024, aged())]), [5001, 5001, 72]);
        assert_eq!(history([(72, aged())]), [72]);
    }

    #[test]
    fn the_marks_of_dead_letters_stay_as_long_as_those() {
        let own = |topic: &str| (topic == "%DLQ%g").then_some(720 * HOUR_MS);
        let policy = desired(72, None).applied_to(None, Millis(0));
        assert_eq!(["%DLM%g", "%DLM%h"].map(|topic| policy.retention_ms(topic, &own) / HOUR_MS), [720, 72]);
    }
}
