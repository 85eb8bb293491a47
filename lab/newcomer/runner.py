"""Runs a case in a new directory, and prints the verdict."""

import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

from lab.cluster.installation import must
from lab.conversion.simulation import Fault
from lab.harness import LaboratoryError


def run_case(name: str, output: Path, case: Callable[[Path], list[str]]) -> int:
    """`case` returns its faults, or raises one. Returns the exit status."""
    output.mkdir(parents=True, exist_ok=True)
    directory = Path(tempfile.mkdtemp(prefix=f"{name}-", dir=output.resolve()))
    shared = directory / "shared"
    print(f"the transcript and the clients' logs are in {shared}", flush=True)
    try:
        faults = case(directory)
    except Fault as fault:
        faults = [str(fault)]
    except LaboratoryError as error:
        print(f"the laboratory has failed: {error}", file=sys.stderr)
        return 2
    if faults:
        print(*(f"FAIL: {fault}" for fault in faults), sep="\n")
        return 1
    # The systems and disks take several gigabytes.
    must("rm", "-r", *(path for path in directory.iterdir() if path != shared))
    print("pass")
    return 0
