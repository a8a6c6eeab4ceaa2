"""The group `examples`: the tutorial, and the commands and Java lines of the feature pages, as a reader runs them."""

import re
import shutil
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Any

from . import toolchain
from .cli import Cli, expect_equal
from .cluster import JAVA_WITHOUT_WARNINGS, MetaqUp, java_argv
from .process import Child, free_port, wait_until
from .report import Report
from .terminal import OMITTED, Step, Terminal, steps_of

NAME = "examples"
CLIENT_VERSION = "5.3.2"
PLACEHOLDER = "// The example goes here."
# A producer may send its first heartbeat only after 30 s, and a back-check waits for it.
DEADLINE_SECONDS = 60
# A Java client loads classes within the 3 s of its first request, and fails to start if it gets too little CPU time.
CHECKS_AT_ONCE = 3
# The delay levels are the default ones, which the page counts on.
SETTINGS = {
    "enablePropertyFilter": "true",
    "transactionTimeOut": 1000,
    "transactionCheckInterval": 1000,
    "mappedFileSizeCommitLog": 16 << 20,
}
# The pages whose commands a reader tries on the broker of README's first five minutes.
PAGES = [
    "concepts", "clients", "grpc", "ordering", "lite", "delayed-messages", "producing", "filtering", "cli",
    "messages",
]


def run(report: Report, binary: Path, directory: Path) -> None:
    classpath = toolchain.java(toolchain.HERE / "java", CLIENT_VERSION)

    def play(name: str, check: Callable[[Example], None]) -> None:
        with ExitStack() as stack:
            check(Example(binary, classpath, directory / name, stack))

    checks = {"tutorial": tutorial_works, "in-order": commands_work_in_order}
    checks |= {"delays": delays, "ordering": ordering, "transactions": transactions, "sql": by_sql, "tags": by_tag}
    with ThreadPoolExecutor(CHECKS_AT_ONCE) as pool:
        for name, check in checks.items():
            pool.submit(report.run, "metaq", NAME, name, partial(play, name, check))


class Example:
    """One program. It has its own server, because the examples share their names of topics and groups."""

    def __init__(self, binary: Path, classpath: str, directory: Path, stack: ExitStack) -> None:
        self.binary = binary
        self.classpath = classpath
        self.directory = directory
        self.stack = stack
        self.nameserver = f"127.0.0.1:{free_port()}"
        self.cli = Cli(binary, self.nameserver)

        broker = f"127.0.0.1:{free_port(below=2, above=1)}"
        server = RemotingUp(binary, directory / "up", self.nameserver, broker, SETTINGS)
        stack.callback(server.stop)
        server.start()

    def start(self, lines: str, topic: str, queues: int) -> None:
        self.cli.run("topic", "create", topic, "--queues", str(queues))
        (frame,) = [block for block in java_blocks("clients.md") if PLACEHOLDER in block]
        file = self.directory / "Example.java"
        file.write_text(frame.replace(PLACEHOLDER, lines))

        argv = java_argv(self.classpath, self.directory, str(file))
        log = str(self.directory / "output.log")
        self.program = Child(file.name, argv, log, env={"NAMESRV_ADDR": self.nameserver})
        self.stack.callback(self.program.kill)

    def open_terminal(self) -> Terminal:
        """Its folder stands for the clone, and has the binary where Cargo puts it."""
        built = self.directory / "target/debug/metaq"
        built.parent.mkdir(parents=True)
        built.symlink_to(self.binary)
        terminal = Terminal(self.directory, {"NAMESRV_ADDR": self.nameserver, "TMPDIR": str(self.directory)})
        self.stack.callback(terminal.close)
        return terminal

    def wait(self, condition: Callable[[], object], what: str) -> None:
        def holds() -> object:
            output = self.program.output()
            if not self.program.alive() or "Exception in thread" in output:
                raise AssertionError(f"the program failed: {output[:500]}")
            return condition()

        wait_until(holds, DEADLINE_SECONDS, what)

    def printed(self) -> list[str]:
        """Its complete lines, without those of the client's logging."""
        lines = self.program.output().split("\n")[:-1]
        return [line for line in lines if not line.startswith("SLF4J")]

    def await_lines(self, count: int) -> list[str]:
        self.wait(lambda: len(self.printed()) >= count, f"{count} lines")
        return self.printed()

    def stored(self, topic: str) -> list[dict[str, Any]]:
        return list(self.cli.lines("tail", topic, "--from", "begin"))


class RemotingUp(MetaqUp):
    def argv(self) -> list[str]:
        return [*MetaqUp.argv(self), "--grpc", "off", "--http", "off"]


def java_blocks(page: str) -> list[str]:
    return re.findall(r"```java\n(.*?)```", (toolchain.REPOSITORY / "docs" / page).read_text(), re.DOTALL)


def page_steps(path: str) -> list[Step]:
    return steps_of((toolchain.REPOSITORY / path).read_text())


def tutorial_works(example: Example) -> None:
    """Every command of docs/tutorial.md, as it stands there but for the NameServer's port."""
    shop = example.directory / "examples/shop"
    shutil.copytree(toolchain.REPOSITORY / "examples/shop", shop, ignore=shutil.ignore_patterns("target"))
    source = " ".join(word for file in shop.rglob("*.java") for word in file.read_text().split())
    expect_equal([], [block for block in java_blocks("tutorial.md") if " ".join(block.split()) not in source])

    terminal = example.open_terminal()
    # Short-lived JVMs take less CPU time with these flags. The clients' logs go to the home folder.
    flags = " ".join(["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", *JAVA_WITHOUT_WARNINGS])
    terminal.play(Step(f'export MAVEN_OPTS="$MAVEN_OPTS {flags}"'))
    terminal.play(Step(f"shopt -s expand_aliases; alias java='java {flags} -Duser.home={example.directory}'"))
    for step in page_steps("docs/tutorial.md"):
        # A consumer prints its failure before it tells the broker, and no reader types that fast.
        if step.command.startswith("metaq dlq show"):
            terminal.play(Step(f"until {step.command} | grep -q .; do sleep 0.2; done", [OMITTED]))
        terminal.play(Step(step.command.replace("127.0.0.1:9876", example.nameserver), step.shown))


def commands_work_in_order(example: Example) -> None:
    """No page's commands fail on the topics and messages that earlier pages have left."""
    terminal = example.open_terminal()
    for path in ["README.md", *(f"docs/{page}.md" for page in PAGES)]:
        for step in page_steps(path):
            # A filter module needs a server that was started with it. tests/metaq/client/filtering.rs has one.
            is_local = "--context" not in step.command and "wasm:" not in step.command
            if is_local and re.match(r"export PATH|sleep|metaq (send|tail|topic|group) ", step.command):
                # Without a format, the output has ids and times.
                terminal.play(step if "--format" in step.command else Step(step.command, [OMITTED]))


def ordering(example: Example) -> None:
    (lines,) = java_blocks("ordering.md")
    example.start(lines, "Steps", queues=4)
    printed = example.await_lines(6)
    for order in ("order-1", "order-2"):
        steps = [line for line in printed if line.startswith(order)]
        expect_equal([f"{order} placed", f"{order} paid", f"{order} shipped"], steps)

    places = {(message["key"], message["queue"]) for message in example.stored("Steps")}
    expect_equal(["order-1", "order-2"], sorted(key for key, _ in places))
    expect_equal(2, len({queue for _, queue in places}))

    # A listener that is not orderly can get three messages right by chance, but not these.
    bodies = [str(number) for number in range(500)]
    example.cli.run("send", "Steps", "--key", "order-3", "--ordered", *bodies)
    expect_equal([f"order-3 {body}" for body in bodies], example.await_lines(6 + len(bodies))[6:])


def transactions(example: Example) -> None:
    def bodies(topic: str) -> list[str]:
        return sorted(message["body"] for message in example.stored(topic))

    def await_decisions() -> None:
        example.wait(lambda: not example.cli.json("txn", "list"), "all transactions to be decided")

    (lines,) = java_blocks("transactions.md")
    example.start(lines, "Orders", queues=1)
    example.wait(lambda: "a book" in bodies("Orders"), "the commit")
    await_decisions()
    expect_equal({"a book", "a pen"}, set(bodies("RMQ_SYS_TRANS_HALF_TOPIC")))
    expect_equal(["a book"], bodies("Orders"))

    # Only the example's back-check can decide these.
    half = ["--property", "TRAN_MSG=true", "--property", "PGROUP=order-service"]
    example.cli.run("send", "Orders", *half, "--key", "order-1", "not reserved")
    example.cli.run("send", "Orders", *half, "--key", "order-2", "reserved")
    await_decisions()
    expect_equal(["a book", "reserved"], bodies("Orders"))


def delays(example: Example) -> None:
    (lines,) = java_blocks("delayed-messages.md")
    example.start(lines, "Reminders", queues=1)
    expect_equal(["by level", "by time"], sorted(example.await_lines(2)))

    # A slow start of the consumer would hide an early delivery. The time at which the topic got the message does not.
    waited_ms = {message["body"]: message["stored"] - message["born"] for message in example.stored("Reminders")}
    for body, delay_ms in {"by time": 3000, "by level": 5000}.items():
        if not delay_ms <= waited_ms[body] < 2 * delay_ms + 2000:
            raise AssertionError(f"`{body}` was delivered after {waited_ms[body]} ms, not {delay_ms}")


def by_sql(example: Example) -> None:
    lines, _ = java_blocks("filtering.md")
    expect_selection(example, lines, ["paid 12"], matching=["--tag", "paid", "--property", "price=11"])


def by_tag(example: Example) -> None:
    lines, subscription = java_blocks("filtering.md")
    lines = re.sub(r"consumer\.subscribe\(.*\n", subscription, lines)
    expect_selection(example, lines, ["open 12", "open 3"], matching=["--tag", "shipped"])


def expect_selection(example: Example, lines: str, selected: list[str], matching: list[str]) -> None:
    """`matching` has the flags of a further message. It ends the only queue, so the consumer has passed all others."""
    example.start(lines, "Sales", queues=1)
    example.await_lines(len(selected))
    expect_equal(4, len(example.stored("Sales")))

    example.cli.run("send", "Sales", *matching, "the last")
    example.wait(lambda: "the last" in example.printed(), "the last message")
    expect_equal([*selected, "the last"], sorted(example.printed()))
