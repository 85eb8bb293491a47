"""Two Debian 12 nodes that pcs has set up, and a workstation with Ringbridge's package."""

import shutil
import threading
from pathlib import Path

from lab.cluster.installation import must
from lab.cluster.waiting import wait_until
from lab.harness import LaboratoryError
from lab.machines.images import OLD_SUITE
from lab.newcomer import container, systems
from lab.newcomer.container import Container
from lab.newcomer.services import Service
from lab.newcomer.site import RECOVERY_TIME, Site, install_debian

NODES = ("db1", "db2")
DATABASE = Service("stock", "10.77.0.104")
WEB = Service("web", "10.77.0.105")
_GUEST = Path(__file__).resolve().parent / "guest"
_HOSTS = "127.0.0.1 localhost\n10.77.0.1 db1\n10.77.0.2 db2\n"


class PcsSite(Site):
    def __init__(self, directory: Path) -> None:
        super().__init__(directory, NODES, (DATABASE, WEB))
        self.rebooted: list[str] = []
        is_closed = threading.Event()
        reboots = threading.Thread(target=self._serve_reboots, args=[is_closed])
        reboots.start()
        self.callback(reboots.join)
        self.callback(is_closed.set)

    def start(self, package: Path) -> None:
        """Returns once the cluster serves both clients, and can fail over."""
        self._install_workstation(package)
        for node in self.nodes.values():
            _install_node(node)
        self._boot_nodes()
        for node in self.nodes.values():
            node.run((_GUEST / "configure-node").read_text())
        primary, replica = self.nodes.values()
        primary.run((_GUEST / "create-cluster").read_text())
        self._start_clients()
        has_score = f'[ "$(crm_attribute --node {replica.name} --name master-pgsqld --quiet)" = 1000 ]'
        if not wait_until(lambda: primary.attempt(has_score).code == 0, RECOVERY_TIME, period=3):
            raise LaboratoryError(f"{replica.name} does not replicate")
        primary.run("crm_resource --wait")

    def _install_workstation(self, package: Path) -> None:
        desk = self.workstation
        desk.install(systems.old(), desk.name)
        desk.write("/etc/hosts", _HOSTS)
        desk.write("/etc/resolv.conf", "")
        shutil.copy(container.GUEST.with_name("stand-ins") / "usr/sbin/init", desk.root / "usr/sbin")
        shutil.copy(package, desk.root / "root/ringbridge.deb")
        desk.boot()
        desk.run("dpkg --install /root/ringbridge.deb; ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519")

    def _serve_reboots(self, is_closed: threading.Event) -> None:
        while not is_closed.wait(1):
            for node in self.nodes.values():
                if node.has_shut_down:
                    self.rebooted.append(node.name)
                    node.boot()


def _install_node(node: Container) -> None:
    install_debian(node, systems.clustered())
    node.write("/etc/hosts", _HOSTS)
    # The hooks replace the suite. With copy:, apt downloads into its cache as it does from a server.
    node.write("/etc/apt/sources.list", f"deb [trusted=yes] copy:/media/packages {OLD_SUITE} main\n")
    node.write("/etc/apt/apt.conf.d/lab", 'APT::Install-Recommends "false";\n')
    node.attached["/media/packages"] = systems.upgrades()
    must("chroot", node.root, "systemctl", "disable", "corosync", "pacemaker", "nginx", "postgresql")
