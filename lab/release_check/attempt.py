"""One run of a case, and what its exit status, its figures and the load make of it."""

import contextlib
import os
import re
import signal
import subprocess
import time
from dataclasses import dataclass, field
from pathlib import Path

from lab import figures
from lab.cluster.installation import must
from lab.harness import REPOSITORY
from lab.release_check.case import Case
from lab.release_check.overload import Gauge
from lab.release_check.package import Package
from lab.release_check.product import fingerprint, version_of
from lab.release_check.results import FROM_SOURCE, Outcome, Result

NARROWING = re.compile(
    r"MAKEFLAGS|CASES|EXCEPT|FULL|MINUTES|OPTIONS|PART|PREPARED|PROGRAM|SAMPLE|SEEDS?|SUITES|TESTS"
    r"|SIMULATION_\w+|RINGBRIDGE(?!_LAB$)\w*"
)
"""With one of the caller's variables of these names, a case could run something else than its name says."""
COULD_NOT_TELL = (2, 3)
"""The exit statuses of a laboratory that has failed itself. For make and other programs they mean a failure."""
CLEAN_UP_SECONDS = 30
NOTE_LINES = 5
NOTE_LENGTH = 600


@dataclass(frozen=True)
class Job:
    case: Case
    seed: int
    discarded: list[str] = field(default_factory=list)


def outcome_of(case: Case, status: int, reported: figures.Figures, is_overloaded: bool, is_overdue: bool) -> Outcome:
    """Overload excuses a failure only if the judge has found no damage, or was never reached."""
    if reported.get(figures.DAMAGE) and (status or is_overdue):
        return Outcome.FAILED
    if is_overloaded and (status == 0 or is_overdue or figures.DAMAGE in reported):
        return Outcome.SPOILED
    if is_overdue:
        return Outcome.FAILED
    if status in COULD_NOT_TELL and case.runs_laboratory:
        return Outcome.SPOILED
    return Outcome.FAILED if status else Outcome.PASSED


class Attempt:
    def __init__(self, job: Job, package: Package, directory: Path) -> None:
        self.job = job
        self.gauge = Gauge()
        self._package = package
        self._directory = directory / job.case.name / str(len(job.discarded) + 1)
        self.log = self._directory / "log"
        self._output = self._directory / "out"
        if not job.discarded:
            _remove(self._directory.parent)
        self._output.mkdir(parents=True)
        self._started = time.monotonic()
        # timeout(1) passes a signal to the whole process group, also the one that it gets if the runner is killed.
        limits = f"setpriv --pdeathsig INT timeout --signal INT --kill-after {CLEAN_UP_SECONDS} {job.case.minutes}m"
        # It signals its own child twice, which would cut a clean-up short. `exit` keeps the shell in that place.
        script = f"{job.case.command}\nexit"
        with self.log.open("w") as log:
            print(job.case.command, file=log, flush=True)
            self._process = subprocess.Popen(
                [*limits.split(), "bash", "-c", script],
                cwd=REPOSITORY,
                env=self._environment(),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )

    def _environment(self) -> dict[str, str]:
        case = self.job.case
        variables = {name: value for name, value in os.environ.items() if not NARROWING.fullmatch(name)}
        variables |= {need.name: os.environ[need.name] for need in case.needs}
        # With CI, a test against real daemons fails instead of being skipped.
        variables |= {"CI": "1", "OUTPUT": str(self._output), "SEED": str(self.job.seed)}
        variables |= {"PACKAGE": str(self._package.file or ""), "COMMIT": self._package.commit}
        if not case.is_from_source:
            variables["RINGBRIDGE"] = str(self._package.program)
        # The laboratories' own tests would report figures too.
        if case.runs_laboratory or not case.is_from_source:
            variables[figures.VARIABLE] = str(self._directory / "figures")
        return variables

    @property
    def has_ended(self) -> bool:
        return self._process.poll() is not None

    def interrupt(self) -> None:
        self._process.send_signal(signal.SIGINT)

    def wait(self) -> int:
        """Also ends whatever the case has left in its process group."""
        status = self._process.wait()
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self._process.pid, signal.SIGKILL)
        return status

    def result(self) -> Result:
        case = self.job.case
        status = self.wait()
        seconds = time.monotonic() - self._started
        is_overdue = status != 0 and seconds >= case.minutes * 60
        text = self.log.read_text(errors="replace")
        reported = figures.read(self._directory / "figures")
        if printed := re.search(case.printed, text, re.DOTALL):
            reported |= {name: int(number) for name, number in printed.groupdict().items()}
        overload = self.gauge.overload if case.has_timers else None
        outcome = outcome_of(case, status, reported, overload is not None, is_overdue)
        remarks = [overload, f"no end within {case.minutes:g} minutes" * is_overdue, _last_words(text) * bool(status)]
        if outcome is Outcome.PASSED:
            _remove(self._output)
        return Result(
            case.name,
            outcome,
            commit=self._package.commit,
            build=FROM_SOURCE if case.is_from_source else self._package.build,
            version=version_of(self._package.commit),
            parts=fingerprint(self._package.commit, case.parts),
            seed=self.job.seed if "$SEED" in case.command else 0,
            seconds=round(seconds),
            load=self.gauge.load,
            figures=reported,
            note="; ".join(filter(None, remarks)),
            discarded=self.job.discarded,
        )


def _last_words(log: str) -> str:
    lines = [line.strip() for line in log.replace(f"{REPOSITORY}/", "").splitlines() if line.strip()]
    return "".join(filter(str.isprintable, " / ".join(lines[-NOTE_LINES:])))[:NOTE_LENGTH]


def _remove(directory: Path) -> None:
    # A run that was killed may have left a mount there.
    must("rm", "-rf", "--one-file-system", directory)
