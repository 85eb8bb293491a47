"""Writes large logs for measuring `ringbridge analyze`: five nodes that repeat one outage with two fences every hour."""

import argparse
import tarfile
from datetime import UTC, datetime, timedelta
from pathlib import Path

from lab.harness import REPOSITORY

RECORDING = REPOSITORY / "Tests/Captures/outages/partition.tar.xz"
RECORDED_HOUR = "Dec 29 23:"
START = datetime(2026, 1, 1, tzinfo=UTC)


def main() -> None:
    """Fills the directory."""
    parser = argparse.ArgumentParser(prog="python3 -m lab.outages.bulk", description=__doc__)
    parser.add_argument("megabytes", type=int)
    parser.add_argument("directory", type=Path)
    options = parser.parse_args()
    with tarfile.open(RECORDING) as archive:
        logs = {member.name: file.read().decode() for member in archive if (file := archive.extractfile(member))}
    hours = options.megabytes * 1_000_000 // sum(map(len, logs.values()))
    for name, text in logs.items():
        path = options.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("w") as output:
            for hour in range(hours):
                output.write(text.replace(RECORDED_HOUR, f"{START + timedelta(hours=hour):%b %e %H}:"))


if __name__ == "__main__":
    main()
