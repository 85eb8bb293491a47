"""Nodes with IPMI, and a workstation with the clients."""

import contextlib
import re
import shutil
import threading
import time
import uuid
from collections import Counter
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab.cluster.installation import must
from lab.cluster.power import PowerSwitch
from lab.cluster.waiting import wait_until
from lab.harness import Laboratory, LaboratoryError, run
from lab.machines.images import CHKCONFIG, LIBRARIES
from lab.newcomer import systems
from lab.newcomer.container import GUEST, Container
from lab.newcomer.services import Service, extended

NODES = ("oak", "elm", "ash")
DOMAIN = "shop.example"
PROGRAM = "/usr/local/lib/lab"
RECOVERY_TIME = 300
SHOP_FILES = GUEST.with_name("shop")
_WORKSTATION = 10
"""The last byte of its address. Those of the nodes' IPMI controllers follow."""
_AGENTS = ("mysql", "samba", "postgres-8", "apache", "openldap")


def install_debian(node: Container, system: Path) -> None:
    """Leaves what Debian's installer would: new host keys, a short host name, and 127.0.1.1 for that name."""
    node.install(system, node.name)
    node.write("/etc/hosts", f"127.0.0.1 localhost\n127.0.1.1 {node.name}.{DOMAIN} {node.name}\n")
    node.write("/etc/resolv.conf", "")
    node.write("/etc/machine-id", f"{uuid.uuid4().hex}\n")
    node.write("/etc/systemd/journald.conf.d/lab.conf", "[Journal]\nReadKMsg=no\nAudit=\n")
    # The timers would trim and scrub this machine's disk.
    for unit in ("timers.target", "getty.target", "e2scrub_reap.service"):
        (node.root / "etc/systemd/system" / unit).symlink_to("/dev/null")


def install_with_packages(node: Container, system: Path) -> None:
    install_debian(node, system)
    node.write("/etc/apt/sources.list", "deb [trusted=yes] file:/media/packages ./\n")
    node.attached["/media/packages"] = systems.packages()


def install_program(container: Container, program: Path) -> None:
    """A dynamic build brings the libraries that a bare system lacks. The system's own take precedence."""
    directory = container.root / PROGRAM[1:]
    container.write(f"{PROGRAM}/launch", f'#!/bin/sh\nexec {PROGRAM}/ringbridge "$@"\n', 0o755)
    must("cp", "--remove-destination", program, directory / "ringbridge")
    for library in map(Path, re.findall(r"=> (/.*) \(0x", run(["ldd", str(program)]).text)):
        if not (container.root / LIBRARIES / library.name).exists():
            must("cp", "--remove-destination", library, directory)
    container.write("/etc/ld.so.conf.d/zz-lab.conf", f"{PROGRAM}\n")
    must("chroot", container.root, "ldconfig")


class Site(contextlib.ExitStack):
    def __init__(self, directory: Path, names: Sequence[str], services: Sequence[Service]) -> None:
        super().__init__()
        self.directory = directory
        self.services = services
        self.wrongly_fenced: list[str] = []
        self._boots: Counter[str] = Counter()
        laboratory = self.enter_context(Laboratory(directory))
        self.shared = laboratory.shared
        """The workstation's /mnt, with the plan and the clients' logs."""
        self.nodes = {name: Container(laboratory, name, [number]) for number, name in enumerate(names, 1)}
        self.workstation = Container(laboratory, "desk", range(_WORKSTATION, _WORKSTATION + len(names) + 1))
        self.workstation.attached = {"/mnt": self.shared, "/media/guest": GUEST}
        self.callback(PowerSwitch(self.shared, self._switch).close)

    def acknowledged(self, service: str) -> dict[int, float]:
        """The time of each write that the service has acknowledged."""
        lines = re.findall(r"(\S+) (\d+)\n", (self.shared / f"{service}.log").read_text())
        return {int(number): float(moment) for moment, number in lines}

    def stored(self, service: Service) -> set[int]:
        return set(map(int, self.workstation.run(f"/media/guest/client read {service.name} {service.address}").split()))

    def unserved(self, names: Sequence[str] = (), seconds: float = RECOVERY_TIME) -> list[str]:
        """Those of these services, or of all, that acknowledge no further write within that time."""
        names = names or [service.name for service in self.services]
        # A write may have been under way.
        start = time.time() + 1

        def silent() -> list[str]:
            return [name for name in names if max(self.acknowledged(name).values(), default=0) < start]

        wait_until(lambda: not silent(), seconds, period=0.5)
        return silent()

    def boots(self, node: Container) -> int:
        return self._boots[node.name]

    def restart(self, node: Container) -> None:
        node.host.power_off()
        self._boot(node)

    def _boot_nodes(self) -> None:
        for number, node in enumerate(self.nodes.values(), _WORKSTATION + 1):
            self._boot(node)
            self._in_background(f"bmc {node.name} 10.77.0.{number}", f"{node.name}-ilo")
            self.workstation.run(f"ssh-keyscan {node.name} {node.name}.{DOMAIN} >> /root/.ssh/known_hosts")

    def _start_clients(self) -> None:
        for service in self.services:
            self._in_background(f"client write {service.name} {service.address}", service.name)
        if silent := self.unserved():
            raise LaboratoryError(f"the old cluster does not serve {', '.join(silent)}: see {self.shared}")

    def _boot(self, node: Container) -> None:
        self._boots[node.name] += 1
        node.write("/root/.ssh/authorized_keys", (self.workstation.root / "root/.ssh/id_ed25519.pub").read_text())
        (self.shared / f"{node.name}.on").touch()
        node.boot()

    def _in_background(self, command: str, log: str) -> None:
        self.workstation.run(f"setsid --fork /media/guest/{command} > /mnt/{log}.log 2> /mnt/{log}.errors")

    def _switch(self, _sender: str, name: str, is_on: bool) -> None:
        node = self.nodes[name]
        if not is_on:
            if node.host.is_on:
                self.wrongly_fenced.append(name)
            node.host.power_off()
            (self.shared / f"{name}.on").unlink(missing_ok=True)
        elif not node.host.is_on:
            threading.Thread(target=self._boot, args=[node]).start()


class CmanSite(Site):
    """Three nodes with RHEL 6's daemons and shared disks."""

    _DISK_SIZE = "1G"

    def __init__(self, directory: Path, services: Sequence[Service], program: Path, waivers: Sequence[str]) -> None:
        super().__init__(directory, NODES, services)
        self.program = program
        self.waivers = waivers
        """What the administrator passes to `plan` with --accept."""

    def start(self, daemons: Path, agents: Path) -> None:
        """Installs and starts the old cluster, and returns once it serves all clients."""
        self._install_old(daemons, agents)
        for service in self.services:
            if service.device:
                self._attach_disk(service)
        self._boot_nodes()
        script = (GUEST / "create-data").read_text()
        for service in self.services:
            if service.device:
                self.nodes[NODES[0]].run(f"set -- {service.name} {service.device} {service.mountpoint}\n{script}")
        with ThreadPoolExecutor() as pool:
            for name in ("cman", "rgmanager"):
                command = f"/etc/init.d/{name} start &>> /var/log/boot.log"
                list(pool.map(Container.run, self.nodes.values(), [command] * len(NODES)))
        for node in self.nodes.values():
            node.write("/etc/has-run", "")
        self._start_clients()

    def reinstall(self, node: Container) -> None:
        install_with_packages(node, self._new_system())
        install_program(node, self.program)
        self._boot(node)

    def restore(self, node: Container) -> None:
        raise LaboratoryError(f"this site has no backup of {node.name}")

    def _old_system(self) -> Path:
        return systems.old()

    def _new_system(self) -> Path:
        return systems.bare()

    def _install_applications(self, suite: Path, agents: Path) -> None:
        # rgmanager runs every agent whenever cluster.conf changes.
        used = [file for name in _AGENTS for file in agents.glob(f"{name}.*")]
        must("cp", "--recursive", *used, agents / "utils", suite / "usr/share/cluster")
        shutil.copytree(SHOP_FILES, self.workstation.root / "tmp/shop")
        self.workstation.run("/media/guest/install-shop")

    def _install_old(self, daemons: Path, agents: Path) -> None:
        """The nodes are copies of the workstation."""
        desk = self.workstation
        desk.install(self._old_system(), desk.name)
        suite = desk.root / "tmp/rhel6"
        must("cp", "--archive", daemons, suite)
        shutil.copytree(GUEST.with_name("stand-ins"), suite, dirs_exist_ok=True)
        shutil.copy(CHKCONFIG, suite / "usr/sbin")
        shutil.copy(suite / "usr/sbin/init", desk.root / "usr/sbin")
        desk.boot()
        self._install_applications(suite, agents)
        desk.run("/media/guest/install-old")
        configuration = desk.root / "etc/cluster/cluster.conf"
        configuration.write_text(extended(configuration.read_text(), self.services))
        for node in self.nodes.values():
            node.install(desk.root, f"{node.name}.{DOMAIN}")
        desk.run(f"ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519; ln -s {PROGRAM}/ringbridge /usr/local/bin")
        install_program(desk, self.program)

    def _disk(self, service: Service) -> Path:
        return self.directory / f"{service.name}.disk"

    def _attach_disk(self, service: Service) -> None:
        """Each node has a loop device of its own, so that it sees no other node's mount."""
        disk = self._disk(service)
        must("truncate", "--size", self._DISK_SIZE, disk)
        for node in self.nodes.values():
            if (output := run(["losetup", "--find", "--show", str(disk)])).code:
                raise LaboratoryError(f"no loop device: {output.errors}")
            device = Path(output.text.strip())
            self.callback(must, "losetup", "--detach", device)
            node.attached[service.device] = device
