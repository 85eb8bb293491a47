"""Judges `ringbridge check` on a directory of CIBs by the real tools of Pacemaker 2.1.5 and 3.0.0. See docs/internals/laboratory.md."""

import argparse
import json
import os
import random
import sys
import tempfile
from collections import Counter
from dataclasses import asdict
from pathlib import Path

from lab.harness import BUILD, REPOSITORY
from lab.schedulers.judge import judge
from lab.schedulers.tools import Pacemaker


def _options() -> argparse.Namespace:
    roots = REPOSITORY / ".build" / "debian"
    parser = argparse.ArgumentParser(prog="python3 -m lab.schedulers", description=__doc__)
    parser.add_argument(
        "directory", type=Path, help="a directory of CIBs, such as cts/scheduler/xml in Pacemaker's sources"
    )
    parser.add_argument("--seed", type=int, default=1, help="shuffles the files (default: 1)")
    parser.add_argument("--skip", type=int, default=0, metavar="COUNT", help="leave out the first files of that order")
    parser.add_argument("--count", type=int, help="judge only so many files (default: all)")
    parser.add_argument(
        "--old-root", type=Path, default=roots / "bookworm", metavar="DIR", help="the old system (default: Debian 12)"
    )
    parser.add_argument("--old-version", default="2.1.5", metavar="VERSION", help="its Pacemaker (default: 2.1.5)")
    parser.add_argument(
        "--new-root", type=Path, default=roots / "trixie", metavar="DIR", help="the new system (default: Debian 13)"
    )
    options = parser.parse_args()
    if os.geteuid() != 0:
        parser.error("run it as root: the tools run under chroot")
    for root in (options.old_root, options.new_root):
        if not (root / "usr/sbin/crm_simulate").exists():
            parser.error(f"{root} has no crm_simulate; run `scripts/setup interop`")
    return options


def main() -> int:
    """Prints a JSON object for each CIB, and the totals on standard error. Returns 1 after a false pass or a false refusal."""
    options = _options()
    program = Path(os.environ.get("RINGBRIDGE", BUILD / "ringbridge")).resolve()
    files = sorted(options.directory.glob("*.xml"))
    random.Random(options.seed).shuffle(files)
    files = files[options.skip :][: options.count]
    if not files:
        print(f"no *.xml files to judge in {options.directory}", file=sys.stderr)
        return 2
    totals: Counter[str] = Counter()
    wrong = 0
    with tempfile.TemporaryDirectory() as work:
        old, new = (Pacemaker(root.resolve(), Path(work)) for root in (options.old_root, options.new_root))
        for path in files:
            verdict = judge(path, program, old, new, options.old_version)
            print(json.dumps(asdict(verdict)), flush=True)
            totals[verdict.truth] += 1
            totals.update({error.partition(":")[0] for error in verdict.errors})
            wrong += bool(verdict.errors)
    for name, count in totals.most_common():
        print(f"{count:6} {name}", file=sys.stderr)
    print(f"check was wrong about {wrong} of {len(files)} CIBs", file=sys.stderr)
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
