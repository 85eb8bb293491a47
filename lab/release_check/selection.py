"""Which cases the gate, the soak and `make cases` run, and what blocks a release."""

import random
import re
from collections import Counter
from collections.abc import Mapping, Sequence

from lab.figures import DAMAGE
from lab.release_check.attempt import Job
from lab.release_check.case import Case
from lab.release_check.claims import STATED_FAILURES
from lab.release_check.product import Part, fingerprint, part_of
from lab.release_check.results import Outcome, Result

FRESH_SEEDS = range(1_000_000, 10_000_000)


def is_current(case: Case, result: Result, head: str) -> bool:
    """A result that was entered by hand has no fingerprint, and so never counts for the gate."""
    return result.parts == fingerprint(head, case.parts)


def open_cases(gate: Sequence[Case], results: Mapping[str, Result], head: str) -> list[Case]:
    """The largest come first, so that the small ones fill the cores to the end."""

    def has_passed(case: Case) -> bool:
        result = results.get(case.name)
        return result is not None and result.outcome is Outcome.PASSED and is_current(case, result, head)

    return sorted((case for case in gate if not has_passed(case)), key=lambda case: -case.cores)


def soak_order(cases: Sequence[Case], results: Mapping[str, Result]) -> list[Case]:
    """Failed, never run, oldest. Among those that have never run, the laboratories take turns."""
    verdicts = {name: result for name, result in results.items() if result.has_verdict}
    judged = sorted((case for case in cases if case.name in verdicts), key=lambda case: verdicts[case.name].time)
    counts = Counter(case.laboratory for case in judged)
    turns = {}
    for case in cases:
        if case.name not in verdicts:
            turns[case] = counts[case.laboratory]
            counts[case.laboratory] += 1
    failed = [case for case in judged if verdicts[case.name].outcome is Outcome.FAILED]
    passed = [case for case in judged if verdicts[case.name].outcome is Outcome.PASSED]
    return [*failed, *sorted(turns, key=turns.__getitem__), *passed]


def exercising(cases: Sequence[Case], files: Sequence[str]) -> list[Case]:
    """Those that exercise one of these files of the product, or run the laboratory that it belongs to."""
    parts = {part for part in map(part_of, files) if part}
    laboratories = {found[1] for file in files if (found := re.match(r"lab/(?!tests/)(\w+)", file))}
    return [
        case
        for case in cases
        if any(part in case.parts | Part.COMMON for part in parts)
        or laboratories.intersection(re.findall(r"-m lab\.(\w+)", case.command))
    ]


def job_of(case: Case, earlier: Result | None) -> Job:
    """A case keeps its seed until it passes, because a luckier one would hide the fault."""
    kept = earlier.seed if earlier and earlier.outcome is not Outcome.PASSED else 0
    return Job(case, kept or random.choice(FRESH_SEEDS))


def excuse(failure: Result) -> str | None:
    """The words by which the limits state this failure. A run without figures has failed before it was judged."""
    return STATED_FAILURES.get(failure.case) if failure.figures and not failure.figures.get(DAMAGE) else None


def blockers(results: Mapping[str, Result]) -> list[str]:
    return [name for name, result in results.items() if result.outcome is Outcome.FAILED and not excuse(result)]
