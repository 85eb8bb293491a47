"""The comparison with pure Pacemaker measures what a fault has cost, and excuses only what the control suffered."""

import math
import unittest

from lab.bridged.comparison import cases
from lab.bridged.judge.evidence import Evidence, Line, Write
from lab.bridged.judge.harm import Harm
from lab.bridged.plan import parse

END = 100
CONTROL = Harm(stopped=0, failover=25, fences=1, healthy_fenced=0)


def harm(web, mail, fenced=(3,), traffic=None):
    """node3 fails at second 10. An instance is its node, its first second, and its last."""
    journal = [{"time": 10, "event": "fault", "nodes": [3]}, {"time": END, "event": "watched"}]
    journal += [{"time": 30, "event": "fence", "node": node} for node in fenced]
    writes = {
        name: [Write(time, node, first) for node, first, last in instances for time in range(first, last + 1)]
        for name, instances in (("web", web), ("mail", mail))
    }
    return Harm.of(Evidence(journal, traffic or {}, writes, ""))


class MeasureTests(unittest.TestCase):
    def test_a_failover_beside_a_service_that_runs_on(self):
        self.assertEqual(harm([(3, 0, 10), (2, 35, END)], [(2, 0, END)]), CONTROL)

    def test_a_healthy_service_that_restarts_moves_or_ends(self):
        web = [(3, 0, END)]
        self.assertEqual(harm(web, [(2, 0, 20), (2, 21, END)]).stopped, 1)
        self.assertEqual(harm(web, [(2, 0, 20), (1, 22, END)]).stopped, math.inf)
        self.assertEqual(harm(web, [(2, 0, 90)]).stopped, math.inf)

    def test_a_service_that_does_not_stay_up_has_not_failed_over(self):
        mail = [(2, 0, END)]
        self.assertEqual(harm([(3, 0, 10)], mail).failover, math.inf)
        self.assertEqual(harm([(3, 0, 10), (2, 35, 50)], mail).failover, math.inf)

    def test_fences_are_counted(self):
        measured = harm([(2, 0, END)], [(2, 0, END)], fenced=(3, 3, 1))
        self.assertEqual(measured, Harm(stopped=0, failover=None, fences=3, healthy_fenced=1))

    def test_only_a_silence_between_healthy_nodes_counts(self):
        def silence(*times):
            received = {1: (2, times), 2: (1, range(END)), 3: (1, ())}
            traffic = {
                node: [Line(time, "message", [str(sender)]) for time in moments]
                for node, (sender, moments) in received.items()
            }
            return harm([(2, 0, END)], [(2, 0, END)], traffic=traffic).silence

        self.assertEqual(silence(*range(END)), 1)
        self.assertEqual(silence(*range(13), *range(40, END)), 28)
        self.assertEqual(silence(*range(13)), math.inf)
        self.assertEqual(silence(), math.inf)


class ComparisonTests(unittest.TestCase):
    def test_a_failover_may_be_15_seconds_later(self):
        self.assertFalse(list(Harm(0, 40, 1, 0).beyond([CONTROL])))

    def test_each_further_harm_is_found(self):
        for worse in (
            Harm(1, 25, 1, 0),
            Harm(0, 41, 1, 0),
            Harm(0, math.inf, 1, 0),
            Harm(0, 25, 2, 0),
            Harm(0, 25, 1, 1),
            Harm(0, 25, 0, 0),
            Harm(0, 25, 1, 0, silence=16),
            Harm(0, 25, 1, 0, silence=math.inf),
        ):
            with self.subTest(worse):
                self.assertEqual(len(list(worse.beyond([CONTROL]))), 1)
                self.assertFalse(list(worse.beyond([CONTROL, worse])))

    def test_a_control_that_stalls_excuses_one_fence_of_the_faulty_node(self):
        stalled = [Harm(0, math.inf, 0, 0, silence=math.inf)]
        self.assertFalse(list(CONTROL.beyond(stalled)))
        self.assertTrue(list(Harm(0, 25, 2, 0).beyond(stalled)))
        self.assertTrue(list(Harm(0, 25, 1, 1).beyond(stalled)))

    def test_without_a_control_nothing_passes(self):
        self.assertTrue(list(CONTROL.beyond([])))

    def test_each_case_has_a_script_and_a_control_without_a_bridge(self):
        for case in cases():
            self.assertEqual(parse(str(case.plan)), case.plan)
            control = case.control.plan.shape
            self.assertEqual(control.nodes, case.plan.shape.nodes)
            self.assertEqual(control.upgraded, 0 if case.name.startswith("1+2-legacy") else control.nodes)
