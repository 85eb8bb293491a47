"""The cases of the regression suite, and how a run becomes their result."""

import contextlib
import io
import tempfile
import unittest
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

from lab.campaign.cluster import Stack
from lab.campaign.plan import parse
from lab.campaign.run import Run
from lab.campaign.trial import Outcome, Result
from lab.judge import Finding, Kind, Verdict
from lab.regressions import alerts, guard
from lab.regressions.__main__ import _attempt
from lab.regressions.case import Case, Each, Stage, Steadily, UnmetError
from lab.regressions.suite import cases


def steps_of(case):
    assert isinstance(case.sequel, Steadily)
    return parse(f"{case.script}; {case.sequel.script}").steps[len(case.plan.steps) :]


class SuiteTests(unittest.TestCase):
    def test_every_case_has_its_own_name_and_a_valid_script(self):
        names = [case.name for case in cases(100)]
        self.assertEqual(len(names), len(set(names)))
        for case in cases(100):
            self.assertTrue(
                steps_of(case) if isinstance(case.sequel, Steadily) else case.plan.steps or case.sequel, case.name
            )

    def test_the_crashes_add_up_and_hit_only_relays_that_exist(self):
        for count in (1, 10, 21, 100):
            self.assertEqual(sum(len(steps_of(case)) for case in guard.crashes(count)), count)
        for case in guard.crashes(100):
            self.assertEqual({step.nodes[0] for step in steps_of(case)}, {step.nodes[0] for step in case.plan.steps})


class ResultTests(unittest.TestCase):
    def conduct(self, kinds=(), spoiled=None, is_unmet=False):
        def run(plan, stack, _, directory, sequel):
            directory.mkdir()
            sequel(SimpleNamespace(cluster=None))
            return Run(Verdict(tuple(Finding("check", kind, 1, "text") for kind in kinds), spoiled), plan, Stack.OLD)

        case = Case("case", "cluster", mock.Mock(side_effect=UnmetError("claim") if is_unmet else None))
        with tempfile.TemporaryDirectory() as directory, mock.patch("lab.regressions.case.run", run):
            outcome = case.conduct(mock.Mock(), Path(directory, "case"), keeps=False).outcome
            self.assertEqual(Path(directory, "case").exists(), outcome is not Outcome.PASS)
        return outcome

    def test_any_finding_or_unmet_expectation_fails(self):
        self.assertIs(self.conduct(), Outcome.PASS)
        self.assertIs(self.conduct(is_unmet=True), Outcome.FAIL)
        for kind in Kind:
            self.assertIs(self.conduct([kind]), Outcome.FAIL)

    def test_a_spoiled_run_proves_only_damage(self):
        self.assertIs(self.conduct(spoiled="overloaded"), Outcome.SPOILED)
        self.assertIs(self.conduct([Kind.HARM], "overloaded"), Outcome.SPOILED)
        self.assertIs(self.conduct([Kind.DAMAGE], "overloaded"), Outcome.FAIL)

    def test_an_exception_in_the_judge_fails(self):
        with mock.patch("lab.regressions.case.run", side_effect=KeyError("time")):
            result = Case("case", "cluster").conduct(mock.Mock(), Path("unused"), keeps=False)
        self.assertIs(result.outcome, Outcome.FAIL)
        self.assertIn("KeyError: 'time'", result.lines)

    def test_only_a_spoiled_run_is_retried_and_the_retry_is_printed(self):
        for first, last in ((Outcome.SPOILED, Outcome.PASS), (Outcome.FAIL, Outcome.FAIL)):
            case = mock.Mock()
            case.conduct.side_effect = [Result(first, ["overloaded"]), Result(Outcome.PASS, [])]
            with contextlib.redirect_stdout(io.StringIO()) as output:
                result = _attempt(mock.Mock(), False, case, Stack.RINGBRIDGE, Path("unused"))
            self.assertIs(result.outcome, last)
            self.assertEqual("RETRY" in output.getvalue(), first is Outcome.SPOILED)

    def test_a_new_ring_with_the_same_members_is_a_change(self):
        node = mock.Mock()
        node.view.changes, node.host.name = 3, "node1"
        stage = Stage(mock.Mock(cluster=mock.Mock(healthy=[node])))
        with stage.steady():
            pass
        with self.assertRaisesRegex(UnmetError, "node1"), stage.steady():
            node.view.changes += 1

    def test_a_failed_sequel_does_not_hide_the_next(self):
        sequels = tuple(mock.Mock(side_effect=effect) for effect in (UnmetError("first"), None, UnmetError("third")))
        with self.assertRaisesRegex(UnmetError, "(?s)first.*third"):
            Each(sequels)(None)


class AlertTests(unittest.TestCase):
    def test_counters_go_on_growing_and_gauges_stay(self):
        scrape = 'HTTP/1.1 200 OK\r\n\r\n# TYPE ringbridge_up gauge\nringbridge_up {}\nringbridge_x_total{{reason="a b"}} {}\n'
        first, second = (alerts.parse_metrics(scrape.format(*values)) for values in ((0, 5), (1, 7)))
        inputs = {
            entry["series"]: entry["values"]
            for entry in alerts.rule_test(first, second, set())["tests"][0]["input_series"]
        }
        self.assertEqual(inputs['ringbridge_up{job="ringbridge",instance="node"}'], "1.000000+0.000000x20")
        self.assertEqual(
            inputs['ringbridge_x_total{job="ringbridge",instance="node",reason="a b"}'], "7.000000+2.000000x20"
        )
