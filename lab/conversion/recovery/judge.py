"""Takes a converted cluster through a record, and compares."""

import re
import xml.etree.ElementTree as ET
from collections.abc import Collection, Iterator, Mapping
from enum import Enum
from typing import NamedTuple, Protocol

from lab.conversion.recovery.record import Event, Record, State, Step
from lab.conversion.recovery.services import HELPER, SERVICES

PATIENCE = 310
"""Seconds after which a service counts as down instead of late."""
HEADING = "Behaves differently"
NEED_THEIR_HELPER = {service.name for service in SERVICES if '__independent_subtree="1"' in service.subtree}


class Kind(Enum):
    DOWN = "is down"
    DEAD_LINK = "stays on a dead link"
    UNASKED = "is interrupted without a fault"
    DRAGGED = "is moved by its helper"
    LATE = "recovers only when a failure has expired"
    REVIVED = "runs, whereas rgmanager left it stopped"
    PLACE = "is on another node"
    HELPER = "has its helper in another state"
    RESTARTS = "restarts other parts"


ADMISSIONS = {
    Kind.LATE: "bars its node for",
    Kind.REVIVED: "stays stopped|restart-disable|until that node leaves",
    Kind.PLACE: "bars its node|restarts now count|first tries",
    Kind.HELPER: "non-critical|beyond __max_restarts",
    Kind.RESTARTS: "also restarts|restarts now count",
}
"""What the report must say. Nothing excuses the other kinds."""


class Difference(NamedTuple):
    kind: Kind
    service: str
    step: int
    found: State

    def describe(self, record: Record) -> str:
        step = f"step {self.step} ({record.steps[self.step]})"
        return f"{step}: {self.service} {self.kind.value}: {self.found}, not {record.states[self.service][self.step]}"


class Subject(Protocol):
    def prefer(self, nodes: Mapping[str, int]) -> None:
        """Installs the constraints of `preferences`."""

    def take(self, step: Step) -> dict[str, State]: ...

    def still_down(self, services: Collection[str]) -> set[str]:
        """Those that do not come up within PATIENCE."""


def preferences(nodes: Mapping[str, int]) -> list[ET.Element]:
    """Each manager chooses among equal nodes in its own way. One point settles such a tie as rgmanager did."""
    return [
        ET.Element("rsc_location", id=f"tie-{name}", rsc=name, node=f"node{node or 1}", score="1")
        for name, node in nodes.items()
    ]


def is_whole(service: str, state: State) -> bool:
    """Whether all of its critical parts run."""
    return state.is_up and (HELPER in state.running or service not in NEED_THEIR_HELPER)


def differences(record: Record, subject: Subject) -> Iterator[Difference]:
    before = dict.fromkeys(record.states, (State(), State()))
    unplugged = None
    for index, step in enumerate(record.steps):
        unplugged = {Event.UNPLUG: step.node, Event.PLUG: None}.get(step.event, unplugged)
        expected = {name: states[index] for name, states in record.states.items()}
        subject.prefer({name: state.node for name, state in expected.items()})
        found = subject.take(step)
        missing = {name for name, state in expected.items() if state.is_up and not is_whole(name, found[name])}
        down = subject.still_down(missing) if missing else set()
        for name, old in expected.items():
            new = found[name]
            if name in missing:
                yield Difference(Kind.DOWN if name in down else Kind.LATE, name, index, new)
            elif new.is_up and new.node == unplugged:
                yield Difference(Kind.DEAD_LINK, name, index, new)
            elif kind := _compare(step, before[name], old, new):
                yield Difference(kind, name, index, new)
            before[name] = (old, new)


def _compare(step: Step, before: tuple[State, State], old: State, new: State) -> Kind | None:
    """A difference counts in the step in which it arises."""
    old_before, new_before = before
    if not new.is_up:
        return None
    if step.event in (Event.WAIT, Event.PLUG) and new_before.is_up and new.is_fresh and not old.is_fresh:
        return Kind.UNASKED
    if not old.is_up:
        return Kind.REVIVED if old_before.is_up or not new_before.is_up else None
    if (old_before.node, old_before.running) != (new_before.node, new_before.running):
        return None
    if old.node != new.node:
        return Kind.DRAGGED if step.event is Event.HELPER and old.node == old_before.node else Kind.PLACE
    if old.running != new.running:
        return Kind.HELPER
    return Kind.RESTARTS if old.started != new.started else None


def is_admitted(difference: Difference, report: str, cluster_conf: str) -> bool:
    """Whether the report's first section says so, about a line of that service."""
    section = re.match(rf"{HEADING}.*\n(  .*\n)+", report)
    if not section or difference.kind not in ADMISSIONS:
        return False
    start = cluster_conf.index(f'<service name="{difference.service}"')
    first, last = (cluster_conf.count("\n", 0, end) + 1 for end in (start, cluster_conf.index("</service>", start)))
    return any(
        first <= int(number) <= last
        for place, text in re.findall(r"  lines? ([^:]*): (.*)", section[0])
        if re.search(ADMISSIONS[difference.kind], text)
        for number in re.findall(r"\d+", place)
    )
