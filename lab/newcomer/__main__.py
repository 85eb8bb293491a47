"""Moves real applications from RHEL 6's daemons to bare Debian 13, and makes mistakes on the new systems."""

import argparse
import os
import shutil
import sys
from pathlib import Path

from lab.conversion.simulation import Fault
from lab.harness import BUILD, LaboratoryError
from lab.newcomer import administrator, by_hand, changes, course, harm, proof, services, systems, trial
from lab.newcomer.examiner import Examiner
from lab.newcomer.runner import run_case
from lab.newcomer.site import CmanSite
from lab.newcomer.till_site import TillSite


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python3 -m lab.newcomer", description=__doc__)
    parser.add_argument(
        "case",
        choices=("course", "mistakes", "labels", *proof.CASES),
        help="docs/internals/newcomer.md describes the cases",
    )
    parser.add_argument("--daemons", type=Path, required=True, metavar="DIR", help="RHEL 6's etc and usr")
    parser.add_argument("--agents", type=Path, required=True, metavar="DIR", help="a copy of its /usr/share/cluster")
    parser.add_argument("--all", action="store_true", help="give the course all seven services, instead of three")
    parser.add_argument("--seed", type=int, default=1, help="shuffles the mistakes")
    parser.add_argument("--draw", type=int, choices=(1, 2, 3), default=1, help="which twenty of them to make")
    parser.add_argument("--accept", action="append", default=[], metavar="CHECK", help="a waiver for `plan`")
    parser.add_argument("--pause", action="store_true", help="keep the cluster of a short case up if it cannot go on")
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


def _prove(site: TillSite, options: argparse.Namespace) -> list[str]:
    examiner = Examiner(site)
    site.start(options.daemons, options.agents)
    examiner.begin()
    try:
        for stage in proof.CASES[options.case].stages:
            stage(examiner)
    except (Fault, LaboratoryError) as error:
        if isinstance(error, LaboratoryError) and not examiner.findings and not options.pause:
            raise
        examiner.find(str(error))
        if options.pause:
            by_hand.serve(examiner)
    examiner.sum_up()
    return examiner.findings


def main() -> int:
    options = _options()
    chosen = services.SHOP if options.case == "course" and not options.all else services.ALL
    program = Path(os.environ.get("RINGBRIDGE") or BUILD / "ringbridge")

    def case(directory: Path) -> list[str]:
        if options.case in proof.CASES:
            short = proof.CASES[options.case]
            with TillSite(directory, short.services, program, options.accept, short.domain) as small_site:
                return _prove(small_site, options)
        with CmanSite(directory, chosen, program, options.accept) as site:
            return _run(site, options)

    return run_case(options.case, options.output, case)


if __name__ == "__main__":
    sys.exit(main())
