//! Long polling of receives.

use std::pin::pin;
use std::sync::atomic::Ordering;
use std::sync::Arc;
use std::time::Duration;

use futures::future::select;
use tokio::sync::futures::Notified;
use tokio::sync::Notify;

use super::receive::Look;
use super::sources::Sources;
use super::Popper;
use crate::broker::{BrokerError, QueueKey};
use crate::env::Millis;
use crate::proto::QueueOffset;
use crate::store::{ConsumeQueue, WaiterId};

/// A waiting receive. Dropping it removes its waiters, however the wait ends.
struct Parked<'a> {
    popper: Popper<'a>,
    key: (Arc<str>, QueueKey),
    waiters: Vec<(&'a ConsumeQueue, WaiterId)>,
}

/// Waits until a queue grows, a message becomes due or `signal` fires, which was made before the `look`. `false` once
/// `deadline` has passed.
pub(super) async fn for_change(
    popper: Popper<'_>,
    (sources, queue_id): (&Sources, Option<i32>),
    look: &Look,
    signal: Notified<'_>,
    deadline: Millis,
) -> Result<bool, BrokerError> {
    let Popper { node, tables, long_polls, .. } = popper;
    if node.now() >= deadline {
        return Ok(false);
    }
    let limit = node.settings().config.parked_pulls_max;
    if long_polls.waiting() >= limit {
        return Err(BrokerError::PollingFull { limit });
    }
    let key =
        (Arc::clone(sources.group.name()), QueueKey::new(Arc::clone(sources.topic.name()), queue_id.unwrap_or(-1)));
    long_polls.count.fetch_add(1, Ordering::Relaxed);
    tables.ledgers.count_poll(&key, 1);
    let (mut parked, grown) = (Parked { popper, key, waiters: Vec::new() }, Arc::new(Notify::new()));
    for &(index, next) in &look.watched {
        let (queue, grown) = (&*sources.queues[index].queue, Arc::clone(&grown));
        let Ok(id) = queue.add_waiter(QueueOffset(next), Box::new(move |_| grown.notify_one())) else {
            return Ok(true);
        };
        parked.waiters.push((queue, id));
    }
    let until = look.changes_at.map_or(deadline, |at| at.min(deadline));
    let timer = node.env.clock.sleep(Duration::from_millis(until.since(node.now()).max(1)));
    select(select(pin!(grown.notified()), pin!(signal)), timer).await;
    Ok(true)
}

impl Drop for Parked<'_> {
    fn drop(&mut self) {
        self.waiters.iter().for_each(|(queue, id)| drop(queue.remove_waiter(*id)));
        self.popper.tables.ledgers.count_poll(&self.key, -1);
        self.popper.long_polls.count.fetch_sub(1, Ordering::Relaxed);
    }
}
