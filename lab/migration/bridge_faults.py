"""Kills the bridge and stalls its host in each phase of a move, and records every node's votes for the judge."""

import contextlib
import re
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import TypedDict

from lab.cluster.waiting import wait_until
from lab.driver.command import Command, Line
from lab.driver.server import Server
from lab.harness import LaboratoryError
from lab.migration.administrator import PATIENT, Stuck
from lab.migration.site import Site

UNIT = "ringbridge-bridge@upgrade.service"
DROP_INS = f"/run/systemd/system/{UNIT}.d"
STATUS = "/opt/ringbridge-upgrade/*/bin/ringbridge status --json || ringbridge status --json"
OUTAGE = 30
"""For so many seconds a killed bridge stays down: both sides drop its proxies, and the standby does not fence yet."""
STALL = 12
CALM = 8
"""For so many seconds the nodes must count their former votes before the next fault."""
PERIOD = 2
MOMENTS = {("begin", "done"), ("upgrade-system", "started"), ("validate", "started")}
"""Between two nodes, during a reinstallation, and between a node's return and the first handover."""


class Count(TypedDict):
    """What one node's own tools print."""

    needed: int
    votes: dict[str, int]


def _count(site: Site, node: Server) -> Count | None:
    script = "corosync-quorumtool" if node.upgraded else "cman_tool status; cman_tool nodes"
    row = r"^ *(\d+) +(\d+) " + ("" if node.upgraded else r" *\d+ +M ")
    # The node can lose its system at any time.
    with contextlib.suppress(OSError, LaboratoryError):
        text = site.shell(node, script, timeout=2 * PERIOD).text
        votes = {member: int(number) for member, number in re.findall(row, text, re.M)}
        if votes and (needed := re.search(r"^Quorum: +(\d+)", text, re.M)):
            return Count(needed=int(needed[1]), votes=votes)
    return None


def note_votes(site: Site) -> dict[int, Count]:
    """Records the counts of the nodes that are members of either side."""
    with ThreadPoolExecutor() as pool:
        answers = zip(site.servers, pool.map(partial(_count, site), site.servers.values()), strict=True)
    counts = {number: count for number, count in answers if count}
    site.journal.record("votes", nodes=counts)
    return counts


class BridgeFaults:
    """The driver stands still while a fault lasts."""

    def __init__(self, site: Site) -> None:
        self._site = site
        self._phases: set[str] = set()
        self._counts: dict[int, Count] = {}
        self._changed = 0.0
        site.keep_doing(self._watch)

    def react(self, _: Command, line: Line) -> None:
        """Strikes once at each moment at which a bridge runs."""
        if line.get("event") == "step" and (line["step"], line["state"]) in MOMENTS and self._site.side(upgraded=True):
            phase = f"{line['step']} {line.get('node') or ''}".strip()
            if phase not in self._phases:
                self._strike(phase)

    def conclude(self) -> None:
        """Strikes after the last node."""
        self._strike("upgraded")
        if len(self._phases) != 2 * self._site.case.nodes:
            raise Stuck(f"the faults have struck only in {sorted(self._phases)}")

    def _watch(self) -> None:
        if (counts := note_votes(self._site)) != self._counts:
            self._counts, self._changed = counts, time.monotonic()
        time.sleep(PERIOD)

    def _strike(self, phase: str) -> None:
        self._phases.add(phase)
        before = note_votes(self._site)
        for kind, fault in (("kill", self._kill), ("stall", self._stall)):
            host = self._active_host()
            self._site.journal.record("bridge-fault", node=host.number, kind=kind, phase=phase)
            fault(host)
            self._changed = time.monotonic()
            if not wait_until(lambda: self._counts == before and time.monotonic() - self._changed > CALM, PATIENT, 1):
                raise Stuck(f"after the {kind} at {phase}, the nodes count {self._counts} instead of {before}")

    def _active_host(self) -> Server:
        for node in self._site.side(upgraded=True):
            if re.search(r'"role" ?: ?"active"', self._site.shell(node, STATUS).text):
                return node
        raise Stuck("no bridge is active")

    def _kill(self, node: Server) -> None:
        delay = rf"mkdir -p {DROP_INS} && printf '[Service]\nRestartSec={OUTAGE}\n' > {DROP_INS}/late.conf"
        self._must(node, f"{delay} && systemctl daemon-reload && systemctl kill --kill-whom=main -s KILL {UNIT}")
        time.sleep(OUTAGE)
        self._must(node, f"rm -r {DROP_INS} && systemctl daemon-reload && systemctl start {UNIT}")

    def _stall(self, node: Server) -> None:
        node.host.pause()
        time.sleep(STALL)
        node.host.resume()

    def _must(self, node: Server, script: str) -> None:
        if (output := self._site.shell(node, script)).code:
            raise LaboratoryError(f"`{script}` failed on {node.host.name}: {output.errors}")
