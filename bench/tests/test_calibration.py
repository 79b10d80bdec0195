"""The fit of the calibration scenario."""
import unittest

from comparison import calibration


class FitTests(unittest.TestCase):
    def test_the_fit_recovers_the_costs_behind_exact_measurements(self) -> None:
        loads = [{"counts": [calls, 1, messages], "micros": 5 * calls + 1 + 2 * messages}
                 for calls in (2, 0.25, 0.03) for messages in (0, 2.2, 3.2)]

        self.assertEqual([round(cost, 3) for cost in calibration.fit(loads)], [5, 1, 2])
