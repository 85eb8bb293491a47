"""Follows docs/upgrade/cman-to-corosync.md on live kernels, without the steps for Pacemaker."""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import count

from lab.bridged.administrator import Administrator, expect
from lab.bridged.cluster import BRIDGE_UNIT
from lab.bridged.kernels.cluster import KernelCluster
from lab.bridged.observer import Observer
from lab.cluster.node import Node
from lab.cluster.waiting import wait_until

VOTES_PATIENCE = 30
"""For how many seconds the nodes may report other votes than they were given."""
KERN_INFO = "<6>"
"""The priority of cman's message about a full socket."""


class KernelAdministrator(Administrator):
    """Moves nodes in both directions, and changes their votes."""

    _cluster: KernelCluster

    def __init__(self, cluster: KernelCluster, observer: Observer) -> None:
        super().__init__(cluster, observer)
        self._marks = count(1)

    def begin(self) -> None:
        """Starts the kernels, and then the upgraded nodes and the bridge."""
        cluster = self._cluster
        for host in cluster.hosts.values():
            cluster.boot(host)
        legacy = [node for node in cluster.nodes.values() if not node.upgraded]
        with ThreadPoolExecutor() as pool:
            list(pool.map(cluster.start_guest, legacy))
        for node in legacy:
            # Kernels that start together can form two clusters.
            self._start_cman(node, forms_cluster=node is legacy[0])
        for node in reversed(cluster.nodes.values()):
            if node.upgraded:
                self._start_daemons(node)
        if not cluster.shape.standby:
            self.start(cluster.bridge, BRIDGE_UNIT)

    def _start_cman(self, node: Node, forms_cluster: bool = False) -> None:
        self._cluster.kernels[node.number].join(forms_cluster)
        node.recover()
        node.want(True)

    def start_stack(self, node: Node) -> None:
        """Starts the daemons of the node's side."""
        if node.upgraded:
            self._join(node)
        else:
            self._cluster.start_guest(node)
            self._start_cman(node)

    def await_absence(self, node: Node) -> None:
        """Among kernels alone, there is no bridge to ask."""
        cluster = self._cluster
        if any(host.upgraded for host in cluster.nodes.values()):
            super().await_absence(node)
        else:
            others = cluster.healthy
            expect("a node's removal", lambda: all(node.number not in cluster.votes_on(one).members for one in others))

    def await_pacemaker_fencing(self) -> None:
        """No Pacemaker runs."""

    def take_out(self, node: Node) -> None:
        """A node leaves its side cleanly, and is switched off."""
        cluster = self._cluster
        node.want(False)
        if node.upgraded:
            self.stop(node, "corosync")
            self.stop(node, BRIDGE_UNIT)
        else:
            cluster.kernels[node.number].leave()
        node.power_off()
        if any(host.services.is_active(BRIDGE_UNIT) for host in cluster.bridge_hosts):
            self.await_absence(node)

    def bring_in(self, node: Node, upgraded: bool) -> None:
        """A node that was taken out joins a side."""
        node.upgraded = upgraded
        self._cluster.boot(node)
        self.start_stack(node)

    def set_votes(self, node: Node, votes: int) -> None:
        """Changes the votes of a running node, and waits until that node reports them."""
        cluster = self._cluster
        cluster.votes[node.number] = votes
        if node.upgraded:
            cluster.write_votes(node)
            self.run(node, "corosync-cfgtool", "-R")
        else:
            self._between_transitions(node, f"cman_tool votes -v {votes}")
        expect(f"{node.host.name}'s new votes", lambda: cluster.votes_on(node).members.get(node.number) == votes, 0.1)

    def lower_expected_votes(self, node: Node, votes: int) -> None:
        """Does so on one node, and waits until that node reports them."""
        cluster = self._cluster
        cluster.expected_votes = votes
        if node.upgraded:
            self.run(node, "corosync-quorumtool", "-e", str(votes))
        else:
            self._between_transitions(node, f"cman_tool expected -e {votes}")
        expect("the new expected votes", lambda: cluster.votes_on(node).expected == votes, 0.1)

    def _between_transitions(self, node: Node, command: str) -> None:
        machine = self._cluster.kernels[node.number].machine
        expect("the end of the transition", lambda: "Cluster-Member" in machine.run("cman_tool status"))
        machine.run(command)

    def tally(self, nodes: Sequence[Node]) -> None:
        """Has the judge check the votes that these nodes report."""
        cluster = self._cluster
        right = cluster.right_votes
        wait_until(lambda: all(cluster.votes_on(node) == right for node in nodes), VOTES_PATIENCE, period=1)
        for node in nodes:
            seen = cluster.votes_on(node)
            cluster.journal.record("tally", node=node.number, seen=seen._asdict(), right=right._asdict())

    def settle(self, *, needs_active_host: bool = False) -> None:
        """Also has the judge check the votes on every node, and that every console works."""
        super().settle(needs_active_host=needs_active_host)
        self.tally(self._cluster.healthy)
        for node in self._cluster.side(upgraded=False):
            self._check_guest(node)

    def _check_guest(self, node: Node) -> None:
        kernel = self._cluster.kernels[node.number]
        expect(f"the fence domain on {node.host.name}", lambda: kernel.is_in_fence_domain)
        mark = f"checkpoint {next(self._marks)}"
        kernel.machine.write("/dev/kmsg", f"{KERN_INFO}{mark}")
        self._cluster.journal.record("mark", node=node.number, boot=node.boots, text=mark)
