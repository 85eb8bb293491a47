"""A bridged cluster whose legacy nodes are guests with kernel cman. It has no services, and so no Pacemaker."""

from functools import partial

from lab.bridged import configuration
from lab.bridged.cluster import BRIDGE_YAML, BridgedCluster
from lab.bridged.guest import traffic
from lab.bridged.kernels import votes
from lab.bridged.kernels.image import Image
from lab.bridged.kernels.kernel import Kernel
from lab.bridged.kernels.machine import TUN, Machine
from lab.bridged.plan import BridgedShape
from lab.cluster.installation import Installation
from lab.cluster.journal import Journal
from lab.cluster.node import Node
from lab.harness import Laboratory, System

BRIDGE_COROSYNC_CONF = "/etc/ringbridge/corosync.conf"
"""As under the driver, the bridge has a copy of its own, which a change of votes leaves alone."""
STONITH_ADMIN = "/usr/sbin/stonith_admin"


class KernelCluster(BridgedCluster):
    """The host of a legacy node boots this machine's system, and runs nothing but qemu."""

    def __init__(
        self, shape: BridgedShape, installation: Installation, image: Image, laboratory: Laboratory, journal: Journal
    ) -> None:
        super().__init__(shape, installation, laboratory, journal)
        self.legacy_services = []
        self.kernels: dict[int, Kernel] = {}
        """The latest boot of each guest."""
        self.votes = dict.fromkeys(shape.members, 1)
        """What the administrator has given each node."""
        self.expected_votes = shape.nodes
        self.socket_bytes = 0
        """Unless it is 0, the size of a socket in the guests that boot afterwards."""
        self._image = image

    def _is_guest(self, node: Node) -> bool:
        return node.number in self.nodes and not node.upgraded

    def candidates(self, _service: str) -> list[Node]:
        """No node runs a service."""
        return []

    def system(self, node: Node) -> System:
        """See `BridgedCluster`."""
        return System(binds=(self._image.directory, TUN)) if self._is_guest(node) else super().system(node)

    def configure(self, node: Node) -> None:
        """See `BridgedCluster`."""
        if self._is_guest(node):
            return
        super().configure(node)
        if node in self.bridge_hosts:
            node.write(BRIDGE_COROSYNC_CONF, configuration.corosync(self.shape))
            node.write(BRIDGE_YAML, configuration.bridge_yaml(self.shape, BRIDGE_COROSYNC_CONF))
        if node.upgraded:
            self.write_votes(node)
            # A standby bridge asks Pacemaker to fence, and that tool would spend 18 s on finding that none runs.
            node.host.path(STONITH_ADMIN).unlink(missing_ok=True)

    def write_votes(self, node: Node) -> None:
        """Puts the votes of an upgraded node into its own corosync.conf."""
        own = {node.number: self.votes[node.number]}
        node.write(configuration.COROSYNC_CONF, configuration.corosync(self.shape, own))

    def start_guest(self, node: Node) -> None:
        """Boots the kernel on a node's host."""
        self.journal.record("guest", node=node.number, boot=node.boots)
        machine = Machine(node, self._image, self.shape.legacy_address(node.number), partial(self.request_fence, node))
        self.kernels[node.number] = Kernel(machine, node.number, self.shape)
        if self.socket_bytes:
            self.kernels[node.number].enlarge_sockets(self.socket_bytes)

    def set_send_rate(self, node: Node, rate: float = 1 / traffic.PERIOD) -> None:
        """Sets how many messages a node's client sends per second."""
        if node.upgraded:
            draft = node.host.path(f"{traffic.SEND_RATE}.new")
            draft.write_text(str(rate))
            draft.replace(node.host.path(traffic.SEND_RATE))
        else:
            self.kernels[node.number].machine.write(traffic.SEND_RATE, rate)

    def votes_on(self, node: Node) -> votes.Votes:
        """Asks a node's own tools."""
        if node.upgraded:
            return votes.of_quorumtool(node.host.run("corosync-quorumtool", "-s").text)
        return self.kernels[node.number].votes

    @property
    def right_votes(self) -> votes.Votes:
        """What every healthy node should report."""
        members = {node.number: self.votes[node.number] for node in self.healthy}
        return votes.Votes(members, self.expected_votes, self.expected_votes // 2 + 1)
