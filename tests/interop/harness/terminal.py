"""Types the commands of a page into one Bash, and compares what they print with the page."""

import os
import re
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

from .process import Child, wait_until

# Maven may have to download the client.
COMMAND_SECONDS = 300
OUTPUT_SECONDS = 60
# On a page, this line stands for any further output.
OMITTED = "…"
EXIT_CODE = re.compile(r"\[exit code (\d+)\]\n")
# Colour codes, and Bash's notice of a job that a signal has ended.
NOISE = re.compile(r"\x1b\[\d*m|^.*: line \d+: +\d+ Killed .*\n", re.MULTILINE)


@dataclass
class Step:
    command: str
    shown: list[str] = field(default_factory=list)


def steps_of(page: str) -> list[Step]:
    """The commands in the code blocks that name no language. A block without prompts shows no output."""
    steps: list[Step] = []
    for language, block in re.findall(r"^```(\w*)\n(.*?)^```", page, re.DOTALL | re.MULTILINE):
        if language:
            continue
        for line in block.splitlines():
            if not block.startswith("$ "):
                steps.append(Step(line, [OMITTED]))
            elif line.startswith("$ "):
                steps.append(Step(line.removeprefix("$ ")))
            else:
                steps[-1].shown.append(line)
    return steps


class Terminal:
    def __init__(self, directory: Path, env: dict[str, str]) -> None:
        script = directory / "typed"
        os.mkfifo(script)
        self.shell = Child("bash", ["bash", str(script)], str(directory / "terminal.log"), env=env, cwd=directory)
        self.keyboard = script.open("w", buffering=1)

    def close(self) -> None:
        """Also ends the background jobs, which are in the shell's process group."""
        self.shell.send_kill()
        self.shell.kill()
        self.keyboard.close()

    def play(self, step: Step) -> None:
        """The command has to succeed. It and the background jobs have to print the page's lines, in any order."""
        start = len(self.shell.output())

        def output() -> str:
            return NOISE.sub("", self.shell.output()[start:])

        def printed() -> Counter[str]:
            return Counter(EXIT_CODE.sub("", output()).splitlines())

        self.keyboard.write(f'{step.command}\necho "[exit code $?]"\n')
        ended = wait_until(lambda: EXIT_CODE.search(output()), COMMAND_SECONDS, f"the end of `{step.command}`")
        if ended[1] != "0":
            raise AssertionError(f"`{step.command}` failed: {output()}")

        shown = Counter(line for line in step.shown if line != OMITTED)
        try:
            wait_until(lambda: not shown - printed(), OUTPUT_SECONDS, "its output")
        except TimeoutError:
            raise AssertionError(f"`{step.command}` did not print {list(shown - printed())}: {output()}") from None
        if OMITTED not in step.shown and printed() != shown:
            raise AssertionError(f"`{step.command}` also printed {list(printed() - shown)}")
