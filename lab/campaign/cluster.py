"""A campaign's cluster: its hosts, files, power switch and packet captures."""

import contextlib
import os
import re
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from enum import Enum
from pathlib import Path

from lab.campaign import configuration
from lab.campaign.installation import Installation
from lab.campaign.journal import Journal
from lab.campaign.node import Excuse, Node
from lab.campaign.plan import Shape
from lab.harness import TIMED_OUT, Laboratory, LaboratoryError


class Stack(Enum):
    """What the nodes run. In a control they go through the same steps, but stay on one wire protocol and never have Ringbridge."""

    RINGBRIDGE = "ringbridge"
    OLD = "old"
    KNET = "knet"


class RefusedError(Exception):
    """The product refused a configuration that corosync accepts."""


def wait_until(condition: Callable[[], object], seconds: float, period: float = 0.1) -> bool:
    """Whether `condition` came true in time."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(period)
    return True


class Cluster:
    """The nodes of a shape, and what they share."""

    def __init__(
        self, shape: Shape, stack: Stack, installation: Installation, laboratory: Laboratory, journal: Journal
    ) -> None:
        self.shape = shape
        self.stack = stack
        self.journal = journal
        self.nodes: dict[int, Node] = {}
        self.token = 0.0
        """The token timeout in seconds, as corosync computes it."""
        self.is_complete = False
        """Whether the relays should have been bypassed, so that the old wire protocol is out of use."""
        # Unless told otherwise, knet takes one port for each link.
        links = shape.rings if stack is Stack.KNET else 1
        self.ports = {
            "old": {configuration.OLD_PORT},
            "stock": {configuration.OLD_PORT + link for link in range(links)},
        }
        self.files: dict[str, str] = {}
        """corosync.conf of `old` and of `new` nodes, and the relay's `copy` of the old one."""
        self.new_system_setup: list[Callable[[Node], None]] = []
        """Faults that every upgraded node has from its boot on."""
        self.power = threading.RLock()
        """Held to keep fencing from cutting a host's power in the middle of a boot."""
        self.installation = installation
        self.captures: list[Path] = []
        self._laboratory = laboratory
        self._key = os.urandom(256)
        for number in range(1, shape.nodes + 1):
            self.add_node(number)
        self.set_token(shape.token)

    def add_node(self, number: int) -> Node:
        """Adds a host that is switched off."""
        self.nodes[number] = self._host(number)
        self._record_votes()
        return self.nodes[number]

    def remove_node(self, node: Node) -> None:
        """Switches a host off for good."""
        with self.power:
            node.power_off()
            del self.nodes[node.number]
        self._record_votes()

    def _record_votes(self) -> None:
        votes = {node: configuration.votes(self.shape, node) for node in self.nodes}
        self.journal.record("votes", nodes=votes, device=configuration.votes(self.shape, configuration.QUORUM_SERVER))

    def _host(self, number: int) -> Node:
        interfaces = [
            [configuration.interface_address(self.shape, number, network)] for network in range(self.shape.rings)
        ]
        return Node(number, self._laboratory.add_host(f"node{number}", number, interfaces), self.journal)

    def set_token(self, milliseconds: int) -> None:
        """Notes the `token` setting."""
        self.token = (milliseconds + 650 * self.shape.coefficient * (len(self.nodes) - 2)) / 1000
        self.journal.record("token", seconds=self.token)

    @property
    def recovery_time(self) -> float:
        """How long a ring may take to form after a failure: token and consensus timeouts, more than once, and the quorum device."""
        return 4 * self.token + 4 + self.shape.qdevice * 4 * configuration.device_timeout(self.shape) / 1000

    @property
    def healthy(self) -> list[Node]:
        """The nodes that should be members."""
        return [node for node in self.nodes.values() if node.is_wanted and not node.excuse]

    @property
    def is_on_knet(self) -> bool:
        """Whether the daemons talk to each other over knet."""
        return self.stack is Stack.KNET or (self.stack is Stack.RINGBRIDGE and self.is_complete)

    @property
    def is_upgraded(self) -> bool:
        """Whether every node has the new system."""
        return all(node.upgraded for node in self.nodes.values())

    def note_progress(self) -> None:
        """The relays are bypassed once every node is upgraded and every path is open. A control must come to the same answer."""
        is_held_back = any(
            node.blocks_bypass or node.excuse is Excuse.UNTIL_REPAIR or not node.host.is_on
            for node in self.nodes.values()
        )
        self.is_complete = self.is_upgraded and (self.is_complete or not is_held_back)

    def prepare(self) -> None:
        """Writes the configuration, boots every host, and starts the quorum device's server."""
        is_corosync3 = self.stack is Stack.KNET or not self.installation.corosync2
        plain = configuration.CorosyncConf(self.shape).text("knet" if self.stack is Stack.KNET else "old")
        self.files = dict.fromkeys(("old", "new", "copy"), plain + configuration.NO_REAL_TIME * is_corosync3)
        for node in self.nodes.values():
            self.boot(node)
        if self.stack is Stack.RINGBRIDGE:
            self._convert(plain)
        self.start_quorum_server()

    def start_quorum_server(self) -> None:
        """Boots the host of corosync-qnetd, if the cluster has a quorum device."""
        if self.shape.qdevice:
            server = self._host(configuration.QUORUM_SERVER)
            server.host.boot(self.installation.system(upgraded=False, old_wire=False))
            server.drop_in("corosync-qnetd", "lab.conf", "ExecStart=\nExecStart=/usr/bin/corosync-qnetd -f -s off\n")
            if not server.services.start("corosync-qnetd"):
                raise LaboratoryError("corosync-qnetd does not start")

    def _convert(self, old: str) -> None:
        node = self.nodes[1]
        node.write("/tmp/old.conf", old)
        output = node.host.run("ringbridge", "convert", "/tmp/old.conf", "--output", "/tmp/new.conf")
        if output.code in TIMED_OUT:
            raise LaboratoryError("convert timed out")
        if output.code:
            raise RefusedError(f"convert: {output.errors.strip()}")
        self.files["new"] = node.host.path("/tmp/new.conf").read_text() + configuration.NO_REAL_TIME
        ports = {int(port) for port in re.findall(r"mcastport: *(\d+)", self.files["new"])}
        self.ports |= {"new": ports, "relay": {max(ports) + 1}}

    def boot(self, node: Node) -> None:
        """Boots the system that `node` has now."""
        old_wire = self.stack is Stack.OLD or (self.stack is Stack.RINGBRIDGE and not node.upgraded)
        with self.power:
            node.boot(self.installation.system(node.upgraded, old_wire, node.has_release), self.shape.message)
            self.write_files(node)
            self.write_names(node)
            for fault in self.new_system_setup if node.upgraded else ():
                fault(node)

    def write_files(self, node: Node) -> None:
        """Installs corosync's files."""
        directory = node.host.disk / "etc/corosync"
        (directory / "corosync.conf").write_text(self.files["new" if node.upgraded else "old"])
        (directory / "corosync-old.conf").write_text(self.files["copy"])
        (directory / "authkey").write_bytes(self._key)
        (directory / "authkey").chmod(0o400)

    def correct_files(self) -> bool:
        """Makes the relay's two files agree on every node, as `status` asks after a reload. Returns whether they had disagreed."""
        before = dict(self.files)
        self.files["copy"] = self.files["old"]
        # `convert` writes the whole timeout down, so the new file does not follow the number of nodes.
        if "token_coefficient: 0" in self.files["new"]:
            self.files["new"] = re.sub(r"\btoken: \d+", f"token: {round(1000 * self.token)}", self.files["new"])
        for node in self.nodes.values() if self.files != before else ():
            if not node.cannot_start:
                self.write_files(node)
        return self.files != before

    def write_names(self, node: Node) -> None:
        """Installs /etc/hosts, with a spare name for a node that is added later."""
        node.write("/etc/hosts", configuration.hosts_file(self.shape, range(1, self.shape.nodes + 2)))
        node.write("/etc/resolv.conf", "nameserver 127.0.0.1\n")

    @contextlib.contextmanager
    def running(self, directory: Path, networks: int | None = None) -> Iterator[None]:
        """Captures the first `networks`, by default all, into `directory`, and serves the fence agents."""
        requests = self._laboratory.shared / "power"
        requests.mkdir(parents=True, exist_ok=True)
        is_over = threading.Event()
        switch = threading.Thread(target=self._serve_fencing, args=(requests, is_over), daemon=True)
        switch.start()
        self.captures = [
            directory / f"network{network}.pcap"
            for network in range(self.shape.rings if networks is None else networks)
        ]
        recorders = [self._capture(network, path) for network, path in enumerate(self.captures)]
        try:
            yield
        finally:
            is_over.set()
            switch.join()
            for node in self.nodes.values():
                node.services.end()
            for recorder in recorders:
                recorder.terminate()
                recorder.wait()

    def _capture(self, network: int, path: Path) -> "subprocess.Popen[bytes]":
        command = [*self._laboratory.switch, "tcpdump", "-U", "-Z", "root", "-i", f"br{network}", "-w", "-"]
        with path.open("wb") as file:
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=file, stderr=subprocess.DEVNULL)

    def powered(self, number: int) -> Node | None:
        """The host at an outlet of the power switch."""
        return self.nodes.get(number)

    def _serve_fencing(self, requests: Path, is_over: threading.Event) -> None:
        """Like a real power switch, it carries out a request even if the sender has lost power since."""
        while self.shape.pacemaker and not is_over.wait(0.2):
            for request in sorted(requests.iterdir()):
                sender, number = (int(name.removeprefix("node")) for name in request.name.split("-")[:2])
                with self.power:
                    self.journal.record("fence", node=number, by=sender)
                    if target := self.powered(number):
                        target.impair(Excuse.UNTIL_RESTART)
                        target.power_off()
                request.unlink()
