"""The hosts of a bridged cluster: what they boot, their addresses, and their daemons."""

import time
from dataclasses import replace

from lab.bridged import configuration
from lab.bridged.installation import bytecode
from lab.bridged.legacy_side import LegacySide
from lab.bridged.plan import BRIDGE, SERVICES, BridgedShape
from lab.cluster.cluster import Cluster
from lab.cluster.installation import UNITS, Installation, must
from lab.cluster.journal import Journal
from lab.cluster.node import Node
from lab.harness import Laboratory, System
from lab.legacy.system import CLUSTER_CONF

BRIDGE_UNIT = f"ringbridge-bridge@{configuration.CLUSTER}"
BRIDGE_YAML = f"/etc/ringbridge/{configuration.CLUSTER}.yaml"
STATUS_SOCKET = f"/run/ringbridge/{configuration.CLUSTER}.sock"
SEND_ARP = "/usr/libexec/heartbeat/send_arp"
"""Of resource-agents. The systems have no arping."""


class BridgedCluster(Cluster):
    """Nodes on either side, and a host for the bridge unless two nodes run one. No daemon starts at boot."""

    shape: BridgedShape

    def __init__(
        self, shape: BridgedShape, installation: Installation, laboratory: Laboratory, journal: Journal
    ) -> None:
        super().__init__(shape, installation, laboratory, journal)
        addresses = [f"{shape.legacy_address(BRIDGE)}/24", f"{shape.address(BRIDGE)}/24"]
        self.bridge_hosts = [self.nodes[number] for number in shape.pair] or [self.add_host(BRIDGE, [addresses])]
        self.bridge = self.bridge_hosts[0]
        """The host whose bridge was last seen to be active."""
        self.legacy = LegacySide()
        self.legacy_services = [name for name in SERVICES if name not in shape.homes]
        """Those that have not been handed over."""
        self.fence_latency = 0.0
        """How many seconds the power switch takes for each request."""
        for node in self.nodes.values():
            node.upgraded = node.number > shape.nodes - shape.upgraded

    def add_node(self, number: int) -> Node:
        """A node boots without an address, because the bridge may hold it."""
        self.nodes[number] = self.add_host(number, [[]] * self.shape.rings)
        return self.nodes[number]

    def _fence(self, sender: str, target: str, reboots: bool) -> None:
        time.sleep(self.fence_latency)
        super()._fence(sender, target, reboots)

    def side(self, upgraded: bool) -> list[Node]:
        """The nodes that should be members of the ring, or else of the legacy side."""
        return [node for node in self.healthy if node.upgraded == upgraded]

    def candidates(self, service: str) -> list[Node]:
        """The nodes on which a service may run now."""
        return self.side(upgraded=service not in self.legacy_services)

    def system(self, node: Node) -> System:
        """Debian 12, or for Pacemaker 3 Debian 13."""
        system = self.installation.system(node.upgraded and self.shape.pacemaker3, old_wire=False)
        return replace(system, binds=(*system.binds, bytecode(self.installation)))

    def configure(self, node: Node) -> None:
        """Installs the files and units of the host's role."""
        node.write("/etc/hosts", configuration.hosts_file(self.shape))
        node.write_corosync_files(configuration.corosync(self.shape), self.key)
        node.write(CLUSTER_CONF, configuration.cluster_conf(self.shape, self.legacy_services))
        python = f"python3 -X pycache_prefix={bytecode(self.installation)} -m lab.bridged.guest"
        if node in self.bridge_hosts:
            node.write(BRIDGE_YAML, configuration.bridge_yaml(self.shape))
            template = node.host.path(f"/{UNITS}/ringbridge-bridge@.service").read_text()
            node.write(f"/{UNITS}/{BRIDGE_UNIT}.service", template.replace("%i", configuration.CLUSTER))
        if node.upgraded:
            unit = f"Requires=corosync.service\nExecStart={python}.ring_client {node.number}\n"
            node.write(f"/{UNITS}/client.service", unit)

    def remove_legacy_service(self, name: str) -> None:
        """Removes a service from cluster.conf, on the legacy nodes and on the hosts of the bridge."""
        self.legacy_services.remove(name)
        text = configuration.cluster_conf(self.shape, self.legacy_services)
        self.legacy.publish(text)
        for host in self.bridge_hosts:
            # The bridge must not read a part of the file.
            draft = host.host.path(f"{CLUSTER_CONF}.new")
            draft.write_text(text)
            draft.replace(host.host.path(CLUSTER_CONF))

    def add_address(self, node: Node) -> None:
        """Gives a node the address of its side, and announces it."""
        address = self.shape.address(node.number) if node.upgraded else self.shape.legacy_address(node.number)
        self._announce(node, address)
        for ring in range(1, self.shape.rings) if node.upgraded else ():
            further = self.shape.interface_address(node.number, ring)
            node.host.configure_network("ip", "address", "replace", further, "dev", f"eth{ring}")
        if node.upgraded and node in self.bridge_hosts:
            self._announce(node, self.shape.spare_address(node.number))

    def _announce(self, node: Node, address: str) -> None:
        node.host.configure_network("ip", "address", "replace", f"{address}/24", "broadcast", "+", "dev", "eth0")
        must(*node.host.enter, SEND_ARP, "-i", "100", "-r", "1", "eth0", address, "auto", "unused", "unused")

    def connect(self, node: Node, is_connected: bool) -> None:
        """Has the switch forward or discard a host's frames. The host keeps its carrier."""
        change = ["master", "br0"] if is_connected else ["nomaster"]
        must(*self.laboratory.switch, "ip", "link", "set", f"p{node.number}-0", *change)
