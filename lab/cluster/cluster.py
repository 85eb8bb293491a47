"""The reference cluster: its hosts, their boots and fencing, its services, and the client."""

import contextlib
import os
import re
import shutil
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

from lab.cluster import postgresql
from lab.cluster.database import Database
from lab.cluster.installation import Installation
from lab.cluster.journal import Journal
from lab.cluster.node import Excuse, Node
from lab.cluster.power import PowerSwitch
from lab.cluster.shape import CLIENT, QUORUM_SERVER, TOKEN_COEFFICIENT, Shape
from lab.cluster.syslog import Syslog
from lab.cluster.waiting import wait_until
from lab.harness import Host, Laboratory, LaboratoryError, System

START_TIME = 240
"""How many seconds corosync, and then Pacemaker, get to start on a loaded machine."""


class Cluster:
    """The nodes of a shape, and what they share. A subclass says what a node boots, and with which corosync.conf."""

    boot_time = 5.0
    """How many seconds after its fencing a host is up again."""

    def __init__(self, shape: Shape, installation: Installation, laboratory: Laboratory, journal: Journal) -> None:
        self.shape = shape
        self.installation = installation
        self.laboratory = laboratory
        self.journal = journal
        self.syslog = Syslog()
        self.hosts: dict[int, Node] = {}
        """Every host: the nodes, and those that are no members, such as the client."""
        self.nodes: dict[int, Node] = {}
        self.database: Database | None = postgresql.PostgreSQL(shape) if shape.postgresql else None
        self.token = 0.0
        """The token timeout in seconds, as corosync computes it."""
        self.key = os.urandom(256)
        self.power = threading.RLock()
        """Held to keep fencing from cutting a host's power in the middle of a boot."""
        self.captures: list[Path] = []
        for number in shape.members:
            self.add_node(number)
        self.set_token(shape.token)

    def system(self, node: Node) -> System:
        """What a host boots."""
        return self.installation.system(node.upgraded, old_wire=False)

    def configure(self, node: Node) -> None:
        """Sets up a host that has just booted. It is not called for the client and the quorum device's server."""

    def new_node(self, number: int, host: Host) -> Node:
        """What represents a host."""
        return Node(number, host, self.journal, self.syslog)

    def add_host(self, number: int, interfaces: Sequence[Sequence[str]] | None = None) -> Node:
        """Adds a host that is switched off. By default it has its address on every ring."""
        if interfaces is None:
            interfaces = [[self.shape.interface_address(number, ring)] for ring in range(self.shape.rings)]
        host = self.laboratory.add_host(self.shape.name(number), number, interfaces)
        self.hosts[number] = self.new_node(number, host)
        return self.hosts[number]

    def add_node(self, number: int) -> Node:
        """Adds a member that is switched off."""
        self.nodes[number] = self.add_host(number)
        self._record_votes()
        return self.nodes[number]

    def remove_node(self, node: Node) -> None:
        """Switches a host off for good."""
        with self.power:
            node.power_off()
            del self.nodes[node.number]
            del self.hosts[node.number]
        self._record_votes()

    def _record_votes(self) -> None:
        votes = {node: self.shape.votes(node) for node in self.nodes}
        self.journal.record("votes", nodes=votes, device=self.shape.votes(QUORUM_SERVER))

    def set_token(self, milliseconds: int) -> None:
        """Notes the `token` setting."""
        self.token = (milliseconds + TOKEN_COEFFICIENT * self.shape.coefficient * (len(self.nodes) - 2)) / 1000
        self.journal.record("token", seconds=self.token)

    @property
    def recovery_time(self) -> float:
        """How long a ring may take to form again: token and consensus timeouts twice, and the quorum device."""
        return 4 * self.token + 4 + self.shape.qdevice * 4 * self.shape.device_timeout / 1000

    @property
    def healthy(self) -> list[Node]:
        """The nodes that should be members."""
        return [node for node in self.nodes.values() if node.is_wanted and not node.excuse]

    def boot(self, node: Node) -> None:
        """Boots the system that `node` has now."""
        has_database = self.database is not None and node.number in self.nodes
        system = self.system(node)
        if has_database:
            node.volume.mkdir(exist_ok=True)
            system = replace(system, binds=(*system.binds, node.volume))
        with self.power:
            node.boot(system, self.shape.rings)
            self.write_names(node)
            if self.database and has_database:
                self.database.mount(node)
            if self.shape.noise and node.number in self.nodes:
                peers = [self.shape.address(number) for number in self.nodes if number != node.number]
                node.start_program("noise", f"/usr/bin/noise {node.number} {' '.join(peers)}")
            self.configure(node)

    def write_names(self, node: Node) -> None:
        """Installs /etc/hosts, with spare names for nodes that are added later."""
        node.write("/etc/hosts", self.shape.hosts_file(range(1, self.shape.nodes + 3)))
        node.write("/etc/resolv.conf", "nameserver 127.0.0.1\n")

    def _boot_outsider(self, number: int) -> Node:
        host = self.add_host(number)
        host.boot(self.installation.system(upgraded=False, old_wire=False), self.shape.rings)
        return host

    def start_quorum_server(self) -> None:
        """Boots the host of corosync-qnetd, if the cluster has a quorum device."""
        if self.shape.qdevice:
            server = self._boot_outsider(QUORUM_SERVER)
            server.drop_in("corosync-qnetd", "lab.conf", "ExecStart=\nExecStart=/usr/bin/corosync-qnetd -f -s off\n")
            if not server.services.start("corosync-qnetd"):
                raise LaboratoryError("corosync-qnetd does not start")

    def start_corosync(self, node: Node) -> bool:
        """Starts corosync and the quorum device, and returns whether corosync has started."""
        has_started = node.services.start("corosync")
        if has_started and self.shape.qdevice:
            wait_until(lambda: node.host.run("corosync-cmapctl", "-g", "totem.version").code == 0, self.recovery_time)
            node.services.start("corosync-qdevice")
        return has_started

    def start(self, nodes: Sequence[Node], cib: str, is_formed: Callable[[], bool] | None = None) -> None:
        """Starts the cluster on booted nodes, and returns once its services run.

        `is_formed` tells whether they have formed one ring; by default their witnesses do.
        """
        if self.database:
            self.database.create(list(self.nodes.values()))
        self.start_quorum_server()
        with ThreadPoolExecutor(len(nodes)) as pool:
            list(pool.map(self.start_corosync, nodes))
        if not wait_until(is_formed or (lambda: are_together(nodes)), START_TIME, period=0.25):
            raise LaboratoryError("the cluster does not form")
        if self.shape.pacemaker:
            for node in nodes:
                node.write("/var/lib/pacemaker/cib/cib.xml", cib)
                node.host.run("chown", "hacluster:haclient", "/var/lib/pacemaker/cib/cib.xml", timeout=START_TIME)
                node.services.start("pacemaker")
            if not wait_until(lambda: self.is_managed(nodes[0], nodes), START_TIME, period=1):
                raise LaboratoryError("Pacemaker does not start its resources")
        if self.database:
            self.database.start_client(self._boot_outsider(CLIENT))
            if not self.await_replication(nodes, START_TIME):
                raise LaboratoryError("the database does not replicate to all nodes")
        for node in nodes:
            node.want(True)
            node.manage(self.shape.pacemaker)

    def working_copies(self) -> set[str]:
        """The names of the primary and of the standbys that stream from it; empty if no primary answers."""
        return self.database.working_copies(self.hosts[CLIENT]) if self.database else set()

    def await_replication(self, nodes: Sequence[Node], seconds: float) -> bool:
        """Whether each of `nodes` has come to have a working copy of the database."""
        names = {node.host.name for node in nodes}
        return wait_until(lambda: names <= self.working_copies(), seconds, period=1)

    def record_rows(self) -> None:
        """Tells the judge which writes the primary has."""
        if self.database:
            self.journal.record("rows-asked")
            self.journal.record("rows", ids=self.database.rows(self.hosts[CLIENT]))

    def is_managed(self, asked: Node, online: Sequence[Node]) -> bool:
        """Whether Pacemaker has a DC, `online` online and, with quorum, nothing to fence and its services up."""
        text = asked.crm_mon()
        if 'current_dc present="true"' not in text:
            return False
        for node in online:
            if not re.search(rf'<node name="{node.host.name}"[^>]* online="true"[^>]* pending="false"', text):
                return False
        if 'with_quorum="false"' in text:
            return True
        services = ["writer", *self.database.followers] if self.database else ["writer"]
        are_started = all(re.search(rf'<resource id="{name}"[^>]* role="Started"', text) for name in services)
        return are_started and 'unclean="true"' not in text

    def await_boots(self) -> None:
        """Waits until the hosts that were fenced are up again."""
        if not wait_until(lambda: not any(node.pending_boot for node in list(self.hosts.values())), START_TIME):
            raise LaboratoryError("a fenced host does not boot")
        # A boot that has begun holds the lock.
        with self.power:
            return

    def request_fence(self, sender: Node, target: str) -> None:
        """Does what guest/fence_lab does, for a sender that cannot reach the power switch."""
        (self.laboratory.shared / "power" / f"{sender.host.name},{target},reboot,{time.monotonic_ns()}").touch()

    def _fence(self, sender: str, target: str, reboots: bool) -> None:
        numbers = {self.shape.name(number): number for number in range(1, QUORUM_SERVER)}
        with self.power:
            self.journal.record("fence", node=numbers[target], by=numbers[sender])
            if not (node := self.hosts.get(numbers[target])):
                return
            node.times_fenced += 1
            node.impair(Excuse.UNTIL_RESTART)
            node.power_off()
            if reboots and not node.is_broken:
                node.pending_boot = threading.Timer(self.boot_time, self._boot_after_fencing, [node])
                node.pending_boot.daemon = True
                node.pending_boot.start()

    def _boot_after_fencing(self, node: Node) -> None:
        with self.power:
            # Whoever has switched the host off or on in the meantime has withdrawn this boot.
            if node.pending_boot is threading.current_thread():
                self.boot(node)

    @contextlib.contextmanager
    def running(self, directory: Path, networks: int | None = None) -> Iterator[None]:
        """Captures the first `networks`, by default all, into `directory`, and serves the fence agents.

        Afterwards every host is off, and has its log in var/log/syslog.
        """
        switch = PowerSwitch(self.laboratory.shared, self._fence)
        count = self.shape.rings if networks is None else networks
        self.captures = [directory / f"network{network}.pcap" for network in range(count)]
        recorders = [self._capture(network, path) for network, path in enumerate(self.captures)]
        try:
            yield
        finally:
            switch.close()
            for recorder in recorders:
                recorder.terminate()
                recorder.wait()
            self._switch_off()

    def _capture(self, network: int, path: Path) -> "subprocess.Popen[bytes]":
        command = [*self.laboratory.switch, "tcpdump", "-U", "-Z", "root", "-i", f"br{network}", "-w", "-"]
        with path.open("wb") as file:
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=file, stderr=subprocess.DEVNULL)

    def _switch_off(self) -> None:
        with self.power:
            for node in self.hosts.values():
                node.services.end()
                node.pending_boot = None
            # All at once, so that no survivor takes the end of the others for a fault.
            self.laboratory.close()
            self.syslog.close()
            for node in self.hosts.values():
                node.host.is_on = False
                node.power_off()
                self.syslog.save(node.number, node.host.name, node.host.disk / "var/log/syslog")
                shutil.rmtree(node.volume, ignore_errors=True)


def are_together(nodes: Sequence[Node]) -> bool:
    """Whether the witness on each of the nodes sees those on all others."""
    return all(node.view.members >= {other.number for other in nodes} for node in nodes)
