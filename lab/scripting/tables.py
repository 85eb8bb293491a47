"""Takes measurements by turns, and prints them as Markdown."""

from collections.abc import Callable, Mapping, Sequence
from typing import TypeVar

Name = TypeVar("Name")
Result = TypeVar("Result")


def table(title: str, columns: Sequence[str]) -> None:
    print(f"\n{title}\n\n| " + " | ".join(columns) + " |\n|" + "---|" * len(columns))


def row(*cells: str) -> None:
    print("| " + " | ".join(cells) + " |", flush=True)


def alternate(runs: int, measurements: Mapping[Name, Callable[[], Result]]) -> dict[Name, list[Result]]:
    """Carries out the measurements by turns, in reverse order on every second turn."""
    results: dict[Name, list[Result]] = {name: [] for name in measurements}
    for turn in range(runs):
        for name in reversed(results) if turn % 2 else results:
            results[name].append(measurements[name]())
    return results
