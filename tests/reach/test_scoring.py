"""Scores a small crate whose survivors are known. `.ci/run scoring` runs this."""

import unittest

from . import mutants, planting, reasons
from .hunt import Hunt, Options
from .results import Results
from .runs import FOLDER, built_tests

MANIFEST = '[package]\nname = "sample"\nedition = "2024"\n[workspace]\n'
SOURCE = b"""#![allow(unused_parens)]
pub fn may_append(len: u64, is_master: bool) -> bool {
    if len + 1 > 10 || !is_master {
        return false;
    }
    true
}

pub fn steps_to(end: u64) -> u64 {
    let mut at = 0;
    loop {
        if at == end {
            return at;
        }
        at += 1;
    }
}

/// Either guard is enough, so only both mutants together fail the test.
pub fn bounded(size: u64) -> u64 {
    let size = size.min(4);
    size.min(4)
}

pub fn large(size: Option<u64>) -> u64 {
    if let Some(size) = size && size != 1 {
        return size;
    }
    0
}

#[test]
fn a_full_log_takes_nothing() {
    assert!(may_append(9, true) && !may_append(10, true));
    assert_eq!(steps_to(3), 3);
    assert_eq!(bounded(9), 4);
    assert_eq!((large(Some(1)), large(Some(2))), (0, 2));
}
"""


class Scoring(unittest.TestCase):
    def test_only_what_no_test_notices_survives(self) -> None:
        root = FOLDER / "sample"
        (root / "src").mkdir(parents=True, exist_ok=True)
        (root / "Cargo.toml").write_text(MANIFEST + planting.SWITCH)
        (root / "src/lib.rs").write_bytes(SOURCE)
        (root / "results").unlink(missing_ok=True)
        every = mutants.in_files(root, ["src/lib.rs"], {})
        (root / "src/lib.rs").write_bytes(planting.mutated(SOURCE, every))
        tests = list(built_tests(root, "--lib").values())
        numbers = {it.number for it in every}

        Hunt(tests, every, Results(numbers, root / "results"), Options(jobs=1, alone=False)).run()

        killed = Results(numbers, root / "results").killed_by(tests)
        expected = [
            "lib.rs may_append: drop from || `!is_master`",
            "lib.rs bounded: drop min or max `size.min(4)`",
            "lib.rs bounded: drop min or max `size.min(4)` #2",
        ]
        self.assertEqual([it.name for it in every if it.number not in killed], expected)
        self.assertEqual(len(killed), 10)

    def test_each_listed_survivor_needs_a_reason_of_a_known_kind(self) -> None:
        self.assertEqual(reasons.parse("# head\r\na\r\nb\r\n  speed: why\r\n"), {"a": "speed: why", "b": "speed: why"})
        for bad in ("a\n", "a\n  rare: why\n", "a\n  speed:\n", "  speed: why\n"):
            with self.subTest(bad), self.assertRaises(ValueError):
                reasons.parse(bad)

    def test_the_lists_name_only_mutants_that_exist(self) -> None:
        every = {it.name for it in mutants.find()}
        self.assertEqual(sorted(reasons.read().keys() - every), [])
