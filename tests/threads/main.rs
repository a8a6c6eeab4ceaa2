//! The protocols between threads, in their interleavings and under the memory model. A simulation has one thread and
//! switches only at awaits, so it cannot see these.
//!
//! The product's own files are compiled here against `loom`'s atomics and locks, in place of `src/sync.rs`.
#![allow(dead_code, reason = "the models use a part of each file")]

#[path = "../../src/broker/flow/budget.rs"]
mod budget;
#[path = "../../src/net/gauge.rs"]
mod gauge;
#[path = "../../src/store/positions.rs"]
mod positions;
#[path = "../../src/actors/log_writer/signal.rs"]
mod signal;
#[path = "../../src/store/consume_queue/waiters.rs"]
mod waiters;

mod env {
    pub(crate) use std::assert as invariant;
}

mod sync {
    pub use loom::sync::MutexGuard;
    pub use loom::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, AtomicUsize, Ordering, fence};

    /// `loom`'s mutex with the signatures of `parking_lot`'s.
    #[derive(Debug, Default)]
    pub struct Mutex<T>(loom::sync::Mutex<T>);

    impl<T> Mutex<T> {
        pub fn new(value: T) -> Self {
            Mutex(loom::sync::Mutex::new(value))
        }

        pub fn lock(&self) -> MutexGuard<'_, T> {
            self.0.lock().unwrap()
        }
    }
}

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;

use loom::cell::UnsafeCell;
use loom::future::block_on;
use loom::thread::spawn;
use metaq::proto::{self, QueueOffset};

use self::sync::{AtomicU32, AtomicU64, Ordering};

/// For three threads: the interleavings with up to three preemptions. All of them take twenty seconds a model.
fn bounded_model(model: impl Fn() + Send + Sync + 'static) {
    let mut builder = loom::model::Builder::new();
    builder.preemption_bound.get_or_insert(3);
    builder.check(model);
}

/// A queue's maximum and its long polls, used as `ConsumeQueue` does.
#[derive(Default)]
struct Queue {
    max: AtomicU64,
    waiters: waiters::Waiters,
    woken: AtomicU32,
}

impl Queue {
    fn publish(&self, max: u64) {
        self.max.store(max, Ordering::Release);
        self.waiters.on_published(QueueOffset(max));
    }

    fn park(self: &Arc<Self>) -> Option<waiters::WaiterId> {
        let queue = Arc::clone(self);
        let wake = Box::new(move |_| {
            queue.woken.fetch_add(1, Ordering::Relaxed);
        });
        self.waiters.park(QueueOffset(0), wake, || self.max.load(Ordering::Acquire) > 0).ok()
    }
}

#[test]
fn a_long_poll_sees_the_message_or_is_woken_once() {
    bounded_model(|| {
        let queue = Arc::new(Queue::default());
        let polls = [(); 2].map(|()| Arc::clone(&queue)).map(|queue| spawn(move || queue.park().is_some()));
        queue.publish(1);
        let parked: u32 = polls.into_iter().map(|poll| u32::from(poll.join().unwrap())).sum();
        assert_eq!((queue.woken.load(Ordering::Relaxed), queue.waiters.len()), (parked, 0));
    });
}

#[test]
fn a_long_poll_times_out_or_is_woken_never_both() {
    loom::model(|| {
        let queue = Arc::new(Queue::default());
        let id = queue.park().unwrap();
        let writers = Arc::clone(&queue);
        let writer = spawn(move || writers.publish(1));
        let timed_out = queue.waiters.remove(id).is_some();
        writer.join().unwrap();
        assert_eq!(queue.woken.load(Ordering::Relaxed) + u32::from(timed_out), 1);
    });
}

/// The log's positions, and a byte of it that has no lock. `loom` fails an access that races with the write.
struct Log {
    positions: positions::Positions,
    byte: UnsafeCell<u8>,
}

// SAFETY: the byte is written before it is published and read after, which is what the model checks.
unsafe impl Sync for Log {}

impl Log {
    fn new() -> Arc<Log> {
        Arc::new(Log { positions: positions::Positions::at(0), byte: UnsafeCell::new(0) })
    }

    fn append(&self) {
        // SAFETY: see `Sync`.
        self.byte.with_mut(|byte| unsafe { *byte = 7 });
        self.positions.publish_end(1);
    }

    fn read(&self) -> u8 {
        // SAFETY: see `Sync`.
        self.byte.with(|byte| unsafe { *byte })
    }
}

#[test]
fn a_reader_sees_the_bytes_below_each_position_and_none_above_the_end() {
    for position in [positions::Positions::end, positions::Positions::flushed, positions::Positions::confirmed] {
        loom::model(move || {
            let log = Log::new();
            let writers = Arc::clone(&log);
            let writer = spawn(move || {
                writers.append();
                writers.positions.publish_flushed(1);
                writers.positions.publish_confirmed(1);
            });
            if position(&log.positions) == 1 {
                assert_eq!((log.read(), log.positions.end()), (7, 1));
            }
            writer.join().unwrap();
        });
    }
}

/// A lost wake-up is a deadlock to `loom`.
#[test]
fn a_slave_s_session_is_woken_when_the_log_grows() {
    loom::model(|| {
        let log = Log::new();
        let signal = signal::LogSignal::default();
        let writers = (Arc::clone(&log), signal.clone());
        let writer = spawn(move || {
            writers.0.append();
            writers.1.notify();
        });
        let mut seen = 0;
        block_on(poll_fn(|cx| signal.poll_changed(&mut seen, cx)));
        assert_eq!((log.positions.end(), log.read()), (1, 7));
        writer.join().unwrap();
    });
}

#[test]
fn sessions_never_take_more_than_the_budget_and_give_all_back() {
    loom::model(|| {
        let budget = budget::ByteBudget::new(100);
        let holders = Arc::new(AtomicU32::new(0));
        let sessions = [(); 2]
            .map(|()| (budget.clone(), Arc::clone(&holders)))
            .map(|(budget, holders)| spawn(move || holders.fetch_add(u32::from(budget.take(60)), Ordering::Relaxed)));
        for session in sessions {
            session.join().unwrap();
        }
        assert_eq!((holders.load(Ordering::Relaxed), budget.used(), budget.refused()), (1, 60, 1));

        let other = budget.clone();
        let next = spawn(move || other.take(60));
        budget.give_back(60);
        assert_eq!(if next.join().unwrap() { 60 } else { 0 }, budget.used());
    });
}

#[test]
#[ignore = "long tier"]
fn a_session_that_waits_for_memory_is_woken_when_others_free_it() {
    bounded_model(|| {
        let gauge = gauge::Gauge::new(100);
        let holders = [gauge.charge(150), gauge.charge(150)].map(|charge| spawn(move || drop(charge)));
        let mut waiting = gauge.charge(0);
        block_on(poll_fn(|cx| if waiting.poll_full(cx) { Poll::Pending } else { Poll::Ready(()) }));
        holders.into_iter().for_each(|holder| holder.join().unwrap());
        assert_eq!(gauge.used(), 0);
    });
}
