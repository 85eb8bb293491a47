"""Reaches each point of a course once, so that every run can resume from its journal.

A point is `COMMAND` for the start of that command, or `COMMAND/STEP` for the end of that step in the journal.
"""

import json
import pickle
import time
from collections.abc import Collection
from pathlib import Path

from lab.harness import LaboratoryError
from lab.sweep.calls import WORKSTATION
from lab.sweep.courses import COURSES
from lab.sweep.machines import STAND_IN, Machines
from lab.sweep.model import pacemaker, system
from lab.sweep.model.state import Cluster, Node, State
from lab.sweep.run import Run, Stop

HOOK = f"{STAND_IN}# The driver asks `healthy` during a standby only if it mentions RINGBRIDGE_STANDBY.\n"
WAIT_SECONDS = 100


def record(machines: Machines, name: str, points: Collection[str]) -> None:
    cluster = build(machines, name)
    wanted = set(points)
    journal = _Journal(machines.path(WORKSTATION, "plan/journal.ndjson"))

    def save(*reached: str) -> bool:
        for point in wanted.intersection(reached):
            directory = _directory(machines, name, point)
            machines.save(directory)
            (directory / "state").write_bytes(pickle.dumps((cluster.state, time.time() + machines.driver_clocks.wall)))
            wanted.remove(point)
        return not wanted

    for label, command in COURSES[name].commands.items():
        if command.before:
            command.before(cluster)
            pacemaker.settle(cluster)
        if save(label):
            return

        def is_complete(label: str = label) -> bool:
            return save(*(f"{label}/{step}" for step in journal.new_steps()))

        run = Run(cluster, command.words)
        try:
            while (stop := run.advance(is_complete)) is Stop.WAITING:
                machines.driver_clocks.advance(wall=WAIT_SECONDS)
            if stop is Stop.REACHED:
                return
        finally:
            run.close()
        if run.status != command.status:
            raise LaboratoryError(f"the sound course {name} stops in `{command.text}`: {run.last_words}")
    raise LaboratoryError(f"the course {name} never reaches {', '.join(sorted(wanted))}")


def restore(machines: Machines, course: str, point: str) -> Cluster:
    if not _directory(machines, course, point).exists():
        raise LaboratoryError(f"the course {course} has not reached {point}")
    machines.restore(_directory(machines, course, point), COURSES[course].nodes)
    state, then = pickle.loads((machines.files / "state").read_bytes())
    machines.driver_clocks.advance(wall=int(then - time.time()) + 1 - machines.driver_clocks.wall)
    return Cluster(machines, state)


def _directory(machines: Machines, course: str, point: str) -> Path:
    return machines.scratch / f"{course}.{point.replace('/', '.')}"


def build(machines: Machines, name: str) -> Cluster:
    machines.restore(None, COURSES[name].nodes)
    cluster = Cluster(machines, State({node: Node(node) for node in COURSES[name].nodes}))
    for hook in COURSES[name].hooks:
        machines.write(WORKSTATION, f"hooks/{hook}", HOOK)
    for node in cluster.state.nodes.values():
        system.install(cluster, node)
    COURSES[name].build(cluster)
    for node in cluster.state.nodes.values():
        system.boot(cluster, node, is_upgraded=False)
    pacemaker.settle(cluster)
    return cluster


class _Journal:
    def __init__(self, path: Path) -> None:
        self._path = path
        self._size = 0

    def new_steps(self) -> list[str]:
        if not self._path.exists() or self._path.stat().st_size == self._size:
            return []
        *lines, _ = self._path.read_bytes()[self._size :].split(b"\n")
        self._size += sum(len(line) + 1 for line in lines)
        return [entry["step"] for entry in map(json.loads, filter(None, lines)) if entry["state"] == "done"]
