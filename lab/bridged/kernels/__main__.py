"""Runs the bridge beside the live kernels that RINGBRIDGE_KERNEL names. See docs/internals/live-kernels.md."""

import argparse
import sys
import time
from dataclasses import replace
from pathlib import Path

from lab.bridged.installation import install
from lab.bridged.kernels import image, kills
from lab.bridged.kernels.cases import CASES, Case
from lab.bridged.kernels.run import Trial
from lab.campaign import campaign, command
from lab.campaign.campaign import Job
from lab.campaign.trial import Result


def _options() -> argparse.Namespace:
    parser = command.Parser("bridged.kernels", __doc__)
    parser.add_names()
    parser.add_list()
    parser.add_package()
    parser.add_lanes(2, per_core=True)
    parser.add_output()
    parser.add_keep()
    parser.add_argument("--kills", type=int, default=kills.COUNT, help="in the case `kills` (default: %(default)s)")
    parser.add_argument("--token", type=int, metavar="MILLISECONDS", help="instead of each case's own")
    options = parser.parse_and_check_lanes()
    if options.kills < 1 or (options.token is not None and options.token < 1):
        parser.error("--kills and --token must be at least 1")
    options.cases = {
        name: replace(case, kills=options.kills, token=options.token or case.token)
        for name, case in parser.select(CASES, options.names).items()
    }
    return options


def _repetition(job: Job[Case], _: Result) -> str:
    return f"python3 -m lab.bridged.kernels {job.name}"


def _conduct(options: argparse.Namespace, jobs: list[Job[Case]]) -> dict[str, Result]:
    output: Path = options.output.resolve()
    with campaign.claim(output) as scratch:
        guests = image.build(scratch / "guests")
        trial = Trial(install(scratch, options.package), guests, options.keep)
        results: dict[str, Result] = {}
        for alone, lanes in ((False, options.lanes), (True, 1)):
            chosen = [job for job in jobs if job.plan.runs_alone == alone]
            results |= campaign.conduct(chosen, trial.conduct, lanes, output, None, _repetition)
        return results


def main() -> int:
    """Returns 0 if nothing failed, 1 if something did, and 2 if the laboratory could not tell."""
    options = _options()
    jobs = campaign.jobs_of(options.cases)
    if options.list:
        command.print_plans(jobs)
        return 0
    started = time.monotonic()
    with command.running("bridged.kernels"):
        results = _conduct(options, jobs)
    command.print_summary(results, started)
    return campaign.strict_exit_status(results)


if __name__ == "__main__":
    sys.exit(main())
