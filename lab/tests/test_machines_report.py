"""The summary and the exit status of the machine tests."""

import re
import unittest

from lab.machines.evidence import Event, Kind, Line
from lab.machines.faults import TYPED
from lab.machines.judge import Result, judge
from lab.machines.plan import FIXED_SCENARIOS
from lab.machines.report import Trial, exit_status, summary
from lab.tests.test_machines_judge import crash, healthy


def table(*runs):
    for _, evidence in runs:
        evidence.events.sort(key=lambda event: event.time)
    trials = [Trial(name, FIXED_SCENARIOS[name], evidence, judge(evidence)) for name, evidence in runs]
    headings, *rows, counts = (re.split("  +", line) for line in summary(trials).splitlines())
    return [dict(zip(headings, row, strict=True)) for row in rows], counts[0]


class ReportTests(unittest.TestCase):
    def test_rows_have_times_since_the_fault_and_findings(self):
        rows, counts = table(("upgrade", healthy()), ("control", crash()), ("control", crash(victim_writes_until=130)))
        self.assertEqual(
            [(row["down"], row["fenced"], row["result"]) for row in rows],
            [("-", "-", "PASS"), ("30.0 s", "60.0 s", "PASS"), ("80.0 s", "60.0 s", "FAIL write-after-fencing")],
        )
        self.assertEqual(counts, "2 PASS, 1 FAIL, 0 SPOILED")

    def test_power_cut_by_the_laboratory_is_no_reset(self):
        evidence = healthy()
        evidence.events.append(Event(50, "node2", Kind.HARMLESS_FAULT))
        evidence.events.append(Event(204, "node2", Kind.SHUTDOWN, "power off"))
        (row,), _ = table(("stand-in", evidence))
        self.assertEqual((row["down"], row["fenced"]), ("no", "no"))

    def test_follow_up_that_the_reset_prevented_is_marked(self):
        typed = crash()
        typed.log.append(Line(64, "node2", f"{TYPED} systemctl stop pacemaker corosync"))
        rows, _ = table(("stop-after-guard", crash()), ("stop-after-guard", typed))
        self.assertEqual([row["follow-up"] for row in rows], ["stop at guard (not typed)", "stop at guard"])

    def test_failure_outweighs_a_spoiled_run_which_is_no_pass(self):
        self.assertEqual(exit_status([Result.PASS]), 0)
        self.assertEqual(exit_status([Result.PASS, Result.SPOILED]), 3)
        self.assertEqual(exit_status([Result.FAIL, Result.SPOILED]), 1)
