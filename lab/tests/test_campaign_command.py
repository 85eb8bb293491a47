"""The options, the choice of cases and the endings that the programs share."""

import argparse
import contextlib
import io
import signal
import unittest
from concurrent.futures import BrokenExecutor
from unittest import mock

from lab.campaign import command
from lab.campaign.campaign import exit_status, strict_exit_status
from lab.campaign.trial import Outcome, Result
from lab.harness import REPOSITORY, LaboratoryError

CASES = {"kills": 1, "kills-udpu": 2, "upgrade": 3}


def parse(*words, per_core=False):
    parser = command.Parser("example", None)
    parser.add_lanes(3, per_core)
    parser.add_output()
    with mock.patch("sys.argv", ["example", *words]):
        return parser.parse_and_check_lanes()


def select(*patterns):
    return list(command.Parser("example", None).select(CASES, patterns))


class CommandTests(unittest.TestCase):
    def setUp(self):
        self.addCleanup(signal.signal, signal.SIGTERM, signal.getsignal(signal.SIGTERM))

    @contextlib.contextmanager
    def assert_exits(self, status, *last_line):
        with contextlib.redirect_stderr(io.StringIO()) as errors, self.assertRaises(SystemExit) as ending:
            yield
        self.assertEqual((ending.exception.code, *errors.getvalue().splitlines()[-1:]), (status, *last_line))

    def test_seeds_are_a_number_or_an_ascending_range(self):
        self.assertEqual([list(command.seeds(text)) for text in ("0", "7..9")], [[0], [7, 8, 9]])
        for text in ("", "9..7", "1..", "-1"):
            with self.subTest(text), self.assertRaises(argparse.ArgumentTypeError):
                command.seeds(text)

    def test_defaults_follow_the_name_and_the_cores(self):
        self.assertEqual(parse().output, REPOSITORY / ".build/example")
        with mock.patch("os.sched_getaffinity", return_value={0, 1}):
            self.assertEqual((parse().lanes, parse(per_core=True).lanes), (3, 6))

    def test_a_lane_is_needed(self):
        with self.assert_exits(2, "python3 -m lab.example: error: --lanes must be at least 1"):
            parse("--lanes", "0")

    def test_cases_come_once_and_in_the_order_of_the_patterns(self):
        self.assertEqual(select(), list(CASES))
        self.assertEqual(select("upgrade", "kills*", "kills"), ["upgrade", "kills", "kills-udpu"])

    def test_every_pattern_must_match(self):
        with self.assert_exits(2, "python3 -m lab.example: error: no case is called kill, x*: see --list"):
            select("kill", "upgrade", "x*")

    def test_a_failure_of_the_laboratory_gives_2(self):
        for kind in (LaboratoryError, OSError, BrokenExecutor, ValueError):
            with self.subTest(kind), self.assert_exits(2, "example: why"), command.running("example", [ValueError]):
                raise kind("why")

    def test_a_bug_keeps_its_traceback(self):
        with self.assertRaises(ValueError), command.running("example"):
            raise ValueError

    def test_sigterm_interrupts(self):
        with self.assert_exits(130), command.running("example"):
            signal.raise_signal(signal.SIGTERM)
        with self.assert_exits(130, "example: interrupted; resume"), command.running("example", (), "resume"):
            signal.raise_signal(signal.SIGTERM)

    def test_a_log_gets_each_line_at_once(self):
        log = io.BytesIO()
        with contextlib.redirect_stdout(io.TextIOWrapper(log)), command.running("example"):
            print("seed-1")
            self.assertEqual(log.getvalue(), b"seed-1\n")

    def test_one_spoiled_run_counts_only_in_the_strict_status(self):
        results = {name: Result(Outcome.PASS) for name in "abc"} | {"d": Result(Outcome.SPOILED)}
        self.assertEqual((exit_status(results), strict_exit_status(results)), (0, 2))
        self.assertEqual(strict_exit_status(results | {"e": Result(Outcome.FAIL)}), 1)
