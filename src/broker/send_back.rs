//! The rules of CONSUMER_SEND_MSG_BACK: a failed message goes to its group's retry topic after a delay, or to the
//! dead-letter queue.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use crate::env::{LogLimit, Millis};
use crate::proto::message::properties::{self, Edit};
use crate::proto::message::receipt::Origin;
use crate::proto::message::record::PROPERTIES_MAX;
use crate::proto::message::{DelayLevels, RecordView, hash, names, system};
use crate::proto::remoting::{Language, version};

use super::BrokerError;
use super::groups::GroupView;
use super::send::{EntryCode, SendRules};
use super::topics::TopicView;

/// The property that says how many properties a retry's or dead letter's copy has lost because they did not fit a
/// record.
const DROPPED_PROPERTIES: &str = "DROPPED_PROPERTIES";

/// A consumer's request to retry a failed message (CONSUMER_SEND_MSG_BACK).
#[derive(Clone, Copy, Debug)]
pub struct SendBackRequest<'a> {
    /// The failed message's position in the commit log.
    pub offset: i64,
    pub group: &'a str,
    /// The retry's delay level. 0 means one level more than the last retry; below 0 means the dead-letter queue.
    pub delay_level: i32,
    /// The client's limit on retries, which overrides the group's.
    pub max_reconsume_times: Option<i32>,
    /// The client's version number.
    pub client_version: i32,
}

/// When a client keeps a failed message, and so does not commit past it, although its send-back was not stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Keeps {
    /// Java's client and metaq's library.
    Always,
    /// Go's client up to 2.1.2 takes any response for a success.
    WithoutResponse,
    /// C++'s client 1.x goes on even if it cannot reach the broker.
    Never,
    Unknown,
}

impl Keeps {
    #[inline]
    pub(crate) fn of(language: Language) -> Keeps {
        match language {
            Language::Java => Keeps::Always,
            Language::Go => Keeps::WithoutResponse,
            Language::Cpp => Keeps::Never,
            _ => Keeps::Unknown,
        }
    }
}

/// What a master keeps in memory about send-backs. The refused messages themselves are in the groups' misses.
pub(crate) struct SendBacks {
    /// The groups whose refused messages a task is storing now.
    pub in_progress: BTreeSet<Arc<str>>,
    /// The groups for which a message is being skipped now.
    pub skipping: BTreeSet<Arc<str>>,
    /// By group.
    pub log_limit: LogLimit<String>,
    /// The latest messages that clients which drop failures have sent back: the record's position, the group, the time.
    taken: VecDeque<(i64, Box<str>, Millis)>,
}

impl Default for SendBacks {
    fn default() -> Self {
        let log_limit = LogLimit::new(Duration::from_secs(60));
        SendBacks { in_progress: BTreeSet::new(), skipping: BTreeSet::new(), log_limit, taken: VecDeque::new() }
    }
}

impl SendBacks {
    const TAKEN_MAX: usize = 1_024;
    const TAKEN_KEPT_MS: u64 = 60_000;

    pub(crate) fn note_taken(&mut self, request: &SendBackRequest<'_>, now: Millis) {
        self.taken.truncate(Self::TAKEN_MAX - 1);
        self.taken.push_front((request.offset, request.group.into(), now));
    }

    /// Whether the message has its retry already. A client that is led back fails such a message once more.
    pub(crate) fn is_taken(&self, request: &SendBackRequest<'_>, now: Millis) -> bool {
        let mut recent = self.taken.iter().take_while(|(.., at)| now.since(*at) < Self::TAKEN_KEPT_MS);
        recent.any(|(offset, group, _)| *offset == request.offset && **group == *request.group)
    }
}

/// How to store a message that was sent back: a copy of its record with another topic, queue and property text. The
/// response waits for the disk like that of a send. (RocketMQ's does not, so a power cut could lose a message that its
/// consumer has already handed back.)
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SendBackPlan {
    pub topic: String,
    pub queue_id: i32,
    /// The whole property text.
    pub properties: String,
    /// The copy's reconsume times.
    pub reconsume_times: i32,
    /// The tag hash or delivery time for the consume queue entry.
    pub entry_code: EntryCode,
}

/// The shape of the group's retry topic, which the caller creates if it is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetryQueues {
    /// The number of queues of the retry topic.
    pub count: i32,
}

/// The checks that come before the record is read. `None` means that the group has no retries: respond with SUCCESS,
/// and store nothing. A drained broker takes send-backs, because its consumers have to finish their messages.
pub fn precheck(
    rules: &SendRules,
    request: &SendBackRequest<'_>,
    group: Option<&GroupView>,
) -> Result<Option<RetryQueues>, BrokerError> {
    if rules.role.is_slave() {
        return Err(BrokerError::Rejected);
    }
    let Some(group) = group else {
        return Err(BrokerError::SendGroupNotExist { group: request.group.to_owned() });
    };
    Ok((group.retry_queues() > 0).then_some(RetryQueues { count: group.retry_queues() }))
}

/// Decides how to store a message that was sent back. `retry_topic` is the group's retry topic, and `message_id` is the
/// record's offset id.
///
/// A message that has used up its retries goes to the dead-letter queue at once, not after one more delay.
pub fn plan(
    rules: &SendRules,
    request: &SendBackRequest<'_>,
    group: &GroupView,
    retry_topic: &TopicView,
    record: &RecordView<'_>,
    message_id: &str,
    random: u64,
) -> Result<SendBackPlan, BrokerError> {
    let retry_name = retry_topic.name();
    if !retry_topic.is_writable() {
        return Err(BrokerError::RetryTopicNotWritable { topic: retry_name.to_string() });
    }
    let text = record.properties();
    let origin = record.topic();
    let requested = request.max_reconsume_times.filter(|_| request.client_version >= version::V3_4_9);
    let max = requested.unwrap_or(group.retry_max_times());
    let tried = failures_of(request.group, record);
    let reconsume_times = tried.saturating_add(1);
    if tried >= max || request.delay_level < 0 {
        crate::sometimes!(tried >= max, "a message that was sent back failed its last retry");
        return Ok(dead_letter(request.group, record, (&origin, message_id), reconsume_times));
    }
    let mut edits = edits_of_copy(request.group, record, &origin, message_id);
    let level = match request.delay_level {
        0 => tried.saturating_add(3),
        requested => requested,
    };
    let level = rules.levels.clamp(level.max(1));
    // The group's `retryQueueNums` may have been raised after its retry topic was created.
    let queues = group.retry_queues().min(retry_topic.read_queues()).min(retry_topic.write_queues());
    let retry_queue = (random % queues.max(1) as u64).to_string();
    let level_text = level.to_string();
    edits.push(Edit::Set(properties::DELAY, &level_text));
    edits.push(Edit::Set(properties::REAL_TOPIC, retry_name));
    edits.push(Edit::Set(properties::REAL_QUEUE_ID, &retry_queue));
    let properties = properties::edited(&text, &edits);
    // Dead-letter a message whose properties have become too long: a retry must not lose any, and no later attempt
    // would fit either.
    if properties.len() > PROPERTIES_MAX {
        return Ok(dead_letter(request.group, record, (&origin, message_id), reconsume_times));
    }
    Ok(SendBackPlan {
        topic: system::SCHEDULE_TOPIC.to_owned(),
        queue_id: DelayLevels::queue_id(level),
        properties,
        reconsume_times,
        entry_code: EntryCode::DeliverAfter(rules.levels.delay_ms(level).unwrap_or(0)),
    })
}

/// Whether `topic` holds the group's retries: those of pulling members, or those of one topic for POP.
pub(crate) fn is_retry_topic_of(group: &str, topic: &str) -> bool {
    names::group_of_retry_topic(topic) == Some(group) || Origin::consumed(group, topic) != topic
}

/// How often the group had failed a message when its record was stored. Any other record's count, such as that of a
/// dead letter which the group watches, is of another group.
pub(crate) fn failures_of(group: &str, record: &RecordView<'_>) -> i32 {
    if is_retry_topic_of(group, &record.topic()) { record.reconsume_times() } else { 0 }
}

/// The copy of a message of the topic `origin` for the group's dead letters.
pub(crate) fn dead_letter(
    group: &str,
    record: &RecordView<'_>,
    (origin, message_id): (&str, &str),
    reconsume_times: i32,
) -> SendBackPlan {
    let text = record.properties();
    let mut edits = edits_of_copy(group, record, origin, message_id);
    edits.push(Edit::Set(properties::DELAY, "0"));
    let entry_code = EntryCode::Tag(properties::find(&text, properties::TAGS).map_or(0, hash::tags_code));
    let topic = names::dlq_topic(group);
    let properties = fitted(properties::edited(&text, &edits));
    SendBackPlan { topic, queue_id: 0, properties, reconsume_times, entry_code }
}

/// Shortens a property text to fit a record, if necessary. The longest properties are dropped first, and those that
/// identify the message last.
pub(crate) fn fitted(text: String) -> String {
    /// The bytes left free for the property `DROPPED_PROPERTIES`, and for the properties that are added when a dead
    /// letter is redriven (sent to its group again).
    const SPARE_BYTES: usize = 512;
    const NAMING: [&str; 5] = [
        properties::UNIQ_KEY,
        properties::RETRY_TOPIC,
        properties::ORIGIN_MESSAGE_ID,
        properties::TAGS,
        properties::KEYS,
    ];
    if text.len() <= PROPERTIES_MAX {
        return text;
    }
    crate::sometimes!("a copy dropped properties that did not fit");
    let mut all: Vec<_> = properties::iterate(&text).filter(|(name, _)| *name != DROPPED_PROPERTIES).collect();
    all.sort_by_key(|(name, value)| (!NAMING.contains(name), name.len() + value.len()));
    let mut kept = String::new();
    let mut dropped = 0;
    for (name, value) in all {
        match kept.len() + name.len() + value.len() <= PROPERTIES_MAX - SPARE_BYTES {
            true => properties::append(&mut kept, name, value),
            false => dropped += 1,
        }
    }
    properties::append(&mut kept, DROPPED_PROPERTIES, &dropped.to_string());
    kept
}

/// A copy names the topic from which this group got the message. Only the group's own retry names that already.
fn edits_of_copy<'a>(group: &str, record: &RecordView<'_>, origin: &'a str, message_id: &'a str) -> Vec<Edit<'a>> {
    let set = if is_retry_topic_of(group, &record.topic()) { Edit::SetIfAbsent } else { Edit::Set };
    vec![
        set(properties::RETRY_TOPIC, origin),
        set(properties::ORIGIN_MESSAGE_ID, message_id),
        // Remove the timer properties: a retry has a delay level instead, and a dead letter has no delay.
        Edit::Remove(properties::TIMER_DELIVER_MS),
        Edit::Remove(properties::TIMER_DELAY_SEC),
        Edit::Remove(properties::TIMER_DELAY_MS),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::groups::{GroupRules, GroupTable};
    use crate::broker::role::Role;
    use crate::proto::body::{SubscriptionGroupConfig, SubscriptionGroupWrapper, TopicConfig};
    use crate::proto::message::properties::find;
    use crate::proto::message::{BodyCrc, Parsed, parse};

    const RECORDS: &[u8] = include_bytes!("../../tests/vectors/store/captured/records.bin");
    /// The offsets in `RECORDS` of a plain message, and of one that was sent back once and delivered again.
    const PLAIN: usize = 0;
    const RETRIED: usize = 4904;

    fn captured(at: usize) -> RecordView<'static> {
        match parse(&RECORDS[at..], BodyCrc::Verify) {
            Ok(Parsed::Record(view)) => view,
            other => panic!("{other:?}"),
        }
    }

    fn rules() -> SendRules {
        SendRules {
            cluster: "DefaultCluster".to_owned(),
            region: "DefaultRegion".to_owned(),
            trace_on: true,
            stamps: String::new(),
            address: "10.0.0.1".to_owned(),
            body_bytes_max: 1000,
            writable: true,
            role: Role::master(),
            accept_from: Millis(0),
            levels: DelayLevels::default(),
            reject_transactions: false,
            timer: crate::broker::timer::TimerRules { enabled: true, delay_ms_max: 259_200_000 },
        }
    }

    fn group(retry_queue_nums: i32, retry_max_times: i32) -> std::sync::Arc<GroupView> {
        let config =
            SubscriptionGroupConfig { retry_queue_nums, retry_max_times, ..SubscriptionGroupConfig::new("cg1") };
        let limits = GroupRules { auto_create: true, groups_max: 100 };
        let mut groups = GroupTable::new(limits, SubscriptionGroupWrapper::default(), Millis(0), &mut Vec::new());
        groups.update(vec![config], Millis(0), &mut Vec::new()).unwrap();
        groups.get("cg1").unwrap().clone()
    }

    fn request(delay_level: i32, max_reconsume_times: Option<i32>) -> SendBackRequest<'static> {
        let client_version = version::CURRENT;
        SendBackRequest { offset: 0, group: "cg1", delay_level, max_reconsume_times, client_version }
    }

    fn plan_of(at: usize, request: SendBackRequest<'_>, group: &GroupView) -> SendBackPlan {
        let retry = TopicView::new(TopicConfig::new("%RETRY%cg1", 1, 6));
        plan(&rules(), &request, group, &retry, &captured(at), "ID", 7).unwrap()
    }

    #[test]
    fn a_first_failure_waits_10_seconds() {
        let plan = plan_of(PLAIN, request(0, Some(16)), &group(1, 16));
        assert_eq!((plan.topic.as_str(), plan.queue_id, plan.reconsume_times), ("SCHEDULE_TOPIC_XXXX", 2, 1));
        assert_eq!(plan.entry_code, EntryCode::DeliverAfter(10_000));
        let property = |name| find(&plan.properties, name);
        assert_eq!(property("RETRY_TOPIC"), Some("TopicTest"));
        assert_eq!(property("ORIGIN_MESSAGE_ID"), Some("ID"));
        assert_eq!(
            (property("DELAY"), property("REAL_TOPIC"), property("REAL_QID")),
            (Some("3"), Some("%RETRY%cg1"), Some("0"))
        );
        assert_eq!(property("UNIQ_KEY"), find(&captured(PLAIN).properties(), "UNIQ_KEY"));
    }

    #[test]
    fn a_second_failure_keeps_where_the_message_came_from() {
        let plan = plan_of(RETRIED, request(0, None), &group(1, 16));
        assert_eq!((plan.queue_id, plan.reconsume_times), (3, 2), "the next level");
        assert_eq!(find(&plan.properties, "RETRY_TOPIC"), Some("TopicTest"));
        assert_eq!(find(&plan.properties, "ORIGIN_MESSAGE_ID"), Some("7F000001000036570000000000001C04"));
        assert_eq!(plan_of(RETRIED, request(99, None), &group(1, 16)).queue_id, 17, "no level above the last");
    }

    /// The last retry went to the dead letters only after another two hours.
    #[test]
    fn the_last_failure_goes_to_the_dead_letters_at_once() {
        for (request, group) in [
            (request(0, Some(1)), group(1, 16)),
            (request(0, None), group(1, 1)),
            (request(-1, None), group(1, 16)),
            (SendBackRequest { client_version: 1, ..request(0, Some(99)) }, group(1, 0)),
        ] {
            let plan = plan_of(RETRIED, request, &group);
            assert_eq!((plan.topic.as_str(), plan.queue_id, plan.reconsume_times), ("%DLQ%cg1", 0, 2));
            assert_eq!(find(&plan.properties, "DELAY"), Some("0"));
            assert!(matches!(plan.entry_code, EntryCode::Tag(code) if code != 0), "it can be consumed by tag");
        }
    }

    /// A refused send-back is an error, so that the client tries again. Only a group without retries has its
    /// message dropped.
    #[test]
    fn refusals_are_errors() {
        let check = |rules: &SendRules, group: Option<&GroupView>| precheck(rules, &request(0, None), group);
        let code = |result: Result<Option<RetryQueues>, BrokerError>| result.unwrap_err().code();
        let known = group(4, 16);
        assert_eq!(check(&rules(), Some(&known)), Ok(Some(RetryQueues { count: 4 })));
        assert_eq!(check(&rules(), Some(&group(0, 16))), Ok(None));
        assert_eq!(code(check(&rules(), None)), 26);
        assert_eq!(check(&SendRules { writable: false, ..rules() }, Some(&known)), Ok(Some(RetryQueues { count: 4 })));
        assert_eq!(code(check(&SendRules { role: Role::slave(1), ..rules() }, Some(&known))), 2);
        let read_only = TopicView::new(TopicConfig::new("%RETRY%cg1", 1, 4));
        let refused = plan(&rules(), &request(0, None), &known, &read_only, &captured(PLAIN), "ID", 0);
        assert_eq!(refused.unwrap_err().code(), 16);
    }

    #[test]
    fn failures_and_origin_count_only_in_the_groups_own_retry_topics() {
        let topics = ["%RETRY%cg1", "%RETRY%cg1+T", "%RETRY%cg1_T", "%RETRY%cg2", "%DLQ%cg1"];
        assert_eq!(topics.map(|topic| is_retry_topic_of("cg1", topic)), [true, true, true, false, false]);

        let plan = plan_of(RETRIED, SendBackRequest { group: "watcher", ..request(0, None) }, &group(1, 16));
        assert_eq!(plan.reconsume_times, 1);
        assert_eq!(find(&plan.properties, "RETRY_TOPIC"), Some("%RETRY%cg1"));
        assert_eq!(find(&plan.properties, "ORIGIN_MESSAGE_ID"), Some("ID"));
    }

    #[test]
    fn only_a_recent_send_back_of_the_same_message_and_group_counts_as_taken() {
        let mut send_backs = SendBacks::default();
        let taken = request(0, None);
        send_backs.note_taken(&taken, Millis(0));
        let requests = [taken, SendBackRequest { offset: 1, ..taken }, SendBackRequest { group: "cg2", ..taken }];
        assert_eq!(requests.map(|it| send_backs.is_taken(&it, Millis(1))), [true, false, false]);
        assert!(!send_backs.is_taken(&taken, Millis(SendBacks::TAKEN_KEPT_MS as i64 + 1)));

        (0..2 * SendBacks::TAKEN_MAX).for_each(|_| send_backs.note_taken(&taken, Millis(0)));
        assert_eq!(send_backs.taken.len(), SendBacks::TAKEN_MAX);
    }
}
