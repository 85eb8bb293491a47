"""The answers of `ringbridge status` in a run, each between two readings of the daemons' own tools."""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import PurePath

from lab.judge.evidence import Event, Evidence
from lab.judge.tools import Pacemaker, Quorum, parse_pacemaker, parse_quorum

RING_LAG = 1.2
"""For how many seconds the relay's part of a status may lag after a membership change: the relay renews it once a second."""
PROCESS_LAG = 2.2
"""A process also has to miss a second of heartbeats."""


@dataclass(frozen=True)
class Answer:
    """One call of `status`."""

    evidence: Evidence
    checkpoint: Event
    node: int
    output: Event
    before: Event
    after: Event

    @property
    def time(self) -> float:
        """When the first reading began."""
        return float(self.before["asked"])

    @property
    def command(self) -> str:
        """How findings name the call."""
        return f"status{' --cluster' * self.output['cluster']} on node{self.node}"

    @cached_property
    def status(self) -> Event:
        """The document; empty if there is none."""
        try:
            return dict(json.loads(self.output["text"]))
        except (ValueError, TypeError):
            return {}

    @property
    def kinds(self) -> list[str]:
        """The kinds of its problems. Releases that do not name them know only the relay's."""
        return list(self.status.get("problemKinds", ["relay"] * (self.output["code"] == 1)))

    @cached_property
    def quorum(self) -> Quorum | None:
        """What corosync said before the call."""
        return parse_quorum(self.before["quorum"])

    @cached_property
    def pacemaker(self) -> Pacemaker | None:
        """What Pacemaker said before the call."""
        return parse_pacemaker(self.before.get("crm_mon", ""))

    @property
    def is_corosync_steady(self) -> bool:
        """Whether corosync said the same afterwards, ring id included."""
        return self.quorum == parse_quorum(self.after["quorum"]) and self._is_steady("corosync")

    @property
    def is_pacemaker_steady(self) -> bool:
        """Whether Pacemaker said the same afterwards."""
        return self.pacemaker == parse_pacemaker(self.after.get("crm_mon", "")) and self._is_steady("pacemakerd")

    @property
    def is_relay_current(self) -> bool:
        """Whether the relay has had time to notice the last change. Nothing that `status` asks the daemons gets such an allowance."""
        changes = [
            (view.time, RING_LAG) for life in self.evidence.lives if life.node == self.node for view in life.rings
        ]
        changes += [
            (event["time"], PROCESS_LAG) for event in self.evidence.events("service") if event["node"] == self.node
        ]
        return not any(self.time - lag < change < self.after["asked"] for change, lag in changes)

    def runs(self, *command: str) -> bool:
        """Whether the node had such a process before the call."""
        return _runs(self.before, command)

    def _is_steady(self, *command: str) -> bool:
        return _runs(self.before, command) == _runs(self.after, command)

    def is_upgraded(self, node: int) -> bool:
        """Whether a node has the new system."""
        return bool(self.evidence.latest("boot", self.time, node).get("upgraded"))


def _runs(reading: Event, command: tuple[str, ...]) -> bool:
    return any((PurePath(line[0]).name, *line[1 : len(command)]) == command for line in reading["processes"] if line)


def series(evidence: Evidence) -> Iterator[list[Answer]]:
    """The answers of each node at each checkpoint. The reading after one call is the reading before the next."""
    for checkpoint in evidence.events("checkpoint"):
        for name, seen in checkpoint["nodes"].items():
            calls = seen.get("calls", [])
            readings = [seen, *(call["after"] for call in calls)]
            yield [
                Answer(evidence, checkpoint, int(name), call, readings[index], call["after"])
                for index, call in enumerate(calls)
            ]
