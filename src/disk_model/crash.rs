//! Decides which unsynced changes survive a power cut.

/// A source of the decisions about which writes survive a crash: a random stream, or an enumeration of all
/// combinations.
pub trait Choose {
    /// A number in `0..count`; `count` is at least 1.
    fn choose(&mut self, count: u64) -> u64;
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
    pub fn draw(choose: &mut dyn Choose) -> Style {
        match choose.choose(8) {
            0 => Style::Nothing,
            1 => Style::Everything,
            2 | 3 => Style::Before(choose.choose(1_001)),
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
