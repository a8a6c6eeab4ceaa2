//! Decides which unsynced changes survive a power cut.

use std::path::PathBuf;

use super::drive::Drive;
use super::pages::Pages;
use crate::random::Stream;
use crate::trace::tap::{self, Observed};

/// A source of the decisions about which writes survive a crash: a random stream, or an enumeration of all
/// combinations.
pub trait Choose {
    /// A number in `0..count`; `count` is at least 1.
    fn choose(&mut self, count: u64) -> u64;
}

impl Choose for Stream {
    fn choose(&mut self, count: u64) -> u64 {
        self.below(count)
    }
}

/// The pattern in which a power cut loses unsynced changes. Real devices rarely lose sectors at random: they lose
/// everything, nothing, or a tail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    /// No unsynced change survives.
    Nothing,
    /// All unsynced changes survive.
    Everything,
    /// The changes before one moment survive, and the change at that moment is torn. The moment is given in thousandths
    /// of all changes.
    Before(u64),
    /// Each write survives or is lost as a whole, independently of the others.
    Writes,
    /// Each sector survives or is lost independently of the others.
    Each,
}

impl Style {
    /// Picks a style at random.
    pub fn draw(stream: &mut Stream) -> Style {
        match stream.below(8) {
            0 => Style::Nothing,
            1 => Style::Everything,
            2 | 3 => Style::Before(stream.below(1_001)),
            4 | 5 => Style::Writes,
            _ => Style::Each,
        }
    }

    /// How many of `count` unsynced changes of a file's length survive. The length and the data are separate on a
    /// device, so even a style that loses all data may keep the length.
    pub(super) fn lengths(self, count: usize, choose: &mut dyn Choose) -> usize {
        match self {
            Style::Everything => count,
            _ if count == 0 => 0,
            Style::Each | Style::Writes => choose.choose(count as u64 + 1) as usize,
            Style::Nothing | Style::Before(_) => [0, count][choose.choose(2) as usize],
        }
    }

    /// How many of the unsynced writes to one sector survive. `indexes` are their positions among the `total` changes
    /// of the file. For [`Style::Writes`], `whole` says of each change whether it survives.
    pub(super) fn version(self, indexes: &[usize], total: usize, whole: &[bool], choose: &mut dyn Choose) -> u64 {
        let all = indexes.len() as u64;
        match self {
            Style::Nothing => 0,
            Style::Everything => all,
            Style::Writes => indexes.iter().rposition(|index| whole[*index]).map_or(0, |last| last as u64 + 1),
            Style::Each => choose.choose(all + 1),
            Style::Before(thousandth) => {
                let moment = total as u64 * thousandth / 1_000;
                let before = indexes.iter().filter(|index| (**index as u64) < moment).count() as u64;
                let torn = indexes.iter().any(|index| *index as u64 == moment);
                before + if torn { choose.choose(2) } else { 0 }
            }
        }
    }

    /// Whether an unsynced change of a directory entry survives, given its `index` among the `total` changes of its
    /// directory.
    pub(super) fn name(self, index: usize, total: usize, choose: &mut dyn Choose) -> bool {
        match self {
            Style::Nothing => false,
            Style::Everything => true,
            Style::Before(thousandth) => (index as u64) < total as u64 * thousandth / 1_000,
            Style::Each | Style::Writes => choose.choose(2) == 1,
        }
    }
}

/// Enumerates all combinations of a crash's choices. As in an odometer, the last choice changes fastest.
#[derive(Default)]
pub struct Odometer {
    /// For each choice, in the order of the calls of `choose`: the value chosen, and the number of possible values.
    digits: Vec<(u64, u64)>,
    next: usize,
}

impl Odometer {
    /// Sets the next combination; false when all were used. Call it after each crash.
    pub fn advance(&mut self) -> bool {
        self.digits.truncate(self.next);
        self.next = 0;
        while let Some((choice, count)) = self.digits.pop() {
            if choice + 1 < count {
                self.digits.push((choice + 1, count));
                return true;
            }
        }
        false
    }
}

impl Choose for Odometer {
    fn choose(&mut self, count: u64) -> u64 {
        if self.next == self.digits.len() {
            self.digits.push((0, count));
        }
        self.next += 1;
        self.digits[self.next - 1].0
    }
}

impl Drive {
    /// Applies `crash` to this disk. For `sim show`, also reports the byte ranges that each file has lost.
    pub(crate) fn showing_losses(&self, crash: impl FnOnce(&Drive)) {
        if !self.trace.is_shown() {
            return crash(self);
        }
        let content = |path: &PathBuf| self.lock().tree.file(path).ok().map(|file| file.lock().cache.clone());
        let before: Vec<(Option<Pages>, PathBuf)> =
            self.paths().into_iter().map(|path| (content(&path), path)).collect();
        crash(self);
        for (before, path) in before {
            let ranges = before.zip(content(&path)).map(|(before, after)| before.differences(&after));
            if ranges.as_ref().is_none_or(|ranges| !ranges.is_empty()) {
                let at = self.trace.now();
                let path = path.display().to_string();
                let ranges = ranges.unwrap_or_default();
                tap::send(|| Observed::Lost { at, node: self.node, path, ranges });
            }
        }
    }
}
