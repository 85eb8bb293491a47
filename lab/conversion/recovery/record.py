"""Seeded sequences of faults, and the file that says what became of each service."""

import random
from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from typing import Self

from lab.conversion.recovery.services import APPLICATION

RECORDS = Path(__file__).parent / "records"
LENGTH = 9
HEADER = """\
# Upstream's rgmanager of RHEL 6, not Red Hat's package, in namespaces and with cpglockd instead of the DLM.
# A cell has the node, and the running parts: application and helper. A capital means that the step started the part.
"""


class Event(StrEnum):
    START = "start"
    FAIL = "fail"
    """The application of every service fails."""
    HELPER = "helper"
    """Every helper fails."""
    UNPLUG = "unplug"
    """A node loses the link of the services' addresses, but not that of the cluster."""
    PLUG = "plug"
    CRASH = "crash"
    RETURN = "return"
    WAIT = "wait"
    """For longer than any failure is remembered."""


@dataclass(frozen=True)
class Step:
    event: Event
    node: int = 0

    def __str__(self) -> str:
        return f"{self.event}:{self.node}" if self.node else self.event

    @classmethod
    def parse(cls, word: str) -> Self:
        event, _, node = word.partition(":")
        return cls(Event(event), int(node or 0))


@dataclass(frozen=True)
class State:
    """A service at the end of a step."""

    node: int = 0
    """Where its address is; 0 if nowhere."""
    running: frozenset[str] = frozenset()
    started: frozenset[str] = frozenset()

    @property
    def is_up(self) -> bool:
        return self.node != 0 and APPLICATION in self.running

    @property
    def is_fresh(self) -> bool:
        return APPLICATION in self.started

    def __str__(self) -> str:
        parts = "".join(part.upper() if part in self.started else part for part in sorted(self.running))
        return f"{self.node or '-'}{parts}"

    @classmethod
    def parse(cls, word: str) -> Self:
        started = frozenset(part.lower() for part in word[1:] if part.isupper())
        return cls(int(word[0].replace("-", "0")), frozenset(word[1:].lower()), started)


@dataclass(frozen=True)
class Record:
    nodes: int
    steps: list[Step]
    seconds: list[int]
    """How long each step took."""
    states: dict[str, list[State]]
    """By service."""

    def __str__(self) -> str:
        rows: dict[str, Sequence[object]] = {"nodes": [self.nodes], "steps": self.steps, "seconds": self.seconds}
        rows.update(self.states)
        lines = (f"{name:26}" + "".join(f"{cell!s:9}" for cell in cells) for name, cells in rows.items())
        return "".join(f"{line.rstrip()}\n" for line in lines)

    @classmethod
    def parse(cls, text: str) -> Self:
        rows = {name: cells for name, *cells in map(str.split, text.splitlines()) if name != "#"}
        nodes = int(rows.pop("nodes")[0])
        steps = [Step.parse(word) for word in rows.pop("steps")]
        seconds = [int(word) for word in rows.pop("seconds")]
        return cls(nodes, steps, seconds, {name: [State.parse(word) for word in row] for name, row in rows.items()})


def path_of(seed: int) -> Path:
    return RECORDS / f"{seed}.txt"


def draw(seed: int) -> tuple[int, list[Step]]:
    """The number of nodes, and the steps. At most one node is off and one unplugged, and there is one wait."""
    source = random.Random(seed)
    nodes = 2 if seed % 2 else 3
    steps = [Step(Event.START)]
    off = 0
    unplugged = 0
    while len(steps) < LENGTH:
        node = source.choice([node for node in range(1, nodes + 1) if node != off])
        power = Step(Event.RETURN, off) if off else Step(Event.CRASH, node)
        link = Step(Event.PLUG, unplugged) if unplugged else Step(Event.UNPLUG, node)
        step = source.choices([Step(Event.FAIL), Step(Event.HELPER), power, link], [3, 2, 2, 2])[0]
        if step is power:
            off = 0 if off else node
        elif step is link:
            unplugged = 0 if unplugged else node
        steps.append(step)
    steps.insert(source.randrange(3, LENGTH), Step(Event.WAIT))
    return nodes, steps
