"""Judges the directory of a run again: python3 -m lab.judge DIRECTORY"""

import sys
from pathlib import Path

from lab.judge import judge


def main() -> int:
    """Returns 0 without findings, 1 with findings, and 2 if the run cannot be judged."""
    runs = [
        path
        for given in sys.argv[1:]
        for path in (Path(given), Path(given, "run"))
        if (path / "journal.ndjson").exists()
    ]
    if len(sys.argv) != 2 or not runs:
        print(
            "usage: python3 -m lab.judge DIRECTORY (that of a seed, or of a run with its journal.ndjson)",
            file=sys.stderr,
        )
        return 2
    verdict = judge(runs[0])
    for finding in verdict.findings:
        print(finding)
    if verdict.spoiled:
        print(f"spoiled: {verdict.spoiled}")
    return 2 if verdict.spoiled else int(bool(verdict.findings))


sys.exit(main())
