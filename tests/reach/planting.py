"""A copy of the working tree that has every mutant, each behind the switch of mutate/switch."""

import json
from collections import defaultdict
from pathlib import Path

from .mutants import MUTATE, Mutant
from .runs import FOLDER, ROOT, output_of

COPY = FOLDER / "copy"
SWITCH = f"""
[dependencies.mutant]
path = {json.dumps(str(MUTATE / "switch"))}

[profile.dev.package.mutant]
opt-level = 3
"""
LINTS = b"[workspace.lints.rust]\n"
# The edits have parentheses to spare.
QUIET = b'unused = { level = "allow", priority = -1 }\n'


def mutated(text: bytes, mutants: list[Mutant]) -> bytes:
    """At one offset, the inner sites end first and the outer sites begin first."""
    edits = []
    for index, mutant in enumerate(mutants):
        for start, end, new in mutant.edits:
            if start == mutant.end:
                nesting = (0, -mutant.start, -index)
            else:
                nesting = (1 if start == end else 2, -mutant.end, index)
            edits.append((start, nesting, end, new.replace("\0", str(mutant.number)).encode()))
    parts, done = [], 0
    for start, _, end, replacement in sorted(edits):
        parts += [text[done:start], replacement]
        done = end
    return b"".join([*parts, text[done:]])


def _files_of_copy() -> list[Path]:
    tops = (top for top in COPY.iterdir() if top.name != "target")
    return [path for top in tops for path in (top, *top.rglob("*")) if path.is_file()]


def plant(mutants: list[Mutant]) -> None:
    """Writes only the files that differ, so that the next build is incremental."""
    by_path = defaultdict(list)
    for mutant in mutants:
        by_path[mutant.path].append(mutant)
    listed = output_of("git", "-c", "core.quotePath=false", "ls-files", "--cached", "--others", "--exclude-standard")
    # The copy lies within the working tree, whose .cargo/ holds for it too.
    paths = {path for path in listed if (ROOT / path).is_file() and not path.startswith(".cargo/")}
    for path in paths:
        text = mutated((ROOT / path).read_bytes(), by_path[path])
        if path == "Cargo.toml":
            text = text.replace(LINTS, LINTS + QUIET) + SWITCH.encode()
        copy = COPY / path
        if not copy.exists() or copy.read_bytes() != text:
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(text)
            copy.chmod((ROOT / path).stat().st_mode)
    for copy in _files_of_copy():
        if copy.relative_to(COPY).as_posix() not in paths:
            copy.unlink()
