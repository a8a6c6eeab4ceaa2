use std::collections::BTreeSet;
use std::sync::Arc;

use proptest::prelude::*;

use super::*;
use crate::broker::QueueKey;
use crate::env::{Canaries, Millis};
use crate::proto::PhysicalOffset;

const GROUP: &str = "g";
const PLAIN: Terms = Terms { hide: Hide::For(100), is_ordered: false, attempts_max: 3, attempt: None };
const FIFO: Terms = Terms { is_ordered: true, ..PLAIN };

/// One group in an endless queue, and the journal of its ledger with the time of each record.
struct World {
    book: Book,
    queue: QueueKey,
    now: Millis,
    journal: Vec<(Vec<u8>, Millis)>,
}

impl World {
    fn new() -> World {
        let book = Book::new(1, Canaries::default());
        let queue = QueueKey::new("T", 0);
        let mut world = World { book, queue, now: Millis(0), journal: Vec::new() };
        world.book.start(&Arc::from(GROUP), &world.queue, 0);
        world.store(false);
        world
    }

    fn ledger(&self) -> &Ledger {
        self.book.get(GROUP, &self.queue).unwrap()
    }

    /// Receives the messages that are due for redelivery, and `new` more.
    fn receive(&mut self, terms: Terms, new: u64) -> Vec<Handle> {
        let ledger = self.ledger();
        let offer = self.ledger().offer(terms.is_ordered, terms.attempts_max, self.now);
        let from = ledger.next();
        let to = ledger.next() + if offer.takes_new { new } else { 0 };
        let pick = Pick { number: ledger.number, due: offer.due, from, to, new: (from..to).collect() };
        let (token, leased) = self.book.lease([&pick].into_iter(), &terms, (self.now, self.now));
        assert!(leased[0].is_some());
        pick.due
            .iter()
            .chain(&pick.new)
            .map(|&offset| Handle { queue: self.queue.clone(), incarnation: None, offset, token })
            .collect()
    }

    fn ack(&mut self, handle: &Handle) -> Validity {
        self.book.ack(GROUP, handle, self.now)
    }

    /// Writes the pending changes to the journal. With `rewrite`, retention wants to delete all of the journal so far.
    fn store(&mut self, rewrite: bool) {
        let end = self.journal.len() as u64;
        let turn = self.book.take_turn(end, PhysicalOffset(if rewrite { end } else { 0 }), self.now);
        let bodies = records(&turn.ops, turn.replay_from, 64);
        self.book.on_stored(&turn, (end, PhysicalOffset(end)), bodies.iter().map(|body| body.len() as u64).sum());
        self.journal.extend(bodies.into_iter().map(|body| (body, self.now)));
    }

    /// Replays the first `count` journal records, without the one at index `lost`.
    fn replayed(&self, count: usize, lost: Option<usize>) -> Book {
        let mut replay = Replay::new(2, false, self.now, Canaries::default());
        let from = decode(&self.journal[count - 1].0).unwrap().0 as usize;
        for (at, (body, time)) in
            self.journal[..count].iter().enumerate().skip(from).filter(|(at, _)| Some(*at) != lost)
        {
            let (replay_from, ops) = decode(body).unwrap();
            let offset = at as u64;
            let stored = Stored {
                offset,
                position: PhysicalOffset(offset),
                bytes: 0,
                age_ms: self.now.since(*time),
                replay_from,
            };
            replay.on_record(&stored, ops);
        }
        replay.finish(|_| (u64::MAX, PhysicalOffset(0)))
    }
}

fn offsets(handles: &[Handle]) -> Vec<u64> {
    handles.iter().map(|handle| handle.offset).collect()
}

fn state(book: &Book, now: Millis) -> Vec<Op> {
    let mut ops = Vec::new();
    book.iter().for_each(|ledger| ledger.state(now, &mut ops));
    ops
}

#[test]
fn inv_pop_4_a_handle_acts_only_on_its_own_delivery() {
    let mut world = World::new();
    let first = world.receive(PLAIN, 2);
    assert_eq!([world.ack(&first[0]), world.ack(&first[0])], [Validity::Valid, Validity::Done]);
    world.now = Millis(100);
    assert_eq!(world.ack(&first[1]), Validity::Stale, "its time is over");
    let second = world.receive(PLAIN, 0);
    assert_eq!((offsets(&second), world.ack(&first[1])), (vec![1], Validity::Stale));
    // Reset the group's offset in the same millisecond as the last delivery. That delivery's handle must still become
    // stale.
    world.book.start(&Arc::from(GROUP), &world.queue, 1);
    let third = world.receive(PLAIN, 1);
    assert_eq!([world.ack(&second[0]), world.ack(&third[0])], [Validity::Stale, Validity::Valid]);
}

#[test]
fn a_batch_stands_still_only_while_its_oldest_message_stays() {
    let mut world = World::new();
    let batch = world.receive(PLAIN, 3);
    world.now = Millis(40);
    assert_eq!(world.ack(&batch[0]), Validity::Valid);
    assert_eq!(world.ledger().still_ms(Millis(50), Millis(50)), Some(10));
    world.now = Millis(80);
    assert_eq!(world.ack(&batch[2]), Validity::Valid);
    assert_eq!(world.ledger().still_ms(Millis(90), Millis(90)), Some(50), "a later message is no progress");
}

#[test]
fn inv_pop_4_a_deposed_master_refuses_the_ack_of_a_later_delivery() {
    let mut world = World::new();
    let first = world.receive(FIFO, 2);
    assert_eq!([world.ack(&first[1]), world.ack(&first[1])], [Validity::Valid, Validity::Done]);
    world.store(false);
    let successor = world.replayed(world.journal.len(), None);
    let mut deposed = std::mem::replace(&mut world.book, successor);
    world.now = Millis(100);
    let second = world.receive(FIFO, 0);
    assert_eq!(offsets(&second), [0, 1]);
    assert_eq!(deposed.ack(GROUP, &second[1], world.now), Validity::Stale);
}

#[test]
fn inv_pop_6_a_new_master_learns_a_fifo_batch_as_a_whole() {
    for (terms, repeated) in [(FIFO, vec![0, 1, 2]), (PLAIN, vec![1, 2])] {
        let mut world = World::new();
        let batch = world.receive(terms, 3);
        [2, 1].into_iter().for_each(|at| world.book.learn_attempt(GROUP, &batch[at], 7));
        assert_eq!(world.ledger().batch_of(7, world.now).unwrap().offsets, repeated);
    }
}

#[test]
fn inv_pop_6_fifo_acks_count_as_a_prefix() {
    let mut world = World::new();
    let batch = world.receive(FIFO, 3);
    world.ack(&batch[0]);
    world.ack(&batch[2]);
    assert_eq!(world.receive(FIFO, 3), []);
    world.now = Millis(100);
    let again = world.receive(FIFO, 3);
    assert_eq!(offsets(&again), [1, 2]);
    again.iter().rev().for_each(|handle| assert_eq!(world.ack(handle), Validity::Valid));
    assert_eq!(offsets(&world.receive(FIFO, 1)), [3]);
}

#[test]
fn a_skip_takes_only_the_oldest_message_and_returns_the_rest_of_a_fifo_batch_uncounted() {
    for (terms, returned) in [(FIFO, vec![1_u64, 2]), (PLAIN, vec![])] {
        let mut world = World::new();
        world.receive(terms, 3);
        assert_eq!(world.book.skip(GROUP, &world.queue, 1, world.now), Err(Validity::Stale));
        let skipped = world.book.skip(GROUP, &world.queue, 0, world.now).unwrap().unwrap();
        world.book.end_dead_lettering(&skipped, true, world.now);
        assert_eq!(world.ledger().offer(terms.is_ordered, 1, world.now).due, returned);
    }
}

#[test]
fn a_held_message_returns_when_its_holder_is_gone_and_a_released_one_loses_no_attempt() {
    let mut world = World::new();
    let holder = Holder::of("c", None);
    let batch = world.receive(Terms { hide: Hide::WhileAlive(holder), ..PLAIN }, 1);
    world.book.renew(GROUP, &batch[0], holder, world.now);
    world.now = Millis(3_600_000);
    world.book.on_holder_gone(Holder::of("c", Some("other")), 0, world.now);
    assert_eq!(world.receive(PLAIN, 0), []);
    world.book.on_holder_gone(holder, 0, world.now);
    for _ in 0..10 {
        let batch = world.receive(PLAIN, 0);
        world.book.release(world.ledger().number, (batch[0].token, &[0]), None, world.now);
    }
    assert_eq!(world.ledger().get(0).unwrap().attempts, 1);
}

#[test]
fn a_lease_that_ends_with_an_announced_shutdown_uses_up_no_delivery() {
    let mut world = World::new();
    let holder = Holder::of("c", None);
    let only_once = Terms { hide: Hide::WhileAlive(holder), attempts_max: 1, ..PLAIN };
    world.receive(only_once, 1);
    world.book.on_holder_terminated(holder, 0, world.now);
    assert_eq!(world.receive(only_once, 0).len(), 1);
    world.book.on_holder_gone(holder, 0, world.now);
    assert_eq!(world.ledger().offer(false, 1, world.now).exhausted, [0], "silence counts as a failure");
}

#[test]
fn a_renewal_does_not_undo_a_change_also_after_a_replay() {
    let mut world = World::new();
    let holder = Holder::of("c", None);
    let batch = world.receive(Terms { hide: Hide::WhileAlive(holder), ..PLAIN }, 2);
    world.book.change(GROUP, &batch[0], 30_000, world.now);
    world.store(false);
    for mut book in [world.replayed(2, None), world.book] {
        let renewed = [0, 1].map(|at| book.renew(GROUP, &batch[at], holder, world.now));
        assert_eq!(renewed, [Validity::Stale, Validity::Valid]);
        assert_eq!(book.get(GROUP, &world.queue).unwrap().offer(false, 3, Millis(100_000)).due, [0]);
    }
}

#[test]
fn a_batch_is_remembered_while_it_is_out_however_many_follow() {
    let mut world = World::new();
    world.receive(Terms { attempt: Some(0), ..PLAIN }, 1);
    for attempt in 1..1_000 {
        let batch = world.receive(Terms { attempt: Some(attempt), ..PLAIN }, 1);
        world.ack(&batch[0]);
    }
    assert_eq!(world.ledger().batch_of(0, world.now).unwrap().offsets, [0]);
    assert!(format!("{:?}", world.ledger()).len() < 2_000);
}

#[test]
fn what_the_log_refused_is_made_up_for() {
    let mut world = World::new();
    let batch = world.receive(PLAIN, 5);
    world.ack(&batch[1]);
    let refused = world.book.take_turn(1, PhysicalOffset(0), world.now);
    world.book.on_refused(refused);
    world.store(false);
    assert_eq!(state(&world.replayed(world.journal.len(), None), world.now), state(&world.book, world.now));

    let number = world.book.start(&Arc::from(GROUP), &world.queue, 0);
    world.book.drop_ledger(number);
    world.book.start(&Arc::from("older"), &world.queue, 0);
    world.store(false);
    assert!(world.replayed(world.journal.len(), None).get(GROUP, &world.queue).is_none());
}

#[test]
fn inv_pop_10_a_replay_does_not_grow_with_history() {
    let mut world = World::new();
    world.receive(Terms { hide: Hide::For(INVISIBLE_MS_MAX), ..PLAIN }, 1);
    for round in 1..=20 {
        let turn = world.book.take_turn(round, PhysicalOffset(0), world.now);
        world.book.on_stored(&turn, (round, PhysicalOffset(round)), 1 << 20);
        assert!(round - turn.replay_from.1 <= 5, "{round}: {:?}", turn.replay_from);
    }
}

/// Existing data folders hold these bytes, so the format must not change.
#[test]
fn the_format_stays() {
    let mut world = World::new();
    let batch = world.receive(PLAIN, 2);
    world.ack(&batch[1]);
    world.store(false);
    assert_eq!(world.journal[0].0, [1, 0, 0, 0, 1, b'g', 1, b'T', 0, 0, 0, 0]);
    assert_eq!(world.journal[1].0, [1, 0, 2, 0, 0, 2, 0, 0, 2, 0, 100, 1, 0, 2, 1, 3, 0, 1]);
    assert_eq!(decode(&[3, 0]), Err(JournalError::Version(3)));
}

proptest! {
    #[test]
    fn any_bytes_are_refused_or_replayed(tail in proptest::collection::vec(0..12u8, 0..60)) {
        let mut world = World::new();
        let body = [&[1, 0][..], &tail].concat();
        if decode(&body).is_ok() {
            world.journal.push((body, world.now));
            let book = world.replayed(2, None);
            prop_assert_eq!(book.open(), book.iter().map(Ledger::open).sum::<usize>());
        }
    }

    #[test]
    fn inv_pop_7_a_replay_equals_memory_and_a_part_of_it_never_skips(
        is_ordered: bool,
        steps in proptest::collection::vec((0..6u8, 0..40usize), 1..40),
    ) {
        let mut world = World::new();
        let mut handles = Vec::new();
        let mut acked = BTreeSet::new();
        for (kind, value) in steps {
            let handle: Option<Handle> = value.checked_rem(handles.len()).and_then(|back| handles.iter().nth_back(back).cloned());
            match (kind, handle) {
                (0, _) => handles.extend(world.receive(Terms { is_ordered, ..PLAIN }, value as u64 % 33)),
                (1 | 2, Some(handle)) if world.ack(&handle) == Validity::Valid => drop(acked.insert(handle.offset)),
                (3, Some(handle)) => drop(world.book.change(GROUP, &handle, value as u64 * 5, world.now)),
                (4, _) => world.now = world.now.plus(value as i64 * 3),
                _ => {}
            }
            world.store(kind == 5);
        }
        let count = world.journal.len();
        prop_assert_eq!(state(&world.replayed(count, None), world.now), state(&world.book, world.now));
        for (count, lost) in (1..=count).map(|count| (count, None)).chain((0..count).map(|lost| (count, Some(lost)))) {
            let book = world.replayed(count, lost);
            prop_assert!(lost.is_some() || book.len() == 1, "a prefix has lost the ledger");
            for ledger in book.iter() {
                prop_assert!((0..ledger.next()).all(|offset| ledger.get(offset).is_some() || acked.contains(&offset)));
            }
        }
    }
}
