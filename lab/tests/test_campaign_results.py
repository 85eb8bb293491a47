"""From verdicts to results: controls, expected failures, resuming, and the restart policy of units."""

import signal
import tempfile
import unittest
from dataclasses import replace
from pathlib import Path
from unittest import mock

from lab.campaign import expected
from lab.campaign.campaign import Job, Results, check_expected, exit_status, summary
from lab.campaign.cluster import Stack
from lab.campaign.expected import ExpectedFailure
from lab.campaign.plan import parse
from lab.campaign.run import Run
from lab.campaign.trial import Outcome, Result, Trial
from lab.cluster.services import Unit
from lab.judge import Finding, Kind, Verdict

PLAN = parse("cluster; upgrade 3; pause 3 0.7")
HISTORY = ("cluster nodes=3", "upgrade 3 [old mixed]", "pause 3 0.7 [upgraded mixed]")
LOST, DOUBTFUL = (
    Finding("healthy-node-lost", kind, 1, "node1 lost node3", HISTORY) for kind in (Kind.HARM, Kind.DOUBT)
)
CLAIM = Finding("status-wrong-members", Kind.CLAIM, 1, "has node1 in the ring", HISTORY)
KNOWN = ExpectedFailure("known", "healthy-node-lost", "upgrade.*; pause[^;]*$", PLAN)


class TrialTests(unittest.TestCase):
    def conduct(self, verdicts, stack=Stack.RINGBRIDGE, known=()):
        """`verdicts` has findings, or a reason for being spoiled, for each stack that must run; or a list of them, one for each run."""
        pending = set(verdicts)

        def run(plan, stack, _, directory, control_of=None):
            directory.mkdir(parents=True, exist_ok=True)
            verdict = verdicts[stack].pop(0) if isinstance(verdicts[stack], list) else verdicts[stack]
            pending.discard(stack)
            if isinstance(verdict, Exception):
                raise verdict
            if not isinstance(verdict, Verdict):
                verdict = Verdict((), verdict) if isinstance(verdict, str) else Verdict(verdict, None)
            return Run(verdict, plan, Stack.OLD)

        with (
            tempfile.TemporaryDirectory() as directory,
            mock.patch("lab.campaign.trial.run", run),
            mock.patch("builtins.print"),
        ):
            result = Trial(None, list(known), shrink_budget=0, keeps_everything=False).conduct(
                PLAN, stack, Path(directory, "seed")
            )
            is_repeated = any(repeat.startswith("doubtful") for repeat in result.repeats)
            self.assertEqual(Path(directory, "seed").exists(), result.needs_a_look or is_repeated)
            for repeat in result.repeats:
                self.assertTrue(Path(repeat.partition(", see ")[2]).is_dir(), repeat)
        self.result = result
        self.assertEqual(pending, set())
        self.assertEqual([runs for runs in verdicts.values() if isinstance(runs, list) and runs], [])
        return result.outcome

    def test_only_harm_gets_a_control(self):
        self.assertIs(self.conduct({Stack.RINGBRIDGE: ()}), Outcome.PASS)
        self.assertIs(self.conduct({Stack.RINGBRIDGE: (CLAIM,)}), Outcome.FAIL)
        self.assertIs(self.conduct({Stack.RINGBRIDGE: (LOST,), Stack.OLD: ()}), Outcome.FAIL)
        self.assertIs(self.conduct({Stack.RINGBRIDGE: (LOST,), Stack.OLD: (LOST,)}), Outcome.STOCK)

    def test_doubtful_harm_is_tried_on_both_wire_protocols(self):
        self.assertIs(self.conduct({Stack.RINGBRIDGE: (DOUBTFUL,), Stack.OLD: (), Stack.KNET: (LOST,)}), Outcome.STOCK)
        self.assertIs(self.conduct({Stack.RINGBRIDGE: (DOUBTFUL,), Stack.OLD: (), Stack.KNET: ()}), Outcome.FAIL)

    def test_doubtful_harm_fails_only_if_it_recurs_and_every_control_escapes(self):
        def outcome(ours, controls=()):
            return self.conduct({Stack.RINGBRIDGE: ours, Stack.OLD: controls, Stack.KNET: ()})

        self.assertIs(outcome([(DOUBTFUL,)] * 3, [()] * 6), Outcome.FAIL)
        self.assertIs(outcome([(DOUBTFUL,), ()]), Outcome.DOUBTFUL)
        self.assertIs(outcome([(DOUBTFUL,), (DOUBTFUL,), ()]), Outcome.DOUBTFUL)
        self.assertIs(outcome([(DOUBTFUL,)] * 2, [(), (), (LOST,)]), Outcome.STOCK)
        self.assertIs(outcome([(DOUBTFUL,), (CLAIM,)]), Outcome.FAIL)

    def test_no_other_finding_gets_a_second_chance(self):
        self.assertIs(self.conduct({Stack.RINGBRIDGE: [(CLAIM,)]}), Outcome.FAIL)
        self.assertIs(self.conduct({Stack.RINGBRIDGE: [(LOST,)], Stack.OLD: [()]}), Outcome.FAIL)
        self.assertIs(
            self.conduct({Stack.RINGBRIDGE: [(DOUBTFUL, CLAIM)], Stack.OLD: (), Stack.KNET: ()}), Outcome.FAIL
        )

    def test_a_spoiled_run_is_repeated(self):
        self.assertIs(self.conduct({Stack.RINGBRIDGE: ["overloaded", "overloaded", ()]}), Outcome.PASS)
        self.assertIs(self.conduct({Stack.RINGBRIDGE: ["overloaded", (CLAIM,)]}), Outcome.FAIL)

    def test_a_control_excuses_no_other_finding(self):
        self.assertIs(self.conduct({Stack.RINGBRIDGE: (LOST, CLAIM), Stack.OLD: (LOST,)}), Outcome.FAIL)

    def test_harm_that_the_control_had_overcome_is_no_excuse(self):
        earlier = replace(LOST, history=HISTORY[:2])
        self.assertIs(self.conduct({Stack.RINGBRIDGE: (LOST,), Stack.OLD: (earlier,)}), Outcome.FAIL)

    def test_nothing_excuses_damage(self):
        damage = Finding("message-lost", Kind.DAMAGE, 1, "lost", HISTORY)
        self.assertIs(self.conduct({Stack.RINGBRIDGE: (damage,)}), Outcome.FAIL)
        self.assertIs(self.conduct({Stack.RINGBRIDGE: Verdict((damage,), "overloaded")}), Outcome.FAIL)

    def test_an_exception_fails_at_once_unless_the_machine_is_to_blame(self):
        self.assertIs(self.conduct({Stack.RINGBRIDGE: [KeyError("time")]}), Outcome.FAIL)
        self.assertIs(self.conduct({Stack.RINGBRIDGE: [(LOST,)], Stack.OLD: [KeyError("time")]}), Outcome.FAIL)
        self.assertIs(self.conduct({Stack.RINGBRIDGE: [OSError("disk full"), ()]}), Outcome.PASS)

    def test_discarded_and_repeated_runs_are_counted(self):
        self.conduct({Stack.RINGBRIDGE: ["overloaded", "overloaded", ()]})
        self.assertIn("2 runs were discarded or repeated:", summary({"seed": self.result}))
        self.conduct({Stack.RINGBRIDGE: (DOUBTFUL,), Stack.OLD: [(), (), (LOST,)], Stack.KNET: ()})
        self.assertEqual((self.result.outcome, len(self.result.repeats)), (Outcome.STOCK, 1))

    def test_a_control_excuses_only_harm_that_is_no_greater(self):
        def harm(check, *nodes, seconds=0, steps=()):
            return Finding(check, Kind.HARM, 1, str(nodes), (*HISTORY, *steps), frozenset(nodes), seconds)

        fenced, lost, stalled = "healthy-node-fenced", "healthy-node-lost", "ring-stalled"
        for ours, theirs, is_excused in (
            ([harm(fenced, 1)], [harm(fenced, 2)], True),
            ([harm(lost, 1, seconds=20)], [harm(fenced, 1)], True),
            ([harm(stalled, 1, seconds=12)], [harm(stalled, 1, seconds=9)], True),
            ([harm(fenced, 1)], [harm(stalled, 1, 2, 3, seconds=60)], False),
            ([harm(fenced, 1)], [harm(lost, 1)], False),
            ([harm(stalled, 1, seconds=9)], [harm(lost, 1, seconds=9)], False),
            ([harm(stalled, 1, seconds=60)], [harm(stalled, 1, seconds=9)], False),
            ([harm(lost, 1, seconds=30)], [harm(lost, 1, seconds=1)], False),
            ([harm(fenced, 1), harm(fenced, 2)], [harm(fenced, 1)], False),
            ([harm(lost, 1)], [harm(lost, 1, steps=["repair", "crash 2"])], False),
            ([harm(lost, 1), harm(lost, 1, steps=["repair"])], [harm(lost, 1)], False),
        ):
            with self.subTest(ours=ours, theirs=theirs):
                outcome = self.conduct({Stack.RINGBRIDGE: tuple(ours), Stack.OLD: tuple(theirs)})
                self.assertIs(outcome, Outcome.STOCK if is_excused else Outcome.FAIL)

    def test_a_spoiled_run_or_control_is_never_a_pass(self):
        self.assertIs(self.conduct({Stack.RINGBRIDGE: "overloaded"}), Outcome.SPOILED)
        self.assertIs(self.conduct({Stack.RINGBRIDGE: (LOST,), Stack.OLD: "overloaded"}), Outcome.SPOILED)

    def test_a_known_fault_hides_no_new_one(self):
        self.assertIs(self.conduct({Stack.RINGBRIDGE: (LOST,), Stack.OLD: ()}, known=[KNOWN]), Outcome.EXPECTED)
        self.assertIs(self.conduct({Stack.RINGBRIDGE: (LOST, CLAIM), Stack.OLD: ()}, known=[KNOWN]), Outcome.FAIL)

    def test_harm_without_ringbridge_is_an_alarm_whatever_is_expected(self):
        self.assertIs(self.conduct({Stack.KNET: (LOST,)}, Stack.KNET, [KNOWN]), Outcome.FAIL)
        self.assertIs(self.conduct({Stack.KNET: (DOUBTFUL,)}, Stack.KNET), Outcome.STOCK)


class ExpectedFailureTests(unittest.TestCase):
    def test_the_history_must_match(self):
        self.assertTrue(KNOWN.explains(LOST))
        self.assertFalse(KNOWN.explains(Finding(LOST.check, LOST.kind, 1, LOST.text, HISTORY[::-1])))

    def test_the_list_only_shrinks(self):
        # Lower this number with every entry that goes.
        self.assertEqual(len(expected.load()), 0)

    def test_no_entry_excuses_lost_or_damaged_data(self):
        for check in ("message-lost", "message-order", "message-damaged", "write-after-fencing", "split-brain"):
            for failure in expected.load():
                self.assertNotRegex(f"{check}: text", f"^(?:{failure.finding})", failure.name)


class ResumingTests(unittest.TestCase):
    def test_only_a_sound_result_of_the_same_build_and_plan_is_reused(self):
        first, second = (Job(f"seed-{seed}", PLAN, Stack.RINGBRIDGE) for seed in (1, 2))
        failure = Result(Outcome.FAIL, ["a finding"], ["known"], "cluster")
        with tempfile.TemporaryDirectory() as directory:
            path = Path(directory, "results.ndjson")
            Results(path, "build").add(first, failure)
            path.write_text(path.read_text() + '{"key": "cut off')
            Results(path, "build").add(second, Result(Outcome.SPOILED))
            self.assertEqual(Results(path, "build").earlier(first), failure)
            self.assertIsNone(Results(path, "build").earlier(second))
            self.assertIsNone(Results(path, "build").earlier(Job(first.name, parse("cluster"), first.stack)))
            self.assertIsNone(Results(path, "another build").earlier(first))

    def test_exit_status(self):
        def status(*outcomes):
            return exit_status({str(index): Result(outcome) for index, outcome in enumerate(outcomes)})

        self.assertEqual(status(Outcome.PASS, Outcome.STOCK, Outcome.EXPECTED, Outcome.SPOILED), 0)
        self.assertEqual(status(Outcome.PASS, Outcome.FAIL), 1)
        self.assertEqual(status(Outcome.PASS, Outcome.SPOILED), 2)
        self.assertEqual(status(Outcome.PASS, Outcome.DOUBTFUL), 2)

    def test_the_summary_counts_answers_and_names_doubtful_runs(self):
        lines = summary({"a": Result(Outcome.PASS, answers=7, unknown=1), "b": Result(Outcome.DOUBTFUL, answers=3)})
        self.assertEqual(lines[:2], ["doubtful: b", "10 answers of status judged, 1 of them with `unknown`"])

    def test_every_expected_failure_must_be_seen(self):
        seen = {name: Result(Outcome.EXPECTED, known=[name]) for name in "abcd"}
        self.assertEqual(check_expected(seen), ([], 0))
        self.assertEqual(check_expected({**seen, "e": Result(Outcome.EXPECTED, known=["a"])}), (["e"], 1))
        self.assertEqual(check_expected({**seen, "e": Result(Outcome.SPOILED)}), ([], 2))


class UnitTests(unittest.TestCase):
    def test_restarts_follow_the_unit_and_its_drop_ins(self):
        unit = "[Service]\nRestart=on-failure\nRestartSec=1s\nSuccessExitStatus=100\nRestartPreventExitStatus=2\n#Restart=no\n"
        self.assertEqual(
            [Unit(unit).restart_delay(code) for code in (0, 1, 2, 100, 137, 143)], [None, 1, None, None, 1, None]
        )
        self.assertIsNone(Unit(unit, "Restart=no\n").restart_delay(137))
        self.assertEqual(Unit(unit, "Restart=always\nRestartSec=50ms\n").restart_delay(0), 0.05)

    def test_an_assertion_forbids_a_start(self):
        unit = Unit("AssertPathExists=/needed\nAssertPathExists=!/latch\n")
        failed = [unit.failed_assertion(paths.__contains__) for paths in (["/needed"], [], ["/needed", "/latch"])]
        self.assertEqual(failed, [None, "/needed", "!/latch"])

    def test_kill_mode_decides_what_outlives_the_main_process(self):
        signals = [Unit(text).signal_for_the_rest for text in ("", "KillMode=mixed", "KillMode=process")]
        self.assertEqual(signals, [signal.SIGTERM, signal.SIGKILL, None])

    def test_an_empty_assignment_resets_a_list(self):
        self.assertEqual(Unit("ExecStart=/a\n", "ExecStart=\nExecStart=/b\n").lines("ExecStart"), ["/b"])
