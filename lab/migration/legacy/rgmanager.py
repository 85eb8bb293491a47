"""A model of rgmanager, with the behaviour that makes a handover dangerous.

- The states exist only in memory, so a disabled service starts again after a loss of quorum or a restart.
- A service whose stop has failed can be disabled, although it still runs.
- A daemon that starts or loses quorum runs the stop of every service.
- A relocation to a member without rgmanager succeeds, and moves the service to another node.
"""

import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from enum import IntEnum
from xml.etree.ElementTree import Element

from lab.migration.legacy.cman import Cman
from lab.migration.legacy.fenced import FenceDomain

Agents = Callable[[Cman, Element, str], bool]
"""Runs `start` or `stop` for the resources of a service on a node, and tells whether that has succeeded."""


class State(IntEnum):
    """With the numbers of `clustat -x`."""

    STOPPED = 110
    STARTED = 112
    FAILED = 114
    DISABLED = 119


class Status(IntEnum):
    """The exit statuses of clusvcadm."""

    SUCCESS = 0
    WARNING = 237
    NO_QUORUM = 247
    NO_SERVICE = 252
    ABORTED = 254
    FAILURE = 255


@dataclass(frozen=True)
class Group:
    """A service and its state."""

    definition: Element
    state: State
    owner: Cman | None = None
    since: float = field(default_factory=time.time)


class ResourceManager:
    """The daemons of all nodes."""

    def __init__(self, domain: FenceDomain, agents: Agents) -> None:
        self.groups: dict[str, Group] = {}
        self.daemons: list[Cman] = []
        self.active: list[Cman] = []
        """The daemons that have quorum, and have initialised their services."""
        self._domain = domain
        self._agents = agents
        self._lock = threading.Lock()

    def start(self, cman: Cman) -> None:
        """Starts a node's daemon, which has no services until the next step."""
        with self._lock:
            if cman not in self.daemons:
                self.daemons.append(cman)

    def stop(self, cman: Cman) -> None:
        """Stops a node's services, and then its daemon."""
        with self._lock:
            for name, group in self.groups.items():
                if group.owner is cman:
                    self._stop(name, State.STOPPED)
            self.daemons = [other for other in self.daemons if other is not cman]
            self.active = [other for other in self.active if other is not cman]

    def step(self) -> None:
        """Follows quorum, the configuration and fencing."""
        with self._lock:
            quorate = [cman for cman in self.daemons if cman.is_quorate]
            for cman in set(quorate) ^ set(self.active):
                for service in cman.configuration.iter("service") if cman.is_running else ():
                    self._agents(cman, service, "stop")
            if not set(quorate) & set(self.active):
                self.groups = {}
            if quorate:
                self._reconfigure(quorate[0].configuration)
            self.active = quorate
            for name, group in self.groups.items():
                is_orphaned = group.owner and group.owner not in {*quorate, *self._domain.members}
                if group.state is State.STOPPED or is_orphaned:
                    self._start(name, quorate[0])

    def disable(self, name: str) -> Status:
        """`clusvcadm -d`"""
        with self._lock:
            has_failed = self.groups[name].state is State.FAILED
            status = self._stop(name, State.DISABLED)
            return Status.WARNING if has_failed else status

    def enable(self, name: str, cman: Cman) -> Status:
        """`clusvcadm -e`"""
        with self._lock:
            if self.groups[name].state is State.FAILED:
                return Status.ABORTED
            return Status.SUCCESS if self.groups[name].owner else self._start(name, cman)

    def relocate(self, name: str, target: str) -> Status:
        """`clusvcadm -r -m`"""
        with self._lock:
            if not (owner := self.groups[name].owner):
                return Status.FAILURE
            chosen = min(self.active, key=lambda cman: (cman.host.name != target, cman is owner))
            return self._stop(name, State.STOPPED) or self._start(name, chosen)

    def _reconfigure(self, configuration: Element) -> None:
        services = {service.attrib["name"]: service for service in configuration.iter("service")}
        for name in self.groups.keys() - services.keys():
            self._stop(name, State.DISABLED)
            del self.groups[name]
        for name, service in services.items():
            state = State.STOPPED if service.get("autostart", "1") == "1" else State.DISABLED
            self.groups.setdefault(name, Group(service, state))

    def _start(self, name: str, cman: Cman) -> Status:
        service = self.groups[name].definition
        has_started = self._agents(cman, service, "start")
        self.groups[name] = Group(service, State.STARTED, cman) if has_started else Group(service, State.FAILED)
        return Status.SUCCESS if has_started else Status.FAILURE

    def _stop(self, name: str, state: State) -> Status:
        group = self.groups[name]
        has_stopped = not group.owner or self._agents(group.owner, group.definition, "stop")
        self.groups[name] = Group(group.definition, state if has_stopped else State.FAILED)
        return Status.SUCCESS if has_stopped else Status.FAILURE


def run_agents(cman: Cman, service: Element, action: str) -> bool:
    """The agents `ip` and `script`, for a service that has one of each."""
    [address] = [resource.attrib["address"] for resource in service.iter("ip")]
    [script] = [resource.attrib["file"] for resource in service.iter("script")]
    commands = {
        "start": 'ip address replace "$0/32" dev eth1 && { arping -q -U -c 1 -I eth1 "$0" &> /dev/null & "$1" start; }',
        "stop": '"$1" stop && ip address flush dev eth1 to "$0/32"',
    }
    return cman.host.run("bash", "-c", commands[action], address, script, timeout=60).code == 0
