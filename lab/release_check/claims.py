"""Reads claims.toml, which has the rows of docs/evidence.md, and with them the cases of the gate."""

import string
import tomllib
from dataclasses import dataclass, field
from pathlib import Path


@dataclass(frozen=True)
class Claim:
    id: str
    """Chooses its cases on the command line."""
    table: str
    text: str
    real: str
    gate: list[str] = field(default_factory=list)
    soak: list[str] = field(default_factory=list)
    """With shell wildcards."""
    by_hand: str = ""
    """The command or the method, if the runner has no case for it. Its result is recorded under `id`."""
    result: list[str] = field(default_factory=list)
    control: list[str] = field(default_factory=list)
    """Both have phrases with the names of figures in braces. A phrase whose figure is missing is left out."""

    @property
    def figures(self) -> set[str]:
        return {name for _, name, _, _ in string.Formatter().parse("".join(self.result + self.control)) if name}


_FILE = tomllib.loads(Path(__file__).with_suffix(".toml").read_text(encoding="utf-8"))
CLAIMS = [Claim(name, **entry) for name, entry in _FILE["claim"].items()]
GATE = {name for claim in CLAIMS for name in claim.gate}
STATED_FAILURES: dict[str, str] = _FILE["stated-failures"]
