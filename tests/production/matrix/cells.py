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
ASSIGN = Kind("assign", PLAIN, "lite", flags=("allQueues",))
# The application names the queues and keeps the offsets.
OWN_OFFSETS = Kind("pull", PLAIN, "lite", flags=("ownOffsets",))
POP = Kind("pop", PLAIN, "push", flags=("assigned", "shortWaits"))
SIMPLE = Kind("simple", PLAIN, "simple", is_simple=True)
FIFO_PUSH = Kind("fifo-push", ORDERED, "push", group_options=("--orderly", "true"))
FIFO_SIMPLE = Kind("fifo-simple", ORDERED, "simple", group_options=("--orderly", "true"), is_simple=True)
LITE_PUSH = Kind("lite-push", PARENT, "litePush", group_options=("--lite", PARENT))
LITE_SIMPLE = Kind("lite-simple", PARENT, "liteSimple", group_options=("--lite", PARENT), is_simple=True)

REMOTING_KINDS = (PUSH, PULL, ORDERLY, BROADCASTING)
GRPC_PLAIN_KINDS = (PUSH, SIMPLE, FIFO_PUSH, FIFO_SIMPLE)
GRPC_KINDS = (*GRPC_PLAIN_KINDS, LITE_PUSH, LITE_SIMPLE)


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
    Library("node", "node", (*GRPC_PLAIN_KINDS, LITE_PUSH)),
    Library("go", "go", (SIMPLE, FIFO_SIMPLE)),
    Library("go-checkout", "go-checkout", GRPC_KINDS if toolchain.GO_CHECKOUT else ()),
]

JAVA_4_9_4 = Library("java-4.9.4", "remoting-4.9.4", (*REMOTING_KINDS, ASSIGN), is_remoting=True)
JAVA_5_5_1 = Library("java-5.5.1", "remoting-5.5.1", (*REMOTING_KINDS, ASSIGN, POP), is_remoting=True)
GO_RELEASE = Library("go-2.1.2", "go-release", REMOTING_KINDS, is_remoting=True)
CPP = Library("cpp", "cpp", (PUSH, OWN_OFFSETS, ORDERLY, BROADCASTING), is_remoting=True)
# The rows of the table of delivery.
RELEASED_LIBRARIES = [
    JAVA_4_9_4,
    Library("java-4.9.8", "remoting-4.9.8", (*REMOTING_KINDS, ASSIGN), is_remoting=True),
    JAVA_5_5_1,
    Library("spring", "spring", REMOTING_KINDS, is_remoting=True),
    GO_RELEASE,
    CPP,
    Library("grpc-java", "java", GRPC_PLAIN_KINDS),
    Library("grpc-python", "python", GRPC_PLAIN_KINDS),
    Library("grpc-node", "node", GRPC_PLAIN_KINDS),
    Library("grpc-go", "go", (SIMPLE, FIFO_SIMPLE)),
]


@dataclass(frozen=True)
class Cell:
    library: Library
    kind: Kind

    @property
    def name(self) -> str:
        return f"{self.library.name}-{self.kind.name}"


ALL = [Cell(library, kind) for library in LIBRARIES for kind in library.kinds]
RELEASED = [Cell(library, kind) for library in RELEASED_LIBRARIES for kind in library.kinds]


def matching(patterns: Sequence[str], cells: Sequence[Cell] = ALL) -> list[Cell]:
    return [cell for cell in cells if any(fnmatchcase(cell.name, pattern) for pattern in patterns)]
