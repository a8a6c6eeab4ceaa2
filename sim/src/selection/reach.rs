//! The table of which scenario or test reaches each coverage mark, and its format in `marks.txt`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use anyhow::{Context, bail, ensure};

use super::{List, Measured, Run, Tier};
use crate::{files, marks, scenarios};

/// How many seeds a scenario gets to reach a coverage mark that is listed for it. Several are needed because a code
/// change alters what each seed does.
pub const SEEDS_FOR_A_MARK: u64 = 64;

const HEAD: &str = "\
# What reaches each mark: `quick` or `long` with a scenario or a kept plan, or `test` with a test's target and name.
# `cargo sim select` writes this file, and keeps the lines of tests. `tests/reach/run marks` checks those.
";

#[derive(Clone, Debug, PartialEq, Eq)]
enum By {
    /// The runs of this tier reach the mark. The named scenario or checked-in plan is the likeliest to do so.
    Runs(Tier, String),
    /// A unit test or a test over TCP, as `lib:store::tests::name`.
    Test(String),
}

/// For each coverage mark, the runs or the test that reach it. The quick runs have to reach any mark that is not
/// listed.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Reach(BTreeMap<String, By>);

impl Reach {
    /// Reads `marks.txt`.
    pub fn read() -> anyhow::Result<Reach> {
        let path = files::reach();
        Reach::parse(&files::read(&path)?).with_context(|| path.display().to_string())
    }

    fn parse(text: &str) -> anyhow::Result<Reach> {
        let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim).zip(1..);
        let mut reach = Reach::default();
        for (line, number) in lines.filter(|(line, _)| !line.is_empty() && !line.starts_with('#')) {
            let (mark, by) = parse_line(line).with_context(|| format!("line {number}"))?;
            ensure!(reach.0.insert(mark.to_owned(), by).is_none(), "line {number}: {mark:?} has a line already");
        }
        Ok(reach)
    }

    /// The coverage marks that the runs of a test tier have to reach.
    pub fn required_marks(&self, tier: Tier) -> impl Iterator<Item = &'static str> + '_ {
        marks::all().filter(move |mark| match self.0.get(*mark) {
            None => true,
            Some(By::Runs(listed, _)) => *listed <= tier,
            Some(By::Test(_)) => false,
        })
    }

    /// The scenario that is listed as reaching `mark`, if any.
    pub fn scenario(&self, mark: &str) -> Option<&'static str> {
        match self.0.get(mark)? {
            By::Runs(_, name) => Some(scenarios::find(name)?.name),
            By::Test(_) => None,
        }
    }

    /// Updates the entry of each mark that the simulator has to reach, from the runs in `list`. Returns the marks that
    /// none of these runs reaches, whose entries stay unchanged.
    pub fn update(&mut self, list: &List, measured: &[Measured]) -> Vec<&'static str> {
        self.0.retain(|listed, _| marks::all().any(|mark| mark == listed));
        let mut unreached = Vec::new();
        for mark in Vec::from_iter(self.required_marks(Tier::Long)) {
            match runs_reaching(mark, list, measured) {
                Some(by) => drop(self.0.insert(mark.to_owned(), by)),
                None => unreached.push(mark),
            }
        }
        unreached
    }
}

fn parse_line(line: &str) -> anyhow::Result<(&str, By)> {
    let [mark, kind, name] = Vec::from_iter(line.split('|').map(str::trim))[..] else {
        bail!("expected `mark | quick, long or test | name`");
    };
    let by = match kind {
        "quick" => By::Runs(Tier::Quick, name.to_owned()),
        "long" => By::Runs(Tier::Long, name.to_owned()),
        "test" => By::Test(name.to_owned()),
        _ => bail!("expected `quick`, `long` or `test`, not {kind:?}"),
    };
    Ok((mark, by))
}

fn runs_reaching(mark: &str, list: &List, measured: &[Measured]) -> Option<By> {
    let hits = BTreeSet::from_iter(measured.iter().filter(|it| it.marks.contains(mark)).map(|it| &it.run));
    let tier = list.0.iter().filter(|entry| hits.contains(&entry.run)).map(|entry| entry.tier).min()?;
    // Rank by the share of measured runs that reach the mark. Adding 2 to the divisor favours a scenario with many
    // runs, since one hit in one run may be luck. Scenarios rank above checked-in plans, which have no further seeds to
    // try.
    let likelihood = |run: &&Run| {
        let runs = measured.iter().filter(|it| it.run.name() == run.name()).count();
        let reaching = hits.iter().filter(|hit| hit.name() == run.name()).count();
        (matches!(run, Run::Seed(..)), reaching * 1_000 / (runs + 2))
    };
    Some(By::Runs(tier, hits.iter().copied().max_by_key(likelihood)?.name().to_owned()))
}

impl fmt::Display for Reach {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{HEAD}")?;
        self.0.iter().try_for_each(|(mark, by)| match by {
            By::Runs(tier, name) => writeln!(f, "{mark:<72} | {tier:<5} | {name}"),
            By::Test(name) => writeln!(f, "{mark:<72} | test  | {name}"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::marks::ALL;
    use crate::selection::select;

    fn three_lines() -> Reach {
        Reach::parse(&format!("{} | quick | ping\n{} | long | calm\n{} | test | lib:a::b", ALL[0], ALL[1], ALL[2]))
            .unwrap()
    }

    #[test]
    fn a_mark_is_owed_unless_it_names_a_test_or_a_later_tier() {
        let reach = three_lines();
        assert_eq!(Vec::from_iter(reach.required_marks(Tier::Quick).take(2)), [ALL[0], ALL[3]]);
        assert_eq!(Vec::from_iter(reach.required_marks(Tier::Long).take(3)), [ALL[0], ALL[1], ALL[3]]);
    }

    #[test]
    fn an_update_names_the_likeliest_scenario_keeps_tests_and_reports_the_rest() {
        let run = |scenario: &str, seed| Measured {
            run: Run::Seed(scenario.to_owned(), seed),
            cpu_ms: 10,
            marks: [ALL[0], ALL[2]].map(str::to_owned).into(),
            finds: [].into(),
        };
        let measured = [run("calm", 0), run("calm", 1), run("ping", 0)];
        let mut reach = three_lines();
        assert_eq!(reach.update(&select(&measured, &List::default()), &measured)[..2], [ALL[1], ALL[3]]);
        assert_eq!([0, 1, 2].map(|index| reach.scenario(ALL[index])), [Some("calm"), Some("calm"), None]);
    }

    /// Every coverage mark needs a line in `marks.txt`. Otherwise the long test tier could pass although the quick tier
    /// misses the mark, and no scenario would be listed in which to look for it with further seeds.
    #[test]
    fn each_mark_has_a_line_and_each_line_a_mark() {
        let reach = Reach::read().unwrap();
        let listed = BTreeSet::from_iter(reach.0.keys().map(String::as_str));
        let all = BTreeSet::from_iter(marks::all());
        let odd = Vec::from_iter(listed.symmetric_difference(&all));
        assert!(odd.is_empty(), "add these to sim/marks.txt, or remove them: {odd:#?}");
    }

    #[test]
    fn the_text_is_read_back_and_a_bad_line_is_named() {
        let reach = three_lines();
        assert_eq!(Reach::parse(&format!("\u{feff}{reach}").replace('\n', "\r\n")).unwrap(), reach);
        for bad in ["b | quick", "b | slow | ping", "a | long | ping"] {
            assert!(Reach::parse(&format!("a | quick | ping\n{bad}")).unwrap_err().to_string().starts_with("line 2"));
        }
    }
}
