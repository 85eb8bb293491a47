"""Replays rgmanager's records against Pacemaker. See docs/internals/laboratory.md."""

import argparse
import contextlib
import shutil
import sys
import tempfile
import xml.etree.ElementTree as ET
from collections import Counter
from dataclasses import replace
from pathlib import Path

from lab.conversion.files import ROOTS, convert
from lab.conversion.recovery import judge, rgmanager
from lab.conversion.recovery.live import Live
from lab.conversion.recovery.record import HEADER, RECORDS, Record, path_of
from lab.conversion.recovery.replay import Replay
from lab.conversion.recovery.services import SERVICES, cluster_conf
from lab.conversion.simulation import Fault, require
from lab.harness import REPOSITORY, Laboratory, LaboratoryError
from lab.schedulers.tools import Pacemaker

LOGS = REPOSITORY / ".build/recovery"
STRIDE = 3
"""A sample or a live run has every third service, so three consecutive seeds have all of them."""


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python3 -m lab.conversion.recovery", description=__doc__)
    parser.add_argument("seeds", nargs="*", type=int, help="default: all that are recorded")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--record", type=Path, metavar="DIR", help="write the records, with RHEL 6's etc and usr")
    mode.add_argument("--live", action="store_true", help="run a cluster instead of the schedulers")
    mode.add_argument("--sample", action="store_true", help="replay a part of each record, with one scheduler")
    parser.add_argument("--verbose", action="store_true", help="also list the differences that the report admits")
    options = parser.parse_args()
    options.seeds = options.seeds or sorted(int(path.stem) for path in RECORDS.iterdir())
    return options


def _logs(seed: int) -> Path:
    shutil.rmtree(LOGS / str(seed), ignore_errors=True)
    return LOGS / str(seed)


def _count_wrong(seed: int, options: argparse.Namespace, stack: contextlib.ExitStack) -> int:
    work = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    services = SERVICES[seed % STRIDE :: STRIDE] if options.live or options.sample else SERVICES
    record = Record.parse(path_of(seed).read_text())
    record = replace(record, states={service.name: record.states[service.name] for service in services})
    text = cluster_conf(record.nodes, services)
    (work / "cluster.conf").write_text(text)
    result = convert(work / "cluster.conf", work / "new")
    require(result.returncode == 0, result.stderr)
    subjects: dict[str, judge.Subject]
    if options.live:
        live = Live(stack.enter_context(Laboratory(_logs(seed), networks=2)), work / "new", record.nodes, services)
        stack.callback(live.close)
        subjects = {"live": live}
    else:
        cib = ET.parse(work / "new/cib.xml").getroot()
        # Odd and even seeds differ in the number of nodes.
        roots = [ROOTS[seed // 2 % len(ROOTS)]] if options.sample else ROOTS
        subjects = {root.name: Replay(Pacemaker(root.resolve(), work), cib, record) for root in roots}
    wrong = 0
    for name, subject in subjects.items():
        counts: Counter[str] = Counter()
        for difference in judge.differences(record, subject):
            is_admitted = judge.is_admitted(difference, result.stderr, text)
            counts[difference.kind.name.lower()] += 1
            wrong += not is_admitted
            if options.verbose or not is_admitted:
                print("    admitted:" if is_admitted else "    WRONG:", difference.describe(record), flush=True)
        summary = "".join(f", {count} {kind}" for kind, count in sorted(counts.items()))
        print(f"record {seed}, {name}: {len(services) * len(record.steps)} states{summary}", flush=True)
    return wrong


def main() -> int:
    options = _options()
    if options.record:
        for seed in options.seeds:
            path_of(seed).write_text(f"{HEADER}{rgmanager.record(seed, options.record.resolve(), _logs(seed))}")
        return 0
    wrong = 0
    for seed in options.seeds:
        with contextlib.ExitStack() as stack:
            wrong += _count_wrong(seed, options, stack)
    print(f"{wrong} wrong")
    return 1 if wrong else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (Fault, LaboratoryError) as error:
        sys.exit(str(error))
