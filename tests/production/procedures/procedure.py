"""What a procedure declares, and the states in which it finds and leaves a cluster."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from enum import Enum, auto

from .operator import Operator
from .pages import Step


class State(Enum):
    """Each of the others differs from `PRODUCTION` in one way."""

    PRODUCTION = auto()
    LAST_RELEASE = auto()
    ONE_GROUP = auto()
    ONE_NODE = auto()
    WITHOUT_SECURITY = auto()
    WITH_STANDBY = auto()


@dataclass(frozen=True)
class Procedure:
    name: str
    action: Callable[[Operator], None]
    # It fails unless it has run each of these.
    steps: Sequence[Step]
    finds: State = State.PRODUCTION
    # With None, the next procedure gets new hosts.
    leaves: State | None = State.PRODUCTION
    # If it ends in an election, it runs once more for each of these hosts, which is slowed.
    slowed: Sequence[str] = ()
