"""A model of rgmanager, with the behaviour that makes a handover dangerous.

- The states exist only in memory, so a disabled service starts again after a loss of quorum or a restart.
- A service whose stop has failed can be disabled, although it still runs.
- A daemon that starts or loses quorum runs the stop of every service (main.c:146@rg2).
- A relocation to a member without rgmanager restarts the service: in RHEL 5 in place, and in RHEL 6 elsewhere.
"""

import threading
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field, replace
from enum import IntEnum
from typing import TypeVar
from xml.etree.ElementTree import Element

from lab.legacy.cman import Cman
from lab.legacy.fenced import FenceDomain
from lab.legacy.system import Generation

Agents = Callable[[Cman, Element, str], bool]
"""Runs `start` or `stop` for the resources of a service on a node, and tells whether that has succeeded."""
Item = TypeVar("Item")

POLL_PERIOD = 10
"""The daemon asks ccsd for the version after so many seconds (main.c:668,731@rg2)."""
AGENT = "/usr/libexec/rgmanager-agent"
START_ORDER = ("lvm", "fs", "ip", "script", "postgres-8", "apache")
"""The types without a level come last (resource-agents 3.9.7, rgmanager/src/resources/service.sh:239-249)."""


class State(IntEnum):
    """With the numbers of `clustat -x` (rgmanager/include/resgroup.h:90@2006)."""

    STOPPED = 110
    STARTING = 111
    STARTED = 112
    STOPPING = 113
    FAILED = 114
    DISABLED = 119


class Status(IntEnum):
    """The daemon's answers, as exit statuses."""

    SUCCESS = 0
    WARNING = 237
    RUNNING = 246
    NO_QUORUM = 247
    INVALID = 248
    NO_SERVICE = 252
    ABORTED = 254
    FAILURE = 255


@dataclass(frozen=True)
class Group:
    """A service and its state."""

    definition: Element
    state: State
    owner: Cman | None = None
    last_owner: Cman | None = None
    since: float = field(default_factory=time.time)


@dataclass
class Daemon:
    """What one node's daemon has read."""

    services: dict[str, Element] | None = None
    next_poll: float = 0


class ResourceManager:
    """The daemons of all nodes."""

    def __init__(self, domain: FenceDomain, agents: Agents) -> None:
        self.groups: dict[str, Group] = {}
        self.daemons: dict[Cman, Daemon] = {}
        self.active: list[Cman] = []
        """The daemons that have quorum, and have initialised their services."""
        self.lockspace: set[Cman] = set()
        """The members of the DLM's lockspace, which only an orderly exit leaves."""
        self._domain = domain
        self._agents = agents
        self._lock = threading.Lock()

    def start(self, cman: Cman) -> None:
        """Starts a node's daemon, which has no services until the next step."""
        with self._lock:
            self.daemons.setdefault(cman, Daemon())
            self.lockspace.add(cman)

    def stop(self, cman: Cman) -> None:
        """Stops a node's services, and then its daemon."""
        with self._lock:
            if cman in self.daemons:
                owned = [name for name, group in self.groups.items() if group.owner is cman]
                _in_parallel(lambda name: self._stop(name, State.STOPPED), owned)
                self._forget(cman)
                self.lockspace.discard(cman)

    def kill(self, cman: Cman) -> None:
        """SIGKILL"""
        with self._lock:
            self._forget(cman)

    def reload(self, cman: Cman) -> None:
        """SIGHUP"""
        if daemon := self.daemons.get(cman):
            daemon.next_poll = 0

    def step(self) -> None:
        """Follows quorum, the configuration and fencing."""
        with self._lock:
            quorate = [cman for cman in self.daemons if cman.is_quorate and self._poll(cman)]
            changed = [cman for cman in set(quorate) ^ set(self.active) if cman.is_running or cman.has_left]
            if not set(quorate) & set(self.active):
                self.groups = {}
            self.active = [cman for cman in self.active if cman in quorate]
            stops = [(cman, service) for cman in changed for service in self._services(cman).values()]
            _in_parallel(lambda stop: self._agents(*stop, "stop"), stops)
            self._reconfigure(quorate)
            self.active = quorate
            for name, group in self.groups.items():
                is_orphaned = group.owner and group.owner not in {*quorate, *self._domain.members}
                if group.state is State.STOPPED or is_orphaned:
                    self._start(name, next(cman for cman in quorate if name in self._services(cman)))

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
            return Status.RUNNING if self.groups[name].owner else self._start(name, cman)

    def relocate(self, name: str, target: str) -> Status:
        """`clusvcadm -r -m`"""
        with self._lock:
            if not (owner := self.groups[name].owner):
                return Status.INVALID
            if owner.generation is Generation.RHEL5 and not any(cman.host.name == target for cman in self.active):
                return self._stop(name, State.STOPPED) or self._start(name, owner) or Status.FAILURE
            chosen = min(self.active, key=lambda cman: (cman.host.name != target, cman is owner))
            return self._stop(name, State.STOPPED) or self._start(name, chosen)

    def _forget(self, cman: Cman) -> None:
        self.daemons.pop(cman, None)
        self.active = [other for other in self.active if other is not cman]

    def _services(self, cman: Cman) -> dict[str, Element]:
        return self.daemons[cman].services or {}

    def _poll(self, cman: Cman) -> bool:
        """Whether the daemon has a configuration. In RHEL 6, cman tells it about a new one."""
        daemon = self.daemons[cman]
        if daemon.services is None or time.monotonic() >= daemon.next_poll:
            daemon.next_poll = time.monotonic() + POLL_PERIOD * (cman.generation is not Generation.RHEL6)
            if (configuration := cman.look_up()) is not None:
                daemon.services = {
                    each.attrib["name"]: _resolved(each, configuration) for each in configuration.iter("service")
                }
        return daemon.services is not None

    def _reconfigure(self, quorate: list[Cman]) -> None:
        services = {name: service for cman in quorate for name, service in self._services(cman).items()}
        for name, group in list(self.groups.items()):
            if name not in (self._services(group.owner) if group.owner in quorate else services):
                self._stop(name, State.DISABLED)
            if name not in services:
                del self.groups[name]
        for name, service in services.items():
            state = State.STOPPED if service.get("autostart", "1") == "1" else State.DISABLED
            self.groups.setdefault(name, Group(service, state))

    def _enter(self, name: str, state: State, owner: Cman | None) -> None:
        group = self.groups[name]
        last_owner = group.last_owner if group.owner in (None, owner) else group.owner
        self.groups[name] = replace(group, state=state, owner=owner, last_owner=last_owner, since=time.time())

    def _start(self, name: str, cman: Cman) -> Status:
        self._enter(name, State.STARTING, cman)
        has_started = self._agents(cman, self.groups[name].definition, "start")
        self._enter(name, State.STARTED if has_started else State.FAILED, cman if has_started else None)
        return Status.SUCCESS if has_started else Status.FAILURE

    def _stop(self, name: str, state: State) -> Status:
        group = self.groups[name]
        self._enter(name, State.STOPPING, group.owner)
        has_stopped = not group.owner or self._agents(group.owner, group.definition, "stop")
        self._enter(name, state if has_stopped else State.FAILED, None)
        return Status.SUCCESS if has_stopped else Status.FAILURE


def _in_parallel(action: Callable[[Item], object], items: Iterable[Item]) -> None:
    """Each service has a thread."""
    with ThreadPoolExecutor() as pool:
        list(pool.map(action, items))


def _resolved(service: Element, configuration: Element) -> Element:
    """A service with the definitions of the resources that it refers to."""
    shared = {
        (each.tag, each.get("name", each.get("address"))): each for each in configuration.findall("rm/resources/*")
    }
    resolved = Element(service.tag, service.attrib)
    resolved.extend(shared.get((child.tag, child.get("ref")), child) for child in service)
    return resolved


def run_agents(cman: Cman, service: Element, action: str) -> bool:
    """Runs guest/rgmanager-agent for each resource of a flat service, until one fails."""
    addresses = [resource.attrib["address"].partition("/")[0] for resource in service.iter("ip")]
    resources = sorted(service, key=lambda each: START_ORDER.index(each.tag))
    for resource in resources if action == "start" else reversed(resources):
        attributes = [f"{key}={value}" for key, value in resource.items()]
        if cman.host.run("env", *attributes, AGENT, resource.tag, action, *addresses, timeout=120).code:
            return False
    return True
