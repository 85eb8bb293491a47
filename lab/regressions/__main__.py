"""Runs the regression suite: named faults of relay, guard and status on real clusters. See docs/internals/laboratory.md."""

import argparse
import sys
import tempfile
import time
from concurrent.futures import as_completed
from pathlib import Path

from lab.campaign import campaign, command
from lab.campaign.trial import Outcome, Result, discard, repeat_while_spoiled
from lab.cluster.installation import Installation, install
from lab.regressions.case import PROMTOOL, Case
from lab.regressions.suite import cases

ATTEMPTS = 2
"""A spoiled run is repeated, and as often again when no other cluster runs. A failed one never is."""


def _options() -> argparse.Namespace:
    parser = command.Parser("regressions", __doc__)
    parser.add_names(metavar="NAME")
    parser.add_list()
    parser.add_argument(
        "--crashes", type=int, default=10, metavar="N", help="relay crashes and hangs in `crashes-*` (default: 10)"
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
    return (
        "RINGBRIDGE_RELEASE names no earlier release"
        if case.plan.needs_release and not installation.has_release
        else None
    )


def _attempt(
    case: Case, installation: Installation, directory: Path, keeps: bool, delay: float
) -> tuple[Result, float]:
    time.sleep(delay)
    started = time.monotonic()
    result = repeat_while_spoiled(lambda: case.conduct(installation, directory, keeps), directory, ATTEMPTS)
    return result, time.monotonic() - started


def _conduct(options: argparse.Namespace) -> dict[str, Result]:
    output: Path = options.output.resolve()
    results: dict[str, Result] = {}

    def report(case: Case, result: Result, seconds: float) -> None:
        results[case.name] = result
        lines = [*result.lines, f"evidence: {output / case.name}"] if result.lines else []
        print(f"{case.name}: {result.outcome} ({seconds:.0f} s)", *(f"    {line}" for line in lines), sep="\n")

    with (
        tempfile.TemporaryDirectory(prefix="ringbridge-regressions-", dir="/var/tmp") as scratch,
        campaign.pool(options.lanes) as pool,
    ):
        installation = install(Path(scratch), options.package)
        running = {}
        for index, case in enumerate(options.cases):
            if lack := _lack(case, installation):
                print(f"{case.name}: skipped, because {lack}")
                continue
            delay = campaign.LANE_OFFSET * index * (index < options.lanes)
            running[pool.submit(_attempt, case, installation, output / case.name, options.keep, delay)] = case
        for future in as_completed(running):
            report(running[future], *future.result())
        for case in running.values():
            if results[case.name].outcome is Outcome.SPOILED:
                repeats = discard(results[case.name], output / case.name)
                result, seconds = pool.submit(
                    _attempt, case, installation, output / case.name, options.keep, 0
                ).result()
                result.repeats[:0] = repeats
                report(case, result, seconds)
    return results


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
