"""Sums up the verdicts for one source of evidence, and compares them with the targets."""

from collections import Counter
from dataclasses import dataclass, field

from lab.outages.judge.verdict import RIGHT, Outcome, Verdict

RIGHT_PERCENT = 90
ALARM_PERCENT = 2


def _share(part: int, whole: int) -> str:
    return f"{part} of {whole}" + (f" ({100 * part / whole:.1f} %)" if whole else "")


@dataclass
class Figures:
    """A healthy recording without a report counts as one that warns."""

    outages: Counter[Outcome] = field(default_factory=Counter)
    healthy: Counter[Outcome] = field(default_factory=Counter)
    false_criticals: int = 0

    def add(self, verdict: Verdict, is_healthy: bool) -> None:
        """Counts one recording."""
        (self.healthy if is_healthy else self.outages)[verdict.outcome] += 1
        self.false_criticals += len(verdict.false_criticals)

    @property
    def _right(self) -> int:
        return sum(self.outages[outcome] for outcome in RIGHT)

    @property
    def _alarms(self) -> int:
        return self.healthy.total() - self.healthy[Outcome.QUIET]

    @property
    def meets_targets(self) -> bool:
        """Whether enough answers are right, no critical finding is false, and few enough healthy recordings warn."""
        is_right = 100 * self._right >= RIGHT_PERCENT * self.outages.total()
        return is_right and not self.false_criticals and 100 * self._alarms <= ALARM_PERCENT * self.healthy.total()

    def __str__(self) -> str:
        outcomes = ", ".join(f"{self.outages[outcome]} {outcome}" for outcome in Outcome if self.outages[outcome])
        return (
            f"    right: {_share(self._right, self.outages.total())}; the target is {RIGHT_PERCENT} %\n"
            f"        {outcomes or 'no outages'}\n"
            f"    one cause only: {_share(self.outages[Outcome.NAMED], self.outages.total())}\n"
            f"    expected failure, {Outcome.FENCE_AS_CAUSE}: {self.outages[Outcome.FENCE_AS_CAUSE]}\n"
            f"    false critical findings: {self.false_criticals}; the target is 0\n"
            f"    healthy recordings that warn: {_share(self._alarms, self.healthy.total())}; the limit is {ALARM_PERCENT} %"
        )
