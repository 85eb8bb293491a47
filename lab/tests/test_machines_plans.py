"""The scenarios of the machine tests, and the list of expected failures."""

import unittest
from dataclasses import replace
from unittest.mock import patch

from lab.machines.errors import SetupError
from lab.machines.expected_failures import EXPECTED_FAILURES, ExpectedFailure, Outcome, exit_status, outcome
from lab.machines.judge import Check, Finding, Result, Verdict
from lab.machines.plan import FIXED_SCENARIOS, FOLLOW_UPS, SEEDED_SCENARIO, Cue, Fault, Sbd, plan_of


def drawn(**overrides):
    return [plan_of(SEEDED_SCENARIO, seed, overrides) for seed in range(100)]


def failure(*checks):
    return Verdict(Result.FAIL, tuple(Finding(check, "") for check in checks))


class PlanTests(unittest.TestCase):
    def test_seeds_repeat_and_cover_every_choice(self):
        plans = drawn()
        self.assertEqual(plans, drawn())
        self.assertEqual({(plan.sbd, plan.nodes) for plan in plans}, {(Sbd.DISK, 2), (Sbd.DISK, 3), (Sbd.WATCHDOG, 3)})
        self.assertEqual({plan.follow_up for plan in plans}, set(FOLLOW_UPS))
        self.assertEqual({plan.fault for plan in plans}, {Fault.RELAY_HANGS, Fault.RELAY_DIES})
        moments = {plan.relay_returns for plan in plans}
        self.assertLessEqual(set(Cue), moments)
        self.assertGreater(len(moments), 20)

    def test_one_override_holds_and_leaves_every_seed_runnable(self):
        for option, value in (("nodes", 2), ("sbd", Sbd.WATCHDOG), ("sbd", Sbd.DISK), ("fault", Fault.COROSYNC_KILLED)):
            for plan in drawn(**{option: value}):
                self.assertEqual(getattr(plan, option), value)
                plan.check(has_corosync2=False)

    def test_override_leaves_the_other_choices_of_a_seed(self):
        self.assertEqual(drawn(follow_up="stop"), [replace(plan, follow_up="stop") for plan in drawn()])

    def test_impossible_plans_are_refused_with_a_remedy(self):
        for scenario, overrides, remedy in (
            ("control", {"sbd": Sbd.WATCHDOG}, "--nodes 3"),
            ("two-rings", {}, "RINGBRIDGE_DAEMON"),
            ("control", {"fault": Fault.RELAY_HANGS}, "relay-failure"),
            ("upgrade", {"fault": Fault.RELAY_DIES}, "relay-failure"),
            ("control", {"relay_returns": 3.0}, "relay-failure"),
            ("upgrade", {"follow_up": "stop"}, "needs a fault"),
        ):
            with self.subTest(scenario=scenario, overrides=overrides), self.assertRaisesRegex(SetupError, remedy):
                plan_of(scenario, 1, overrides).check(has_corosync2=False)


class ExpectedFailureListTests(unittest.TestCase):
    def test_list_only_shrinks(self):
        self.assertLessEqual(set(EXPECTED_FAILURES), {"stop-after-guard"})


@patch.dict(EXPECTED_FAILURES, {"control": ExpectedFailure(Check.WRITE_AFTER_FENCING, frozenset({Check.LOST_RECORD}))}, clear=True)
class OutcomeTests(unittest.TestCase):
    known = FIXED_SCENARIOS["control"]

    def test_known_fault_is_expected_with_or_without_its_consequences(self):
        self.assertIs(outcome(self.known, failure(Check.WRITE_AFTER_FENCING)), Outcome.EXPECTED_FAILURE)
        self.assertIs(outcome(self.known, failure(Check.WRITE_AFTER_FENCING, Check.LOST_RECORD)), Outcome.EXPECTED_FAILURE)

    def test_other_faults_in_the_same_scenario_fail(self):
        self.assertIs(outcome(self.known, failure(Check.LOST_RECORD)), Outcome.FAIL)
        self.assertIs(outcome(self.known, failure(Check.WRITE_AFTER_FENCING, Check.HEALTHY_NODE_FENCED)), Outcome.FAIL)

    def test_entry_does_not_cover_variations_of_its_scenario(self):
        variation = replace(self.known, nodes=3)
        self.assertIs(outcome(variation, failure(Check.WRITE_AFTER_FENCING)), Outcome.FAIL)
        self.assertIs(outcome(variation, Verdict(Result.PASS, ())), Outcome.PASS)

    def test_expected_failure_that_passes_is_an_error(self):
        self.assertEqual(exit_status([outcome(self.known, Verdict(Result.PASS, ()))]), 1)

    def test_spoiled_run_is_neither_a_pass_nor_an_expected_failure(self):
        spoiled = outcome(self.known, Verdict(Result.SPOILED, ()))
        self.assertEqual(exit_status([Outcome.PASS, Outcome.EXPECTED_FAILURE]), 0)
        self.assertEqual(exit_status([Outcome.PASS, spoiled]), 3)
        self.assertEqual(exit_status([Outcome.FAIL, spoiled]), 1)
