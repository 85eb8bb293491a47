"""Runs stages, and remembers those that have passed."""

import os
import shutil
import subprocess
import time
from collections.abc import Callable, Sequence
from enum import StrEnum
from pathlib import Path

from lab.harness import REPOSITORY
from lab.release_check.stages import Stage

LONGEST_MINUTES = 25
SKIPPED_CASE = "skipped, because"
"""What a laboratory prints for a case whose daemons this host lacks."""
NARROWING = (
    *("MAKEFLAGS", "CASES", "EXCEPT", "FULL", "OPTIONS", "PART", "PREPARED", "SAMPLE", "SEEDS", "SUITES", "TESTS"),
    *("RINGBRIDGE", "RINGBRIDGE_INTEROP", "RINGBRIDGE_SAMPLE", "RINGBRIDGE_SUITES"),
    *("SIMULATION_SCENARIO", "SIMULATION_SEED", "SIMULATION_SEEDS"),
)
"""With one of these variables, a stage could pass without having run its checks on this commit."""


class Outcome(StrEnum):
    PASSED = "passed"
    FAILED = "FAILED"
    NOT_CHECKED = "NOT CHECKED"


class Runner:
    def __init__(self, directory: Path, is_unchanged: Callable[[], bool]) -> None:
        """`directory` belongs to one commit, and `is_unchanged` tells whether the checkout is still exactly that."""
        self._is_unchanged = is_unchanged
        self._directory = directory

    def has_passed(self, stage: Stage) -> bool:
        return self._mark(stage).exists()

    def run(self, stages: Sequence[Stage]) -> bool:
        """Goes on after a failure, because all stages take hours. Returns whether each has passed, now or earlier."""
        for stage in stages:
            if self.has_passed(stage):
                continue
            outcome, detail = self._attempt(stage)
            if not self._is_unchanged():
                print(f"release-check: the checkout has changed, so {stage.name} does not count; use a separate clone")
                return False
            if outcome is Outcome.PASSED:
                self._mark(stage).write_text(f"{detail}\n")
            print(f"release-check: {stage.name} {outcome}: {detail}", flush=True)
        return all(map(self.has_passed, stages))

    def _mark(self, stage: Stage) -> Path:
        return self._directory / f"{stage.name}.passed"

    def _attempt(self, stage: Stage) -> tuple[Outcome, str]:
        if stage.needs and not os.environ.get(stage.needs):
            return Outcome.NOT_CHECKED, f"set {stage.needs} (docs/internals/testing.md)"
        log = self._directory / f"{stage.name}.log"
        print(f"release-check: {stage.name} is running; its output goes to {log}", flush=True)
        started = time.monotonic()
        status = self._execute(stage, log)
        seconds = round(time.monotonic() - started)
        if status != 0:
            return Outcome.FAILED, f"exit status {status}; repeat it with: make release-check STAGES={stage.name}"
        if skipped := [line for line in log.read_text(errors="replace").splitlines() if SKIPPED_CASE in line]:
            return Outcome.NOT_CHECKED, "; ".join(skipped)
        excess = f", which is more than {LONGEST_MINUTES} minutes" if seconds > LONGEST_MINUTES * 60 else ""
        return Outcome.PASSED, f"{seconds} s{excess}"

    def _execute(self, stage: Stage, log: Path) -> int:
        output = self._directory / stage.name
        shutil.rmtree(output, ignore_errors=True)
        output.mkdir(parents=True)
        environment = {name: value for name, value in os.environ.items() if name not in NARROWING}
        # With CI, a test against real daemons fails instead of being skipped.
        environment |= {"CI": "1", "OUTPUT": os.path.relpath(output, REPOSITORY)}
        with log.open("w") as file:
            command = ["sh", "-xc", stage.command]
            return subprocess.call(
                command, cwd=REPOSITORY, env=environment, stdin=subprocess.DEVNULL, stdout=file, stderr=file
            )
