"""Sums up the verdicts for one source of evidence, and compares them with the targets."""

from collections import Counter
from dataclasses import dataclass, field

from lab.outages.judge.verdict import RIGHT, Outcome, Verdict

RIGHT_PERCENT = {"packets": 90, "logs": 90, "both": 95}
FALSE_PERCENT = 1
ALARM_PERCENT = 2


def _share(part: int, whole: int) -> str:
    return f"{part} of {whole}" + (f" ({100 * part / whole:.1f} %)" if whole else "")


@dataclass
class Figures:
    """A healthy recording without a report counts as one that warns."""

    target: int = 90
    """The percentage of outages that must be diagnosed rightly."""
    outages: Counter[Outcome] = field(default_factory=Counter)
    healthy: Counter[Outcome] = field(default_factory=Counter)
    reports: int = 0
    false_criticals: int = 0
    """The number of reports that have one."""
    false_calms: int = 0

    def add(self, verdict: Verdict, is_healthy: bool) -> None:
        """Counts one recording."""
        if verdict.outcome is not Outcome.INVISIBLE:
            (self.healthy if is_healthy else self.outages)[verdict.outcome] += 1
        self.reports += 1
        self.false_criticals += bool(verdict.false_criticals)
        self.false_calms += verdict.is_falsely_calm

    @property
    def _right(self) -> int:
        return sum(self.outages[outcome] for outcome in RIGHT)

    @property
    def _alarms(self) -> int:
        return self.healthy.total() - self.healthy[Outcome.QUIET]

    @property
    def meets_targets(self) -> bool:
        """Whether enough answers are right, and few enough reports raise a false alarm."""
        is_right = 100 * self._right >= self.target * self.outages.total()
        is_true = 100 * self.false_criticals <= FALSE_PERCENT * self.reports and not self.false_calms
        return is_right and is_true and 100 * self._alarms <= ALARM_PERCENT * self.healthy.total()

    def __str__(self) -> str:
        outcomes = ", ".join(f"{self.outages[outcome]} {outcome}" for outcome in Outcome if self.outages[outcome])
        return (
            f"    right: {_share(self._right, self.outages.total())}; the target is {self.target} %\n"
            f"        {outcomes or 'no outages'}\n"
            f"    one cause only: {_share(self.outages[Outcome.NAMED], self.outages.total())}\n"
            f"    {Outcome.FENCE_AS_CAUSE}: {self.outages[Outcome.FENCE_AS_CAUSE]}\n"
            f"    calm although a node or the service stayed down: {self.false_calms}\n"
            f"    with a false critical finding: {_share(self.false_criticals, self.reports)}; the limit is {FALSE_PERCENT} %\n"
            f"    healthy recordings that warn: {_share(self._alarms, self.healthy.total())}; the limit is {ALARM_PERCENT} %"
        )
