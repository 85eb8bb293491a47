"""The driver's cluster, with a package database on each node, a mirror, and reboots that the nodes ask for."""

import hashlib
import os
import shutil
import threading
from dataclasses import dataclass, fields, replace
from pathlib import Path

from lab.cluster.installation import Installation
from lab.cluster.journal import Journal
from lab.cluster.node import Node
from lab.driver.plan import Plan
from lab.driver.requests import Answer
from lab.driver.server import Server
from lab.driver.site import WORKSTATION, Site
from lab.harness import Laboratory, LaboratoryError, System
from lab.patching.cases import ONLY_ON_LAST_NODE, Case, first_packages
from lab.patching.managers import RPM_SETTINGS
from lab.patching.mirror import Mirror
from lab.patching.packages import PAYLOAD

GUEST = Path(__file__).parent / "guest"
PERSISTENT = (PAYLOAD, "var/cache", "var/lib/dpkg", "var/lib/rpm", "var/lib/dnf", "etc/apt/sources.list.d")
LONG_AGO = 1_700_000_000
"""When the first packages were installed. It must be before the boot."""
TIMEOUT = 120


@dataclass(frozen=True)
class WithManager(Installation):
    """Its Debian 12 has a package manager."""

    root: Path

    @classmethod
    def of(cls, installation: Installation, root: Path) -> "WithManager":
        """`installation`, with another root."""
        return cls(**{field.name: getattr(installation, field.name) for field in fields(installation)}, root=root)

    def system(self, upgraded: bool, old_wire: bool) -> System:
        """Debian 13 stays as it is."""
        system = super().system(upgraded, old_wire)
        return system if upgraded else replace(system, root=self.root)


class PatchedSite(Site):
    """The hooks are the shipped ones, so the laboratory serves none."""

    def __init__(self, case: Case, installation: Installation, laboratory: Laboratory, journal: Journal) -> None:
        self.manager = case.manager
        self.mirror: Mirror | None = None
        self.hides_mirror = False
        """Whether the mirror is away while a node is out of the cluster."""
        self.failed_units: dict[int, str] = {}
        super().__init__(Plan(case.layout), WithManager.of(installation, case.manager.root), laboratory, journal)

    @property
    def url(self) -> str:
        """Where the nodes find the mirror."""
        return f"http://{self.layout.address(WORKSTATION)}"

    def close(self) -> None:
        """Also ends the mirror."""
        if self.mirror:
            self.mirror.close()
        super().close()

    def system(self, node: Node) -> System:
        """Adds the directory in which the packages survive a boot."""
        system = super().system(node)
        _packages(node).mkdir(exist_ok=True)
        return replace(system, binds=(*system.binds, _packages(node)))

    def configure(self, node: Node) -> None:
        """Gives the node its packages, its sources and its os-release."""
        is_new = not any(_packages(node).iterdir())
        for directory in PERSISTENT:
            (_packages(node) / directory).mkdir(parents=True, exist_ok=True)
            node.host.path(f"/{directory}").mkdir(parents=True, exist_ok=True)
            must_run(node, "mount", "-n", "--bind", str(_packages(node) / directory), f"/{directory}")
        shutil.copy(GUEST / "systemd-run", node.host.path("/usr/bin"))
        path, text = self.manager.sources
        files = {path: text.format(url=self.url)} if is_new or self.manager.name != "apt" else {}
        for path, text in (files | RPM_SETTINGS).items():
            node.write(path, text)
        node.host.path("/etc/os-release").unlink()
        node.host.path("/etc/os-release").symlink_to(f"../{PAYLOAD}/os-release")
        if is_new:
            node.write(f"/{PAYLOAD}/os-release", self.manager.os_release)
            self._install_first_packages(node)
        super().configure(node)

    def _install_first_packages(self, node: Node) -> None:
        if not self.mirror:
            self.mirror = Mirror(self.manager, self.workstation, self.laboratory.shared)
            self.mirror.publish(first_packages(self.manager))
        shared = self.laboratory.shared
        files = [f"/mnt/{path.relative_to(shared)}" for path in shared.glob("mirror/**/*.[dr][ep][bm]")]
        files = [file for file in files if node.number == self.layout.nodes or ONLY_ON_LAST_NODE not in file]
        if self.manager.name != "apt":
            must_run(node, "env", f"SOURCE_DATE_EPOCH={LONG_AGO}", "rpm", "--install", *files)
            return
        for directory in ("info", "updates"):
            node.host.path(f"/var/lib/dpkg/{directory}").mkdir()
        node.write("/var/lib/dpkg/status", "")
        must_run(node, "env", "PATH=/usr/sbin:/usr/bin", "dpkg", "--install", *files)
        for path in node.host.path("/var/lib/dpkg/info").iterdir():
            os.utime(path, (LONG_AGO, LONG_AGO))

    def describe(self) -> dict[int, dict[str, object]]:
        """What the judge wants to know of each node. It is read from the disks, without any package manager."""
        return {
            number: {
                "packages": sorted(path.name for path in (_packages(node) / PAYLOAD).glob("*@*")),
                "sources": hashlib.sha256(
                    b"".join(path.read_bytes() for path in sorted(_packages(node).glob("etc/apt/*/lab.*")))
                ).hexdigest(),
                "leftovers": sorted(
                    path.name
                    for pattern in ("var/cache/ringbridge*", "var/tmp/ringbridge-check*", "run/**/ringbridge-hook.conf")
                    for path in node.host.path("/").glob(pattern)
                ),
            }
            for number, node in self.servers.items()
        }

    def _answer(self, node: Server, words: list[str]) -> Answer:
        assert self.mirror
        match words[1:]:
            case ["list-units", *_]:
                unit = self.failed_units.get(node.number)
                return 0, f"{unit} loaded failed failed A backup\n" if unit else ""
            case ["reset-failed", *_]:
                return 0, ""
            case ["reboot"]:
                threading.Thread(target=self._reboot, args=(node,), daemon=True).start()
                return 0, ""
            case ["cut-ssh", _]:
                self.journal.record("cut-ssh", node=node.number)
                node.end_sessions()
                return 0, ""
            case ["start-stack", _]:
                code, text = node.systemctl.run("start", "corosync.service")
                self.journal.record("script-started-stack", node=node.number, value=code == 0)
                return code, text
            case ["stop" | "start" as verb, *units] if self.hides_mirror and "pacemaker.service" in units:
                self.mirror.set_away(verb == "stop")
        return super()._answer(node, words)

    def _reboot(self, node: Server) -> None:
        with self.power:
            node.upgraded = "trixie" in (_packages(node) / PAYLOAD / "os-release").read_text()
            self.boot(node)


def _packages(node: Node) -> Path:
    return node.host.disk / "packages"


def must_run(node: Node, *arguments: str) -> None:
    """Runs a program on a node, which has to succeed."""
    if (output := node.host.run(*arguments, timeout=TIMEOUT)).code:
        raise LaboratoryError(f"`{' '.join(arguments)}` failed on {node.host.name}: {output.errors.strip()}")
