//! The run-time switch of the mutants.
//!
//! `METAQ_MUTANTS` names a file with one `u32` for each mutant, which a test shares with the servers that it starts.
//! The scorer sets `ON` there. A process sets `EXECUTED`, and above those two bits the rank of the mutant's first *infection*:
//! the moment at which it would change a value. Slot 0 counts the ranks.
#![allow(clippy::disallowed_types, reason = "the file is real, also in a simulation")]

use std::sync::LazyLock;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU8, AtomicU32};

const SLOTS: usize = 1 << 16;
const ON: u8 = 1;
const EXECUTED: u8 = 2;
const INFECTED: u8 = 4;
const RANK_SHIFT: u32 = 2;

/// What this process has already read from the file and written to it.
static KNOWN: [AtomicU8; SLOTS] = [const { AtomicU8::new(0) }; SLOTS];

static SHARED: LazyLock<Option<&[AtomicU32]>> = LazyLock::new(|| {
    let file = std::fs::File::options().read(true).write(true).open(std::env::var_os("METAQ_MUTANTS")?).ok()?;
    let map = Box::leak(Box::new(memmap2::MmapRaw::map_raw(&file).ok()?));
    // SAFETY: the mapping is aligned to a page and never unmapped, and all processes access it through atomics.
    Some(unsafe { std::slice::from_raw_parts(map.as_ptr().cast(), map.len() / size_of::<u32>()) })
});

/// True if the mutant is on and `changes` a value here.
#[inline(never)]
pub fn acts(id: usize, changes: bool) -> bool {
    let reached = if changes { EXECUTED | INFECTED } else { EXECUTED };
    let mut known = KNOWN[id].load(Relaxed);
    if known & reached != reached {
        known = reached | report(id, changes);
        KNOWN[id].fetch_or(known, Relaxed);
    }
    changes && known & ON != 0
}

/// Returns `ON` or 0.
#[cold]
fn report(id: usize, is_infected: bool) -> u8 {
    let Some(shared) = *SHARED else { return 0 };
    let before = shared[id].fetch_or(EXECUTED.into(), Relaxed);
    if is_infected && before >> RANK_SHIFT == 0 {
        let rank = shared[0].fetch_add(1, Relaxed) + 1;
        shared[id].fetch_or(rank << RANK_SHIFT, Relaxed);
    }
    before as u8 & ON
}

/// A condition, which the mutant forces `to` one value.
#[inline(never)]
pub fn force(id: usize, value: bool, to: bool) -> bool {
    value != acts(id, value != to)
}

/// A comparison, which the mutant inverts where both sides are equal.
pub fn boundary<A, B>(id: usize, left: &A, holds: fn(&A, &B) -> bool, right: &B) -> bool
where
    A: PartialOrd<B> + ?Sized,
    B: ?Sized,
{
    holds(left, right) != acts(id, left == right)
}

/// `value.min(bound)`, without the bound in the mutant.
pub fn min<T: PartialOrd>(id: usize, value: T, bound: T) -> T {
    let is_bounded = bound < value;
    match force(id, is_bounded, false) {
        true => bound,
        false => value,
    }
}

/// `value.max(bound)`, without the bound in the mutant.
pub fn max<T: PartialOrd>(id: usize, value: T, bound: T) -> T {
    let is_bounded = bound > value;
    match force(id, is_bounded, false) {
        true => bound,
        false => value,
    }
}

/// The operand of a `?`.
pub trait Outcome {
    fn has_failed(&self) -> bool;
}

impl<T, E> Outcome for Result<T, E> {
    fn has_failed(&self) -> bool {
        self.is_err()
    }
}

impl<T> Outcome for Option<T> {
    fn has_failed(&self) -> bool {
        self.is_none()
    }
}

/// True if the mutant goes on after a failure.
pub fn ignores(id: usize, outcome: &impl Outcome) -> bool {
    acts(id, outcome.has_failed())
}
