"""Command lines from the pages under deploy/."""

import re

from .checks import DEPLOY


def command(page: str, start: str) -> str:
    """The page's only line that begins with these words, with the lines that continue it."""
    text = (DEPLOY / page).read_text().replace("\\\n", "")
    found: list[str] = re.findall(rf"(?m)^{re.escape(start)}.*", text)
    if len(found) != 1:
        raise AssertionError(f"{page} has {len(found)} lines that begin with `{start}`")
    return found[0]


def block(page: str, start: str) -> str:
    """The page's only code block that begins with these words."""
    blocks: list[str] = re.findall(r"(?ms)^```\w*\n(.*?)^```", (DEPLOY / page).read_text())
    found = [it for it in blocks if it.startswith(start)]
    if len(found) != 1:
        raise AssertionError(f"{page} has {len(found)} blocks that begin with `{start}`")
    return found[0]
