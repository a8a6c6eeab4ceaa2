//! Tests the POP checkers with histories that they must reject, and with ones that they must accept.

use std::time::Duration;

use super::checkers::{ACCOUNTED, ACKED, ATTEMPTS, CONFIRMED, FIFO, HANDLE, INVISIBLE, PROMPT, judge};
use super::seen::{Call, Delivery, Seen, Terms, Use};
use crate::world::NodeId;

const OLD: NodeId = NodeId(1);
const NEW: NodeId = NodeId(2);
const INVISIBLE_MS: u64 = 5_000;

/// A builder for the POP history of one queue, in which message n has offset n. Each request takes a millisecond.
struct History {
    seen: Seen,
    broker: NodeId,
    life: u64,
}

impl History {
    fn call(&self, at_ms: u64) -> Call {
        let asked = Duration::from_millis(at_ms);
        let answered = Some(Duration::from_millis(at_ms + 1));
        let is_replicated = self.seen.terms.is_sync_master;
        Call { broker: self.broker, asked, answered, life: Some(self.life), is_replicated }
    }

    /// Adds a receive that delivers the messages at `offsets`. `ack` and `uses` name a delivery by its index in the
    /// order of adding.
    fn receive(&mut self, at_ms: u64, offsets: &[u64], attempts: u32) -> &mut History {
        let call = self.call(at_ms);
        let receive = self.seen.receives.len();
        let token = (self.broker == NEW, 0, at_ms as i64);
        let invisible = Duration::from_millis(INVISIBLE_MS);
        self.seen.receives.push(call);
        for &offset in offsets {
            let message = offset;
            let queue = 0;
            let uses = Vec::new();
            self.seen.deliveries.push(Delivery {
                call,
                receive,
                message,
                queue,
                offset,
                attempts,
                token,
                invisible,
                uses,
            });
            self.seen.stored.insert((0, offset), offset);
        }
        self
    }

    fn uses(&mut self, at_ms: u64, delivery: usize, hide_ms: Option<u64>, is_accepted: bool) -> &mut History {
        let call = self.call(at_ms);
        let hide = hide_ms.map(Duration::from_millis);
        self.seen.deliveries[delivery].uses.push(Use { call, hide, is_accepted });
        self
    }

    fn ack(&mut self, at_ms: u64, delivery: usize) -> &mut History {
        self.uses(at_ms, delivery, None, true)
    }

    fn with(&mut self, change: fn(&mut Seen)) -> &mut History {
        change(&mut self.seen);
        self
    }

    fn fifo(&mut self) -> &mut History {
        self.with(|seen| seen.terms.is_ordered = true)
    }

    fn restart(&mut self) -> &mut History {
        self.life += 1;
        self
    }

    fn promote(&mut self) -> &mut History {
        self.broker = NEW;
        self.seen.replaced = Some(OLD);
        self
    }

    /// Adds a receive of message 0 and its ack.
    fn done(&mut self) -> &mut History {
        self.receive(0, &[0], 1).ack(10, 0)
    }

    /// Adds a FIFO batch of two in which only the second message is acknowledged, and the redelivery of both.
    fn head_comes_again(&mut self) -> &mut History {
        self.fifo().receive(0, &[0, 1], 1).ack(10, 1).receive(6_000, &[0, 1], 2)
    }

    /// Adds a second delivery of message 0 at `at_ms`, and its ack.
    fn again(&mut self, at_ms: u64) -> &mut History {
        let delivery = self.seen.deliveries.len();
        self.receive(at_ms, &[0], 2).ack(at_ms + 10, delivery)
    }
}

type Build = fn(&mut History) -> &mut History;

fn verdict(build: Build) -> Option<&'static str> {
    let mut history = History { seen: Seen::default(), broker: OLD, life: 1 };
    judge(&build(&mut history).seen).err().map(|violation| violation.checker)
}

fn sync_master(seen: &mut Seen) {
    seen.terms.is_sync_master = true;
}

fn cut_at_one_second(seen: &mut Seen) {
    seen.terms.keeps_journal = false;
    seen.harmed_until = Some(Duration::from_secs(1));
}

fn lose_first_use(seen: &mut Seen) {
    let first = &mut seen.deliveries[0].uses[0];
    first.call.answered = None;
    first.is_accepted = false;
}

#[test]
fn broken_promises_are_named() {
    let cases: &[(Build, &str)] = &[
        (|s| s.receive(0, &[0], 1), ACCOUNTED),
        (|s| s.done().with(|seen| seen.stored.extend([((0, 1), 1)])), ACCOUNTED),
        (|s| s.done().with(|seen| seen.starts.extend([(0, 1)])), ACCOUNTED),
        (|s| s.receive(0, &[0], 1).with(|seen| seen.published.push((seen.receives[0], 0, 1))).again(6_000), ACCOUNTED),
        (|s| s.done().again(6_000), ACKED),
        (|s| s.done().restart().again(6_000), ACKED),
        (|s| s.with(cut_at_one_second).receive(2_000, &[0], 1).ack(2_010, 0).restart().again(8_000), ACKED),
        (|s| s.with(sync_master).done().promote().again(6_000), ACKED),
        (|s| s.done().with(|seen| seen.dead_letters.push(0)), ACKED),
        (|s| s.receive(0, &[0], 1).again(4_000), INVISIBLE),
        (|s| s.receive(0, &[0], 1).uses(10, 0, Some(9_000), true).again(6_000), INVISIBLE),
        (|s| s.receive(0, &[0], 1).again(6_000).uses(7_000, 0, Some(0), true), HANDLE),
        (|s| s.receive(0, &[0], 1).uses(10, 0, Some(0), false), HANDLE),
        (|s| s.receive(0, &[0], 1).receive(6_000, &[0], 2).ack(6_010, 0), HANDLE),
        (|s| s.receive(0, &[0], 1).ack(6_000, 0), HANDLE),
        (|s| s.receive(0, &[0], 1).receive(6_000, &[0], 2).ack(6_010, 0).promote(), HANDLE),
        (|s| s.head_comes_again().ack(6_010, 2), HANDLE),
        (|s| s.with(sync_master).head_comes_again().ack(6_010, 2).promote(), HANDLE),
        (|s| s.again(0), ATTEMPTS),
        (
            |s| {
                s.fifo()
                    .receive(0, &[0, 1], 1)
                    .receive(6_000, &[0, 1], 2)
                    .receive(12_000, &[0, 1], 3)
                    .ack(12_010, 4)
                    .ack(12_010, 5)
            },
            ATTEMPTS,
        ),
        (|s| s.receive(0, &[0], 1).receive(6_000, &[0], 1).ack(6_010, 1), ATTEMPTS),
        (|s| s.with(|seen| seen.terms.attempts_max = 1).receive(0, &[0], 1).again(6_000), ATTEMPTS),
        (|s| s.receive(0, &[0], 1).with(|seen| seen.dead_letters.push(0)), ATTEMPTS),
        (
            |s| s.receive(0, &[0], 1).with(|seen| (seen.terms.attempts_max, seen.dead_letters) = (1, vec![0, 0])),
            ATTEMPTS,
        ),
        (|s| s.fifo().receive(0, &[0], 1).receive(10, &[1], 1).ack(20, 0).ack(20, 1), FIFO),
        (|s| s.fifo().receive(0, &[0], 1).receive(6_000, &[1], 1).ack(6_010, 1).again(7_000), FIFO),
        (|s| s.fifo().receive(0, &[1, 0], 1).ack(10, 0).ack(10, 1), FIFO),
        (|s| s.done().with(|seen| seen.stored.clear()), CONFIRMED),
        (
            |s| {
                s.with(|seen| seen.terms.is_calm = true)
                    .receive(0, &[0], 1)
                    .receive(1_000, &[], 0)
                    .with(waits)
                    .again(6_000)
            },
            PROMPT,
        ),
    ];
    fn waits(seen: &mut Seen) {
        seen.receives[1].answered = Some(Duration::from_millis(5_500));
    }
    for (index, (build, checker)) in cases.iter().enumerate() {
        assert_eq!(verdict(*build), Some(*checker), "story {index}");
    }
}

#[test]
fn what_a_correct_broker_may_do_is_accepted() {
    let cases: &[Build] = &[
        |s| s.done().ack(20, 0),
        |s| s.receive(0, &[0], 1).again(5_000),
        |s| s.receive(0, &[0], 1).ack(4_999, 0),
        |s| s.receive(0, &[0], 1).ack(4_999, 0).again(5_001),
        |s| s.done().with(lose_first_use),
        |s| s.done().with(lose_first_use).again(6_000),
        |s| s.receive(0, &[0], 1).uses(10, 0, Some(0), true).with(lose_first_use).again(20),
        |s| s.with(|seen| seen.terms.keeps_journal = false).done().restart().again(100),
        |s| s.with(cut_at_one_second).done().restart().again(1_100),
        |s| s.done().promote().again(100),
        |s| s.with(sync_master).receive(0, &[0], 1).promote().again(4_100),
        |s| s.receive(0, &[0], 1).with(|seen| (seen.terms.attempts_max, seen.dead_letters) = (1, vec![0])),
        |s| s.fifo().receive(0, &[0, 1], 1).ack(10, 1).receive(6_000, &[0, 1], 2).ack(6_010, 2).ack(6_010, 3),
        |s| s.head_comes_again().ack(6_010, 2).promote(),
        |s| s.receive(0, &[0], 1).with(|seen| (seen.stored, seen.expired_below) = ([].into(), [(0, 1)].into())),
        |s| {
            s.with(|seen| seen.terms = Terms { is_filtered: true, ..seen.terms })
                .done()
                .with(|seen| seen.stored.extend([((0, 1), 1)]))
        },
    ];
    for (index, build) in cases.iter().enumerate() {
        assert_eq!(verdict(*build), None, "story {index}");
    }
}

#[test]
fn a_wrong_clock_excuses_only_the_leases_that_ran_under_it() {
    // Leased from 1 s to 6 s, and delivered again at 4 s.
    let verdict = |broker, from_ms, to_ms| {
        let mut history = History { seen: Seen::default(), broker: OLD, life: 1 };
        let term = Duration::from_millis(from_ms)..Duration::from_millis(to_ms);
        history.seen.take_wrong_clocks(0, vec![(broker, term)]);
        judge(&history.receive(1_000, &[0], 1).again(4_000).seen).err().map(|violation| violation.checker)
    };
    assert_eq!(verdict(0, 3_000, 3_500), None);
    assert_eq!(verdict(0, 100, 900), Some(INVISIBLE));
    assert_eq!(verdict(0, 4_500, 5_000), Some(INVISIBLE));
    assert_eq!(verdict(1, 3_000, 3_500), Some(INVISIBLE));
}
