"""A reference cluster in a manual upgrade: which wire protocol each node speaks, and the files that it has for that."""

import re
from collections.abc import Callable
from enum import Enum

from lab.cluster import corosync_conf
from lab.cluster.cib import Cib
from lab.cluster.cluster import Cluster
from lab.cluster.corosync_conf import DEFAULT_PORT, NO_REAL_TIME
from lab.cluster.installation import Installation
from lab.cluster.journal import Journal
from lab.cluster.node import Excuse, Node
from lab.cluster.shape import Shape
from lab.harness import TIMED_OUT, Laboratory, LaboratoryError, System


class Stack(Enum):
    """What the nodes run. In a control they take the same steps, on one wire protocol and without Ringbridge."""

    RINGBRIDGE = "ringbridge"
    OLD = "old"
    KNET = "knet"


class RefusedError(Exception):
    """The product refused a configuration that corosync accepts."""


class MixedCluster(Cluster):
    """As after `pcs cluster setup`, the stack is not enabled: a fenced node boots, and waits for the operator."""

    def __init__(
        self, shape: Shape, stack: Stack, installation: Installation, laboratory: Laboratory, journal: Journal
    ) -> None:
        super().__init__(shape, installation, laboratory, journal)
        self.stack = stack
        self.is_complete = False
        """Whether the relays should have been bypassed, so that the old wire protocol is out of use."""
        # Unless told otherwise, knet takes one port for each link.
        links = shape.rings if stack is Stack.KNET else 1
        self.ports = {"old": {DEFAULT_PORT}, "stock": {DEFAULT_PORT + link for link in range(links)}}
        self.files: dict[str, str] = {}
        """corosync.conf of `old` and of `new` nodes, and the relay's `copy` of the old one."""
        self.new_system_setup: list[Callable[[Node], None]] = []
        """Faults that every upgraded node has from its boot on."""

    @property
    def is_on_knet(self) -> bool:
        """Whether the daemons talk to each other over knet."""
        return self.stack is Stack.KNET or (self.stack is Stack.RINGBRIDGE and self.is_complete)

    @property
    def is_upgraded(self) -> bool:
        """Whether every node has the new system."""
        return all(node.upgraded for node in self.nodes.values())

    def note_progress(self) -> None:
        """The relays are bypassed once every node is upgraded and every path is open. A control must agree."""
        is_held_back = any(
            node.blocks_bypass or node.excuse is Excuse.UNTIL_REPAIR or not node.host.is_on
            for node in self.nodes.values()
        )
        self.is_complete = self.is_upgraded and (self.is_complete or not is_held_back)

    def create(self, survivor: int) -> None:
        """Starts the old cluster. Of two nodes, `survivor` wins a fence race."""
        is_corosync3 = self.stack is Stack.KNET or not self.installation.corosync2
        plain = corosync_conf.reference(self.shape, is_knet=self.stack is Stack.KNET).text()
        self.files = dict.fromkeys(("old", "new", "copy"), plain + NO_REAL_TIME * is_corosync3)
        for node in self.nodes.values():
            self.boot(node)
        if self.stack is Stack.RINGBRIDGE:
            self._convert(plain)
        cib = Cib(self.shape)
        cib.add_fence_devices(survivor)
        if self.shape.nodes > 2:
            # For the node that `reload node` adds.
            cib.add_fence_device(self.shape.nodes + 1)
        self.start(list(self.nodes.values()), str(cib))

    def _convert(self, old: str) -> None:
        node = self.nodes[1]
        node.write("/tmp/old.conf", old)
        output = node.host.run("ringbridge", "convert", "/tmp/old.conf", "--output", "/tmp/new.conf")
        if output.code in TIMED_OUT:
            raise LaboratoryError("convert timed out")
        if output.code:
            raise RefusedError(f"convert: {output.errors.strip()}")
        self.files["new"] = node.host.path("/tmp/new.conf").read_text() + NO_REAL_TIME
        ports = {int(port) for port in re.findall(r"mcastport: *(\d+)", self.files["new"])}
        self.ports |= {"new": ports, "relay": {max(ports) + 1}}

    def system(self, node: Node) -> System:
        """Debian 12 or 13, with the corosync that speaks the node's wire protocol."""
        old_wire = self.stack is Stack.OLD or (self.stack is Stack.RINGBRIDGE and not node.upgraded)
        return self.installation.system(node.upgraded, old_wire)

    def configure(self, node: Node) -> None:
        """Installs the node's files and faults."""
        node.start_witness(self.shape.message)
        self.write_files(node)
        for fault in self.new_system_setup if node.upgraded else ():
            fault(node)

    def write_files(self, node: Node) -> None:
        """Installs corosync's files."""
        node.write_corosync_files(self.files["new" if node.upgraded else "old"], self.key)
        (node.host.disk / "etc/corosync/corosync-old.conf").write_text(self.files["copy"])

    def correct_files(self) -> bool:
        """Makes the relay's two files agree, as `status` asks after a reload. Returns whether they had differed."""
        before = dict(self.files)
        self.files["copy"] = self.files["old"]
        # `convert` writes the whole timeout down, so the new file does not follow the number of nodes.
        if "token_coefficient: 0" in self.files["new"]:
            self.files["new"] = re.sub(r"\btoken: \d+", f"token: {round(1000 * self.token)}", self.files["new"])
        for node in self.nodes.values() if self.files != before else ():
            if not node.cannot_start:
                self.write_files(node)
        return self.files != before
