"""What scripts/test-live makes of a test runner's reports."""

import shutil
import subprocess
import sys
import tempfile
import tomllib
import unittest
from pathlib import Path

from lab.harness import REPOSITORY

# Takes the next line of its script: an exit status, and the tests that ran, with ! before those that failed.
RUNNER = """
import pathlib, sys
script = pathlib.Path(sys.argv[1])
first, *rest = script.read_text().splitlines()
script.write_text("\\n".join(rest))
print("ran", *sys.argv[2:-2])
status, *tests = first.split()
cases = [f'<testcase classname="M.S" name="{t.lstrip("!")}()">{"<failure/>" * t.startswith("!")}</testcase>' for t in tests]
pathlib.Path(sys.argv[-1]).write_text(f"<testsuites>{''.join(cases)}</testsuites>")
sys.exit(int(status))
"""


LISTED = '"M.S/flaky()" = "a daemon races"\n"M.S/other()" = "a port is shared"'


def run(*runs, listed=LISTED):
    """Runs a copy of the script beside its own list of flaky tests."""
    with tempfile.TemporaryDirectory() as directory:
        root = Path(directory)
        (root / "scripts").mkdir()
        (root / "Tests").mkdir()
        (root / "Tests/flaky-tests.toml").write_text(listed)
        (root / "runs").write_text("\n".join(runs))
        script = shutil.copy(REPOSITORY / "scripts/test-live", root / "scripts")
        command = [sys.executable, script, "some", "others", "--", sys.executable, "-c", RUNNER, root / "runs"]
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        return result.returncode, result.stdout.splitlines()


FIRST_RUN = "ran --filter some --skip others"


class LiveRunnerTests(unittest.TestCase):
    def test_a_run_that_passes_is_not_repeated(self):
        self.assertEqual(run("0 a flaky"), (0, [FIRST_RUN]))

    def test_each_listed_test_is_retried_alone_and_printed_with_its_reason(self):
        expected = [
            FIRST_RUN,
            "test-live: RETRY M.S/flaky(): a daemon races",
            r"ran --filter ^M\.S/flaky\(\)",
            "test-live: RETRY M.S/other(): a port is shared",
            r"ran --filter ^M\.S/other\(\)",
        ]
        self.assertEqual(run("1 a !flaky !other", "0 flaky", "0 other"), (0, expected))

    def test_an_unlisted_failure_is_final_even_beside_a_listed_one(self):
        for first in ("1 !a", "1 !flaky !a", "1 !flaky2"):
            with self.subTest(first):
                self.assertEqual(run(first, "0 a", "0 a"), (1, [FIRST_RUN]))

    def test_a_listed_test_gets_one_retry_which_must_run_and_pass(self):
        for retry in ("1 !flaky", "0", "1 flaky"):
            with self.subTest(retry):
                self.assertEqual(run("1 !flaky", retry, "0 flaky")[0], 1)

    def test_a_crash_an_empty_run_and_a_contradictory_or_broken_report_are_final(self):
        for first in ("1 flaky", "0", "0 !flaky", "1 !flaky <"):
            with self.subTest(first):
                self.assertEqual(run(first, "0 flaky"), (1, [FIRST_RUN]))

    def test_an_entry_needs_a_reason(self):
        self.assertEqual(run("0 a", listed='"M.S/flaky()" = " "'), (1, []))

    def test_the_list_has_not_grown(self):
        self.assertEqual(tomllib.loads((REPOSITORY / "Tests/flaky-tests.toml").read_text()), {})
