"""Cuts the replication of two nodes at each step of the driver, and mends it only once the driver has objected."""

import time

from lab.cluster.shape import CLIENT
from lab.driver.applications.asynchronous import Asynchronous
from lab.driver.command import Line
from lab.driver.faults import Faults
from lab.driver.plan import Mishap
from lab.driver.server import Server
from lab.driver.site import Site

WRITING = 0.6
"""For how many seconds the driver stands after a cut, so that the replica misses a write."""


class Cuts:
    """A cut that a step leaves unnoticed lasts into the next, so every gate meets a replica that is behind."""

    def __init__(self, site: Site, faults: Faults, application: Asynchronous) -> None:
        self._site = site
        self._faults = faults
        self._application = application
        self._replica: Server | None = None
        self._is_switching = False
        self._moments: set[tuple[object, ...]] = set()

    def react(self, line: Line) -> None:
        """Sees each line while the driver stands."""
        if line.get("event") == "waiting" and any(map(_is_objection, line.get("seen", []))):
            self._mend(is_noticed=True)
        elif line.get("event") == "step" and (line.get("node") or line["step"] == "prepare"):
            self._cut(line)

    def _cut(self, line: Line) -> None:
        site, application = self._site, self._application
        primary = application.primary(site.hosts[CLIENT])
        # Between the last check and the promotion, a cut costs a switchover by hand the same writes.
        if line["step"] == "standby" and line["state"] == "started":
            self._is_switching = line["node"] == primary
        self._is_switching &= line["step"] != "stop"
        # A resumed run repeats some steps, and has to get past them.
        moment = (line.get("node"), line["step"], line["state"])
        if self._is_switching or not primary or moment in self._moments:
            return
        self._moments.add(moment)
        replica = next(node for node in site.servers.values() if node.host.name != primary)
        if not application.is_spoiled(replica):
            self._mend(is_noticed=False)
            application.spoil(replica, site.hosts[CLIENT])
            self._replica = replica
            self._faults.record(Mishap.STALE_REPLICA, replica)
            time.sleep(WRITING)
        site.journal.record("cut", step=line["step"], node=line.get("node"))

    def repair(self) -> None:
        """After a run that has failed. The agent may have failed over the cut too."""
        self._mend(is_noticed=True)
        for node in self._site.servers.values():
            if node.runs("pacemaker"):
                self._application.clean_up(node)

    def _mend(self, is_noticed: bool) -> None:
        if replica := self._replica:
            self._replica = None
            self._application.rebuild(replica)
            self._faults.record(Mishap.STALE_REPLICA, replica, is_over=True)
            self._site.journal.record("mended", value=is_noticed)


def _is_objection(finding: Line) -> bool:
    return bool(finding.get("check") == "replication" and "is not in sync" in finding["text"])
