"""Runs upgrades of real clusters under faults that are drawn from seeds. See docs/internals/laboratory.md."""

import argparse
import shlex
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from lab.campaign import campaign, command, expected
from lab.campaign.campaign import Job, Results
from lab.campaign.cluster import Stack
from lab.campaign.draw import draw
from lab.campaign.plan import Plan, ScriptError, parse
from lab.campaign.trial import Result, Trial
from lab.cluster.installation import install, named_corosync2


def _options() -> argparse.Namespace:
    parser = command.Parser("campaign", __doc__)
    what = parser.add_mutually_exclusive_group()
    what.add_argument(
        "--seeds", type=command.seeds, default=range(1, 21), metavar="A..B", help="the seeds to run (default: 1..20)"
    )
    what.add_argument("--script", help="run this script instead")
    what.add_argument(
        "--expected", nargs="*", metavar="NAME", help="check that these expected failures still fail (default: all)"
    )
    parser.add_list()
    parser.add_package()
    parser.add_argument(
        "--without-ringbridge",
        nargs="?",
        const="both",
        choices=("old", "knet", "both"),
        help="run the stock stack, on one wire protocol (default: odd seeds on the old one, even seeds on knet)",
    )
    parser.add_lanes(3, per_core=True)
    parser.add_argument(
        "--shrink",
        type=int,
        metavar="RUNS",
        help="runs to spend on shrinking a failure (default: 12 for seeds, else 0)",
    )
    parser.add_output()
    parser.add_again()
    parser.add_keep()
    return parser.parse_and_check_lanes()


def _jobs(options: argparse.Namespace) -> Iterator[Job[Plan]]:
    def stack(seed: int) -> Stack:
        choice = options.without_ringbridge or "ringbridge"
        return Stack(("knet", "old")[seed % 2] if choice == "both" else choice)

    has_corosync2 = named_corosync2() is not None
    if options.script is not None:
        plan = parse(options.script)
        if not has_corosync2 and plan.needs_corosync2:
            raise ScriptError("`encrypted` and `rings=2` need a real corosync 2.4: set RINGBRIDGE_DAEMON to its prefix")
        yield Job("script", plan, stack(1))
    elif options.expected is not None:
        failures = {failure.name: failure for failure in expected.load()}
        if unknown := set(options.expected) - failures.keys():
            raise ScriptError(f"{expected.LIST} has no {', '.join(sorted(unknown))}")
        for name in options.expected or failures:
            yield Job(name, failures[name].plan, Stack.RINGBRIDGE)
    else:
        for seed in options.seeds:
            yield Job(
                f"seed-{seed}" + "-stock" * bool(options.without_ringbridge),
                draw(seed, has_corosync2),
                stack(seed),
            )


def _conduct(options: argparse.Namespace) -> dict[str, Result]:
    output: Path = options.output.resolve()
    has_seeds = options.script is None and options.expected is None
    with campaign.claim(output) as scratch:
        installation = install(scratch, options.package)
        old = f"corosync 2 from {installation.corosync2}" if installation.corosync2 else "corosync 3 over udpu or udp"
        print(f"old nodes run {old}")
        budget = options.shrink if options.shrink is not None else 12 * has_seeds
        trial = Trial(installation, expected.load(), budget, options.keep)
        results = (
            Results(output / "results.ndjson", installation.fingerprint, reuses=not options.again)
            if has_seeds
            else None
        )
        words = [f"RINGBRIDGE_DAEMON={shlex.quote(str(installation.corosync2))}"] if installation.corosync2 else []
        words += [
            "python3 -m lab.campaign",
            *([f"--package {shlex.quote(str(options.package))}"] if options.package else []),
        ]

        def repetition(job: Job[Plan], result: Result) -> str:
            stack = "" if job.stack is Stack.RINGBRIDGE else f" --without-ringbridge {job.stack.value}"
            return f"{' '.join(words)}{stack} --script {shlex.quote(result.script or str(job.plan))}"

        return campaign.conduct(_jobs(options), trial.conduct, options.lanes, output, results, repetition)


def main() -> int:
    """Returns 0 if nothing new failed, 1 if something did, and 2 if the laboratory could not tell."""
    options = _options()
    started = time.monotonic()
    with command.running("campaign", errors=[ScriptError], if_interrupted="the same command resumes it"):
        if options.list:
            command.print_plans(_jobs(options))
            return 0
        results = _conduct(options)
    command.print_summary(results, started)
    if options.expected is not None:
        gone, status = campaign.check_expected(results)
        for name in gone:
            print(f"{name} did not show: if it is fixed, remove it from {expected.LIST}")
        return status
    return campaign.exit_status(results)


if __name__ == "__main__":
    sys.exit(main())
