"""How long the clients of the run `lite` waited."""

import itertools

from .. import figures
from .traffic import LiteTraffic


def table(traffic: LiteTraffic, events: dict[str, float], end: float) -> str:
    """Each event has a column, which covers the time until the next one."""
    spans = list(itertools.pairwise([*events.values(), end]))
    acknowledged = traffic.acknowledged()

    def failed(who: str) -> str:
        return str(sum(who == whose for _, whose, _ in traffic.failures))

    def pauses(times: list[float]) -> list[str]:
        return [f"{figures.longest_pause(times, *span).value:.1f}" for span in spans]

    lines = []
    for sender in traffic.senders:
        sdk = sender.client.agent.name
        lines.append([f"{sdk} producer", "sends stop", *pauses(list(sender.acknowledged.values())), failed(sdk), ""])
    for group in traffic.groups:
        first = traffic.first_deliveries(group)
        repeated = str(len(traffic.deliveries(group)) - len(first))
        lines.append([group, "consumption stops", *pauses(list(first.values())), failed(group), repeated])

        # One name can wait while the others go on.
        delays = [(at, first.get(body, end) - at) for body, at in acknowledged.items()]
        longest = (
            max((delay for at, delay in delays if begin <= at + delay < until), default=0) for begin, until in spans
        )
        lines.append(["", "longest delay", *(f"{delay:.1f}" for delay in longest), "", ""])
    return figures.table(["client", "seconds", *events, "failed calls", "repeated"], lines)
