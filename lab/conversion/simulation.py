"""A cluster that crm_simulate takes from one state to the next."""

import copy
import re
import xml.etree.ElementTree as ET
from collections.abc import Collection

from lab.schedulers.tools import Pacemaker

ONLINE = {"in_ccm": "true", "crmd": "online", "join": "member", "expected": "member"}
NOT_RUNNING = 7


class Fault(Exception):
    """The conversion is wrong."""


def require(condition: object, complaint: str) -> None:
    if not condition:
        raise Fault(complaint)


def pairs(element: ET.Element, tag: str) -> dict[str, str]:
    return {pair.attrib["name"]: pair.get("value", "") for pair in element.iterfind(f"{tag}/nvpair")}


def _set_pair(element: ET.Element, tag: str, name: str, value: str) -> None:
    values = element.find(tag)
    if values is None:
        values = ET.SubElement(element, tag, id=f"judge-{tag}-{element.get('id')}")
    pair = values.find(f"nvpair[@name='{name}']")
    if pair is None:
        pair = ET.SubElement(values, "nvpair", id=f"judge-{name}-{element.get('id')}", name=name)
    pair.set("value", value)


def remove_hold(cib: ET.Element) -> None:
    for values in cib.findall("configuration/rsc_defaults/meta_attributes"):
        for pair in values.findall("nvpair[@name='target-role']"):
            values.remove(pair)


class Simulation:
    """Starts with all nodes online, and nothing running."""

    def __init__(self, pacemaker: Pacemaker, cib: ET.Element) -> None:
        self.pacemaker = pacemaker
        self.cib = copy.deepcopy(cib)
        self.cib.set("have-quorum", "1")
        status = ET.SubElement(self.cib, "status")
        for node in self.cib.findall("configuration/nodes/node"):
            ET.SubElement(status, "node_state", node.attrib | ONLINE)
            # What DRBD's agent reports for a disk that is up to date.
            for replica in self.cib.iterfind(".//primitive[@type='drbd'][@class='ocf']"):
                _set_pair(node, "instance_attributes", f"master-{replica.get('id')}", "10000")
        self.output = ""
        self.actions: list[tuple[str, str, str]] = []
        """Resource, operation and node of each action of the last transition, in their order."""
        self.running: set[tuple[str, str]] = set()

    @property
    def expired(self) -> list[tuple[str, str]]:
        """Resource and node of each failure that the last transition would have cleared."""
        return re.findall(r"Cluster action: +clear_failcount for (\S+) on (\S+)", self.output)

    def group(self, service: str) -> ET.Element:
        groups = [g for g in self.cib.iter("group") if pairs(g, "meta_attributes").get("rgmanager-name") == service]
        require(len(groups) == 1, f"{service} has {len(groups)} groups")
        return groups[0]

    def members(self, service: str) -> dict[str, ET.Element]:
        return {member.attrib["id"]: member for member in self.group(service).iterfind("primitive")}

    def clone_of(self, primitive: str) -> str:
        clones = [clone for clone in self.cib.iter("clone") if clone.findall(f".//primitive[@id='{primitive}']")]
        require(clones, f"{primitive} is in no clone")
        return clones[0].attrib["id"]

    def set_role(self, service: str, role: str) -> None:
        _set_pair(self.group(service), "meta_attributes", "target-role", role)

    def start_storage(self) -> None:
        for clone in self.cib.iter("clone"):
            _set_pair(clone, "meta_attributes", "target-role", "Started")

    def set_attribute(self, node: str, name: str, value: str) -> None:
        _set_pair(self.cib.findall(f"configuration/nodes/node[@uname='{node}']")[0], "instance_attributes", name, value)

    def remove_hold(self) -> None:
        self.start_storage()
        remove_hold(self.cib)

    def transient(self, node: str) -> ET.Element:
        """The attributes that a node loses when it leaves."""
        element = self.cib.findall(f"status/node_state[@uname='{node}']")[0]
        for tag in ("transient_attributes", "instance_attributes"):
            child = element.find(tag)
            element = ET.SubElement(element, tag, id=f"judge-status-{tag}-{node}") if child is None else child
        return element

    def set_transient(self, node: str, name: str, value: str) -> None:
        values = self.transient(node)
        values[:] = [pair for pair in values if pair.get("name") != name]
        ET.SubElement(values, "nvpair", id=f"judge-{node}-{name.replace('#', '.')}", name=name, value=value)

    def set_standby(self, nodes: Collection[str]) -> None:
        for node in self.cib.findall("configuration/nodes/node"):
            _set_pair(node, "instance_attributes", "standby", "on" if node.get("uname") in nodes else "off")

    def node_of(self, service: str) -> str | None:
        """None unless the whole service runs."""
        members = self.members(service)
        nodes = [node for resource, node in self.running if resource in members]
        require(len(set(nodes)) <= 1, f"{service} runs on several nodes")
        return nodes[0] if len(nodes) == len(members) else None

    def fail(self, service: str, name: str) -> None:
        """Fails the monitor of one of its resources."""
        member = self.members(service)[name]
        monitors = member.findall("operations/op[@name='monitor']")
        require(monitors, f"{name} has no monitor")
        interval = int(monitors[0].attrib["interval"].removesuffix("s")) * 1000
        self.advance(f"--op-inject={name}_monitor_{interval}@{self.node_of(service)}={NOT_RUNNING}")

    def advance(self, *events: str) -> None:
        result = self.pacemaker.run(self.cib, "crm_simulate", "-S", "-x", "/tmp/in.xml", "-O", "/tmp/out.xml", *events)
        require(result.returncode == 0, f"crm_simulate failed: {result.stderr}")
        self.cib = ET.parse(self.pacemaker.work / "out.xml").getroot()
        self.output = result.stdout
        self.actions = re.findall(r"Resource action: +([^\s:]+)\S* +(\S+) on (\S+)", result.stdout)
        markers = {each.get("id"): each for each in self.cib.iterfind(".//primitive[@type='attribute']")}
        for resource, operation, node in self.actions:
            if resource in markers and operation in ("start", "stop"):
                name = pairs(markers[resource], "instance_attributes")["name"]
                self.set_transient(node, name, "1" if operation == "start" else "0")
            if operation in ("start", "migrate_from"):
                self.running.add((resource, node))
            elif operation == "stop":
                self.running.discard((resource, node))
