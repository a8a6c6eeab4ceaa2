"""The checks: one wait serves all groups, which are then sampled three times."""

import json
import re
import sys
import time
import urllib.request
from base64 import b64encode
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import asdict, dataclass
from functools import partial
from pathlib import Path
from typing import Any

from ..report import Report
from ..sdk.scene import expect_equal, name_of
from ..security.scene import ADMIN, expect, secret
from . import cases, messages
from .cases import Case
from .scene import Scene

NAME = "explain"
WAIT_SECONDS = 90
SAMPLES = 3
SAMPLE_SECONDS = 10


@dataclass
class Sample:
    time: str
    explain: dict[str, Any]
    lag: list[dict[str, Any]]

    def causes(self) -> set[str]:
        return {finding["cause"] for finding in self.explain["findings"]}


Samples = dict[str, list[Sample]]


def run(report: Report, binary: Path, directory: Path) -> None:
    check = partial(report.run, "metaq", NAME)
    with ExitStack() as stack:
        scene = Scene(binary, directory, stack)
        scene.define()
        parcel = scene.play()
        time.sleep(WAIT_SECONDS)
        samples = take_samples(scene)

        for case in cases.ALL:
            check(case.group, partial(judge, case, samples[case.group]))
        for figure in (
            no_false_forecast,
            size_of_unread_topic,
            lag_of_both_brokers,
            lag_of_own_tag,
        ):
            check(name_of(figure), partial(figure, samples))
        for live in (rates_of_groups, lag_metric_of_own_tag, all_groups):
            check(name_of(live), partial(live, scene))
        for name, action in messages.checks(scene, parcel):
            check(f"message-{name}", action)
        check("load", lambda: expect_equal(scene.problems, [], "failed sends and receives"))
    print(f"{NAME}: {score(samples)}", file=sys.stderr)


def take_samples(scene: Scene) -> Samples:
    """Also writes them to `samples.json`, as the evidence for a check that fails."""

    def sample(group: str) -> Sample:
        now = time.strftime("%H:%M:%S")
        return Sample(now, scene.json("group", "explain", group), scene.json("group", "lag", group))

    samples: Samples = {case.group: [] for case in cases.ALL}
    began = time.monotonic()
    with ThreadPoolExecutor(2) as pool:
        for number in range(SAMPLES):
            time.sleep(max(began + number * SAMPLE_SECONDS - time.monotonic(), 0))
            for group, taken in zip(samples, pool.map(sample, samples), strict=True):
                samples[group].append(taken)
    (scene.directory / "samples.json").write_text(json.dumps(samples, default=asdict, indent=1))
    return samples


def wrong(case: Case, sample: Sample) -> set[str]:
    return sample.causes() - {*case.causes.split(), *case.also.split()}


def missing(case: Case, sample: Sample) -> set[str]:
    return set(case.causes.split()) - sample.causes()


def judge(case: Case, samples: list[Sample]) -> None:
    for sample in samples:
        said = f"at {sample.time}: {sample.explain['summary']}"
        extra = sorted(wrong(case, sample))
        absent = sorted(missing(case, sample))
        expect(not extra and not absent, f"wrong causes {extra}, missing ones {absent} {said}")
        for text in case.names:
            expect(text in json.dumps(sample.explain["findings"]), f"no finding names {text} {said}")
        is_ok = sample.explain["state"] == "ok"
        expect(is_ok == (not case.causes), f"the state is {sample.explain['state']} {said}")


def score(samples: Samples) -> str:
    counts: Counter[str] = Counter()
    for case in cases.ALL:
        counts["wrong"] += any(wrong(case, sample) for sample in samples[case.group])
        if case.causes:
            counts["missed" if any(missing(case, sample) for sample in samples[case.group]) else "found"] += 1
    return (
        f"{counts['found']} troubled groups have their cause in each sample, and {counts['missed']} do not; "
        f"{counts['wrong']} of all {len(cases.ALL)} groups have a wrong finding"
    )


def no_false_forecast(samples: Samples) -> None:
    """These groups are slower than their producers."""
    for group in ("orderly-4-queues", "orderly", "python-push", "simple"):
        for sample in samples[group]:
            expect("will catch up" not in json.dumps(sample.explain), f"{group} will catch up, at {sample.time}")


def size_of_unread_topic(samples: Samples) -> None:
    """A group has no lag before its first read has chosen where it begins, so the finding has the topic's messages."""
    for sample in samples["never-receives"]:
        counted = sample.explain["findings"][0]["sentences"]["evidence"][0]["values"][0]["messages"]
        expect(counted > 100, f"the finding counts {counted} messages at {sample.time}")


def lag_of_both_brokers(samples: Samples) -> None:
    for sample in samples["one-broker"]:
        unread = [row for row in sample.lag if row["broker"] == "broker-b" and row["topic"] == "Trickle"]
        expect_equal(len(unread), cases.TOPICS["Trickle"], "rows of broker-b")
        expect(all(row["lag"] > 0 for row in unread), f"each queue of broker-b has a lag: {unread}")


def lag_of_own_tag(samples: Samples) -> None:
    for sample in samples["own-tag"]:
        expect_equal(sum(row["lag"] for row in sample.lag), 1, "the lag in `group lag`")
        expect_equal(sample.explain["lag"], 1, "the lag in `group explain`")


def lag_metric_of_own_tag(scene: Scene) -> None:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    # Only a login gets the names of groups.
    opener.addheaders = [("Authorization", "Basic " + b64encode(f"{ADMIN}:{secret(ADMIN)}".encode()).decode())]
    series = r'^rocketmq_consumer_lag_messages\{.*"own-tag".*\} (\S+)'
    lag = 0.0
    for broker in scene.brokers.values():
        with opener.open(f"http://127.0.0.1:{broker.settings['metricsPromExporterPort']}/metrics", timeout=30) as page:
            lag += sum(map(float, re.findall(series, page.read().decode(), re.MULTILINE)))
    expect_equal(lag, 1, "rocketmq_consumer_lag_messages")


def rates_of_groups(scene: Scene) -> None:
    rates = {row["group"]: row["consumedPerSecond"] for row in scene.json("group", "list")}
    expect_equal(rates["hung"], 0, "the rate of a hung listener")
    # Offsets move in steps, so a rate may be off by a third.
    for group, finished in {"backlog": 10, "healthy-push": 4, "hung-message": 4}.items():
        expect(abs(rates[group] - finished) <= finished / 3, f"{group} finishes {finished}/s, not {rates[group]}")


def all_groups(scene: Scene) -> None:
    """Without a name, the command lists the troubled groups, and no healthy one."""
    listed = {row["group"] for row in scene.json("group", "explain")}
    expect_equal(sorted(listed & {case.group for case in cases.HEALTHY}), [], "healthy groups in the list")
    troubled = {case.group for case in cases.ALL if case.causes not in ("", "unknown")}
    expect_equal(sorted(troubled - listed), [], "troubled groups that the list lacks")
