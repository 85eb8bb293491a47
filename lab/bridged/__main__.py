"""Upgrades clusters from cman to Pacemaker through the bridge. See docs/internals/bridged-cluster.md."""

import argparse
import shlex
import sys
from dataclasses import replace
from pathlib import Path

from lab.bridged.cases import CASES
from lab.bridged.draw import draw, draw_episode
from lab.bridged.installation import install
from lab.bridged.plan import Plan, parse
from lab.bridged.run import Trial
from lab.campaign import campaign, command
from lab.campaign.campaign import Job, Results
from lab.campaign.trial import Result


def _script(text: str) -> Plan:
    try:
        return parse(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from error


def _options() -> argparse.Namespace:
    parser = command.Parser("bridged", __doc__)
    what = parser.add_mutually_exclusive_group()
    what.add_argument("names", nargs="*", default=["*"], metavar="CASE", help="with shell wildcards (default: all)")
    what.add_argument(
        "--seeds", type=command.seeds, metavar="A..B", help="run these seeds; repeat the command to resume"
    )
    what.add_argument("--script", type=_script, help="run this script")
    parser.add_argument("--episode", choices=("healthy", "faulty"), help="with --seeds: draw short runs of this kind")
    parser.add_argument("--careless", action="store_true", help="skip the guide's precautions, to see the cases fail")
    parser.add_list()
    parser.add_package()
    parser.add_lanes(6)
    parser.add_output()
    parser.add_keep()
    options = parser.parse_and_check_lanes()
    if options.episode and not options.seeds:
        parser.error("--episode needs --seeds")
    options.cases = parser.select(CASES, options.names)
    return options


def _jobs(options: argparse.Namespace) -> list[Job[Plan]]:
    if options.script:
        plans = {"script": options.script}
    elif options.episode:
        plans = {f"{options.episode}-{seed}": draw_episode(seed, options.episode == "faulty") for seed in options.seeds}
    elif options.seeds:
        plans = {f"seed-{seed}": draw(seed) for seed in options.seeds}
    else:
        plans = options.cases
    if options.careless:
        plans = {name: replace(plan, shape=replace(plan.shape, careless=True)) for name, plan in plans.items()}
    return campaign.jobs_of(plans)


def _repetition(job: Job[Plan], _: Result) -> str:
    return f"python3 -m lab.bridged --script {shlex.quote(str(job.plan))}"


def _conduct(options: argparse.Namespace, jobs: list[Job[Plan]]) -> dict[str, Result]:
    output: Path = options.output.resolve()
    with campaign.claim(output) as scratch:
        installation = install(scratch, options.package)
        results = Results(output / "results.ndjson", installation.fingerprint) if options.seeds else None
        trial = Trial(installation, options.keep)
        return campaign.conduct(jobs, trial.conduct, options.lanes, output, results, _repetition)


def main() -> int:
    """Returns 0 if nothing failed, 1 if something did, and 2 if the laboratory could not tell."""
    options = _options()
    jobs = _jobs(options)
    if options.list:
        command.print_plans(jobs)
        return 0
    with command.running("bridged"):
        results = _conduct(options, jobs)
    command.print_summary(results)
    return campaign.strict_exit_status(results)


if __name__ == "__main__":
    sys.exit(main())
