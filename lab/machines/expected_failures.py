"""Scenarios that the product is known to fail. This list only shrinks: an entry whose scenario passes is an error."""

from dataclasses import dataclass
from enum import StrEnum

from lab.machines.judge import Check, Result, Verdict
from lab.machines.plan import FIXED_SCENARIOS, Plan


@dataclass(frozen=True)
class ExpectedFailure:
    # The finding that shows the fault, and further findings that it can cause. Any other finding is a new failure.
    shown_by: Check
    consequences: frozenset[Check]


EXPECTED_FAILURES = {
    # Stopping corosync also stops sbd, and the guard has killed the Pacemaker that would have unmounted GFS2 first.
    "stop-after-guard": ExpectedFailure(Check.WRITE_AFTER_FENCING, frozenset({Check.LOST_RECORD, Check.FSCK})),
}


class Outcome(StrEnum):
    PASS = "PASS"
    EXPECTED_FAILURE = "EXPECTED FAILURE"
    FAIL = "FAIL"
    UNEXPECTED_PASS = "UNEXPECTED PASS"
    SPOILED = "SPOILED"


def outcome(plan: Plan, verdict: Verdict) -> Outcome:
    """An entry applies to exactly the plan of its scenario, not to variations of it."""
    expected = next((failure for name, failure in EXPECTED_FAILURES.items() if FIXED_SCENARIOS[name] == plan), None)
    if verdict.result is Result.SPOILED:
        return Outcome.SPOILED
    if verdict.result is Result.PASS:
        return Outcome.UNEXPECTED_PASS if expected else Outcome.PASS
    checks = {finding.check for finding in verdict.findings}
    if expected and checks - expected.consequences == {expected.shown_by}:
        return Outcome.EXPECTED_FAILURE
    return Outcome.FAIL


def exit_status(outcomes: list[Outcome]) -> int:
    if Outcome.FAIL in outcomes or Outcome.UNEXPECTED_PASS in outcomes:
        return 1
    return 3 if Outcome.SPOILED in outcomes else 0
