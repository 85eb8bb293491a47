"""Models of fenced and rgmanager.

The real daemons agree on their state through cman's service manager and the DLM, which `ringbridge node` lacks. These
keep it in a directory that all nodes share, and take membership and quorum only from their own node's cman.
"""

import subprocess
from dataclasses import dataclass, field
from pathlib import Path
from xml.etree import ElementTree

DOMAIN = "fence-domain"
"""Has a file for each member of the fence domain."""
OWNERS = "rgmanager"
"""Has a file for each service that is started or disabled, with the name of its node or DISABLED."""
DISABLED = "disabled"


@dataclass
class View:
    """What one node's cman reports."""

    name: str
    members: set[str] = field(default_factory=set)
    departed: set[str] = field(default_factory=set)
    is_quorate: bool = False
    is_in_transition: bool = False

    @property
    def is_active(self) -> bool:
        """Whether the service manager runs."""
        return self.name in self.members and self.is_quorate and not self.is_in_transition


class Fenced:
    """The first member of the domain fences those that leave cman without leaving the domain. No proxy is in it."""

    def __init__(self, view: View, shared: Path, configuration: Path) -> None:
        self._view = view
        self._domain = shared / DOMAIN
        self._domain.mkdir(exist_ok=True)
        self._configuration = configuration

    @property
    def domain(self) -> set[str]:
        """Its members, including dead ones that have not been fenced."""
        return {path.name for path in self._domain.iterdir()}

    @property
    def is_master(self) -> bool:
        """Whether this node acts for the domain."""
        return self._view.is_active and self._view.name == min(self.domain & self._view.members, default=None)

    def step(self) -> None:
        """Joins the domain, and tries to fence each victim once."""
        if self._view.is_active:
            (self._domain / self._view.name).touch()
        for victim in self.domain & self._view.departed if self.is_master else ():
            if self._fence(victim):
                (self._domain / victim).unlink(missing_ok=True)

    def leave(self) -> None:
        """`fence_tool leave`"""
        (self._domain / self._view.name).unlink(missing_ok=True)

    def _fence(self, victim: str) -> bool:
        cluster = ElementTree.parse(self._configuration)
        [outlet] = cluster.findall(f".//clusternode[@name='{victim}']//device")
        [device] = cluster.findall(f".//fencedevice[@name='{outlet.attrib['name']}']")
        options = "".join(f"{key}={value}\n" for key, value in (device.attrib | outlet.attrib).items())
        return subprocess.run([device.attrib["agent"]], input=options, text=True, check=False).returncode == 0


class ResourceManager:
    """Runs each service of cluster.conf on one node. It takes over from a dead node only after fencing."""

    def __init__(self, view: View, fenced: Fenced, shared: Path, configuration: Path) -> None:
        self._view = view
        self._fenced = fenced
        self._owners = shared / OWNERS
        self._owners.mkdir(exist_ok=True)
        self._configuration = configuration
        self._running: dict[str, str] = {}

    def step(self) -> None:
        """Stops and starts what the configuration and the membership require."""
        if not self._view.is_quorate:
            self.stop_all()
            return
        scripts = {
            service.attrib["name"]: script.attrib["file"]
            for service in ElementTree.parse(self._configuration).iter("service")
            for script in service.iter("script")
        }
        for name in [name for name in self._running if name not in scripts or self._owner(name) == DISABLED]:
            self._stop(name)
        for name in scripts.keys() - self._running.keys() if self._view.is_active else ():
            owner = self._owner(name)
            is_free = owner != DISABLED and owner not in self._fenced.domain
            if owner == self._view.name or (is_free and self._fenced.is_master):
                self._start(name, scripts[name])

    def stop_all(self) -> None:
        """Stops this node's services. No other node starts them while this one is in the fence domain."""
        for name in list(self._running):
            self._stop(name)

    def _owner(self, service: str) -> str | None:
        path = self._owners / service
        return path.read_text() if path.exists() else None

    def _start(self, service: str, script: str) -> None:
        replace_file(self._owners / service, self._view.name)
        subprocess.run([script, "start"], check=True)
        self._running[service] = script

    def _stop(self, service: str) -> None:
        subprocess.run([self._running.pop(service), "stop"], check=True)


def replace_file(path: Path, text: str) -> None:
    """Writes a file so that no stand-in reads a part of it."""
    draft = path.with_suffix(".new")
    draft.parent.mkdir(exist_ok=True)
    draft.write_text(text)
    draft.replace(path)
