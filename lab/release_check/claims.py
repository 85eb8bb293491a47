"""Reads claims.toml, which has the rows of docs/evidence.md, and with them the cases of the gate."""

import string
import tomllib
from dataclasses import dataclass, field
from pathlib import Path


@dataclass(frozen=True)
class Claim:
    id: str
    """Chooses its cases on the command line."""
    subject: str
    table: str = ""
    """The place of its row. A claim without one appears only among the cases that have no result."""
    tried: str = ""
    """What its cases do, and what is real in them."""
    gate: list[str] = field(default_factory=list)
    soak: list[str] = field(default_factory=list)
    """With shell wildcards. A case belongs to the first claim that matches it."""
    by_hand: str = ""
    """The command or the method, if the runner has no case for it. Its result is recorded under `id`."""
    found: list[str] = field(default_factory=list)
    """Sentences with the names of figures in braces. They are left out if a case has failed, or a figure is missing."""
    is_measurement: bool = False
    """Its sentences only report figures. They therefore hold after a failure too, and its cases do not "pass"."""

    @property
    def figures(self) -> set[str]:
        return {name for _, name, _, _ in string.Formatter().parse("".join(self.found)) if name}


_FILE = tomllib.loads(Path(__file__).with_suffix(".toml").read_text(encoding="utf-8"))
CLAIMS = [Claim(name, **entry) for name, entry in _FILE["claim"].items()]
GATE = {name for claim in CLAIMS for name in claim.gate}
STATED_FAILURES: dict[str, str] = _FILE["stated-failures"]
