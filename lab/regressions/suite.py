"""All cases of the regression suite."""

from lab.regressions import alerts, cib, ending, guard, status, surroundings
from lab.regressions.case import Case

CRASHES = 10
"""How many relays crash or hang in the cases `crashes-*`, unless the command line says otherwise."""


def cases(crashes: int) -> list[Case]:
    """Those with a long token timeout or with Pacemaker come first, because they take longest."""
    found = [
        *guard.crashes(crashes),
        *cib.CASES,
        *guard.CASES,
        *ending.CASES,
        *surroundings.CASES,
        *status.CASES,
        *alerts.CASES,
    ]
    return sorted(found, key=lambda case: (case.plan.shape.token < 10_000, not case.plan.shape.pacemaker))
