"""Reads what the tools of corosync and Pacemaker print."""

import re
from typing import NamedTuple
from xml.etree import ElementTree

NODE_FLAGS = ("standby", "maintenance", "pending", "unclean", "shutdown")


class Quorum(NamedTuple):
    """What corosync-quorumtool said."""

    ring: str
    is_quorate: bool
    votes: dict[int, int]
    """Of each member."""
    device_votes_on: frozenset[int]
    """The members on which the quorum device is alive and casts its vote."""
    expected: int
    total: int
    needed: int

    @property
    def members(self) -> frozenset[int]:
        """The nodes of the ring."""
        return frozenset(self.votes)

    def can_spare(self, node: int) -> bool:
        """Whether the others keep quorum when `node` leaves. A quorum device that votes now goes on voting for them."""
        return len(self.votes) > 1 and self.total - self.votes.get(node, 0) >= self.needed


def parse_quorum(text: str) -> Quorum | None:
    """Reads `corosync-quorumtool -s -i` of corosync 2 or 3; None if corosync did not answer."""
    fields = dict(re.findall(r"^([A-Z][\w ]+): +(\S+)", text, re.MULTILINE))
    # An id that corosync has made from an address ends with the node's number.
    rows = [
        (int(node) % 256, count, flags)
        for node, count, flags in re.findall(r"^ +([1-9]\d*) +(\d+) +(\S*)", text, re.MULTILINE)
    ]
    figures = [fields.get(name, "") for name in ("Expected votes", "Total votes", "Quorum")]
    if not (rows and {"Ring ID", "Quorate"} <= fields.keys() and all(map(str.isdecimal, figures))):
        return None
    votes = {node: int(count) for node, count, _ in rows}
    with_device = frozenset(node for node, _, flags in rows if flags.startswith("A,V,"))
    return Quorum(fields["Ring ID"], fields["Quorate"] == "Yes", votes, with_device, *map(int, figures))


def is_corosync2(text: str) -> bool:
    """Whether that output has a ring id in the notation of corosync 2."""
    return re.search(r"^Ring ID: +\d+/", text, re.MULTILINE) is not None


class Pacemaker(NamedTuple):
    """What crm_mon said."""

    has_dc: bool
    has_quorum: bool
    nodes: dict[str, frozenset[str]]
    """Every state that applies to a node. A node is `online` only if no other does."""
    resources: frozenset[str]
    failures: int
    is_in_maintenance: bool

    @property
    def not_online(self) -> list[str]:
        """The nodes that cannot run resources."""
        return sorted(name for name, states in self.nodes.items() if "online" not in states)

    @property
    def unsettled(self) -> list[str]:
        """Those of them that are not merely in standby, as a node is before it leaves."""
        return [name for name in self.not_online if self.nodes[name] != {"standby"}]


def parse_pacemaker(text: str) -> Pacemaker | None:
    """Reads the XML of crm_mon; None if Pacemaker did not answer."""
    try:
        report = ElementTree.fromstring(text)
    except ElementTree.ParseError:
        return None
    if report.find("summary/current_dc") is None:
        return None
    return Pacemaker(
        has_dc=report.find("summary/current_dc[@present='true']") is not None,
        has_quorum=report.find("summary/current_dc[@with_quorum='true']") is not None,
        nodes={node.get("name", ""): _states(node) for node in report.findall("nodes/node")},
        resources=frozenset(resource.get("id", "") for resource in report.findall("resources/resource")),
        failures=len(report.findall("failures/failure") + report.findall("resources//resource[@blocked='true']"))
        + _failed_fencing(report),
        is_in_maintenance=report.find("summary/cluster_options[@maintenance-mode='true']") is not None,
    )


def _failed_fencing(report: ElementTree.Element) -> int:
    """The number of nodes whose latest fencing has failed."""
    events = sorted(
        report.findall("fence_history/fence_event[@completed]"), key=lambda event: event.get("completed", "")
    )
    return list({event.get("target"): event.get("status") for event in events}.values()).count("failed")


def _states(node: ElementTree.Element) -> frozenset[str]:
    states = [flag for flag in NODE_FLAGS if node.get(flag) == "true"] + ["offline"] * (node.get("online") != "true")
    return frozenset(states or ["online"])
