"""Moves real applications from RHEL 6's daemons to bare Debian 13, and makes mistakes on the new systems."""

import argparse
import os
import shutil
import sys
from pathlib import Path

from lab.harness import BUILD
from lab.newcomer import administrator, changes, course, harm, services, systems, trial
from lab.newcomer.runner import run_case
from lab.newcomer.site import CmanSite


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python3 -m lab.newcomer", description=__doc__)
    parser.add_argument(
        "case",
        choices=("course", "mistakes", "labels"),
        help="the whole move with power cuts; the driver's verdicts on changed systems; what those do to clients",
    )
    parser.add_argument("--daemons", type=Path, required=True, metavar="DIR", help="RHEL 6's etc and usr")
    parser.add_argument("--agents", type=Path, required=True, metavar="DIR", help="a copy of its /usr/share/cluster")
    parser.add_argument("--all", action="store_true", help="give the course all seven services, instead of three")
    parser.add_argument("--seed", type=int, default=1, help="shuffles the mistakes")
    parser.add_argument("--draw", type=int, choices=(1, 2, 3), default=1, help="which twenty of them to make")
    parser.add_argument("--output", type=Path, default=systems.CACHE, metavar="DIR", help="where the run's files stay")
    options = parser.parse_args()
    for file in (options.daemons / "etc/init.d/cman", options.agents / "samba.sh"):
        if not file.exists():
            parser.error(f"{file} is missing; see docs/internals/newcomer.md")
    if missing := [tool for tool in ("mmdebstrap", "dpkg-scanpackages", "rsync") if not shutil.which(tool)]:
        parser.error(f"install {', '.join(missing)}")
    return options


def _run(site: CmanSite, options: argparse.Namespace) -> list[str]:
    site.start(options.daemons, options.agents)
    administrator.plan(site)
    administrator.apply(site, "held")
    mistakes = changes.draw(options.seed, options.draw)
    sound = changes.pool("sound")
    if options.case == "mistakes":
        return trial.try_changes(site, [*changes.batches(mistakes), *([change] for change in sound)])
    course.complete(site)
    if options.case == "labels":
        return harm.check_labels(site, [*mistakes, *sound])
    for node in site.nodes.values():
        course.cut_power(site, node)
    course.check_writes(site)
    return []


def main() -> int:
    options = _options()
    chosen = services.SHOP if options.case == "course" and not options.all else services.ALL

    def case(directory: Path) -> list[str]:
        with CmanSite(directory, chosen, Path(os.environ.get("RINGBRIDGE") or BUILD / "ringbridge")) as site:
            return _run(site, options)

    return run_case(options.case, options.output, case)


if __name__ == "__main__":
    sys.exit(main())
