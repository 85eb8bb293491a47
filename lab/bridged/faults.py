"""The faults of a bridged cluster. Each returns when it has been repaired."""

import signal
import time

from lab.bridged.administrator import Administrator, expect
from lab.bridged.cluster import BRIDGE_UNIT, BRIDGE_YAML, BridgedCluster
from lab.cluster.node import Excuse, Node

AFTERMATH = 5
"""In seconds. cman gives up on a silent member after 4 s, so a cluster that works sooner proves nothing."""
FAILING_AGENT = "#!/bin/sh\necho cannot log in with $(cat) >&2\nexit 1\n"
"""It prints its options, including the password."""


class Faults:
    """Injects one fault at a time, and tells the judge about it."""

    def __init__(self, cluster: BridgedCluster, administrator: Administrator) -> None:
        self._cluster = cluster
        self._bridge = cluster.bridge
        self._administrator = administrator

    def crash(self, node: Node) -> None:
        """A node stops dead."""
        times_fenced = self._fail(node)
        node.power_off()
        self._await_fencing(node, times_fenced)

    def isolate(self, node: Node) -> None:
        """A node runs on without a network."""
        times_fenced = self._fail(node)
        self._cluster.connect(node, False)
        self._await_fencing(node, times_fenced)

    def lose_active_host(self, is_crash: bool) -> None:
        """The node with the active bridge stops dead, or runs on without a network."""
        self._cluster.journal.record("takeover", node=self._bridge.number)
        (self.crash if is_crash else self.isolate)(self._bridge)

    def swap_bridges(self, by_restart: bool) -> None:
        """A planned handover, with the command or with `systemctl restart`."""
        administrator = self._administrator
        self._cluster.journal.record("swap", node=self._bridge.number)
        if by_restart:
            administrator.stop(self._bridge, BRIDGE_UNIT)
            administrator.start(self._bridge, BRIDGE_UNIT)
        else:
            administrator.run(self._bridge, "ringbridge", "bridge", "--config", BRIDGE_YAML, "--hand-over")
        self._recover()

    def crash_unfenced(self, node: Node) -> None:
        """A node stops dead while the bridge's fence agent fails, so the administrator has to confirm it."""
        agent = self._bridge.host.path("/usr/sbin/fence_lab")
        working = agent.read_text()
        agent.write_text(FAILING_AGENT)
        self._fail(node)
        node.power_off()
        self._administrator.await_status(
            "that fencing has failed twice",
            lambda status: any(entry["failures"] > 1 for entry in status.get("fencing", {}).get("nodes", [])),
        )
        self._cluster.journal.record("confirmed", node=node.number)
        confirmation = ("ringbridge", "bridge", "--config", BRIDGE_YAML, "--confirm-fenced", node.host.name)
        self._administrator.run(self._bridge, *confirmation)
        agent.write_text(working)
        self._bring_back(node)

    def _fail(self, node: Node) -> int:
        node.impair(Excuse.UNTIL_RESTART)
        node.want(False)
        self._cluster.journal.record("failed", node=node.number)
        return node.times_fenced

    def _await_fencing(self, node: Node, times_fenced: int) -> None:
        expect(f"the fencing of {node.host.name}", lambda: node.times_fenced > times_fenced)
        self._bring_back(node)

    def _bring_back(self, node: Node) -> None:
        # The services have to fail over before the node returns.
        self._administrator.settle()
        self._administrator.await_absence(node)
        self._administrator.await_pacemaker_fencing()
        self._cluster.await_boots()
        if not node.host.is_on:
            self._cluster.boot(node)
        self._administrator.start_stack(node)
        self._administrator.settle()

    def cut_bridge(self, seconds: float) -> None:
        """The switch discards all frames from and to the bridge."""
        began = time.time()
        self._cluster.connect(self._bridge, False)
        time.sleep(max(0, began + seconds - time.time()))
        self._cluster.connect(self._bridge, True)
        self._end_cut(began)

    def deafen_bridge(self, seconds: float) -> None:
        """The bridge sends, but receives nothing."""
        began = time.time()
        repair = self._bridge.drop({"prerouting": "iifname eth0"})
        time.sleep(max(0, began + seconds - time.time()))
        repair()
        self._end_cut(began)

    def _end_cut(self, began: float) -> None:
        self._cluster.journal.record("cut", began=began)
        self._recover()

    def kill_bridge(self) -> None:
        """SIGKILL, after which the unit restarts the bridge."""
        self._bridge.services.signal(BRIDGE_UNIT, signal.SIGKILL)
        self._recover()

    def crash_bridge(self, seconds: float) -> None:
        """The bridge's host is without power for a time."""
        self._bridge.power_off()
        time.sleep(seconds)
        self._restore_bridge()

    def cold_start(self) -> None:
        """All upgraded nodes start corosync and Pacemaker while the bridge's host is down."""
        administrator = self._administrator
        nodes = self._cluster.side(upgraded=True)
        for unit in ("pacemaker", "corosync"):
            for node in nodes:
                node.want(False)
                administrator.stop(node, unit)
        self._bridge.power_off()
        for node in nodes:
            node.want(True)
            administrator.start(node, "corosync")
            administrator.start(node, "client")
        # Startup fencing is part of the DC's first transition.
        administrator.start_pacemaker(*nodes)
        self._restore_bridge()

    def _restore_bridge(self) -> None:
        self._cluster.boot(self._bridge)
        self._administrator.start(self._bridge, BRIDGE_UNIT)
        self._recover()

    def _recover(self) -> None:
        time.sleep(AFTERMATH)
        self._administrator.settle()
