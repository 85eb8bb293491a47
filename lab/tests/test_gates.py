"""CI leaves out no suite, and the gate and the soak no laboratory."""

import os
import re
import subprocess
import unittest

from lab.__main__ import programs
from lab.harness import REPOSITORY
from lab.release_check.cases import all_cases

TOOLS = {"bridged.judge", "judge", "outages.bulk", "outages.bulk_captures", "release_check", "vectors"}
"""These test nothing of their own: they judge a run again, write data such as the vectors, or are the gate."""
DIRECTORIES = {path.name.removesuffix("Tests"): path for path in REPOSITORY.glob("Tests/*/*Tests")}


def expand(commands):
    """Replaces each call of make with the commands that it would run."""
    lines = []
    for command in dict.fromkeys(part for line in commands for part in line.split(" && ")):
        if command.startswith("make "):
            dry_run = f"{command} --dry-run DEBUG= RELEASE="
            command = subprocess.check_output(dry_run, shell=True, cwd=REPOSITORY, env={"PATH": os.defpath}, text=True)
        lines += command.replace("\\\n", "").splitlines()
    return lines


def suites_run_by(lines):
    """The suites that are built and run, and those among them whose slow tests run too."""
    built = []
    run = set()
    with_slow_tests = set()
    for line in lines:
        if names := re.search(r"RINGBRIDGE_SUITES='(.*?)'", line):
            built = names[1].split() or list(DIRECTORIES)
        elif "swift test" in line or ".xctest" in line:
            pattern = re.search(r"'(\^.*?Tests)\\\.", line)
            chosen = {name for name in built if not pattern or re.fullmatch(pattern[1], f"{name}Tests")}
            run |= chosen
            with_slow_tests |= chosen if re.search(r"RINGBRIDGE_SAMPLE=\S", line) else set()
    return run, with_slow_tests


class CoverageTests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        steps = re.findall(r"^(?:step|start \w+) (make .*)", (REPOSITORY / ".ci/run").read_text(), re.MULTILINE)
        cls.ci = expand(steps)

    def test_ci_runs_every_suite(self):
        declared = set(re.findall(r'\.tests\(\s*"(\w+)"', (REPOSITORY / "Package.swift").read_text()))
        self.assertEqual(declared, DIRECTORIES.keys())
        marks = re.compile(r"@(Test|Suite)\([^{]*\.slow\b")
        slow = {
            name
            for name, path in DIRECTORIES.items()
            if any(marks.search(file.read_text()) for file in path.rglob("*.swift"))
        }
        self.assertIn("UpgradeDriver", slow)
        run, with_slow_tests = suites_run_by(self.ci)
        self.assertEqual(declared - run, set())
        self.assertEqual(slow - with_slow_tests, set())

    def test_a_missing_suite_is_noticed(self):
        run, with_slow_tests = suites_run_by(expand(["make test", "make test-untimed EXCEPT=Fuzz,Sides"]))
        self.assertEqual(run & {"Fuzz", "Interop", "Sides"}, {"Sides"})
        self.assertNotIn("Sides", with_slow_tests)

    def test_every_laboratory_has_a_case(self):
        commands = " ".join(case.command for case in all_cases())
        self.assertEqual(programs().keys() - set(re.findall(r"python3 -m lab\.(\S+)", commands)), TOOLS)
