"""Lets a plan's faults happen when their moment comes, and repairs what they leave."""

import contextlib
import threading
import time
from collections import Counter
from collections.abc import Callable

from lab.cluster.node import Excuse
from lab.cluster.shape import CLIENT
from lab.cluster.waiting import wait_until
from lab.driver.plan import ANY_STEP, Fault, Mishap
from lab.driver.server import Server
from lab.driver.site import Site

LASTING = (Mishap.BLOCK_SSH, Mishap.CRASH, Mishap.OLD_SYSTEM, Mishap.STALE_REPLICA)
"""These keep a gate closed until they are repaired."""
RETURN_TIME = 90
"""How many seconds a node gets to be fenced, and again to return."""


class Faults:
    """The faults of one run."""

    def __init__(self, site: Site) -> None:
        self.pending = list(site.plan.faults)
        self.repairs: list[Callable[[], None]] = []
        self._site = site
        self._counts: Counter[tuple[str, str]] = Counter()
        self._lock = threading.Lock()
        self._reviving = threading.Lock()

    def due(self, step: str, *whens: str) -> list[Fault]:
        """Counts a moment, and takes the faults that were waiting for it."""
        moments = [(when, name) for when in whens for name in (step, ANY_STEP)]
        with self._lock:
            self._counts.update(moments)
            due = [
                f for f in self.pending if (f.when, f.step) in moments and self._counts[f.when, f.step] == f.occurrence
            ]
            self.pending = [fault for fault in self.pending if fault not in due]
        return due

    def record(self, mishap: Mishap, node: Server | None, is_over: bool = False) -> None:
        """Tells the judge that a fault begins, or that it is repaired."""
        self._site.journal.record("repaired" if is_over else "fault", mishap=mishap, node=node.number if node else None)

    def cut_ssh(self, node: Server, mishap: Mishap) -> None:
        """Ends the sessions on `node`, and closes its port if `mishap` says so."""
        self.record(mishap, node)
        node.end_sessions()
        if mishap is Mishap.BLOCK_SSH:
            reopen = node.drop({"input": "tcp dport 22"})
            self.repairs += [reopen, lambda: self.record(mishap, node, is_over=True)]

    def crash(self, busy: Server | None, mishap: Mishap, choice: int) -> None:
        """Cuts the power of a healthy node other than `busy`, if there is one."""
        site = self._site
        with site.power:
            if not (others := [site.servers[node.number] for node in site.healthy if node is not busy]):
                return
            node = others[choice % len(others)]
            self.record(mishap, node)
            node.impair(Excuse.UNTIL_RESTART)
            node.is_broken = mishap is Mishap.CRASH
            node.power_off()
        if mishap is Mishap.BOUNCE:
            threading.Thread(target=self.revive, daemon=True).start()

    def slow_replica(self, node: Server) -> None:
        """The copy on the absent `node` will need a while to catch up. That takes no repair."""
        if self._site.database:
            self._site.database.slow_down(node, self._site.hosts[CLIENT])

    def spoil_replica(self, node: Server) -> None:
        """The copy on the absent `node` will not work until it is rebuilt."""
        site = self._site
        if not (database := site.database) or not database.spoil(node, site.hosts[CLIENT]):
            return

        def rebuild() -> None:
            database.rebuild(node)
            # After a retreat, the copy starts only with the next `apply`.
            if node.runs("pacemaker") and 'standby="true"' not in node.crm_mon():
                site.await_replication([node], RETURN_TIME)
            self.record(Mishap.STALE_REPLICA, node, is_over=True)

        self.repairs.append(rebuild)

    def repair(self) -> None:
        """Undoes the faults that have happened."""
        while self.repairs:
            self.repairs.pop(0)()
        self.revive()

    def revive(self) -> None:
        """Boots the nodes that have lost power, and starts what ran on them. One that does not return keeps its excuse."""
        site = self._site
        with self._reviving, contextlib.suppress(OSError):
            for _ in range(2):
                for node in [node for node in site.servers.values() if node.excuse and site.workstation.is_on]:
                    self._revive(node)
                if all(node.host.is_on and not node.excuse for node in site.servers.values()):
                    return

    def _revive(self, node: Server) -> None:
        site = self._site

        def peers() -> list[Server]:
            return [site.servers[other.number] for other in site.healthy if other is not node]

        def is_mourned() -> bool:
            managers = [peer for peer in peers() if peer.runs("pacemaker")][:1]
            return all(node.number not in peer.view.ring for peer in peers()) and (
                not managers or site.are_online(managers)
            )

        def is_back() -> bool:
            has_joined = all(node.number in peer.view.members for peer in [node, *peers()])
            return has_joined and (not site.layout.pacemaker or site.are_online([node]))

        if not node.host.is_on:
            wait_until(is_mourned, RETURN_TIME, period=1)
            with site.power:
                node.is_broken = False
                if not node.host.is_on:
                    site.boot(node)
        if node.is_wanted:
            # The driver disables the stack of an upgraded node while the relays are installed.
            for unit in site.units:
                node.systemctl.run("start", unit)
            if not wait_until(lambda: not node.runs("corosync") or is_back(), RETURN_TIME, period=1) or not node.runs(
                "corosync"
            ):
                return
        if site.layout.pacemaker:
            # Fencing that was scheduled while there was no quorum follows now.
            time.sleep(3)
        if site.database and node.runs("pacemaker"):
            site.database.clean_up(node)
        with site.power:
            if node.host.is_on:
                node.recover()
