"""How a laboratory passes its judge's figures to the runner of the gate and the soak (docs/internals/testing.md)."""

import json
import math
import os
from collections.abc import Iterable, Mapping
from pathlib import Path

VARIABLE = "RINGBRIDGE_FIGURES"
DAMAGE = "damage"
"""The number of findings that no load excuses, such as a lost write or a service that ran twice."""
Figures = dict[str, float]


def has_runner() -> bool:
    """Whether the gate or the soak has started this laboratory."""
    return VARIABLE in os.environ


def report_figures(**figures: float) -> None:
    """Leaves out what is infinite, such as a pause that never ended."""
    if has_runner():
        with open(os.environ[VARIABLE], "a") as file:
            file.write(json.dumps({name: value for name, value in figures.items() if math.isfinite(value)}) + "\n")


def combine(reports: Iterable[Mapping[str, float]]) -> Figures:
    """The maximum of each figure whose name begins with `longest`, and the sum of each other."""
    total: Figures = {}
    for figures in reports:
        for name, value in figures.items():
            earlier = total.get(name, 0)
            total[name] = round(max(earlier, value) if name.startswith("longest") else earlier + value, 2)
    return total


def read(path: Path) -> Figures:
    """All that a run has reported."""
    return combine(map(json.loads, path.read_text().splitlines())) if path.exists() else {}
