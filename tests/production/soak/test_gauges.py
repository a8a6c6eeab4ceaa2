"""The soak's check of growth rejects leaks, and accepts a spike."""

import unittest
from collections.abc import Callable
from unittest.mock import Mock

from .gauges import GAUGES, Gauges

SAMPLES = 720


def check(value: Callable[[int], float]) -> None:
    gauges = Gauges(Mock())
    gauges.samples = [[[value(sample)] * (len(GAUGES) + 1)] for sample in range(SAMPLES)]
    gauges.check_growth()


class Growth(unittest.TestCase):
    def test_a_node_that_rebuilds_its_queues_is_no_leak(self) -> None:
        check(lambda sample: 322 if 600 <= sample < 604 else 210)

    def test_a_steady_leak_fails(self) -> None:
        self.assertRaises(AssertionError, check, lambda sample: 210 + sample / 8)

    def test_a_leak_in_the_last_minute_fails(self) -> None:
        self.assertRaises(AssertionError, check, lambda sample: 322 if sample >= SAMPLES - 12 else 210)

    def test_growing_peaks_over_a_level_floor_fail(self) -> None:
        self.assertRaises(AssertionError, check, lambda sample: 210 + (sample if sample % 10 == 0 else 0))
