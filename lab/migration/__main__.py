"""Moves cman clusters to Pacemaker with `ringbridge upgrade`. See docs/internals/migration-cluster.md."""

import argparse
import sys
from pathlib import Path

from lab.campaign import campaign, command
from lab.campaign.campaign import Job
from lab.campaign.trial import Result
from lab.migration.cases import CASES, LIVE_CASES, Case, drawn_cases
from lab.migration.installation import install
from lab.migration.kernels import system
from lab.migration.run import Trial


def _options() -> argparse.Namespace:
    parser = command.Parser("migration", __doc__)
    parser.add_names()
    parser.add_argument("--seed", type=int, help="take the cases from this draw of twenty mistakes")
    parser.add_list()
    parser.add_package()
    parser.add_lanes(4)
    parser.add_output()
    parser.add_keep()
    options = parser.parse_and_check_lanes()
    cases = CASES | LIVE_CASES if options.names or options.list else CASES
    options.cases = parser.select(cases if options.seed is None else drawn_cases(options.seed), options.names)
    return options


def _conduct(options: argparse.Namespace, jobs: list[Job[Case]]) -> dict[str, Result]:
    output: Path = options.output.resolve()
    program = "python3 -m lab.migration" + ("" if options.seed is None else f" --seed {options.seed}")
    with campaign.claim(output) as scratch:
        trial = Trial(install(scratch, options.package), options.keep)
        if any(job.plan.has_live_kernels for job in jobs):
            system.install(trial.installation)
        return campaign.conduct(
            jobs, trial.conduct, options.lanes, output, None, lambda job, _: f"{program} {job.name}"
        )


def main() -> int:
    """Returns 0 if nothing failed, 1 if something did, and 2 if the laboratory could not tell."""
    options = _options()
    jobs = campaign.jobs_of(options.cases)
    if options.list:
        command.print_plans(jobs)
        return 0
    with command.running("migration"):
        results = _conduct(options, jobs)
    command.print_summary(results)
    return campaign.strict_exit_status(results)


if __name__ == "__main__":
    sys.exit(main())
