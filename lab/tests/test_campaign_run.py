"""What a run does after harm, how far the judge says that harm reached, and what an exception in a thread does."""

import threading
import time
import unittest
from pathlib import Path
from unittest import mock

from lab.campaign import run
from lab.campaign.cluster import Stack
from lab.campaign.plan import parse
from lab.campaign.shrink import shrink
from lab.judge import Finding, Kind, Verdict
from lab.tests.test_judge import JudgeCase

PLAN = parse("cluster; upgrade 3; firewall 3 in; repair; upgrade 2")


class PerformanceTests(unittest.TestCase):
    def performance(self, harm):
        """`harm` has the kind of finding that the checkpoint after so many steps adds."""
        performance = run.Performance(mock.MagicMock(healthy=[]), Path("unused"), [])
        performance._take = lambda step, is_advised: performance.steps.append(step)
        findings = []

        def judge(_):
            if kind := harm.get(len(performance.steps)):
                findings.append(Finding("check", kind, time.time() + 1e-6, "text"))
            return Verdict(tuple(findings), None)

        self.recovery = mock.Mock()
        self.enterContext(
            mock.patch.multiple(
                run, judge=judge, settle=mock.Mock(), observe=mock.Mock(), observe_recovery=self.recovery
            )
        )
        return performance

    def test_a_campaign_goes_on_after_harm_but_not_after_damage(self):
        for kind, stops_at_harm, taken in ((Kind.HARM, False, 4), (Kind.HARM, True, 2), (Kind.DAMAGE, False, 2)):
            performance = self.performance({2: kind})
            self.assertFalse(performance.perform(PLAN.steps, stops_at_harm))
            self.assertEqual(performance.steps, list(PLAN.steps[:taken]))

    def test_recovery_is_observed_wherever_doubtful_harm_is_new(self):
        self.performance({2: Kind.DOUBT, 3: Kind.DOUBT}).perform(PLAN.steps, stops_at_harm=False)
        self.assertEqual(self.recovery.call_count, 2)

    def test_a_control_is_observed_where_the_original_was(self):
        performance = self.performance({1: Kind.HARM})
        performance.repeat(run.Run(Verdict((), None), PLAN, Stack.OLD, frozenset({1, 3})))
        self.assertEqual(performance.checkpoints, {1, 3, 4})

    def test_a_bug_in_a_thread_is_raised(self):
        def fail_in_a_thread(error):
            with mock.patch("threading.excepthook"), run.watching_threads(mock.Mock()):
                thread = threading.Thread(target=mock.Mock(side_effect=error))
                thread.start()
                thread.join()

        fail_in_a_thread(OSError("disk full"))
        self.assertRaises(KeyError, fail_in_a_thread, KeyError("time"))

    def test_shrinking_skips_shapes_that_cannot_exist(self):
        plan = parse("cluster pacemaker postgresql noise")
        shrunk = shrink(plan, lambda candidate: candidate.shape.postgresql, budget=20)
        self.assertEqual(shrunk, parse("cluster pacemaker postgresql"))


class ExtentTests(JudgeCase):
    def test_a_partition_harms_its_smaller_side_until_it_is_observed(self):
        self.isolate_node3()
        lost = [finding for finding in self.verdict().findings if finding.check == "healthy-node-lost"]
        self.assertEqual({finding.nodes for finding in lost}, {frozenset({3})})
        self.assertEqual(max(finding.seconds for finding in lost), 3)

    def test_findings_that_are_folded_keep_all_their_nodes(self):
        for node in (1, 2):
            self.event(9, "managed", node=node, value=True)
            self.event(20 + node, "fence", node=node, by=3)
        (fenced,) = [finding for finding in self.verdict().findings if finding.check == "healthy-node-fenced"]
        self.assertEqual(fenced.nodes, {1, 2})
