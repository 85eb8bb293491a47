"""Breaks each tool of the nodes while a gate must stay closed. See docs/internals/sweep.md."""

import argparse
import contextlib
import dataclasses
import functools
import json
import random
import sys
from concurrent.futures import as_completed
from pathlib import Path

from lab.campaign import campaign, command
from lab.figures import report_figures
from lab.harness import LaboratoryError
from lab.sweep import snapshots
from lab.sweep.hazards import CHECKS, HAZARDS, OF_DATA, omissions
from lab.sweep.machines import Machines, install
from lab.sweep.trials import Result, Selection, Sweep

SAMPLED_HAZARDS = 2
SAMPLED_FAULTS = 10
_lane = functools.cache(Machines)


def _options() -> argparse.Namespace:
    parser = command.Parser("sweep", __doc__)
    parser.add_names("HAZARD")
    parser.add_list()
    parser.add_argument("--faults", default="", metavar="PATTERN", help="try only the faults whose description matches")
    parser.add_argument("--telling", action="store_true", help="break only the stand-ins whose answer shows the hazard")
    parser.add_argument("--count", type=int, help="try only so many faults with each hazard")
    parser.add_argument("--seed", type=int, default=0, help="chooses the faults of --count")
    parser.add_argument("--data", action="store_true", help="take only the hazards to data")
    parser.add_argument("--sample", type=int, metavar="SEED", help="draw as few hazards and faults as CI has time for")
    parser.add_lanes(2, per_core=True)
    parser.add_output()
    options = parser.parse_and_check_lanes()
    options.names = list(parser.select(HAZARDS, options.names))
    if options.data:
        options.names = [hazard.name for hazard in OF_DATA if hazard.name in options.names]
        if not options.names:
            parser.error("none of these is a hazard to data: leave out --data")
    if options.sample is not None:
        quick = [hazard.name for hazard in OF_DATA if hazard.name in options.names and not hazard.spoils_baseline]
        if not quick:
            parser.error("--sample draws from the hazards to data: name one of them, or use --count")
        options.names = random.Random(options.sample).sample(quick, min(SAMPLED_HAZARDS, len(quick)))
        options.count = SAMPLED_FAULTS
        options.telling = True
    return options


def _record(scratch: Path, course: str, names: list[str]) -> None:
    print(f"recording the course {course}")
    try:
        snapshots.record(
            _lane(scratch), course, {HAZARDS[name].point for name in names if HAZARDS[name].course == course}
        )
    except LaboratoryError as error:
        # The hazards of the points that it has reached can still run, and the others fail.
        print(f"ERROR {error}")


def _sweep(scratch: Path, name: str, options: argparse.Namespace) -> Result:
    selection = Selection(options.faults, options.telling, options.count, options.sample or options.seed)
    with contextlib.closing(Sweep(_lane(scratch), HAZARDS[name])) as sweep:
        return sweep.conduct(selection)


def _conduct(options: argparse.Namespace, scratch: Path) -> list[Result]:
    """A hazard with which the laboratory fails has no result."""
    results = []
    with campaign.pool(options.lanes) as lanes, (options.output / "results.ndjson").open("w") as file:
        courses = dict.fromkeys(HAZARDS[name].course for name in options.names)
        list(lanes.map(functools.partial(_record, scratch, names=options.names), courses))
        jobs = {lanes.submit(_sweep, scratch, name, options): name for name in options.names}
        for job in as_completed(jobs):
            try:
                result = job.result()
            except LaboratoryError as error:
                print(f"ERROR {jobs[job]}: {error}")
                continue
            results.append(result)
            print(json.dumps({"hazard": jobs[job], **dataclasses.asdict(result)}), file=file, flush=True)
            print(
                f"{'FAIL' if result.opened else 'ok':5} {jobs[job]}: {_counts([result])} ({len(results)}/{len(jobs)})"
            )
            opened = len(result.opened)
            report_figures(faults=len(result.closed) + opened, opened=opened, damage=opened)
            for fault in result.opened:
                print(f"        the dangerous step is taken if {fault}")
            for fault in result.endless:
                print(f"        the driver waits for ever if {fault}")
    return results


def _counts(results: list[Result]) -> str:
    closed = sum(len(result.closed) for result in results)
    opened = sum(len(result.opened) for result in results)
    return f"{closed + opened} of {sum(result.possible for result in results)} faults struck, {opened} opened a gate"


def main() -> int:
    """Returns 0 if no gate opened, 1 if one did, and 2 if the laboratory could not tell."""
    options = _options()
    if options.list:
        for name in options.names:
            print(f"{name}: from {HAZARDS[name].start}, never `{HAZARDS[name].danger}`")
        return 0
    with command.running("sweep"), campaign.claim(options.output) as scratch:
        if missing := omissions(CHECKS.read_text()):
            raise LaboratoryError("\n".join(missing))
        install(scratch)
        results = _conduct(options, scratch)
    print(f"\n{len(results)} of {len(options.names)} hazards swept: {_counts(results)}")
    if any(result.opened for result in results):
        return 1
    return 0 if len(results) == len(options.names) else 2


if __name__ == "__main__":
    sys.exit(main())
