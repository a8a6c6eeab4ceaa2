//! A consumer group's *start* in a topic: the time from which it must get every message (INV-OFF-3).
//!
//! The [table](super::starts) keeps one [`GroupStart`] for each group and topic. The first positions follow from it, so
//! only the start has to be saved before a subscription is acknowledged. If two masters have different starts, the
//! earlier one wins.

use std::ops::RangeInclusive;
use std::str::FromStr;

use super::GroupView;
use crate::broker::BrokerError;
use crate::broker::lite::LiteGroup;
use crate::env::Millis;
use crate::proto::body::group_history::{GroupStart, Readers, TopicDeletion};
use crate::proto::body::{ConsumeFromWhere, ConsumeType, MessageModel, SubscriptionGroupConfig};

/// The group attribute that holds a [`StartPolicy`].
pub(crate) const ATTRIBUTE: &str = "start";
/// The start time of a group that must get every stored message.
pub(crate) const BEFORE_ALL: Millis = Millis(0);
/// How far back a client's subscription time is trusted. A running master learns of a subscription within this time.
/// The limit also bounds the old messages that a client with a slow clock gets.
pub(crate) const LOOK_BACK_MS: i64 = 120_000;
/// A time in 2001. A subscription version below this is a counter, not a timestamp.
const TIME_MIN_MS: i64 = 1_000_000_000_000;
const NANOS_IN_MS: i64 = 1_000_000;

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
pub(crate) enum Wish {
    Last,
    /// Go's client 2.0.0 says so whatever its policy is, so the member still chooses.
    First,
    Timestamp,
    Unknown,
    Broadcasts,
}

impl Wish {
    pub(crate) fn of(model: MessageModel, kind: ConsumeType, from: ConsumeFromWhere) -> Wish {
        match (model, kind, from) {
            (MessageModel::Broadcasting, ..) => Wish::Broadcasts,
            // Java's pull consumers report CONSUME_FROM_LAST_OFFSET whatever their policy is.
            (_, ConsumeType::ConsumeActively, _) => Wish::Unknown,
            (.., ConsumeFromWhere::ConsumeFromLastOffset) => Wish::Last,
            (.., ConsumeFromWhere::ConsumeFromFirstOffset) => Wish::First,
            (.., ConsumeFromWhere::ConsumeFromTimestamp) => Wish::Timestamp,
            _ => Wish::Unknown,
        }
    }
}

/// What a member's subscription says of its group's start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RequestedStart {
    pub wish: Wish,
    /// When the member subscribed, by its own clock.
    subscribed: Option<Millis>,
}

impl RequestedStart {
    /// Most clients send the time of a subscription as its `version`: Go in nanoseconds, the others in milliseconds.
    pub(crate) fn new(wish: Wish, version: i64) -> RequestedStart {
        let ms = if version >= TIME_MIN_MS * NANOS_IN_MS { version / NANOS_IN_MS } else { version };
        RequestedStart { wish, subscribed: (ms >= TIME_MIN_MS).then_some(Millis(ms)) }
    }

    /// Takes the time of another subscription's `version`, if that is earlier.
    pub(crate) fn or_earlier(self, version: i64) -> RequestedStart {
        let other = RequestedStart::new(self.wish, version).subscribed;
        RequestedStart { subscribed: self.subscribed.into_iter().chain(other).min(), ..self }
    }

    /// Whether the member is known to have subscribed before `time`.
    pub(crate) fn is_before(self, time: Millis) -> bool {
        self.subscribed.is_some_and(|subscribed| subscribed < time)
    }

    /// The time of the subscription: at most [`LOOK_BACK_MS`] ago, and not in the future.
    fn time(self, wall: Millis) -> Millis {
        self.subscribed.map_or(wall, |time| time.clamp(wall.plus(-LOOK_BACK_MS), wall))
    }
}

/// The master's state at the moment when a group first subscribes to a topic.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Moment {
    pub wall: Millis,
    /// The commit log position up to which records are confirmed, and so visible to consumers.
    pub log_end: u64,
    /// The store time of the log's last record. Store times stand still while the clock is behind it.
    pub last_store_time: Millis,
    pub topic_exists: bool,
    /// The highest of the offsets that the group has without a start, as after a tool or an earlier release set them.
    pub highest_offset: Option<i64>,
}

/// Computes a group's start in a topic from its first member's request. The operator's `policy` overrides that.
pub(crate) fn new_start(policy: Option<StartPolicy>, requested: RequestedStart, moment: Moment) -> GroupStart {
    let Moment { wall, log_end, last_store_time, topic_exists, highest_offset } = moment;
    let wish = requested.wish;
    let subscribed = GroupStart {
        time: requested.time(wall),
        log_end,
        deletion: (!topic_exists).then_some(TopicDeletion { time: wall, is_outlived: false }),
        is_first: topic_exists && highest_offset.is_none(),
        ignores_store_times: last_store_time > wall.plus(LOOK_BACK_MS),
        ..GroupStart::default()
    };
    let since = |time| GroupStart { time, ignores_store_times: false, ..subscribed };
    match (policy, wish) {
        (_, Wish::Broadcasts) => GroupStart { readers: Readers::Broadcasting, ..subscribed },
        (Some(StartPolicy::Begin), _) => since(BEFORE_ALL),
        (Some(StartPolicy::Time(time)), _) => since(time.plus(-1)),
        (Some(StartPolicy::End), _) => subscribed,
        // The group began at an unknown time. An offset of 0 proves nothing: the broker sets that in a new queue.
        (None, _) if highest_offset > Some(0) => since(BEFORE_ALL),
        (None, Wish::Last) => GroupStart { with_young: true, ..subscribed },
        (None, _) => GroupStart {
            readers: Readers::Choosing,
            with_young: wish != Wish::Timestamp,
            is_from_oldest: wish == Wish::First,
            ..subscribed
        },
    }
}

/// The ms to add to another master's timestamps to convert them to this broker's clock. The other clock showed `theirs`
/// at some moment while this one was within `during`. Returns 0 if the clocks may agree. Otherwise returns the lowest
/// shift that fits, so that a converted start time errs towards too early, which skips no message.
pub(crate) fn clock_shift(theirs: Millis, during: RangeInclusive<Millis>) -> i64 {
    if during.contains(&theirs) { 0 } else { during.start().0.saturating_sub(theirs.0) }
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
    let time = own.time.min(new.time);
    // A log position is no bound for what was stored since an earlier start.
    let ignores_store_times = own.ignores_store_times && own.time == time;
    match (own.readers, new.readers) {
        (_, Readers::Broadcasting) => own,
        (Readers::Broadcasting, _) => GroupStart { deletion: own.deletion, ..new },
        _ if is_kept_over(&own, &new) => GroupStart { time, ignores_store_times, ..own },
        _ => GroupStart { time, ignores_store_times, with_young: new.with_young, readers: new.readers, ..own },
    }
}

impl GroupView {
    pub(crate) fn start_policy(&self) -> Option<StartPolicy> {
        self.config.attributes.get(ATTRIBUTE)?.parse().ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WALL: Millis = Millis(1_800_000_000_000);
    const NOW: Moment =
        Moment { wall: WALL, log_end: 700, last_store_time: WALL, topic_exists: true, highest_offset: None };
    const CHOOSING: [Wish; 3] = [Wish::First, Wish::Timestamp, Wish::Unknown];

    fn now(wish: Wish) -> RequestedStart {
        RequestedStart::new(wish, 0)
    }

    #[test]
    fn a_version_counts_as_a_time_of_the_last_two_minutes() {
        let ago = |version| WALL.since(RequestedStart::new(Wish::Last, version).time(WALL));
        assert_eq!([WALL.0 - 7, (WALL.0 - 7) * NANOS_IN_MS].map(ago), [7; 2]);
        assert_eq!(ago(WALL.0 - 8 * 3_600_000), 120_000);
        assert_eq!([i64::MIN, 0, 1, WALL.0, WALL.0 + 5, i64::MAX].map(ago), [0; 6]);
    }

    #[test]
    fn a_subscription_counts_from_the_consumers_start_for_every_kind_of_member() {
        for wish in CHOOSING.into_iter().chain([Wish::Last]) {
            let requested = RequestedStart::new(wish, WALL.0 - 5).or_earlier(WALL.0 - 9).or_earlier(1);
            let times = [None, Some(StartPolicy::End)].map(|policy| new_start(policy, requested, NOW).time);
            assert_eq!(times, [WALL.plus(-9); 2], "{wish:?}");
        }
    }

    #[test]
    fn a_policy_overrides_every_wish_but_a_broadcasting_members() {
        for wish in CHOOSING.into_iter().chain([Wish::Last]) {
            let policies = [StartPolicy::Begin, StartPolicy::End, StartPolicy::Time(Millis(50))];
            let starts = policies.map(|policy| new_start(Some(policy), now(wish), NOW));
            assert_eq!(starts.map(|start| start.time), [BEFORE_ALL, WALL, Millis(49)]);
            assert!(starts.iter().all(|start| start.readers == Readers::Told && !start.with_young));
        }
        assert_eq!(new_start(Some(StartPolicy::Begin), now(Wish::Broadcasts), NOW).readers, Readers::Broadcasting);
    }

    #[test]
    fn inv_off_3_a_group_that_began_at_an_unknown_time_is_owed_everything() {
        for wish in CHOOSING.into_iter().chain([Wish::Last]) {
            let start = new_start(None, now(wish), Moment { highest_offset: Some(1), ..NOW });
            assert_eq!([start.time, shifted(start, 40).time], [BEFORE_ALL; 2]);
        }
    }

    #[test]
    fn store_times_far_ahead_of_the_clock_do_not_count_for_a_start_at_the_end() {
        let ahead = |ms| Moment { last_store_time: WALL.plus(ms), ..NOW };
        let ignores = |policy, ms| new_start(Some(policy), now(Wish::Last), ahead(ms)).ignores_store_times;
        assert!(ignores(StartPolicy::End, 3_600_000));
        assert!(!ignores(StartPolicy::End, 5_000) && !ignores(StartPolicy::Time(Millis(50)), 3_600_000));
    }

    #[test]
    fn another_masters_time_never_becomes_later_than_it_was() {
        let shift = |theirs| clock_shift(Millis(theirs), Millis(100)..=Millis(104));
        assert_eq!([60, 100, 104, 500].map(shift), [40, 0, 0, -400]);
    }

    #[test]
    fn the_earliest_time_wins_in_any_order() {
        let start = |ago: i64| new_start(None, RequestedStart::new(Wish::Last, WALL.0 - ago), NOW);
        assert_eq!([merged(Some(start(5)), start(9)), merged(Some(start(9)), start(5))], [start(9); 2]);
        let broadcasts = new_start(None, now(Wish::Broadcasts), Moment { wall: Millis(1), ..NOW });
        assert_eq!([merged(Some(broadcasts), start(5)), merged(Some(start(5)), broadcasts)], [start(5); 2]);
        for (ago, earliest) in [(1, start(5)), (9, start(9))] {
            let chooses = new_start(None, now(Wish::Unknown), Moment { wall: WALL.plus(-ago), ..NOW });
            assert_eq!([merged(Some(chooses), start(5)), merged(Some(start(5)), chooses)], [earliest; 2]);
        }
        assert!(is_kept_over(&start(5), &start(9)), "a further member of the same kind changes nothing");
    }

    #[test]
    fn store_times_count_again_once_the_start_has_moved_back() {
        let own = GroupStart { time: WALL, ignores_store_times: true, ..GroupStart::default() };
        let ignores = |ms| merged(Some(own), GroupStart { time: WALL.plus(ms), ..own }).ignores_store_times;
        assert_eq!([-1, 1].map(ignores), [false, true]);
    }

    #[test]
    fn a_start_is_the_first_only_in_an_existing_topic_without_offsets() {
        for (topic_exists, highest_offset, is_first) in
            [(true, Some(0), false), (true, None, true), (false, None, false)]
        {
            let start = new_start(None, now(Wish::Unknown), Moment { topic_exists, highest_offset, ..NOW });
            assert_eq!(start.is_first, is_first, "{start:?}");
            assert_eq!(start.time, WALL, "an offset of 0 does not show that the group began earlier");
        }
    }

    #[test]
    fn a_member_is_older_than_a_time_only_if_its_version_proves_it() {
        let is_before = |version| RequestedStart::new(Wish::Broadcasts, version).is_before(WALL);
        assert_eq!([WALL.0 - 1, WALL.0 + 1, 7].map(is_before), [true, false, false]);
    }
}
