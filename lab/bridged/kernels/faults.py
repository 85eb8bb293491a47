"""The faults that only the live kernels' cases have. Each tells the judge how to see its effect."""

import contextlib
import re
import signal
import time
from collections.abc import Iterator

from lab.bridged.administrator import Stuck, expect
from lab.bridged.cluster import BRIDGE_UNIT
from lab.bridged.faults import Faults
from lab.bridged.kernels.cluster import KernelCluster
from lab.cluster.node import Node
from lab.harness import run

CMAN_PORT = 6809
SURE_DROP = 5
"""Kernels whose programs send have dropped a proxy that has been silent for that many seconds."""
SURE_QUIET_DROP = 27
"""The same without such programs: `deadnode_timeout` and one `hello_timer`."""


class KernelFaults(Faults):
    """An outage lasts for its seconds, and the `with` block runs at its start. It does not wait for the recovery."""

    _cluster: KernelCluster

    @contextlib.contextmanager
    def _outage(self, seconds: float, drops_after: float, only: Node | None = None) -> Iterator[None]:
        began = time.time()
        yield
        if time.time() > began + seconds:
            raise Stuck(f"the commands have outlasted an outage of {seconds} s")
        time.sleep(max(0, began + seconds - time.time()))
        cluster = self._cluster
        ring = [node.number for node in cluster.side(upgraded=True)]
        kernels = [node.number for node in cluster.side(upgraded=False) if only in (None, node)]
        cluster.journal.record("outage", began=began, ring=ring, kernels=kernels, drops=seconds >= drops_after)

    @contextlib.contextmanager
    def cut(self, seconds: float, drops_after: float = SURE_DROP) -> Iterator[None]:
        """The switch discards all frames from and to the bridge's host."""
        began = time.time()
        self._cluster.connect(self._bridge, False)
        with self._outage(seconds, drops_after):
            yield
        self._cluster.connect(self._bridge, True)
        self._cluster.journal.record("cut", began=began)

    def cut_for(self, seconds: float, drops_after: float = SURE_DROP) -> None:
        """A cut in which nothing else happens."""
        with self.cut(seconds, drops_after):
            pass

    def cut_from(self, kernel: Node, seconds: float) -> None:
        """The bridge's host drops all that one kernel sends, and all that is addressed to that kernel."""
        address = self._cluster.shape.legacy_address(kernel.number)
        repair = self._bridge.drop({"prerouting": f"ip saddr {address}", "postrouting": f"ip daddr {address}"})
        with self._outage(seconds, SURE_DROP, only=kernel):
            pass
        repair()

    def unplug(self, node: Node, seconds: float) -> None:
        """The switch discards all frames from and to a node, for less time than its peers wait."""
        self._cluster.connect(node, False)
        time.sleep(seconds)
        self._cluster.connect(node, True)

    def flap(self, node: Node, seconds: float, count: int) -> None:
        """A node's link is up and then down, for `seconds` each."""
        began = time.time()
        # The period must not drift towards `hello_timer`, or the link could be down for every HELLO.
        for change in range(1, 2 * count + 1):
            time.sleep(max(0, began + change * seconds - time.time()))
            self._cluster.connect(node, change % 2 == 0)

    @contextlib.contextmanager
    def late_fence(self, node: Node) -> Iterator[None]:
        """A node fails in the `with` block, at whose end the power switch obeys. The node then returns."""
        times_fenced = self._fail(node)
        with self._cluster.power:
            yield
        self._await_fencing(node, times_fenced)

    def split_off(self, node: Node) -> None:
        """A kernel runs on without a network. Returns when it has lost quorum, and the others have dropped it."""
        self._cluster.connect(node, False)
        expect("the loss of quorum", lambda: not self._cluster.kernels[node.number].has_quorum)
        self._administrator.await_absence(node)

    def stall(self, seconds: float) -> None:
        """SIGSTOP and SIGCONT. The unit's watchdog is not played, so the bridge goes on with an outdated view."""
        services = self._bridge.services
        services.signal(BRIDGE_UNIT, signal.SIGSTOP)
        with self._outage(seconds, SURE_DROP):
            status = self._bridge.host.path(f"/proc/{services.main_pid(BRIDGE_UNIT)}/status")
            expect("the bridge to stall", lambda: "(stopped)" in status.read_text(), period=0.05)
        services.signal(BRIDGE_UNIT, signal.SIGCONT)

    def kill(self, seconds: float) -> None:
        """SIGKILL, after which the bridge stays down for a time."""
        services = self._bridge.services
        services.abandon(BRIDGE_UNIT)
        services.signal(BRIDGE_UNIT, signal.SIGKILL)
        with self._outage(seconds, SURE_DROP):
            expect("the bridge to die", lambda: not services.is_active(BRIDGE_UNIT), period=0.05)
        self._administrator.start(self._bridge, BRIDGE_UNIT)

    def lose_packets(self, percent: int, seconds: float) -> None:
        """The bridge's host loses some of the packets that it exchanges with the kernels."""
        match = f"udp dport {CMAN_PORT} numgen random mod 100 < {percent} counter"
        repair = self._bridge.drop({"prerouting": f"iifname eth0 {match}", "postrouting": f"oifname eth0 {match}"})
        time.sleep(seconds)
        rules = run([*self._bridge.host.enter_network, "nft", "list", "ruleset"]).text
        repair()
        self._cluster.journal.record("loss", dropped=[int(count) for count in re.findall(r"packets (\d+)", rules)])

    def recover(self) -> None:
        """Waits until the cluster works again."""
        self._recover()
