//! The single timer queue of a simulation.
//!
//! madsim's timers cannot be cancelled and wait at least a millisecond. So the simulated network, disks and clocks keep
//! their timers here, in one ordered queue that one task drains. Entries with the same time run in the order in which
//! they were added.

use std::collections::{BTreeMap, BTreeSet};
use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use madsim::time::TimeHandle;
use parking_lot::Mutex;

/// An entry's position in the queue: its time since the start of the simulation, then a sequence number.
type Key = (Duration, u64);

enum Entry {
    /// Wakes the task of a [`Sleep`] that was polled at least once.
    Wake(Waker),
    /// A callback of the simulated world, such as the arrival of a packet.
    Call(Box<dyn FnOnce() + Send>),
}

#[derive(Default)]
struct Inner {
    queue: BTreeMap<Key, Entry>,
    next: u64,
    /// The waker of the task that drains the queue. `armed` is the time at which that task next wakes by itself.
    driver: Option<Waker>,
    armed: Option<Duration>,
}

/// The timer queue of a simulation.
pub struct Agenda {
    time: TimeHandle,
    inner: Mutex<Inner>,
}

impl Agenda {
    /// Creates the queue and spawns the task that drains it. Call it once, inside the simulation, on the node that is
    /// never killed.
    pub fn start() -> Arc<Agenda> {
        let agenda = Arc::new(Agenda { time: TimeHandle::current(), inner: Mutex::default() });
        madsim::task::spawn_local(drive(agenda.clone()));
        agenda
    }

    /// Simulated time since the start.
    pub fn now(&self) -> Duration {
        self.time.elapsed()
    }

    /// Simulated wall-clock time, without the clock error of any node.
    pub fn wall(&self) -> std::time::SystemTime {
        self.time.now_time()
    }

    /// Runs `work` at the time `at`, or as soon as possible if that has passed.
    pub fn at(&self, at: Duration, work: impl FnOnce() + Send + 'static) {
        self.push(at, Entry::Call(Box::new(work)));
    }

    /// Returns a future that completes after `duration`. Dropping the future cancels its timer.
    pub fn sleep(self: &Arc<Self>, duration: Duration) -> Sleep {
        Sleep { agenda: self.clone(), deadline: self.now() + duration, key: None }
    }

    fn push(&self, at: Duration, entry: Entry) -> Key {
        let mut inner = self.inner.lock();
        let key = (at, inner.next);
        inner.next += 1;
        inner.queue.insert(key, entry);
        if inner.armed.is_none_or(|armed| at < armed)
            && let Some(driver) = inner.driver.take()
        {
            driver.wake();
        }
        key
    }

    fn pop_due(&self, now: Duration) -> Option<Entry> {
        let mut inner = self.inner.lock();
        let first = inner.queue.first_entry()?;
        (first.key().0 <= now).then(|| first.remove())
    }
}

/// Runs the queue's entries as they become due, for ever. madsim's timers cannot be cancelled, so this tracks the
/// pending ones, and sets a new one only for an entry that is earlier than all of them.
fn drive(agenda: Arc<Agenda>) -> impl Future<Output = ()> {
    let mut alarms: BTreeSet<Duration> = BTreeSet::new();
    poll_fn(move |cx| {
        loop {
            while let Some(entry) = agenda.pop_due(agenda.now()) {
                match entry {
                    Entry::Wake(waker) => waker.wake(),
                    Entry::Call(work) => work(),
                }
            }
            let now = agenda.now();
            while alarms.first().is_some_and(|alarm| *alarm <= now) {
                alarms.pop_first();
            }
            let mut inner = agenda.inner.lock();
            let next = inner.queue.first_key_value().map(|(&(at, _), _)| at);
            let missing = next.filter(|at| alarms.first().is_none_or(|alarm| at < alarm));
            alarms.extend(missing);
            inner.driver = Some(cx.waker().clone());
            inner.armed = alarms.first().copied();
            drop(inner);
            let Some(at) = missing else { return Poll::Pending };
            let deadline = agenda.time.now_instant() + at.saturating_sub(now);
            let mut alarm = pin!(agenda.time.sleep_until(deadline));
            // madsim rounds a new sleep up to a millisecond, but not a sleep that is reset.
            alarm.as_mut().reset(deadline);
            if alarm.poll(cx).is_pending() {
                return Poll::Pending;
            }
        }
    })
}

/// The future that [`Agenda::sleep`] returns.
pub struct Sleep {
    agenda: Arc<Agenda>,
    deadline: Duration,
    key: Option<Key>,
}

impl Future for Sleep {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let waker = Entry::Wake(cx.waker().clone());
        if self.agenda.now() >= self.deadline {
            return Poll::Ready(());
        }
        match self.key {
            Some(key) => {
                let mut inner = self.agenda.inner.lock();
                inner.queue.insert(key, waker);
            }
            None => self.key = Some(self.agenda.push(self.deadline, waker)),
        }
        Poll::Pending
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        if let Some(key) = self.key.take() {
            self.agenda.inner.lock().queue.remove(&key);
        }
    }
}
