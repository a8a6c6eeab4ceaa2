"""The groups, their members, and the causes that docs/reference/causes.md promises for each."""

from dataclasses import dataclass

from ..security.scene import secret

APP = "app"  # may send and consume everything
POISON = "poison"  # the body of one message in Steady
EVERY_BODY = ""
QUEUES = 16

# Queues at each of the two masters.
TOPICS = {
    "Steady": 8,  # 4 messages a second with the tag `paid`; at the start one poison, and one with the tag `rare`
    "Trickle": 8,  # a message every 2 s, and one with the tag `rare`
    "Narrow": 2,  # 4 a second
    "Hot": 8,  # 4 a second to one queue, and one every 2 s to the others
    "Backlog": 8,  # 6,000 at the start
    "Paid": 8,  # 200 with the tag `paid`
    "Mixed": 8,  # one with the tag `mine`, and then 100 with another
    "Rotated": 8,  # as Trickle; a gRPC client with a wrong secret asks for it
    "Guarded": 8,  # as Trickle; a gRPC client without a right asks for it
}

# The arguments of `acl grant`, after the user's name.
RIGHTS = {
    APP: ["Pub,Sub Topic:* Group:*"],
    "disabled": ["Sub Topic:* Group:*"],
    "rotated": ["Sub Topic:* Group:*"],
    "limited": ["Sub Group:*"],
    "denied": ["Sub Topic:* Group:*", "Sub Topic:Trickle --deny"],
    "distant": ["Sub Group:*", "Sub Topic:Trickle --from 10.0.0.0/8"],
}


class Member:
    """A consumer. Its `agent` is "remoting", "java", "python", or "second": another remoting process."""

    def __init__(self, agent: str = "remoting", kind: str = "push", **arguments: object) -> None:
        self.agent = agent
        self.kind = kind
        self.arguments = arguments


@dataclass(frozen=True)
class Case:
    group: str
    topic: str
    members: list[Member]
    # Each sample has to have these causes, and may have only those in `also` besides. Both are separated by spaces.
    causes: str = ""
    also: str = ""
    # The findings have to contain each of these texts.
    names: tuple[str, ...] = ()
    # The group has offsets in the topic before a member starts.
    has_offsets: bool = False
    # The flags of `group create`.
    settings: str = ""


def login(user: str) -> dict[str, str]:
    return {"user": user, "secret": secret(user)}


def refused(group: str, topic: str, member: Member, cause: str, *names: str) -> Case:
    """It is also true that such a group has no member."""
    return Case(group, topic, [member], cause, also="noMember", names=names, has_offsets=True)


HEALTHY = [
    Case("healthy-push", "Steady", [Member(), Member()]),
    Case("healthy-orderly", "Steady", [Member(orderly=True)]),
    Case("healthy-rare-tag", "Trickle", [Member(filter="rare")]),
    Case("lite-rare-tag", "Steady", [Member(kind="lite", filter="rare")]),
    Case("healthy-java-push", "Trickle", [Member("java")]),
    Case("healthy-java-rare-tag", "Trickle", [Member("java", filter="rare")]),
    Case("healthy-java-simple", "Trickle", [Member("java", "simple", pauseMs=0)]),
    Case("healthy-python-push", "Steady", [Member("python")]),
    Case("healthy-python-simple", "Trickle", [Member("python", "simple", pauseMs=0)]),
    Case("healthy-beside-wrong-secret", "Rotated", [Member()]),
    Case("healthy-beside-no-right", "Guarded", [Member()]),
    Case("healthy-trickle", "Trickle", [Member(instance="shared")]),
]

# No listener of these fails or hangs.
BUSY = [
    Case("backlog", "Backlog", [Member(threads=20, pauseMs=2000)], "slowConsumers"),
    Case("orderly-4-queues", "Narrow", [Member(orderly=True, threads=1, pauseMs=600)], "slowConsumers"),
    Case("orderly", "Steady", [Member(orderly=True, threads=1, pauseMs=600)], "slowConsumers"),
    Case("python-push", "Steady", [Member("python", threads=1, pauseMs=1500)], "slowConsumers"),
    Case("simple", "Steady", [Member("java", "simple", pauseMs=1500)], "slowConsumers"),
    Case("hot-queue", "Hot", [Member(orderly=True, pauseMs=600)], "hotQueue", also="slowConsumers"),
    Case("idle-members", "Steady", [Member(threads=1, pauseMs=10_000)] * (QUEUES + 1), "idleMembers", "slowConsumers"),
]

TROUBLED = [
    Case("dead-letters", "Trickle", [Member(fails=EVERY_BODY, retries=0)], "deadLetters"),
    Case("left-topic", "Steady", [Member(topic="Stedy")], "noTopic leftTopic", names=("Stedy", "Steady")),
    # This client knows no broker. The next one does, because it shares its instance with a healthy group.
    # A client without any route reaches no broker, so no broker can know its topic.
    Case("no-topic", "Steady", [Member(topic="Nowhere")], "unknown", names=("topic list",)),
    Case("no-topic-shared", "Steady", [Member(topic="Nowhere", instance="shared")], "noTopic", names=("Nowhere",)),
    Case("never-receives", "Steady", [Member("java", "simple")], "neverRead"),
    refused("secret", "Trickle", Member(user="rotated", secret="old"), "loginRefused", "rotated", "127.0.0.1"),
    refused("python-secret", "Rotated", Member("python", user="rotated", secret="old"), "loginRefused", "rotated"),
    refused("disabled", "Trickle", Member("remoting", "push", **login("disabled")), "loginRefused", "127.0.0.1"),
    refused("no-credentials", "Trickle", Member(user=None), "loginRefused", "127.0.0.1"),
    refused("python-right", "Guarded", Member("python", "push", **login("limited")), "missingRight", "limited"),
    refused("deny", "Trickle", Member("remoting", "push", **login("denied")), "missingRight", "Deny"),
    refused("address", "Trickle", Member("remoting", "push", **login("distant")), "missingRight", "10.0.0.0/8"),
    Case("hung", "Steady", [Member(hangs=EVERY_BODY)], "stuckMember"),
    Case("one-broker", "Trickle", [Member("second", unreachable="broker-b")], "noMember", names=("broker-b",)),
    Case("comma", "Paid", [Member(filter="paid,open")], "filterMatchesNothing", names=("paid,open",)),
    Case("own-tag", "Mixed", [Member(filter="mine", hangs=EVERY_BODY)], "stuckMember"),
    Case("one-id", "Trickle", [Member(instance="twin"), Member("second", instance="twin")], "sameClientId"),
    Case("hung-push", "Trickle", [Member(hangs=EVERY_BODY)], "stuckMember"),
    Case("hung-message", "Steady", [Member(hangs=POISON)], "stuckMember"),
    Case("hung-java-push", "Trickle", [Member("java", hangs=EVERY_BODY)], "stuckMember"),
    Case("hung-java-message", "Steady", [Member("java", hangs=POISON)], "stuckMember"),
    Case("hung-python-push", "Trickle", [Member("python", held=True)], "stuckMember"),
    Case("orderly-fails", "Steady", [Member(orderly=True, fails=POISON)], "orderedQueue"),
    Case("orderly-hangs", "Steady", [Member(orderly=True, hangs=POISON)], "orderedQueue"),
    Case("unowned-queues", "Steady", [Member(queues=QUEUES - 4)], "unownedQueues"),
    Case("subscriptions", "Trickle", [Member(filter="paid"), Member(filter="paid || rare")], "subscriptions"),
    Case("retries", "Trickle", [Member(fails=EVERY_BODY)], "retries"),
    Case("pop-retries", "Trickle", [Member("java", fails=EVERY_BODY)], "retries"),
    Case("pop-dead-letters", "Trickle", [Member("java", fails=EVERY_BODY)], "deadLetters", settings="--retries 0"),
    Case("switched-off", "Trickle", [Member()], "switchedOff", has_offsets=True, settings="--consume false"),
    Case("no-member", "Trickle", [], "noMember", has_offsets=True),
    Case("pop-no-member", "Trickle", [], "noMember"),  # its member leaves after one message
    Case("broadcast", "Trickle", [Member(broadcast=True)], "unknown"),
]

ALL = HEALTHY + BUSY + TROUBLED

# What `message explain` has to say of an early message in Trickle: pulling groups on the left, POP on the right.
STATES = {
    "notReached": ("no-member", "pop-no-member"),
    "inFlight": ("hung-push", "hung-java-push"),
    "filteredOut": ("healthy-rare-tag", "healthy-java-rare-tag"),
    "waitsForRetry": ("retries", "pop-retries"),
    "deadLetter": ("dead-letters", "pop-dead-letters"),
    "passed": ("healthy-trickle", "healthy-java-push"),
    "unknown": ("broadcast",),
}
