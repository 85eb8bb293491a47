"""The cluster software of a guest: cman, fenced and the client."""

import time

from lab.bridged.administrator import expect
from lab.bridged.configuration import CLUSTER
from lab.bridged.guest import traffic
from lab.bridged.kernels import votes
from lab.bridged.kernels.machine import Machine
from lab.bridged.plan import BridgedShape

READ_RATE = "/etc/read-rate"
FORMING_TIMERS = {"joinwait_timeout": 16, "newcluster_timeout": 16}
"""With their defaults in seconds. They only decide how long a node waits before it forms a cluster."""
SHORT_TIMER = 1


class Kernel:
    """A legacy node."""

    def __init__(self, machine: Machine, number: int, shape: BridgedShape) -> None:
        self.machine = machine
        self._number = number
        self._shape = shape
        self._programs: list[int] = []
        machine.write("/etc/hosts", f"{shape.legacy_address(number)} {machine.name}")
        machine.write(traffic.SEND_RATE, 1 / traffic.PERIOD)
        machine.write(READ_RATE, 0)
        # This cman_tool does not read them from cluster.conf.
        self._set_timers(shape.timers)

    def join(self, forms_cluster: bool) -> None:
        """Returns when the node is a member. The client binds its port once the cluster has quorum."""
        machine = self.machine
        if forms_cluster:
            self._set_timers(dict.fromkeys(FORMING_TIMERS, SHORT_TIMER))
        machine.run(f"cman_tool join -X -c {CLUSTER} -r 1 -e {self._shape.nodes} -n {machine.name} -N {self._number}")
        expect(f"{machine.name} to join", lambda: "Cluster-Member" in machine.run("cman_tool status"))
        self._set_timers(FORMING_TIMERS)
        life = f"{self._number}.{time.time() * 1000:.0f}"
        # With -c, fenced fences no node at its start, which the manual achieves with `post_join_delay`.
        self._programs = [machine.start(command) for command in (f"client {traffic.PORT} {life}", "fenced -c -D")]

    def _set_timers(self, timers: dict[str, int]) -> None:
        for name, seconds in timers.items():
            self.machine.write(f"/proc/cluster/config/cman/{name}", seconds)

    def enlarge_sockets(self, size: int) -> None:
        """Applies to the sockets that are opened afterwards."""
        self.machine.write("/proc/sys/net/core/rmem_default", size)

    def leave(self) -> None:
        """Stops the client, and leaves the fence domain and the cluster."""
        for pid in self._programs:
            self.machine.stop(pid)
        expect(f"{self.machine.name} to leave", lambda: self.machine.succeeds("cman_tool leave"))

    @property
    def is_in_fence_domain(self) -> bool:
        """Whether the fence domain has this node, and is neither changing nor recovering."""
        return " run " in self.machine.run("cman_tool services")

    @property
    def has_quorum(self) -> bool:
        """As cman_tool shows it."""
        return "Activity blocked" not in self.machine.run("cman_tool status")

    @property
    def votes(self) -> votes.Votes:
        """As cman_tool shows them."""
        return votes.of_cman_tool(self.machine.run("cman_tool status"), self.machine.run("cman_tool nodes"))
