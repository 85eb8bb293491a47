"""What the programs that run clusters in lanes share: options, the choice of cases, and the ways to end."""

import argparse
import contextlib
import fnmatch
import io
import os
import re
import signal
import sys
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from concurrent.futures import BrokenExecutor
from pathlib import Path

from lab.campaign.campaign import AnyPlan, Job, summary
from lab.campaign.trial import Result
from lab.harness import REPOSITORY, LaboratoryError


def seeds(text: str) -> range:
    """The type of an option that takes `7` or `1..200`."""
    bounds = re.fullmatch(r"([0-9]{1,18})(?:\.\.([0-9]{1,18}))?", text)
    if not bounds or int(bounds[2] or bounds[1]) < int(bounds[1]):
        raise argparse.ArgumentTypeError(f"{text!r} is neither a seed such as 7 nor an ascending range such as 1..200")
    return range(int(bounds[1]), int(bounds[2] or bounds[1]) + 1)


class Parser(argparse.ArgumentParser):
    """The command line of `python3 -m lab.NAME`. A program adds those of the common options that it has."""

    def __init__(self, name: str, description: str | None) -> None:
        super().__init__(prog=f"python3 -m lab.{name}", description=description)
        self._name = name

    def add_names(self, metavar: str = "CASE") -> None:
        """The patterns for `select`."""
        self.add_argument(
            "names", nargs="*", metavar=metavar, help="the cases to run, with shell wildcards (default: all)"
        )

    def add_list(self) -> None:
        """`--list`"""
        self.add_argument("--list", action="store_true", help="print the plans, and run nothing")

    def add_package(self) -> None:
        """`--package`"""
        self.add_argument(
            "--package", type=Path, metavar="DEB", help="test this Debian package (default: this checkout's test build)"
        )

    def add_lanes(self, count: int, per_core: bool = False) -> None:
        """`--lanes`, whose default is `count`, in all or for each core that this process may use."""
        default = count * len(os.sched_getaffinity(0)) if per_core else count
        unit = " per core" if per_core else ""
        self.add_argument("--lanes", type=int, default=default, help=f"clusters at a time (default: {count}{unit})")

    def add_output(self) -> None:
        """`--output`, whose default is .build/NAME."""
        default = REPOSITORY / ".build" / self._name
        self.add_argument("--output", type=Path, default=default, help="for evidence and results (%(default)s)")

    def add_again(self) -> None:
        """`--again`"""
        self.add_argument("--again", action="store_true", help="also run the seeds that already have a result")

    def add_keep(self) -> None:
        """`--keep`"""
        self.add_argument("--keep", action="store_true", help="keep the evidence of runs that pass too")

    def parse_and_check_lanes(self) -> argparse.Namespace:
        """Reads the command line, which must ask for at least one lane."""
        options = self.parse_args()
        if options.lanes < 1:
            self.error("--lanes must be at least 1")
        return options

    def select(self, cases: Mapping[str, AnyPlan], patterns: Sequence[str]) -> dict[str, AnyPlan]:
        """The cases that match, in the order of the patterns; all if there is none. Each pattern must match a case."""
        if unknown := [pattern for pattern in patterns if not fnmatch.filter(cases, pattern)]:
            self.error(f"no case is called {', '.join(unknown)}: see --list")
        return {name: cases[name] for pattern in patterns or ["*"] for name in fnmatch.filter(cases, pattern)}


@contextlib.contextmanager
def running(name: str, errors: Sequence[type[Exception]] = (), if_interrupted: str = "") -> Iterator[None]:
    """Surrounds a program's work. Exits with 2 if the laboratory fails or one of `errors` is raised.

    SIGTERM interrupts the work as SIGINT does, so that it cleans up. The program then says `if_interrupted`, and exits
    with 130. A log gets each line at once.
    """
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    failures: tuple[type[Exception], ...] = (LaboratoryError, OSError, BrokenExecutor, *errors)
    try:
        yield
    except failures as error:
        print(f"{name}: {error}", file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        if if_interrupted:
            print(f"{name}: interrupted; {if_interrupted}", file=sys.stderr)
        sys.exit(130)


def print_plans(jobs: Iterable[Job[AnyPlan]]) -> None:
    """The answer to `--list`."""
    for job in jobs:
        print(f"{job.name}: {job.plan}")


def print_summary(results: dict[str, Result], started: float | None = None) -> None:
    """Ends with the duration if `started` is given, on the monotonic clock."""
    print("", *summary(results), sep="\n")
    if started is not None:
        print(f"took {time.monotonic() - started:.0f} s")
