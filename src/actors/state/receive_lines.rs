//! Long polling for POP. Receives that want the same queues wait in one FIFO *line*, and a change wakes only the first.
//!
//! That receive checks the ledgers. If it finds no message, it moves to the back of the line and registers what it
//! waits for. If it completes, with or without messages, the next one is woken.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

use super::Node;
use crate::broker::QueueKey;
use crate::env::{Millis, spawn};
use crate::proto::QueueOffset;
use crate::store::{ConsumeQueue, WaiterId};

/// The number of wake-up counters, which groups share by hash. A collision only makes a receive check again.
const COUNTERS: usize = 256;
/// How long a woken receive may take before more are woken. A receive stalls while its peer reads no responses.
const TURN_MS: i64 = 20;

/// Identifies a line of waiting POP receives: the topic and queue (-1 for all queues), and whether they are FIFO
/// receives.
pub(crate) type LineKey = (QueueKey, bool);
type ByGroup = BTreeMap<Arc<str>, BTreeMap<LineKey, Arc<Line>>>;

pub(crate) struct ReceiveLines {
    /// The lines of waiting receives, by group. This lock is taken before that of a line.
    lines: Arc<Mutex<ByGroup>>,
    wakes: [AtomicU64; COUNTERS],
}

/// The events that a waiting receive is woken for. Each counts even if it has happened since the receive checked the
/// ledgers.
pub(crate) struct Watch {
    /// The value of [`ReceiveLines::wakes`] before the receive checked the ledgers.
    pub wakes: u64,
    /// The queues to watch, each with the offset of its next message.
    pub queues: Vec<(Arc<ConsumeQueue>, u64)>,
    pub changes_at: Option<Millis>,
}

#[derive(Default)]
struct Line {
    state: Mutex<State>,
    /// Wakes the line's task when its alarm or its waiters have changed.
    changed: Notify,
}

#[derive(Default)]
struct State {
    waiting: BTreeMap<u64, oneshot::Sender<Turn>>,
    joined: u64,
    watched: Vec<(Arc<ConsumeQueue>, WaiterId)>,
    /// The time of the next wake-up, and the number of receives to wake.
    alarm: Option<(Millis, usize)>,
}

/// A POP receive's place in a line of waiting receives. Dropping it leaves the line.
pub(crate) struct Waiting {
    line: Arc<Line>,
    number: u64,
    pub woken: oneshot::Receiver<Turn>,
}

/// A token held by a receive that was woken. Dropping it wakes the next receive in the line.
pub(crate) struct Turn(Option<Arc<Line>>);

impl Default for ReceiveLines {
    fn default() -> ReceiveLines {
        ReceiveLines { lines: Arc::default(), wakes: std::array::from_fn(|_| AtomicU64::new(0)) }
    }
}

impl ReceiveLines {
    /// A counter that changes with each [`ReceiveLines::wake`] of the group.
    pub(crate) fn wakes(&self, group: &str) -> u64 {
        self.counter(group).load(Ordering::SeqCst)
    }

    /// Wakes the first receive in each of the group's lines, because a message may be available sooner than expected.
    pub(crate) fn wake(&self, group: &str) {
        self.counter(group).fetch_add(1, Ordering::SeqCst);
        self.lines.lock().get(group).into_iter().flatten().for_each(|(_, line)| line.ring());
    }

    /// How many receives wait for this queue.
    pub(crate) fn waiting(&self, group: &str, queue: &QueueKey) -> usize {
        let lines = self.lines.lock();
        let of_queue = lines.get(group).into_iter().flatten().filter(|((line_queue, _), _)| line_queue == queue);
        of_queue.map(|(_, line)| line.state.lock().waiting.len()).sum()
    }

    /// Puts a receive that has found no message at the end of its line. Consumes its `turn` without waking the next
    /// receive.
    pub(crate) fn join(
        &self,
        node: &Arc<Node>,
        (group, line_key): (&Arc<str>, LineKey),
        watch: Watch,
        turn: Option<Turn>,
    ) -> Waiting {
        if let Some(mut turn) = turn {
            turn.0 = None;
        }
        let mut lines = self.lines.lock();
        let line = lines.entry(Arc::clone(group)).or_default().entry(line_key).or_insert_with_key(|line_key| {
            let line = Arc::<Line>::default();
            let key = (Arc::clone(group), line_key.clone());
            spawn(Arc::clone(&line).attend(Arc::clone(node), Arc::clone(&self.lines), key));
            line
        });
        let line = Arc::clone(line);
        let (wake, woken) = oneshot::channel();
        let mut state = line.state.lock();
        drop(lines);
        state.joined += 1;
        let number = state.joined;
        state.waiting.insert(number, wake);

        state.unwatch();
        let mut is_stale = self.wakes(group) != watch.wakes;
        for (queue, next) in watch.queues {
            let line = Arc::clone(&line);
            match queue.add_waiter(QueueOffset(next), Box::new(move |_| line.ring())) {
                Ok(id) => state.watched.push((queue, id)),
                Err(_) => is_stale = true,
            }
        }
        state.alarm = if is_stale { Some(AT_ONCE) } else { watch.changes_at.map(|at| (at, 1)) };
        drop(state);
        line.changed.notify_one();
        Waiting { line, number, woken }
    }

    fn counter(&self, group: &str) -> &AtomicU64 {
        &self.wakes[crc32fast::hash(group.as_bytes()) as usize % COUNTERS]
    }
}

const AT_ONCE: (Millis, usize) = (Millis(i64::MIN), 1);

impl State {
    fn unwatch(&mut self) {
        self.watched.drain(..).for_each(|(queue, id)| drop(queue.remove_waiter(id)));
    }
}

impl Line {
    fn ring(&self) {
        self.state.lock().alarm = Some(AT_ONCE);
        self.changed.notify_one();
    }

    /// The line's task: wakes receives at each alarm, until the line is empty. No receive can do this, since any of
    /// them may stall.
    async fn attend(
        self: Arc<Self>,
        node: Arc<Node>,
        lines: Arc<Mutex<ByGroup>>,
        (group, line_key): (Arc<str>, LineKey),
    ) {
        loop {
            let alarm = self.wake_due(node.now());
            if self.end_if_empty(&mut lines.lock(), &group, &line_key) {
                return;
            }
            let changed = pin!(self.changed.notified());
            match alarm {
                Some(at) => {
                    node.env.clock.timeout(Duration::from_millis(at.since(node.now())), changed).await;
                }
                None => changed.await,
            }
        }
    }

    /// Wakes the first waiting receives if the alarm is due. Returns the time of the next alarm.
    fn wake_due(self: &Arc<Self>, now: Millis) -> Option<Millis> {
        let mut state = self.state.lock();
        let (at, count) = state.alarm?;
        if at > now {
            return Some(at);
        }
        state.unwatch();
        let woken: Vec<_> = std::iter::from_fn(|| state.waiting.pop_first()).take(count).collect();
        state.alarm = Some((now.plus(TURN_MS), 2 * count));
        drop(state);
        woken.into_iter().for_each(|(_, wake)| drop(wake.send(Turn(Some(Arc::clone(self))))));
        Some(now.plus(TURN_MS))
    }

    fn end_if_empty(&self, lines: &mut ByGroup, group: &str, line_key: &LineKey) -> bool {
        let mut state = self.state.lock();
        let Some(of_group) = lines.get_mut(group).filter(|_| state.waiting.is_empty()) else { return false };
        state.unwatch();
        of_group.remove(line_key);
        if of_group.is_empty() {
            lines.remove(group);
        }
        true
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        let mut state = self.line.state.lock();
        if state.waiting.remove(&self.number).is_some() && state.waiting.is_empty() {
            self.line.changed.notify_one();
        }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        if let Some(line) = &self.0 {
            line.ring();
        }
    }
}
