"""Draws latency by percentile into the file that its argument names. harness/compare/steady.py writes the input.

The background is transparent, and the colours can be read on light and on dark pages.
"""

import json
import sys

from matplotlib import rcParams
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.ticker import FuncFormatter, LogLocator, NullLocator

GREY = "#7d8590"
COLOURS = {"metaq": "#2f81f7", "Apache": "#d9622b", "Kafka": "#a371f7", "NATS": "#2a9d6f"}
TICKS = {0.301: "p50", 1: "p90", 2: "p99", 3: "p99.9"}
# The least distance of two labels, as a share of the height.
LABEL_GAP = 0.07


def label_lines(axes: Axes, ends: dict[str, float]) -> None:
    """Names each line at its right end. A label moves up if it would touch the one below."""
    low, high = axes.get_ylim()
    gap = (high / low) ** LABEL_GAP
    height = 0.0
    for name, end in sorted(ends.items(), key=lambda item: item[1]):
        height = max(end, height * gap)
        axes.text(max(TICKS) + 0.04, height, name, color=COLOURS.get(name, GREY), va="center", weight="bold")


def main() -> None:
    figures = json.load(sys.stdin)
    rcParams.update({"font.size": 10, "text.color": GREY, "xtick.color": GREY, "ytick.color": GREY})
    # Text stays text, and the same figures give the same file.
    rcParams.update({"svg.fonttype": "none", "svg.hashsalt": "metaq"})
    figure = Figure(figsize=(6.4, 3.4))
    axes = figure.subplots()

    millis = {name: [time / 1000 for time in curve] for name, curve in figures["micros"].items() if curve}
    for name, curve in millis.items():
        axes.plot(figures["nines"], curve, color=COLOURS.get(name, GREY), linewidth=2)
    axes.set_title(figures["title"], loc="left", fontsize=10)
    axes.set_xlim(min(TICKS), max(TICKS))
    axes.set_xticks(list(TICKS), list(TICKS.values()))
    axes.set_yscale("log")
    axes.yaxis.set_major_locator(LogLocator(subs=(1, 3)))
    axes.yaxis.set_minor_locator(NullLocator())
    axes.yaxis.set_major_formatter(FuncFormatter(lambda value, _: f"{value:g} ms"))
    axes.tick_params(length=0)
    axes.grid(color=GREY, alpha=0.25)
    axes.spines[:].set_visible(False)

    label_lines(axes, {name: curve[-1] for name, curve in millis.items()})
    if absent := [name for name in figures["micros"] if name not in millis]:
        axes.set_xlabel(f"Did not hold this rate: {', '.join(absent)}", color=GREY)
    figure.savefig(sys.argv[1], transparent=True, bbox_inches="tight", metadata={"Date": None, "Creator": None})


if __name__ == "__main__":
    main()
