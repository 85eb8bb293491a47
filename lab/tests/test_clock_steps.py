"""A step of the clock is a reason to repeat a failed run, and never to pass it."""

import contextlib
import io
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from lab.campaign.trial import Outcome, Result, repeat_while_spoiled


class ClockStepTests(unittest.TestCase):
    def conduct(self, *runs):
        """Each run is a step in seconds and an outcome. Returns the final outcome and the number of repeats."""
        remaining = iter(runs)
        clock = mock.Mock(**{"time.return_value": 1000, "monotonic.return_value": 0})

        def attempt():
            step, outcome = next(remaining)
            clock.monotonic.return_value += 60
            clock.time.return_value += 60 + step
            return Result(outcome)

        with (
            tempfile.TemporaryDirectory() as directory,
            mock.patch("lab.campaign.trial.time", clock),
            contextlib.redirect_stdout(io.StringIO()),
        ):
            result = repeat_while_spoiled(attempt, Path(directory) / "case")
        return result.outcome, len(result.repeats)

    def test_a_failure_during_a_step_is_repeated(self):
        self.assertEqual(self.conduct((43, Outcome.FAIL), (0, Outcome.PASS)), (Outcome.PASS, 1))
        self.assertEqual(self.conduct((-43, Outcome.FAIL), (0, Outcome.FAIL)), (Outcome.FAIL, 1))

    def test_other_results_stand(self):
        self.assertEqual(self.conduct((0.5, Outcome.FAIL)), (Outcome.FAIL, 0))
        self.assertEqual(self.conduct((43, Outcome.PASS)), (Outcome.PASS, 0))
