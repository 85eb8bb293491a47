"""Runs the regression suite: named faults of relay, guard and status on real clusters. See docs/internals/laboratory.md."""

import argparse
import functools
import sys
import time
from pathlib import Path

from lab.campaign import campaign, command
from lab.campaign.campaign import Job
from lab.campaign.cluster import Stack
from lab.campaign.trial import Outcome, Result, repeat_while_spoiled
from lab.cluster.installation import Installation, install
from lab.regressions.case import PROMTOOL, Case
from lab.regressions.suite import CRASHES, cases


def _options() -> argparse.Namespace:
    parser = command.Parser("regressions", __doc__)
    parser.add_names(metavar="NAME")
    parser.add_list()
    parser.add_argument(
        "--crashes", type=int, default=CRASHES, metavar="N", help="relay crashes and hangs in `crashes-*` (%(default)s)"
    )
    parser.add_package()
    parser.add_lanes(3, per_core=True)
    parser.add_output()
    parser.add_keep()
    options = parser.parse_args()
    if options.lanes < 1 or options.crashes < 1:
        parser.error("--lanes and --crashes must be at least 1")
    known = cases(options.crashes)
    chosen = parser.select({case.name: case for case in known}, options.names)
    # The suite's order starts the longest cases first.
    options.cases = [case for case in known if case.name in chosen]
    return options


def _lack(case: Case, installation: Installation) -> str | None:
    if case.plan.needs_corosync2 and not installation.corosync2:
        return "RINGBRIDGE_DAEMON names no corosync 2.4"
    if case.needs_promtool and not PROMTOOL.exists():
        return f"{PROMTOOL} is missing: run `scripts/setup interop`"
    return None


def _attempt(installation: Installation, keeps: bool, case: Case, _: Stack, directory: Path) -> Result:
    return repeat_while_spoiled(lambda: case.conduct(installation, directory, keeps), directory)


def _repetition(job: Job[Case], _: Result) -> str:
    return f"python3 -m lab.regressions {job.name}"


def _conduct(options: argparse.Namespace) -> dict[str, Result]:
    output: Path = options.output.resolve()
    with campaign.claim(output) as scratch:
        installation = install(scratch, options.package)
        runnable = {}
        for case in options.cases:
            if lack := _lack(case, installation):
                print(f"{case.name}: skipped, because {lack}")
            else:
                runnable[case.name] = case
        trial = functools.partial(_attempt, installation, options.keep)
        return campaign.conduct(campaign.jobs_of(runnable), trial, options.lanes, output, None, _repetition)


def main() -> int:
    """Returns 0 if every case that could run passed, 1 if one failed, and 2 if the laboratory could not tell."""
    options = _options()
    if options.list:
        print(*(f"{case.name}: {case.plan}" for case in options.cases), sep="\n")
        return 0
    started = time.monotonic()
    with command.running("regressions"):
        results = _conduct(options)
    command.print_summary(results, started)
    outcomes = {result.outcome for result in results.values()}
    return 1 if Outcome.FAIL in outcomes else 0 if outcomes == {Outcome.PASS} else 2


if __name__ == "__main__":
    sys.exit(main())
