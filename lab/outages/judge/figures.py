"""Sums up the verdicts for each kind of input, and compares them with the targets."""

from collections import Counter
from dataclasses import dataclass, field

from lab.outages.judge.verdict import Grade

EVERYTHING, LOGS, CAPTURES, ONE_CAPTURE = INPUTS = ("all the evidence", "the logs", "all captures", "each capture")
RIGHT_PERCENT = 80
"""With all the evidence."""
WRONG_PERCENT = 1


@dataclass
class Figures:
    """The counts of reports."""

    grades: dict[str, Counter[Grade]] = field(default_factory=lambda: {name: Counter() for name in INPUTS})
    false_facts: int = 0
    """The reports that have one."""
    healthy: Counter[Grade] = field(default_factory=Counter)

    def add(self, kind: str, grade: Grade, has_false_fact: bool, is_healthy: bool) -> None:
        """Counts one report."""
        self.grades[kind][grade] += 1
        self.false_facts += has_false_fact
        self.healthy[grade] += is_healthy

    @property
    def _all(self) -> Counter[Grade]:
        return sum(self.grades.values(), Counter())

    @property
    def meets_targets(self) -> bool:
        """Whether no fact is false, no healthy cluster has an alarm, few reports are wrong and enough are right."""
        whole = self.grades[EVERYTHING]
        is_right = 100 * whole[Grade.RIGHT] >= RIGHT_PERCENT * whole.total()
        is_true = 100 * self._all[Grade.WRONG] <= WRONG_PERCENT * self._all.total()
        return is_right and is_true and not self.false_facts and not self.healthy[Grade.WRONG]

    def __str__(self) -> str:
        lines = [
            f"{kind}: " + ", ".join(f"{counts[grade]} {grade}" for grade in Grade) + f" of {counts.total()}"
            for kind, counts in self.grades.items()
        ]
        lines.append(f"wrong: {self._all[Grade.WRONG]} of {self._all.total()}; the limit is {WRONG_PERCENT} %")
        lines.append(f"with a false fact: {self.false_facts}")
        lines.append(f"alarms for a healthy cluster: {self.healthy[Grade.WRONG]} of {self.healthy.total()}")
        return "\n".join(lines)
