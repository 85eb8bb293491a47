"""The faults of a script that only a relay can have."""

import signal

from lab.campaign import datagrams
from lab.campaign.cluster import MixedCluster, Stack
from lab.campaign.faults import Faults
from lab.cluster.node import SERVICES, Excuse, Node
from lab.harness import LaboratoryError

SAVED_SETTINGS = "/run/ringbridge/relay-settings.json"
REPLAYED = 100
"""How many datagrams of each port are replayed, spread over the whole run."""


class RelayFaults:
    """Each public method is a step of a script."""

    def __init__(self, cluster: MixedCluster, faults: Faults) -> None:
        self.cluster = cluster
        self.faults = faults

    def slow_exit(self, node: Node, manner: str, tokens: float) -> None:
        """The relay hangs or is killed, and keeps its sockets for a while even after SIGKILL."""
        seconds = tokens * self.cluster.token
        for pid in node.relays()[:1] if self.faults.is_guarded(node) else ():
            output = node.host.run("delay-exit", str(pid), manner, str(round(1000 * seconds)), timeout=seconds + 10)
            if output.code and node.host.is_on:
                raise LaboratoryError(f"the relay of node{node.number} cannot be traced: {output.errors.strip()}")

    def abandon_relay(self, node: Node) -> None:
        """The relay is killed, and systemd does not restart it."""
        if self.faults.is_guarded(node):
            node.services.abandon(SERVICES["relay"])
            node.signal("relay", signal.SIGKILL)

    def break_relay(self, node: Node) -> None:
        """The relay is killed, and no other can start. While it is needed, that may cost what a crash of corosync costs in a control."""
        cluster = self.cluster
        if not node.upgraded or not node.host.is_on or (node.has_ringbridge and not self.faults.is_guarded(node)):
            return
        if not cluster.is_complete:
            if (
                node.has_ringbridge
                and node in cluster.healthy
                and len(node.view.ring) > 1
                and not self.faults.is_in_doubt
            ):
                cluster.journal.record("relay-lost", node=node.number)
            node.impair(Excuse.UNTIL_REPAIR)
        node.cannot_start = True
        if cluster.stack is Stack.RINGBRIDGE:
            for path in (SAVED_SETTINGS, "/etc/corosync/corosync-old.conf"):
                node.write(path, "}\n")
            node.repairs.append(lambda: cluster.write_files(node))
            node.signal("relay", signal.SIGKILL)
        elif not cluster.is_complete:
            node.signal("corosync", signal.SIGKILL)

    def disturb(self, node: Node, manner: str) -> None:
        """A user of an upgraded node sends junk, or what the node once sent, to the old port and the relay port of every upgraded node."""
        cluster = self.cluster
        # Anybody can disturb a ring without a key.
        if not (cluster.shape.encrypted or cluster.is_complete) or not (node.upgraded and node.host.is_on):
            cluster.journal.record("skipped")
            return
        if cluster.stack is not Stack.RINGBRIDGE and cluster.is_complete:
            return
        if manner == "replay" and not cluster.is_complete:
            # corosync 2 accepts a recorded packet too.
            self.faults.doubt(is_lasting=False)
        ports = sorted(cluster.ports["old"] | cluster.ports.get("relay", set()))
        payloads = {port: datagrams.junk() if manner == "junk" else self._sent_by(node, port) for port in ports}
        addresses = [cluster.shape.address(other.number, 0) for other in cluster.nodes.values() if other.upgraded]
        lines = [
            f"{address} {port} {payload.hex()}\n"
            for port in ports
            for payload in payloads[port]
            for address in addresses
        ]
        if not lines:
            cluster.journal.record("skipped")
            return
        node.write("/tmp/datagrams", "".join(lines))
        node.host.path("/tmp/datagrams").chmod(0o644)
        seconds = 2 * cluster.token
        user = ("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups")
        output = node.host.run(*user, "send-datagrams", "/tmp/datagrams", str(seconds), timeout=seconds + 10)
        if output.code and node.host.is_on:
            raise LaboratoryError(f"node{node.number} cannot send datagrams: {output.errors.strip()}")
        cluster.journal.record("disturbed", node=node.number, datagrams=output.text.strip())

    def _sent_by(self, node: Node, port: int) -> list[bytes]:
        source = self.cluster.shape.address(node.number, 0)
        capture = datagrams.captured(self.cluster.captures[0].read_bytes())
        payloads = [datagram.payload for datagram in capture if datagram[:2] == (source, port) and datagram.payload]
        return payloads[:: len(payloads) // REPLAYED + 1]
