"""Runs `ringbridge upgrade` with the shipped hooks and real apt, dnf and zypper, against clusters in namespaces."""

import argparse
import sys
from pathlib import Path

from lab.campaign import campaign, command
from lab.campaign.campaign import Job
from lab.campaign.trial import Result
from lab.driver.installation import install
from lab.patching import cases
from lab.patching.cases import Case
from lab.patching.harm import cases as harms
from lab.patching.harm.cases import Harm
from lab.patching.run import Trial
from lab.patching.strikes import cases as strikes
from lab.patching.strikes import standby
from lab.patching.strikes.cases import Strike

AnyCase = Case | Harm | Strike | standby.Crash
CASES: dict[str, AnyCase] = {**cases.CASES, **harms.CASES, **strikes.CASES, **standby.CASES}


def _options() -> argparse.Namespace:
    parser = command.Parser("patching", __doc__)
    parser.add_names()
    parser.add_argument("--seeds", type=command.seeds, metavar="A..B", help="draw harmful and harmless updates instead")
    parser.add_argument("--strikes", type=command.seeds, metavar="A..B", help="draw faults of the updated node instead")
    parser.add_list()
    parser.add_package()
    parser.add_argument("--checkout-hooks", action="store_true", help="use packaging/hooks/patch, without a rebuild")
    parser.add_lanes(2)
    parser.add_output()
    parser.add_keep()
    options = parser.parse_and_check_lanes()
    if sum(map(bool, (options.names, options.seeds, options.strikes))) > 1:
        parser.error("name either cases, --seeds or --strikes")
    options.cases = parser.select(CASES, options.names)
    return options


def _jobs(options: argparse.Namespace) -> list[Job[AnyCase]]:
    if options.seeds:
        return campaign.jobs_of({f"seed-{seed}": harms.draw(seed) for seed in options.seeds})
    if options.strikes:
        return campaign.jobs_of({f"strike-{seed}": strikes.draw(seed) for seed in options.strikes})
    return campaign.jobs_of(options.cases)


def _repetition(job: Job[AnyCase], _: Result) -> str:
    return f"python3 -m lab.patching {job.name.replace('seed-', '--seeds ').replace('strike-', '--strikes ')}"


def _conduct(options: argparse.Namespace, jobs: list[Job[AnyCase]]) -> dict[str, Result]:
    output: Path = options.output.resolve()
    with campaign.claim(output) as scratch:
        # A user other than root starts the program from there.
        scratch.chmod(0o755)
        installation = install(scratch, options.package)
        for manager in {job.plan.manager for job in jobs if isinstance(job.plan, Case)}:
            manager.make_root()
        trial = Trial(installation, options.checkout_hooks, options.keep)
        return campaign.conduct(jobs, trial.conduct, options.lanes, output, None, _repetition)


def main() -> int:
    """Returns 0 if nothing failed, 1 if something did, and 2 if the laboratory could not tell."""
    options = _options()
    jobs = _jobs(options)
    if options.list:
        command.print_plans(jobs)
        return 0
    with command.running("patching"):
        results = _conduct(options, jobs)
    command.print_summary(results)
    return campaign.strict_exit_status(results)


if __name__ == "__main__":
    sys.exit(main())
