//! The choices of a power cut, and a report of what it has lost.

use std::path::PathBuf;

use metaq::disk_model::{Choose, Pages};

use super::drive::Drive;
use crate::random::Stream;
use crate::trace::tap::{self, Observed};

impl Choose for Stream {
    fn choose(&mut self, count: u64) -> u64 {
        self.below(count)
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
