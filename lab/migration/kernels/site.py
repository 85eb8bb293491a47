"""A site whose old nodes are guests with kernel cman, ccsd, fenced and rgmanager. Every node runs a client."""

import time
from functools import partial
from pathlib import Path

from lab.bridged.administrator import Stuck
from lab.bridged.guest import traffic
from lab.bridged.kernels.image import Image
from lab.bridged.kernels.kernel import READ_RATE
from lab.bridged.kernels.machine import TUN, Machine
from lab.cluster.cluster import START_TIME
from lab.cluster.installation import Installation
from lab.cluster.journal import Journal
from lab.cluster.node import Node
from lab.cluster.waiting import wait_until
from lab.driver.server import Server
from lab.harness import Laboratory, LaboratoryError, Output, System
from lab.legacy.system import CLUSTER_CONF
from lab.migration import bridge_faults
from lab.migration.cases import Case
from lab.migration.kernels import system
from lab.migration.site import MigratingServer, Site

MEGABYTES = 128
BOOTED = "/var/run/booted"
RING_CLIENT = "[Service]\nRestart=always\nRestartSec=1\nExecStart=python3 -m lab.bridged.guest.ring_client {node}\n"


class KernelSite(Site):
    """The host of an old node boots this machine's system, and runs nothing but qemu."""

    def __init__(self, case: Case, installation: Installation, laboratory: Laboratory, journal: Journal) -> None:
        super().__init__(case, installation, laboratory, journal)
        self._machines: dict[int, Machine] = {}
        """The guests that run."""
        for node in self.servers.values():
            # A guest has no disk from which it could boot after its fencing.
            node.is_broken = True

    def _is_guest(self, node: Node) -> bool:
        return node.number in self.servers and not node.upgraded

    def _image(self, node: Node) -> Image:
        return Image(node.host.disk / "guest", MEGABYTES)

    def _snapshot(self, node: Node) -> Path:
        return self.laboratory.shared / f"{node.host.name}.tar"

    def system(self, node: Node) -> System:
        """See `Site`."""
        return System(binds=(self._image(node).directory, TUN)) if self._is_guest(node) else super().system(node)

    def boot(self, node: Node) -> None:
        """See `Site`."""
        self._machines.pop(node.number, None)
        if self._is_guest(node):
            system.pack(self, node.number, self._snapshot(node), self._image(node))
        super().boot(node)

    def configure(self, node: Node) -> None:
        """Starts sshd, and a client that waits for the cluster."""
        assert isinstance(node, Server)
        # The files of a guest's host are this machine's, and must not be copied.
        node.kept = () if self._is_guest(node) else MigratingServer.kept
        if not self._is_guest(node):
            super().configure(node)
            node.write("/etc/systemd/system/client.service", RING_CLIENT.format(node=node.number))
            node.host.run("systemctl", "start", "client.service", timeout=START_TIME)
            return
        self.journal.record("guest", node=node.number, boot=node.boots)
        machine = Machine(node, self._image(node), None, partial(self.request_fence, node))
        machine.write(traffic.SEND_RATE, 1 / traffic.PERIOD)
        machine.write(READ_RATE, 0)
        if machine.shell("/etc/rc.sysinit > /dev/console 2>&1").code:
            raise LaboratoryError(f"{node.host.name} does not complete its boot: see its console")
        machine.start(f"watch {CLUSTER_CONF}")
        machine.start(f"keep-sending {traffic.PORT} {node.number}")
        self._machines[node.number] = machine

    def start_old_cluster(self) -> None:
        """The first node begins alone, or each would form a cluster of its own."""
        self.keep_doing(self._record_files)
        first, *others = self.servers.values()
        self._start_init_scripts(first)
        self._await(first, "grep Cluster-Member /proc/cluster/status")
        for node in others:
            self._start_init_scripts(node)
        for node in self.servers.values():
            self._await(node, f"test -e {BOOTED}")
        self.keep_doing(self._count_votes)

    def run_init_scripts(self, node: Server) -> Output:
        """See `Site`."""
        self._start_init_scripts(node)
        self._await(node, f"test -e {BOOTED}")
        return Output(0, "", "")

    def _start_init_scripts(self, node: Server) -> None:
        self.shell(node, f"({self.init_script_loop}; touch {BOOTED}) > /dev/console 2>&1 &")

    def _await(self, node: Server, script: str) -> None:
        if not wait_until(lambda: self.shell(node, script).code == 0, START_TIME, period=1):
            raise LaboratoryError(f"`{script}` keeps failing on {node.host.name}")

    def shell(self, node: Server, script: str, timeout: float = START_TIME) -> Output:
        """A guest has the timeout of its serial line."""
        if not self._is_guest(node):
            return super().shell(node, script, timeout)
        try:
            return self._machines[node.number].shell(script)
        except (KeyError, Stuck) as error:
            raise LaboratoryError(f"{node.host.name} does not answer: {error}") from error

    def take_snapshot(self, node: Server) -> None:
        """Copies the guest's files over ssh."""
        super().take_snapshot(node)
        script = f"ssh {node.host.name} tar -C / -cf - {' '.join(system.VARIABLE)} > /mnt/{self._snapshot(node).name}"
        if (output := self.workstation.host.run("sh", "-c", script, timeout=START_TIME)).code:
            raise LaboratoryError(f"the snapshot of {node.host.name} has failed: {output.errors}")

    def _count_votes(self) -> None:
        bridge_faults.note_votes(self)
        time.sleep(bridge_faults.PERIOD)

    def _record_files(self) -> None:
        for number, machine in list(self._machines.items()):
            while not machine.files.empty():
                # ccsd writes the file in place.
                if "</cluster>" in (text := machine.files.get()):
                    self.journal.record("cluster-conf", node=number, text=text)
