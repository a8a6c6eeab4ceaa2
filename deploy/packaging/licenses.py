"""Prints the licenses and notices of the crates that are linked into metaq. A text that crates share appears once.

Usage: licenses.py [RUST-TARGET]
"""

import json
import re
import subprocess
import sys
import textwrap
from collections import defaultdict
from pathlib import Path
from typing import Any

REPOSITORY = Path(__file__).resolve().parents[2]
NOTICE_FILE = re.compile(r"licen[cs]e|copying|copyright|notice", re.IGNORECASE)


def main() -> None:
    target = sys.argv[1] if len(sys.argv) > 1 else host()
    crates_by_text: dict[str, list[str]] = defaultdict(list)
    print("metaq's binary contains these Rust crates. Their licenses and notices follow the list.\n")
    for crate in linked_crates(target):
        name = f"{crate['name']}-{crate['version']}"
        print(f"{name}: {crate['license']}")
        for text in notices(crate):
            crates_by_text[text].append(name)

    for text, names in crates_by_text.items():
        heading = textwrap.fill(", ".join(names), break_on_hyphens=False)
        print(f"\n{'=' * 79}\n{heading}\n\n{text}")


def linked_crates(target: str) -> list[dict[str, Any]]:
    # `cargo metadata` knows each crate's folder, but mixes in the simulator's features and dependencies.
    tree = cargo("tree", "-p", "metaq", "--target", target, "--edges", "normal,no-proc-macro", "--prefix", "none")
    linked = {tuple(line.split()[:2]) for line in tree.splitlines()}
    packages = json.loads(cargo("metadata", "--format-version", "1", "--filter-platform", target))["packages"]
    crates = [it for it in packages if it["source"] and (it["name"], f"v{it['version']}") in linked]
    return sorted(crates, key=lambda it: (it["name"], it["version"]))


def notices(crate: dict[str, Any]) -> list[str]:
    folder = Path(crate["manifest_path"]).parent
    files = [it for it in folder.rglob("*") if it.is_file() and it.suffix != ".rs" and NOTICE_FILE.match(it.name)]
    if not files:
        authors = ", ".join(crate["authors"]) or "its contributors"
        return [f"By {authors}, under {crate['license']}. The crate has no license file."]
    return sorted({file.read_text(encoding="utf-8", errors="replace").strip() for file in files})


def host() -> str:
    version = subprocess.check_output(["cargo", "-vV"], cwd=REPOSITORY, text=True)
    return version.split("host: ")[1].split()[0]


def cargo(*arguments: str) -> str:
    return subprocess.check_output(["cargo", *arguments, "--locked", "--quiet"], cwd=REPOSITORY, encoding="utf-8")


if __name__ == "__main__":
    main()
