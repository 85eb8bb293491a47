"""Records the upgrades of a release, or hands one over to the current build on a real cluster.

See Tests/Command/CompatibilityTests/Released/README.md.
"""

import argparse
import os
import sys
import tempfile
from dataclasses import replace
from pathlib import Path

from lab.harness import BUILD, REPOSITORY, LaboratoryError
from lab.releases import live, transcripts
from lab.releases.cases import CASES
from lab.releases.points import RELEASED, points_of
from lab.releases.workstation import build_stand_in

EVIDENCE = REPOSITORY / ".build/releases"


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python3 -m lab.releases", description=__doc__)
    parser.add_argument("program", type=Path, help="the executable of the release")
    parser.add_argument("case", choices=CASES)
    actions = parser.add_subparsers(dest="action", required=True)
    record = actions.add_parser("record", help="store the points of the case, and their transcripts")
    record.add_argument("commit", help="the name of the release's directory")
    hand_over = actions.add_parser("hand-over", help="let the current build complete what the release began")
    hand_over.add_argument("point", type=int, help="the number of the point at which the program is replaced")
    hand_over.add_argument("--rollback", action="store_true", help="roll back from there")
    return parser.parse_args()


def main() -> int:
    """Returns 0 if the judge found nothing, 1 if it did, and 2 if the laboratory failed."""
    options = _options()
    case = CASES[options.case]
    release = options.program.resolve()
    try:
        if options.action == "record":
            directory = RELEASED / options.commit / "upgrades" / options.case
            result = live.record(case, release, EVIDENCE / options.case, directory)
            # After a failure the last point may be incomplete, and its transcript would hide the cause.
            points = [] if result.needs_a_look else points_of(directory)
            if not points and not result.needs_a_look:
                raise LaboratoryError("the upgrade has left no point")
            with tempfile.TemporaryDirectory() as scratch:
                stand_in = build_stand_in(Path(scratch))
                for point in points:
                    transcripts.record(point, release, stand_in)
        else:
            if options.rollback:
                case = replace(case, rolls_back_after=options.point)
            current = Path(os.environ.get("RINGBRIDGE") or BUILD / "ringbridge")
            result = live.hand_over(case, release, EVIDENCE / f"{options.case}-{options.point}", options.point, current)
    except (LaboratoryError, OSError) as error:
        print(f"releases: {error}", file=sys.stderr)
        return 2
    print(f"{options.case}: {result.outcome}", *result.lines, sep="\n    ")
    if result.needs_a_look:
        print(f"The evidence is in {EVIDENCE}.")
    return int(result.needs_a_look)


if __name__ == "__main__":
    sys.exit(main())
