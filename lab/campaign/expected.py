"""The faults that the product is known to have, from expected-failures.toml."""

import re
import tomllib
from dataclasses import dataclass
from pathlib import Path

from lab.campaign.plan import Plan, parse
from lab.judge import Finding

LIST = Path(__file__).with_name("expected-failures.toml")


@dataclass(frozen=True)
class ExpectedFailure:
    """One known fault, and the findings that it explains."""

    name: str
    finding: str
    """Must match the start of `check: text`."""
    history: str
    """Must occur in the finding's history."""
    plan: Plan
    """Shows the fault."""

    def explains(self, finding: Finding) -> bool:
        """Whether the finding is this fault."""
        return bool(re.match(self.finding, str(finding)) and re.search(self.history, "; ".join(finding.history)))


def load() -> list[ExpectedFailure]:
    """The list, in its order."""
    return [
        ExpectedFailure(name, entry["finding"], entry["history"], parse(entry["script"]))
        for name, entry in tomllib.loads(LIST.read_text()).items()
    ]


def explain(finding: Finding, expected: list[ExpectedFailure]) -> str | None:
    """The name of the first known fault that explains a finding."""
    return next((failure.name for failure in expected if failure.explains(finding)), None)
