"""Decides for all laboratories whether the machine was too busy for a run to count."""

import os
import time
from collections import deque
from pathlib import Path
from typing import NamedTuple

CORES = len(os.sched_getaffinity(0))
PERIOD = 0.1
LONGEST_STALL = 0.5
"""In seconds: a quarter of the laboratories' usual token timeout, which is the margin that their faults leave."""
TASKS_PER_CORE = 8
"""Daemons wake in bursts, so clusters that just fill the cores already have over seven, without a late timer."""
WINDOW = round(60 / PERIOD)


class Sample(NamedTuple):
    stall: float
    """The seconds by which a timer was late."""
    tasks: int
    """Those that run, or wait for a core."""


def sample() -> Sample:
    """Takes one PERIOD."""
    due = time.monotonic() + PERIOD
    time.sleep(PERIOD)
    stall = time.monotonic() - due
    runnable = int(Path("/proc/loadavg").read_text().split()[3].partition("/")[0])
    # This process is one of them.
    return Sample(stall, runnable - 1)


class Gauge:
    """The load during one run. The kernel's load average would include earlier runs, and tasks that wait for a disk."""

    def __init__(self) -> None:
        self._stall = 0.0
        self._tasks: deque[int] = deque(maxlen=WINDOW)
        self._highest_sum = 0

    def add(self, taken: Sample) -> None:
        self._stall = max(self._stall, taken.stall)
        self._tasks.append(taken.tasks)
        self._highest_sum = max(self._highest_sum, sum(self._tasks))

    @property
    def load(self) -> float:
        """The mean of the busiest minute, or of the whole run if that is shorter."""
        return round(self._highest_sum / max(len(self._tasks), 1), 1)

    @property
    def overload(self) -> str | None:
        if self._stall > LONGEST_STALL:
            return f"the machine stalled for {self._stall:.1f} s"
        if self.load > TASKS_PER_CORE * CORES:
            return f"the load was {self.load} on {CORES} cores"
        return None
