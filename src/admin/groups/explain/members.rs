//! Finds stuck members of a consumer group. Clients prefetch and serve their queues in turn, so an offset that stands
//! still proves little. A member is stuck only if it finishes nothing, or finishes other messages but not the oldest.

use std::collections::{BTreeMap, BTreeSet};

use super::case::{Case, NAMED_MAX, Queue, expiry, waiting_in};
use super::pace::hot_queue;
use super::{Cause, Finding};
use crate::admin::groups::skip::skip_line;
use crate::admin::text::Value::{Members, Messages, Millis, Queues};
use crate::admin::text::{Sentence, Value, sentence, words};
use crate::client::RunningInfo;
use crate::proto::body::ConsumeType;

/// A message counts as overtaken once its member has finished this many later messages of the same queue.
const OVERTAKEN_MIN: i64 = 64;
/// The approximate window of the rates that a client reports.
const CLIENT_RATE_MS: i64 = 75_000;

impl<'a> Case<'a> {
    /// The members to query for their running info: pull consumers with a stalled queue. For a POP member, the broker
    /// knows more than the client reports.
    pub(super) fn members_to_ask(&self) -> BTreeSet<&'a str> {
        let stalled = self.open_queues().into_iter().filter(|it| self.is_behind(it) && self.is_stalled(it));
        stalled.filter(|it| !it.at.is_shared).filter_map(|it| it.at.owner.as_deref()).collect()
    }

    /// Whether the queue has not advanced within `--patience`. Only metaq's brokers report rates and movement.
    pub(super) fn is_stalled(&self, queue: &Queue<'_>) -> bool {
        queue.at.in_per_second.is_some() && queue.stalled_ms() >= self.patience_ms
    }

    fn has_moved(&self, queue: &Queue<'_>) -> bool {
        queue.at.idle_ms.is_some_and(|ms| ms < self.patience_ms)
    }

    /// Classifies the lagging queues in `behind` by what their members are doing, and returns the findings.
    pub(super) fn of_members(&self, all: &[Queue<'a>], behind: Vec<Queue<'a>>) -> Vec<Finding> {
        let pops = self.connections().any(|members| members.consume_type == ConsumeType::ConsumePop);
        let (watched, unwatched): (Vec<_>, Vec<_>) = behind.into_iter().partition(|it| it.at.in_per_second.is_some());
        let (owned, unowned): (Vec<_>, Vec<_>) =
            watched.into_iter().partition(|it| pops || it.at.is_shared || it.at.owner.is_some());
        let (mut stuck, moving): (Vec<_>, Vec<_>) = owned.into_iter().partition(|it| self.is_stuck(it, all));
        stuck.sort_by_key(|queue| -queue.stalled_ms());
        let mut by_member = BTreeMap::<_, Vec<Queue<'_>>>::new();
        for queue in stuck {
            by_member.entry((!queue.at.is_ordered, &queue.at.owner)).or_default().push(queue);
        }
        let mut found: Vec<_> = by_member.values().take(NAMED_MAX).map(|queues| self.stuck(queues)).collect();
        if !unowned.is_empty() {
            found.push(self.unowned(&unowned));
        }
        let mut is_slow = false;
        for topic in moving.iter().map(|queue| &queue.topic.topic).collect::<BTreeSet<_>>() {
            let all = Vec::from_iter(all.iter().filter(|it| it.topic.topic == *topic).copied());
            let hot = moving.iter().filter(|it| it.topic.topic == *topic).find_map(|queue| hot_queue(queue, &all));
            is_slow |= hot.is_none();
            if let Some(finding) = hot {
                found.push(finding);
            } else if !pops {
                found.extend(self.idle_members(&all));
            }
        }
        if is_slow {
            found.push(self.slow(all));
        }
        if !unwatched.is_empty() {
            found.push(self.unwatched(&unwatched));
        }
        found
    }

    /// Whether a queue that is behind does not get past its oldest message. `all` are the group's open queues.
    pub(super) fn is_stuck(&self, queue: &Queue<'_>, all: &[Queue<'_>]) -> bool {
        self.is_stalled(queue) && !self.waits_its_turn(queue, all)
    }

    /// Whether the member of a stalled queue is busy with other messages.
    fn waits_its_turn(&self, queue: &Queue<'_>, all: &[Queue<'_>]) -> bool {
        if queue.at.is_shared || queue.at.owner.is_none() {
            return self.waits_in_a_receiver(queue, all);
        }
        let own = || all.iter().filter(|it| it.at.owner == queue.at.owner);
        match queue.at.owner.as_ref().and_then(|member| self.answers.get(member)) {
            Some(answer) if answer.of(queue.broker, &queue.topic.topic, queue.at.queue).is_some() => {
                self.waits_in_the_cache(queue, answer, own().any(|it| self.has_moved(it)))
            }
            _ => own().any(|it| self.is_behind(it) && self.has_moved(it)),
        }
    }

    fn waits_in_a_receiver(&self, queue: &Queue<'_>, all: &[Queue<'_>]) -> bool {
        if queue.at.is_ordered && queue.at.is_oldest_retried {
            return false;
        }
        let Some(member) = &queue.at.owner else {
            return all.iter().any(|it| self.is_behind(it) && self.has_moved(it) && it.at.lag() > it.at.in_flight());
        };
        let finishing = self.reports.iter().filter_map(|(_, report)| report.finishing.get(member));
        finishing.min_by_key(|last| last.acknowledged_ms).is_some_and(|last| {
            let is_overtaken = queue.stalled_ms() - last.delivered_ms >= self.patience_ms;
            last.acknowledged_ms < self.patience_ms && !is_overtaken
        })
    }

    /// Whether the queue's oldest message merely waits in the cache of a busy pulling member, judged by that member's
    /// running info.
    fn waits_in_the_cache(&self, queue: &Queue<'_>, answer: &RunningInfo, has_moved: bool) -> bool {
        let Some(cache) = answer.of(queue.broker, &queue.topic.topic, queue.at.queue) else { return false };
        if cache.first().is_some_and(|first| first > queue.at.oldest) {
            // The member has finished the oldest message, but has not committed it yet.
            return has_moved || queue.stalled_ms() < 2 * self.patience_ms;
        }
        let rates = answer.status_table.get(&queue.topic.topic).cloned().unwrap_or_default();
        let finishes = has_moved || rates.finished > 0.0 && queue.stalled_ms() < CLIENT_RATE_MS;
        if queue.at.is_ordered {
            let hangs = cache.transaction_msg_count > 0
                && answer.clock().saturating_sub(cache.last_consume_timestamp) >= self.patience_ms / 2;
            return finishes && !hangs && rates.failed == 0.0 && answer.busy_queues() > answer.threads();
        }
        let finished_later = queue.at.in_flight() - cache.messages();
        let is_overtaken = cache.messages() > 0 && !queue.at.is_in_flight_estimated && finished_later >= OVERTAKEN_MIN;
        finishes && !is_overtaken && answer.cached() > answer.threads()
    }

    /// Whether the orderly listener of a stuck queue has not even got its oldest message. A listener that hangs at a
    /// skipped message keeps the queue, and takes no further one.
    pub(super) fn hangs_elsewhere(&self, queue: &Queue<'_>) -> bool {
        let at = queue.at;
        let answer = at.owner.as_ref().and_then(|member| self.answers.get(member));
        let Some(answer) = answer.filter(|_| at.is_ordered && !at.is_shared) else { return false };
        let cache = answer.of(queue.broker, &queue.topic.topic, at.queue);
        let Some(cache) = cache.filter(|cache| cache.messages() > 0) else { return at.pulled <= at.oldest };
        let fails = answer.status_table.get(&queue.topic.topic).is_some_and(|rates| rates.failed > 0.0);
        let takes_none = cache.transaction_msg_count == 0
            && cache.last_consume_timestamp > 0
            && answer.clock().saturating_sub(cache.last_consume_timestamp) >= self.patience_ms / 2;
        cache.first() < Some(at.oldest) || takes_none && !fails
    }

    fn hanging_listener(member: &str, queues: &[Queue<'_>]) -> Finding {
        let first = &queues[0];
        let what = sentence!(
            "The listener of member {0} has taken no message of the ordered queue {1} for {2}.",
            member,
            first.name(),
            Millis(first.stalled_ms())
        );
        let next = sentence!(
            "It hangs at another message, such as one that was skipped. Take a thread dump of that member, then restart it."
        );
        let finding =
            Finding::new(Cause::OrderedQueue, what, waiting_in(queues).into_iter().chain(expiry(queues, 1.0)), next);
        Finding { offset: None, ..first.blamed_in(finding) }
    }

    /// The finding for a stuck member. All `queues` have the same owner, and the first has been stalled longest.
    fn stuck(&self, queues: &[Queue<'_>]) -> Finding {
        let first = &queues[0];
        if let Some(member) = first.at.owner.as_ref().filter(|_| self.hangs_elsewhere(first)) {
            return Self::hanging_listener(member, queues);
        }
        let queue = first.name();
        let offset = first.at.oldest;
        let time = Millis(first.stalled_ms());
        let command = self.command(&words!(
            "tail {} --queue {} --from offset:{} --max 1",
            first.topic.topic,
            first.place(),
            offset
        ));
        let (cause, what, next) = match (first.at.is_ordered, &first.at.owner) {
            (true, _) => (
                Cause::OrderedQueue,
                sentence!(
                    "The ordered queue {0} has waited for {1} behind the message at offset {2}.",
                    queue,
                    time,
                    offset
                ),
                sentence!(
                    "Its listener fails or hangs at that message: see it with {0}. Fix the listener, or reset the group past it.",
                    command.clone()
                ),
            ),
            (false, Some(member)) => (
                Cause::StuckMember,
                sentence!("Member {0} has been stuck for {1} at offset {2} of {3}.", member, time, offset, queue),
                sentence!(
                    "See the message with {0}. Take a thread dump of that member, then restart it.",
                    command.clone()
                ),
            ),
            (false, None) => (
                Cause::StuckMember,
                sentence!(
                    "Members are connected, but for {0} none has finished the message at offset {1} of {2}.",
                    time,
                    offset,
                    queue
                ),
                sentence!("See the message with {0}. Check that the members receive and acknowledge.", command.clone()),
            ),
        };
        let can_skip = self.can_skip(first);
        let next = if can_skip { self.skip_offer(first, command) } else { next };
        let owner = first.at.owner.as_ref();
        let holder = match owner {
            Some(member) if first.at.is_ordered => Some(sentence!("Member {0} has the queue.", member)),
            _ => None,
        };
        let answer = owner.and_then(|member| self.answers.get(member)).filter(|answer| answer.cached() > 0);
        let cached = answer.map(|answer| sentence!("It has {0} in its cache.", Messages(answer.cached())));
        let evidence = holder.into_iter().chain(waiting_in(queues)).chain(cached).chain(expiry(queues, 1.0));
        first.blamed_in(Finding { can_skip, ..Finding::new(cause, what, evidence, next) })
    }

    /// The advice for a message that can be skipped. `show` is the command that prints it.
    fn skip_offer(&self, queue: &Queue<'_>, show: Value) -> Sentence {
        let skip = self.command(&skip_line(self.group, &queue.topic.topic, &queue.place(), queue.at.oldest));
        match (queue.at.is_ordered, &queue.at.owner) {
            (true, _) => sentence!(
                "Its listener fails or hangs at that message: see it with {0}. Fix the listener, or make a dead letter of the message with {1}.",
                show,
                skip
            ),
            (false, Some(_)) => sentence!(
                "See the message with {0}. Take a thread dump of that member, then restart it. Or make a dead letter of the message with {1}.",
                show,
                skip
            ),
            (false, None) => sentence!(
                "See the message with {0}. Check that the members receive and acknowledge. Or make a dead letter of the message with {1}.",
                show,
                skip
            ),
        }
    }

    fn unowned(&self, unowned: &[Queue<'_>]) -> Finding {
        let what = sentence!(
            "No member reads {0}, although the group has {1}.",
            Queues(unowned.len() as i64),
            Members(self.members().len() as i64)
        );
        let next = sentence!(
            "A rebalance takes up to 20 seconds. If this lasts, give all members the same subscriptions and allocation strategy, and each its own client id."
        );
        Finding::new(Cause::UnownedQueues, what, waiting_in(unowned).into_iter().chain(expiry(unowned, 1.0)), next)
    }

    /// Reports members that have no queue because the topic has too few. `all` are the queues of one topic.
    fn idle_members(&self, all: &[Queue<'_>]) -> Option<Finding> {
        let members = self.members();
        let topic = &all[0].topic.topic;
        // While some members pull, those that receive by POP stand by, and more queues would give them nothing.
        let is_mixed = self.reports.iter().any(|(_, report)| report.mixed.is_some());
        if is_mixed || members.len() <= all.len() || all.iter().any(|queue| queue.at.is_shared) {
            return None;
        }
        let idle = members.iter().filter(|member| all.iter().all(|queue| queue.at.owner.as_deref() != Some(**member)));
        let evidence = idle.take(NAMED_MAX).map(|member| sentence!("Member {0} has no queue of it.", *member));
        let what = sentence!(
            "The group has {0}, but topic {1} has only {2}.",
            Members(members.len() as i64),
            topic,
            Queues(all.len() as i64)
        );
        let brokers = BTreeSet::from_iter(all.iter().map(|queue| queue.broker)).len();
        let command = self.command(&words!("topic update {} --queues {}", topic, members.len().div_ceil(brokers)));
        let next = sentence!(
            "Add queues with {0}. They spread new messages only, and move the keys of ordered ones.",
            command
        );
        Some(Finding::new(Cause::IdleMembers, what, evidence, next).in_topic(topic))
    }

    fn unwatched(&self, queues: &[Queue<'_>]) -> Finding {
        let owners: BTreeSet<_> =
            queues.iter().filter_map(|queue| Some((queue.at.owner.as_ref()?, queue.name()))).collect();
        let owners =
            owners.iter().take(NAMED_MAX).map(|(member, queue)| sentence!("Member {0} has {1}.", *member, queue));
        let what = sentence!(
            "Cannot tell why the group is behind: {0} does not report whether its offsets move.",
            queues[0].broker
        );
        let next =
            sentence!("See whether it catches up with {0}.", self.command(&words!("group lag {} --watch", self.group)));
        Finding::new(Cause::Unknown, what, waiting_in(queues).into_iter().chain(owners), next)
    }
}
