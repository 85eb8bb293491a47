"""The judge of harmful patch runs objects to each wrong ending."""

import unittest
from dataclasses import replace

from lab.patching.harm.cases import CASES
from lab.patching.harm.judge import Facts, check

RETREAT = Facts(
    updated=[2],
    status=1,
    result={"interruptions": [{"resource": "db", "seconds": 9}]},
    clients={"db": [(10, 1), (12, 2), (20, 1)]},
    lost=[],
    standby=5,
    end=21,
)


class HarmJudgeTests(unittest.TestCase):
    def findings(self, case, **changes):
        return " ".join(check(CASES[f"harm-{case}"], replace(RETREAT, **changes)))

    def test_a_retreat_passes(self):
        self.assertEqual(self.findings("monitor"), "")

    def test_each_wrong_ending_is_found(self):
        for words, changes in {
            "reached the nodes": {"updated": [2, 1]},
            "exited with 0": {"status": 0},
            "writes are lost": {"lost": [12]},
            "down at the end": {"end": 40},
            "left on the updated": {"clients": {"db": [(20, 2)]}},
            "waited 8.0 s": {"result": {}},
        }.items():
            self.assertIn(words, self.findings("monitor", **changes))

    def test_a_harm_that_shows_early_moves_nothing(self):
        self.assertIn("was moved", self.findings("probe"))

    def test_a_lost_peer_excuses_only_the_writes_since_the_standby(self):
        self.assertEqual(self.findings("lost-peer", lost=[6]), "")
        self.assertIn("writes are lost", self.findings("lost-peer", lost=[4]))
