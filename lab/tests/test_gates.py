"""CI and `make release-check` leave nothing out, and the release check resumes."""

import contextlib
import io
import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from lab.__main__ import programs
from lab.harness import REPOSITORY
from lab.release_check.runner import Runner
from lab.release_check.stages import Stage, all_stages

TOOLS = {"bridged.judge", "judge", "outages.bulk", "release_check"}
"""These test nothing of their own: they judge a run again, write input for a benchmark, or are the gate."""
HELPERS = {"test-system-call-filter": "test-package"}
"""The scripts that another one runs."""


def expand(commands):
    """Replaces each call of make with the commands that it would run."""
    lines = []
    for command in dict.fromkeys(part for line in commands for part in line.split(" && ")):
        if command.startswith("make "):
            dry_run = f"{command} --dry-run DEBUG= RELEASE="
            command = subprocess.check_output(dry_run, shell=True, cwd=REPOSITORY, env={"PATH": os.defpath}, text=True)
        lines += command.splitlines()
    return lines


def suites_run_by(lines):
    """The suites that are built and run, and those among them whose slow tests run too."""
    built = []
    run = set()
    with_slow_tests = set()
    for line in lines:
        if names := re.search(r"RINGBRIDGE_SUITES='(.*?)'", line):
            built = names[1].split()
        elif "swift test" in line:
            pattern = re.search(r"'(\^.*?Tests)\\\.", line)
            chosen = {name for name in built if not pattern or re.fullmatch(pattern[1], f"{name}Tests")}
            run |= chosen
            with_slow_tests |= chosen if "RINGBRIDGE_SAMPLE=" in line else set()
    return run, with_slow_tests


class CoverageTests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        steps = re.findall(r"^(?:step|start_idle) (make .*)", (REPOSITORY / ".ci/run").read_text(), re.MULTILINE)
        cls.ci = expand(steps)
        cls.release = expand(stage.command for stage in all_stages())
        cls.text = "\n".join(cls.release) + "\n"

    def test_both_gates_run_every_suite(self):
        directories = {path.name.removesuffix("Tests"): path for path in REPOSITORY.glob("Tests/*/*Tests")}
        declared = set(re.findall(r'\.tests\(\s*"(\w+)"', (REPOSITORY / "Package.swift").read_text()))
        self.assertEqual(declared, directories.keys())
        marks = re.compile(r"@(Test|Suite)\([^{]*\.slow\b")
        slow = {
            name
            for name, path in directories.items()
            if any(marks.search(file.read_text()) for file in path.rglob("*.swift"))
        }
        self.assertIn("UpgradeDriver", slow)
        for gate in (self.ci, self.release):
            run, with_slow_tests = suites_run_by(gate)
            self.assertEqual(declared - run, set())
            self.assertEqual(slow - with_slow_tests, set())

    def test_a_missing_suite_is_noticed(self):
        run, with_slow_tests = suites_run_by(expand(["make test", "make test-untimed EXCEPT=Fuzz,Sides"]))
        self.assertEqual(run & {"Fuzz", "Interop", "Sides"}, {"Sides"})
        self.assertNotIn("Sides", with_slow_tests)

    def test_the_release_check_samples_nothing(self):
        self.assertEqual(set(re.findall(r"RINGBRIDGE_SAMPLE=(\S*)", self.text)), {"all"})

    def test_the_release_check_runs_every_laboratory(self):
        self.assertEqual(programs().keys() - set(re.findall(r"python3 -m lab\.(\S+)", self.text)), TOOLS)

    def test_the_release_check_runs_every_case(self):
        for program in ("bridged", "driver", "migration", "patching", "regressions", "sweep"):
            listing = subprocess.check_output(["python3", "-m", f"lab.{program}", "--list"], cwd=REPOSITORY, text=True)
            calls = " ".join(line for line in self.release if f"-m lab.{program} " in line)
            self.assertCountEqual(re.findall(r"'(\S+)'", calls), re.findall(r"^(\S+):", listing, re.MULTILINE))

    def test_the_release_check_runs_every_script_and_python_test(self):
        for script in REPOSITORY.glob("scripts/test-*"):
            caller = script.with_name(HELPERS[script.name]).read_text() if script.name in HELPERS else self.text
            self.assertTrue(f"scripts/{script.name}" in caller, script)
        for path in REPOSITORY.glob("lab/**/test_*.py"):
            module = ".".join(path.relative_to(REPOSITORY).with_suffix("").parts)
            self.assertTrue(module in self.text or f"discover -s lab/{path.parent.name} " in self.text, path)

    def test_no_two_stages_share_a_result(self):
        names = [stage.name for stage in all_stages()]
        self.assertCountEqual(names, set(names))


class RunnerTests(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.output = self.enterContext(contextlib.redirect_stdout(io.StringIO()))

    def passes(self, *stages):
        return Runner(self.directory, lambda: not (self.directory / "edit").exists()).run(stages)

    def test_a_stage_does_not_count_after_an_edit_of_the_checkout(self):
        edit = self.directory / "edit"
        self.assertFalse(self.passes(Stage("a", f"touch {edit}")))
        edit.unlink()
        self.assertFalse(self.passes(Stage("a", "false")))

    def test_only_what_has_not_passed_runs_again(self):
        calls = self.directory / "calls"
        stages = (Stage("a", f"echo a >> {calls}; grep b {calls}"), Stage("b", f"echo b >> {calls}"))
        self.assertEqual([self.passes(*stages) for _ in range(3)], [False, True, True])
        self.assertEqual(calls.read_text().split(), ["a", "b", "a"])
        self.assertIn("make release-check STAGES=a", self.output.getvalue())

    def test_what_could_not_run_does_not_pass(self):
        self.assertFalse(self.passes(Stage("a", "true", needs="RINGBRIDGE_UNSET")))
        self.assertFalse(self.passes(Stage("b", "printf 'old: skipped,%s it has no daemon' ' because'")))
        self.assertEqual(self.output.getvalue().count("NOT CHECKED"), 2)

    def test_the_callers_variables_narrow_no_stage(self):
        with mock.patch.dict(os.environ, SAMPLE="3", MAKEFLAGS="-- SAMPLE=3"):
            self.assertTrue(self.passes(Stage("a", "make -n test-untimed DEBUG= | grep RINGBRIDGE_SAMPLE=all")))
