"""Reads the lines of the manual's code blocks."""

import re
from dataclasses import dataclass, field

from harness import toolchain

DOCS = toolchain.REPOSITORY / "docs"
PROMPT = "$ "


@dataclass
class Section:
    """The text from a heading to the next one, of any level."""

    blocks: list[list[str]] = field(default_factory=list)
    has_numbered_list: bool = False


@dataclass(frozen=True)
class Step:
    """The lines from one that begins with a text to the next step, or to the end of their block."""

    page: str
    heading: str
    # How each step of the section begins.
    beginnings: tuple[str, ...]
    number: int

    def lines(self) -> list[str]:
        section = sections((DOCS / self.page).read_text()).get(self.heading)
        if not section:
            raise AssertionError(f'{self.page} has no heading "{self.heading}"')
        try:
            return split(section, self.beginnings)[self.number]
        except ValueError as problem:
            raise AssertionError(f'{self.page}, "{self.heading}": {problem}') from None

    def __str__(self) -> str:
        return f'`{self.beginnings[self.number]}…` of {self.page}, "{self.heading}"'


def steps(page: str, heading: str, *beginnings: str) -> list[Step]:
    """All steps of a section, in its order. Each code block begins a step."""
    return [Step(page, heading, beginnings, number) for number in range(len(beginnings))]


def split(section: Section, beginnings: tuple[str, ...]) -> list[list[str]]:
    found: list[list[str]] = []
    for place, block in enumerate(section.blocks, start=1):
        later_blocks = len(section.blocks) - place
        for number, line in enumerate(block):
            wanted = beginnings[len(found)] if len(found) < len(beginnings) else None
            # Each later block needs a step too.
            is_needed_later = number > 0 and len(beginnings) - len(found) <= later_blocks
            if wanted and line.startswith(wanted) and not is_needed_later:
                found.append([])
            elif number == 0:
                raise ValueError(f"no step begins at `{line}`")
            found[-1].append(line)
    if len(found) < len(beginnings):
        raise ValueError(f"no line begins with `{beginnings[len(found)]}`")
    return found


def sections(text: str) -> dict[str, Section]:
    """By heading. Of a block with prompts, only the commands count."""
    found: dict[str, Section] = {}
    section = Section()
    lines = iter(text.splitlines())
    for line in lines:
        if heading := re.fullmatch(r"#+ (.+)", line):
            section = found.setdefault(heading[1], Section())
        elif line.startswith("1. "):
            section.has_numbered_list = True
        elif line.strip().startswith("```"):
            block = [it for it in iter(lambda: next(lines).strip(), "```") if it]
            commands = [it.removeprefix(PROMPT) for it in block if it.startswith(PROMPT)]
            # A block that names a language is a diagram, code, or a file of another program.
            if line.strip() == "```":
                section.blocks.append(commands or block)
    return found
