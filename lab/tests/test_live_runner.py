"""What scripts/test-live makes of a test runner's reports."""

import subprocess
import sys
import tempfile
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


def run(*runs):
    with tempfile.TemporaryDirectory() as directory:
        script = Path(directory, "runs")
        script.write_text("\n".join(runs))
        command = [REPOSITORY / "scripts/test-live", "some", "others", "--", sys.executable, "-c", RUNNER, script]
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        return result.returncode, result.stdout


class LiveRunnerTests(unittest.TestCase):
    def test_a_run_that_passes_is_not_repeated(self):
        self.assertEqual(run("0 a b"), (0, "ran --filter some --skip others\n"))

    def test_a_test_that_passes_twice_alone_is_named_as_flaky(self):
        status, output = run("1 a !b", "0 b", "0 b")
        self.assertEqual(status, 0)
        self.assertEqual(output.count(r"ran --filter ^M\.S/b\(\)"), 2)
        self.assertIn("FLAKY: M.S/b()", output)

    def test_everything_else_fails(self):
        for runs in (
            ["1 !a", "1 !a"],
            ["1 !a", "0 a", "1 !a"],
            ["1 !a", "0"],
            ["1 a"],
            ["0"],
            ["1 !a !b !c !d", *["0 a"] * 8],
        ):
            with self.subTest(runs):
                self.assertEqual(run(*runs)[0], 1)
