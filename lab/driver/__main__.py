"""Runs `ringbridge upgrade` over ssh against clusters in namespaces: named cases, or plans drawn from seeds.

See docs/internals/laboratory.md.
"""

import argparse
import fnmatch
import io
import os
import shlex
import signal
import sys
import time
from concurrent.futures import BrokenExecutor
from pathlib import Path

from lab.campaign import campaign
from lab.campaign.__main__ import _seeds
from lab.campaign.campaign import Job, Results
from lab.campaign.cluster import Stack
from lab.campaign.trial import Outcome, Result
from lab.cluster.installation import Installation, named_corosync2
from lab.driver import expected, run
from lab.driver.cases import CASES
from lab.driver.draw import draw
from lab.driver.installation import install, named_pacemaker1
from lab.driver.plan import Plan
from lab.harness import REPOSITORY, LaboratoryError


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python3 -m lab.driver", description=__doc__)
    parser.add_argument(
        "names", nargs="*", metavar="CASE", help="the cases to run, with shell wildcards (default: all)"
    )
    parser.add_argument("--seeds", type=_seeds, metavar="A..B", help="run these seeds instead")
    parser.add_argument("--list", action="store_true", help="print the plans, and run nothing")
    parser.add_argument(
        "--shell",
        action="store_true",
        help="start the cluster of one case or seed, and keep it up for your own commands",
    )
    parser.add_argument(
        "--package", type=Path, metavar="DEB", help="test this Debian package (default: this checkout's test build)"
    )
    parser.add_argument(
        "--lanes", type=int, default=2 * len(os.sched_getaffinity(0)), help="clusters at a time (default: 2 per core)"
    )
    parser.add_argument(
        "--output", type=Path, default=REPOSITORY / ".build/driver", help="for results and evidence (%(default)s)"
    )
    parser.add_argument("--again", action="store_true", help="also run the seeds that already have a result")
    parser.add_argument("--keep", action="store_true", help="keep the evidence of runs that pass too")
    options = parser.parse_args()
    if options.lanes < 1:
        parser.error("--lanes must be at least 1")
    if options.names and options.seeds:
        parser.error("name either cases or --seeds")
    if unknown := [name for name in options.names if not fnmatch.filter(CASES, name)]:
        parser.error(f"no case is called {', '.join(unknown)}: see --list")
    return options


def _jobs(options: argparse.Namespace) -> list[Job[Plan]]:
    has_corosync2 = named_corosync2() is not None
    if options.seeds:
        return [Job(f"seed-{seed}", draw(seed, has_corosync2), Stack.RINGBRIDGE) for seed in options.seeds]
    jobs = []
    for name in dict.fromkeys(name for pattern in options.names or ["*"] for name in fnmatch.filter(CASES, pattern)):
        if CASES[name].layout.corosync2 and not has_corosync2 and not options.list:
            print(f"{name}: skipped, because RINGBRIDGE_DAEMON names no corosync 2.4")
        elif CASES[name].layout.pacemaker1 and not options.list and not named_pacemaker1():
            print(f"{name}: skipped, because RINGBRIDGE_PACEMAKER names no system with Pacemaker 1.1")
        else:
            jobs.append(Job(name, CASES[name], Stack.RINGBRIDGE))
    return jobs


def _shell(job: Job[Plan], installation: Installation, directory: Path) -> None:
    with run.cluster(job.plan, installation, directory) as (_, administrator):
        print(
            f"The cluster is up until process {os.getpid()} is interrupted. "
            f"{directory}/HOST/enter runs a command or a shell on a host:"
        )
        print(f"    {directory}/workstation/enter ringbridge upgrade {shlex.join(administrator.plan_arguments())}")
        while True:
            signal.pause()


def _conduct(options: argparse.Namespace, jobs: list[Job[Plan]]) -> dict[str, Result]:
    output: Path = options.output.resolve()
    if not jobs or (options.shell and len(jobs) > 1):
        raise LaboratoryError(
            f"{len(jobs)} cases or seeds can run, but {'exactly' if options.shell else 'at least'} one is needed"
        )
    with campaign.claim(output) as scratch:
        # A user other than root starts the program from there.
        scratch.chmod(0o755)
        installation = install(scratch, options.package)
        if options.shell:
            _shell(jobs[0], installation, output / jobs[0].name)
        words = [f"RINGBRIDGE_DAEMON={shlex.quote(str(installation.corosync2))}"] if installation.corosync2 else []
        words += [
            "python3 -m lab.driver",
            *([f"--package {shlex.quote(str(options.package))}"] if options.package else []),
        ]

        def repetition(job: Job[Plan], _: Result) -> str:
            root = (
                [f"RINGBRIDGE_PACEMAKER={shlex.quote(str(named_pacemaker1()))}"] if job.plan.layout.pacemaker1 else []
            )
            return " ".join(
                [*root, *words, f"--again --seeds {job.name.removeprefix('seed-')}" if options.seeds else job.name]
            )

        results = (
            Results(output / "results.ndjson", installation.fingerprint, reuses=not options.again)
            if options.seeds
            else None
        )
        return campaign.conduct(
            jobs, run.Trial(installation, options.keep).conduct, options.lanes, output, results, repetition
        )


def main() -> int:
    """Returns 0 if nothing failed, 1 if something did, and 2 if the laboratory could not tell."""
    options = _options()
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    started = time.monotonic()
    try:
        jobs = _jobs(options)
        if options.list:
            print(*(f"{job.name}: {job.plan}" for job in jobs), sep="\n")
            return 0
        results = _conduct(options, jobs)
    except (LaboratoryError, OSError, BrokenExecutor) as error:
        print(f"driver: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130
    print("", *campaign.summary(results), f"took {time.monotonic() - started:.0f} s", sep="\n")
    if gone := expected.gone(results):
        print(f"{', '.join(gone)} did not show: if it is fixed, remove it from {expected.LIST}")
        return 1
    is_spoiled = not options.seeds and any(result.outcome is Outcome.SPOILED for result in results.values())
    return campaign.exit_status(results) or 2 * is_spoiled


if __name__ == "__main__":
    sys.exit(main())
