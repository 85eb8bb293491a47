"""A step of the clock must not hide harm."""

import unittest

from lab.patching.harm.judge import is_spoiled_by_clock

PAUSE = "the report is wrong: writer paused 43.1 s, reported 0.0 s"


class ClockStepTests(unittest.TestCase):
    def test_a_step_explains_only_a_wrong_duration(self):
        self.assertTrue(is_spoiled_by_clock(43, [PAUSE]))
        self.assertFalse(is_spoiled_by_clock(43, [PAUSE, "the lost node was not fenced"]))
        self.assertFalse(is_spoiled_by_clock(43, []))
        self.assertFalse(is_spoiled_by_clock(0.5, [PAUSE]))
