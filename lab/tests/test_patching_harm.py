"""The judge of harmful patch runs objects to each wrong ending."""

import math
import unittest
from dataclasses import replace

from lab.patching.harm.cases import CASES, DRAWN, draw
from lab.patching.harm.judge import Facts, check, check_switchovers, check_web, switchover_pauses
from lab.patching.strikes.standby import check_last_words


def report(**item):
    return {"interruptions": [{"resource": "writer", **item}]}


RETREAT = Facts(
    updated=[2],
    statuses=[1, 0],
    result=report(start=12, end=21),
    clients={"writer": [(11.75, 1), (12, 2), (20, 1)]},
    lost=[],
    excused=math.inf,
    end=21,
    retreat_delay=3,
)


class HarmJudgeTests(unittest.TestCase):
    def findings(self, case, **changes):
        return " ".join(check(replace(CASES[f"harm-{case}"], is_measured=True), replace(RETREAT, **changes)))

    def test_a_node_that_cannot_fence_must_be_in_standby(self) -> None:
        self.assertIn("standby", self.findings("fence-device"))
        self.assertNotIn("standby", self.findings("fence-device", standby=(2,)))

    def test_a_web_server_must_return_in_time_and_first(self) -> None:
        database = [(0.0, 1), (5, 2), (30, 2), (35, 1)]
        self.assertEqual(list(check_web(10, [10, 22], [(9, 1), (24, 1)], database)), [])
        self.assertIn("failed for 24 s", str(list(check_web(10, [0, 22], [(24, 1)], database))))
        self.assertIn("failed for inf", str(list(check_web(10, [10], [(9, 1)], database))))
        self.assertIn("database", str(list(check_web(10, [25, 31], [(32, 1)], database))))
        self.assertTrue(list(check_web(None, [10], [(11, 1)], database)))

    def test_the_last_words_after_a_fence(self) -> None:
        self.assertEqual(list(check_last_words({"summary": "node2 was fenced at 10:00:00"}, "finish run")), [])
        stale = {"seen": [{"text": "corosync does not run on this node: start it"}]}
        self.assertEqual(len(list(check_last_words(stale, "apply run --accept lost-node"))), 3)

    def test_a_retreat_passes(self):
        self.assertEqual(self.findings("monitor"), "")

    def test_each_wrong_ending_is_found(self):
        for words, changes in {
            "reached the nodes [2, 1]": {"updated": [2, 1]},
            "reached the nodes []": {"updated": []},
            "exited with 0": {"statuses": [0]},
            "advised commands": {"statuses": [1, 2]},
            "writes are lost": {"lost": [12]},
            "down at the end": {"end": 40},
            "too late": {"retreat_delay": 5.1},
            "no retreat": {"retreat_delay": None},
            "left on an updated": {"clients": {"writer": [(20, 2)]}},
            "reported 0.0 s": {"result": {"interruptions": []}},
            "reported 5.0 s": {"result": report(start=15, end=20)},
            "reported 11.0 s": {"result": report(start=10, end=21)},
        }.items():
            self.assertIn(words, self.findings("monitor", **changes))

    def test_unknown_excuses_only_the_pause_that_it_overlaps(self):
        self.assertEqual(self.findings("monitor", result=report(start=19, end=20, isObserved=False)), "")
        self.assertIn("report is wrong", self.findings("monitor", result=report(start=1, end=2, isObserved=False)))

    def test_a_named_case_fails_for_a_gap_between_two_rows(self):
        rows = [{"resource": "writer", "start": start, "end": start + 1} for start in (12, 19)]
        facts = replace(RETREAT, result={"interruptions": rows})
        self.assertIn("report is wrong", "".join(check(CASES["harm-monitor"], facts)))

    def test_a_lost_node_must_be_announced_promptly(self):
        self.assertEqual(self.findings("monitor", announcement_delay=9), "")
        self.assertIn("announced too late", self.findings("monitor", announcement_delay=40))

    def test_a_harm_that_shows_early_moves_nothing(self):
        self.assertIn("was moved", self.findings("probe"))

    def test_a_stop_for_another_reason_is_found(self):
        quiet = {"clients": {"writer": [(20.75, 1), (21, 1)]}}
        self.assertEqual(self.findings("enabled-unit", result={"seen": [{"text": "shop.service"}]}, **quiet), "")
        self.assertIn("not named", self.findings("enabled-unit", result={"summary": "no quorum"}, **quiet))

    def test_a_harmless_update_raises_no_hold(self):
        self.assertEqual(self.findings("nothing", updated=[2, 1], statuses=[0]), "")
        self.assertIn("exited with 1", self.findings("nothing", updated=[2, 1]))
        self.assertIn("reached the nodes", self.findings("nothing", statuses=[0]))

    def test_a_lost_peer_excuses_only_the_writes_since_the_standby(self):
        self.assertEqual(self.findings("lost-peer", lost=[6], excused=5), "")
        self.assertIn("writes are lost", self.findings("lost-peer", lost=[4], excused=5))

    def test_a_slow_or_a_further_switchover_is_found(self):
        self.assertEqual(switchover_pauses([(0, 1), (2.25, 2), (9, 2), (12.25, 1)]), [2, 3])
        self.assertEqual(list(check_switchovers(1, [2, 2.3])), [])
        self.assertIn("1.50 times", next(check_switchovers(1, [2, 3])))
        self.assertIn("3 switchovers", next(check_switchovers(1, [2, 2, 2])))

    def test_the_seeds_draw_every_update_on_both_sizes(self):
        self.assertEqual(len({(harm.name, harm.layout.nodes) for harm in map(draw, range(500))}), 2 * len(DRAWN))
