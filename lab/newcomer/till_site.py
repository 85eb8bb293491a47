"""A cluster that is quick to move: small systems, tiny services, and disks without WWIDs that have snapshots."""

import random
import re
import shutil
from collections import deque
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from lab.cluster.installation import must
from lab.cluster.waiting import wait_until
from lab.harness import LaboratoryError, run
from lab.newcomer import judge, systems
from lab.newcomer.container import GUEST, Container
from lab.newcomer.services import TILL, Service
from lab.newcomer.site import DOMAIN, NODES, SHOP_FILES, CmanSite

UNRELATED_FILE = "/srv/exports/dump"
"""Only the first node to be erased has it, and no service uses it."""
_UNRELATED_MEBIBYTES = 300
_DETACH_TIME = 30
_REST_TIME = 15


class Domain(NamedTuple):
    """The services' failover domain, which is ordered and restricted."""

    priorities: Mapping[str, int] = {"oak": 1, "elm": 2, "ash": 3}
    fails_back: bool = False
    is_central: bool = False
    """Whether rgmanager uses central processing."""

    @property
    def section(self) -> str:
        members = "".join(
            f'<failoverdomainnode name="{name}.{DOMAIN}" priority="{rank}"/>' for name, rank in self.priorities.items()
        )
        flags = f'nofailback="{not self.fails_back:d}" ordered="1" restricted="1"'
        return (
            f'<rm central_processing="{self.is_central:d}">\n\t\t<failoverdomains>'
            f'<failoverdomain name="db-nodes" {flags}>{members}</failoverdomain></failoverdomains>\n'
        )


class TillSite(CmanSite):
    _DISK_SIZE = "32M"

    def __init__(
        self, directory: Path, services: Sequence[Service], program: Path, waivers: Sequence[str], domain: Domain
    ) -> None:
        super().__init__(directory, services, program, waivers)
        self._domain = domain
        self.unrelated_digest = ""
        for node in self.nodes.values():
            node.has_wwids = False

    def reinstall(self, node: Container) -> None:
        """The backup is the administrator's, so the driver knows nothing of it."""
        node.host.power_off()
        node.root.rename(node.root.with_name("backup"))
        super().reinstall(node)

    def restore(self, node: Container) -> None:
        if not (backup := node.root.with_name("backup")).exists():
            raise LaboratoryError(f"{node.name} still has its old system")
        node.host.power_off()
        shutil.rmtree(node.root)
        backup.rename(node.root)
        del node.attached["/media/packages"]
        self._boot(node)

    def _start_clients(self) -> None:
        if self._domain.is_central:
            self._await_rest()
        super()._start_clients()

    def _await_rest(self) -> None:
        """With central processing, rgmanager moves the services once for each node that has joined."""
        owners: deque[Container | None] = deque(maxlen=_REST_TIME)

        def is_at_rest() -> bool:
            owners.append(owner := self.owner())
            return owner is not None and owners.count(owner) == _REST_TIME

        if not wait_until(is_at_rest, 12 * _REST_TIME, period=1):
            raise LaboratoryError("rgmanager keeps moving the till")

    def owner(self) -> Container | None:
        """The node that has the till's address."""
        return next((node for node in self.nodes.values() if TILL.address in node.attempt("ip address").text), None)

    def map_snapshot(self, node: Container) -> Path:
        """The node sees the till's disk as it is now, under the name and the device number of the original."""
        snapshot = self.directory / f"{node.name}.snapshot"
        must("cp", self._disk(TILL), snapshot)
        self._map(node, snapshot)
        return snapshot

    def map_original(self, node: Container) -> None:
        self._map(node, self._disk(TILL))

    def _map(self, node: Container, disk: Path) -> None:
        device = node.attached[TILL.device]
        must("losetup", "--detach", device)
        # The kernel detaches a device only once a probe has closed it.
        if not wait_until(lambda: run(["losetup", str(device), str(disk)]).code == 0, _DETACH_TIME):
            raise LaboratoryError(f"{node.name} does not release {TILL.device}")

    def _old_system(self) -> Path:
        return systems.small()

    def _new_system(self) -> Path:
        return systems.equipped()

    def _install_applications(self, suite: Path, agents: Path) -> None:
        desk = self.workstation
        shutil.copytree(GUEST.with_name("till"), desk.root, dirs_exist_ok=True)
        (desk.root / "var/lib/till").mkdir()
        desk.write("/etc/hosts", (SHOP_FILES / "etc/hosts").read_text())
        shop = (SHOP_FILES / "etc/cluster/cluster.conf").read_text()
        desk.write("/etc/cluster/cluster.conf", re.sub(r"(?s)<rm>.*</service>\n", self._domain.section, shop))

    def _install_old(self, daemons: Path, agents: Path) -> None:
        super()._install_old(daemons, agents)
        if (daemons / "usr/bin/python2").exists():
            for node in self.nodes.values():
                _hide_python3(node)
        else:
            print("the old nodes have Python 3, because the daemons' directory has no usr/bin/python2", flush=True)
        unrelated = self.nodes[NODES[-1]].root / UNRELATED_FILE[1:]
        unrelated.parent.mkdir()
        chance = random.Random(0)
        with unrelated.open("wb") as file:
            # It compresses well, which saves time.
            file.writelines(chance.randbytes(1024) * 1024 for _ in range(_UNRELATED_MEBIBYTES))
        self.unrelated_digest = judge.digest(unrelated)


def _hide_python3(node: Container) -> None:
    """Only the fence agent still finds it."""
    link = node.root / "usr/bin/python3"
    must("sed", "--in-place", f"1s/python3/{link.readlink().name}/", node.root / "usr/sbin/fence_ipmilan")
    link.unlink()
