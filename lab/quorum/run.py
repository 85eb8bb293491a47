"""Runs one experiment, and returns its line of the table."""

import time
from collections.abc import Callable, Sequence

from lab.cluster.waiting import wait_until
from lab.quorum.answers import Answer
from lab.quorum.bench import COROSYNC, PATIENCE, QDEVICE, Bench
from lab.quorum.configuration import corosync_conf
from lab.quorum.draw import WINDOW, Experiment

REFUSALS = {COROSYNC: (8, 20), QDEVICE: (1,)}
"""The exit statuses for a bad configuration. corosync's are COROSYNC_DONE_MAINCONFIGREAD and _SERVICE_ENGINE_INIT (exec/util.h)."""


class UnsettledError(Exception):
    """The cluster did not come to rest, or went through rings that were not planned. Its answers say nothing about the configuration."""


class Run:
    """One attempt at an experiment."""

    def __init__(self, experiment: Experiment, bench: Bench) -> None:
        self._experiment = experiment
        self._bench = bench
        self._nodes = {node: bench.station(number) for number, node in enumerate(experiment.votes, 1)}
        self._device_runs = False
        self._rings: dict[int, int] = {}
        """How many rings each node had seen when the last step was recorded."""
        self._changes = 0

    def record(self) -> dict[str, object]:
        """Leaves the bench ready for the next run, unless it raises an error."""
        experiment = self._experiment
        line: dict[str, object] = {
            "seed": experiment.seed,
            "daemon": experiment.daemon,
            "nodes": [
                {"id": node} | ({} if votes is None else {"votes": votes}) for node, votes in experiment.votes.items()
            ],
            "quorum": experiment.options,
        }
        line["starts"] = starts = self._start_corosync()
        if experiment.has_device:
            line["deviceRuns"] = self._device_runs = starts and self._start_device()
        line["steps"] = self._steps() if starts else []
        for station in self._nodes.values():
            station.clear()
        return line

    def _start_corosync(self) -> bool:
        for station in self._nodes.values():
            (station.host.disk / "etc/corosync/corosync.conf").write_text(corosync_conf(self._experiment))
        return self._start(COROSYNC, lambda: self._have_formed([frozenset(self._nodes)]))

    def _start_device(self) -> bool:
        self._bench.start_server()
        first = next(iter(self._nodes.values()))
        return self._start(QDEVICE, lambda: (answer := first.ask()) is not None and answer.has_device_decided)

    def _start(self, unit: str, is_up: Callable[[], bool]) -> bool:
        """True once the service is up on all nodes, and False once it has refused the configuration on all."""
        stations = self._nodes.values()
        for station in stations:
            station.services.start(unit)
        time.sleep(0.3)  # Saves a question that would come too early.
        if not wait_until(lambda: all(unit in station.exits for station in stations) or is_up(), PATIENCE, period=0.3):
            raise UnsettledError(f"{unit} neither comes up nor ends on all nodes")
        for station in stations:
            if unit in station.exits and station.exits[unit] not in REFUSALS[unit]:
                raise UnsettledError(f"{unit} ended with status {station.exits[unit]}: {station.log(unit)[-200:]!r}")
        return not any(unit in station.exits for station in stations)

    def _steps(self) -> list[dict[str, object]]:
        present = frozenset(self._nodes)
        steps = self._settle("start", [present])
        for node in self._experiment.stops:
            if not self._nodes[node].services.stop(COROSYNC, PATIENCE):
                raise UnsettledError(f"corosync does not stop on node {node}")
            present -= {node}
            steps += self._settle("stop", [present])
        if parts := self._experiment.parts:
            for node in parts[0]:
                self._nodes[node].cut_off([self._nodes[other] for other in parts[1]])
            steps += self._settle("partition", parts)
        return steps

    def _have_formed(self, parts: Sequence[frozenset[int]]) -> bool:
        return all(self._nodes[node].history().size == len(part) for part in parts for node in part)

    def _settle(self, after: str, parts: Sequence[frozenset[int]]) -> list[dict[str, object]]:
        if not wait_until(lambda: self._have_formed(parts), PATIENCE, period=0.2):
            raise UnsettledError(f"after the {after}, the rings do not form")
        if "last_man_standing" in self._experiment.options:
            # The window opened before the ring was logged. One thread runs its timer and answers the tool, so load cannot reorder them.
            time.sleep(1.2 * WINDOW / 1000)
        answers = self._agreed_answers(after, parts)
        self._check_history(after, [node for part in parts for node in part])
        return [answer.step(after) for answer in answers]

    def _agreed_answers(self, after: str, parts: Sequence[frozenset[int]]) -> list[Answer]:
        """One answer for each part, which all its nodes give, and the first of them gives again after a pause."""
        deadline = time.monotonic() + PATIENCE / 4
        while True:
            seen = [[self._nodes[node].ask() for node in sorted(part)] for part in parts]
            time.sleep(0.3)
            agreed = []
            for part, answers in zip(parts, seen, strict=True):
                last = self._nodes[min(part)].ask()
                is_whole = last and last.members.keys() == part and (last.has_device_decided or not self._device_runs)
                if last and is_whole and all(answer == last for answer in answers):
                    agreed.append(last)
            if len(agreed) == len(parts):
                return agreed
            if time.monotonic() > deadline:
                raise UnsettledError(f"after the {after}, the nodes do not agree: {seen}")
            time.sleep(1)

    def _check_history(self, after: str, nodes: list[int]) -> None:
        """Tie-breakers and last_man_standing depend on earlier rings. So no node may be lost at the start, and each step makes one ring."""
        self._changes += after != "start"
        for node in nodes:
            history = self._nodes[node].history()
            if history.has_lost_device:
                raise UnsettledError(f"node {node} lost contact with corosync-qdevice")
            if history.losses != self._changes or (node in self._rings and history.rings != self._rings[node] + 1):
                raise UnsettledError(f"at the {after}, node {node} went through a ring that was not planned")
            self._rings[node] = history.rings
