"""The runner of the gate and the soak, with shell commands as cases."""

import contextlib
import io
import os
import signal
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from lab.cluster.waiting import wait_until
from lab.harness import BUILD
from lab.release_check import overload, package, runner
from lab.release_check.attempt import Job
from lab.release_check.case import PACKAGE_IF_ANY, Case, Need
from lab.release_check.package import Package
from lab.release_check.product import Part
from lab.release_check.results import Outcome

PACKAGE = Package(Path("/package.deb"), Path("/packaged"), "HEAD", "build")
MEASURE = overload.sample


def case(command, name="a", cores=1, minutes=2, **others):
    return Case(f"test/{name}", command, Part.BRIDGE, cores, minutes, **others)


def reporting(figures):
    return f"python3 -c 'from lab.figures import *; report_figures({figures})'"


class RunnerTests(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.enterContext(mock.patch.object(runner, "STAGGER", 0))
        self.enterContext(mock.patch.multiple(overload, CORES=2, PERIOD=0.01, sample=self.sample))
        # A background job ignores this signal, and its children would inherit that.
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        self.stalled_runs = 0

    def sample(self):
        MEASURE()
        if (self.directory / "interrupt").exists():
            raise KeyboardInterrupt
        return overload.Sample(stall=float(len(self.results) < self.stalled_runs), tasks=1)

    def outcomes(self, *cases, tested=PACKAGE, **limits):
        self.results = []
        runner.Runner(tested, self.directory, self.results.append).run([Job(each, 7) for each in cases], **limits)
        return [result.outcome for result in self.results]

    def test_a_case_gets_the_package_and_only_the_variables_that_it_needs(self):
        command = '[ "$RINGBRIDGE $PACKAGE $SEED $RINGBRIDGE_CIBS$RINGBRIDGE_DAEMON$SAMPLE" = '
        command += '"/packaged /package.deb 7 c" ]'
        with mock.patch.dict(os.environ, RINGBRIDGE="r", RINGBRIDGE_CIBS="c", RINGBRIDGE_DAEMON="d", SAMPLE="3"):
            self.assertEqual(self.outcomes(case(command, needs=(Need.RINGBRIDGE_CIBS,))), [Outcome.PASSED])

    def test_without_a_package_a_laboratory_gets_the_test_build(self) -> None:
        command = f'[ "$(echo $RINGBRIDGE {PACKAGE_IF_ANY})" = "{{}}" ]'
        self.assertEqual(
            self.outcomes(case(command.replace("{}", "/packaged --package /package.deb"))), [Outcome.PASSED]
        )
        unpackaged = case(command.replace("{}", str(BUILD / "ringbridge")))
        self.assertEqual(self.outcomes(unpackaged, tested=package.none("HEAD")), [Outcome.PASSED])

    def test_the_figures_are_recorded(self):
        command = f"{reporting('writes=2, longest_pause=4')}; {reporting('writes=3, longest_pause=1')}; echo 9 ok"
        self.outcomes(case(command, printed=r"(?P<ok>\d+) ok"))
        self.assertEqual(self.results[0].figures, {"writes": 5, "longest_pause": 4, "ok": 9})

    def test_a_failure_is_not_repeated(self):
        self.assertEqual(self.outcomes(case("echo ca''use; exit 2")), [Outcome.FAILED])
        self.assertIn("cause", self.results[0].note)

    def test_a_spoiled_run_is_repeated_and_never_passes(self):
        self.stalled_runs = 1
        self.assertEqual(self.outcomes(case("true")), [Outcome.SPOILED, Outcome.PASSED])
        self.assertEqual(self.results[1].discarded, ["the machine stalled for 1.0 s"])
        self.stalled_runs = 9
        self.assertEqual(self.outcomes(case("true")), [Outcome.SPOILED] * 3)
        self.assertEqual(self.outcomes(case("true", has_timers=False)), [Outcome.PASSED])

    def test_overload_excuses_only_a_failure_without_damage(self):
        self.stalled_runs = 1
        self.assertEqual(self.outcomes(case(reporting("damage=0") + "; false")), [Outcome.SPOILED, Outcome.FAILED])
        self.assertEqual(self.outcomes(case(reporting("damage=1") + "; false")), [Outcome.FAILED])
        self.assertEqual(self.outcomes(case("false")), [Outcome.FAILED])

    def test_a_case_that_hangs_fails(self):
        self.assertEqual(self.outcomes(case("sleep 100", minutes=0.005)), [Outcome.FAILED])
        self.assertIn("no end within", self.results[0].note)

    def test_an_interruption_leaves_no_result_and_no_process(self):
        with self.assertRaises(KeyboardInterrupt):
            self.outcomes(case(f"cd {self.directory}; sleep 100 & echo $! > pid; : > interrupt; wait"))
        self.assertEqual(self.results, [])
        program = Path("/proc", (self.directory / "pid").read_text().strip(), "exe")
        self.assertTrue(wait_until(lambda: not program.exists(), 30))

    def test_cases_run_side_by_side_only_if_they_fit(self):
        meet = "cd {}; touch {}; until [ -e {} ]; do sleep 0.01; done"
        small = [case(meet.format(self.directory, own, other), own) for own, other in ("ab", "ba")]
        alone = f"cd {self.directory}; mkdir busy && sleep 0.2 && rmdir busy"
        large = [case(alone, name, cores) for name, cores in (("c", 1.5), ("d", 9), ("e", 1))]
        self.assertEqual(self.outcomes(*small, *large), [Outcome.PASSED] * 5)

    def test_no_case_starts_after_the_time_is_up(self):
        self.assertEqual(self.outcomes(case("sleep 2", cores=2), case("false", "b"), minutes=0.03), [Outcome.PASSED])

    def test_a_busy_minute_spoils_a_run_but_a_burst_does_not(self):
        for samples, is_spoiled in ((overload.WINDOW // 10, False), (overload.WINDOW, True)):
            gauge = overload.Gauge()
            for tasks in [20] * samples + [1] * 3 * overload.WINDOW:
                gauge.add(overload.Sample(0, tasks))
            self.assertEqual(gauge.overload is not None, is_spoiled)
