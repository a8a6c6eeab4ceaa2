//! Finds a consumer group's position in each queue, and whether it is stuck there, for `metaq group skip`.

use anyhow::Result;

use super::case::{Case, Queue};
use super::{Masters, Patience, examine};
use crate::admin::Cluster;
use crate::client::MessageQueue;
use crate::proto::body::reports::QueueProgress;

/// A consumer group's position in one queue.
pub(in crate::admin::groups) struct Head {
    pub queue: MessageQueue,
    pub progress: QueueProgress,
    /// A member does not get past the message at `progress.oldest`.
    pub is_stuck: bool,
    /// Why the queue may be stuck although `is_stuck` is false.
    pub doubt: Option<&'static str>,
}

pub(in crate::admin::groups) struct Heads {
    pub queues: Vec<Head>,
    /// The brokers whose master gave no report.
    pub silent: Vec<String>,
    pub is_lite: bool,
    pub is_broadcasting: bool,
}

impl Heads {
    pub(in crate::admin::groups) async fn of(cluster: &Cluster, group: &str, patience: Patience) -> Result<Heads> {
        match examine(cluster, Masters::of(cluster).await?, group, patience, |case| case.heads()).await? {
            Some(heads) => Ok(heads),
            None => Err(cluster.no_group(group).await.into()),
        }
    }
}

impl Case<'_> {
    pub(super) fn heads(&self) -> Heads {
        let open = self.open_queues();
        let is_stuck = |queue: &Queue<'_>| {
            open.iter().any(|it| std::ptr::eq(it.at, queue.at))
                && self.has_members_at(queue.broker)
                && self.is_behind(queue)
                && !self.waits_for_rate(queue)
                && !self.waits_for_other_member(queue)
                && self.is_stuck(queue, &open)
                && self.can_skip(queue)
        };
        let head = |queue: &Queue<'_>| Head {
            queue: MessageQueue {
                topic: queue.topic.topic.clone(),
                broker_name: queue.broker.to_owned(),
                queue_id: queue.at.queue,
            },
            progress: queue.at.clone(),
            is_stuck: is_stuck(queue),
            doubt: self.doubt(queue),
        };
        Heads {
            queues: self.queues().iter().filter(|queue| !queue.at.is_stranded).map(head).collect(),
            silent: self.silent.to_vec(),
            is_lite: self.is_lite(),
            is_broadcasting: self.is_broadcasting(),
        }
    }

    fn doubt(&self, queue: &Queue<'_>) -> Option<&'static str> {
        let at = queue.at;
        if at.lag() > 0 && self.is_paused_at(queue.broker) {
            return Some("it is paused");
        }
        if self.is_behind(queue) && self.waits_for_other_member(queue) {
            return Some("its members subscribe differently");
        }
        let has_moved = at.idle_ms.is_some();
        let is_watched_briefly = at.owner.is_some() && at.still_ms.is_none_or(|ms| ms < self.patience_ms);
        if self.is_behind(queue) && !has_moved && is_watched_briefly {
            return Some("its master has not watched it for long enough");
        }
        None
    }

    /// Whether the oldest message of a stuck queue is the cause: a member has received it, and the broker has seen the
    /// group stall there. Right after a skip, the next message is as old as the skipped one, but no member has tried it
    /// yet.
    pub(super) fn can_skip(&self, queue: &Queue<'_>) -> bool {
        let at = queue.at;
        let is_handed_out = if at.is_shared { at.pulled > at.oldest } else { at.owner.is_some() };
        is_handed_out && at.still_ms.is_some() && !self.is_lite() && !self.hangs_elsewhere(queue)
    }
}
