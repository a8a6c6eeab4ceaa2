"""The pages and their procedures fit. This needs no hosts."""

import unittest

from . import PROCEDURES, guide, standby
from .pages import DOCS, Section, Step, sections, split
from .untested import NO_PROCEDURES, UNTESTED

RUN = {*guide.SET_UP, *standby.START, *(step for procedure in PROCEDURES for step in procedure.steps)}
TESTED = {(step.page, step.heading) for step in RUN}
# On these pages, every code block is taken for a procedure.
OPERATORS_PAGES = {step.page for step in RUN} - {"access-control.md"}


def procedures_of_the_manual() -> set[tuple[str, str]]:
    """The page and heading of each section that has numbered steps, or lines for a server."""
    found = set()
    for file in DOCS.glob("*.md"):
        for heading, section in sections(file.read_text()).items():
            lines = [line for block in section.blocks for line in block]
            is_for_servers = any("sudo " in line or "systemctl " in line for line in lines)
            if section.has_numbered_list or is_for_servers or (lines and file.name in OPERATORS_PAGES):
                found.add((file.name, heading))
    return found


class Manual(unittest.TestCase):
    def test_each_step_is_on_its_page(self) -> None:
        for step in RUN:
            self.assertTrue(step.lines(), step)

    def test_some_procedure_runs_each_line_of_a_tested_section(self) -> None:
        for step in RUN:
            for number in range(len(step.beginnings)):
                other = Step(step.page, step.heading, step.beginnings, number)
                self.assertTrue(other in RUN, f"no procedure runs {other}")

    def test_each_procedure_has_a_test_or_a_reason(self) -> None:
        untested = procedures_of_the_manual() - TESTED - UNTESTED.keys() - NO_PROCEDURES
        self.assertEqual(untested, set(), "add a procedure, or a reason to untested.py")

    def test_no_reason_is_stale(self) -> None:
        stale = (UNTESTED.keys() | NO_PROCEDURES) - (procedures_of_the_manual() - TESTED)
        self.assertEqual(stale, set(), "remove these from untested.py")


class Reading(unittest.TestCase):
    def test_output_comments_and_diagrams_are_no_headings_or_commands(self) -> None:
        page = "# A\n1. Run:\n\n   ```\n   # here\n   one\n   ```\n## B\n```\n$ two\noutput\n```\n```mermaid\nx\n```\n"
        self.assertEqual(sections(page), {"A": Section([["# here", "one"]], True), "B": Section([["two"]])})

    def test_a_new_line_joins_its_step(self) -> None:
        self.assertEqual(split(Section([["a", "new", "b"]]), ("a", "b")), [["a", "new"], ["b"]])

    def test_a_line_begins_no_step_that_a_later_block_needs(self) -> None:
        self.assertEqual(
            split(Section([["stop", "start"], ["start"]]), ("stop", "start")), [["stop", "start"], ["start"]]
        )

    def test_a_new_block_is_noticed(self) -> None:
        with self.assertRaisesRegex(ValueError, "no step begins at `new`"):
            split(Section([["a"], ["new"]]), ("a",))

    def test_a_removed_step_is_noticed(self) -> None:
        with self.assertRaisesRegex(ValueError, "no line begins with `b`"):
            split(Section([["a"]]), ("a", "b"))
