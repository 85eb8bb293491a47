"""Judges the crossing check, the requirements and `analyze` on short runs. See docs/internals/bridged-cluster.md."""

import argparse
import json
import os
import sys
from pathlib import Path

from lab.bridged.judge.capture import faults, mistakes
from lab.bridged.judge.evidence import Evidence
from lab.figures import report_figures
from lab.harness import BUILD, run

_DEPARTURES = {f"CMAN-{number}" for number in ("1.2-1", "1.3-1", "2.2-2", "2.2-3", "2.4-4", "2.4-7", "3.2-1", "4.15-1")}
"""Ringbridge's members break these on purpose (docs/internals/bridge-design.md#departures-from-the-requirements)."""


def _mistakes(directory: Path, evidence: Evidence) -> list[str]:
    program = os.environ.get("RINGBRIDGE") or str(BUILD / "ringbridge")
    capture = [str(directory / "network0.pcap"), "--key", str(directory / "node1/etc/corosync/authkey")]
    analysis = run([program, "analyze", "--json", *capture])
    if analysis.code:
        return [f"analyze failed: {analysis.errors.strip()}"]
    found = list(mistakes(evidence, json.loads(analysis.text)))
    crossing = run([program, "decode", "-z", "crossing", *capture])
    # A fault can hide a side from the switch.
    is_unchecked = any(faults(evidence)) and "\nNOT CHECKED" in crossing.text
    report_figures(captures=1, unchecked=is_unchecked)
    if crossing.code and not is_unchecked:
        found.append(f"the crossing check exits with {crossing.code}")
    return found + _violations(program, capture)


def _violations(program: str, capture: list[str]) -> list[str]:
    """The protocol requirements that any sender has broken, the bridge's proxies among them."""
    result = run([program, "decode", "-z", "requirements,json", *capture])
    lines = [json.loads(line) for line in result.text.splitlines()]
    violations = [line for line in lines if line["type"] == "violation"]
    if result.code and not violations:
        return [f"the check of the requirements exits with {result.code}"]
    return [
        f"{line.get('node', line.get('address'))} breaks {line['requirement']} in frame {line['frame']}: {line['text']}"
        for line in violations
        if line["requirement"] not in _DEPARTURES
    ]


def main() -> int:
    """Returns 1 if any report is wrong."""
    parser = argparse.ArgumentParser(prog="python3 -m lab.bridged.captures", description=__doc__)
    parser.add_argument("runs", type=Path, nargs="+", metavar="DIRECTORY", help="of a run that has passed, with --keep")
    runs: list[Path] = parser.parse_args().runs
    wrong = 0
    for directory in runs:
        evidence = Evidence.read(directory)
        found = _mistakes(directory, evidence)
        wrong += bool(found)
        injected = ", ".join(fault.text for fault in faults(evidence)) or "no fault"
        print(f"{directory.name} ({injected}): {'; '.join(found) or 'right'}", flush=True)
    print(f"{len(runs) - wrong} of {len(runs)} right")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
