//! Generates the random steps of a [`Script`]. Each run enables only a few kinds of operation (*rows* of the table), so
//! that it tests those thoroughly.

use std::collections::BTreeSet;
use std::time::Duration;

use super::TOPICS;
use super::table::{self, ROWS, Row, Setting};
use crate::plan::{Phase, Plan, Script, Step};
use crate::random::Stream;

/// The time over which the steps of the fault phase are spread, which is as long as the faults last. `STRUCK` and
/// `SETTLED` are the same for the phases of those names.
const FAULTS: Duration = Duration::from_secs(8);
const STRUCK: Duration = Duration::from_secs(6);
const SETTLED: Duration = Duration::from_secs(4);

/// Selects which operations (rows of the table) a script uses.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Choice {
    /// One operation that the seed determines, and a few random others.
    Drawn,
    /// The operations with these names, and those that they depend on.
    Only(&'static [&'static str]),
    /// All operations that the plan supports.
    All,
}

/// Each seed selects one operation that its run should include. Returns what a plan needs in order to run that
/// operation. Consecutive seeds select the operations in turn, so a range of seeds leaves none out.
pub(crate) fn focus_of(seed: u64) -> Setting {
    focus(seed).setting
}

fn focus(seed: u64) -> &'static Row {
    &ROWS[(seed % ROWS.len() as u64) as usize]
}

/// Picks a random set of operations, with at least one kind of send. Operator actions that need a special cluster, such
/// as one with object storage, are picked with a high probability, because few plans can run them.
fn some_rows(random: &mut Stream) -> Vec<&'static Row> {
    let sends = Vec::from_iter(ROWS.iter().filter(|row| row.name.starts_with("send")));
    let mut on = vec![*random.pick(&sends)];
    for family in ROWS.chunk_by(|one, next| one.family == next.family) {
        let per_mille = *random.pick(&[30, 150, 500]);
        let is_rare = |row: &Row| row.setting.is_operation() && row.setting != Setting::Alone;
        on.extend(family.iter().filter(|row| random.chance(if is_rare(row) { 700 } else { per_mille })));
    }
    on
}

impl Script {
    /// Creates a script with a random number of clients and topics, and no steps. Faults can then be planned for its
    /// machines.
    pub(crate) fn without_steps(random: &mut Stream, has_spare: bool) -> Script {
        let clients = *random.pick(&[1, 2, 3, 3, 4]);
        let topics = *random.pick(&[1, 1, 2, TOPICS.len()]);
        Script { clients, topics, has_spare, steps: Vec::new() }
    }

    /// Draws the steps for a plan that is otherwise finished.
    pub(crate) fn draw_steps(&mut self, plan: &Plan, choice: Choice, mut random: Stream) {
        let rows = self.rows(plan, choice, &mut random);
        let count = match choice {
            Choice::All => 500,
            _ => *random.pick(&[60, 120, 240]),
        };
        let lasts = rows.iter().map(|(row, _)| row.lasts()).max().unwrap_or_default();
        let has_lasting = !plan.lasting.is_empty();
        for (phase, span, count) in [
            (Phase::Faults, FAULTS, count),
            (Phase::Struck, STRUCK, if has_lasting { count / 4 } else { 0 }),
            (Phase::Settled, SETTLED + lasts, count / 2 + lasts.as_secs()),
        ] {
            let is_due = |(row, _): &&(&Row, u64)| phase == Phase::Settled || !row.setting.is_operation();
            let rows = Vec::from_iter(rows.iter().filter(is_due).copied());
            self.draw_phase(plan, (phase, span, count), &rows, &mut random);
        }
        self.steps.sort_by_key(|step| (step.phase, step.at_us));
    }

    /// Selects the operations for this run, each with its weight in the random choice of steps.
    fn rows(&self, plan: &Plan, choice: Choice, random: &mut Stream) -> Vec<(&'static Row, u64)> {
        let fits = |row: &&Row| row.setting.fits(plan, self);
        let focus = matches!(choice, Choice::Drawn).then(|| focus(plan.seed).name);
        let mut on: BTreeSet<&str> = match choice {
            Choice::Drawn => some_rows(random).into_iter().filter(fits).map(|row| row.name).chain(focus).collect(),
            Choice::Only(names) => names.iter().copied().collect(),
            Choice::All => ROWS.iter().map(|row| row.name).collect(),
        };
        let mut pending = Vec::from_iter(on.iter().copied());
        while let Some(name) = pending.pop() {
            let row = table::find(name).expect("presets and rows name rows");
            pending.extend(row.with.iter().copied().filter(|other| on.insert(other)));
        }
        let weight = |row: &Row, random: &mut Stream| {
            row.weight * if Some(row.name) == focus { 3 } else { random.between(1, 3) }
        };
        ROWS.iter().filter(fits).filter(|row| on.contains(row.name)).map(|row| (row, weight(row, random))).collect()
    }

    fn draw_phase(
        &mut self,
        plan: &Plan,
        (phase, span, count): (Phase, Duration, u64),
        rows: &[(&Row, u64)],
        random: &mut Stream,
    ) {
        let total: u64 = rows.iter().map(|(_, weight)| weight).sum();
        let mut last: Option<Step> = None;
        for _ in (0..count).filter(|_| total > 0) {
            let mut left = random.below(total);
            let is_chosen = |(_, weight): &&(&Row, u64)| left.checked_sub(*weight).map(|rest| left = rest).is_none();
            let (row, _) = rows.iter().find(is_chosen).expect("the weights add up to the total");
            let mut step = Step {
                phase,
                at_us: random.below(span.as_micros() as u64),
                client: random.below(self.clients as u64) as usize,
                row: row.name.to_owned(),
                broker: random.below((plan.brokers - usize::from(self.has_spare)) as u64) as usize,
                topic: random.below(self.topics as u64) as usize,
                dice: random.draw() as u32,
            };
            // Races need steps that are close together, and about the same topic.
            if let Some(last) = last.as_ref().filter(|_| random.chance(500)) {
                let within = *random.pick(&[100, 2_000, 50_000]);
                step =
                    Step { at_us: last.at_us + random.below(within), broker: last.broker, topic: last.topic, ..step };
            }
            // Sometimes let a second client repeat the previous step exactly.
            if let Some(last) = last.as_ref().filter(|_| random.chance(120)) {
                step = Step { client: step.client, ..last.clone() };
            }
            if table::find(&step.row).is_some_and(|row| !row.lasts().is_zero()) {
                step.at_us %= SETTLED.as_micros() as u64;
            }
            last = Some(step.clone());
            self.steps.push(step);
        }
    }
}
