"""Takes one plan to a result: runs it, repeats harm without Ringbridge, recognises known faults, and shrinks the rest."""

import shutil
import traceback
from dataclasses import dataclass, field, replace
from enum import StrEnum
from pathlib import Path

from lab.campaign.cluster import Stack
from lab.campaign.expected import ExpectedFailure, explain
from lab.campaign.installation import Installation
from lab.campaign.plan import Plan
from lab.campaign.run import Run, run
from lab.campaign.shrink import shrink
from lab.judge import Finding, Kind

SAME_HARM = ({"healthy-node-lost", "healthy-node-fenced", "ring-stalled"},)
"""Timing decides which check of a set sees a broken ring first."""
ATTEMPTS = 3
"""How often a plan runs at most while its runs are spoiled, or while its only new findings are doubtful."""


class Outcome(StrEnum):
    """How a plan ended."""

    PASS = "pass"
    STOCK = "as-stock"
    """The cluster suffered, but so does the stock stack."""
    DOUBTFUL = "doubtful"
    """The cluster suffered once under a fault that leaves this to chance. Neither the controls nor the next run did."""
    EXPECTED = "expected"
    FAIL = "FAIL"
    SPOILED = "spoiled"


@dataclass
class Result:
    """What a campaign keeps of a plan."""

    outcome: Outcome
    lines: list[str] = field(default_factory=list)
    """The findings, or why the run is spoiled."""
    known: list[str] = field(default_factory=list)
    """The expected failures that showed."""
    script: str = ""
    """The shortest script that is known to fail."""
    answers: int = 0
    """How often `status` answered at a checkpoint."""
    unknown: int = 0
    """How many of these answers said that a tool had not answered."""

    @property
    def needs_a_look(self) -> bool:
        """Whether its evidence is kept, and the summary names it."""
        return self.outcome in (Outcome.FAIL, Outcome.DOUBTFUL, Outcome.SPOILED)


@dataclass(frozen=True)
class Trial:
    """The settings that all plans of a campaign share."""

    installation: Installation
    expected: list[ExpectedFailure]
    shrink_budget: int
    keeps_everything: bool

    def conduct(self, plan: Plan, stack: Stack, directory: Path) -> Result:
        """Keeps the evidence in `directory`, unless there is nothing in it to look at."""
        shutil.rmtree(directory, ignore_errors=True)
        result = self._attempt(plan, stack, directory, may_doubt=True)
        # Only doubtful harm is left to chance. Any other finding fails at once, and no later run can undo that.
        for number in range(2, ATTEMPTS + 1) if result.outcome is Outcome.DOUBTFUL else ():
            again = self._attempt(plan, stack, directory / f"again-{number}", may_doubt=number < ATTEMPTS)
            if again.outcome in (Outcome.FAIL, Outcome.STOCK):
                result = again
            if again.outcome is not Outcome.DOUBTFUL:
                break
        if not (result.needs_a_look or self.keeps_everything):
            shutil.rmtree(directory)
        return result

    def _attempt(self, plan: Plan, stack: Stack, directory: Path, may_doubt: bool) -> Result:
        """Repeats a spoiled run, which says nothing about the product."""
        for _ in range(ATTEMPTS):
            shutil.rmtree(directory, ignore_errors=True)
            try:
                first = run(plan, stack, self.installation, directory / "run")
                result = self._result(first, plan, stack, directory, may_doubt)
                result = replace(result, answers=first.verdict.answers, unknown=first.verdict.unknown)
            except Exception:  # One broken run must not end a campaign.
                result = Result(Outcome.SPOILED, traceback.format_exc().splitlines())
            if result.outcome is not Outcome.SPOILED:
                break
        return result

    def _result(self, first: Run, plan: Plan, stack: Stack, directory: Path, may_doubt: bool) -> Result:
        ours, spoiled = list(first.verdict.findings), first.verdict.spoiled
        if stack is not Stack.RINGBRIDGE:
            ours = [finding for finding in ours if finding.kind is not Kind.DOUBT]
        elif not spoiled:
            ours, spoiled = self._worse_than_stock(first, directory)
        if spoiled and not first.verdict.is_damaged:
            return Result(Outcome.SPOILED, [spoiled, *map(str, first.verdict.findings)])
        names = {finding: explain(finding, self.expected) if stack is Stack.RINGBRIDGE else None for finding in ours}
        remarks = {finding: names.get(finding, "as in the stock stack") or "NEW" for finding in first.verdict.findings}
        firsts = {(finding.check, remark): finding for finding, remark in reversed(remarks.items())}
        lines = [
            f"{finding} ({remark})" for finding, remark in remarks.items() if firsts[finding.check, remark] is finding
        ]
        known = sorted({name for name in names.values() if name})
        if new := [finding for finding in ours if not names[finding]]:
            certain = [finding for finding in new if finding.kind is not Kind.DOUBT]
            if may_doubt and not certain:
                return Result(Outcome.DOUBTFUL, lines, known)
            return Result(Outcome.FAIL, lines, known, str(self._shrink(plan, stack, (certain or new)[0], directory)))
        return Result(Outcome.EXPECTED if known else Outcome.STOCK if lines else Outcome.PASS, lines, known)

    def _worse_than_stock(self, first: Run, directory: Path) -> tuple[list[Finding], str | None]:
        """The findings that no control shows, and why a control is spoiled.

        The control runs the wire protocol that was in use. Doubtful harm is also tried on the other, as a mixed ring has both versions,
        and then once more on the first, because the stock stack does not suffer it every time.
        """
        ours = list(first.verdict.findings)
        other = Stack.KNET if first.wire is Stack.OLD else Stack.OLD
        controls = ((first.wire, (Kind.HARM, Kind.DOUBT)), (other, (Kind.DOUBT,)), (first.wire, (Kind.DOUBT,)))
        for stack, kinds in controls:
            if any(finding.kind in kinds for finding in ours):
                control = run(
                    first.performed, stack, self.installation, directory / f"control-{stack.value}", is_control=True
                ).verdict
                if control.spoiled:
                    return ours, f"control: {control.spoiled}"
                ours = [
                    f
                    for f in ours
                    if f.kind not in kinds or not any(_excuses(theirs, f) for theirs in control.findings)
                ]
        return ours, None

    def _shrink(self, plan: Plan, stack: Stack, finding: Finding, directory: Path) -> Plan:
        def still_fails(candidate: Plan) -> bool:
            attempt = directory / "attempt"
            again = run(candidate, stack, self.installation, attempt / "run")
            fails = not again.verdict.spoiled and any(_is_same_harm(finding, other) for other in again.verdict.findings)
            if fails and stack is Stack.RINGBRIDGE:
                ours, spoiled = self._worse_than_stock(again, attempt)
                fails = not spoiled and any(
                    _is_same_harm(finding, other) and not explain(other, self.expected) for other in ours
                )
            if fails:
                shutil.rmtree(directory / "shrunk", ignore_errors=True)
                attempt.rename(directory / "shrunk")
            shutil.rmtree(attempt, ignore_errors=True)
            return fails

        return shrink(plan, still_fails, self.shrink_budget)


def _excuses(control: Finding, ours: Finding) -> bool:
    """Harm from which the stock stack had recovered by the step that harmed us is no excuse."""
    return _is_same_harm(control, ours) and len(control.history) >= len(ours.history)


def _is_same_harm(one: Finding, other: Finding) -> bool:
    """Whether two findings say the same of two runs."""
    return one.check == other.check or any({one.check, other.check} <= checks for checks in SAME_HARM)
