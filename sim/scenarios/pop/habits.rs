//! A consumer that does everything with its handles that an application may do, also too late or too often.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::consumer::{Ask, Consumer, Handle};
use crate::random::Stream;

const POLL_MS: u64 = 1_000;
const PAUSE_AFTER_ERROR: Duration = Duration::from_millis(400);

enum Action {
    /// So many more times after a failure.
    Ack(Vec<Handle>, u32),
    Change(Handle, u64),
}

/// What a consumer is going to do, by time.
#[derive(Default)]
struct Agenda {
    actions: BTreeMap<(Duration, u64), Action>,
    added: u64,
}

impl Agenda {
    fn add(&mut self, at: Duration, action: Action) {
        self.added += 1;
        self.actions.insert((at, self.added), action);
    }

    /// Draws the fate of each message of a batch that came at `now`.
    fn plan(&mut self, batch: Vec<Handle>, (now, invisible_ms): (Duration, u64), poison: u64, random: &mut Stream) {
        let after = |millis| now + Duration::from_millis(millis);
        let mut at_once = Vec::new();
        for handle in batch {
            let ack = || Action::Ack(vec![handle.clone()], 2);
            let change = |hide_ms| Action::Change(handle.clone(), hide_ms);
            match random.below(30) {
                _ if handle.message.is_multiple_of(poison) => self.add(now, change(random.below(200))),
                // It is forgotten.
                0 => {}
                1 | 2 => (0..3).for_each(|time| self.add(after(time * 20), ack())),
                // A failure, as a push consumer reports it.
                3..=5 => self.add(after(random.below(300)), change(random.below(400))),
                // Slow work: the ack comes after the first deadline.
                6 | 7 => {
                    self.add(after(200), change(invisible_ms + 500));
                    self.add(after(invisible_ms + 200), ack());
                }
                // The ack meets the deadline.
                8 => self.add(after(invisible_ms - random.below(8)), ack()),
                // Somebody else has the message by then.
                9 | 10 => {
                    self.add(now, change(0));
                    self.add(after(random.between(20, 200)), if random.chance(500) { ack() } else { change(50) });
                }
                11..=14 => self.add(after(random.below(400)), ack()),
                _ => at_once.push(handle),
            }
        }
        self.add(now, Action::Ack(at_once, 2));
    }
}

/// Works until the group stops, and leaves open what it holds then. It never acknowledges a multiple of `poison`.
pub(super) async fn work(mut consumer: Consumer, poison: u64, mut random: Stream) {
    let world = consumer.shared.world.clone();
    let is_ordered = consumer.shared.seen().terms.is_ordered;
    let messages_max = *random.pick(&[1, 4, 32]);
    let invisible_ms = *random.pick(&[1_500, 2_000, 3_000]);
    let mut agenda = Agenda::default();
    let mut attempt_id = random.draw();
    while !consumer.shared.is_stopping.load(Ordering::Relaxed) {
        if random.chance(50) {
            consumer.follow_routes();
            consumer.note_offsets().await;
        }
        let next = agenda.actions.keys().next().map_or(Duration::MAX, |(at, _)| *at);
        let wait_ms = next.saturating_sub(world.now()).as_millis().min(POLL_MS.into()) as u64;
        if let Some((_, action)) = (wait_ms == 0).then(|| agenda.actions.pop_first()).flatten() {
            match action {
                Action::Change(handle, hide_ms) => drop(consumer.change(&handle, hide_ms).await),
                Action::Ack(handles, tries) => {
                    if !consumer.ack(&handles).await && tries > 0 {
                        agenda.add(world.now() + PAUSE_AFTER_ERROR, Action::Ack(handles, tries - 1));
                    }
                }
            }
            continue;
        }
        // As Java's client, it repeats the attempt id until it gets messages.
        let ask = Ask { queue: -1, messages_max, invisible_ms, wait_ms, attempt_id: is_ordered.then_some(attempt_id) };
        match consumer.receive(ask).await {
            Some(batch) if batch.is_empty() => {}
            Some(batch) => {
                agenda.plan(batch, (world.now(), invisible_ms), poison, &mut random);
                attempt_id = random.draw();
            }
            None => world.sleep(PAUSE_AFTER_ERROR).await,
        }
    }
}
