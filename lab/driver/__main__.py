"""Runs `ringbridge upgrade` over ssh against clusters in namespaces: named cases, or plans drawn from seeds.

See docs/internals/laboratory.md.
"""

import argparse
import os
import shlex
import signal
import sys
import time
from pathlib import Path

from lab.campaign import campaign, command
from lab.campaign.campaign import Job, Results
from lab.campaign.trial import Result
from lab.cluster.installation import Installation, named_corosync2
from lab.driver import expected, run
from lab.driver.cases import CASES
from lab.driver.draw import draw
from lab.driver.installation import install, named_pacemaker1
from lab.driver.plan import Plan
from lab.harness import LaboratoryError


def _options() -> argparse.Namespace:
    parser = command.Parser("driver", __doc__)
    parser.add_names()
    parser.add_argument("--seeds", type=command.seeds, metavar="A..B", help="run these seeds instead")
    parser.add_list()
    parser.add_argument(
        "--shell",
        action="store_true",
        help="start the cluster of one case or seed, and keep it up for your own commands",
    )
    parser.add_package()
    parser.add_lanes(2, per_core=True)
    parser.add_output()
    parser.add_again()
    parser.add_keep()
    options = parser.parse_and_check_lanes()
    if options.names and options.seeds:
        parser.error("name either cases or --seeds")
    options.cases = parser.select(CASES, options.names)
    return options


def _jobs(options: argparse.Namespace) -> list[Job[Plan]]:
    has_corosync2 = named_corosync2() is not None
    if options.seeds:
        return campaign.jobs_of({f"seed-{seed}": draw(seed, has_corosync2) for seed in options.seeds})
    plans: dict[str, Plan] = {}
    for name, plan in options.cases.items():
        if plan.layout.corosync2 and not has_corosync2 and not options.list:
            print(f"{name}: skipped, because RINGBRIDGE_DAEMON names no corosync 2.4")
        elif plan.layout.pacemaker1 and not options.list and not named_pacemaker1():
            print(f"{name}: skipped, because RINGBRIDGE_PACEMAKER names no system with Pacemaker 1.1")
        else:
            plans[name] = plan
    return campaign.jobs_of(plans)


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
    started = time.monotonic()
    with command.running("driver"):
        jobs = _jobs(options)
        if options.list:
            command.print_plans(jobs)
            return 0
        results = _conduct(options, jobs)
    command.print_summary(results, started)
    if gone := expected.gone(results):
        print(f"{', '.join(gone)} did not show: if it is fixed, remove it from {expected.LIST}")
        return 1
    return campaign.exit_status(results) if options.seeds else campaign.strict_exit_status(results)


if __name__ == "__main__":
    sys.exit(main())
