"""The faults that the driver is known to have, from expected-failures.toml."""

import tomllib
from dataclasses import dataclass
from pathlib import Path

from lab.campaign.trial import Outcome, Result
from lab.judge import Finding
from lab.judge.evidence import Evidence

LIST = Path(__file__).with_name("expected-failures.toml")


@dataclass(frozen=True)
class ExpectedFailure:
    """One known fault. The list describes the fields."""

    name: str
    check: str
    mishap: str
    case: str

    def explains(self, finding: Finding, evidence: Evidence) -> bool:
        """Whether the finding is this fault."""

        def count(name: str) -> int:
            return sum(e["mishap"] == self.mishap and e["time"] < finding.time for e in evidence.events(name))

        return finding.check == self.check and count("fault") > count("repaired")


def load() -> list[ExpectedFailure]:
    """The list, in its order."""
    return [ExpectedFailure(name, **entry) for name, entry in tomllib.loads(LIST.read_text()).items()]


def explain(finding: Finding, evidence: Evidence) -> str | None:
    """The name of the first known fault that explains a finding."""
    return next((failure.name for failure in load() if failure.explains(finding, evidence)), None)


def gone(results: dict[str, Result]) -> list[str]:
    """The known faults whose case has run, and has not shown them."""
    return [
        failure.name
        for failure in load()
        if (result := results.get(failure.case))
        and result.outcome is not Outcome.SPOILED
        and failure.name not in result.known
    ]
