"""lab/results.ndjson, which has the latest result of each case (docs/internals/testing.md#the-results)."""

import json
from dataclasses import asdict, dataclass, field, replace
from datetime import UTC, datetime
from enum import StrEnum
from pathlib import Path

from lab.figures import Figures
from lab.harness import REPOSITORY, LaboratoryError

FILE = REPOSITORY / "lab/results.ndjson"
FROM_SOURCE = "source"


class Outcome(StrEnum):
    PASSED = "passed"
    FAILED = "failed"
    SPOILED = "spoiled"
    NOT_RUN = "not run"


def now() -> str:
    return datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


@dataclass(frozen=True)
class Result:
    case: str
    outcome: Outcome
    time: str = field(default_factory=now)
    commit: str = ""
    version: str = ""
    """The latest release at that commit."""
    build: str = ""
    """That of the package, or FROM_SOURCE."""
    parts: str = ""
    """The fingerprint of the parts that the case exercises."""
    by_hand: bool = False
    seed: int = 0
    seconds: int = 0
    load: float = 0
    """The mean number of runnable tasks in the busiest minute."""
    figures: Figures = field(default_factory=dict)
    note: str = ""
    discarded: list[str] = field(default_factory=list)
    """The notes of the spoiled runs before this one."""

    @property
    def has_verdict(self) -> bool:
        return self.outcome in (Outcome.PASSED, Outcome.FAILED)


def _parse(line: str) -> Result:
    result = Result(**json.loads(line))
    for name, default in asdict(Result("", Outcome.NOT_RUN)).items():
        kind = str if isinstance(default, str) else (int, float) if type(default) is int else type(default)
        if not isinstance(getattr(result, name), kind):
            raise TypeError(f"{name} has the wrong type")
    if not all(isinstance(value, int | float) for value in result.figures.values()):
        raise TypeError("a figure is no number")
    return replace(result, outcome=Outcome(result.outcome))


def may_replace_by_hand(result: Result | None) -> bool:
    """The runner repeats its own failure with the same seed, which a run by hand need not have used."""
    return not result or result.by_hand or result.outcome is not Outcome.FAILED


def _supersedes(result: Result, other: Result) -> bool:
    """A run without a verdict replaces none, because it would otherwise clear a failure."""
    if result.by_hand != other.by_hand and not may_replace_by_hand(other if result.by_hand else result):
        return other.by_hand
    return (result.has_verdict, result.time) >= (other.has_verdict, other.time)


def _merge(results: dict[str, Result], result: Result) -> None:
    earlier = results.get(result.case)
    if not earlier or _supersedes(result, earlier):
        results[result.case] = result


def load(path: Path = FILE) -> dict[str, Result]:
    """A case can have several lines after git has merged two branches' results."""
    results: dict[str, Result] = {}
    lines = path.read_bytes().splitlines() if path.exists() else []
    for number, line in enumerate(lines, 1):
        try:
            if line.strip():
                _merge(results, _parse(line.decode("utf-8-sig")))
        except (ValueError, TypeError) as error:
            raise LaboratoryError(f"{path}:{number} is no result ({error}): restore the line from git") from error
    return results


def add(result: Result, path: Path = FILE) -> None:
    results = load(path)
    _merge(results, result)
    entries = ({key: value for key, value in asdict(results[name]).items() if value} for name in sorted(results))
    replace_file(path, "".join(json.dumps(entry) + "\n" for entry in entries))


def replace_file(path: Path, text: str) -> None:
    """An interruption leaves either the old text or the new one."""
    draft = path.with_name(f"{path.name}.new")
    try:
        draft.write_text(text, encoding="utf-8")
        draft.replace(path)
    finally:
        draft.unlink(missing_ok=True)
