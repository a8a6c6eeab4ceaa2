"""How late each cell got its messages, as a table."""

import statistics

from harness.ledger import CALM_PHASES, TARGET_SECONDS, Phase

from .. import figures
from .clients import Clients

PHASES = [phase for phase in Phase if phase not in (Phase.OLD, Phase.EVENT)]


def table(clients: Clients) -> str:
    lines = []
    for cell in clients.consumers:
        ledger = clients.ledger(cell)
        failed = sum(who == cell.name for _, who, _ in clients.failures)
        counts = [len(ledger.owed), len(ledger.missing(*Phase)), ledger.repeated, failed]
        longest = [f"{max(delays):.2f}" if (delays := ledger.delays(phase)) else "-" for phase in PHASES]

        calm = ledger.delays(*CALM_PHASES)
        median = f"{statistics.median(calm):.3f}" if calm else "-"
        over_target = sum(delay > TARGET_SECONDS for delay in calm)
        lines.append([cell.name, *map(str, counts), *longest, median, f"{over_target} of {len(calm)}"])
    titles = ["cell", "owed", "missing", "repeated", "failed calls", *(f"{phase.value} (s)" for phase in PHASES)]
    return figures.table([*titles, "calm median (s)", f"calm over {TARGET_SECONDS} s"], lines)
