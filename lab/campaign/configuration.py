"""The configuration files of a cluster: corosync.conf, /etc/hosts and the CIB."""

from dataclasses import dataclass
from typing import Literal

from lab.campaign.plan import Shape

OLD_PORT = 5405
QUORUM_SERVER = 9
"""The host number of corosync-qnetd."""

NO_REAL_TIME = "system {\n\tsched_rr: no\n}\n"
"""Many daemons with real-time priority would starve a small machine."""


def address(shape: Shape, node: int, network: int) -> str:
    """A node's address on one network."""
    number = 20 - node if shape.reversed else node
    return f"fd83:{network + 1}::{number}" if shape.ipv6 else f"10.83.{network}.{number}"


def subnet(shape: Shape, network: int) -> str:
    """One network, with its prefix length."""
    return f"fd83:{network + 1}::/64" if shape.ipv6 else f"10.83.{network}.0/24"


def interface_address(shape: Shape, node: int, network: int) -> str:
    """A node's address with its prefix length."""
    return f"{address(shape, node, network)}/{subnet(shape, network).partition('/')[2]}"


def multicast_group(shape: Shape, network: int) -> str:
    """The old ring's group on one network."""
    return f"ff15::83:{network + 1}" if shape.ipv6 else f"239.83.{network}.1"


def _ring_name(node: int, network: int) -> str:
    return f"node{node}" + ("-b" if network else "")


def hosts_file(shape: Shape, nodes: range) -> str:
    """/etc/hosts with the names of `nodes`."""
    lines = [
        f"{address(shape, node, network)} {_ring_name(node, network)}\n"
        for node in nodes
        for network in range(shape.rings)
    ]
    return "127.0.0.1 localhost\n::1 localhost\n" + "".join(lines)


def section(name: str, *lines: str) -> str:
    """A section of corosync.conf. Empty lines are left out."""
    body = "".join(f"\t{part}\n" for line in lines for part in line.splitlines())
    return f"{name} {{\n{body}}}\n"


def votes(shape: Shape, voter: int) -> int:
    """The votes of a node, or of the quorum device: one with ffsplit, and all but one of the nodes' with lms."""
    if voter == QUORUM_SERVER:
        return shape.qdevice * (shape.nodes - 1 if shape.nodes % 2 else 1)
    return 2 if shape.uneven and voter == 1 else 1


def node_section(shape: Shape, node: int) -> str:
    """A node's entry in the nodelist."""
    rings = [
        f"ring{n}_addr: {_ring_name(node, n) if shape.names else address(shape, node, n)}" for n in range(shape.rings)
    ]
    return section(
        "node", *rings, f"name: node{node}", f"nodeid: {node}", f"quorum_votes: {votes(shape, node)}" * shape.uneven
    )


@dataclass(frozen=True)
class CorosyncConf:
    """Writes corosync.conf for a shape."""

    shape: Shape

    def text(self, wire: Literal["old", "knet"]) -> str:
        """The file before the upgrade, or the one that a cluster installed with knet would have."""
        shape = self.shape
        totem = section(
            "totem",
            "version: 2",
            "cluster_name: lab",
            f"token: {shape.token}",
            "" if shape.coefficient else "token_coefficient: 0",
            # With the default of 30 rotations after each message, a few clusters side by side would saturate two cores.
            "seqno_unchanged_const: 3",
            f"ip_version: {'ipv6' if shape.ipv6 else 'ipv4'}",
            *(
                self._old_transport()
                if wire == "old"
                else ["transport: knet", "crypto_cipher: aes256", "crypto_hash: sha256"]
            ),
        )
        nodes = section("nodelist", *(node_section(shape, node) for node in range(1, shape.nodes + 1)))
        return totem + nodes + self._quorum() + section("logging", "to_stderr: yes", "to_syslog: no", "timestamp: on")

    def _old_transport(self) -> list[str]:
        shape = self.shape
        lines = [f"transport: {'udp' if shape.multicast else 'udpu'}", "rrp_mode: passive" if shape.rings > 1 else ""]
        lines += ["crypto_cipher: aes256", "crypto_hash: sha1"] if shape.encrypted else ["secauth: off"]
        for ring in range(shape.rings if shape.multicast else 0):
            group, network = multicast_group(shape, ring), subnet(shape, ring).partition("/")[0]
            lines += [
                section(
                    "interface",
                    f"ringnumber: {ring}",
                    f"bindnetaddr: {network}",
                    f"mcastaddr: {group}",
                    f"mcastport: {OLD_PORT}",
                )
            ]
        return lines

    def _quorum(self) -> str:
        shape = self.shape
        if not shape.qdevice:
            return section("quorum", "provider: corosync_votequorum", "two_node: 1" if shape.nodes == 2 else "")
        is_even = shape.nodes % 2 == 0
        net = section(
            "net",
            f"host: {address(shape, QUORUM_SERVER, 0)}",
            f"algorithm: {'ffsplit' if is_even else 'lms'}",
            "tls: off",
        )
        timeout = device_timeout(shape)
        device = section(
            "device",
            "model: net",
            "votes: 1" if is_even else "",
            f"timeout: {timeout}",
            f"sync_timeout: {2 * timeout}",
            net,
        )
        return section("quorum", "provider: corosync_votequorum", device)


def device_timeout(shape: Shape) -> int:
    """How many milliseconds votequorum waits for the quorum device. It waits twice as long after a membership change."""
    return max(2000, shape.token)


FENCE_DELAY = 3


def first_cib(shape: Shape, survivor: int) -> str:
    """A fence device for each node, and the service. Of two nodes, `survivor` wins a fence race."""
    devices = "".join(
        f"""
      <primitive id="fence-node{node}" class="stonith" type="fence_lab">
        <instance_attributes id="fence-node{node}-parameters">
          <nvpair id="fence-node{node}-hosts" name="pcmk_host_list" value="node{node}"/>
          <nvpair id="fence-node{node}-delay" name="pcmk_delay_base" value="{FENCE_DELAY if shape.nodes == 2 and node == survivor else 0}"/>
        </instance_attributes>
      </primitive>"""
        # `reload node` adds one more.
        for node in range(1, shape.nodes + 1 + (shape.nodes > 2))
    )
    return f"""<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="options"><nvpair id="deadtime" name="dc-deadtime" value="3s"/></cluster_property_set>
    </crm_config>
    <nodes/>
    <resources>{devices}
      <primitive id="writer" class="ocf" provider="lab" type="writer">
        <operations><op id="writer-monitor" name="monitor" interval="10s" timeout="120s"/></operations>
      </primitive>
    </resources>
    <constraints/>
    <rsc_defaults>
      <meta_attributes id="defaults"><nvpair id="stickiness" name="resource-stickiness" value="1"/></meta_attributes>
    </rsc_defaults>
  </configuration>
  <status/>
</cib>
"""
