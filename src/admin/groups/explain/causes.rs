//! Finds the causes of a lag in the brokers' reports. It does no I/O.
//!
//! The console translates these sentences by their text: `src/http/assets/zh-server.js` has each of them.

use std::collections::{BTreeMap, BTreeSet};

use super::{Explanation, Finding};
use crate::admin::text::{count, span, words};
use crate::proto::body::reports::{Barrier, GroupReport, QueueProgress, TopicProgress};
use crate::proto::body::{ConsumeType, MessageModel};

/// Of members, queues or topics, one cause names so many.
const NAMED_MAX: usize = 5;
/// A hot queue has this share of its topic's lag, and gets so many times the messages of the others.
const HOT_SHARE: f64 = 0.8;
const HOT_FACTOR: f64 = 3.0;
const UNKNOWN: &str = "unknown";

pub(super) struct Case<'a> {
    pub group: &'a str,
    /// By broker name.
    pub reports: &'a [(String, GroupReport)],
    /// The brokers whose master gave no report.
    pub silent: &'a [String],
    pub patience_ms: i64,
    /// Completes a command for the reader.
    pub command: &'a dyn Fn(&str) -> String,
}

#[derive(Clone, Copy)]
struct Queue<'a> {
    broker: &'a str,
    topic: &'a TopicProgress,
    at: &'a QueueProgress,
}

impl Queue<'_> {
    fn place(&self) -> String {
        format!("{}/{}", self.broker, self.at.queue)
    }

    fn name(&self) -> String {
        format!("{} {}", self.topic.topic, self.place())
    }

    fn waiting(&self) -> String {
        let queue = self.name();
        let messages = count(self.at.lag(), "message");
        let age = span(self.at.oldest_ms.unwrap_or(0));
        format!("{queue}: a lag of {messages}; the oldest is {age} old.")
    }

    /// How long its oldest message has been the next to finish.
    fn stalled_ms(&self) -> i64 {
        self.at.oldest_ms.unwrap_or(0).min(self.at.still_ms.unwrap_or(i64::MAX))
    }

    /// Only metaq's brokers report rates and movement.
    fn is_watched(&self) -> bool {
        self.at.in_per_second.is_some()
    }
}

fn lag_of(queues: &[Queue<'_>]) -> i64 {
    queues.iter().map(|queue| queue.at.lag()).sum()
}

/// A line for each of the queues with the most lag.
fn waiting_in(queues: &[Queue<'_>]) -> Vec<String> {
    let mut worst: Vec<_> = queues.iter().filter(|queue| queue.at.lag() > 0).collect();
    worst.sort_by_key(|queue| -queue.at.lag());
    worst.iter().take(NAMED_MAX).map(|queue| queue.waiting()).collect()
}

/// When retention takes the first unread message, if its age grows by `ageing` seconds a second.
fn expiry(queues: &[Queue<'_>], ageing: f64) -> Option<String> {
    let left_ms = queues.iter().filter_map(|queue| Some(queue.topic.retention_ms? - queue.at.oldest_ms?)).min()?;
    let time = span((left_ms.max(0) as f64 / ageing) as i64);
    (ageing > 0.0).then(|| format!("Retention can delete unread messages in {time}, or earlier if the disk fills."))
}

impl<'a> Case<'a> {
    pub(super) fn explain(&self) -> Explanation {
        let group = self.group;
        let queues = self.queues();
        let findings = self.findings();
        let state = match findings.iter().filter(|finding| finding.cause != UNKNOWN).count() {
            _ if findings.is_empty() => "ok",
            0 => UNKNOWN,
            _ => "trouble",
        };
        let summary =
            findings.first().map_or_else(|| format!("Group {group} is not behind."), |first| first.what.clone());
        let behind_ms = queues.iter().filter_map(|queue| queue.at.oldest_ms).max();
        Explanation { group: group.to_owned(), state, summary, lag: lag_of(&queues), behind_ms, findings }
    }

    fn queues(&self) -> Vec<Queue<'a>> {
        let topics =
            self.reports.iter().flat_map(|(broker, report)| report.topics.iter().map(move |topic| (broker, topic)));
        let begun = topics.filter(|(_, topic)| !topic.is_new);
        begun.flat_map(|(broker, topic)| topic.queues.iter().map(move |at| Queue { broker, topic, at })).collect()
    }

    fn connections(&self) -> impl Iterator<Item = &'a crate::proto::body::ConsumerConnection> {
        self.reports.iter().filter_map(|(_, report)| report.members.as_ref())
    }

    fn members(&self) -> BTreeSet<&'a str> {
        self.connections().flat_map(|members| &members.connection_set).map(|it| it.client_id.as_str()).collect()
    }

    /// A POP message that waits for its retry holds nothing else up, unless its queue is ordered.
    fn is_behind(&self, queue: &Queue<'_>) -> bool {
        let age =
            if queue.at.is_oldest_retried && !queue.at.is_ordered { queue.at.unread_ms } else { queue.at.oldest_ms };
        queue.at.lag() > 0 && age.is_some_and(|age| age >= self.patience_ms)
    }

    fn has_members_at(&self, broker: &str) -> bool {
        let mut members =
            self.reports.iter().filter(|(name, _)| name == broker).filter_map(|(_, report)| report.members.as_ref());
        members.any(|members| !members.connection_set.is_empty())
    }

    /// The queues wait at brokers to which none of the group's members is connected.
    fn unreached_brokers(&self, queues: Vec<Queue<'_>>) -> Vec<Finding> {
        let brokers: BTreeSet<&str> = queues.iter().map(|queue| queue.broker).collect();
        let finding = |broker: &str| {
            let there: Vec<_> = queues.iter().filter(|queue| queue.broker == broker).copied().collect();
            let command = (self.command)("cluster list");
            Finding {
                what: format!("No member is connected to {broker}."),
                next: format!("Check that the members can reach its address, which {command} shows."),
                ..self.no_member(&there)
            }
        };
        brokers.into_iter().take(NAMED_MAX).map(finding).collect()
    }

    fn findings(&self) -> Vec<Finding> {
        let mut found = Vec::new();
        if self.connections().any(|members| members.message_model == MessageModel::Broadcasting) {
            found.push(Finding {
                cause: UNKNOWN,
                what: "Cannot tell: the members of a broadcasting group keep their offsets themselves.".to_owned(),
                next: "Look at each member's own log and metrics.".to_owned(),
                ..Finding::default()
            });
            return found;
        }
        let queues = self.queues();
        let has_members = !self.members().is_empty();
        let open: Vec<_> = queues
            .iter()
            .filter(|it| it.topic.barrier.is_none() && it.topic.bucket_failure.is_none())
            .copied()
            .collect();
        let behind: Vec<_> = open.iter().filter(|queue| self.is_behind(queue)).copied().collect();
        let waits = if has_members { !behind.is_empty() } else { queues.is_empty() || lag_of(&queues) > 0 };
        found.extend(self.missing_right(&queues).filter(|_| waits));
        let switched_off = self.switched_off(&queues);
        let is_open = switched_off.is_none();
        found.extend(switched_off);
        found.extend(self.bucket_fails(&queues));
        if has_members {
            found.extend(self.subscriptions());
            let (unreached, behind) = behind.into_iter().partition(|queue| !self.has_members_at(queue.broker));
            found.extend(self.unreached_brokers(unreached));
            found.extend(self.of_members(&open, behind));
        } else if is_open && lag_of(&queues) > 0 {
            found.push(self.no_member(&queues));
        }
        found.extend(self.deleted_unread());
        found.extend(self.retries());
        found.extend(self.silent.iter().take(NAMED_MAX).map(|broker| {
            let command = (self.command)("cluster health");
            let what = format!("Cannot tell what waits at {broker}: its master does not respond.");
            Finding { cause: UNKNOWN, what, next: format!("See what is wrong with {command}."), ..Finding::default() }
        }));
        found
    }

    fn missing_right(&self, queues: &[Queue<'_>]) -> Option<Finding> {
        let refusals = self.reports.iter().filter_map(|(broker, report)| Some((broker, report.refusal.as_ref()?)));
        let (broker, refusal) = refusals.min_by_key(|(_, refusal)| refusal.age_ms)?;
        let user = &refusal.user;
        let resource = &refusal.resource;
        let address = &refusal.address;
        let age = span(refusal.age_ms);
        // Without the reader's own flags: it is for somebody else.
        let command = words!("`metaq acl grant {} Sub {}`", user, resource);
        let refused = format!("{broker} refused its request from {address}, {age} ago.");
        Some(Finding {
            cause: "missingRight",
            what: format!("A consumer's user {user} lacks the right Sub on {resource}."),
            evidence: [refused].into_iter().chain(waiting_in(queues)).collect(),
            next: format!("If this user should consume here, an administrator grants it with {command}."),
            ..Finding::default()
        })
    }

    fn bucket_fails(&self, queues: &[Queue<'_>]) -> Option<Finding> {
        let waiting = Vec::from_iter(queues.iter().filter(|queue| queue.topic.bucket_failure.is_some()).copied());
        let Queue { broker, topic, .. } = waiting.first()?;
        Some(Finding {
            cause: "bucketFails",
            what: format!("The next messages are in the bucket of {broker}, and reads from there fail."),
            evidence: topic.bucket_failure.iter().cloned().chain(waiting_in(&waiting)).collect(),
            next: format!("See the cause with {}.", (self.command)("tier status")),
            ..Finding::default()
        })
    }

    fn deleted_unread(&self) -> Option<Finding> {
        let topics =
            self.reports.iter().flat_map(|(broker, report)| report.topics.iter().map(move |topic| (broker, topic)));
        let lost =
            |topic: &TopicProgress| topic.deleted_unread.max(topic.queues.iter().map(QueueProgress::expired).sum());
        let losses = Vec::from_iter(topics.filter(|(_, topic)| !topic.is_new && lost(topic) > 0));
        let topic = &losses.first()?.1.topic;
        let messages = count(losses.iter().map(|(_, topic)| lost(topic)).sum(), "message");
        let line = |(broker, it): &(&String, &TopicProgress)| {
            let topic = &it.topic;
            let messages = count(lost(it), "message");
            format!("Deleted in topic {topic} at {broker}: {messages}.")
        };
        let command = (self.command)("cluster stats");
        Some(Finding {
            cause: "deletedUnread",
            what: format!("Retention has already deleted {messages} unread."),
            evidence: losses.iter().take(NAMED_MAX).map(line).collect(),
            next: format!("Consume sooner, or keep messages longer. A full disk deletes early: see {command}."),
            topic: Some(topic.clone()),
            ..Finding::default()
        })
    }

    fn switched_off(&self, queues: &[Queue<'_>]) -> Option<Finding> {
        let mut topics =
            self.reports.iter().flat_map(|(broker, report)| report.topics.iter().map(move |topic| (broker, topic)));
        let waits = |topic: &TopicProgress| topic.queues.iter().any(|queue| queue.lag() > 0);
        let (broker, topic, barrier) =
            topics.find_map(|(broker, it)| Some((broker, &it.topic, it.barrier.filter(|_| waits(it))?)))?;
        let (what, command) = match barrier {
            Barrier::GroupDisabled => (
                format!("The group's settings at {broker} do not allow it to consume."),
                words!("group update {} --consume true", self.group),
            ),
            Barrier::TopicNotReadable => {
                (format!("Topic {topic} is not readable at {broker}."), words!("topic update {} --perm rw", topic))
            }
            Barrier::TopicForbidden => {
                (format!("The group is forbidden to read topic {topic} at {broker}."), "cluster apply FILE".to_owned())
            }
            Barrier::BrokerNotReadable => (
                format!("The permission of {broker} allows no reads."),
                words!("cluster config set {} brokerPermission=6", broker),
            ),
        };
        let command = (self.command)(&command);
        let closed = queues.iter().filter(|queue| queue.topic.barrier.is_some());
        let evidence = waiting_in(&closed.copied().collect::<Vec<_>>());
        Some(Finding {
            cause: "switchedOff",
            what,
            evidence,
            next: format!("If that is not intended, change it with {command}."),
            ..Finding::default()
        })
    }

    fn no_member(&self, queues: &[Queue<'_>]) -> Finding {
        let messages = count(lag_of(queues), "message");
        let command = (self.command)(&words!("group delete {}", self.group));
        Finding {
            cause: "noMember",
            what: format!("No consumer is connected, and the lag is {messages}."),
            evidence: waiting_in(queues).into_iter().chain(expiry(queues, 1.0)).collect(),
            next: format!(
                "Start its consumers, or read their logs if they run. If the group is obsolete, use {command}."
            ),
            ..Finding::default()
        }
    }

    fn subscriptions(&self) -> Option<Finding> {
        let all: BTreeMap<_, _> = self.reports.iter().flat_map(|(_, report)| &report.differing).collect();
        // One member for each way to subscribe.
        let kinds: BTreeMap<_, _> = all.into_iter().rev().map(|(member, topics)| (topics.join(", "), member)).collect();
        let evidence =
            kinds.iter().take(NAMED_MAX).map(|(topics, member)| format!("Member {member} subscribes to {topics}."));
        (kinds.len() > 1).then(|| Finding {
            cause: "subscriptions",
            what: "The members subscribe differently, so messages are skipped or never read.".to_owned(),
            evidence: evidence.collect(),
            next: "Give all members the same topics and filters, or give each application a group of its own."
                .to_owned(),
            ..Finding::default()
        })
    }

    /// Sorts the queues that are `behind` by what their members do.
    fn of_members(&self, all: &[Queue<'a>], behind: Vec<Queue<'a>>) -> Vec<Finding> {
        let pops = self.connections().any(|members| members.consume_type == ConsumeType::ConsumePop);
        let (watched, unwatched): (Vec<_>, Vec<_>) = behind.into_iter().partition(Queue::is_watched);
        let (owned, unowned): (Vec<_>, Vec<_>) =
            watched.into_iter().partition(|it| pops || it.at.is_shared || it.at.owner.is_some());
        let (mut stalled, moving): (Vec<_>, Vec<_>) =
            owned.into_iter().partition(|it| it.stalled_ms() >= self.patience_ms);
        stalled.sort_by_key(|queue| -queue.stalled_ms());
        let mut by_member = BTreeMap::<_, Vec<Queue<'_>>>::new();
        stalled
            .into_iter()
            .for_each(|queue| by_member.entry((!queue.at.is_ordered, &queue.at.owner)).or_default().push(queue));
        let mut found: Vec<_> = by_member.values().take(NAMED_MAX).map(|queues| self.stuck(queues)).collect();
        found.extend((!unowned.is_empty()).then(|| self.unowned(&unowned)));
        let mut slow = Vec::new();
        for topic in moving.iter().map(|queue| &queue.topic.topic).collect::<BTreeSet<_>>() {
            let of_topic =
                |queues: &[Queue<'a>]| queues.iter().filter(|it| it.topic.topic == *topic).copied().collect::<Vec<_>>();
            let all = of_topic(all);
            let moving = of_topic(&moving);
            match moving.iter().find_map(|queue| hot_queue(queue, &all)) {
                Some(hot) => found.push(hot),
                None => {
                    found.extend(self.idle_members(&all).filter(|_| !pops));
                    slow.extend(moving);
                }
            }
        }
        found.extend((!slow.is_empty()).then(|| self.slow(&slow)));
        found.extend((!unwatched.is_empty()).then(|| self.unwatched(&unwatched)));
        found
    }

    /// `queues` have one owner, and the first has stood still longest.
    fn stuck(&self, queues: &[Queue<'_>]) -> Finding {
        let first = &queues[0];
        let queue = first.name();
        let offset = first.at.oldest;
        let time = span(first.stalled_ms());
        let show = words!("tail {} --queue {} --from offset:{} --max 1", first.topic.topic, first.place(), offset);
        let command = (self.command)(&show);
        let (cause, what, next) = match (first.at.is_ordered, &first.at.owner) {
            (true, _) => (
                "orderedQueue",
                format!("The ordered queue {queue} has waited for {time} behind the message at offset {offset}."),
                format!("Its listener fails or hangs at that message: see it with {command}. Fix the listener, or reset the group past it."),
            ),
            (false, Some(member)) => (
                "stuckMember",
                format!("Member {member} has been stuck for {time} at offset {offset} of {queue}."),
                format!("See the message with {command}. Take a thread dump of that member, then restart it."),
            ),
            (false, None) => (
                "stuckMember",
                format!("Members are connected, but for {time} none has finished the message at offset {offset} of {queue}."),
                format!("See the message with {command}. Check that the members receive and acknowledge."),
            ),
        };
        let owner = first
            .at
            .owner
            .iter()
            .filter(|_| first.at.is_ordered)
            .map(|member| format!("Member {member} has the queue."));
        Finding {
            cause,
            what,
            evidence: owner.chain(waiting_in(queues)).chain(expiry(queues, 1.0)).collect(),
            next,
            client: first.at.owner.clone(),
            topic: Some(first.topic.topic.clone()),
            queue: Some(first.place()),
            offset: Some(offset),
        }
    }

    fn unowned(&self, unowned: &[Queue<'_>]) -> Finding {
        let queues = count(unowned.len() as i64, "queue");
        let members = count(self.members().len() as i64, "member");
        Finding {
            cause: "unownedQueues",
            what: format!("No member reads {queues}, although the group has {members}."),
            evidence: waiting_in(unowned).into_iter().chain(expiry(unowned, 1.0)).collect(),
            next: "A rebalance takes up to 20 seconds. If this lasts, give all members the same subscriptions and allocation strategy, and each its own client id.".to_owned(),
            ..Finding::default()
        }
    }

    /// `all` are the queues of one topic.
    fn idle_members(&self, all: &[Queue<'_>]) -> Option<Finding> {
        let members = self.members();
        let topic = &all[0].topic.topic;
        if members.len() <= all.len() || all.iter().any(|queue| queue.at.is_shared) {
            return None;
        }
        let command = (self.command)(&words!("topic update {} --queues {}", topic, members.len()));
        let idle = members.iter().filter(|member| all.iter().all(|queue| queue.at.owner.as_deref() != Some(**member)));
        let evidence = idle.take(NAMED_MAX).map(|member| format!("Member {member} has no queue of it.")).collect();
        let members = count(members.len() as i64, "member");
        let queues = count(all.len() as i64, "queue");
        Some(Finding {
            cause: "idleMembers",
            what: format!("The group has {members}, but topic {topic} has only {queues}."),
            evidence,
            next: format!(
                "Add queues with {command}. They spread new messages only, and move the keys of ordered ones."
            ),
            topic: Some(topic.clone()),
            ..Finding::default()
        })
    }

    fn slow(&self, queues: &[Queue<'_>]) -> Finding {
        let Some(trend) = Trend::of(queues) else {
            return Finding {
                cause: UNKNOWN,
                what: "Cannot tell yet: the group is behind, and its members have only just begun.".to_owned(),
                evidence: waiting_in(queues),
                next: "Ask again in a few seconds.".to_owned(),
                ..Finding::default()
            };
        };
        let messages = count(lag_of(queues), "message");
        let (what, next) = match trend.catches_up_in_ms() {
            Some(millis) => {
                let time = span(millis);
                (
                    format!(
                        "The consumers are working off a backlog of {messages}, and will catch up in about {time}."
                    ),
                    "Wait, or add members or threads to catch up sooner.",
                )
            }
            None => (
                "The consumers are slower than the producers.".to_owned(),
                "Add members or threads, or make the listener faster.",
            ),
        };
        let evidence = trend.evidence(queues).into_iter().chain(waiting_in(queues)).collect();
        Finding { cause: "slowConsumers", what, evidence, next: next.to_owned(), ..Finding::default() }
    }

    fn unwatched(&self, queues: &[Queue<'_>]) -> Finding {
        let broker = queues[0].broker;
        let command = (self.command)(&words!("group lag {} --watch", self.group));
        let owners: BTreeSet<_> =
            queues.iter().filter_map(|queue| Some((queue.at.owner.as_ref()?, queue.name()))).collect();
        let owners = owners.iter().take(NAMED_MAX).map(|(member, queue)| format!("Member {member} has {queue}."));
        Finding {
            cause: UNKNOWN,
            what: format!("Cannot tell why the group is behind: {broker} does not report whether its offsets move."),
            evidence: waiting_in(queues).into_iter().chain(owners).collect(),
            next: format!("See whether it catches up with {command}."),
            ..Finding::default()
        }
    }

    fn retries(&self) -> Option<Finding> {
        let sum =
            |of: fn(&GroupReport) -> Option<i64>| self.reports.iter().filter_map(|(_, report)| of(report)).sum::<i64>();
        let waiting = sum(|report| report.retries_waiting);
        let failures = sum(|report| report.failures);
        let retries = self.reports.iter().find_map(|(_, report)| report.config.as_ref()).map(|it| it.retry_max_times);
        let messages = count(waiting, "message");
        let command = (self.command)(&words!("dlq show {}", self.group));
        let counted = (failures > 0).then(|| format!("Failed deliveries since the masters started: {failures}."));
        let limit = retries.map(|retries| {
            format!("Retries before a message becomes a dead letter, unless the client sets others: {retries}.")
        });
        (waiting > 0).then(|| Finding {
            cause: "retries",
            what: format!("The consumers have failed {messages}, now waiting for a retry."),
            evidence: counted.into_iter().chain(limit).collect(),
            next: format!("Find the error in the consumers' logs. Messages that keep failing end up in {command}."),
            ..Finding::default()
        })
    }
}

/// `all` are the queues of its topic.
fn hot_queue(hot: &Queue<'_>, all: &[Queue<'_>]) -> Option<Finding> {
    let has_arrivals = all.iter().any(|queue| queue.at.in_per_second > Some(0.0));
    let load = |queue: &Queue<'_>| match has_arrivals {
        true => queue.at.in_per_second.unwrap_or(0.0),
        false => (queue.at.end - queue.at.begin) as f64,
    };
    let total = all.iter().map(load).sum::<f64>();
    let others = all.len() as f64 - 1.0;
    let has_most = hot.at.lag() as f64 >= HOT_SHARE * lag_of(all) as f64;
    if others < 1.0 || !has_most || load(hot) < HOT_FACTOR * (total - load(hot)) / others {
        return None;
    }
    let queue = hot.name();
    let percent = (100.0 * load(hot) / total).round();
    let one = std::slice::from_ref(hot);
    Some(Finding {
        cause: "hotQueue",
        what: format!(
            "The queue {queue} gets {percent}% of its topic's messages, more than its consumer keeps up with."
        ),
        evidence: [hot.waiting()]
            .into_iter()
            .chain(Trend::of(one).iter().flat_map(|trend| trend.evidence(one)))
            .collect(),
        next: "Spread the producers' keys more evenly. More members do not help a queue that one member reads."
            .to_owned(),
        client: hot.at.owner.clone(),
        topic: Some(hot.topic.topic.clone()),
        queue: Some(hot.place()),
        offset: Some(hot.at.oldest),
    })
}

/// Messages a second in some queues.
struct Trend {
    arriving: f64,
    consumed: f64,
    lag: i64,
}

impl Trend {
    fn of(queues: &[Queue<'_>]) -> Option<Trend> {
        let arriving = queues.iter().filter_map(|queue| queue.at.in_per_second).sum();
        let consumed: f64 = queues.iter().map(|queue| queue.at.out_per_second).sum::<Option<f64>>()?;
        (consumed > 0.0).then_some(Trend { arriving, consumed, lag: lag_of(queues) })
    }

    fn catches_up_in_ms(&self) -> Option<i64> {
        (self.consumed > self.arriving).then(|| (1000.0 * self.lag as f64 / (self.consumed - self.arriving)) as i64)
    }

    fn evidence(&self, queues: &[Queue<'_>]) -> Vec<String> {
        let [arriving, consumed] = [self.arriving, self.consumed].map(|rate| format!("{rate:.1}"));
        let rates = format!("Each second, {arriving} messages arrive and {consumed} are consumed.");
        let ageing = if self.arriving > 0.0 { 1.0 - self.consumed / self.arriving } else { 0.0 };
        [rates].into_iter().chain(expiry(queues, ageing)).collect()
    }
}
