"""Upgrades a pcs cluster from Debian 12 to 13 with the package's hooks for apt, and cuts the primary's power."""

import argparse
import shutil
import sys
from pathlib import Path

from lab.full_upgrade import course
from lab.full_upgrade.site import PcsSite
from lab.newcomer import systems
from lab.newcomer.runner import run_case


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m lab.full_upgrade", description=__doc__)
    parser.add_argument("--package", type=Path, required=True, metavar="DEB", help="Ringbridge's package")
    parser.add_argument("--output", type=Path, default=systems.CACHE, metavar="DIR", help="where the run's files stay")
    options = parser.parse_args()
    if not options.package.is_file():
        parser.error(f"{options.package} is missing; run `make package`")
    if not all(map(shutil.which, ("mmdebstrap", "dpkg-scanpackages"))):
        parser.error("install mmdebstrap and dpkg-dev")

    def case(directory: Path) -> list[str]:
        with PcsSite(directory) as site:
            site.start(options.package)
            return course.complete(site)

    return run_case("full-upgrade", options.output, case)


if __name__ == "__main__":
    sys.exit(main())
