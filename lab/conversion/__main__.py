"""Converts cluster.conf files, and judges the results by real tools. See docs/internals/laboratory.md."""

import argparse
import os
import sys
import tempfile
import xml.etree.ElementTree as ET
from collections import Counter
from pathlib import Path

from lab.conversion.expected import Cluster
from lab.conversion.files import CASES, REFUSED, ROOTS, check_commands, check_corosync_conf, convert
from lab.conversion.judge import Judge
from lab.conversion.nodes import plan
from lab.conversion.simulation import Fault, require
from lab.schedulers.tools import Pacemaker


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python3 -m lab.conversion", description=__doc__)
    parser.add_argument("files", nargs="*", type=Path, help="default: the cases, none of which may be refused")
    parser.add_argument(
        "--root", action="append", type=Path, metavar="DIR", help="a system with Pacemaker (default: Debian 12 and 13)"
    )
    parser.add_argument(
        "--pcs",
        action="store_true",
        help="run the pcs commands too, which adds stub scripts and our agents to the roots",
    )
    parser.add_argument("--plan", action="store_true", help="run `upgrade plan` too, on modelled nodes")
    options = parser.parse_args()
    options.root = [root.resolve() for root in options.root or ROOTS]
    if os.geteuid() != 0:
        parser.error("run it as root: the tools run under chroot")
    tool = "pcs" if options.pcs else "crm_simulate"
    for root in options.root:
        if not (root / "usr/sbin" / tool).exists():
            parser.error(f"{root} has no {tool}; see scripts/debian-root")
    return options


def _judge(path: Path, options: argparse.Namespace, work: Path) -> tuple[str, str]:
    """The verdict and its reason."""
    output = work / "new"
    result = convert(path, output)
    if result.returncode == REFUSED and not output.exists():
        return "refused", result.stderr
    stage = "convert"
    try:
        require(result.returncode == 0, result.stderr)
        cluster = Cluster(path)
        cib = ET.parse(output / "cib.xml").getroot()
        for root in options.root:
            stage = root.name
            pacemaker = Pacemaker(root, work)
            check_corosync_conf(cluster, (output / "corosync.conf").read_text(), pacemaker)
            Judge(cluster, cib, pacemaker).check()
            if options.pcs:
                installer = "".join(path.read_text() for path in output.glob("install-agents.sh"))
                check_commands(cib, (output / "pcs-commands.sh").read_text(), installer, pacemaker)
    except Fault as fault:
        return "wrong", f"{stage}: {fault}"
    if options.plan and (result := plan(cluster, path, work / "nodes")).returncode:
        return "refused", f"by `plan`:\n{result.stdout}{result.stderr}"
    return "correct", ""


def main() -> int:
    """Prints a verdict for each file. Whether the reasons of a refusal are true is left to the reader."""
    options = _options()
    totals: Counter[str] = Counter()
    for path in options.files or sorted(CASES.glob("*.conf")):
        with tempfile.TemporaryDirectory() as work:
            verdict, reason = _judge(path, options, Path(work))
        totals[verdict] += 1
        print(f"{verdict} {path.name}", *reason.splitlines(), sep="\n    ", flush=True)
    counts = ", ".join(f"{totals[verdict]} {verdict}" for verdict in ("correct", "refused", "wrong"))
    print(counts if options.pcs else f"{counts}; the pcs commands were not checked")
    return 1 if totals["wrong"] or (totals["refused"] and not options.files) else 0


if __name__ == "__main__":
    sys.exit(main())
