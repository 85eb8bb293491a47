"""Patches a cluster, and then runs only what the driver's messages advise, as they print it."""

import itertools
import math
import re
import time
from collections.abc import Callable
from datetime import datetime
from pathlib import Path

from lab.cluster.database import TIMEOUT, require
from lab.cluster.shape import CLIENT
from lab.driver import switchover
from lab.driver.command import Command, Line
from lab.driver.site import Site
from lab.harness import LaboratoryError
from lab.patching.harm.cases import GUEST, WEB_ADDRESS, Accident, Harm

HOOK = """#!/bin/sh -e
echo "${1#node}" >> /root/updated
ssh -- "$2" sh -e < /root/update
echo ringbridge-reboot no
"""
PREFERENCES = {
    "writer": '<rsc_location id="home-writer" rsc="writer" node="node1" score="500"/>',
    "pgsqld": '<rsc_location id="home-primary" rsc="pgsqld-clone" role="Promoted" node="node1" score="500"/>',
}
AS_ROOT = re.compile(r"[Aa]s root on (\w+):\n((?:    .*\n)+)")
LAST_WRITES = 8
"""For how many seconds the clients go on after the last command."""
MONITOR_INTERVALS = 32
"""Two of the database's, in seconds."""
REPLICATION_DELAY = 1
"""How many seconds of writes an asynchronous standby may lack when its primary loses power."""


class Administrator:
    """Keeps what the judge needs to know of the commands."""

    def __init__(self, harm: Harm, site: Site, directory: Path) -> None:
        self.statuses: list[int] = []
        self.lines: list[Line] = []
        self.result: Line = {}
        self.excused = math.inf
        self.peer_lost_at: float | None = None
        self.standby: list[int] = []
        """The nodes that the first `apply` has left in standby."""
        self._harm = harm
        self._site = site
        self._directory = directory
        self._home = site.workstation.path("/root")
        self._numbers = itertools.count(1)

    def prepare(self) -> None:
        """Gives the cluster what the update will harm, and the workstation its hook."""
        update = self._harm.update
        (self._home / "update").write_text(update.script)
        (self._home / "updated").touch()
        (self._home / "hooks").mkdir()
        (self._home / "hooks/upgrade-system").write_text(HOOK)
        (self._home / "hooks/upgrade-system").chmod(0o755)
        for node in self._site.servers.values():
            require(node.host.run("sh", "-ec", update.setup, timeout=TIMEOUT), f"set up {node.host.name}")
        host = self._site.servers[1].host
        preference = PREFERENCES[update.victim] if self._harm.prefers_first else ""
        for scope, xml in (("resources", update.resource), ("constraints", preference)):
            if xml:
                require(host.run("cibadmin", "--create", "--scope", scope, "--xml-text", xml), f"add {scope}")
                self._site.await_promotion_scores()
        if update.victim == "web":
            client = self._site.hosts[CLIENT]
            client.write("/root/web-client", (GUEST / "web-client").read_text())
            client.start_program("web-client", f"/usr/bin/python3 /root/web-client {WEB_ADDRESS}")

    def patch(self) -> list[int]:
        """Returns the nodes that got the update."""
        for number in range(self._harm.manual_rounds or 1):
            if self._harm.manual_rounds:
                switchover.by_hand(self._site)
            self._apply(f"patch{number}")
        if self._harm.update.ends_in_standby:
            status = self._site.servers[1].crm_mon()
            self.standby = [int(node) for node in re.findall(r'<node name="node(\d+)"[^>]* standby="true"', status)]
        if self._harm.accident is Accident.DEAD_DRIVER:
            self._outlast_ban()
        elif self._harm.accident:
            self._start_survivor(self._harm.accident)
        self.statuses += [status for _, status in self.run_as_root()]
        if line := self.advice(None if self._harm.update.ends_in_standby else "finish"):
            self.statuses.append(self.call(line)[0])
        time.sleep(LAST_WRITES)
        return self.updated

    @property
    def updated(self) -> list[int]:
        """The nodes that have got the update so far."""
        return [int(number) for number in (self._home / "updated").read_text().split()]

    def run_as_root(self) -> list[tuple[str, int]]:
        """Runs what the latest result advises for a node. Returns the commands with their exit statuses."""
        done = []
        for name, commands in AS_ROOT.findall(self.result.get("remedy", "")):
            host = self._site.named(name).host
            done += [(line, host.run("sh", "-c", line, timeout=TIMEOUT).code) for line in commands.splitlines()]
            host.run("crm_resource", "--wait", timeout=TIMEOUT)
        return done

    def plan(self, name: str) -> None:
        """Writes the plan to the directory `name`."""
        order = ",".join(f"node{number}" for number in self._harm.order)
        method = "--patch" if self._harm.layout.knet else "--method relay --no-reboot --seeds 0"
        if "<bundle" in self._harm.update.resource:
            method += " --accept bundle-promotion --without-data store"
        self.call(f"plan --ssh root@node1 {method} --hooks /root/hooks --order {order} --output {name}")

    def _apply(self, plan: str) -> None:
        self.plan(plan)
        # Without its peer, the driver waits until it is interrupted.
        loses_peer = self._harm.accident in (Accident.PEER_TO_FENCE, Accident.PEER_TO_CONFIRM)
        status, self.result = self.call(f"apply {plan} --timeout {30 if loses_peer else 120}")
        self.statuses.append(status)

    def advice(self, word: str | None = None) -> str | None:
        """The first of the driver's own commands in the latest result, or the first that has this word."""
        lines: list[str] = re.findall("`ringbridge upgrade ([^`]*)`", self.result.get("remedy", ""))
        return next((line for line in lines if word in (None, *line.split())), None)

    def _start_survivor(self, option: str) -> None:
        """With a database, the first command only says which writes are missing. A failing update needs a third."""
        status = 1
        for _ in range(3):
            if line := self.advice(option):
                status, self.result = self.call(line)
        self.statuses.append(status)

    def _outlast_ban(self) -> None:
        self.statuses[0], status = self.call("status patch0")
        if not (end := re.search(r"failover until (\S+Z)", str(status))):
            raise LaboratoryError("the driver has left no ban that expires")
        time.sleep(max(0, datetime.fromisoformat(end[1]).timestamp() - time.time()))
        self.excused = time.time() - REPLICATION_DELAY
        self._cut_power(2)
        self._site.await_replication([self._site.servers[1]], TIMEOUT)

    def call(self, line: str, react: Callable[[Line], None] | None = None) -> tuple[int, Line]:
        """Returns the exit status and the result. `react` sees each line of the output."""
        stem = self._directory / f"{next(self._numbers):03}-{line.split()[0]}"
        command = Command(self._site.workstation, f"ringbridge upgrade {line} --json", stem)
        status = command.follow((lambda event: self._react(command, event)) if self._harm.accident else react)
        self.lines += command.lines
        return status, command.lines[-1] if command.lines else {}

    def _react(self, command: Command, line: Line) -> None:
        moment = (line.get("step"), line.get("state"))
        if self._harm.accident is Accident.DEAD_DRIVER:
            if moment == ("switchover", "done"):
                command.kill()
        elif moment == ("standby", "started"):
            self.excused = line["time"]
        elif moment == ("upgrade-system", "started") and self.peer_lost_at is None:
            # The agent marks an absent replica as unfit only at a monitor.
            time.sleep(MONITOR_INTERVALS if self._harm.layout.has_database else 0)
            self.peer_lost_at = time.time()
            self._cut_power(1)

    def _cut_power(self, number: int) -> None:
        with self._site.power:
            self._site.servers[number].is_broken = True
            self._site.servers[number].power_off()
