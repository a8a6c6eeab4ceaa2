"""The clients, and the kinds of consumers that each has."""

from collections.abc import Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase

from harness import toolchain

PLAIN, ORDERED, PARENT = "Plain", "Ordered", "Chat"
TOPIC_OPTIONS = {PLAIN: [], ORDERED: ["--type", "fifo"], PARENT: ["--type", "lite"]}


@dataclass(frozen=True)
class Kind:
    name: str
    topic: str
    # The agent's operation that starts it, and the arguments that are true.
    operation: str
    flags: tuple[str, ...] = ()
    # For `group create`. Without any, the consumer creates its group.
    group_options: tuple[str, ...] = ()
    # The application receives and acknowledges.
    is_simple: bool = False
    # The client asks for each queue's end itself, after its start has returned.
    picks_offsets: bool = False
    # What `group explain` says of every such group.
    usual_causes: tuple[str, ...] = ()


PUSH = Kind("push", PLAIN, "push")
PULL = Kind("pull", PLAIN, "lite", picks_offsets=True)
ORDERLY = Kind("orderly", ORDERED, "push", flags=("orderly",))
BROADCASTING = Kind("broadcasting", PLAIN, "push", flags=("broadcast",), picks_offsets=True, usual_causes=("unknown",))
SIMPLE = Kind("simple", PLAIN, "simple", is_simple=True)
FIFO_PUSH = Kind("fifo-push", ORDERED, "push", group_options=("--orderly", "true"))
FIFO_SIMPLE = Kind("fifo-simple", ORDERED, "simple", group_options=("--orderly", "true"), is_simple=True)
LITE_PUSH = Kind("lite-push", PARENT, "litePush", group_options=("--lite", PARENT))
LITE_SIMPLE = Kind("lite-simple", PARENT, "liteSimple", group_options=("--lite", PARENT), is_simple=True)

REMOTING_KINDS = (PUSH, PULL, ORDERLY, BROADCASTING)
GRPC_KINDS = (PUSH, SIMPLE, FIFO_PUSH, FIFO_SIMPLE, LITE_PUSH, LITE_SIMPLE)


@dataclass(frozen=True)
class Library:
    name: str
    agent: str
    kinds: tuple[Kind, ...]
    is_remoting: bool = False


JAVA_REMOTING = Library("java-remoting", "remoting", REMOTING_KINDS, is_remoting=True)
JAVA = Library("java", "java", GRPC_KINDS)
LIBRARIES = [
    JAVA_REMOTING,
    Library("go-remoting", "go-remoting", REMOTING_KINDS, is_remoting=True),
    JAVA,
    Library("python", "python", GRPC_KINDS),
    Library("node", "node", (PUSH, SIMPLE, FIFO_PUSH, FIFO_SIMPLE, LITE_PUSH)),
    Library("go", "go", (SIMPLE, FIFO_SIMPLE)),
    Library("go-checkout", "go-checkout", GRPC_KINDS if toolchain.GO_CHECKOUT else ()),
]


@dataclass(frozen=True)
class Cell:
    library: Library
    kind: Kind

    @property
    def name(self) -> str:
        """Also the name of its group."""
        return f"{self.library.name}-{self.kind.name}"


ALL = [Cell(library, kind) for library in LIBRARIES for kind in library.kinds]


def matching(patterns: Sequence[str]) -> list[Cell]:
    return [cell for cell in ALL if any(fnmatchcase(cell.name, pattern) for pattern in patterns)]
