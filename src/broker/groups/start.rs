//! A consumer group's *start* in a topic: the time from which it must get every message (INV-OFF-3). Also what happens
//! to a start when the topic is deleted (INV-OFF-5).
//!
//! The table keeps one [`GroupStart`] for each group and topic. The first offsets are derived from it, so only the
//! start has to be saved before a subscription is acknowledged. If two masters have different starts, the earlier one
//! wins.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::sync::Arc;

use super::size::TOPICS_MAX;
use super::{GroupTable, GroupView};
use crate::broker::lite::LiteGroup;
use crate::broker::{BrokerError, Effect};
use crate::env::Millis;
use crate::proto::body::group_history::{GroupStart, Readers, TopicDeletion};
use crate::proto::body::{ConsumeFromWhere, ConsumeType, MessageModel, SubscriptionGroupConfig};

/// The group attribute that holds a [`StartPolicy`].
pub(crate) const ATTRIBUTE: &str = "start";
/// The start time of a group that must get every stored message.
pub(crate) const BEFORE_ALL: Millis = Millis(0);
/// How far back a client's subscription time is trusted. A running master learns of a subscription within this time.
/// The limit also bounds the old messages that a client with a slow clock gets.
const LOOK_BACK_MS: i64 = 120_000;
/// A time in 2001. A subscription version below this is a counter, not a timestamp.
const TIME_MIN_MS: i64 = 1_000_000_000_000;
const NANOS_IN_MS: i64 = 1_000_000;
/// How long a group's start position is kept after its topic was deleted.
const DELETION_KEPT_MS: u64 = 86_400_000;
/// A group that was used within this time may have members that are only reconnecting.
const RUNNING_MS: u64 = 120_000;

/// The operator's choice of where a group begins to consume each topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StartPolicy {
    Begin,
    /// Begin at the time of the subscription, even in a queue whose first message is recent.
    End,
    /// Begin with the first message that was stored at this time or later.
    Time(Millis),
}

impl FromStr for StartPolicy {
    type Err = ();

    fn from_str(text: &str) -> Result<StartPolicy, ()> {
        match text {
            "begin" => Ok(StartPolicy::Begin),
            "end" => Ok(StartPolicy::End),
            _ => text.parse().ok().filter(|ms| *ms > 0).map(|ms| StartPolicy::Time(Millis(ms))).ok_or(()),
        }
    }
}

impl std::fmt::Display for StartPolicy {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            StartPolicy::Begin => out.write_str("begin"),
            StartPolicy::End => out.write_str("end"),
            StartPolicy::Time(time) => write!(out, "{}", time.0),
        }
    }
}

/// Refuses a `start` attribute that would have no effect: on a lite group, or in the future. A group always gets all
/// messages stored after its subscription.
pub(super) fn check_policy(group: &SubscriptionGroupConfig, wall: Millis) -> Result<(), BrokerError> {
    let what = match group.attributes.get(ATTRIBUTE).map(|policy| policy.parse()) {
        Some(_) if LiteGroup::of(group).is_some() => {
            "a lite group always begins at the first message, so it has no `start`"
        }
        Some(Ok(StartPolicy::Time(time))) if time > wall.plus(LOOK_BACK_MS) => "the `start` is in the future",
        _ => return Ok(()),
    };
    Err(BrokerError::GroupConfig { what: what.to_owned() })
}

/// Where a member wants to begin consuming, as far as its heartbeat shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequestedStart {
    /// Begin at the time of the subscription, which clients send as its `version`.
    Last {
        version: i64,
    },
    Unknown,
    Broadcasts,
}

impl RequestedStart {
    pub(crate) fn of(model: MessageModel, kind: ConsumeType, from: ConsumeFromWhere, version: i64) -> RequestedStart {
        match (model, kind, from) {
            (MessageModel::Broadcasting, ..) => RequestedStart::Broadcasts,
            // Java's pull consumers report CONSUME_FROM_LAST_OFFSET whatever their policy is.
            (_, ConsumeType::ConsumeActively, _) => RequestedStart::Unknown,
            (.., ConsumeFromWhere::ConsumeFromLastOffset) => RequestedStart::Last { version },
            // Go's client 2.0.0 reports CONSUME_FROM_FIRST_OFFSET whatever its policy is.
            _ => RequestedStart::Unknown,
        }
    }
}

/// The master's state at the moment when a group first subscribes to a topic.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Moment {
    pub wall: Millis,
    /// The commit log position up to which records are confirmed, and so visible to consumers.
    pub log_end: u64,
    /// The group has an offset above 0 but no recorded start position, as after a tool or an earlier release set the
    /// offset. It therefore began at an unknown earlier time.
    pub has_offsets: bool,
}

/// Computes a group's start position in a topic from its first member's request, `wish`. The operator's `policy`
/// overrides that.
pub(crate) fn new_start(policy: Option<StartPolicy>, wish: RequestedStart, moment: Moment) -> GroupStart {
    let Moment { wall, log_end, has_offsets } = moment;
    let at = |time, readers| GroupStart { time, log_end, with_young: false, readers, deletion: None };
    match (policy, wish) {
        (_, RequestedStart::Broadcasts) => at(wall, Readers::Broadcasting),
        (None, RequestedStart::Unknown) => at(wall, Readers::Choosing),
        (Some(StartPolicy::Time(time)), _) => at(time.plus(-1), Readers::Told),
        (Some(StartPolicy::End), RequestedStart::Last { version }) => at(subscribed_at(version, wall), Readers::Told),
        (Some(StartPolicy::End), _) => at(wall, Readers::Told),
        (None, RequestedStart::Last { version }) if !has_offsets => {
            GroupStart { with_young: true, ..at(subscribed_at(version, wall), Readers::Told) }
        }
        (None | Some(StartPolicy::Begin), _) => at(BEFORE_ALL, Readers::Told),
    }
}

/// Derives a subscription's time from its version, at most `LOOK_BACK_MS` ago. Go's versions are nanoseconds, the other
/// clients' milliseconds.
fn subscribed_at(version: i64, wall: Millis) -> Millis {
    let ms = if version >= TIME_MIN_MS * NANOS_IN_MS { version / NANOS_IN_MS } else { version };
    match (TIME_MIN_MS..wall.0).contains(&ms) {
        true => Millis(ms).max(wall.plus(-LOOK_BACK_MS)),
        false => wall,
    }
}

/// The ms to add to another master's timestamps to convert them to this broker's clock. The other clock showed `theirs`
/// at some moment while this one was within `during`. Returns 0 if the clocks may agree. Otherwise returns the lowest
/// shift that fits, so that a converted start time errs towards too early, which skips no message.
pub(crate) fn clock_shift(theirs: Millis, during: RangeInclusive<Millis>) -> i64 {
    if during.contains(&theirs) {
        0
    } else {
        during.start().0.saturating_sub(theirs.0)
    }
}

/// Converts another master's start position to this master's clock.
pub(crate) fn shifted(start: GroupStart, shift_ms: i64) -> GroupStart {
    GroupStart { time: if start.time > BEFORE_ALL { start.time.plus(shift_ms) } else { BEFORE_ALL }, ..start }
}

/// Whether a group's existing start position `own` is kept when a further member's subscription yields `new`. It is
/// replaced only if `new` ranks higher by how members find their first offset. From high to low: the broker tells them,
/// they choose it themselves, they broadcast and keep their own offsets.
pub(crate) fn is_kept_over(own: &GroupStart, new: &GroupStart) -> bool {
    let rank = |start: &GroupStart| match start.readers {
        Readers::Broadcasting => 0,
        Readers::Choosing => 1,
        Readers::Told => 2,
    };
    rank(own) >= rank(new)
}

/// Merges two start positions of a group, keeping the earlier time. The start of a broadcasting member yields to any
/// other, because such members share no offsets.
pub(crate) fn merged(own: Option<GroupStart>, new: GroupStart) -> GroupStart {
    let Some(own) = own else { return new };
    match (own.readers, new.readers) {
        (_, Readers::Broadcasting) => own,
        (Readers::Broadcasting, _) => GroupStart { deletion: own.deletion, ..new },
        _ if is_kept_over(&own, &new) => GroupStart { time: own.time.min(new.time), ..own },
        _ => GroupStart { time: own.time.min(new.time), log_end: own.log_end, deletion: own.deletion, ..new },
    }
}

impl GroupView {
    pub(crate) fn start_policy(&self) -> Option<StartPolicy> {
        self.config.attributes.get(ATTRIBUTE)?.parse().ok()
    }

    pub(crate) fn start_in(&self, topic: &str) -> Option<GroupStart> {
        self.history.starts.get(topic).copied()
    }

    pub(crate) fn starts(&self) -> impl Iterator<Item = (&str, &GroupStart)> {
        self.history.starts.iter().map(|(topic, start)| (topic.as_str(), start))
    }

    /// The group's start position in a topic, but only if members may still hold offsets from a deleted topic of that
    /// name.
    #[inline]
    pub(crate) fn outlived(&self, topic: &str) -> Option<GroupStart> {
        self.has_deleted_topic.then(|| self.start_in(topic))?.filter(|it| it.deletion.is_some_and(|it| it.is_outlived))
    }
}

impl GroupTable {
    /// [Merges](merged) start positions, by topic, into those of a group. No new one is added once the table has
    /// `limit` of them, or the group has [`TOPICS_MAX`].
    pub(crate) fn begin(&mut self, group: &str, starts: &[(&str, GroupStart)], limit: usize, out: &mut Vec<Effect>) {
        let mut room = limit.saturating_sub(self.start_count);
        self.change_history(group, out, |history| {
            for &(topic, new) in starts {
                let own = history.starts.get(topic).copied();
                if own.is_some() || room > 0 && history.starts.len() < TOPICS_MAX {
                    room -= usize::from(own.is_none());
                    history.starts.insert(topic.to_owned(), merged(own, new));
                }
            }
        });
    }

    /// Removes a group's start position in a topic, so that its next subscription is treated as the first.
    pub(crate) fn forget_start(&mut self, group: &str, topic: &str, out: &mut Vec<Effect>) {
        self.change_history(group, out, |history| _ = history.starts.remove(topic));
    }

    /// Marks the groups' start positions in these deleted topics. If such a topic is created again, the groups get all
    /// its messages.
    pub(crate) fn on_topics_deleted(&mut self, topics: &BTreeSet<&str>, wall: Millis, out: &mut Vec<Effect>) {
        let has_begun = |group: &&Arc<GroupView>| group.starts().any(|(topic, _)| topics.contains(topic));
        for group in Vec::from_iter(self.groups.values().filter(has_begun).cloned()) {
            let deletion = TopicDeletion { time: wall, is_outlived: group.idle_ms(wall) < RUNNING_MS };
            self.change_history(&group.name, out, |history| {
                let deleted = history.starts.iter_mut().filter(|(topic, _)| topics.contains(topic.as_str()));
                deleted.for_each(|(_, start)| start.deletion = Some(deletion));
            });
        }
    }

    /// Removes a start position one day after its topic was deleted, unless the group has offsets in a new topic of
    /// that name.
    pub(crate) fn expire_starts(
        &mut self,
        wall: Millis,
        has_offsets: impl Fn(&str, &str) -> bool,
        out: &mut Vec<Effect>,
    ) {
        for group in Vec::from_iter(self.groups.values().filter(|group| group.has_deleted_topic).cloned()) {
            self.change_history(&group.name, out, |history| {
                history.starts.retain(|topic, start| {
                    let expired = start.deletion.take_if(|deletion| wall.since(deletion.time) >= DELETION_KEPT_MS);
                    expired.is_none() || has_offsets(&group.name, topic)
                });
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::groups::GroupRules;
    use crate::broker::role::Role;

    const WALL: Millis = Millis(1_800_000_000_000);
    const NOW: Moment = Moment { wall: WALL, log_end: 700, has_offsets: false };

    fn table_with(starts: &[(&str, GroupStart)], limit: usize) -> GroupTable {
        let rules = GroupRules { auto_create: true, groups_max: 100 };
        let mut table = GroupTable::new(rules, Default::default(), WALL, &mut Vec::new());
        table.find_or_create("g", WALL, &mut Vec::new());
        table.begin("g", starts, limit, &mut Vec::new());
        table
    }

    #[test]
    fn a_version_counts_as_a_time_of_the_last_two_minutes() {
        let ago = |version| WALL.since(subscribed_at(version, WALL));
        assert_eq!([WALL.0 - 7, (WALL.0 - 7) * NANOS_IN_MS].map(ago), [7; 2]);
        assert_eq!(ago(WALL.0 - 8 * 3_600_000), 120_000);
        assert_eq!([i64::MIN, 0, 1, WALL.0, WALL.0 + 5, i64::MAX].map(ago), [0; 6]);
    }

    #[test]
    fn a_policy_overrides_every_wish_but_a_broadcasting_members() {
        for wish in [RequestedStart::Last { version: 0 }, RequestedStart::Unknown] {
            let policies = [StartPolicy::Begin, StartPolicy::End, StartPolicy::Time(Millis(50))];
            let starts = policies.map(|policy| new_start(Some(policy), wish, NOW));
            assert_eq!(starts.map(|start| start.time), [BEFORE_ALL, WALL, Millis(49)]);
            assert!(starts.iter().all(|start| start.readers == Readers::Told && !start.with_young));
        }
        assert_eq!(new_start(Some(StartPolicy::Begin), RequestedStart::Broadcasts, NOW).readers, Readers::Broadcasting);
    }

    #[test]
    fn inv_off_3_a_group_that_began_at_an_unknown_time_is_owed_everything() {
        let start = new_start(None, RequestedStart::Last { version: WALL.0 }, Moment { has_offsets: true, ..NOW });
        assert_eq!([start.time, shifted(start, 40).time], [BEFORE_ALL; 2]);
    }

    #[test]
    fn another_masters_time_never_becomes_later_than_it_was() {
        let shift = |theirs| clock_shift(Millis(theirs), Millis(100)..=Millis(104));
        assert_eq!([60, 100, 104, 500].map(shift), [40, 0, 0, -400]);
    }

    #[test]
    fn the_earliest_time_wins_in_any_order() {
        let start = |ago: i64| new_start(None, RequestedStart::Last { version: WALL.0 - ago }, NOW);
        assert_eq!([merged(Some(start(5)), start(9)), merged(Some(start(9)), start(5))], [start(9); 2]);
        let broadcasts = new_start(None, RequestedStart::Broadcasts, Moment { wall: Millis(1), ..NOW });
        assert_eq!([merged(Some(broadcasts), start(5)), merged(Some(start(5)), broadcasts)], [start(5); 2]);
        for (ago, earliest) in [(1, start(5)), (9, start(9))] {
            let chooses = new_start(None, RequestedStart::Unknown, Moment { wall: WALL.plus(-ago), ..NOW });
            assert_eq!([merged(Some(chooses), start(5)), merged(Some(start(5)), chooses)], [earliest; 2]);
        }
        assert!(is_kept_over(&start(5), &start(9)), "a further member of the same kind changes nothing");
    }

    #[test]
    fn starts_have_a_limit_and_outlast_their_topic_by_a_day() {
        let start = new_start(None, RequestedStart::Unknown, NOW);
        let mut table = table_with(&[("a", start), ("b", start), ("c", start)], 2);
        let topics = |table: &GroupTable| Vec::from_iter(table.get("g").unwrap().starts().map(|it| it.0.to_owned()));
        assert_eq!(topics(&table), ["a", "b"]);
        let earlier = GroupStart { time: WALL.plus(-1), ..start };
        table.begin("g", &[("a", earlier)], 2, &mut Vec::new());
        assert_eq!(table.get("g").unwrap().start_in("a"), Some(earlier), "a full table still merges");

        table.on_topics_deleted(&BTreeSet::from(["a", "b"]), WALL, &mut Vec::new());
        table.expire_starts(WALL.plus(DELETION_KEPT_MS as i64 - 1), |_, _| false, &mut Vec::new());
        assert!(table.get("g").unwrap().outlived("a").is_some());

        table.expire_starts(WALL.plus(DELETION_KEPT_MS as i64), |_, topic| topic == "b", &mut Vec::new());
        assert_eq!((topics(&table), table.start_count), (vec!["b".to_owned()], 1));
        assert!(table.get("g").unwrap().outlived("b").is_none());
    }

    #[test]
    fn a_deletion_leaves_the_starts_in_other_topics_alone() {
        let start = new_start(None, RequestedStart::Unknown, NOW);
        let mut table = table_with(&[("deleted", start), ("kept", start)], 2);
        table.on_topics_deleted(&BTreeSet::from(["deleted"]), WALL, &mut Vec::new());
        let group = table.get("g").unwrap();
        assert_eq!([group.start_in("kept"), group.outlived("kept")], [Some(start), None]);
    }

    #[test]
    fn a_slave_has_exactly_its_masters_groups_and_starts() {
        let start = new_start(None, RequestedStart::Unknown, NOW);
        let out = &mut Vec::new();
        let mut master = table_with(&[("a", start), ("b", start)], 2);
        let mut slave = table_with(&[("a", start), ("b", start)], 2).with_role(Role::slave(1));
        slave.find_or_create("deleted", WALL, out);

        let before = master.changes();
        master.forget_start("g", "a", out);
        assert!(master.changes() > before, "slaves are told of it");

        let delta = slave.delta_to(master.stored());
        slave.mirror(delta, out);
        slave.forget_start("g", "b", out);
        assert_eq!(slave.stored(), master.stored());
    }
}
