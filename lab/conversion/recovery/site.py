"""Nodes in namespaces on which the steps happen, whichever resource manager they run."""

import re
import shutil
import time
from abc import ABC, abstractmethod
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab.cluster import installation
from lab.cluster.cluster import START_TIME
from lab.cluster.power import PowerSwitch
from lab.cluster.shape import Shape
from lab.cluster.waiting import wait_until
from lab.conversion.recovery.record import Event, State, Step
from lab.conversion.recovery.services import APPLICATION, CHECK_INTERVAL, EXPIRY, HELPER, Service
from lab.conversion.simulation import require
from lab.harness import Host, Laboratory, LaboratoryError, System

GUEST = Path(__file__).parent / "guest"
PUBLIC = 1
NOTICE_TIME = CHECK_INTERVAL + 10
QUIET_TIME = 5
CONFINED = ("prlimit", "--memlock=0", "setpriv", "--bounding-set=-sys_boot,-sys_nice,-ipc_lock,-sys_resource")


class Site(ABC):
    """The state of a service is read from the nodes, and not from its manager."""

    def __init__(self, laboratory: Laboratory, system: System, nodes: int, services: Sequence[Service]) -> None:
        self.shape = Shape(nodes=nodes)
        self.services = services
        self.hosts = {
            number: laboratory.add_host(
                self.shape.name(number), number, [[self.shape.interface_address(number, net)] for net in (0, PUBLIC)]
            )
            for number in self.shape.members
        }
        self._system = system
        self._starts = laboratory.shared / "starts"
        self._switch = PowerSwitch(laboratory.shared, self._fence)
        self._wrongly_fenced: list[str] = []

    @abstractmethod
    def start_manager(self, host: Host) -> None:
        """Starts the cluster stack on a host that has just booted."""

    @abstractmethod
    def is_idle(self) -> bool:
        """Whether the manager knows which nodes are on, and has nothing left to do."""

    def close(self) -> None:
        self._switch.close()

    @property
    def survivors(self) -> list[Host]:
        return [host for host in self.hosts.values() if host.is_on]

    def shell(self, host: Host, script: str) -> None:
        if host.run(*CONFINED, "sh", "-ec", f"exec >> /var/log/lab.log 2>&1\n{script}", timeout=START_TIME).code:
            raise LaboratoryError(f"a command failed: see {host.disk}/var/log/lab.log")

    def take(self, step: Step) -> dict[str, State]:
        self._starts.write_text("")
        match step.event:
            case Event.START:
                with ThreadPoolExecutor() as pool:
                    list(pool.map(self._boot, self.hosts.values()))
            case Event.FAIL | Event.HELPER:
                part = APPLICATION if step.event is Event.FAIL else HELPER
                for file in [file for host in self.survivors for file in host.path("/run/parts").glob(f"*-{part}")]:
                    file.unlink()
            case Event.UNPLUG | Event.PLUG:
                self.hosts[step.node].cable(PUBLIC, step.event is Event.PLUG)
            case Event.CRASH:
                self.hosts[step.node].power_off()
            case Event.RETURN:
                self._boot(self.hosts[step.node])
            case Event.WAIT:
                time.sleep(EXPIRY)
        return self.settle(NOTICE_TIME)

    def settle(self, seconds: int) -> dict[str, State]:
        """Waits for so long, and then until nothing changes."""
        time.sleep(seconds)
        seen: list[dict[str, State] | None] = [None]

        def is_quiet() -> bool:
            seen.append(self._observe() if self.is_idle() else None)
            return seen[-1] is not None and seen[-1] == seen[-2]

        if not wait_until(is_quiet, START_TIME, period=QUIET_TIME):
            raise LaboratoryError("the cluster does not settle")
        require(not self._wrongly_fenced, f"running nodes were fenced: {self._wrongly_fenced}")
        return seen[-1] or {}

    def _boot(self, host: Host) -> None:
        host.boot(self._system)
        host.path("/etc/hosts").write_text(self.shape.hosts_file(self.shape.members))
        host.path("/run/parts").mkdir()
        shutil.copy(installation.GUEST / "fence_lab", host.path("/usr/sbin"))
        # Without `nic`, IPaddr2 fails with mawk.
        self.shell(host, "ln -sf gawk /usr/bin/awk")
        for service in self.services:
            for part in service.parts:
                shutil.copy(GUEST / "part", host.path(f"/etc/init.d/{service.script(part)}"))
        self.start_manager(host)

    def _fence(self, _sender: str, target: str, _reboots: bool) -> None:
        for host in self.survivors:
            if host.name == target:
                self._wrongly_fenced.append(target)
                host.power_off()

    def _observe(self) -> dict[str, State]:
        starts = self._starts.read_text().split()
        found = {
            number: {*re.findall(r"inet ([\d.]+)", host.run("ip", "-4", "address").text)}
            | {file.name for file in host.path("/run/parts").iterdir()}
            for number, host in self.hosts.items()
            if host.is_on
        }
        states = {}
        for service in self.services:
            scripts = {service.script(part): part for part in service.parts}
            nodes = [number for number, names in found.items() if names & {service.address, *scripts}]
            require(len(nodes) <= 1, f"{service.name} is active on the nodes {nodes}")
            names = found[nodes[0]] if nodes else set()
            running = frozenset(part for script, part in scripts.items() if script in names)
            started = frozenset(part for part in running if service.script(part) in starts)
            states[service.name] = State(nodes[0] if service.address in names else 0, running, started)
        return states
