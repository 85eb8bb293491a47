"""Judges `decode -z requirements` on forty recordings, in each of which one sender breaks one MUST.

The faults were written from the protocol pages alone, without knowledge of the checks.
"""

import os
import sys
import tempfile
from pathlib import Path

from lab.campaign import command
from lab.conformance import faults_cman, faults_totem
from lab.conformance.fault import Fault
from lab.conformance.judge import Verdict, Violation, violations
from lab.conformance.recording import CAPTURES
from lab.figures import report_figures
from lab.harness import BUILD, LaboratoryError, run

FAULTS = [*faults_cman.FAULTS, *faults_totem.FAULTS]
TARGET = 36


def _ask(path: Path, fault: Fault) -> set[Violation]:
    program = os.environ.get("RINGBRIDGE") or str(BUILD / "ringbridge")
    key = ["--key", str(CAPTURES / fault.key)] if fault.key else []
    answer = run([program, "decode", "-q", "-z", "requirements,json", *key, str(path)])
    if answer.code not in (0, 1, 2) or not answer.text:
        raise LaboratoryError(f"ringbridge decode of {path} ended with {answer.code}: {answer.errors}")
    return violations(answer.text)


def _trial(fault: Fault, directory: Path) -> Verdict:
    verdict = Verdict(fault, _ask(fault.write(directory), fault), _ask(fault.original, fault))
    outcome = "caught" if verdict.is_caught else "MISSED"
    print(f"{outcome}  {fault.requirement}, node {fault.sender.node} of {fault.capture}: {fault.description}")
    if not verdict.is_caught or verdict.blames_another_node:
        for violation in sorted(map(str, verdict.new)):
            print(f"        reported: {violation}")
    for violation in sorted(map(str, verdict.control)):
        print(f"        in the unaltered capture: {violation}")
    return verdict


def main() -> int:
    """Returns 1 if fewer faults are caught than the target."""
    parser = command.Parser("conformance", __doc__)
    parser.add_argument("--output", type=Path, metavar="DIR", help="keep the faulty recordings there")
    options = parser.parse_args()
    with command.running("conformance"), tempfile.TemporaryDirectory(prefix="ringbridge-conformance-") as scratch:
        directory = options.output or Path(scratch)
        directory.mkdir(parents=True, exist_ok=True)
        verdicts = [_trial(fault, directory) for fault in FAULTS]
    caught = sum(each.is_caught for each in verdicts)
    blamed = sum(each.blames_another_node for each in verdicts)
    controls = {each.fault.capture: bool(each.control) for each in verdicts}
    print(f"\n{caught} of {len(verdicts)} caught with the right node and requirement (the target is {TARGET})")
    print(f"{sum(each.names_only_the_node for each in verdicts)} more with the right node, but another requirement")
    print(f"{blamed} blamed another node")
    print(f"{sum(controls.values())} of {len(controls)} unaltered captures have a violation")
    report_figures(recordings=len(verdicts), caught=caught, blamed=blamed, alarms=sum(controls.values()))
    return 0 if caught >= TARGET else 1


if __name__ == "__main__":
    sys.exit(main())
