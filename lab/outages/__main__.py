"""Records outages of real corosync clusters that are drawn from seeds. See docs/laboratory.md."""

import argparse
import os
import shutil
import signal
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from lab.campaign.__main__ import _seeds
from lab.campaign.installation import GUEST
from lab.harness import LaboratoryError, harness_program, run
from lab.outages.cluster import SpoiledError, system
from lab.outages.configuration import mistaken
from lab.outages.draw import draw
from lab.outages.plan import Plan
from lab.outages.record import record

ATTEMPTS = 3
MEMORY = "/dev/shm"
"""corosync writes each new ring number synchronously, so a busy disk would stall it."""


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python3 -m lab.outages", description=__doc__)
    parser.add_argument("--seeds", type=_seeds, nargs="+", required=True, metavar="A..B", help="the seeds to record")
    what = parser.add_mutually_exclusive_group(required=True)
    what.add_argument(
        "--output", type=Path, metavar="DIRECTORY", help="where to put the recordings; those that exist are kept"
    )
    what.add_argument("--list", action="store_true", help="print the plans, and record nothing")
    parser.add_argument(
        "--lanes", type=int, default=2 * len(os.sched_getaffinity(0)), help="clusters at a time (default: 2 per core)"
    )
    options = parser.parse_args()
    if options.lanes < 1:
        parser.error("--lanes must be at least 1")
    return options


def _record(output: Path, layer: Path, plan: Plan) -> bool:
    """A recording appears under its name only when it is complete."""
    for attempt in range(1, ATTEMPTS + 1):
        began = time.monotonic()
        with tempfile.TemporaryDirectory(prefix="ringbridge-outage-", dir=MEMORY) as scratch:
            try:
                copy = shutil.copytree(record(plan, Path(scratch), layer), output / f".{Path(scratch).name}")
                Path(copy).rename(output / f"seed-{plan.seed}")
            except (SpoiledError, LaboratoryError) as error:
                print(f"seed-{plan.seed}: spoiled, attempt {attempt} of {ATTEMPTS}: {error}", flush=True)
            else:
                print(f"seed-{plan.seed}: recorded ({time.monotonic() - began:.0f} s)", flush=True)
                return True
    return False


def _record_all(plans: list[Plan], output: Path, lanes: int) -> list[int]:
    """Returns the seeds that stayed spoiled."""
    if os.geteuid():
        raise LaboratoryError("recording creates namespaces: run it as root")
    harness_program()
    output.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix=".layer-", dir=output) as name:
        layer = Path(name)
        for daemon in {each.daemon for plan in plans for each in (plan, mistaken(plan).plan)}:
            system(daemon, layer)
        (layer / "usr/bin").mkdir(parents=True)
        if (
            compiled := run(["cc", "-O1", "-o", str(layer / "usr/bin/witness"), str(GUEST / "witness.c"), "-lcpg"])
        ).code:
            raise LaboratoryError(f"cc failed: {compiled.errors.strip()}")
        pool = ThreadPoolExecutor(lanes)
        try:
            results = pool.map(partial(_record, output, layer), plans)
            return [plan.seed for plan, is_recorded in zip(plans, results, strict=True) if not is_recorded]
        finally:
            pool.shutdown(cancel_futures=True)


def main() -> int:
    """Returns 0 if every seed has a recording, 1 if one stayed spoiled, and 2 if the laboratory failed."""
    options = _options()
    plans = [draw(seed) for seed in dict.fromkeys(seed for seeds in options.seeds for seed in seeds)]
    if options.list:
        print("\n".join(f"seed-{plan.seed}: {plan}" for plan in plans))
        return 0
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    output = options.output.resolve()
    try:
        spoiled = _record_all(
            [plan for plan in plans if not (output / f"seed-{plan.seed}").exists()], output, options.lanes
        )
    except (LaboratoryError, OSError) as error:
        print(f"outages: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        print("outages: interrupted; repeat the command to record the remaining seeds", file=sys.stderr)
        return 130
    print(f"{len(plans) - len(spoiled)} of {len(plans)} seeds are recorded in {output}")
    if spoiled:
        print(
            f"outages: these seeds stayed spoiled: {' '.join(map(str, spoiled))}; repeat the command with fewer --lanes",
            file=sys.stderr,
        )
    return 1 if spoiled else 0


if __name__ == "__main__":
    sys.exit(main())
