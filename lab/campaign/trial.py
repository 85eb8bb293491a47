"""Takes one plan to a result: runs it, repeats harm without Ringbridge, recognises known faults, and shrinks the rest."""

import itertools
import shutil
import traceback
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from enum import StrEnum
from functools import reduce
from pathlib import Path

from lab.campaign.cluster import Stack
from lab.campaign.expected import ExpectedFailure, explain
from lab.campaign.plan import Plan
from lab.campaign.run import Run, run
from lab.campaign.shrink import shrink
from lab.cluster.installation import Installation
from lab.figures import has_runner, report_figures
from lab.harness import LaboratoryError
from lab.judge import Finding, Kind

BROKEN_RING = {"healthy-node-lost", "healthy-node-fenced", "ring-stalled"}
"""Timing decides which of these checks sees a broken ring first."""
LONGER_FACTOR = 1.5
LONGER_SECONDS = 5
"""Harm may last that many times as long as in the control, and that many seconds more."""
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
    repeats: list[str] = field(default_factory=list)
    """For each run that was discarded or repeated: why, and where its evidence is."""

    @property
    def needs_a_look(self) -> bool:
        """Whether its evidence is kept, and the summary names it."""
        return self.outcome in (Outcome.FAIL, Outcome.DOUBTFUL, Outcome.SPOILED)


def result_of(error: Exception) -> Result:
    """A machine that lets the laboratory down spoils a run. Any other exception is a bug, perhaps in a judge."""
    if isinstance(error, LaboratoryError | OSError):
        return Result(Outcome.SPOILED, [str(error)])
    return Result(Outcome.FAIL, "".join(traceback.format_exception(error)).splitlines())


def discard(spoiled: Result, directory: Path) -> list[str]:
    """Moves the evidence of a spoiled run out of the next one's way, and returns the `repeats` so far."""
    names = (directory.with_name(f"{directory.name}.spoiled-{number}") for number in itertools.count(1))
    kept = next(name for name in names if not name.exists())
    if directory.exists():
        directory.rename(kept)
    print(f"{directory.name}: RETRY, because the run is spoiled", *spoiled.lines, sep="\n    ", flush=True)
    return [*spoiled.repeats, f"spoiled, see {kept}"]


def repeat_while_spoiled(attempt: Callable[[], Result], directory: Path) -> Result:
    """Repeats a run that says nothing about the product. `attempt` leaves its evidence in `directory`."""
    repeats: list[str] = []
    # The runner of the gate repeats a case itself, and gives it more room.
    for remaining in reversed(range(1 if has_runner() else ATTEMPTS)):
        try:
            result = replace(attempt(), repeats=repeats)
        except Exception as error:  # One broken run must not end a campaign.
            result = replace(result_of(error), repeats=repeats)
        if result.outcome is not Outcome.SPOILED or not remaining:
            break
        repeats = discard(result, directory)
    return result


@dataclass(frozen=True)
class Trial:
    """The settings that all plans of a campaign share."""

    installation: Installation
    expected: list[ExpectedFailure]
    shrink_budget: int
    keeps_everything: bool

    def conduct(self, plan: Plan, stack: Stack, directory: Path) -> Result:
        """Keeps the evidence in `directory`, unless there is nothing in it to look at."""
        result = self._attempt(plan, stack, directory, may_doubt=True)
        is_doubtful = result.outcome is Outcome.DOUBTFUL
        repeats = list(result.repeats)
        # Only doubtful harm is left to chance. Any other finding fails at once, and no later run can undo that.
        for number in range(2, ATTEMPTS + 1) if is_doubtful else ():
            again = self._attempt(plan, stack, directory / f"again-{number}", may_doubt=number < ATTEMPTS)
            repeats += [f"doubtful, see {directory}", *again.repeats]
            if again.outcome in (Outcome.FAIL, Outcome.STOCK):
                result = again
            if again.outcome is not Outcome.DOUBTFUL:
                break
        if not (result.needs_a_look or is_doubtful or self.keeps_everything):
            shutil.rmtree(directory)
        return replace(result, repeats=repeats)

    def _attempt(self, plan: Plan, stack: Stack, directory: Path, may_doubt: bool) -> Result:
        def once() -> Result:
            shutil.rmtree(directory, ignore_errors=True)
            first = run(plan, stack, self.installation, directory / "run")
            report_figures(runs=1, damage=first.verdict.is_damaged)
            result = self._result(first, plan, stack, directory, may_doubt)
            return replace(result, answers=first.verdict.answers, unknown=first.verdict.unknown)

        return repeat_while_spoiled(once, directory)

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
        for number, (stack, kinds) in enumerate(controls, start=1):
            if any(finding.kind in kinds for finding in ours):
                evidence = directory / f"control-{number}-{stack.value}"
                control = run(first.performed, stack, self.installation, evidence, control_of=first).verdict
                if control.spoiled:
                    return ours, f"control: {control.spoiled}"
                theirs = [_in_full(finding, control.findings) for finding in control.findings]
                ours = [
                    finding
                    for finding in ours
                    if finding.kind not in kinds
                    or not any(_excuses(harm, _in_full(finding, first.verdict.findings)) for harm in theirs)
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


def _in_full(finding: Finding, findings: Iterable[Finding]) -> Finding:
    """A finding with the extent of all that its check found in the same step."""
    alike = (other for other in findings if (other.check, other.history) == (finding.check, finding.history))
    return reduce(Finding.merged, alike, finding)


def _excuses(control: Finding, ours: Finding) -> bool:
    """Whether the control suffered the same harm, on as many nodes, and for about as long.

    It may show a step later there. Harm from which the stock stack had recovered by then is no excuse.
    """
    if len(control.history) - len(ours.history) not in (0, 1) or len(ours.nodes) > len(control.nodes):
        return False
    # A node that only drops out of the ring is no worse off than one that is fenced, or that receives nothing.
    is_no_worse = ours.check == control.check or (ours.check == "healthy-node-lost" and control.check in BROKEN_RING)
    is_no_longer = ours.seconds <= LONGER_FACTOR * control.seconds + LONGER_SECONDS
    return is_no_worse and (is_no_longer or control.check == "healthy-node-fenced")


def _is_same_harm(one: Finding, other: Finding) -> bool:
    """Whether a simpler plan still shows the fault that is being shrunk."""
    return one.check == other.check or {one.check, other.check} <= BROKEN_RING
