//! Finds what blocks a consumer group entirely: missing rights, settings, no members, or mismatched subscriptions.

use std::collections::BTreeSet;

use super::case::{Case, NAMED_MAX, Queue, expiry, lag_of, queues_in, waiting_in};
use super::{Cause, Finding};
use crate::admin::text::Value::{Command, Messages, Millis};
use crate::admin::text::{sentence, with_flags, words};
use crate::maps::CollectMap;
use crate::proto::body::ConsumeType;
use crate::proto::body::reports::{Barrier, GroupReport, QueueProgress, TopicProgress, Unmatched};

/// A filter that may just be selective is reported only after it has rejected this many messages.
const UNMATCHED_MIN: i64 = 100;

impl Case<'_> {
    /// The reports of both masters and slaves.
    fn all_reports(&self) -> impl Iterator<Item = &(String, GroupReport)> {
        self.reports.iter().chain(&self.of_slaves)
    }

    pub(super) fn missing_right(&self, queues: &[Queue<'_>]) -> Option<Finding> {
        let refusals = self.all_reports().filter_map(|(broker, report)| Some((broker, report.refusal.as_ref()?)));
        let (broker, refusal) = refusals.min_by_key(|(_, refusal)| refusal.age_ms)?;
        let user = &refusal.user;
        // Omit the caller's own connection flags, because these commands are for an administrator.
        let command = |words: String| Command(format!("metaq {}", with_flags(&words, "")));
        let host = refusal
            .address
            .parse()
            .map_or(refusal.address.clone(), |it: std::net::SocketAddr| it.ip().to_canonical().to_string());
        let next = match (&refusal.denied_by, &refusal.limited_by) {
            (Some(entry), _) => sentence!(
                "The entry {0} decides. An administrator sees all of the user's with {1}.",
                entry,
                command(words!("acl list {}", user))
            ),
            (None, Some(entry)) => sentence!(
                "The entry {0} does not cover the address {1}. Run the consumer elsewhere, or have an administrator add that address.",
                entry,
                host
            ),
            (None, None) => sentence!(
                "If this user should consume here, an administrator grants it with {0}.",
                command(words!("acl grant {} Sub {}", user, refusal.resource))
            ),
        };
        let refused =
            sentence!("{0} refused its request from {1}, {2} ago.", broker, &refusal.address, Millis(refusal.age_ms));
        let what = sentence!("A consumer's user {0} lacks the right Sub on {1}.", user, &refusal.resource);
        Some(Finding::new(Cause::MissingRight, what, [refused].into_iter().chain(waiting_in(queues)), next))
    }

    pub(super) fn login_refused(&self, queues: &[Queue<'_>]) -> Option<Finding> {
        let logins = self.all_reports().filter_map(|(broker, report)| Some((broker, report.failed_login.as_ref()?)));
        let is_missed = self.members().is_empty() && lag_of(queues) > 0;
        let (broker, login) = logins
            .filter(|(_, it)| it.names_group || is_missed)
            .min_by_key(|(_, it)| (!it.names_group, it.user.is_none(), it.age_ms))?;
        let what = if login.names_group {
            sentence!("A consumer of the group cannot log in.")
        } else {
            sentence!("A gRPC client cannot log in. It may be a consumer of the group.")
        };
        let (why, next) = match &login.user {
            None => (sentence!("It has no credentials."), sentence!("Give it a user's name and secret.")),
            Some(user) if login.is_disabled => (
                sentence!("Its user {0} is disabled.", user),
                sentence!("Give it another user, or have an administrator enable this one."),
            ),
            Some(user) => (
                sentence!("Its user {0} does not exist, or its secret is wrong.", user),
                sentence!("Give it the user's present secret. After a rotation the old one no longer works."),
            ),
        };
        let refused =
            sentence!("{0} refused its request from {1}, {2} ago.", broker, &login.address, Millis(login.age_ms));
        Some(Finding::new(Cause::LoginRefused, what, [why, refused], next))
    }

    pub(super) fn bucket_fails(&self, queues: &[Queue<'_>]) -> Option<Finding> {
        let waiting = Vec::from_iter(queues.iter().filter(|queue| queue.topic.bucket_failure.is_some()).copied());
        let Queue { broker, topic, .. } = *waiting.first()?;
        let what = sentence!("The next messages are in the bucket of {0}, and reads from there fail.", broker);
        let evidence = topic.bucket_failure.iter().map(|why| sentence!("{0}", why)).chain(waiting_in(&waiting));
        Some(Finding::new(
            Cause::BucketFails,
            what,
            evidence,
            sentence!("See the cause with {0}.", self.command("tier status")),
        ))
    }

    pub(super) fn switched_off(&self, queues: &[Queue<'_>]) -> Option<Finding> {
        let waits = |topic: &TopicProgress| topic.queues.iter().any(|queue| queue.lag() > 0);
        let mut lagging = self.topics().filter(|(_, it)| waits(it));
        let (broker, topic, barrier) = lagging.find_map(|(broker, it)| Some((broker, &it.topic, it.barrier?)))?;
        let (what, command) = match barrier {
            Barrier::GroupDisabled => (
                sentence!("The group's settings at {0} do not allow it to consume.", broker),
                words!("group update {} --consume true", self.group),
            ),
            Barrier::TopicNotReadable => (
                sentence!("Topic {0} is not readable at {1}.", topic, broker),
                words!("topic update {} --perm rw", topic),
            ),
            Barrier::TopicForbidden => (
                sentence!("The group is forbidden to read topic {0} at {1}.", topic, broker),
                "cluster apply FILE".to_owned(),
            ),
            Barrier::BrokerNotReadable => (
                sentence!("The permission of {0} allows no reads.", broker),
                words!("cluster config set {} brokerPermission=6", broker),
            ),
        };
        let closed = Vec::from_iter(queues.iter().filter(|queue| queue.topic.barrier.is_some()).copied());
        let next = sentence!("If that is not intended, change it with {0}.", self.command(&command));
        Some(Finding::new(Cause::SwitchedOff, what, waiting_in(&closed), next))
    }

    pub(super) fn unreachable_queues(&self) -> Option<Finding> {
        let (broker, TopicProgress { topic, unreachable, .. }) = self.topics().find(|(_, it)| it.unreachable > 0)?;
        let what = sentence!(
            "Topic {0} has more write queues than read queues at {1}, so no consumer can read {2}.",
            topic,
            broker,
            Messages(*unreachable)
        );
        let command = self.command(&words!("topic update {} --read-queues N", topic));
        let next = sentence!("If that is not intended, change it with {0}.", command);
        Some(Finding::new(Cause::SwitchedOff, what, [], next).in_topic(topic))
    }

    pub(super) fn no_member(&self, queues: &[Queue<'_>]) -> Finding {
        let what = sentence!("No consumer is connected, and the lag is {0}.", Messages(lag_of(queues)));
        let command = self.command(&words!("group delete {}", self.group));
        let next = sentence!(
            "Start its consumers, or read their logs if they run. If the group is obsolete, use {0}.",
            command
        );
        Finding::new(Cause::NoMember, what, waiting_in(queues).into_iter().chain(expiry(queues, 1.0)), next)
    }

    pub(super) fn never_seen(&self) -> Finding {
        let what = sentence!("Cannot tell: no consumer is connected, and the group has no offsets.");
        let next = sentence!(
            "If its consumers run, check their topics with {0}: a client finds no broker until one of them exists.",
            self.command("topic list")
        );
        Finding::new(Cause::Unknown, what, [], next)
    }

    /// One finding for each broker that has waiting queues, but to which no member of the group is connected.
    pub(super) fn unreached_brokers(&self, queues: &[Queue<'_>]) -> Vec<Finding> {
        let brokers: BTreeSet<&str> = queues.iter().map(|queue| queue.broker).collect();
        let finding = |broker: &str| {
            let there: Vec<_> = queues.iter().filter(|queue| queue.broker == broker).copied().collect();
            let next = sentence!(
                "Check that the members can reach its address, which {0} shows.",
                self.command("cluster list")
            );
            let evidence = waiting_in(&there).into_iter().chain(expiry(&there, 1.0));
            Finding::new(Cause::NoMember, sentence!("No member is connected to {0}.", broker), evidence, next)
        };
        brokers.into_iter().take(NAMED_MAX).map(finding).collect()
    }

    pub(super) fn no_topics(&self) -> Vec<Finding> {
        let kind = if self.is_lite() { " --type lite" } else { "" };
        let finding = |topic: &&str| {
            let what = sentence!("The members subscribe to topic {0}, which does not exist.", *topic);
            let next = sentence!(
                "Correct its name in the consumers, or create it with {0}.",
                self.command(&(words!("topic create {}", topic) + kind))
            );
            Finding::new(Cause::NoTopic, what, [], next).in_topic(topic)
        };
        self.missing_topics.iter().take(NAMED_MAX).map(finding).collect()
    }

    pub(super) fn subscriptions(&self) -> Option<Finding> {
        let all = self.reports.iter().flat_map(|(_, report)| &report.differing).collect_map();
        // Show one member for each distinct subscription.
        let kinds = all.into_iter().rev().map(|(member, topics)| (topics.join(", "), member)).collect_map();
        let evidence = kinds
            .iter()
            .take(NAMED_MAX)
            .map(|(topics, member)| sentence!("Member {0} subscribes to {1}.", *member, topics));
        let what = sentence!("The members subscribe differently, so messages wait for a member that wants them.");
        let next =
            sentence!("Give all members the same topics and filters, or give each application a group of its own.");
        (kinds.len() > 1).then(|| Finding::new(Cause::Subscriptions, what, evidence, next))
    }

    /// Whether the broker may keep the queue's oldest message from its owner, because another member's filter wants it.
    pub(super) fn waits_for_other_member(&self, queue: &Queue<'_>) -> bool {
        let at = queue.at;
        let members = self.reports.iter().filter(|(broker, _)| broker == queue.broker);
        let subscriptions = members.flat_map(|(_, report)| report.differing.values().flatten());
        let filters = subscriptions.filter_map(|it| it.strip_prefix(&queue.topic.topic)?.strip_prefix(' '));
        // A pull consumer may not commit what it has skipped, so its offset can stand before that message.
        let pulls = self.connections().any(|it| it.consume_type == ConsumeType::ConsumeActively);
        let is_withheld =
            at.owner.is_some() && !at.is_shared && (pulls || at.pulled <= at.oldest) && self.is_stalled(queue);
        is_withheld && BTreeSet::from_iter(filters).len() > 1
    }

    pub(super) fn same_client_id(&self) -> Option<Finding> {
        let (client, addresses) = self.reports.iter().find_map(|(_, report)| report.twins.first_key_value())?;
        let what =
            sentence!("Several processes have the client id {0}, so each of them consumes the same messages.", client);
        let evidence = addresses.iter().take(NAMED_MAX).map(|address| sentence!("One is connected from {0}.", address));
        let next = sentence!("Give each process an instance name of its own.");
        Some(Finding { client: Some(client.clone()), ..Finding::new(Cause::SameClientId, what, evidence, next) })
    }

    pub(super) fn unmatched_filters(&self) -> Vec<Finding> {
        let topics =
            BTreeSet::from_iter(self.topics().filter(|(_, it)| it.unmatched.is_some()).map(|(_, it)| &it.topic));
        topics.into_iter().filter_map(|topic| self.unmatched_filter(topic)).take(NAMED_MAX).collect()
    }

    /// Reports a filter that has matched no message. A filter that has ever matched may just be selective.
    fn unmatched_filter(&self, topic: &str) -> Option<Finding> {
        let parts = Vec::from_iter(self.topics().map(|(_, it)| it).filter(|it| it.topic == topic));
        let unmatched: Vec<&Unmatched> = parts.iter().map(|it| it.unmatched.as_ref()).collect::<Option<_>>()?;
        let tried: i64 = unmatched.iter().map(|it| it.messages).sum();
        let tags = BTreeSet::from_iter(unmatched.iter().flat_map(|it| &it.tags).map(String::as_str));
        let Unmatched { expression, is_of_tags, .. } = unmatched[0];
        let mut named = expression.split([',', ';', '|', ' ', '，']);
        let is_misspelt =
            *is_of_tags && named.any(|named| named == "*" || tags.iter().any(|tag| tag.eq_ignore_ascii_case(named)));
        let listed = Vec::from_iter(tags.iter().take(NAMED_MAX).copied()).join(", ");
        let evidence = (!tags.is_empty()).then(|| sentence!("Their tags include {0}.", listed));
        let finding = if is_misspelt && tried > 0 {
            let what = sentence!(
                "The filter {0} has matched none of the last {1} of topic {2}.",
                expression,
                Messages(tried),
                topic
            );
            let next = sentence!(
                "Write the tags exactly, with || between them. Then reset the group to get what it has passed."
            );
            Finding::new(Cause::FilterMatchesNothing, what, evidence, next)
        } else if tried >= UNMATCHED_MIN && parts.iter().all(|it| it.delivered == 0) {
            let what = sentence!(
                "Cannot tell whether this is intended: the filter {0} has matched none of the last {1} of topic {2}.",
                expression,
                Messages(tried),
                topic
            );
            Finding::new(
                Cause::Unknown,
                what,
                evidence,
                sentence!("If the group should get some of them, correct its filter."),
            )
        } else {
            return None;
        };
        Some(finding.in_topic(topic))
    }

    pub(super) fn never_read(&self) -> Option<Finding> {
        let connected_ms = self
            .reports
            .iter()
            .filter_map(|(_, report)| report.members_ms)
            .max()
            .filter(|ms| *ms >= self.patience_ms)?;
        // A client needs up to 50 s to find a new topic.
        let has_waited = |queue: &QueueProgress| queue.lag() > 0 && queue.oldest_ms >= Some(2 * self.patience_ms);
        let (_, topic) = self.topics().find(|(_, it)| it.queues.iter().any(has_waited) && self.is_unread(&it.topic))?;
        let what = sentence!(
            "Members have been connected for {0}, and none has ever read topic {1}.",
            Millis(connected_ms),
            &topic.topic
        );
        let stored = lag_of(&queues_in(self.topics().filter(|(_, it)| it.topic == topic.topic)));
        let evidence = [if topic.is_new {
            sentence!(
                "It has {0}. They are no lag yet: the first read chooses where the group begins.",
                Messages(stored)
            )
        } else {
            sentence!("It has {0} for the group.", Messages(stored))
        }];
        let next = sentence!("Check that the application receives or polls, and read its log.");
        Some(Finding::new(Cause::NeverRead, what, evidence, next).in_topic(&topic.topic))
    }

    /// Reports lite topics that have messages but no subscriber. This does not count as trouble: in a chat service some
    /// user is always offline.
    pub(super) fn names_without_subscriber(&self) -> Option<Finding> {
        let (_, TopicProgress { topic, .. }) = self.topics().find(|(_, it)| it.without_subscriber > 0)?;
        let messages = Messages(self.topics().map(|(_, it)| it.without_subscriber).sum());
        let what = sentence!(
            "Cannot tell whether this is intended: lite topics of {0} have {1} and no subscriber.",
            topic,
            messages
        );
        let next = sentence!(
            "They are delivered when a member subscribes to their names. See a name with {0}.",
            self.command(&words!("topic lite {} NAME", topic))
        );
        Some(Finding::new(Cause::Unknown, what, [], next).in_topic(topic))
    }

    /// Topics with unread messages that no member subscribes to or reads.
    pub(super) fn left_topics(&self) -> Vec<Finding> {
        let left =
            self.reports.iter().flat_map(|(broker, report)| report.left_topics.iter().map(move |it| (&**broker, it)));
        let queues = queues_in(left);
        let topics =
            BTreeSet::from_iter(queues.iter().filter(|queue| self.is_behind(queue)).map(|queue| &queue.topic.topic));
        let finding = |topic: &String| {
            let own = Vec::from_iter(queues.iter().filter(|queue| queue.topic.topic == *topic).copied());
            let is_read = own.iter().any(|queue| queue.at.idle_ms.is_some_and(|ms| ms < self.patience_ms));
            let what = sentence!(
                "The members no longer subscribe to topic {0}, which has {1} unread.",
                topic,
                Messages(lag_of(&own))
            );
            let command = self.command(&words!("group forget {} {}", self.group, topic));
            let next = sentence!("If that is intended, drop the group's offsets there with {0}.", command);
            (!is_read).then(|| Finding::new(Cause::LeftTopic, what, waiting_in(&own), next).in_topic(topic))
        };
        topics.into_iter().filter_map(finding).take(NAMED_MAX).collect()
    }
}
