"""Runs many plans in lanes, remembers their results so that it can be resumed, and sums them up."""

import contextlib
import ctypes
import fcntl
import json
import multiprocessing
import signal
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from concurrent.futures import FIRST_COMPLETED, Future, ProcessPoolExecutor, wait
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Generic, TypeVar

from lab.campaign.cluster import Stack
from lab.campaign.trial import Outcome, Result
from lab.harness import LaboratoryError

PR_SET_PDEATHSIG = 1
LANE_OFFSET = 0.7
"""Seconds between the starts of two plans: clusters that boot at the same moment starve each other."""

AnyPlan = TypeVar("AnyPlan")


@dataclass(frozen=True)
class Job(Generic[AnyPlan]):
    """A plan with a name, such as `seed-7`."""

    name: str
    plan: AnyPlan
    stack: Stack


def jobs_of(plans: Mapping[str, AnyPlan]) -> list[Job[AnyPlan]]:
    """A job with Ringbridge for each named plan."""
    return [Job(name, plan, Stack.RINGBRIDGE) for name, plan in plans.items()]


class Results:
    """results.ndjson. A result counts again only for the same plan, product and laboratory, and never if it is spoiled."""

    def __init__(self, path: Path, fingerprint: str, reuses: bool = True) -> None:
        self._path = path
        self._fingerprint = fingerprint
        self._known: dict[str, Result] = {}
        # A line without its end was cut off by an interruption.
        lines = path.read_text().split("\n")[:-1] if path.exists() else []
        path.write_text("".join(f"{line}\n" for line in lines))
        for entry in map(json.loads, lines if reuses else []):
            result = entry["result"]
            self._known[entry["key"]] = Result(**{**result, "outcome": Outcome(result["outcome"])})

    def _key(self, job: Job[AnyPlan]) -> str:
        return f"{self._fingerprint} {job.name} {job.stack.value} {job.plan}"

    def earlier(self, job: Job[AnyPlan]) -> Result | None:
        """The result of an earlier call."""
        result = self._known.get(self._key(job))
        return result if result and result.outcome is not Outcome.SPOILED else None

    def add(self, job: Job[AnyPlan], result: Result) -> None:
        """Stores a result."""
        with self._path.open("a") as file:
            print(json.dumps({"key": self._key(job), "result": asdict(result)}), file=file)


@contextlib.contextmanager
def claim(output: Path, remedy: str = "wait for it, or pass another --output") -> Iterator[Path]:
    """Keeps other campaigns out of `output`, and provides a directory for the installation."""
    output.mkdir(parents=True, exist_ok=True)
    with (
        (output / "lock").open("w") as lock,
        tempfile.TemporaryDirectory(prefix="ringbridge-campaign-", dir="/var/tmp") as scratch,
    ):
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise LaboratoryError(f"another campaign is using {output}: {remedy}") from None
        yield Path(scratch)


@contextlib.contextmanager
def pool(lanes: int) -> Iterator[ProcessPoolExecutor]:
    """Its processes, and so their clusters, end with this one, however that ends."""
    with ProcessPoolExecutor(lanes, initializer=_end_with_parent) as executor:
        try:
            yield executor
        except BaseException:
            for lane in multiprocessing.active_children():
                lane.kill()
            raise


def _end_with_parent() -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)


def conduct(
    jobs: Iterable[Job[AnyPlan]],
    trial: Callable[[AnyPlan, Stack, Path], Result],
    lanes: int,
    output: Path,
    results: Results | None,
    repetition: Callable[[Job[AnyPlan], Result], str],
) -> dict[str, Result]:
    """Prints each plan when it starts and each result when it is known. `repetition` gives the command that repeats a run."""
    done: dict[str, Result] = {}
    running: dict[Future[Result], tuple[Job[AnyPlan], float]] = {}

    def report(job: Job[AnyPlan], result: Result, note: str) -> None:
        done[job.name] = result
        print(f"{job.name}: {result.outcome} ({note})", *(f"    {line}" for line in result.lines), sep="\n")
        if result.needs_a_look:
            print(f"    evidence: {output / job.name}\n    repeat: {repetition(job, result)}")

    def collect() -> None:
        for future in wait(running, return_when=FIRST_COMPLETED).done:
            job, started = running.pop(future)
            if results:
                results.add(job, future.result())
            report(job, future.result(), f"{time.monotonic() - started:.0f} s")

    with pool(lanes) as executor:
        for job in jobs:
            if results and (earlier := results.earlier(job)):
                report(job, earlier, "from an earlier call")
                continue
            if len(running) == lanes:
                collect()
            print(f"{job.name}: {job.plan}")
            running[executor.submit(trial, job.plan, job.stack, output / job.name)] = (job, time.monotonic())
            time.sleep(LANE_OFFSET)
        while running:
            collect()
    return done


def summary(results: dict[str, Result]) -> list[str]:
    """The last lines of a campaign."""
    outcomes = Counter(result.outcome for result in results.values())
    known = Counter(name for result in results.values() for name in result.known)
    lines = [f"{count:5} {name}" for name, count in known.most_common()]
    for outcome in (Outcome.FAIL, Outcome.DOUBTFUL, Outcome.SPOILED):
        if outcomes[outcome]:
            lines.append(
                f"{outcome}: {' '.join(name for name, result in results.items() if result.outcome is outcome)}"
            )
    # Often only the end of a log is kept.
    failures = {name: result for name, result in results.items() if result.outcome is Outcome.FAIL}
    lines += [f"    {name}: {line}" for name, result in failures.items() for line in result.lines[:2]]
    if repeats := [f"    {name}: {repeat}" for name, result in results.items() for repeat in result.repeats]:
        lines += [f"{len(repeats)} runs were discarded or repeated:", *repeats]
    if answers := sum(result.answers for result in results.values()):
        unknown = sum(result.unknown for result in results.values())
        lines.append(f"{answers} answers of status judged, {unknown} of them with `unknown`")
    return [*lines, f"{len(results)} runs: " + ", ".join(f"{outcomes[outcome]} {outcome}" for outcome in Outcome)]


def exit_status(results: dict[str, Result]) -> int:
    """1 for a new failure; 2 if more than a quarter of the runs are spoiled or doubtful, so that the campaign proves too little."""
    outcomes = Counter(result.outcome for result in results.values())
    return (
        1
        if outcomes[Outcome.FAIL]
        else 2
        if 4 * (outcomes[Outcome.SPOILED] + outcomes[Outcome.DOUBTFUL]) > len(results)
        else 0
    )


def strict_exit_status(results: dict[str, Result]) -> int:
    """For runs of which none can stand in for another: a single spoiled one gives 2."""
    return exit_status(results) or 2 * any(result.outcome is Outcome.SPOILED for result in results.values())


def check_expected(results: dict[str, Result]) -> tuple[list[str], int]:
    """The expected failures whose scripts did not show them, and the exit status. Each has one run, so a single spoiled one gives 2."""
    spoiled = [name for name, result in results.items() if result.outcome is Outcome.SPOILED]
    gone = [name for name, result in results.items() if name not in result.known and name not in spoiled]
    return gone, 1 if gone else strict_exit_status(results)
