"""Judges the directory of a run again: python3 -m lab.judge DIRECTORY"""

import sys
from pathlib import Path

from lab.judge import judge


def main() -> int:
    """Returns 0 without findings, 1 with findings, and 2 if the run cannot be judged."""
    if len(sys.argv) != 2 or not Path(sys.argv[1], "journal.ndjson").exists():
        print("usage: python3 -m lab.judge DIRECTORY (that of a run, with its journal.ndjson)", file=sys.stderr)
        return 2
    verdict = judge(Path(sys.argv[1]))
    for finding in verdict.findings:
        print(finding)
    if verdict.spoiled:
        print(f"spoiled: {verdict.spoiled}")
    return 2 if verdict.spoiled else int(bool(verdict.findings))


sys.exit(main())
