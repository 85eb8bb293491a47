"""Records outages of real corosync clusters that are drawn from seeds. See docs/internals/outage-judge.md."""

import argparse
import os
import shutil
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from lab.campaign import command
from lab.cluster.installation import Installation, install, named_corosync2
from lab.harness import LaboratoryError
from lab.outages.draw import draw
from lab.outages.plan import Plan, SpoiledError
from lab.outages.record import record

ATTEMPTS = 3
MEMORY = "/dev/shm"
"""corosync writes each new ring number synchronously, so a busy disk would stall it."""


def _options() -> argparse.Namespace:
    parser = command.Parser("outages", __doc__)
    parser.add_argument(
        "--seeds", type=command.seeds, nargs="+", required=True, metavar="A..B", help="the seeds to record"
    )
    what = parser.add_mutually_exclusive_group(required=True)
    what.add_argument(
        "--output", type=Path, metavar="DIRECTORY", help="where to put the recordings; those that exist are kept"
    )
    what.add_argument("--list", action="store_true", help="print the plans, and record nothing")
    parser.add_lanes(1, per_core=True)
    return parser.parse_and_check_lanes()


def _record(output: Path, installation: Installation, plan: Plan) -> list[str]:
    """Returns why attempts were discarded. A recording appears under its name only when it is complete."""
    discarded: list[str] = []
    for attempt in range(1, ATTEMPTS + 1):
        began = time.monotonic()
        with tempfile.TemporaryDirectory(prefix="ringbridge-outage-", dir=MEMORY) as scratch:
            try:
                recording = record(plan, Path(scratch), installation, discarded)
                copy = shutil.copytree(recording, output / f".{Path(scratch).name}")
                Path(copy).rename(output / f"seed-{plan.seed}")
            except (SpoiledError, LaboratoryError) as error:
                discarded.append(str(error))
                print(f"seed-{plan.seed}: spoiled, attempt {attempt} of {ATTEMPTS}: {error}")
            else:
                print(f"seed-{plan.seed}: recorded ({time.monotonic() - began:.0f} s)")
                break
    return discarded


def _record_all(plans: list[Plan], output: Path, lanes: int) -> dict[int, list[str]]:
    """Returns, for each seed, why attempts were discarded."""
    if os.geteuid():
        raise LaboratoryError("recording creates namespaces: run it as root")
    output.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix=".installation-", dir=output) as name:
        installation = install(Path(name), package=None)
        pool = ThreadPoolExecutor(lanes)
        try:
            results = pool.map(partial(_record, output, installation), plans)
            return {plan.seed: discarded for plan, discarded in zip(plans, results, strict=True)}
        finally:
            pool.shutdown(cancel_futures=True)


def main() -> int:
    """Returns 0 if every seed has a recording, 1 if one stayed spoiled, and 2 if the laboratory failed."""
    options = _options()
    seeds = dict.fromkeys(seed for seeds in options.seeds for seed in seeds)
    plans = [draw(seed, bool(named_corosync2())) for seed in seeds]
    if options.list:
        print("\n".join(f"seed-{plan.seed}: {plan}" for plan in plans))
        return 0
    output = options.output.resolve()
    with command.running("outages", if_interrupted="repeat the command to record the remaining seeds"):
        discarded = _record_all(
            [plan for plan in plans if not (output / f"seed-{plan.seed}").exists()], output, options.lanes
        )
    spoiled = [seed for seed, reasons in discarded.items() if len(reasons) == ATTEMPTS]
    print(f"{len(plans) - len(spoiled)} of {len(plans)} seeds are recorded in {output}")
    print(f"spoiled attempts: {sum(map(len, discarded.values()))}")
    if spoiled:
        print(
            f"outages: these seeds stayed spoiled: {' '.join(map(str, spoiled))}; "
            "repeat the command with fewer --lanes",
            file=sys.stderr,
        )
    return 1 if spoiled else 0


if __name__ == "__main__":
    sys.exit(main())
