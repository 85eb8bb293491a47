"""All cases of the regression suite."""

from lab.regressions import cib, ending, guard, status, surroundings
from lab.regressions.case import Case


def cases(crashes: int) -> list[Case]:
    """Those with Pacemaker come first, because they take longest."""
    found = [*guard.crashes(crashes), *cib.CASES, *guard.CASES, *ending.CASES, *surroundings.CASES, *status.CASES]
    return sorted(found, key=lambda case: not case.plan.shape.pacemaker)
