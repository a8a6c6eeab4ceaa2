//! Long polling: suspends a pull until its queue grows, its group is reset, or it times out.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;

use super::begin::group_filters;
use super::{Attempt, Pull, Reader};
use crate::actors::state::{Tables, store_failure};
use crate::broker::offsets::{Lead, PullStep, Who};
use crate::broker::{BrokerError, pull};
use crate::env::{BuggifySite, Canary, Millis};
use crate::proto::QueueOffset;

/// The longest long poll at a master that is partitioned from its replica group. A consumer switches to the new master
/// only after its pull has ended.
const CUT_OFF_WAIT_MS: u64 = 1_000;
/// How often a pull reads again while it stands before a message that only other members want.
const LEFT_TO_OTHERS_MS: u64 = 1_000;

impl Pull {
    /// Waits until the queue grows, the group is reset or the pull's time is up, and reads again.
    pub(super) async fn wait(&mut self, reader: Reader<'_>, records: &mut Vec<u8>) -> Result<Attempt, BrokerError> {
        let timed_out = if self.is_held {
            Box::pin(self.held(reader)).await?
        } else if self.is_left_to_others {
            Box::pin(self.left_to_others(reader)).await?
        } else {
            self.parked(reader).await?
        };
        if timed_out {
            self.deadline = None;
        }
        if let Some(group) = reader.tables.group_directory.get(self.group.name()) {
            pull::check_again(&group, self.topic.name())?;
            self.group = group;
        }
        self.lead = self.reset_meanwhile(reader).map(Lead::Moved);
        self.renew_filter(reader.tables)?;
        self.attempt(reader, records, true)
    }

    /// Reloads the filters. The consumer may have widened its subscription while the pull waited, or a member with
    /// another filter may have joined. The old filters would skip those messages.
    fn renew_filter(&mut self, tables: &Tables) -> Result<(), BrokerError> {
        if self.sub_version.is_none() && self.filter.is_all() {
            return Ok(());
        }
        let consumers = &tables.clients().consumers;
        let topic = &**self.topic.name();
        if let Some(sub_version) = self.sub_version {
            let member = (&*self.group, self.connection);
            match pull::registered_filter(&self.settings.pull, member, (topic, sub_version), consumers) {
                Ok(filter) => self.filter = filter,
                Err(error @ BrokerError::SubscriptionNotLatest) => return Err(error),
                Err(_) => {}
            }
        }
        // The member has left, and a response would have the filter of those that stay.
        if self.group_filters.is_some()
            && self.sub_version.is_some()
            && consumers.client_of(self.group.name(), self.connection).is_none()
        {
            return Err(BrokerError::SubscriptionNotLatest);
        }
        self.group_filters = group_filters(consumers, (self.group.name(), self.connection), topic, &self.filter);
        Ok(())
    }

    /// Suspends a pull whose next message is for other members. Returns `true` if its long polling has to end.
    async fn left_to_others(
        &mut self,
        Reader { node, tables, long_polls, .. }: Reader<'_>,
    ) -> Result<bool, BrokerError> {
        self.check_topic(tables)?;
        let deadline = self.deadline.unwrap_or(Millis(0));
        let _parked = long_polls.park();
        node.env.clock.sleep(Duration::from_millis(deadline.since(node.now()).clamp(1, LEFT_TO_OTHERS_MS))).await;
        Ok(node.now() >= deadline || node.is_cut_off())
    }

    /// Returns the offset to which the group was reset since this pull began, if it was.
    fn reset_meanwhile(&mut self, Reader { node, tables, long_polls, .. }: Reader<'_>) -> Option<i64> {
        let resets = long_polls.resets_so_far();
        if std::mem::replace(&mut self.resets_seen, resets) == resets {
            return None;
        }
        let group = self.group.name();
        // The counter covers the resets of all groups. If this group and queue were not reset, return before the call
        // to `pull` below, which would record this old request as the group's latest pull of the queue.
        if !tables.offsets().is_resetting(group, (self.topic.name(), self.queue_id)) {
            return None;
        }
        let client = tables.clients().consumers.client_of(group, self.connection).cloned();
        let step = PullStep {
            group,
            topic: self.topic.name(),
            queue_id: self.queue_id,
            from: self.from,
            commit: None,
            by: client.as_ref().map_or(Who::Other, Who::Member),
            holder: None,
        };
        let mut effects = Vec::new();
        let target = tables.offsets().pull(step, node.now(), &mut effects);
        tables.submit(effects);
        target
    }

    /// A deleted topic has no queue to wait on, and waiting must not create one again.
    pub(super) fn check_topic(&self, tables: &Tables) -> Result<(), BrokerError> {
        match tables.topic_directory.get(self.topic.name()) {
            Some(_) => Ok(()),
            None => Err(BrokerError::PullTopicNotExist { topic: self.topic.name().to_string() }),
        }
    }

    /// Suspends the pull. Returns `false` when the queue has grown beyond `from` or a group was reset, and `true` when
    /// the deadline has passed.
    async fn parked(&mut self, Reader { node, log, tables, long_polls }: Reader<'_>) -> Result<bool, BrokerError> {
        self.check_topic(tables)?;
        let queue = match &self.queue {
            Some(queue) if !queue.is_deleted() => Arc::clone(queue),
            _ => log
                .store
                .queue_or_create(self.topic.name(), self.queue_id as u32)
                .map_err(|error| store_failure(&error))?,
        };
        self.queue = Some(Arc::clone(&queue));
        let left = self.deadline.map_or(0, |deadline| deadline.since(node.now()));
        let left = if node.is_cut_off() { left.min(CUT_OFF_WAIT_MS) } else { left };
        let (wake, woken) = oneshot::channel();
        let from = QueueOffset(self.from.max(0) as u64);
        let mut wake = Some(wake);
        if node.env.canary(Canary::LostWakeUp) && long_polls.waiting() > 0 {
            std::mem::forget(wake.take());
        }
        // Ignore a failed wake-up: the session may have ended meanwhile.
        let wakes = Box::new(move |_| wake.into_iter().for_each(|wake| wake.send(()).unwrap_or_default()));
        let Ok(id) = queue.add_waiter(from, wakes) else { return Ok(false) };
        let _waiting = long_polls.track(queue, id);
        // A reset first increments the counter and then wakes the waiters. So either this check sees the reset, or the
        // reset sees this waiter.
        if long_polls.resets_so_far() != self.resets_seen || node.env.buggify(BuggifySite::SpuriousWakeUp) {
            return Ok(false);
        }
        Ok(node.env.clock.timeout(Duration::from_millis(left), woken).await.is_none())
    }
}
