"""When each node ran, which paths were broken, and which rings existed, by the laboratory's own records."""

import math
import re
from collections.abc import Iterator
from dataclasses import dataclass

from lab.outages.judge.truth import HEALTHY, IN_PACEMAKER, Fault, Truth

Interval = tuple[float, float]

ENDED = re.compile(r"^corosync\.service: (Main process exited|Deactivated)|Cluster Engine exiting")
RING = re.compile(r"\[QUORUM\] (?:Sync m|M)embers\[\d+\]:([ \d]*)|^members members=(.*)")
CUTS = {"isolation", "partition", "deaf", "mute", "pair", "dead-link"}
UNTIL_A_BOOT = {"firewall-drop", "firewall-reject"}
OF_A_HOST = {"power-loss", "reboot", "crash", "hang", "pause", "short-pause", "overload"}
HARMLESS = HEALTHY | IN_PACEMAKER | OF_A_HOST | {"too-many-stopped", "qdevice"}
"""These break no path between two running nodes."""
OF_THE_WHOLE_RING = {"second-cluster", "duplicate-id", "multicast", "timeouts"}


@dataclass(frozen=True)
class Outage:
    """A time in which packets from one node to another may have been lost, or were lost for certain."""

    period: Interval
    is_certain: bool


def _next(times: list[float], after: float) -> float:
    return min((time for time in times if time > after), default=math.inf)


def downtimes(truth: Truth, node: int) -> list[Interval]:
    """When the node's daemon did not exist."""
    starts = truth.times("start", node)
    ends = [entry["time"] for entry in truth.log if entry["host"] == node and ENDED.search(entry["text"])]
    ends += truth.times("off", node) + truth.times("kill", node)
    return [(end, _next(starts, end)) for end in [-math.inf, *ends]]


def freezes(truth: Truth, node: int) -> list[Interval]:
    """When the node's daemon was kept from running."""
    ends = truth.times("resume", node) + truth.times("off", node)
    return [(time, _next(ends, time)) for time in truth.times("freeze", node)]


def expulsions(truth: Truth, node: int) -> list[Interval]:
    """Kernel cman leaves the cluster when it hears that another member has dropped it, and logs nothing then."""
    met: set[int] = set()
    for time, host, members in rings(truth) if truth.is_cman else ():
        if node in members:
            met.add(host)
        elif host in met:
            return [(time, _next(truth.times("start", node), time))]
    return []


def _blocks(fault: Fault, source: int, target: int) -> bool:
    """Whether a cut or a firewall stops this direction."""
    victims = set(fault.victims)
    return {
        "deaf": target in victims,
        "firewall-drop": target in victims,
        "firewall-reject": target in victims,
        "mute": source in victims,
        "pair": {source, target} == victims,
    }.get(fault.cause, (source in victims) != (target in victims))


def outages(truth: Truth, source: int, target: int, link: int | None) -> Iterator[Outage]:
    """Those of the network, on one link or else on all. A break in one direction can end the other too, through ARP."""
    for fault in truth.faults:
        is_near = bool({source, target} & set(fault.victims)) or fault.cause in OF_THE_WHOLE_RING
        if fault.cause in HARMLESS or not is_near:
            continue
        healed = _next(truth.times("heal"), fault.time)
        if fault.cause in UNTIL_A_BOOT:
            healed = _next(truth.times("off", fault.victims[0]), fault.time)
        if fault.cause not in CUTS | UNTIL_A_BOOT:
            yield Outage((fault.time, healed), is_certain=False)
        elif _blocks(fault, source, target) or _blocks(fault, target, source):
            is_on_link = fault.cause != "dead-link" or link == truth.variant % 2
            if is_on_link:
                yield Outage((fault.time, healed), _blocks(fault, source, target))


def rings(truth: Truth) -> Iterator[tuple[float, int, frozenset[int]]]:
    """When which node logged which members."""
    for entry in truth.log:
        if found := RING.search(entry["text"]):
            members = found[1].split() if found[1] else re.findall(r"(?:^|,)(\d+):", found[2] or "")
            yield entry["time"], entry["host"], frozenset(map(int, members))
