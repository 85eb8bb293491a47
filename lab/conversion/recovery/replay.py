"""Pacemaker's scheduler, with a model of what its controller and the agents would write into the CIB."""

import copy
import time
import xml.etree.ElementTree as ET
from collections.abc import Collection, Mapping
from datetime import UTC, datetime

from lab.conversion.recovery.judge import PATIENCE, is_whole, preferences
from lab.conversion.recovery.record import Event, Record, State, Step
from lab.conversion.recovery.services import APPLICATION, HELPER, SERVICES, Service
from lab.conversion.simulation import Fault, Simulation
from lab.schedulers.tools import Pacemaker

MOST_TRANSITIONS = 12
MONTH = 30 * 86400
FAILED = "1"


class Replay:
    def __init__(self, pacemaker: Pacemaker, cib: ET.Element, record: Record) -> None:
        self._simulation = Simulation(pacemaker, cib)
        self._simulation.remove_hold()
        self._types = {each.attrib["id"]: each.attrib["type"] for each in cib.iter("primitive")}
        self._seconds = [0, *record.seconds]
        self._services = [service for service in SERVICES if service.name in record.states]
        self._now = int(time.time())
        self._unplugged = ""
        self._dead: set[tuple[str, str]] = set()
        self._started: set[str] = set()

    def prefer(self, nodes: Mapping[str, int]) -> None:
        constraints = self._simulation.cib.findall("configuration/constraints")[0]
        constraints[:] = {each.get("id"): each for each in (*constraints, *preferences(nodes))}.values()

    def take(self, step: Step) -> dict[str, State]:
        self._started = set()
        self._now += self._seconds.pop(0)
        node = f"node{step.node}"
        events = []
        match step.event:
            case Event.FAIL | Event.HELPER:
                # Otherwise a failure that has expired since the last step would be counted with the new one.
                self._settle()
                suffix = f"-{APPLICATION if step.event is Event.FAIL else HELPER}"
                self._dead |= {each for each in self._simulation.running if self._types[each[0]].endswith(suffix)}
            case Event.UNPLUG:
                self._unplugged = node
            case Event.PLUG:
                self._unplugged = ""
            case Event.CRASH:
                self._simulation.running = {each for each in self._simulation.running if each[1] != node}
                self._dead &= self._simulation.running
                events.append(f"--node-fail={node}")
            case Event.RETURN:
                events.append(f"--node-up={node}")
            case Event.WAIT:
                self._now += MONTH
        self._settle(*events)
        return self._states()

    def still_down(self, services: Collection[str]) -> set[str]:
        future = copy.deepcopy(self)
        future._now += PATIENCE
        future._settle()
        return {name for name, state in future._states().items() if name in services and not is_whole(name, state)}

    def _states(self) -> dict[str, State]:
        nodes = dict(self._simulation.running - self._dead)
        return {service.name: self._state(service, nodes) for service in self._services}

    def _state(self, service: Service, nodes: Mapping[str, str]) -> State:
        ids = {self._types[name]: name for name in self._simulation.members(f"service:{service.name}")}
        running = frozenset(part for part in service.parts if ids[service.script(part)] in nodes)
        started = frozenset(part for part in running if ids[service.script(part)] in self._started)
        return State(int(nodes.get(ids["IPaddr2"], "0").removeprefix("node")), running, started)

    def _settle(self, *events: str) -> None:
        simulation = self._simulation
        self._report_failures(set())
        for _ in range(MOST_TRANSITIONS):
            simulation.advance(f"--set-datetime={datetime.fromtimestamp(self._now, UTC):%F %TZ}", *events)
            starts = {(name, node) for name, operation, node in simulation.actions if operation == "start"}
            self._started |= {name for name, _ in starts}
            self._dead = (self._dead & simulation.running) - starts
            sets_attribute = any(self._types[name] == "attribute" for name, _, _ in simulation.actions)
            if not any([self._clear_expired(), self._report_failures(starts), sets_attribute, events]):
                return
            events = ()
        raise Fault(f"the scheduler does not come to rest: {simulation.actions}")

    def _history(self, resource: str, node: str) -> ET.Element:
        return self._simulation.cib.findall(f"status/node_state[@uname='{node}']//lrm_resource[@id='{resource}']")[0]

    def _report_failures(self, starts: set[tuple[str, str]]) -> bool:
        links = {(name, self._unplugged) for name, agent in self._types.items() if agent == "link"}
        has_news = False
        for resource, node in sorted(self._dead | (links & self._simulation.running)):
            history = self._history(resource, node)
            if (resource, node) in starts:
                history[:] = history.findall("*[@interval='0']")
            last = max(history, key=lambda entry: int(entry.attrib["call-id"]))
            if last.get("rc-code") == "0":
                self._fail(resource, node, last)
                has_news = True
        return has_news

    def _fail(self, resource: str, node: str, entry: ET.Element) -> None:
        entry.set("rc-code", FAILED)
        entry.set("transition-magic", f"0:{FAILED};{entry.get('transition-key')}")
        entry.set("last-rc-change", str(self._now))
        self._forget_last_failure(resource, node)
        ET.SubElement(self._history(resource, node), entry.tag, entry.attrib, id=f"{resource}_last_failure_0")
        key = f"{resource}#{entry.get('operation')}_{entry.get('interval')}"
        count = self._simulation.transient(node).find(f"*[@name='fail-count-{key}']")
        earlier = "0" if count is None else count.attrib["value"]
        value = "INFINITY" if entry.get("operation") == "start" else str(int(earlier) + 1)
        self._simulation.set_transient(node, f"fail-count-{key}", value)
        self._simulation.set_transient(node, f"last-failure-{key}", str(self._now))

    def _forget_last_failure(self, resource: str, node: str) -> None:
        history = self._history(resource, node)
        history[:] = [entry for entry in history if entry.get("id") != f"{resource}_last_failure_0"]

    def _clear_expired(self) -> bool:
        """crm_simulate schedules this, but does not carry it out."""
        has_cleared = False
        for resource, node in self._simulation.expired:
            self._forget_last_failure(resource, node)
            values = self._simulation.transient(node)
            prefixes = (f"fail-count-{resource}#", f"last-failure-{resource}#")
            for pair in [pair for pair in values if pair.attrib["name"].startswith(prefixes)]:
                values.remove(pair)
                has_cleared = True
        return has_cleared
