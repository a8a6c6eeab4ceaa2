"""The mutants of the core, and the ways to select some."""

import hashlib
import json
import re
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

from .runs import FOLDER, ROOT, output_of

# The code that keeps the core promises: prefixes of paths in src/.
CORE = (
    "access/",
    "actors/",
    "broker/",
    "controller/",
    "files/",
    "ha/",
    "nameserver/",
    "ops/",
    "store/",
    *(f"client/consumer/{name}" for name in ("acquire", "locks", "owned", "rebalance")),
    *(f"client/rules/{name}" for name in ("allocation", "start")),
)
# Tests, metrics and logging.
LEFT_OUT = re.compile(
    "tests|testing|exploration|fuzzing|no_sandbox|statistics|last_hour|ops/admin/(runtime|status)|security/audit"
    "|failover_agent/waiting"
)
# So much of a site's code is part of its name.
NAME_CHARS = 60
MUTATE = ROOT / "tests/reach/mutate"
UNPLANTED = ROOT / "tests/reach/unplanted.txt"
NUMBERS = FOLDER / "numbers.json"


@dataclass(frozen=True)
class Mutant:
    # Its slot in the switch. It stays with the name, so a change of one file leaves the other files of the copy alone.
    number: int
    # File, function, operator and code. It has no line, so it outlasts changes elsewhere in the file.
    name: str
    path: str
    line: int
    # Offsets in the file's bytes. An edit replaces a range; a NUL in its text stands for the number.
    start: int
    end: int
    edits: tuple[tuple[int, int, str], ...]


def in_files(root: Path, paths: list[str], numbers: dict[str, int]) -> list[Mutant]:
    """Adds the names that `numbers` lacks to it."""
    texts = {path: (root / path).read_bytes() for path in paths}
    tool = ("--manifest-path", str(MUTATE / "Cargo.toml"), "--target-dir", str(FOLDER / "mutate"))
    seen: Counter[str] = Counter()
    mutants = []
    for site in map(json.loads, output_of("cargo", "run", "--quiet", *tool, "--", *paths, folder=root)):
        path, start, end = site["path"], site["start"], site["end"]
        code = " ".join(texts[path][start:end].decode().split())[:NAME_CHARS].rstrip()
        name = f"{path.removeprefix('src/')} {site['function']}: {site['operator']} `{code}`"
        seen[name] += 1
        name += f" #{seen[name]}" if seen[name] > 1 else ""
        number = numbers.setdefault(name, len(numbers) + 1)
        line = texts[path].count(b"\n", 0, start) + 1
        mutants.append(Mutant(number, name, path, line, start, end, tuple(map(tuple, site["edits"]))))
    return mutants


def find() -> list[Mutant]:
    """All mutants of the working tree, but for those that are known not to compile."""
    sources = (path.relative_to(ROOT / "src").as_posix() for path in (ROOT / "src").rglob("*.rs"))
    paths = sorted(f"src/{path}" for path in sources if path.startswith(CORE) and not LEFT_OUT.search(path))
    numbers: dict[str, int] = json.loads(NUMBERS.read_text()) if NUMBERS.exists() else {}
    mutants = in_files(ROOT, paths, numbers)
    NUMBERS.write_text(json.dumps(numbers))
    unplanted = set(UNPLANTED.read_text(encoding="utf-8-sig").splitlines())
    return [it for it in mutants if it.name not in unplanted]


def sample(mutants: list[Mutant], count: int, seed: int) -> list[Mutant]:
    """A change of the code leaves the rest of a sample as it is."""
    return sorted(mutants, key=lambda it: hashlib.sha256(f"{seed} {it.name}".encode()).digest())[:count]


def located(path: str) -> Path:
    """A folder or file, which is given with or without `src/`."""
    return ROOT / "src" / path.removeprefix("./").removeprefix("src/")


def under(mutants: list[Mutant], path: str) -> list[Mutant]:
    wanted = located(path)
    return [it for it in mutants if (ROOT / it.path).is_relative_to(wanted)]


def changed_since(mutants: list[Mutant], commit: str) -> list[Mutant]:
    """Those that begin on a line that the commit does not have, committed or not."""
    changed: set[tuple[str, int]] = set()
    path = ""
    for line in output_of("git", "diff", "--unified=0", "--no-prefix", "--no-color", "-C", commit, "--", "src"):
        if line.startswith("+++ "):
            path = line.removeprefix("+++ ")
        elif hunk := re.match(r"@@ \S+ \+(\d+)(?:,(\d+))? @@", line):
            first, count = int(hunk[1]), int(hunk[2] or 1)
            changed.update((path, number) for number in range(first, first + count))
    untracked = set(output_of("git", "ls-files", "--others", "--exclude-standard", "src"))
    return [it for it in mutants if (it.path, it.line) in changed or it.path in untracked]
