"""Runs cases side by side as far as the cores allow, and repeats those that are spoiled."""

import math
import time
from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import replace
from pathlib import Path

from lab.release_check import overload
from lab.release_check.attempt import Attempt, Job
from lab.release_check.package import Package
from lab.release_check.results import Outcome, Result

ATTEMPTS = 3
STAGGER = 3.0
"""Seconds between two starts, because clusters that boot at the same moment starve each other."""


def _cores(job: Job) -> float:
    """A second attempt gets twice the room, and the last has the machine to itself."""
    attempt = len(job.discarded) + 1
    return overload.CORES if attempt == ATTEMPTS else min(round(job.case.cores * attempt, 2), overload.CORES)


class Runner:
    def __init__(self, package: Package, directory: Path, record: Callable[[Result], None]) -> None:
        self._package = package
        self._directory = directory
        self._record = record
        self._waiting: deque[Job] = deque()
        self._running: list[Attempt] = []

    def run(self, jobs: Iterable[Job], minutes: float = math.inf) -> None:
        """Starts no new case after `minutes`. An interrupted run leaves no result."""
        self._waiting.extend(jobs)
        next_start = time.monotonic()
        deadline = next_start + minutes * 60
        try:
            while self._waiting or self._running:
                if time.monotonic() > deadline:
                    self._waiting = deque(job for job in self._waiting if job.discarded)
                if time.monotonic() >= next_start and (job := self._next_job()):
                    self._waiting.remove(job)
                    self._running.append(Attempt(job, self._package, self._directory))
                    seed = f" with SEED={job.seed}" * ("$SEED" in job.case.command)
                    print(f"{job.case.name}: started{seed}", flush=True)
                    next_start = time.monotonic() + STAGGER
                self._watch()
        finally:
            for attempt in self._running:
                attempt.interrupt()
            for attempt in self._running:
                attempt.wait()

    def _next_job(self) -> Job | None:
        """The first that waits. A later one may pass it only on cores that it will not need."""
        if not self._waiting:
            return None
        taken = sorted(_cores(attempt.job) for attempt in self._running)
        room = overload.CORES - sum(taken)
        needed = _cores(self._waiting[0])
        if needed > round(room, 2):
            # Enough must be free for it once the largest of the running cases has ended.
            room = min(room, room + taken[-1] - needed)
        return next((job for job in self._waiting if _cores(job) <= round(room, 2)), None)

    def _watch(self) -> None:
        sample = overload.sample()
        for attempt in list(self._running):
            attempt.gauge.add(sample)
            if attempt.has_ended:
                self._running.remove(attempt)
                self._conclude(attempt)

    def _conclude(self, attempt: Attempt) -> None:
        result = attempt.result()
        details = [result.note, f"see {attempt.log}"] if result.outcome is not Outcome.PASSED else []
        headline = f"{result.case}: {result.outcome} ({result.seconds} s, load {result.load})"
        print(headline, *details, sep="\n    ", flush=True)
        self._record(result)
        discarded = [*attempt.job.discarded, result.note]
        if result.outcome is Outcome.SPOILED and len(discarded) < ATTEMPTS:
            self._waiting.appendleft(replace(attempt.job, discarded=discarded))
